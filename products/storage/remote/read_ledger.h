/* read_ledger.h: a reader's own record of what it owes each node, of its spending, and of the nonces of its
 * payments.  Processes share the file under its lock.  It is not synced, and starts from zero if it is
 * damaged: the nodes' statements then restore the debts. */
#ifndef DSDN_STORAGE_REMOTE_READ_LEDGER_H
#define DSDN_STORAGE_REMOTE_READ_LEDGER_H

#include "log/source.h"
#include "statemachine/nonces.h"

/* Amounts are bytes. */
struct read_debt {
    uint8_t node[32];
    int64_t owed;     /* negative: paid in advance */
    int64_t believed; /* the part that only the node has counted, less what our reading excuses */
    int64_t sent[2];  /* payments that the node may not have seen yet: of this period and the previous one */
    uint64_t period;
};

/* Payments take their nonces from a block, downwards. */
struct read_nonces {
    uint64_t top, used, begun_ms;
};

struct read_ledger {
    struct read_totals {
        uint64_t month, spent; /* base units, with fees */
        struct read_nonces nonces;
    } totals;
    struct dsdn_buffer debts;
    uint64_t now_ms;
    const char *path; /* the caller's */
    int fd;
};

/* read_ledger_open locks and reads the file.  LOCKED: another process has it.  CHECKSUM: it is damaged, so what is
 * left of the budget is not known.  read_ledger_close is due if it succeeds. */
int read_ledger_open(struct read_ledger *l, const char *path, uint64_t now_ms, struct dsdn_error *error);
int read_ledger_save(const struct read_ledger *l, struct dsdn_error *error);
void read_ledger_close(struct read_ledger *l);

/* Valid until the next call; NULL without memory. */
struct read_debt *read_ledger_debt(struct read_ledger *l, const uint8_t node[32]);

void read_debt_add(struct read_debt *d, int64_t charged);
/* read_debt_reconcile takes what the node says is owed.  More than our own count is believed only within a
 * bound. */
void read_debt_reconcile(struct read_debt *d, int64_t stated);
void read_debt_pay(struct read_debt *d, int64_t bytes);
/* A payment is no longer on its way.  If it has failed, the bytes are owed again. */
void read_debt_end_payment(struct read_debt *d, int64_t bytes, bool failed);

/* read_nonces_take returns a nonce that the key's writers will not choose, or 0 if a payment has to be
 * applied first.  `highest` and `window` are from the key's row in the table `nonce`. */
uint64_t read_nonces_take(struct read_nonces *n, struct dsdn_nonces used, bool of_space, uint64_t now_ms);

enum { READ_PAYMENT_VALID_MS = 300000 };

#endif
