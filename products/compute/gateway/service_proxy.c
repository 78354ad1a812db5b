#include "products/compute/gateway/service_proxy.h"

#include "net/server/proxying.h"
#include "products/storage/gateway/limit.h"
#include "products/compute/gateway/site_kind.h"
#include "products/compute/gateway/upstream.h"
#include "products/compute/service/places.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    SLOTS = 4096,     /* of the tables of sites and addresses */
    SITES_MAX = 4096, /* beyond that, unused ones are forgotten */
    LOOKUP_MS = 500,  /* between two looks at the log for a service in use */
    SWEEP_MS = 100,
    RELIST_MS = 1000,
    UNUSED_MS = 60000, /* after which a service's nodes are no longer probed */
};

struct visit {
    struct forward forward; /* first: it is the request's state */
    struct dsdn_request *request;
    struct site *site;
    TAILQ_ENTRY(visit) link;
    uint32_t *of_address; /* NULL: it waits for the site's kind, and `forward` is unused */
    uint64_t waits_since_ms;
    uint32_t epoch; /* of its stream */
};

struct site {
    struct service_proxy *proxy;
    LIST_ENTRY(site) in_slot;
    TAILQ_ENTRY(site) link;
    bool is_active, has_waiting;
    uint8_t key[32], last_visitor[16];
    uint64_t used_ms, lookup_due_ms, relist_ms;
    struct site_kind kind;
    struct upstream *upstream;
    uint32_t epoch, open_cnt;
    TAILQ_HEAD(, visit) visits;
};

struct service_proxy {
    struct service_proxy_options options;
    struct forwarder forwarder;
    struct upstreams upstreams;
    struct dsdn_limit *limit; /* NULL: none */
    struct service_proxy_counts counts;
    uint64_t now_ms, sweep_ms;
    TAILQ_HEAD(site_list, site) active, unused; /* the latter oldest first */
    uint32_t site_cnt;
    LIST_HEAD(, site) slots[SLOTS];
    uint32_t open_of_address[SLOTS];
};

static size_t slot_of(const struct service_proxy *p, uint64_t value)
{
    return (size_t)(value * (p->options.seed | 1) / (UINT64_MAX / SLOTS + 1));
}

static void set_time(struct service_proxy *p, uint64_t now_ms)
{
    p->now_ms = p->forwarder.now_ms = p->upstreams.now_ms = now_ms;
}

/* ---- sites ---- */

static struct site *find_site(const struct service_proxy *p, const uint8_t key[32])
{
    struct site *s = LIST_FIRST(&p->slots[slot_of(p, dsdn_load64(key))]);
    while (s && !dsdn_equal32(s->key, key)) s = LIST_NEXT(s, in_slot);
    return s;
}

static struct site_list *list_of(const struct site *s)
{
    return s->is_active ? &s->proxy->active : &s->proxy->unused;
}

static void set_active(struct site *s, bool active)
{
    TAILQ_REMOVE(list_of(s), s, link);
    s->is_active = active;
    TAILQ_INSERT_TAIL(list_of(s), s, link);
    if (active) return;
    upstream_free(s->upstream);
    s->upstream = NULL;
    s->epoch = 0;
}

static void free_site(struct site *s)
{
    TAILQ_REMOVE(list_of(s), s, link);
    LIST_REMOVE(s, in_slot);
    s->proxy->site_cnt--;
    upstream_free(s->upstream);
    site_kind_free(&s->kind);
    free(s);
}

static struct site *add_site(struct service_proxy *p, const uint8_t key[32])
{
    if (p->site_cnt >= SITES_MAX && !TAILQ_EMPTY(&p->unused)) free_site(TAILQ_FIRST(&p->unused));
    struct site *s = calloc(1, sizeof *s);
    if (!s) return NULL;
    s->proxy = p;
    memcpy(s->key, key, 32);
    TAILQ_INIT(&s->visits);
    TAILQ_INSERT_TAIL(&p->unused, s, link);
    LIST_INSERT_HEAD(&p->slots[slot_of(p, dsdn_load64(key))], s, in_slot);
    p->site_cnt++;
    return s;
}

