/* coordinators.h: the coordinators that a program can submit bundles to.
 *
 * The list starts with the URLs of --coordinator, separated by commas.  With coordinators_discover it also holds the other
 * committee members, which any coordinator reports at GET /peers together with its fallback layers.  None of this has to be
 * trusted: bundles and batches are signed, so a wrong address can only cost time.  One thread. */
#ifndef DSDN_SERVICES_HOST_COORDINATORS_H
#define DSDN_SERVICES_HOST_COORDINATORS_H

#include "adapters/p2p/acceptances.h"
#include "net/http.h"

enum {
    COORDINATORS_CONFIGURED_MAX = 16,
    COORDINATORS_MAX = 32,
    COORDINATOR_URL_CAP = 1024,
    COORDINATORS_FALLBACK_CAP = 4096
};

struct routing;

struct coordinators {
    char urls[COORDINATORS_MAX][COORDINATOR_URL_CAP]; /* without a slash at the end */
    uint32_t cnt, configured_cnt;                     /* the configured ones come first */
    uint32_t preferred;                               /* the one to try first (submission.h) */
    struct routing *peers;                            /* one more route, set by the owner (adapters/p2p/routing.h); NULL: none */
    bool prefers_peers;                               /* they are tried before the URLs */
    struct acceptances accepted;                      /* the routes are indexes in urls, or COORDINATORS_MAX for the peers */
    char fallback[COORDINATORS_FALLBACK_CAP];         /* discovered layers, as in layer.h; "": none */
    struct dsdn_http *http;                           /* NULL after coordinators_parse alone */
    struct {
        char path[4096]; /* "": discovery is off */
        char genesis[65];
        struct dsdn_http_call *call;
        uint32_t asked; /* index in urls */
        uint64_t due_ms, interval_ms;
    } discovery;
};

static inline bool coordinators_have_route(const struct coordinators *c)
{
    return c->cnt || c->peers;
}

/* coordinators_parse fills urls and cnt, and needs no coordinators_close.  USAGE says which URL is wrong. */
int coordinators_parse(struct coordinators *c, const char *list, struct dsdn_error *error);

/* coordinators_open parses the list, which may be NULL, and prepares for requests; it connects to nobody.  Close it after a failure too. */
int coordinators_open(struct coordinators *c, const char *list, struct dsdn_error *error);
void coordinators_close(struct coordinators *c);

/* coordinators_discover loads what an earlier run with the same --coordinator and genesis saved in dir/peers, and makes
 * coordinators_turn keep it up to date. */
void coordinators_discover(struct coordinators *c, const char *dir, const uint8_t genesis[32]);

/* coordinators_learn takes a /peers response of the coordinator at urls[from].  Returns false, and changes nothing, when it
 * is malformed or of another network. */
bool coordinators_learn(struct coordinators *c, uint32_t from, struct dsdn_view response);

/* coordinators_add appends a URL that the machine at `reporter` (a URL or HOST:PORT) named, if this machine can use it. */
void coordinators_add(struct coordinators *c, const char *url, const char *reporter);

/* coordinators_turn advances all requests, those of submissions too, waiting at most wait_ms. */
int coordinators_turn(struct coordinators *c, uint32_t wait_ms, uint64_t now_ms, struct dsdn_error *error);

#endif
