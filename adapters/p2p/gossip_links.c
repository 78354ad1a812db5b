/* gossip_links.c: what each neighbour offers, what was asked of it, and how much it may ask of us. */
#include "adapters/p2p/gossip_private.h"

#include "log/array.h"

#include <stdlib.h>

enum {
    RTT_UNKNOWN_MS = 200,
    RTT_MAX_MS = 300,
    PATIENCE_MIN_MS = 200,
    REQUEST_MS = 10000, /* a late response is still used for that long, and keeps its slot */
    SUSPECT_MS = 60000,
    BACKLOG_MAX = 256 << 10,
    BACKLOG_RETRY_MS = 100,
    STRANGERS_BURST_MS = 100,
    CONTENDED_MS = 500, /* after a piece was requested on a link with a registered peer, */
    CONTENDED_COST = 8, /* strangers get that much less */
};

/* The first stays below what a swarm accepts on one link. */
static const struct rate_limit sent_rate = {120, 1000, 600}, announced_rate = {1000, 1000, 8 * GOSSIP_LIVE_MAX};
static const struct dsdn_view nothing = {NULL, 0};

/* ---- neighbours ---- */

bool neighbour_is_reliable(const struct gossip *g, const struct neighbour *n)
{
    return swarm_now(g->swarm) >= n->suspect_until_ms && (n->has_delivered || !swarm_is_unproven(n->peer));
}

uint32_t neighbour_rtt_ms(const struct neighbour *n)
{
    return !n->peer->rtt_ms ? RTT_UNKNOWN_MS : n->peer->rtt_ms < RTT_MAX_MS ? n->peer->rtt_ms : RTT_MAX_MS;
}

static uint32_t patience_ms(const struct neighbour *n)
{
    return 3 * neighbour_rtt_ms(n) > PATIENCE_MIN_MS ? 3 * neighbour_rtt_ms(n) : PATIENCE_MIN_MS;
}

void neighbour_ban(struct gossip *g, struct neighbour *n, const char *why)
{
    g->counters.refused++;
    n->banned = true;
    n->offer_cnt = 0;
    swarm_ban(n->peer, why);
}

static void note_request(struct gossip *g, const struct neighbour *n, uint8_t kind)
{
    if (kind == KIND_WANT && n->peer->standing.role != ROLE_NONE) g->contended_until_ms = swarm_now(g->swarm) + CONTENDED_MS;
}

/* ---- sending ---- */

void neighbour_tell(struct gossip *g, struct neighbour *n, uint8_t kind, struct dsdn_view body)
{
    if (!rate_take(&n->sent, sent_rate, 1, swarm_now(g->swarm)) || !swarm_send(n->peer, kind, body)) n->owes_inventory = true;
}

uint32_t neighbour_take_room(struct gossip *g, struct neighbour *n, size_t len)
{
    if (swarm_queued(n->peer, LANE_GOSSIP) >= BACKLOG_MAX) return BACKLOG_RETRY_MS;
    if (!swarm_is_unproven(n->peer)) return 0;
    uint64_t bytes = (uint64_t)swarm_options(g->swarm)->serve_mbit * 125000;
    const struct rate_limit limit = {bytes, 1000, bytes * STRANGERS_BURST_MS / 1000};
    uint64_t cost = swarm_now(g->swarm) < g->contended_until_ms ? CONTENDED_COST * len : len;
    uint64_t wait_ms = rate_wait_ms(&g->strangers, limit, 0, swarm_now(g->swarm));
    if (!wait_ms) rate_charge(&g->strangers, limit, cost, swarm_now(g->swarm));
    return (uint32_t)wait_ms;
}

bool neighbour_serve(struct gossip *g, struct neighbour *n, const struct swarm_message *request, struct dsdn_view bytes)
{
    if (n->allowance > 2 * g->counters.live_bytes) n->allowance = 2 * g->counters.live_bytes;
    if (!bytes.bytes || bytes.len > n->allowance) {
        swarm_respond(n->peer, request->kind, request->request, bytes.bytes ? SWARM_REFUSED : SWARM_NOT_FOUND, nothing);
        return false;
    }
    uint32_t wait_ms = neighbour_take_room(g, n, bytes.len);
    if (wait_ms) {
        swarm_respond_busy(n->peer, request->kind, request->request, wait_ms);
        return false;
    }
    n->allowance -= bytes.len;
    note_request(g, n, request->kind);
    swarm_respond(n->peer, request->kind, request->request, SWARM_OK, bytes);
    return true;
}

/* ---- offers ---- */