/* Renewals replace a service's nodes without changing its record. */
static void relist(struct site *s)
{
    const struct service_proxy_options *o = &s->proxy->options;
    const struct dsdn_state *state = o->state ? o->state(o->self) : NULL;
    struct service_listing listing = {.place_cnt = 0};
    if (s->kind.verdict == SITE_HAS_SERVICE) listing = s->kind.listing;
    if (state) service_listing_follow(state, &listing);
    upstream_relist(s->upstream, &listing);
    s->relist_ms = s->proxy->now_ms + RELIST_MS;
}

static void step_kind(struct site *s)
{
    if (site_kind_step(&s->kind, s->proxy->now_ms) && s->upstream) relist(s);
}

static void refresh(struct site *s, const uint8_t root[32])
{
    const struct service_proxy *p = s->proxy;
    s->lookup_due_ms = p->now_ms + LOOKUP_MS;
    site_kind_refresh(&s->kind, p->options.sites, s->key, root, s->last_visitor, p->now_ms);
    step_kind(s);
}

/* ---- streams for requests ---- */

static void give_up_if_late(struct visit *v)
{
    const struct site *s = v->site;
    const struct upstream_trouble t = upstream_trouble(s->upstream);
    if (!s->kind.listing.place_cnt ||
        s->proxy->now_ms - v->waits_since_ms >= (t.is_early ? PROXY_FIRST_WAIT_MS : PROXY_WAIT_MS))
        forward_refuse(&v->forward, t.status, t.code, t.message);
}

static void attach(struct visit *v)
{
    struct site *s = v->site;
    bool reused = !v->forward.repeated;
    struct mux_stream *stream = upstream_take(s->upstream, &reused);
    s->has_waiting |= !stream;
    v->epoch = upstream_epoch(s->upstream);
    if (stream)
        forward_attach(&v->forward, stream, reused);
    else
        give_up_if_late(v);
}

static void on_reuse(struct forward *f, struct mux_stream *stream)
{
    const struct visit *v = (struct visit *)f;
    if (v->epoch == upstream_epoch(v->site->upstream))
        upstream_keep(v->site->upstream, stream);
    else
        mux_close(stream);
}

static void on_retry(struct forward *f, enum mux_code code, const char *reason)
{
    struct visit *v = (struct visit *)f;
    char message[2 * MUX_REASON_MAX];
    if (code == MUX_REFUSED || code == MUX_BUSY) {
        (void)snprintf(message, sizeof message, "the service's node refused the request: %s", reason);
        forward_refuse(f, code == MUX_BUSY ? 503 : 502, code == MUX_BUSY ? "BUSY" : "REFUSED", message);
        return;
    }
    if (code < MUX_REFUSED) v->waits_since_ms = v->site->proxy->now_ms;
    if (code >= MUX_LOST && v->epoch == upstream_epoch(v->site->upstream)) upstream_doubt(v->site->upstream);
    attach(v);
}

/* ---- admission ---- */

static void on_gone(struct dsdn_request *r)
{
    struct visit *v = r->state;
    struct site *s = v->site;
    if (v->of_address) {
        forward_free(&v->forward);
        --*v->of_address;
        s->open_cnt--;
        s->proxy->counts.open--;
    }
    s->used_ms = s->proxy->now_ms;
    TAILQ_REMOVE(&s->visits, v, link);
    free(v);
    r->gone = NULL;
}

/* Ends a visit that was not admitted. */
static void turn_away(struct dsdn_request *r, unsigned status, const char *code, const char *message,
                      uint32_t wait_s)
{
    char seconds[16];
    if (r->gone) on_gone(r);
    (void)snprintf(seconds, sizeof seconds, "%u", wait_s);
    dsdn_answer_header(r, "Retry-After", seconds);
    dsdn_answer_header(r, "Cache-Control", "no-store");
    dsdn_answer_error(r, status, code, message);
}

/* A quarter of the server's connections are left to files.  Of the others, a site gets no more than stay
 * free. */
