/* reach.h: whether others can connect to this node at its registered address.  A node cannot test that itself from behind
 * NAT, so it polls a coordinator, which probes all nodes (GET /node/{id}/health).  The result only affects /ready. */
#ifndef DSDN_SERVICES_NODE_REACH_H
#define DSDN_SERVICES_NODE_REACH_H

#include "services/host/coordinators.h"

enum reach_verdict { REACH_UNKNOWN, REACH_YES, REACH_NO };

/* Zeroed before the first use. */
struct reach {
    enum reach_verdict verdict;
    char reason[128]; /* the coordinator's, in printable ASCII */
    struct dsdn_http_call *call;
    uint32_t skipped; /* coordinators that gave no verdict; the next request goes to the one after them */
    uint64_t due_ms;
};

/* Starts a request when one is due, and reads its response.  coordinators_turn does the I/O. */
void reach_step(struct reach *r, struct coordinators *c, const uint8_t node[32], uint64_t now_ms);
/* Before coordinators_close. */
void reach_close(struct reach *r, struct coordinators *c);

#endif
