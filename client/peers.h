/* peers.h: a client's part in the peer network, if its home has joined one. */
#ifndef DSDN_CLIENT_PEERS_H
#define DSDN_CLIENT_PEERS_H

#include "client/dsdn.h"
#include "services/host/p2p/peering.h"

/* Zeroed at first; at the end, client_peers_close and peering_free. */
struct client_peers {
    struct peering peering;
    struct dsdn_lines lines;
    struct p2p *p2p; /* open while the follower is; NULL otherwise */
};

/* client_peers_resolve reads o->join and HOME/dsdn.toml, without using the network.  *o must outlive p. */
int client_peers_resolve(struct client_peers *p, struct dsdn_options *o, struct dsdn_error *error);
/* These do nothing unless the home has joined. */
int client_peers_find_genesis(struct client_peers *p, const struct dsdn_options *o, struct dsdn_error *error);
/* client_peers_open adds the p2p and what is trusted to the follower's options.  Close it after a failure too. */
int client_peers_open(struct client_peers *p, struct follower_options *follower, struct dsdn_error *error);
/* After follower_close. */
void client_peers_close(struct client_peers *p);

/* client_peers_sleep waits for at most wait_ms, and serves the links meanwhile. */
void client_peers_sleep(const struct client_peers *p, uint32_t wait_ms);

#endif
