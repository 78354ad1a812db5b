/* vitals.h: what a daemon tells anybody about its health (docs/formats/vitals.md). */
#ifndef DSDN_SERVICES_HOST_VITALS_H
#define DSDN_SERVICES_HOST_VITALS_H

#include "adapters/p2p/vitals_exchange.h"
#include "log/json.h"
#include "net/rpc/carrier.h"

struct dsdn_request;
struct host;

/* Zeroed before the first use. */
struct vitals {
    struct vitals_server server;
    struct dsdn_text document;
    uint64_t expires_ms;
};

/* vitals_serve_peers answers requests on peer links, and GET /ready from other hosts on the peer port. */
int vitals_serve_peers(struct host *h, struct dsdn_error *error);

/* vitals_take_request answers and releases an RPC request for the vitals.  False: it asks for something else. */
bool vitals_take_request(struct host *h, struct dsdn_carry *carrier, struct dsdn_carry_in *in);

/* A route handler. */
void vitals_route(void *self, struct dsdn_request *r);

#endif
