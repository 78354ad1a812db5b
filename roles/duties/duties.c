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

/* ---- sources ---- */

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

static bool dropped(const struct dsdn_state *s, struct dsdn_duty *d)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, d->chunk);
    const struct dsdn_row_object *o = dsdn_object_at(s, k->object);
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
    } else { /* the log itself removes every other surplus replica */
        if (!dsdn_copies_spare(s, d->chunk, d->replica)) return false;
        give(d, DSDN_DUTY_DROP, DSDN_DUTY_REASON_SURPLUS);
    }
    return true;
}

/* A second duty: to prove what is due. */
static void prove(struct dsdn_follower *f, const struct dsdn_duty *first)
{
    const struct dsdn_state *s = f->s;
    f->second = *first;
    f->second.duty = DSDN_DUTY_PROVE;
    f->has_second = true;
    struct dsdn_possession due =
        dsdn_possession_due(dsdn_chunk_at(s, first->chunk), dsdn_replica_at(s, first->replica));
    f->second.leaf = due.leaf;
    f->second.leaves = due.leaves;
    f->second.block = due.bytes;
}

/* A node out of service can prove a suspect replica while it has its reserve.  It does so only if no other is live. */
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
    if (dropped(s, d)) return;
    if (r->state == DSDN_REPLICA_LIVE) {
        give(d, DSDN_DUTY_HOLD, active ? DSDN_DUTY_REASON_LIVE : DSDN_DUTY_REASON_NODE_INACTIVE);
        if (dsdn_replica_leaving(s, d->replica)) d->reason = DSDN_DUTY_REASON_MOVING;
        if (!r->deadline_ms) return;
        prove(f, d); /* asked: in whatever state the node is */
        f->second.reason = DSDN_DUTY_REASON_ASKED;
        f->second.deadline_ms = dsdn_clock_wall(s, r->deadline_ms);
    } else if (!active && !is_last(s, d)) {
        give(d, DSDN_DUTY_HOLD, DSDN_DUTY_REASON_NODE_INACTIVE);
    } else if (r->state == DSDN_REPLICA_ASSIGNED) {
        bool healing = r->heal_from != DSDN_NO_ROW;
        give(d, DSDN_DUTY_FETCH, healing ? DSDN_DUTY_REASON_HEALING : DSDN_DUTY_REASON_ASSIGNED);
        d->deadline_ms = dsdn_clock_wall(s, r->deadline_ms);
        prove(f, d);
        d->source = source_of(s, d->chunk, r->heal_from);
    } else {
        give(d, DSDN_DUTY_HOLD, DSDN_DUTY_REASON_SUSPECT);
        if (!dsdn_state_rule(s, suspect_returns_by_proof) || dsdn_seniority_return(s, d->chunk, d->node)) return;
        prove(f, d);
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
