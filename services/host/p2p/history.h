/* history.h: how much of the network's history this process can serve. */
#ifndef DSDN_SERVICES_HOST_P2P_HISTORY_H
#define DSDN_SERVICES_HOST_P2P_HISTORY_H

#include "log/base.h"

struct p2p;

struct history_status {
    bool whole;           /* it has verified and stored every height, and suspects no damage */
    uint64_t held, total; /* Celestia heights, from the genesis to the newest one that it has read */
};

/* p may be NULL.  No I/O. */
struct history_status history_status(const struct p2p *p);

#endif
