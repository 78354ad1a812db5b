/* heights.h: a follower's primary DA layer in the peer network. */
#ifndef DSDN_SERVICES_HOST_P2P_HEIGHTS_H
#define DSDN_SERVICES_HOST_P2P_HEIGHTS_H

#include "adapters/primary.h"
#include "services/host/p2p/p2p.h"

extern const struct p2p_part heights_part;

bool p2p_keeps_all_history(const struct p2p *p);

/* As dsdn_primary_open, but what is read is also served to peers.  It is read from them if there is no url, or that node fails. */
int p2p_open_primary(struct p2p *p, const struct dsdn_primary_options *options, struct dsdn_da **da, struct dsdn_error *error);

/* p2p_open_keeper makes a p2p that has only heights_part, for a follower without peers.  It keeps all proofs in `dir`, or none if that
 * is NULL.  Close it after a failure too; NULL is fine there. */
int p2p_open_keeper(struct follower *f, const char *dir, struct p2p **keeper, struct dsdn_error *error);
void p2p_close_keeper(struct p2p *keeper);

/* p2p_add_history makes the follower's history_from a source.  USAGE: it is no copy of this network's history. */
int p2p_add_history(struct p2p *p, const struct follower *f, struct dsdn_error *error);

/* p2p_accept_expired lets the layer go on from an expired header.  state_dir keeps a record of that, until the layer is opened with
 * a pin above the headers that it had to take on trust. */
int p2p_accept_expired(struct p2p *p, const char *state_dir, struct dsdn_error *error);
/* p2p_record_expired completes that record once the layer is current.  Call it while p->expired_open is set. */
void p2p_record_expired(struct p2p *p, const char *state_dir);

#endif