static bool has_room(const struct site *s, const struct dsdn_request *r)
{
    return s->open_cnt < PROXY_SITE_REQUESTS &&
           s->open_cnt + s->proxy->counts.open < dsdn_server_stats(r->server).connections_max / 4 * 3;
}

static void admit(struct visit *v)
{
    struct site *s = v->site;
    struct service_proxy *p = s->proxy;
    struct dsdn_request *r = v->request;
    uint8_t address[16];
    uint32_t wait_s = 1;
    dsdn_request_address(r, address);
    uint32_t *of_address = &p->open_of_address[slot_of(p, dsdn_address_network(address))];
    p->counts.requests++;
    if (!s->upstream && (s->upstream = upstream_new(&p->upstreams, &s->kind.listing))) relist(s);
    if (p->limit &&
        (*of_address >= PROXY_ADDRESS_REQUESTS || !dsdn_limit_take(p->limit, address, p->now_ms, &wait_s))) {
        p->counts.refused++;
        turn_away(r, 429, "RATE", "too many requests for services from this address", wait_s);
    } else if (!s->upstream || !has_room(s, r)) {
        p->counts.refused++;
        turn_away(r, 503, "BUSY", "too many requests for the service are in progress; try again", wait_s);
    } else {
        v->of_address = of_address;
        v->waits_since_ms = p->now_ms;
        ++*of_address;
        s->open_cnt++;
        p->counts.open++;
        if (forward_begin(&v->forward, &p->forwarder, r)) attach(v);
    }
}

/* The files of a site may be readable although its record is not. */
static bool is_for_files(const struct site_kind *kind, const struct dsdn_request *r)
{
    if (kind->verdict != SITE_UNREADABLE || kind->failure.status != 502)
        return kind->verdict == SITE_HAS_FILES;
    const struct dsdn_http_head *head = dsdn_request_head(r);
    return r->head || (head && strcmp(head->method, "GET") == 0);
}

/* It may free the visit. */
static void route(struct visit *v)
{
    const struct site_kind *kind = &v->site->kind;
    struct dsdn_request *r = v->request;
    if (kind->verdict == SITE_UNDECIDED) {
        v->site->has_waiting = true;
    } else if (kind->verdict == SITE_HAS_SERVICE) {
        admit(v);
    } else if (is_for_files(kind, r)) {
        on_gone(r);
        dsdn_request_decline(r);
    } else {
        turn_away(r, kind->failure.status, kind->failure.code, kind->failure.message, 5);
    }
}

void service_proxy_begin(struct service_proxy *p, struct dsdn_request *r, const uint8_t key[32],
                         uint64_t now_ms)
{
    set_time(p, now_ms);
    struct site *s = find_site(p, key);
    uint8_t root[32];
    bool looks_up = !s || s->kind.verdict != SITE_HAS_SERVICE || !s->kind.listing.place_cnt ||
                    p->now_ms >= s->lookup_due_ms;
    if (looks_up && sites_head(p->options.sites, key, root) != SITE_PUBLIC) {
        dsdn_request_decline(r);
        return;
    }
    struct visit *v = s || (s = add_site(p, key)) ? calloc(1, sizeof *v) : NULL;
    if (!v) {
        turn_away(r, 503, "BUSY", "no memory for another request", 5);
        return;
    }
    v->request = r;
    v->site = s;
    r->state = v;
    r->gone = on_gone;
    TAILQ_INSERT_TAIL(&s->visits, v, link);
    if (!s->is_active) set_active(s, true);
    dsdn_request_address(r, s->last_visitor);
    if (looks_up) refresh(s, root);
    route(v);
}

/* ---- time ---- */

/* Responses and WebSockets can last for days, so a new entry of the deny list also ends those in progress. */
static void look_up_again(struct site *s)
{
    uint8_t root[32];
    enum site_standing standing = sites_head(s->proxy->options.sites, s->key, root);
    if (standing == SITE_PUBLIC) refresh(s, root);
    if (standing != SITE_DENIED && standing != SITE_UNLAWFUL) return;
    for (struct visit *v = TAILQ_FIRST(&s->visits); v; v = TAILQ_NEXT(v, link))
        if (v->of_address)
            forward_refuse(&v->forward, standing == SITE_DENIED ? 410 : 451,
                           standing == SITE_DENIED ? "DENIED" : "UNLAWFUL",
                           "this gateway no longer serves the site");
}

