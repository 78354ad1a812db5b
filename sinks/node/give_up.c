#include "sinks/node/private.h"

#include "net/backoff.h"
#include "roles/dsdn.h"
#include "roles/duties/duties.h"
#include "roles/gas/queries.h"
#include "roles/protocol.h"
#include "roles/storage/copies.h"
#include "statemachine/clock.h"

enum { REPEAT_MS = 5000, REPEAT_MAX_MS = 3600000 };

void dsdn_node_deny(struct dsdn_node *n, const struct dsdn_denial *d)
{
    n->give_up.denial = d;
    n->give_up.event_cnt = 0;
    n->stale = true;
}

void dsdn_node_refused(struct dsdn_node *n, const uint8_t chunk[32])
{
    struct give_up *g = &n->give_up;
    for (uint32_t i = 0; i < GIVE_UP_FIRST; i++)
        if (dsdn_equal32(g->refused[i], chunk)) return;
    memcpy(g->refused[g->refused_cnt++ % GIVE_UP_FIRST], chunk, 32);
}

struct dsdn_denied_replicas dsdn_node_denied(const struct dsdn_node *n)
{
    return n->give_up.found;
}

/* ---- choosing events ---- */

/* A suspect replica stays until it is replaced, because it keeps the chunk from being assigned here again.
 * On an outdated network the node only reports what it has erased. */
static enum give_up_by event_for(const struct dsdn_denial *d, const struct dsdn_state *s, uint32_t chunk,
                                 uint32_t replica)
{
    uint8_t state = dsdn_replica_at(s, replica)->state,
            wanted = dsdn_object_at(s, dsdn_chunk_at(s, chunk)->object)->rf;
    if (state == DSDN_REPLICA_LIVE && d->erases)
        return dsdn_replica_at(s, replica)->leaving == DSDN_LEAVING_LOST ? GIVE_UP_NOT : GIVE_UP_REPORT;
    if (dsdn_protocol_is_outdated(dsdn_head(s)->version)) return GIVE_UP_NOT;
    if (state == DSDN_REPLICA_LIVE) return dsdn_replica_leaving(s, replica) ? GIVE_UP_NOT : GIVE_UP_RELEASE;
    if (state == DSDN_REPLICA_ASSIGNED) return GIVE_UP_REMOVE;
    return dsdn_copies_staying(s, chunk) >= wanted ? GIVE_UP_REMOVE : GIVE_UP_NOT;
}

static void plan(struct give_up *g, const struct dsdn_state *s, uint32_t chunk, uint32_t replica)
{
    const struct dsdn_row_replica *r = dsdn_replica_at(s, replica);
    enum give_up_by by =
        g->event_cnt < GIVE_UP_EVENTS ? event_for(g->denial, s, chunk, replica) : GIVE_UP_NOT;
    if (!by || (by != GIVE_UP_REMOVE && !g->reports_left)) return;
    for (uint32_t i = 0; i < g->event_cnt; i++)
        if (dsdn_equal32(g->events[i].chunk, r->chunk)) return;
    g->reports_left -= by != GIVE_UP_REMOVE;
    g->digest += dsdn_load64(r->chunk) + r->assigned_ordinal + by;
    g->events[g->event_cnt].by = by;
    memcpy(g->events[g->event_cnt++].chunk, r->chunk, 32);
}

/* ---- a look ---- */

void node_give_up_begin(struct dsdn_node *n, const struct dsdn_node_view *v, uint32_t me)
{
    const struct dsdn_state *s = v->state;
    struct give_up *g = &n->give_up;
    g->found = (struct dsdn_denied_replicas){.cnt = 0};
    g->digest = g->event_cnt = 0;
    if (!g->denial || me == DSDN_NO_ROW) return;
    g->reports_left = dsdn_gas_price(s) ? node_reports_left(s, n->options.key->public_key) : UINT64_MAX;
    for (uint32_t i = 0; i < GIVE_UP_FIRST; i++) {
        uint32_t chunk = dsdn_chunk_find(s, g->refused[i]);
        uint32_t replica = chunk == DSDN_NO_ROW ? DSDN_NO_ROW : dsdn_query_replica(s, chunk, me);
        if (replica != DSDN_NO_ROW && !dsdn_chunk_to_go(s, chunk) && dsdn_denies_chunk(g->denial, s, chunk))
            plan(g, s, chunk, replica);
    }
}

