/* faucet.h: the coordinator's faucet (--faucet-key): it opens the faucet in the log, and pays those who solve a challenge.
 *
 * It stores nothing.  The log has the cooldowns and the pool has the pending payments, so it can predict the outcome of a payment
 * also after a restart, and submits none that would be rejected. */
#ifndef DSDN_NETWORK_COORDINATOR_FAUCET_H
#define DSDN_NETWORK_COORDINATOR_FAUCET_H

#include "adapters/p2p/coordinator_exchange.h"
#include "log/sign.h"
#include "net/server/server.h"

struct coordinator;

struct faucet {
    bool enabled;
    struct dsdn_sign_key key;
    uint64_t limit, cooldown_ms;
    uint64_t look_ms, pause_ms; /* the next attempt to open it, in ticks, and the wait after that attempt */
    bool warned;
    struct faucet_server server;
};

int faucet_open(struct coordinator *c, struct dsdn_error *error);

/* faucet_turn submits FaucetOpened while the log does not have the faucet with our limit and cooldown. */
void faucet_turn(struct coordinator *c);

/* Between these two calls it also answers on peer links, if there is a faucet and a peer network. */
int faucet_serve_peers(struct coordinator *c, struct dsdn_error *error);
void faucet_leave_peers(struct coordinator *c);

/* GET and POST /faucet/{address}; self is the coordinator.  The values of the request are in this order. */
enum { FAUCET_ADDRESS, FAUCET_AMOUNT, FAUCET_TIME, FAUCET_WORK };
void faucet_challenge(void *self, struct dsdn_request *r);
void faucet_pay(void *self, struct dsdn_request *r);

#endif
