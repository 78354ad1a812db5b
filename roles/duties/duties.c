#include "roles/duties/duties.h"

#include "roles/chain/queries.h"
#include "roles/duties/former.h"
#include "roles/duties/retire.h"
#include "roles/storage/copies.h"
#include "roles/storage/placement.h"
#include "roles/storage/queries.h"
#include "roles/storage/seniority.h"
#include "roles/reducers.h"
#include "statemachine/clock.h"

#define INDEX_BY_NODE 0u

/* ---- surplus ---- */

struct holder {
    uint64_t distance;
    uint32_t node;
};

static bool met_before(const struct dsdn_state *s, const struct holder *a, const struct holder *b)
{
    if (a->distance != b->distance) return a->distance < b->distance;
    return memcmp(dsdn_node_at(s, a->node)->id, dsdn_node_at(s, b->node)->id, 32) < 0;
}

static bool live_and_active(const struct dsdn_state *s, uint32_t chunk, uint32_t node)
{
    uint32_t replica = dsdn_query_replica(s, chunk, node);
    return replica != DSDN_NO_ROW && dsdn_replica_at(s, replica)->state == DSDN_REPLICA_LIVE &&
           dsdn_node_at(s, node)->status == DSDN_NODE_ACTIVE;
}

static uint32_t wanted(const struct dsdn_state *s, uint32_t chunk)
{
    return dsdn_object_at(s, dsdn_chunk_at(s, chunk)->object)->rf;
}

/* The walk follows from keys that operators choose, so by the walk alone newcomers could take every replica of a chunk
 * of their choice.  The replica that has been live longest therefore comes first.  A single replica has to be movable. */
static void put_oldest_first(const struct dsdn_state *s, uint32_t chunk, struct holder *h, uint32_t cnt)
{
    uint64_t oldest = UINT64_MAX;
    uint32_t at = 0;
    if (dsdn_head(s)->version < DSDN_PROTOCOL(2, 0, 0) || wanted(s, chunk) < 2 || !cnt) return;
    for (uint32_t i = 0; i < cnt; i++) {
        uint64_t ordinal = dsdn_replica_at(s, dsdn_query_replica(s, chunk, h[i].node))->state_ordinal;
        if (ordinal >= oldest) continue;
        oldest = ordinal;
        at = i;
    }
    struct holder first = {0, h[at].node};
    memmove(h + 1, h, at * sizeof *h);
    h[0] = first;
}

/* Live replicas of a chunk on Active nodes that stay; when `ordered`, the oldest and then the others in the order of its walk. */
static uint32_t live_holders(const struct dsdn_state *s, uint32_t chunk, bool ordered,
                             struct holder out[DSDN_HOLDER_MAX])
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    uint64_t place = dsdn_chunk_place(k);
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < k->holders_cnt; i++) {
        if (!live_and_active(s, chunk, k->holders[i]) || dsdn_retiring(s, k->holders[i])) continue;
        struct holder h = {ordered ? dsdn_ring_distance(place, dsdn_node_at(s, k->holders[i])) : 0, k->holders[i]};
        uint32_t at = cnt++;
        for (; ordered && at && met_before(s, &h, &out[at - 1]); at--) out[at] = out[at - 1];
        out[at] = h;
    }
    if (ordered) put_oldest_first(s, chunk, out, cnt);
    return cnt;
}

/* Of holders in the order of the walk, those that are not among the rf to keep. */
static uint32_t beyond(const struct dsdn_state *s, const struct holder *h, uint32_t cnt, uint32_t rf, uint32_t *nodes)
{
    bool keep[DSDN_HOLDER_MAX] = {false};
    uint32_t left = rf, surplus = 0;
    for (uint32_t i = 0; i < cnt && left; i++) { /* the first of each zone */
        bool first = true;
        for (uint32_t j = 0; j < i && first; j++)
            first = dsdn_node_at(s, h[j].node)->zone != dsdn_node_at(s, h[i].node)->zone;
        keep[i] = first;
        left -= first;
    }
    for (uint32_t i = 0; i < cnt && left; i++) /* then the others */
        if (!keep[i]) keep[i] = true, left--;
    for (uint32_t i = 0; i < cnt; i++)
        if (!keep[i]) nodes[surplus++] = h[i].node;
    return surplus;
}

