/* dial.h: connects to a target by racing the ways to it (docs/formats/transports.md).
 *
 * A route is a way (way.h) and an address.  Routes start one after another, each after a delay or as soon as all before it have
 * failed, and the first connection that the caller accepts wins.  Like a connection, a dial belongs to no event loop:
 *
 *     dial_new(...);  dial_add_address(d, &address, 0);
 *     while (dial_advance(d, &c) == CONNECTION_WANTS_READ) wait until dial_fd(d) is readable;
 *
 * A dial has no deadline of its own.  A dialer and its dials are used by one thread. */
#ifndef DSDN_NET_LINK_DIAL_H
#define DSDN_NET_LINK_DIAL_H

#include "net/link/connection.h"

enum {
    DIAL_ROUTES = 32,               /* of one dial; more are ignored */
    DIAL_DELAY_MS = 250,            /* from one route to the next */
    DIAL_RPC_DELAY_MS = 500,        /* after the first route of a transfer, where TCP is worth waiting for, and after a punch */
    DIAL_REFUSED_MS = 1000,         /* that QUIC still has after the address has refused TCP */
    DIAL_SEARCH_AFTER_MS = 500,     /* without a connection, before the network is asked for routes */
    DIAL_SEARCH_MS = 3000,          /* that a dial whose routes have all failed waits for the answer */
    DIAL_MEMORY_MS = 5 * 60 * 1000, /* that a route which won against the usual order goes first */
};

#define WAYS_ALL ((1u << WAY_CNT) - 1)

/* What the dials of one owner share: which ways are allowed, the state of those ways, and which routes have worked. */
struct dialer;
struct dial;

/* ways: a bit (1 << way) for each one that may be used; 0: all.  NULL: no memory. */
struct dialer *dialer_new(unsigned ways);
/* dialer_hold adds an owner, and returns the dialer. */
struct dialer *dialer_hold(struct dialer *dialer);
/* Each owner calls it, after freeing its dials.  NULL is fine. */
void dialer_free(struct dialer *dialer);

/* Adds the routes that are known for a key to the dial.  With `search` it also asks the network, and returns true while an answer is
 * due; it is then called again every 50 ms. */
typedef bool dial_finder(void *self, const uint8_t key[32], bool search, struct dial *d);
/* NULL: there is none. */
void dialer_set_finder(struct dialer *dialer, dial_finder *find, void *self);

struct dial_options {
    enum connection_protocol protocol; /* peer links prefer QUIC, the others TCP */
    struct identity *identity;
    uint8_t key[32]; /* that must answer; zero: any, and relays cannot be used */
    unsigned ways;   /* limits the dialer's further; 0: does not */
    bool finds;      /* the dialer's finder adds routes after the caller's */
    /* Returns NULL, or why an open connection is of no use (static text).  NULL: the key is compared. */
    const char *(*check)(void *self, const struct connection *c);
    void *self;
};

/* NULL: errno says why. */
struct dial *dial_new(struct dialer *dialer, const struct dial_options *options);
/* Nobody may watch the descriptor any more.  NULL is fine. */
void dial_free(struct dial *d);

/* These add routes, also to a dial that is under way or has failed; call dial_advance afterwards.  A route is added only once.
 * interface: of a link-local IPv6 address; otherwise 0. */
void dial_add_address(struct dial *d, const struct ip_port *address, uint32_t interface);
void dial_add_relay(struct dial *d, const uint8_t relay[32], const struct ip_port *address);

int dial_fd(const struct dial *d);
/* Returns CONNECTION_WANTS_READ, CONNECTION_FAILED, or CONNECTION_OPEN with a connection that is now the caller's. */
enum connection_state dial_advance(struct dial *d, struct connection **connection);

struct dial_result {
    enum connection_way way;
    struct ip_port address;
    const char *failure; /* static text; NULL: it has not failed */
    bool found;          /* by the finder */
    bool reached;        /* the other end accepted the connection */
};

/* The routes that were started.  NULL after the last. */
const struct dial_result *dial_result(const struct dial *d, uint32_t index);
/* dial_failure is the most telling reason, as static text. */
const char *dial_failure(const struct dial *d);
/* dial_explain writes the reason of each way, as in "tcp: Connection refused; quic: no answer", and returns out.  If only one
 * way was tried, its reason has no prefix. */
const char *dial_explain(const struct dial *d, char *out, size_t cap);

#endif