static void step_visits(struct site *s)
{
    s->has_waiting = false;
    for (struct visit *v = TAILQ_FIRST(&s->visits), *next; v; v = next) {
        next = TAILQ_NEXT(v, link);
        if (!v->of_address)
            route(v);
        else if (v->forward.phase == FORWARD_UNATTACHED)
            attach(v);
        else if (v->epoch != upstream_epoch(s->upstream))
            forward_abandon(&v->forward, "it has moved to another node");
        else
            forward_check_time(&v->forward);
    }
}

static void step_site(struct site *s, bool has_state)
{
    struct service_proxy *p = s->proxy;
    if (has_state && s->open_cnt && p->now_ms >= s->lookup_due_ms) look_up_again(s);
    step_kind(s);
    if (has_state && s->upstream && !dsdn_zero32(s->kind.listing.order) && p->now_ms >= s->relist_ms) relist(s);
    step_visits(s);
    if (s->upstream) {
        upstream_step(s->upstream, s->has_waiting);
        p->counts.moves += upstream_epoch(s->upstream) - s->epoch;
        s->epoch = upstream_epoch(s->upstream);
    }
    if (TAILQ_EMPTY(&s->visits) && !s->kind.get && (!s->upstream || p->now_ms - s->used_ms >= UNUSED_MS))
        set_active(s, false);
}

void service_proxy_step(struct service_proxy *p, uint64_t now_ms, bool has_state)
{
    if (!p) return;
    bool sweeps = now_ms >= p->sweep_ms;
    set_time(p, now_ms);
    if (sweeps) p->sweep_ms = now_ms + SWEEP_MS;
    for (struct site *s = TAILQ_FIRST(&p->active), *next; s; s = next) {
        next = TAILQ_NEXT(s, link);
        if (sweeps || s->has_waiting) step_site(s, has_state);
    }
}

/* ---- opening and closing ---- */

int service_proxy_open(const struct service_proxy_options *options, struct service_proxy **proxy,
                       struct dsdn_error *error)
{
    struct service_proxy *p = calloc(1, sizeof *p);
    uint32_t rate =
        options->rate < UINT32_MAX / PROXY_RATE_FACTOR ? options->rate * PROXY_RATE_FACTOR : UINT32_MAX;
    *proxy = NULL;
    if (!p || (rate && !(p->limit = dsdn_limit_new(rate, options->seed)))) {
        free(p);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for services");
    }
    p->options = *options;
    p->forwarder = (struct forwarder){.loop = options->loop, .reuse = on_reuse, .retry = on_retry};
    p->upstreams = (struct upstreams){.loop = options->loop,
                                      .dialer = options->dialer,
                                      .key = options->key,
                                      .address = options->address,
                                      .self = options->self};
    TAILQ_INIT(&p->active);
    TAILQ_INIT(&p->unused);
    *proxy = p;
    return DSDN_OK;
}

void service_proxy_close(struct service_proxy *p)
{
    if (!p) return;
    for (size_t i = 0; i < SLOTS; i++)
        for (struct site *s = LIST_FIRST(&p->slots[i]), *next; s; s = next) {
            next = LIST_NEXT(s, in_slot);
            free_site(s);
        }
    identity_free(p->upstreams.identity);
    free(p->limit);
    free(p);
}

struct service_proxy_counts service_proxy_counts(const struct service_proxy *p)
{
    if (!p) return (struct service_proxy_counts){0};
    struct service_proxy_counts c = p->counts;
    c.failed = p->forwarder.failed;
    c.broken = p->forwarder.broken;
    c.repeated = p->forwarder.repeated;
    c.bytes_in = p->forwarder.bytes_in;
    c.bytes_out = p->forwarder.bytes_out;
    c.websockets = p->forwarder.tunnel_cnt;
    c.nodes = p->upstreams.link_cnt;
    return c;
}
