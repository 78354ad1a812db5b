#include "products/compute/gateway/upstream.h"

#include "net/mux/call.h"
#include "products/compute/service/request.h"

#include <stdlib.h>

enum {
    URGENT_PROBE_MS = 200,
    SILENCE_MS = 15000,
    REDIAL_MS = 2000,
    SECOND_OPINION_MS =
        300, /* that the first response waits for the other node's, which may know of a later takeover */
    PROBE_MAX = 1024,
    IDLE_MAX = 256,
    ADDRESS_CAP = 300,
};

struct node_link {
    LIST_ENTRY(node_link) link;
    uint8_t node[32];
    uint32_t user_cnt;
    struct mux_link *mux;
    uint64_t redial_ms;
};

struct candidate {
    struct upstream *upstream;
    struct node_link *node;
    uint8_t contract[32];
    struct mux_call *call;
    struct service_probe probe; /* its last response, however old */
    uint64_t asked_ms, trusted_until_ms;
    bool was_asked, has_result, doubted;
};

struct upstream {
    struct upstreams *all;
    uint8_t id[32];
    struct candidate *candidates[SERVICE_NODES_MAX];
    uint32_t candidate_cnt, epoch;
    struct candidate *current; /* that gave the streams of this epoch */
    bool has_response;
    uint64_t first_response_ms;
    struct idle_stream {
        struct mux_stream *stream;
        uint64_t since_ms;
    } idle[IDLE_MAX]; /* oldest first */
    size_t idle_cnt;
};

/* ---- links ---- */

static struct node_link *hold_node(struct upstreams *all, const uint8_t node[32])
{
    struct node_link *n = LIST_FIRST(&all->links);
    while (n && !dsdn_equal32(n->node, node)) n = LIST_NEXT(n, link);
    if (!n && (n = calloc(1, sizeof *n))) {
        memcpy(n->node, node, 32);
        LIST_INSERT_HEAD(&all->links, n, link);
        all->link_cnt++;
    }
    if (n) n->user_cnt++;
    return n;
}

static void release_node(struct upstreams *all, struct node_link *n)
{
    if (--n->user_cnt) return;
    mux_link_close(n->mux);
    LIST_REMOVE(n, link);
    all->link_cnt--;
    free(n);
}

static void redial(struct upstreams *all, struct node_link *n)
{
    char address[ADDRESS_CAP];
    if ((n->mux && !mux_link_failure(n->mux)) || all->now_ms < n->redial_ms) return;
    if (!all->identity && identity_new(all->key, IDENTITY_NO_EXPIRY, &all->identity, NULL)) return;
    struct mux_target target = {.identity = all->identity, .dialer = all->dialer};
    memcpy(target.key, n->node, 32);
    /* A site can list any key, and the network must not be searched for those that are no node's. */
    if (all->address(all->self, n->node, address, sizeof address))
        target.address = address;
    else
        target.dialer = NULL;
    mux_link_close(n->mux);
    n->mux = mux_link_dial(&(struct mux_link_options){.loop = all->loop, .silence_ms = SILENCE_MS}, &target);
    n->redial_ms = all->now_ms + REDIAL_MS;
}

/* ---- idle streams ---- */

static void close_oldest(struct upstream *u, size_t cnt)
{
    for (size_t i = 0; i < cnt; i++) mux_close(u->idle[i].stream);
    u->idle_cnt -= cnt;
    if (cnt) memmove(u->idle, u->idle + cnt, u->idle_cnt * sizeof *u->idle);
}

static void close_expired(struct upstream *u)
{
    size_t cnt = 0;
    while (cnt < u->idle_cnt && u->all->now_ms - u->idle[cnt].since_ms >= UPSTREAM_REUSE_MS) cnt++;
    close_oldest(u, cnt);
}

void upstream_keep(struct upstream *u, struct mux_stream *s)
{
    if (u->idle_cnt == IDLE_MAX) close_oldest(u, 1);
    mux_watch(s, NULL, NULL);
    u->idle[u->idle_cnt++] = (struct idle_stream){s, u->all->now_ms};
}

