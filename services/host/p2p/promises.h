/* promises.h: what soft confirmation (adapters/p2p/soft.h) needs from the log. */
#ifndef DSDN_SERVICES_HOST_P2P_PROMISES_H
#define DSDN_SERVICES_HOST_P2P_PROMISES_H

#include "adapters/p2p/soft.h"
#include "services/host/p2p/p2p.h"

extern const struct p2p_part promises_part;

/* p2p_update_soft is due whenever the follower may have moved. */
void p2p_update_soft(struct p2p *p, const struct follower *f);

#endif
