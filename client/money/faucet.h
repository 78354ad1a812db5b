/* faucet.h: asks the faucet of a network's coordinators for tokens (docs/reference/http.md). */
#ifndef DSDN_CLIENT_FAUCET_H
#define DSDN_CLIENT_FAUCET_H

#include "client/agent.h"

struct faucet_payment {
    uint8_t faucet[32], id[32]; /* the account that paid, and its transaction */
    uint64_t units;
};

/* client_faucet solves the faucet's challenge, and waits until the log has the payment.  With 0 units it asks for the faucet's
 * limit.  Call it between agent_begin and agent_end. */
int client_faucet(struct dsdn *a, const uint8_t address[32], uint64_t units, struct faucet_payment *payment, struct dsdn_error *error);

#endif
