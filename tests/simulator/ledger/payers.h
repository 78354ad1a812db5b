/* payers.h: clients of the ledger of payments.h, which follow docs/reference/ledger-api.md.
 *
 * A payer makes one payment after another.  It submits the same bytes to each host in turn until it has a
 * preconfirmation or an outcome, and signs again only after "never".  Every other payment has a reference,
 * and is also signed again at random: after a failure, after a preconfirmation, and at the end. */
#ifndef DSDN_TESTS_SIMULATOR_LEDGER_PAYERS_H
#define DSDN_TESTS_SIMULATOR_LEDGER_PAYERS_H

#include "log/preconfirmation.h"
#include "log/reference.h"
#include "net/server/api_token.h"
#include "tests/simulator/ledger/payments.h"
#include "tests/simulator/platform/network.h"

enum { PAYERS = 3, PAYMENTS_MAX = 2048, PROMISES_MAX = 2 * PAYMENTS_MAX };

struct payment {
    struct payer *payer;
    uint8_t bytes[DSDN_BUNDLE_LEN + 16 + DSDN_REFERENCE_FRAME_LEN]; /* its newest transaction */
    size_t len;
    uint8_t id[32]; /* of that transaction, or the reference, which all of them have */
    bool has_reference;
    /* Where that ran, once the payer has settled. */
    uint64_t sequence, bundle, height;
};

struct promise {
    const struct payment *payment;
    struct dsdn_preconfirmation_terms terms;
    uint8_t id[32];
    uint32_t bundle;
};

struct payer {
    struct user *user;
    struct process *process;
    uint64_t nonce;
    uint32_t host; /* that it asks next */
};

struct payers {
    struct payer list[PAYERS];
    struct payment payments[PAYMENTS_MAX]; /* by number */
    struct promise promises[PROMISES_MAX];
    uint32_t payment_cnt, promise_cnt;
    bool are_settling;
    char authorization[API_TOKEN_HEADER_CAP]; /* empty on a public ledger */
};
extern struct payers payers;

/* The network has PAYERS users, and its daemons are the hosts. */
void payers_start(void);
/* Each payer begins no further payment, makes sure that each of its own is final, and ends. */
void payers_settle(void);
bool payers_have_ended(void);

#endif
