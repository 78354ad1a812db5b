/* throttle.h: the queue of reads that nobody pays for.  They wait instead of being refused, so that to a
 * reader of any version the node looks like a slow link.  Networks take turns, and so do the keys within one.
 * No I/O; one thread. */
#ifndef DSDN_SINKS_NODE_THROTTLE_H
#define DSDN_SINKS_NODE_THROTTLE_H

#include <stdbool.h>
#include <stdint.h>

enum {
    DSDN_THROTTLE_QUEUE = 128,     /* half of the leaves that a server admits */
    DSDN_THROTTLE_BURST_MS = 4000, /* unused time is saved up to this */
    DSDN_THROTTLE_TURNS = 1021,    /* networks, and keys, that are told apart */
};

struct dsdn_throttled {
    void *request;
    uint64_t network;
    uint32_t peer, bytes;
};

/* The owner sets `mbit`, leaves the rest zero, and may read the queue. */
struct dsdn_throttle {
    uint64_t mbit;
    struct dsdn_throttled queue[DSDN_THROTTLE_QUEUE];
    uint32_t cnt;
    uint64_t used_us; /* the rate is used up until this time, which runs ahead of now_ms by the burst */
    uint64_t turn, network_turn[DSDN_THROTTLE_TURNS], peer_turn[DSDN_THROTTLE_TURNS];
};

/* False: the key or its network has its share of the queue. */
bool dsdn_throttle_add(struct dsdn_throttle *t, struct dsdn_throttled read);
/* The request to serve now, or NULL. */
void *dsdn_throttle_next(struct dsdn_throttle *t, uint64_t now_ms);
/* Takes queue[at] out without counting it, and returns its request. */
void *dsdn_throttle_remove(struct dsdn_throttle *t, uint32_t at);

#endif