uint32_t dsdn_follow_surplus(const struct dsdn_state *s, uint32_t chunk, uint32_t nodes[DSDN_HOLDER_MAX],
                             uint32_t *kept)
{
    struct holder h[DSDN_HOLDER_MAX];
    uint32_t rf = wanted(s, chunk), cnt = live_holders(s, chunk, false, h);
    *kept = cnt < rf ? cnt : rf;
    if (cnt <= rf) return 0;
    live_holders(s, chunk, true, h);
    return beyond(s, h, cnt, rf, nodes);
}

uint32_t dsdn_follow_displaced(const struct dsdn_state *s, uint32_t chunk, uint32_t newcomer)
{
    struct holder h[DSDN_HOLDER_MAX];
    struct holder added = {dsdn_ring_distance(dsdn_chunk_place(dsdn_chunk_at(s, chunk)), dsdn_node_at(s, newcomer)), newcomer};
    uint32_t nodes[DSDN_HOLDER_MAX], cnt = live_holders(s, chunk, true, h), at = cnt;
    if (cnt != wanted(s, chunk) || cnt == DSDN_HOLDER_MAX) return DSDN_NO_ROW;
    for (; at && met_before(s, &added, &h[at - 1]); at--) h[at] = h[at - 1];
    h[at] = added;
    return beyond(s, h, cnt + 1, cnt, nodes) ? nodes[0] : DSDN_NO_ROW;
}

/* Of the live replicas of a chunk, the event that made the newest one live. */
static uint64_t newest_live(const struct dsdn_state *s, uint32_t chunk, uint32_t but)
{
    struct holder h[DSDN_HOLDER_MAX];
    uint32_t cnt = live_holders(s, chunk, false, h);
    uint64_t newest = 0;
    for (uint32_t i = 0; i < cnt; i++) {
        const struct dsdn_row_replica *r = dsdn_replica_at(s, dsdn_query_replica(s, chunk, h[i].node));
        if (h[i].node != but && r->state_ordinal > newest) newest = r->state_ordinal;
    }
    return newest;
}

/* Would a replica on this node, were it live, take the place of one that shares its zone with another? */
static bool adds_zone(const struct dsdn_state *s, uint32_t chunk, uint32_t node)
{
    struct holder h[DSDN_HOLDER_MAX];
    uint32_t cnt = live_holders(s, chunk, false, h), zones = 0;
    for (uint32_t i = 0; i < cnt; i++) {
        uint32_t zone = dsdn_node_at(s, h[i].node)->zone, j = 0;
        if (zone == dsdn_node_at(s, node)->zone) return false;
        while (j < i && dsdn_node_at(s, h[j].node)->zone != zone) j++;
        zones += j == i;
    }
    return zones < wanted(s, chunk);
}

static bool is_surplus(const struct dsdn_state *s, const struct dsdn_duty *d, uint8_t state)
{
    uint32_t nodes[DSDN_HOLDER_MAX], kept;
    uint32_t live = dsdn_chunk_at(s, d->chunk)->live_cnt,
             others = live - (state == DSDN_REPLICA_LIVE && live);
    if (others < wanted(s, d->chunk)) return false; /* the usual case */
    /* A released replica need not wait for the chunk's other retiring holders, which move their own. */
    if (dsdn_retiring(s, d->node))
        return dsdn_retire_live(s, d->chunk, state == DSDN_REPLICA_SUSPECT) >= wanted(s, d->chunk);
    uint32_t cnt = dsdn_follow_surplus(s, d->chunk, nodes, &kept);
    if (state == DSDN_REPLICA_SUSPECT)
        return kept >= wanted(s, d->chunk) && (dsdn_node_at(s, d->node)->status != DSDN_NODE_ACTIVE ||
                                               !adds_zone(s, d->chunk, d->node));
    for (uint32_t i = 0; i < cnt; i++)
        if (nodes[i] == d->node) return true;
    /* A live one whose node went inactive: it becomes suspect with the next deadlines. */
    return dsdn_node_at(s, d->node)->status != DSDN_NODE_ACTIVE && kept >= wanted(s, d->chunk);
}

uint32_t dsdn_follow_departed(const struct dsdn_state *s, uint32_t chunk, uint32_t *nodes, uint32_t cap)
{
    const struct dsdn_table *t = &s->tables[dsdn_TABLE_node];
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    struct holder best[DSDN_HOLDER_MAX + 1];
    uint32_t cnt = 0;
    if (k->live_cnt || !dsdn_chunk_short(s, chunk)) return 0;
    for (uint32_t row = 0; row < t->row_end; row++) {
        if (!dsdn_table_live(t, row) || !dsdn_departed(s, row)) continue;
        /* From the key: each attempt that lapses moves the chunk's place. */
        struct holder h = {dsdn_ring_distance(dsdn_placement_place(k->chunk), dsdn_node_at(s, row)), row};
        uint32_t at = cnt;
        for (; at && met_before(s, &h, &best[at - 1]); at--) best[at] = best[at - 1];
        best[at] = h;
        cnt += cnt < cap && cnt < DSDN_HOLDER_MAX;
    }
    for (uint32_t i = 0; i < cnt; i++) nodes[i] = best[i].node;
    return cnt;
}