static void count_replica(struct give_up *g, const struct dsdn_state *s, const struct dsdn_duty *d)
{
    struct dsdn_denied_replicas *found = &g->found;
    const struct dsdn_row_replica *r = dsdn_replica_at(s, d->replica);
    found->cnt++;
    found->digest += dsdn_load64(r->chunk) + r->state_ordinal;
    if (!g->denial->erases || r->state != DSDN_REPLICA_SUSPECT ||
        dsdn_denial_loss(s, d->chunk, d->node) != DSDN_LOSS_STAKE)
        return;
    uint64_t slash_ms = dsdn_clock_wall(s, r->deadline_ms);
    if (found->liable_cnt++ && slash_ms >= found->slash_ms) return;
    found->slash_ms = slash_ms;
    memcpy(found->slash_object, dsdn_object_at(s, dsdn_chunk_at(s, d->chunk)->object)->object, 32);
}

enum give_up_duty node_give_up_duty(struct dsdn_node *n, const struct dsdn_node_view *v,
                                    const struct dsdn_duty *d)
{
    const struct dsdn_state *s = v->state;
    struct give_up *g = &n->give_up;
    if (!g->denial || !dsdn_denies_chunk(g->denial, s, d->chunk)) return DUTY_ALLOWED;
    if (d->duty != DSDN_DUTY_PROVE) count_replica(g, s, d); /* that is always a replica's second duty */
    if (d->duty == DSDN_DUTY_DROP) return DUTY_ALLOWED;
    plan(g, s, d->chunk, d->replica);
    uint8_t state = dsdn_replica_at(s, d->replica)->state;
    bool needed = state == DSDN_REPLICA_LIVE || dsdn_denial_loss(s, d->chunk, d->node);
    return needed && !g->denial->erases ? DUTY_UNFETCHED : DUTY_IGNORED;
}

void node_give_up_end(struct dsdn_node *n, const struct dsdn_node_view *v)
{
    struct give_up *g = &n->give_up;
    bool too_soon = g->digest == g->sent_digest && v->now_ms < g->repeat_ms;
    if (g->event_cnt && (n->bundle || too_soon || !node_has_spare_gas(n, v->state))) g->event_cnt = 0;
}

/* ---- sending ---- */

static void put_event(struct saying *s, enum give_up_by by, const uint8_t chunk[32])
{
    const uint8_t *me = s->n->options.key->public_key;
    if (by == GIVE_UP_REMOVE)
        node_put(s, dsdn_EVENT_replica_removed, &(struct dsdn_ev_replica_removed){chunk, me, REMOVED_FAILED});
    else if (by == GIVE_UP_RELEASE)
        node_put(s, dsdn_EVENT_replica_released, &(struct dsdn_ev_replica_released){chunk, me});
    else
        node_put(s, dsdn_EVENT_replica_missing_reported,
                 &(struct dsdn_ev_replica_missing_reported){chunk, me, s->n->log_ms});
}

uint32_t node_give_up_put(struct dsdn_node *n, struct saying *s)
{
    struct give_up *g = &n->give_up;
    uint32_t cnt = g->event_cnt;
    if (!cnt) return 0;
    if (n->expired) cnt = 1; /* a bundle for forced inclusion is small, and proofs need the room */
    for (uint32_t i = 0; i < cnt; i++) put_event(s, g->events[i].by, g->events[i].chunk);
    g->repeats = g->digest == g->sent_digest ? g->repeats + 1 : 1;
    g->repeat_ms = s->v->now_ms + backoff_after(g->repeats, REPEAT_MS, REPEAT_MAX_MS);
    g->sent_digest = g->digest;
    g->event_cnt = 0;
    return cnt;
}
