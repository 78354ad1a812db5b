#include "roles/authority/repair.h"

#include "roles/events.h"
#include "roles/protocol.h"
#include "roles/registry/absence.h"
#include "roles/registry/queries.h"
#include "roles/storage/copies.h"
#include "roles/storage/queries.h"
#include "roles/work/queries.h"
#include "statemachine/clock.h"

#include <sys/param.h>

enum {
    BLOCKED_MS = 5000,   /* an assignment waits this long for a failing node: a quick restart fits in */
    RECEIVING_MS = 30000, /* a full node has this long for its earlier assignments: in quarantine it cannot prove them */
    RECHECK_MS = 1000,   /* an older probe is repeated while an assignment waits for its batch, because none can be revoked */
    HOLDOFF_SHARE = 15,  /* of the grace period: an early quarantine does not follow a release sooner */
    SETTLE_SHARE = 5,    /* of the grace period: so long after a mass failure probes still decide nothing */
    BACKOFF_MAX_MS = 6 * 3600000,
    PASSES_TO_RETURN = 2,
    RESTART_MS = 180000, /* an unreachable node keeps its assignments for this long */
    SHORT_LEAVE_MS = 3600000,
    SECOND_ABSENCE = 8,  /* times short_leave: how long it keeps a node out of service; each further one, four times as long */
    NODES_NEEDED = 3,    /* with fewer healthy ones, no node is kept out for its absences */
    CHANGES_MAX = 16,    /* nodes considered for quarantine in one batch */
    QUESTIONS_MAX = 64   /* in one batch */
};

struct planning {
    struct dsdn_liveness *liveness;
    const struct dsdn_state *state;
    uint64_t time_ms;
    dsdn_repair_emit *emit;
    void *self;
    uint32_t considered, questions;
};

bool dsdn_repair_quarantined(const struct dsdn_row_node *n)
{
    return n->status == DSDN_NODE_QUARANTINED && n->cause == DSDN_CAUSE_DECISION &&
           n->reason == DSDN_REASON_UNREACHABLE;
}

/* The unit of the waits that must not grow with a long leave_ms. */
static int64_t short_leave(const struct dsdn_state *s)
{
    return MIN(DSDN_SETTING(s, leave_ms), SHORT_LEAVE_MS);
}

/* A node that comes back after its sweep proves all its replicas again, and the sequencer pays for that. */
uint64_t dsdn_repair_return_ms(const struct dsdn_state *s, const struct dsdn_row_node *n)
{
    uint32_t absences = dsdn_absences(s, n);
    if (absences < 2 || n->absent_ms <= n->status_ms || (!dsdn_repair_quarantined(n) && !dsdn_isolation_quarantined(n))) return 0;
    int64_t out_ms = short_leave(s) * (SECOND_ABSENCE << 2 * (absences - 2)), most_ms = DSDN_SETTING(s, unbonding_ms);
    return dsdn_time_after(n->status_ms, out_ms < most_ms ? out_ms : most_ms);
}

/* A restart is not worth a repair, and dsdn_liveness_unstable limits their number. */
bool dsdn_repair_overdrawn(const struct dsdn_state *s, const struct dsdn_node_health *h, const struct dsdn_row_node *n)
{
    uint64_t time_ms = dsdn_head(s)->time_ms;
    if (!dsdn_repair_quarantined(n) || !n->liable_cnt || n->absent_ms > n->status_ms) return false;
    return time_ms > n->status_ms + SHORT_LEAVE_MS && dsdn_downtime_total(&h->downtime, n->status_ms) >= DSDN_DOWNTIME_ALLOWED_MS;
}

static bool healthy(const struct dsdn_node_health *h)
{
    return h && h->probes && !h->strikes;
}

/* If most nodes have trouble with the log, it has a common cause, such as an outage of Celestia. */
static bool is_passed_over(const struct dsdn_liveness *l, const struct dsdn_node_health *h)
{
    return !h->strikes && h->declined_ticks && (!dsdn_decline_concerns_log(h->decline) || 2 * l->lagging <= l->totals.reachable + l->totals.unknown);
}

