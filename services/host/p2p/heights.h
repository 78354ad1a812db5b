/* heights.h: a follower's primary DA layer in the peer network. */
#ifndef DSDN_SERVICES_HOST_P2P_HEIGHTS_H
#define DSDN_SERVICES_HOST_P2P_HEIGHTS_H

#include "adapters/primary.h"
#include "services/host/p2p/p2p.h"

extern const struct p2p_part heights_part;

bool p2p_keeps_all_history(const struct p2p *p);

/* As dsdn_primary_open, but what is read is also served to peers.  Without a url it is read from them. */
int p2p_open_primary(struct p2p *p, const struct dsdn_primary_options *options, struct dsdn_da **da, struct dsdn_error *error);

/* p2p_accept_expired lets the layer go on from an expired header.  state_dir keeps a record of that, until the layer is opened with
 * a pin above the headers that it had to take on trust. */
int p2p_accept_expired(struct p2p *p, const char *state_dir, struct dsdn_error *error);
/* p2p_record_expired completes that record once the layer is current.  Call it while p->expired_open is set. */
void p2p_record_expired(struct p2p *p, const char *state_dir);

#endif
