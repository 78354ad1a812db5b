/* way.h: one way to make a connection.  The dialer (dial.h) races several; ways.c lists them. */
#ifndef DSDN_NET_LINK_WAY_H
#define DSDN_NET_LINK_WAY_H

#include "net/link/connection.h"

struct dialer;

/* It lives as long as the attempt. */
struct way_request {
    struct ip_port address; /* of the target; of the relay if there is one */
    uint32_t interface;     /* of a link-local IPv6 address; otherwise 0 */
    uint8_t relay[32];      /* WAY_RELAY, and WAY_QUIC with hole punching: the relay's key */
    uint8_t key[32];        /* of the target; zero: any.  The dialer checks it. */
    enum connection_protocol protocol;
    struct identity *identity;
    struct dialer *dialer; /* for a way that dials in its turn */
    void **shared;         /* the way's own state in this dialer: NULL at first */
};

/* What an attempt waits for, or how it ended. */
struct way_step {
    int fd;                        /* CONNECTION_WANTS_READ and CONNECTION_WANTS_WRITE; it may differ from step to step */
    struct connection *connection; /* CONNECTION_OPEN: now the dialer's, which finishes the handshake if there is one */
    const char *why;               /* CONNECTION_FAILED: static text */
};

/* No function may block.  The dialer keeps the deadline. */
struct way {
    /* Returns the attempt.  NULL: it failed at once, for *why (static text). */
    void *(*start)(const struct way_request *request, const char **why);
    /* Called after `start`, and then whenever the descriptor is ready. */
    enum connection_state (*advance)(void *attempt, struct way_step *step);
    /* Called once for each attempt, however it ended. */
    void (*end)(void *attempt);
    /* Frees what `start` has put into *shared, when the dialer is freed.  Connections may outlive it.  May be NULL. */
    void (*release)(void *shared);
};

/* NULL: this build does not have it. */
const struct way *way_find(enum connection_way way);

#endif
