/* upstream.h: streams to the active node of a service.
 *
 * The log does not show which of a service's nodes is active, so both are probed for as long as upstream_step
 * is called.  A node gets streams only while its last response is recent, says that it serves, and no later
 * takeover is known.  All services of a node share one link.  One thread. */
#ifndef DSDN_COMPUTE_GATEWAY_UPSTREAM_H
#define DSDN_COMPUTE_GATEWAY_UPSTREAM_H

#include "net/mux/link.h"
#include "products/compute/service/listing.h"

#include <sys/queue.h>

enum {
    UPSTREAM_PROBE_MS = 1000,
    UPSTREAM_TRUSTED_MS = 5000, /* from the start of a probe that was answered */
    UPSTREAM_REUSE_MS = 1000,   /* for an idle stream: less than any common server's keep-alive time */
};

/* What all upstreams share.  Set the first group and zero the rest. */
struct upstreams {
    uv_loop_t *loop;
    struct dialer *dialer;           /* may be NULL */
    const struct dsdn_sign_key *key; /* that nodes see; NULL: a random one */
    bool (*address)(void *self, const uint8_t node[32], char *out, size_t cap);
    void *self;

    uint64_t now_ms;           /* the owner keeps it current */
    struct identity *identity; /* the owner frees it, after all upstreams */
    LIST_HEAD(, node_link) links;
    uint32_t link_cnt;
};

struct upstream;

/* NULL: no memory. */
struct upstream *upstream_new(struct upstreams *all, const struct service_listing *listing);
/* The loop must run once more afterwards.  NULL is fine. */
void upstream_free(struct upstream *u);
/* upstream_relist keeps what is known of the nodes that stay. */
void upstream_relist(struct upstream *u, const struct service_listing *listing);

/* urgent: requests are waiting, so it probes more often. */
void upstream_step(struct upstream *u, bool urgent);
/* upstream_epoch changes when the node that gave the streams so far has been superseded. */
uint32_t upstream_epoch(const struct upstream *u);

/* upstream_take returns NULL while no node serves.  *reused: whether an idle stream will do, and then whether
 * it is one. */
struct mux_stream *upstream_take(struct upstream *u, bool *reused);
/* upstream_keep takes back a stream of the current epoch that can carry another request. */
void upstream_keep(struct upstream *u, struct mux_stream *s);
/* upstream_doubt gives the active node no more streams until it has responded to another probe. */
void upstream_doubt(struct upstream *u);

struct upstream_trouble {
    unsigned status;
    const char *code, *message;
    bool is_early; /* no node has had time to respond */
};

/* Why upstream_take fails. */
struct upstream_trouble upstream_trouble(const struct upstream *u);

#endif