enum dsdn_target dsdn_repair_target(struct dsdn_liveness *l, const struct dsdn_row_node *n)
{
    struct dsdn_node_health *h = dsdn_liveness_find(l, n->id);
    if (!h) return DSDN_TARGET_WAIT;
    bool recent = dsdn_liveness_recent(l, h);
    h->wanted |= !h->strikes && l->now.ticks_ms - h->probed_ticks > RECHECK_MS;
    if (is_passed_over(l, h)) return DSDN_TARGET_AVOID;
    if (!h->strikes) return recent ? DSDN_TARGET_GOOD : DSDN_TARGET_WAIT;
    if (!dsdn_liveness_distrusts(l) || (l->up && !h->holds)) return DSDN_TARGET_AVOID;
    return l->pending ? DSDN_TARGET_WAIT : DSDN_TARGET_GOOD; /* users may reach what the coordinator cannot */
}

void dsdn_repair_blocked(struct dsdn_liveness *l, const struct dsdn_state *s, uint32_t chunk, uint32_t node,
                         uint32_t planned)
{
    uint32_t nodes[DSDN_REPLICAS_MAX];
    uint32_t taken = planned;
    for (uint32_t i = dsdn_query_replicas(s, chunk, nodes); i--;) {
        const struct dsdn_node_health *holder = dsdn_liveness_find(l, dsdn_node_at(s, nodes[i])->id);
        taken += healthy(holder) && holder->active && !holder->declined_ticks;
    }
    if (l->up - l->declining > taken) dsdn_liveness_find(l, dsdn_node_at(s, node)->id)->blocks = true;
}

void dsdn_repair_assigned(struct dsdn_liveness *l, const struct dsdn_state *s, uint32_t chunk, uint32_t node)
{
    struct dsdn_node_health *h = l->declining ? dsdn_liveness_find(l, dsdn_node_at(s, node)->id) : NULL;
    if (!h || !h->declined_ticks) return;
    h->receiving = true;
    if (h->decline == DSDN_DECLINE_DISK) dsdn_repair_blocked(l, s, chunk, node, 0);
}

static bool cannot_prove(const struct dsdn_liveness *l, const struct dsdn_state *s, const struct dsdn_row_node *n)
{
    bool active = n->status == DSDN_NODE_ACTIVE;
    if (!active && !dsdn_repair_quarantined(n)) return true;
    const struct dsdn_node_health *h = l && (!active || l->down) ? dsdn_liveness_find(l, n->id) : NULL;
    if (!h) return false;
    if (!active && (h->decline == DSDN_DECLINE_DISK || dsdn_head(s)->time_ms > n->status_ms + SHORT_LEAVE_MS)) return true;
    return h->failing_ms >= MIN(l->grace_ms, RESTART_MS) && (!active || !dsdn_liveness_distrusts(l));
}

bool dsdn_repair_withdraws(const struct dsdn_liveness *l, const struct dsdn_state *s, uint32_t chunk, uint32_t node)
{
    bool unable = cannot_prove(l, s, dsdn_node_at(s, node));
    if ((!unable && !(l && dsdn_transfer_is_long(s, chunk))) || dsdn_chunk_to_go(s, chunk)) return false;
    const struct dsdn_row_replica *r = dsdn_replica_at(s, dsdn_query_replica(s, chunk, node));
    return r->state == DSDN_REPLICA_ASSIGNED && (unable || dsdn_transfer_stalled(&l->transfers, r));
}

/* A contract names its node, which answers for the delay. */
bool dsdn_repair_withholds(struct dsdn_liveness *l, const struct dsdn_state *s, const uint8_t workload[32], const uint8_t node[32])
{
    struct dsdn_node_health *h = dsdn_liveness_find(l, node);
    if (!h || dsdn_workload_at(s, dsdn_workload_find(s, workload))->pricing == DSDN_PRICING_CONTRACT) return false;
    bool recent = dsdn_liveness_recent(l, h);
    if (!dsdn_decline_concerns_log(h->decline) || !is_passed_over(l, h)) return !recent && !h->slow;
    h->blocks |= s->tables[dsdn_TABLE_worker].live_cnt > 1;
    return true;
}

