/* peers.h: a node's links to other nodes, over the peer layer (adapters/p2p/swarm.h).  Peers have the numbers that
 * products/phantom/seat/seat.h uses. */
#ifndef PHANTOM_NODE_PEERS_H
#define PHANTOM_NODE_PEERS_H

#include "adapters/p2p/checkpoint_exchange.h"
#include "log/sign.h"
#include "net/lines.h"
#include "net/link/ip.h"

#include <uv.h>

enum { PHANTOM_PEER_PORT = 45841, PHANTOM_TARGETS_MAX = 128, PHANTOM_HOST_CAP = 256 };

struct phantom_peers_options {
    uv_loop_t *loop;
    const struct dsdn_lines *lines;
    const char *listen; /* HOST:PORT; must outlive the peers */
    const uint8_t *network;
    const struct dsdn_sign_key *key;
    struct checkpoint_exchange *exchange; /* its `swarm` is set here */
    void *self;
    /* Whether this key is in a committee.  Strangers cannot displace its link. */
    bool (*is_seat)(void *self, const uint8_t key[32]);
    void (*changed)(void *self, uint32_t peer, bool up);
    /* False: the message was invalid.  A peer whose invalid messages take too much time is not heard for a while. */
    bool (*received)(void *self, uint32_t peer, uint8_t shard, struct dsdn_view message);
};

struct phantom_peers;

/* Close them after a failure too. */
int phantom_peers_open(const struct phantom_peers_options *options, struct phantom_peers **peers, struct dsdn_error *error);
/* The loop must run once more.  NULL is fine. */
void phantom_peers_close(struct phantom_peers *p);

/* Receives, sends and dials.  True: input is left, so call it again without waiting. */
bool phantom_peers_turn(struct phantom_peers *p);

/* Keeps a link to HOST[:PORT] for the next half minute.  key: the one that must answer; NULL: any. */
void phantom_peers_want(struct phantom_peers *p, const char *address, const uint8_t *key);
/* Whether the text has the form HOST[:PORT]. */
bool phantom_peers_address_valid(const char *address);
/* Reads NAME[:PORT].  False: the text has another form. */
bool phantom_peers_split_address(const char *address, char host[PHANTOM_HOST_CAP], uint16_t *port);

void phantom_peers_send(struct phantom_peers *p, uint32_t peer, uint8_t shard, struct dsdn_view message);
/* The number of the peer with this key, or -1. */
int phantom_peers_find(const struct phantom_peers *p, const uint8_t key[32]);
bool phantom_peers_is_up(const struct phantom_peers *p, uint32_t peer);
uint32_t phantom_peers_count(const struct phantom_peers *p);
struct ip_port phantom_peers_listening(const struct phantom_peers *p);

#endif
