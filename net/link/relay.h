/* relay.h: circuits on sockets (docs/formats/relays.md).  A relay joins a caller's connection to one that the called node makes, and
 * never connects to anybody itself.  The node hands its end to its own listener.  One thread. */
#ifndef DSDN_NET_LINK_RELAY_H
#define DSDN_NET_LINK_RELAY_H

#include "net/link/listener.h"

enum {
    RELAY_MBIT = 20,
    RELAY_CIRCUITS = 256,
    RELAY_STRANGER_CIRCUITS = 4, /* of one address (ip_host) */
    RELAY_KNOWN_CIRCUITS = 64,   /* of an address at which a registered participant was seen */
    RELAY_NODE_CIRCUITS = 64,    /* to one node */
    RELAY_CALL_RATE = 20,        /* a second, of one address */
    RELAY_RING_RATE = 80,        /* calls a second to one node, of all strangers */
    RELAY_OPEN_MS = 5000,
    RELAY_IDLE_MS = 120000,
};

/* ---- the relay ---- */

struct relay;

struct relay_options {
    uv_loop_t *loop;
    uint32_t mbit; /* for all circuits and both directions; 0: RELAY_MBIT */
    /* Tells a node of a caller.  False: it has no reservation. */
    bool (*call)(void *self, const uint8_t node[32], const uint8_t token[32], const struct ip_port *caller);
    /* As for the listener.  May be NULL. */
    bool (*is_known)(void *self, const struct ip_port *from);
    void *self;
};

struct relay_counters {
    uint32_t open;
    uint64_t joined, refused, bytes;
};

/* NULL: no memory. */
struct relay *relay_new(const struct relay_options *options);
/* The loop must run once more afterwards.  NULL is fine. */
void relay_free(struct relay *r);
/* relay_accept is for listener_handle_circuits; self is the relay. */
void relay_accept(void *self, int fd, const struct ip_port *from);
const struct relay_counters *relay_counters(const struct relay *r);

/* ---- the caller ---- */

extern const struct way relay_way;

/* relay_connect returns a socket that has begun to connect; or -1, and errno says why. */
int relay_connect(const struct ip_port *relay);

/* ---- the called node ---- */

/* Connections to relays that are being made.  Zeroed, apart from the first two members. */
struct relay_answers {
    uv_loop_t *loop;
    struct listener *listener;
    struct relay_answer *first;
};

/* relay_answer connects to the relay, and gives that connection to the listener as one from `caller`.  Failures are silent: the
 * caller learns of them from the relay. */
void relay_answer(struct relay_answers *a, const uint8_t relay[32], const struct ip_port *address, const uint8_t token[32],
                  const struct ip_port *caller);
/* The loop must run once more afterwards. */
void relay_answers_close(struct relay_answers *a);

#endif