uint32_t dsdn_repair_source(const struct dsdn_liveness *l, const struct dsdn_state *s, uint32_t chunk)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    for (uint32_t i = 0; i < k->suspects_cnt; i++) {
        const struct dsdn_row_node *n = dsdn_node_at(s, k->suspects[i]);
        if (n->status != DSDN_NODE_ACTIVE && healthy(dsdn_liveness_find(l, n->id))) return k->suspects[i];
    }
    return DSDN_NO_ROW;
}

/* ---- questions ---- */

/* Requests a proof, if the rules allow it now.  Not on an outdated network, whose log may take the question for a loss. */
static void question(struct planning *p, const struct dsdn_row_replica *r)
{
    if (dsdn_protocol_is_outdated(dsdn_head(p->state)->version)) return;
    uint64_t rest_ms = (uint64_t)DSDN_SETTING(p->state, proof_rest_ms);
    if (r->state != DSDN_REPLICA_LIVE || r->deadline_ms || r->since_ms + rest_ms > p->time_ms) return;
    const struct dsdn_row_node *n = dsdn_node_at(p->state, dsdn_node_find(p->state, r->node));
    if (!dsdn_challenge_slot(p->state, n, dsdn_clock_at(p->state, p->time_ms)) || p->questions++ >= QUESTIONS_MAX) return;
    struct dsdn_ev_replica_missing_reported e = {.chunk = r->chunk, .node = r->node, .observed = p->time_ms};
    p->emit(p->self, dsdn_EVENT_replica_missing_reported, &e);
}

/* A node never has more than DSDN_LIVENESS_DOUBTS of these to answer.  It is asked once for each failed replica, or after every
 * proof_rest_ms if `again` is set: a node out of service could otherwise answer once and then delete the replica unnoticed. */
static void question_doubts(struct planning *p, const struct dsdn_node_health *h, bool again)
{
    for (uint32_t i = 0; i < h->doubt_cnt; i++) {
        const struct dsdn_doubt *d = &h->doubts[i];
        const struct dsdn_row_replica *r = dsdn_liveness_replica(p->state, d->chunk, h->id);
        if (r && d->strikes >= DSDN_LIVENESS_STRIKES && (again || r->since_ms <= d->noted_ms)) question(p, r);
    }
}

static void question_idle(struct planning *p, const struct dsdn_node_health *h)
{
    if (!dsdn_liveness_wants_proof(p->liveness, h)) return;
    const struct dsdn_row_replica *r = dsdn_liveness_replica(p->state, h->sample, h->id);
    if (r && !h->doubt_cnt) question(p, r);
}

/* No sweep will find out soon whether the node still has its live replicas.  A deregistered node keeps them until retire_end, and
 * one that is out of service is swept only once, after which it can prove them again. */
static bool unswept(const struct planning *p, const struct dsdn_row_node *n)
{
    return n->status == DSDN_NODE_CLOSED ||
           (n->status != DSDN_NODE_ACTIVE && dsdn_time_after(n->status_ms, DSDN_SETTING(p->state, leave_ms)) < p->time_ms);
}

/* If such a node is switched off, its replicas should not pass for sources, so they are challenged one after another. */
static void question_departed(struct planning *p, struct dsdn_node_health *h)
{
    if (!h->misses || h->failing_ms < p->liveness->grace_ms) return;
    const struct dsdn_row_replica *r = dsdn_liveness_replica(p->state, h->sample, h->id);
    uint32_t asked = p->questions;
    if (r) question(p, r);
    if (p->questions == asked) memset(h->sample, 0, 32); /* the next survey draws another replica */
}

/* Asks the node for one replica through the log, which does not depend on the coordinator's route to it.
 * True when the node has let that question expire and has sent no heartbeat since it was asked. */
