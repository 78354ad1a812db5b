/* decision.h: builds a transaction that the founders sign, for `dsdn-validator decide` and for dsdn-host. */
#ifndef DSDN_CLIENT_WALLET_DECISION_H
#define DSDN_CLIENT_WALLET_DECISION_H

#include "client/agent.h"
#include "roles/governance/queries.h"
#include "sinks/publish/draft.h"

enum { DECISION_FOUNDERS_MAX = 64, DECISION_PAYLOAD_MAX = 255, DECISION_DAYS = 7 };

struct signers {
    uint8_t author[32];                        /* signs last */
    uint8_t others[DECISION_FOUNDERS_MAX][32]; /* sorted */
    uint32_t cnt;                              /* of the others */
};

/* Sorts the others.  Fails unless all signers are founders, and none is there twice. */
int decision_check_signers(const struct dsdn_state *s, struct signers *signers, struct dsdn_error *error);

/* Reads the values of --approver, of which the last is the author.  Without any, it takes as many founders as
 * must agree, in the order of the genesis. */
int decision_choose_signers(const struct dsdn_state *s, const char *const *approvers, uint32_t cnt,
                            struct signers *signers, struct dsdn_error *error);

/* Makes the event that changes a parameter.  It points into `payload`. */
int decision_parameter(const struct dsdn_state *s, const char *name, int64_t value, uint64_t height,
                       uint8_t payload[DECISION_PAYLOAD_MAX], struct dsdn_proposed *event,
                       struct dsdn_error *error);

/* Makes an unsigned draft with the author's next nonce.  Each payload ends with an empty list of approvals,
 * which gets an entry for each of the other signers.  Free the draft after a failure too. */
int decision_draft(const struct dsdn *a, const struct dsdn_proposed *events, uint32_t cnt,
                   const struct signers *signers, struct dsdn_draft *draft, struct dsdn_error *error);

/* Writes a request that can be sent for DECISION_DAYS, and takes effect soon after it is sent
 * (signing_request.h).  The draft has only parameter changes, whose heights do not matter. */
int decision_write_request(const struct dsdn *a, const struct dsdn_draft *draft, const char *path,
                           struct dsdn_error *error);

#endif
