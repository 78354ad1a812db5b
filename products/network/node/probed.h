/* probed.h: whether others can connect to this node as the coordinator sees it.  The node polls a
 * coordinator, which probes all nodes (GET /node/{id}/health).  The result only affects /ready. */
#ifndef DSDN_NETWORK_NODE_PROBED_H
#define DSDN_NETWORK_NODE_PROBED_H

#include "services/host/coordinators.h"

enum probed_verdict { PROBED_UNKNOWN, PROBED_YES, PROBED_NO };

/* Zeroed before the first use. */
struct probed {
    enum probed_verdict verdict;
    char reason[128]; /* the coordinator's, in printable ASCII */
    struct dsdn_http_call *call;
    uint32_t skipped; /* coordinators that gave no verdict; the next request goes to the one after them */
    uint64_t due_ms;
};

/* Starts a request when one is due, and reads its response.  coordinators_turn does the I/O. */
void probed_step(struct probed *r, struct coordinators *c, const uint8_t node[32], uint64_t now_ms);
/* Before coordinators_close. */
void probed_close(struct probed *r, struct coordinators *c);

#endif