static bool silent_in_log(struct planning *p, struct dsdn_node_health *h, const struct dsdn_row_node *n)
{
    const struct dsdn_row_replica *r = dsdn_liveness_replica(p->state, h->sample, h->id);
    if (r && r->state == DSDN_REPLICA_LIVE) {
        if (r->since_ms + p->liveness->grace_ms <= p->time_ms) question(p, r);
        return false;
    }
    if (r && r->state == DSDN_REPLICA_SUSPECT &&
        n->last_seen_ms + (uint64_t)DSDN_SETTING(p->state, answer_ms) < r->since_ms)
        return true;
    memset(h->sample, 0, 32); /* the next survey draws another replica */
    return false;
}

/* ---- status ---- */

static void set_status(struct planning *p, const struct dsdn_row_node *n, uint8_t status, uint16_t reason)
{
    struct dsdn_ev_node_status_set e = {.node_id = n->id, .status = status, .reason = reason};
    p->emit(p->self, dsdn_EVENT_node_status_set, &e);
}

/* At the start of a partition most nodes have not been probed yet.  So only nodes that were reached after
 * this one began to fail count as healthy, and the others are probed now. */
static bool others_confirm(struct dsdn_liveness *l, const struct dsdn_node_health *failing)
{
    uint32_t reached = 0;
    uint32_t unconfirmed = 0;
    for (uint32_t i = 0; i < l->cnt; i++) {
        struct dsdn_node_health *h = &l->nodes[i];
        if (!h->watched || !h->active) continue;
        if (healthy(h) && h->contact_ticks > failing->failed_ticks) {
            reached++;
        } else {
            unconfirmed += h->holds;
            h->wanted |= !h->strikes;
        }
    }
    return failing->holds ? !dsdn_liveness_too_many(unconfirmed, reached) : reached != 0;
}

static bool quarantine_due(struct planning *p, struct dsdn_node_health *h, const struct dsdn_row_node *n)
{
    struct dsdn_liveness *l = p->liveness;
    /* Members of a committee may disagree: one that cannot reach the node does not undo a release at once,
     * and waits twice as long after each release that it did not agree with. */
    bool released = n->cause == DSDN_CAUSE_DECISION && n->reason == DSDN_REASON_UNREACHABLE;
    uint64_t active_ms = released ? p->time_ms - n->status_ms : UINT64_MAX;
    bool backed_off = active_ms >= h->failing_ms / 2;
    bool overdue = (h->failing_ms >= l->grace_ms || dsdn_liveness_unstable(l, h)) &&
                   active_ms >= (backed_off ? l->grace_ms : BACKOFF_MAX_MS);
    bool in_the_way = h->blocks && h->probed_ticks - h->failed_ticks >= BLOCKED_MS &&
                      active_ms >= (backed_off ? l->grace_ms / HOLDOFF_SHARE : l->grace_ms);
    if (h->strikes < DSDN_LIVENESS_STRIKES || (!overdue && !in_the_way)) return false;
    if (!dsdn_liveness_recent(l, h)) return false;
    /* Nodes stall only as assignments reach them, so those that are quarantined already count towards a mass failure. */
    bool many_stalled = h->stalled && !h->misses && dsdn_liveness_too_many(l->stalled, l->up);
    /* With fewer than two healthy nodes nothing can be copied, and the coordinator is probably cut off. */
    if ((dsdn_liveness_distrusts(l) || many_stalled) && h->holds) return overdue && l->up >= 2 && silent_in_log(p, h, n);
    if (dsdn_liveness_distrusts(l) && !in_the_way) return false;
    /* When a partition heals, the nodes do not all come back in the same second. */
    if (h->holds && h->probed_log_ms < l->distrusted_ms + l->grace_ms / SETTLE_SHARE) return false;
    return p->considered++ < CHANGES_MAX && others_confirm(l, h);
}

/* The node has said so itself, so the coordinator's own network cannot be the cause.  A member of a committee must decide
 * within its turn, so it waits only where the node asks for that. */
