/* life.c: the life of a node (docs/rules/registry.md, section Nodes): what every change of status brings with
 * it, stake and cooldown, proven faults, and letting go of the replicas of a node that is not Active any more.
 *
 * One event may not touch a million rows, so deadlines let go of them, 32 at a time.  A batch with more due deadlines
 * than it may drain holds no bundles, so no event sees a sweep half done, but for those of the batch of the change.  The
 * first is due a millisecond later: at the same moment the outcome would depend on how events are cut into batches. */
#include "roles/economy/effects.h"
#include "roles/registry/queries.h"
#include "roles/rules.h"
#include "roles/storage/effects.h"
#include "roles/registry/absence.h"
#include "roles/registry/effects.h"
#include "roles/registry/tenure.h"
#include "roles/chain/queries.h"
#include "roles/work/effects.h"
#include "statemachine/group.h"

static void deadline_set(struct dsdn_context *c, uint64_t due, uint16_t kind, const struct dsdn_row_node *n)
{
    dsdn_deadline_set(c, DSDN_CLOCK_TIME, due, kind, n->id, 32);
}

void dsdn_node_ban_clear(struct dsdn_context *c, const struct dsdn_row_node *node)
{
    if (node->status == DSDN_NODE_BANNED && node->banned_until != UINT64_MAX)
        dsdn_deadline_clear(c, DSDN_CLOCK_TIME, node->banned_until, DSDN_DEADLINE_ban_end, node->id, 32);
}

void dsdn_node_cooldown_clear(struct dsdn_context *c, const struct dsdn_row_node *node)
{
    if (node->cooldown_until > c->time_ms)
        dsdn_deadline_clear(c, DSDN_CLOCK_TIME, node->cooldown_until, DSDN_DEADLINE_cooldown_end, node->id,
                            32);
}

void dsdn_node_ring(struct dsdn_state *s, uint32_t row)
{
    const struct dsdn_row_node *node = dsdn_node_at(s, row);
    bool on = node->role == DSDN_NODE_ROLE_STORAGE && node->status == DSDN_NODE_ACTIVE && !node->retiring &&
              !node->unplaced && node->used_bytes + DSDN_CHUNK_MAX <= (uint64_t)node->capacity_gb << 30;
    if (on == (node->on_ring != 0)) return;
    struct dsdn_row_zone *zone = dsdn_zone_edit_indexed(s, node->zone);
    if (on)
        zone->ring_cnt++;
    else
        zone->ring_cnt--;
    dsdn_node_edit_indexed(s, row)->on_ring = on;
}

/* When a node that holds replicas lets go of them: once it is Closed, and, under version 1, once it is not Active any more.
 * Not now: how the events of one moment are cut into batches may not matter.  From version 2 on who is only out of service
 * has time to come back: each change of status begins it anew. */
static void let_go(struct dsdn_context *c, const struct dsdn_row_node *n, uint8_t before)
{
    uint8_t subject[40];
    if (n->status == DSDN_NODE_CLOSED ||
        (!dsdn_rule(c, inactive_node_has_time_to_return) && before == DSDN_NODE_ACTIVE)) {
        deadline_set(c, dsdn_time_after(c->time_ms, 1), DSDN_DEADLINE_replica_sweep, n);
    } else if (dsdn_rule(c, inactive_node_has_time_to_return) && n->status != DSDN_NODE_ACTIVE) {
        memcpy(subject, n->id, 32);
        dsdn_store64_be(subject + 32, c->time_ms);
        dsdn_deadline_set(c, DSDN_CLOCK_TIME, dsdn_time_after(c->time_ms, DSDN_SETTING(c->state, leave_ms)),
                          DSDN_DEADLINE_leave_end, subject, sizeof subject);
    }
}

void dsdn_node_move(struct dsdn_context *c, uint32_t row, uint8_t status, uint8_t cause)
{
    struct dsdn_row_node *n = dsdn_node_edit(c->state, row);
    uint8_t before = n->status;
    n->status = status;
    n->cause = cause;
    n->status_ms = c->time_ms;
    n->heard_outage_ms = dsdn_head(c->state)->outage_ms;
    if (dsdn_rule(c, replicas_outlast_service))
        dsdn_tenure_move(c, row);
    else if (n->replica_cnt)
        let_go(c, n, before);
    dsdn_node_ring(c->state, row);
    dsdn_worker_ring(c->state, n);
}