static struct mux_stream *take_idle(struct upstream *u)
{
    close_expired(u);
    while (u->idle_cnt) {
        struct mux_stream *s = u->idle[--u->idle_cnt].stream;
        if (!mux_is_finished(s) && !mux_peek(s, NULL)) return s;
        mux_close(s);
    }
    return NULL;
}

/* ---- the active node ---- */

/* Terms start again when a service is deleted and deployed anew, so an outdated description proves nothing
 * unless its node is active. */
static bool is_superseded(const struct upstream *u, const struct candidate *c)
{
    for (uint32_t i = 0; i < u->candidate_cnt; i++) {
        const struct service_probe *other = &u->candidates[i]->probe;
        if (other->term > c->probe.term &&
            (service_is_active(other->role) || other->generation >= c->probe.generation))
            return true;
    }
    return false;
}

static bool is_heard(const struct candidate *c)
{
    return c->upstream->all->now_ms < c->trusted_until_ms;
}

static bool awaits_first_results(const struct upstream *u)
{
    if (u->has_response && u->all->now_ms - u->first_response_ms >= SECOND_OPINION_MS) return false;
    for (uint32_t i = 0; i < u->candidate_cnt; i++)
        if (!u->candidates[i]->has_result) return true;
    return false;
}

static struct candidate *find_active(const struct upstream *u)
{
    for (uint32_t i = 0; i < u->candidate_cnt; i++) {
        struct candidate *c = u->candidates[i];
        if (is_heard(c) && service_is_active(c->probe.role) && !is_superseded(u, c)) return c;
    }
    return NULL;
}

static void end_epoch(struct upstream *u)
{
    close_oldest(u, u->idle_cnt);
    u->current = NULL;
    u->epoch++;
}

struct mux_stream *upstream_take(struct upstream *u, bool *reused)
{
    struct candidate *c = find_active(u);
    if (!c || c->doubted || c->probe.role != SERVICE_SERVING || !c->node->mux || awaits_first_results(u))
        return NULL;
    if (u->current && u->current != c) end_epoch(u);
    u->current = c;
    struct mux_stream *s = *reused ? take_idle(u) : NULL;
    *reused = s != NULL;
    return s ? s : mux_link_open(c->node->mux, SERVICE_HTTP, u->id, sizeof u->id);
}

void upstream_doubt(struct upstream *u)
{
    if (u->current) u->current->doubted = true;
}

uint32_t upstream_epoch(const struct upstream *u)
{
    return u->epoch;
}

struct upstream_trouble upstream_trouble(const struct upstream *u)
{
    const struct candidate *active = find_active(u);
    bool has_standby = false, has_silent = false, has_run = false;
    for (uint32_t i = 0; i < u->candidate_cnt; i++) {
        const struct candidate *c = u->candidates[i];
        has_standby |= is_heard(c) && c->probe.role != SERVICE_ENDED;
        has_silent |= !is_heard(c);
        has_run |= c->probe.term > 0;
    }
    if (awaits_first_results(u))
        return (struct upstream_trouble){504, "UNREACHABLE", "the service's nodes do not respond", true};
    if (active && active->probe.role == SERVICE_CUT_OFF)
        return (struct upstream_trouble){
            503, "MOVING", "the service's node has lost contact with the network; try again", false};
    if (active ? active->probe.role != SERVICE_LEAVING : has_standby && !has_run)
        return (struct upstream_trouble){503, "STARTING", "the service is starting or restarting; try again",
                                         false};
    if (has_standby)
        return (struct upstream_trouble){503, "MOVING", "the service is moving to another node; try again",
                                         false};
    if (has_silent)
        return (struct upstream_trouble){502, "UNREACHABLE", "no node of the service can be reached", false};
    return (struct upstream_trouble){503, "STOPPED",
                                     "the service has been stopped, or its contracts have ended", false};
}

