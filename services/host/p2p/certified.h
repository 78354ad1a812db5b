/* certified.h: the follower's side of certified batches from peers (adapters/p2p/certified.h).  They are served from the log and
 * the follower's shelf of certificates. */
#ifndef DSDN_SERVICES_HOST_P2P_CERTIFIED_H
#define DSDN_SERVICES_HOST_P2P_CERTIFIED_H

#include "adapters/p2p/certified.h"
#include "services/host/fallback.h"
#include "services/host/p2p/p2p.h"

enum { CERTIFIED_FRESH_MS = 150000 /* an idle sequencer makes a batch every minute */ };

extern const struct p2p_part certified_part;

/* p2p_certified_turn gives the follower what has arrived, announces what it has, and sets f->peers_current and f->peers_ahead.
 * Events of the follower may wait afterwards. */
int p2p_certified_turn(struct p2p *p, struct fallback *f, struct dsdn_error *error);

#endif