/* ---- duties ---- */

static void give(struct dsdn_duty *d, enum dsdn_duty_number duty, enum dsdn_duty_reason reason)
{
    d->duty = (uint8_t)duty;
    d->reason = (uint8_t)reason;
}

/* Where the bytes are: with the node that the assignment names while it has them, else with any. */
static uint32_t source_of(const struct dsdn_state *s, uint32_t chunk, uint32_t named)
{
    return named != DSDN_NO_ROW && live_and_active(s, chunk, named) ? named : dsdn_heal_source(s, chunk);
}

/* From protocol version 2 on a node has time to become Active again, and comes back by a proof. */
static bool version_2(const struct dsdn_state *s)
{
    return dsdn_head(s)->version >= DSDN_PROTOCOL(2, 0, 0);
}

static bool dropped(const struct dsdn_state *s, struct dsdn_duty *d, const struct dsdn_row_replica *r)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, d->chunk);
    const struct dsdn_row_object *o = dsdn_object_at(s, k->object);
    uint8_t status = dsdn_node_at(s, d->node)->status;
    if (k->deleted) {
        give(d, DSDN_DUTY_DROP, DSDN_DUTY_REASON_CHUNK_DELETED);
        d->cause_ordinal = dsdn_query_deletion_ordinal(s, 1, k->chunk);
    } else if (o->deleted) {
        give(d, DSDN_DUTY_DROP, DSDN_DUTY_REASON_OBJECT_DELETED);
        d->cause_ordinal = dsdn_query_deletion_ordinal(s, 0, o->object);
    } else if (k->life != o->life) {
        give(d, DSDN_DUTY_DROP, DSDN_DUTY_REASON_OBJECT_RENEWED);
    } else if (dsdn_object_gone(s, o)) {
        give(d, DSDN_DUTY_DROP, DSDN_DUTY_REASON_RENT_ENDED);
    } else if (dsdn_state_v3(s)) { /* the log itself removes every other surplus replica */
        if (!dsdn_copies_spare(s, d->chunk, d->replica)) return false;
        give(d, DSDN_DUTY_DROP, DSDN_DUTY_REASON_SURPLUS);
    } else if (status == DSDN_NODE_CLOSED) {
        give(d, DSDN_DUTY_DROP, DSDN_DUTY_REASON_NODE_LEFT);
    } else if (r->state == DSDN_REPLICA_ASSIGNED) {
        if (status == DSDN_NODE_ACTIVE || version_2(s)) return false;
        give(d, DSDN_DUTY_DROP, DSDN_DUTY_REASON_NODE_INACTIVE);
    } else {
        if (!is_surplus(s, d, r->state)) return false;
        give(d, DSDN_DUTY_DROP, DSDN_DUTY_REASON_SURPLUS);
        d->cause_ordinal = newest_live(s, d->chunk, d->node);
    }
    return true;
}

/* A second duty: to prove what is due. */
static void prove(struct dsdn_follower *f, const struct dsdn_duty *first, bool shows)
{
    const struct dsdn_state *s = f->s;
    f->second = *first;
    f->second.duty = DSDN_DUTY_PROVE;
    f->has_second = true;
    if (!shows) return;
    struct dsdn_possession due =
        dsdn_possession_due(dsdn_chunk_at(s, first->chunk), dsdn_replica_at(s, first->replica));
    f->second.leaf = due.leaf;
    f->second.leaves = due.leaves;
    f->second.block = due.bytes;
}

/* Another node is getting a suspect replica of a retiring node, or is about to. */
static bool is_moving(const struct dsdn_state *s, const struct dsdn_duty *d)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, d->chunk);
    return dsdn_retire_released(s, d->chunk, d->node) &&
           (k->holders_cnt > k->live_cnt || dsdn_retire_has_target(s, d->chunk));
}

/* From protocol 3.0.0 on a node out of service can prove a suspect replica while it has its reserve.  It does so only if no other
 * is live. */