/* ---- probes ---- */

static void on_probed(void *self, const struct mux_response *response)
{
    struct candidate *c = self;
    struct upstream *u = c->upstream;
    struct service_probe probe = {.role = SERVICE_ENDED};
    bool valid = response->code
                     ? response->code == MUX_ELSEWHERE
                     : service_probe_decode((struct dsdn_view){response->bytes, response->len}, &probe);
    free(response->bytes);
    c->call = NULL;
    c->has_result = true;
    c->trusted_until_ms = valid ? c->asked_ms + UPSTREAM_TRUSTED_MS : 0;
    if (!valid) return;
    c->probe = probe;
    c->doubted = false;
    if (!u->has_response) u->first_response_ms = u->all->now_ms;
    u->has_response = true;
    if (u->current && is_superseded(u, u->current)) end_epoch(u);
}

void upstream_step(struct upstream *u, bool urgent)
{
    const struct mux_request probe = {.kind = SERVICE_PROBE,
                                      .head = {u->id, sizeof u->id},
                                      .response_max = PROBE_MAX,
                                      .timeout_ms = SILENCE_MS};
    close_expired(u);
    for (uint32_t i = 0; i < u->candidate_cnt; i++) {
        struct candidate *c = u->candidates[i];
        if (c->call ||
            (c->was_asked && u->all->now_ms - c->asked_ms < (urgent ? URGENT_PROBE_MS : UPSTREAM_PROBE_MS)))
            continue;
        redial(u->all, c->node);
        c->was_asked = true;
        c->asked_ms = u->all->now_ms;
        if (c->node->mux) c->call = mux_call_start(c->node->mux, &probe, on_probed, c);
    }
}

/* ---- the list of nodes ---- */

static void free_candidate(struct candidate *c)
{
    if (!c) return;
    if (c == c->upstream->current) end_epoch(c->upstream);
    mux_call_cancel(c->call);
    release_node(c->upstream->all, c->node);
    free(c);
}

static struct candidate *new_candidate(struct upstream *u, const uint8_t node[32])
{
    struct candidate *c = calloc(1, sizeof *c);
    if (c && (c->node = hold_node(u->all, node))) {
        c->upstream = u;
        return c;
    }
    free(c);
    return NULL;
}

static struct candidate *take_candidate(struct upstream *u, const struct service_place *place)
{
    for (uint32_t i = 0; i < u->candidate_cnt; i++) {
        struct candidate *c = u->candidates[i];
        if (!c || !dsdn_equal32(c->node->node, place->node) ||
            (!is_heard(c) && !dsdn_equal32(c->contract, place->contract)))
            continue;
        u->candidates[i] = NULL;
        return c;
    }
    return NULL;
}

void upstream_relist(struct upstream *u, const struct service_listing *listing)
{
    struct candidate *listed[SERVICE_NODES_MAX] = {NULL};
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < listing->place_cnt; i++) {
        const struct service_place *place = &listing->places[i];
        struct candidate *c = dsdn_equal32(u->id, listing->id) ? take_candidate(u, place) : NULL;
        if (!c && !(c = new_candidate(u, place->node))) continue;
        memcpy(c->contract, place->contract, 32);
        listed[cnt++] = c;
    }
    for (uint32_t i = 0; i < u->candidate_cnt; i++) free_candidate(u->candidates[i]);
    memcpy(u->candidates, listed, sizeof listed);
    memcpy(u->id, listing->id, 32);
    u->candidate_cnt = cnt;
}

struct upstream *upstream_new(struct upstreams *all, const struct service_listing *listing)
{
    struct upstream *u = calloc(1, sizeof *u);
    if (!u) return NULL;
    u->all = all;
    upstream_relist(u, listing);
    return u;
}

void upstream_free(struct upstream *u)
{
    if (!u) return;
    upstream_relist(u, &(struct service_listing){.place_cnt = 0});
    free(u);
}