void dsdn_node_judge(struct dsdn_context *c, uint32_t row)
{
    if (row == DSDN_NO_ROW || !dsdn_stake_judged(c->state)) return;
    const struct dsdn_row_node *n = dsdn_node_at(c->state, row);
    bool quarantined = n->status == DSDN_NODE_QUARANTINED;
    if (n->status == DSDN_NODE_BANNED || n->status == DSDN_NODE_CLOSED) return;
    if (quarantined && n->cause == DSDN_CAUSE_DECISION) return;
    if (n->cooldown_until > c->time_ms) {
        if (!quarantined) dsdn_node_move(c, row, DSDN_NODE_QUARANTINED, DSDN_CAUSE_SLASHED);
    } else if (dsdn_gate_node_stake(c->state, n)) {
        if (!quarantined)
            dsdn_node_move(c, row, DSDN_NODE_QUARANTINED, DSDN_CAUSE_STAKE);
        else if (n->cause != DSDN_CAUSE_STAKE)
            dsdn_node_edit(c->state, row)->cause = DSDN_CAUSE_STAKE;
    } else if (n->status != DSDN_NODE_ACTIVE) {
        dsdn_node_move(c, row, DSDN_NODE_ACTIVE, DSDN_CAUSE_STAKE);
    }
}

static struct dsdn_row_node *record_fault(struct dsdn_context *c, uint32_t row)
{
    struct dsdn_row_node *n = dsdn_node_edit(c->state, row);
    n->fault3_ms = n->fault2_ms;
    n->fault2_ms = n->fault1_ms;
    n->fault1_ms = c->time_ms;
    if (dsdn_rule(c, service_is_recorded)) dsdn_service_fault(c->state, n->id);
    return n;
}

void dsdn_node_fault(struct dsdn_context *c, uint32_t row)
{
    struct dsdn_row_node *n = record_fault(c, row);
    dsdn_node_cooldown_clear(c, n);
    n->cooldown_until = dsdn_time_after(c->time_ms, DSDN_SETTING(c->state, slash_cooldown_ms));
    if (n->status != DSDN_NODE_CLOSED) deadline_set(c, n->cooldown_until, DSDN_DEADLINE_cooldown_end, n);
    if (n->status == DSDN_NODE_PENDING || n->status == DSDN_NODE_ACTIVE)
        dsdn_node_move(c, row, DSDN_NODE_QUARANTINED, DSDN_CAUSE_SLASHED);
    else if (n->status == DSDN_NODE_QUARANTINED && n->cause != DSDN_CAUSE_DECISION)
        n->cause = DSDN_CAUSE_SLASHED;
}

void dsdn_node_compute_fault(struct dsdn_context *c, uint32_t row)
{
    if (!dsdn_rule(c, compute_fault_spares_storage)) {
        dsdn_node_fault(c, row);
        return;
    }
    struct dsdn_row_node *n = record_fault(c, row);
    if (n->barred_until) dsdn_deadline_clear(c, DSDN_CLOCK_TIME, n->barred_until, DSDN_DEADLINE_bar_end, n->id, 32);
    n->barred_until = dsdn_time_after(c->time_ms, DSDN_SETTING(c->state, slash_cooldown_ms));
    deadline_set(c, n->barred_until, DSDN_DEADLINE_bar_end, n);
    dsdn_worker_ring(c->state, n);
    dsdn_node_judge(c, row);
}

void dsdn_node_repeated(struct dsdn_context *c, uint32_t row)
{
    struct dsdn_row_node *n = dsdn_node_edit(c->state, row);
    dsdn_node_ban_clear(c, n);
    n->banned_until = dsdn_time_after(c->time_ms, DSDN_SETTING(c->state, ban_ms));
    n->fault1_ms = n->fault2_ms = n->fault3_ms = 0;
    if (n->status == DSDN_NODE_CLOSED) return; /* it meets the ban when it comes back */
    dsdn_node_move(c, row, DSDN_NODE_BANNED, DSDN_CAUSE_REPEATED);
    deadline_set(c, n->banned_until, DSDN_DEADLINE_ban_end, n);
}

/* ---- deadlines ---- */