static bool declines_in_the_way(const struct planning *p, struct dsdn_node_health *h, const struct dsdn_row_node *n)
{
    if (!h->blocks || !h->declined_ticks || h->strikes || !dsdn_liveness_recent(p->liveness, h)) return false;
    uint64_t patience_ms = h->decline == DSDN_DECLINE_BRIEFLY ? BLOCKED_MS : 0;
    if (h->decline == DSDN_DECLINE_FULL && h->receiving) patience_ms = RECEIVING_MS;
    return h->probed_ticks - h->declined_ticks >= patience_ms && p->time_ms > n->status_ms;
}

/* A full disk must not cost a node its replicas, or their repair would fill the next disks. */
static bool stays_out_for_declining(const struct planning *p, const struct dsdn_node_health *h, const struct dsdn_row_node *n)
{
    uint64_t half_ms = (uint64_t)short_leave(p->state) / 2;
    bool holds_up = h->assigned && h->decline == DSDN_DECLINE_DISK; /* until the assignment is withdrawn or swept */
    return h->declined_ticks && (!h->holds || holds_up || p->time_ms < n->status_ms + (half_ms > BLOCKED_MS ? half_ms : BLOCKED_MS));
}

static bool release_due(const struct planning *p, struct dsdn_node_health *h, const struct dsdn_row_node *n)
{
    if (h->passes < PASSES_TO_RETURN || dsdn_gate_papers(n->tls_not_after, n->binding_expiry, p->time_ms))
        return false;
    if (stays_out_for_declining(p, h, n)) return false;
    bool too_often = dsdn_liveness_unstable(p->liveness, h) || dsdn_repair_return_ms(p->state, n) > p->time_ms ||
                     dsdn_repair_overdrawn(p->state, h, n);
    if (too_often && p->liveness->up + p->liveness->pending >= NODES_NEEDED) return false;
    if (n->cooldown_until > p->time_ms || dsdn_gate_node_stake(p->state, n)) return false;
    return dsdn_liveness_recent(p->liveness, h);
}

void dsdn_repair_plan(struct dsdn_liveness *l, const struct dsdn_state *s, uint64_t time_ms,
                      dsdn_repair_emit *emit, void *self)
{
    struct planning p = {.liveness = l, .state = s, .time_ms = time_ms, .emit = emit, .self = self};
    for (uint32_t i = 0; i < l->cnt; i++) {
        struct dsdn_node_health *h = &l->nodes[i];
        uint32_t row = h->watched ? dsdn_node_find(s, h->id) : DSDN_NO_ROW;
        if (row == DSDN_NO_ROW) continue;
        const struct dsdn_row_node *n = dsdn_node_at(s, row);
        if (n->status == DSDN_NODE_ACTIVE && dsdn_isolation_failed(l, &h->isolation))
            set_status(&p, n, DSDN_NODE_QUARANTINED, DSDN_REASON_NOT_STORED);
        else if (dsdn_isolation_quarantined(n) && dsdn_isolation_cleared(&h->isolation) && release_due(&p, h, n))
            set_status(&p, n, DSDN_NODE_ACTIVE, DSDN_REASON_NOT_STORED);
        else if (n->status == DSDN_NODE_ACTIVE && (quarantine_due(&p, h, n) || declines_in_the_way(&p, h, n)))
            set_status(&p, n, DSDN_NODE_QUARANTINED, DSDN_REASON_UNREACHABLE);
        else if (dsdn_repair_quarantined(n) && release_due(&p, h, n))
            set_status(&p, n, DSDN_NODE_ACTIVE, DSDN_REASON_UNREACHABLE);
        if (!h->misses) question_doubts(&p, h, unswept(&p, n));
        if (!h->strikes && n->status == DSDN_NODE_ACTIVE) question_idle(&p, h);
        if (unswept(&p, n)) question_departed(&p, h);
        h->receiving = false;
        h->blocks = false; /* another member may make the assignment; if not, the next plan finds it waiting again */
    }
}
