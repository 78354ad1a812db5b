/* pipes.h: the swarm's transport over TLS connections (adapters/p2p/transport.h). */
#ifndef DSDN_SERVICES_HOST_P2P_PIPES_H
#define DSDN_SERVICES_HOST_P2P_PIPES_H

#include "adapters/p2p/transport.h"
#include "services/host/p2p/p2p.h"

/* NULL: no memory. */
struct pipes *pipes_new(void);
/* After swarm_free.  NULL is fine. */
void pipes_free(struct pipes *pipes);

/* pipes_transport leaves `wait` to the caller; its self is p. */
struct swarm_transport pipes_transport(struct p2p *p);
/* pipes_accept takes a connection from the listener; self is the p2p. */
void pipes_accept(void *self, struct connection *c);
void pipes_accept_guest(void *self, struct connection *c);

/* pipes_remote says which way a peer's link has taken.  NULL: it is not connected. */
const struct connection_remote *pipes_remote(const struct pipes *pipes, const struct swarm_peer *peer);

/* pipes_move reads and writes what the loop has found ready, a bounded amount for each link.  True: there is more. */
bool pipes_move(struct pipes *pipes);

#endif
