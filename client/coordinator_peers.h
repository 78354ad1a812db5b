/* coordinator_peers.h: asks the coordinators on their peer ports, which a home that has only a ticket can
 * reach.  These functions need a->peers.p2p, and a call that has begun (agent_begin). */
#ifndef DSDN_CLIENT_COORDINATOR_PEERS_H
#define DSDN_CLIENT_COORDINATOR_PEERS_H

#include "adapters/p2p/coordinator_exchange.h"
#include "client/agent.h"

/* One round over the coordinators; all zero before the first. */
struct coordinator_round {
    uint8_t key[32]; /* of the one whose turn it is */
    struct ip_port address;
    uint32_t unsupported_cnt;     /* that did not know the request */
    struct coordinator_call call; /* the last one */
};

/* Goes on to the coordinator with the next higher key.  False: the address book has no more. */
bool client_round_next(struct dsdn *a, struct coordinator_round *round);

/* Asks that one and waits for round->call.  A coordinator's silence is no error here. */
int client_round_ask(struct dsdn *a, struct coordinator_round *round,
                     const struct coordinator_request *request, struct dsdn_error *error);

/* After a round without success: the home looks for the addresses of more coordinators. */
void client_round_seek(struct dsdn *a);

/* The same, for a request that not all coordinators serve.  False: none does, so another round is of no use.
 */
bool client_round_may_repeat(struct dsdn *a, const struct coordinator_round *round);

#endif
