/* service_proxy.h: passes the requests for a site to its service, if it is one (docs/reference/http.md).  For
 * gateways and `dsdn open`.
 *
 * Neither owners, nodes nor visitors are trusted.  One thread. */
#ifndef DSDN_COMPUTE_GATEWAY_SERVICE_PROXY_H
#define DSDN_COMPUTE_GATEWAY_SERVICE_PROXY_H

#include "net/proxy/forward.h"
#include "products/storage/gateway/site.h"

enum {
    PROXY_RATE_FACTOR = 60,       /* an address may make `rate` requests a second, on average over a minute */
    PROXY_SITE_REQUESTS = 1000,   /* in progress, WebSockets included */
    PROXY_ADDRESS_REQUESTS = 256, /* the same */
    PROXY_WAIT_MS = 4000,         /* for a service that starts or moves */
    PROXY_FIRST_WAIT_MS = 10000,  /* for the first word from its nodes */
};

struct dialer;
struct dsdn_state;

struct service_proxy_options {
    uv_loop_t *loop;
    struct sites *sites;             /* whose `more` is serve_more */
    struct dialer *dialer;           /* may be NULL */
    const struct dsdn_sign_key *key; /* the owner's, for a private service; NULL: only public ones respond */
    uint32_t rate;                   /* 0: nothing is counted by address */
    uint64_t seed;                   /* random */
    /* Writes a node's HOST:PORT.  False: the log has no such node. */
    bool (*address)(void *self, const uint8_t node[32], char *out, size_t cap);
    /* The log's state, for the nodes that renewals have chosen.  It may be NULL, and may return NULL. */
    const struct dsdn_state *(*state)(void *self);
    void *self;
};

struct service_proxy;

int service_proxy_open(const struct service_proxy_options *options, struct service_proxy **proxy,
                       struct dsdn_error *error);

/* These three accept NULL.  Close it after the server and before the sites, and run the loop once more. */
void service_proxy_close(struct service_proxy *p);
/* Call service_proxy_step after each sites_step.  has_state: the log can be asked now. */
void service_proxy_step(struct service_proxy *p, uint64_t now_ms, bool has_state);
struct service_proxy_counts {
    uint64_t requests, refused, failed, broken, repeated, moves, bytes_in, bytes_out; /* since the start */
    uint32_t open, websockets, nodes;
};
struct service_proxy_counts service_proxy_counts(const struct service_proxy *p);

/* The route, which comes before those for a site's files.  Its `begin` calls service_proxy_begin and returns
 * false. */
#define SERVICE_PROXY_ROUTE(on_begin)                                                                        \
    .method = "*", .path = "*", .begin = (on_begin), .take = forward_take, .answer = forward_end_request,    \
    .body_max = SIZE_MAX
/* If the site is not a service, or must not be served, the request goes on to the later routes. */
void service_proxy_begin(struct service_proxy *p, struct dsdn_request *r, const uint8_t site[32],
                         uint64_t now_ms);

#endif