static bool is_last(const struct dsdn_state *s, const struct dsdn_duty *d)
{
    return dsdn_replica_at(s, d->replica)->state == DSDN_REPLICA_SUSPECT && !dsdn_chunk_at(s, d->chunk)->live_cnt &&
           dsdn_reserve_backs(s, dsdn_node_at(s, d->node));
}

/* Fills the duty of a replica, and the second one if there is one. */
static void judge(struct dsdn_follower *f, struct dsdn_duty *d)
{
    const struct dsdn_state *s = f->s;
    const struct dsdn_row_replica *r = dsdn_replica_at(s, d->replica);
    bool active = dsdn_node_at(s, d->node)->status == DSDN_NODE_ACTIVE;
    if (dropped(s, d, r)) return;
    if (r->state == DSDN_REPLICA_LIVE) {
        give(d, DSDN_DUTY_HOLD, active ? DSDN_DUTY_REASON_LIVE : DSDN_DUTY_REASON_NODE_INACTIVE);
        if (dsdn_replica_leaving(s, d->replica)) d->reason = DSDN_DUTY_REASON_MOVING;
        if (!r->deadline_ms) return;
        prove(f, d, true); /* asked: in whatever state the node is */
        f->second.reason = DSDN_DUTY_REASON_ASKED;
        f->second.deadline_ms = dsdn_clock_wall(s, r->deadline_ms);
    } else if (!active && !is_last(s, d)) {
        give(d, DSDN_DUTY_HOLD, DSDN_DUTY_REASON_NODE_INACTIVE);
    } else if (r->state == DSDN_REPLICA_ASSIGNED) {
        bool healing = r->heal_from != DSDN_NO_ROW;
        give(d, DSDN_DUTY_FETCH, healing ? DSDN_DUTY_REASON_HEALING : DSDN_DUTY_REASON_ASSIGNED);
        d->deadline_ms = dsdn_clock_wall(s, r->deadline_ms);
        prove(f, d, true);
        d->source = source_of(s, d->chunk, r->heal_from);
    } else if (is_moving(s, d)) {
        give(d, DSDN_DUTY_HOLD, DSDN_DUTY_REASON_MOVING);
    } else {
        give(d, DSDN_DUTY_HOLD, DSDN_DUTY_REASON_SUSPECT);
        if (dsdn_seniority_return(s, d->chunk, d->node)) return;
        prove(f, d, version_2(s));
        f->second.deadline_ms = dsdn_clock_wall(s, r->deadline_ms);
        d->source = source_of(s, d->chunk, DSDN_NO_ROW);
    }
}

void dsdn_follow(struct dsdn_follower *f, const struct dsdn_state *s, uint32_t node)
{
    bool all = node == DSDN_NO_ROW;
    f->s = s;
    f->has_second = false;
    dsdn_walk_begin(&f->walk, &s->tables[dsdn_TABLE_replica], INDEX_BY_NODE,
                    all ? NULL : dsdn_node_at(s, node)->id, all ? 0 : 32);
}

bool dsdn_follow_next(struct dsdn_follower *f, struct dsdn_duty *out)
{
    if (f->has_second) {
        *out = f->second;
        f->has_second = false;
        return true;
    }
    uint32_t row;
    while ((row = dsdn_walk_next(&f->walk)) != DSDN_NO_ROW) {
        const struct dsdn_row_replica *r = dsdn_replica_at(f->s, row);
        *out = (struct dsdn_duty){.node = dsdn_node_find(f->s, r->node),
                                  .chunk = dsdn_chunk_find(f->s, r->chunk),
                                  .replica = row,
                                  .source = DSDN_NO_ROW,
                                  .assigned_ordinal = r->assigned_ordinal,
                                  .state_ordinal = r->state_ordinal,
                                  .cause_ordinal = DSDN_NO_ORDINAL};
        /* Only rows of a checkpoint that contradict each other name what is not there. */
        if (out->node == DSDN_NO_ROW || out->chunk == DSDN_NO_ROW) continue;
        judge(f, out);
        return true;
    }
    return false;
}

const char *dsdn_follow_duty_name(uint8_t duty)
{
    switch (duty) {
#define X(number, name, text, doc)                                                                           \
    case number: return text;
        DSDN_DUTY_LIST(X)
#undef X
    default: return "?";
    }
}

const char *dsdn_follow_reason_name(uint8_t reason)
{
    switch (reason) {
#define X(number, name, text, doc)                                                                           \
    case number: return text;
        DSDN_DUTY_REASON_LIST(X)
#undef X
    default: return "?";
    }
}
