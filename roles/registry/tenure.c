#include "roles/registry/tenure.h"

#include "log/hash.h"
#include "roles/blame.h"
#include "roles/registry/absence.h"
#include "roles/registry/effects.h"
#include "roles/registry/queries.h"
#include "roles/storage/effects.h"
#include "roles/work/effects.h"
#include "statemachine/clock.h"
#include "statemachine/group.h"

enum { SWEEP = 32 };

static void rings_update(struct dsdn_state *s, uint32_t row)
{
    dsdn_node_ring(s, row);
    dsdn_worker_ring(s, dsdn_node_at(s, row));
}

/* ---- ring positions ---- */

static void salt_draw(const struct dsdn_context *c, struct dsdn_row_node *n)
{
    uint8_t message[64];
    memcpy(message, c->origin.hash, 32);
    memcpy(message + 32, n->id, 32);
    dsdn_tagged("dsdn/salt/1", message, sizeof message, n->salt);
    n->unplaced = DSDN_PLACED;
}

/* The wait starts at admission and not at registration, so that every try for a position locks a full stake. */
static void salt_await(struct dsdn_context *c, struct dsdn_row_node *n)
{
    int64_t wait_ms = DSDN_SETTING(c->state, ring_wait_ms);
    n->unplaced = DSDN_UNPLACED_WAITING;
    if (wait_ms)
        dsdn_deadline_set(c, DSDN_CLOCK_OBJECTION, dsdn_time_after(dsdn_clock(c), wait_ms), DSDN_DEADLINE_ring_salt, n->id, 32);
    else
        salt_draw(c, n);
}

void dsdn_fire_ring_salt(struct dsdn_context *c, const uint8_t subject[72])
{
    uint32_t row = dsdn_node_find(c->state, subject);
    if (row == DSDN_NO_ROW || !dsdn_node_at(c->state, row)->unplaced || dsdn_node_at(c->state, row)->on_ring) return;
    salt_draw(c, dsdn_node_edit(c->state, row));
    rings_update(c->state, row);
}

void dsdn_tenure_inherit(struct dsdn_row_node *node, const struct dsdn_row_node *old)
{
    node->unplaced = old->role ? old->unplaced : DSDN_UNPLACED_NEW;
    memcpy(node->salt, old->salt, 32);
}

/* ---- out of service ---- */

void dsdn_tenure_move(struct dsdn_context *c, uint32_t row)
{
    struct dsdn_state *s = c->state;
    struct dsdn_row_node *n = dsdn_node_edit(s, row);
    bool active = n->status == DSDN_NODE_ACTIVE, closed = n->status == DSDN_NODE_CLOSED;
    if (active && n->unplaced == DSDN_UNPLACED_NEW && !n->on_ring) salt_await(c, n);
    if (active || !n->replica_cnt) return;
    uint8_t subject[40];
    memcpy(subject, n->id, 32);
    dsdn_store64_be(subject + 32, c->time_ms);
    uint64_t due = dsdn_time_after(dsdn_clock(c), closed ? DSDN_SETTING(s, retire_ms) : DSDN_SETTING(s, leave_ms));
    dsdn_deadline_set(c, DSDN_CLOCK_OBJECTION, due, closed ? DSDN_DEADLINE_retire_end : DSDN_DEADLINE_leave_end, subject,
                      sizeof subject);
}

/* The reading of the fair clock at which a node that stays silent loses its protected replicas. */
static uint64_t absent_from(const struct dsdn_state *s, const struct dsdn_row_node *n)
{
    return dsdn_time_after(dsdn_node_heard(s, n), DSDN_SETTING(s, retire_ms));
}

/* Returns true if the replica was the last one and got a deadline. */
static bool sweep_replica(struct dsdn_context *c, const struct dsdn_replica_rows *at)
{
    const struct dsdn_row_replica *r = dsdn_replica_at(c->state, at->replica);
    bool absent = absent_from(c->state, dsdn_node_at(c->state, at->node)) <= dsdn_clock(c);
    if (dsdn_copies_sweep(c, at, absent)) return false;
    if (r->state == DSDN_REPLICA_ASSIGNED) {
        dsdn_replica_close(c, at);
        return false;
    }
    if (r->state != DSDN_REPLICA_LIVE) return false;
    dsdn_replica_lose(c, at);
    return r->deadline_ms;
}