void dsdn_fire_ban_end(struct dsdn_context *c, const uint8_t subject[72])
{
    uint32_t row = dsdn_node_find(c->state, subject);
    if (row == DSDN_NO_ROW || dsdn_node_at(c->state, row)->status != DSDN_NODE_BANNED) return;
    dsdn_node_edit(c->state, row)->banned_until = 0;
    dsdn_node_move(c, row, DSDN_NODE_PENDING, DSDN_CAUSE_BAN_ENDED);
}

void dsdn_fire_cooldown_end(struct dsdn_context *c, const uint8_t subject[72])
{
    uint32_t row = dsdn_node_find(c->state, subject);
    if (row != DSDN_NO_ROW && dsdn_node_at(c->state, row)->cooldown_until <= c->time_ms)
        dsdn_node_judge(c, row);
}

void dsdn_fire_bar_end(struct dsdn_context *c, const uint8_t subject[72])
{
    uint32_t row = dsdn_node_find(c->state, subject);
    if (row == DSDN_NO_ROW) return;
    dsdn_node_edit(c->state, row)->barred_until = 0;
    dsdn_worker_ring(c->state, dsdn_node_at(c->state, row));
}

enum { SWEEP = 32 };

/* The node's first replicas whose chunk is above `after` (zero: from the first): row numbers, one more than
 * are dealt with at once, so that a sweep knows whether it is the last. */
static uint32_t sweep_find(struct dsdn_state *s, uint32_t node, const uint8_t after[32],
                           uint32_t rows[SWEEP + 1])
{
    uint8_t key[64];
    memcpy(key, after, 32);
    memcpy(key + 32, dsdn_node_at(s, node)->id, 32);
    return dsdn_table_group(&s->tables[dsdn_TABLE_replica], node, dsdn_zero32(after) ? NULL : key, rows,
                            SWEEP + 1);
}

void dsdn_fire_replica_sweep(struct dsdn_context *c, const uint8_t subject[72])
{
    struct dsdn_state *s = c->state;
    struct dsdn_replica_rows at = {.node = dsdn_node_find(s, subject)};
    if (at.node == DSDN_NO_ROW) return;
    const struct dsdn_row_node *node = dsdn_node_at(s, at.node);
    if (node->status == DSDN_NODE_ACTIVE) return; /* it came back at once */
    if (dsdn_rule(c, replicas_outlast_service)) {
        dsdn_tenure_sweep(c, at.node, subject + 32);
        return;
    }
    uint32_t rows[SWEEP + 1], cnt = sweep_find(s, at.node, subject + 32, rows);
    uint8_t next[64];
    memcpy(next, subject, 32);
    for (uint32_t i = 0; i < cnt && i < SWEEP; i++) {
        const struct dsdn_row_replica *r = dsdn_replica_at(s, at.replica = rows[i]);
        memcpy(next + 32, r->chunk, 32);
        at.chunk = dsdn_chunk_find(s, r->chunk);
        if (at.chunk == DSDN_NO_ROW) continue; /* a checkpoint made it up */
        if (r->state == DSDN_REPLICA_ASSIGNED || node->status == DSDN_NODE_CLOSED)
            dsdn_replica_close(c, &at);
        else if (r->state == DSDN_REPLICA_LIVE)
            dsdn_replica_lose(c, &at);
    }
    if (cnt > SWEEP)
        dsdn_deadline_set(c, DSDN_CLOCK_TIME, c->time_ms, DSDN_DEADLINE_replica_sweep, next, sizeof next);
}

void dsdn_fire_leave_end(struct dsdn_context *c, const uint8_t subject[72])
{
    uint8_t from_first[72] = {0};
    uint32_t row = dsdn_node_find(c->state, subject);
    if (row == DSDN_NO_ROW) return;
    const struct dsdn_row_node *n = dsdn_node_at(c->state, row);
    if (n->status == DSDN_NODE_ACTIVE || n->status == DSDN_NODE_CLOSED) return;
    if (n->status_ms != dsdn_load64_be(subject + 32)) return; /* its status changed since: another deadline counts */
    dsdn_absence_note(c, row);
    if (dsdn_rule(c, replicas_outlast_service)) dsdn_tenure_watch(c, n);
    memcpy(from_first, subject, 32);
    dsdn_fire_replica_sweep(c, from_first);
}