struct offer *offer_find(const struct neighbour *n, const struct name *name)
{
    for (uint32_t i = 0; i < n->offer_cnt; i++)
        if (same_name(&n->offers[i].name, name)) return &n->offers[i];
    return NULL;
}

struct offer *offer_note(struct gossip *g, struct neighbour *n, const struct name *name)
{
    if (!rate_take(&n->announced, announced_rate, 1, swarm_now(g->swarm))) return NULL;
    struct offer *o = offer_find(n, name);
    if (o || n->offer_cnt == OFFERS_MAX) return o;
    struct message *m = message_find(g, name);
    if (m ? m->shown.complete : !message_is_wanted(g, name)) return NULL;
    if (!ARRAY_RESERVE_UP_TO(n->offers, n->offer_cap, n->offer_cnt + 1, OFFERS_MAX)) return NULL;
    o = &n->offers[n->offer_cnt++];
    *o = (struct offer){.name = *name, .message = m, .heard_ms = swarm_now(g->swarm)};
    return o;
}

void offer_remove(struct neighbour *n, struct offer *o)
{
    if (o) memmove(o, o + 1, (size_t)(n->offers + --n->offer_cnt - o) * sizeof *o);
}

void offers_remove(struct gossip *g, const struct name *name)
{
    for (struct neighbour *n = g->neighbours; n; n = n->next) offer_remove(n, offer_find(n, name));
}

/* ---- our requests ---- */

static void mark_asked(struct gossip *g, const struct pending *p, bool asked)
{
    if (p->kind != KIND_WANT) return;
    struct message *m = message_find(g, &p->name);
    if (m) bitmap_set(&m->asked[p->reliable], p->piece, asked);
    if (!p->reliable) g->doubtful_cnt = asked ? g->doubtful_cnt + 1 : g->doubtful_cnt - 1;
}

bool pending_start(struct gossip *g, struct neighbour *n, uint8_t kind, const struct name *name, uint32_t piece)
{
    uint8_t body[NAME_LEN + 2];
    uint64_t now_ms = swarm_now(g->swarm);
    uint32_t slot = 0;
    while (slot < PENDING_MAX && n->pending[slot].kind) slot++;
    memcpy(body, name->bytes, NAME_LEN);
    dsdn_store16(body + NAME_LEN, (uint16_t)piece);
    if (slot == PENDING_MAX || !swarm_request(n->peer, kind, (struct dsdn_view){body, kind == KIND_WANT ? sizeof body : NAME_LEN}, REQUEST_MS, slot)) {
        n->suspect_until_ms = now_ms + SUSPECT_MS;
        return false;
    }
    n->pending[slot] = (struct pending){
        .kind = kind, .name = *name, .piece = (uint16_t)piece, .reliable = neighbour_is_reliable(g, n), .due_ms = now_ms + patience_ms(n)};
    ++*(kind == KIND_WANT ? &n->want_cnt : &n->graft_cnt);
    mark_asked(g, &n->pending[slot], true);
    note_request(g, n, kind);
    return true;
}

struct pending pending_finish(struct gossip *g, struct neighbour *n, const struct swarm_response *r)
{
    const struct pending p = n->pending[r->tag];
    uint64_t now_ms = swarm_now(g->swarm);
    n->pending[r->tag].kind = 0;
    --*(p.kind == KIND_WANT ? &n->want_cnt : &n->graft_cnt);
    if (!p.late) mark_asked(g, &p, false);
    if (r->status != SWARM_OK) n->suspect_until_ms = now_ms + SUSPECT_MS;
    if (r->status == SWARM_OK && now_ms < p.due_ms + patience_ms(n)) n->suspect_until_ms = 0;
    if (r->status == SWARM_BUSY)
        n->busy_until_ms = now_ms + r->retry_ms;
    else if (r->status != SWARM_OK && r->status != SWARM_TIMEOUT)
        offer_remove(n, offer_find(n, &p.name));
    return p;
}

void neighbour_tick(struct gossip *g, struct neighbour *n)
{
    uint64_t now_ms = swarm_now(g->swarm);
    uint32_t kept = 0;
    for (struct pending *p = n->pending; p < n->pending + PENDING_MAX && n->want_cnt + n->graft_cnt; p++) {
        if (!p->kind || p->late || now_ms < p->due_ms) continue;
        p->late = true;
        mark_asked(g, p, false);
        n->suspect_until_ms = now_ms + SUSPECT_MS;
        g->counters.timeouts++;
    }
    for (uint32_t i = 0; i < n->offer_cnt; i++)
        if (n->offers[i].message || now_ms - n->offers[i].heard_ms < WAITING_MS) n->offers[kept++] = n->offers[i];
    n->offer_cnt = kept;
}
