/* punch.h: hole punching (docs/formats/transports.md).
 *
 *     caller --QUIC: "who has this key?"--> relay --peer link: token, caller's address--> node
 *     caller <--the node's address--------- relay <--QUIC: token------------------------- node --one byte--> caller
 *     caller --QUIC------------------------------------------------------------------> node
 *
 * Both addresses are those that the relay saw in a completed handshake, so nobody can name an address that is not his own.
 * The caller's side is the dialer's QUIC way, for a route that names a relay.  A desk is the side of the relay and of the node. */
#ifndef DSDN_NET_LINK_PUNCH_H
#define DSDN_NET_LINK_PUNCH_H

#include "net/link/way.h"

#include <uv.h>

enum {
    PUNCH_TOKEN_LEN = 16,
    PUNCH_REQUEST_LEN = 33, /* the kind, then a key, or a token and zeros */
    PUNCH_ADDRESS_LEN = 18,
    PUNCH_ASK = 1,
    PUNCH_ANSWER = 2,
    PUNCH_MS = 5000,                 /* that a desk keeps a connection */
    PUNCH_VISITS = 128,              /* connections at a desk */
    PUNCH_HOST_VISITS = 8,           /* of one address (ip_host) */
    PUNCH_PAUSE_MS = 5 * 60 * 1000,  /* after a failure; it doubles with each further one ... */
    PUNCH_PAUSE_DOUBLINGS = 4,       /* ... this often */
};

/* ---- the caller (quic_way.c) ---- */

extern const struct way quic_way;

/* Whether punching to this key is worth a try.  shared: the QUIC way's state in a dialer. */
bool punch_is_due(const void *shared, const uint8_t key[32]);

/* Whether to believe a relay that names this address: a public relay cannot direct us into our own network. */
static inline bool punch_may_name(const struct ip_port *relay, const struct ip_port *address)
{
    return address->port && ip_scope(address) != IP_INVALID && ip_scope(address) >= ip_scope(relay);
}

/* ---- the relay and the node (punch_desk.c); one thread ---- */

struct punch_desk;

struct punch_desk_options {
    uv_loop_t *loop;
    struct identity *identity; /* the listener's */
    /* Tells the node with this key that a caller waits.  False: it has no reservation here. */
    bool (*call)(void *self, const uint8_t key[32], const uint8_t token[PUNCH_TOKEN_LEN], const struct ip_port *caller);
    void *self;
};

/* NULL: no memory. */
struct punch_desk *punch_desk_new(const struct punch_desk_options *options);
/* The loop must run once more afterwards.  NULL is fine. */
void punch_desk_free(struct punch_desk *desk);

/* punch_desk_take is the listener's handler of CONNECTION_PUNCH. */
void punch_desk_take(void *desk, struct connection *c);
/* punch_desk_answer is what a node does when its relay calls. */
void punch_desk_answer(struct punch_desk *desk, const struct ip_port *relay, const uint8_t token[PUNCH_TOKEN_LEN], const struct ip_port *caller);

#endif