/* A step ends at a last replica, because every batch reserves room for the most deadlines that any one deadline can set. */
void dsdn_tenure_sweep(struct dsdn_context *c, uint32_t row, const uint8_t after[32])
{
    struct dsdn_state *s = c->state;
    const uint8_t *id = dsdn_node_at(s, row)->id;
    uint8_t key[64];
    memcpy(key, after, 32);
    memcpy(key + 32, id, 32);
    bool full = false;
    for (uint32_t i = 0; i < SWEEP && !full; i++) {
        bool from_first = i == 0 && dsdn_zero32(after); /* a chunk declared under 1.0.0 can have the key zero */
        uint32_t next[2], cnt = dsdn_table_group(&s->tables[dsdn_TABLE_replica], row, from_first ? NULL : key, next, 2);
        if (!cnt) return;
        memcpy(key, dsdn_replica_at(s, next[0])->chunk, 32);
        struct dsdn_replica_rows at = {.chunk = dsdn_chunk_find(s, key), .node = row, .replica = next[0]};
        full = at.chunk != DSDN_NO_ROW && sweep_replica(c, &at);
        if (cnt == 1) return;
    }
    uint8_t subject[64];
    memcpy(subject, id, 32);
    memcpy(subject + 32, key, 32);
    dsdn_deadline_set(c, DSDN_CLOCK_TIME, c->time_ms, DSDN_DEADLINE_replica_sweep, subject, sizeof subject);
}

void dsdn_fire_retire_end(struct dsdn_context *c, const uint8_t subject[72])
{
    static const uint8_t first[32];
    uint32_t row = dsdn_node_find(c->state, subject);
    if (row == DSDN_NO_ROW) return;
    const struct dsdn_row_node *n = dsdn_node_at(c->state, row);
    if (n->status == DSDN_NODE_CLOSED && n->status_ms == dsdn_load64_be(subject + 32)) dsdn_tenure_sweep(c, row, first);
}

void dsdn_tenure_watch(struct dsdn_context *c, const struct dsdn_row_node *n)
{
    uint8_t subject[40];
    uint64_t due = absent_from(c->state, n);
    if (due <= dsdn_clock(c) || !n->replica_cnt) return;
    memcpy(subject, n->id, 32);
    dsdn_store64_be(subject + 32, n->status_ms);
    dsdn_deadline_set(c, DSDN_CLOCK_OBJECTION, due, DSDN_DEADLINE_absence_end, subject, sizeof subject);
}

void dsdn_fire_absence_end(struct dsdn_context *c, const uint8_t subject[72])
{
    static const uint8_t first[32];
    uint32_t row = dsdn_node_find(c->state, subject);
    if (row == DSDN_NO_ROW) return;
    const struct dsdn_row_node *n = dsdn_node_at(c->state, row);
    if (n->status == DSDN_NODE_ACTIVE || n->status == DSDN_NODE_CLOSED || n->status_ms != dsdn_load64_be(subject + 32)) return;
    if (absent_from(c->state, n) <= dsdn_clock(c))
        dsdn_tenure_sweep(c, row, first);
    else
        dsdn_tenure_watch(c, n);
}

/* ---- retirement ---- */

static void retiring_set(const struct dsdn_context *c, struct dsdn_row_node *n, bool retiring)
{
    n->retiring = retiring;
    n->retiring_ms = retiring ? c->time_ms : 0;
}

dsdn_outcome dsdn_reduce_node_retiring(struct dsdn_context *c, const struct dsdn_ev_node_retiring *e)
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_node_find_hashed(s, e->node_id, c->hash[0]);
    if (row == DSDN_NO_ROW) return DSDN_UNMET(NODE_UNKNOWN);
    const struct dsdn_row_node *known = dsdn_node_at(s, row);
    if (!dsdn_equal32(c->author, known->operator)) return DSDN_RESULT_BY(s, NOT_AUTHORISED, known->operator);
    if (known->status == DSDN_NODE_CLOSED) return DSDN_UNMET_BY(s, NODE_CLOSED, known->status);
    if (known->role != DSDN_NODE_ROLE_STORAGE) return DSDN_UNMET_BY(s, NODE_ROLE, known->role);
    if (known->retiring == e->retiring) return DSDN_RESULT_BY(s, NO_EFFECT, known->retiring);
    /* Others have copied its chunks meanwhile.  A node can always leave, but it cannot change its mind again and again. */
    if (!e->retiring && dsdn_retirement_final_until(s, known) > c->time_ms) return DSDN_RESULT(LIMIT);
    struct dsdn_row_node *n = dsdn_node_edit(s, row);
    retiring_set(c, n, e->retiring);
    if (!e->retiring) n->resumed_ms = c->time_ms;
    rings_update(s, row);
    return DSDN_RESULT(OK);
}

void dsdn_tenure_migrate(struct dsdn_context *c, uint32_t row)
{
    static const uint8_t retiring[32] = "retiring"; /* the zone that marked a retirement before */
    struct dsdn_state *s = c->state;
    struct dsdn_row_node *n = dsdn_node_edit(s, row);
    if (n->status != DSDN_NODE_ACTIVE && !n->replica_cnt) n->unplaced = DSDN_UNPLACED_NEW;
    retiring_set(c, n, n->status != DSDN_NODE_CLOSED && n->role == DSDN_NODE_ROLE_STORAGE &&
                           dsdn_equal32(dsdn_zone_at(s, n->zone)->name, retiring));
    rings_update(s, row);
}
