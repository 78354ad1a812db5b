/* collect.c: when the node turns its rent into a receipt (roles/receipts/pot.h).
 *
 * A collection is followed by challenges, and a miss is fined.  So the node collects only while it follows the log and knows of
 * no lost replica and of none that is moving.  The challenges are answered like any others, and pay.c claims the receipt. */
#include "sinks/node/private.h"

#include "roles/amount.h"
#include "roles/duties/retire.h"
#include "roles/receipts/pot.h"
#include "roles/receipts/queries.h"

enum {
    DAY_MS = 86400000,
    BEHIND_MS = 600000,   /* a node whose latest batch is older might not hear its challenges */
    RECEIPT_BYTES = 2500, /* that a receipt with one draw adds to the log */
    FEE_BYTES = 16384,    /* that direct_fee pays for */
    WORTH = 10,           /* a reward waits until it is so many times the price of these bytes ... */
    PERIODS = 6,          /* ... but for no more than so many periods */
    DIRECT_FEES = 5       /* three bundles are posted, and the operator gets 7 tenths of the reward */
};

static bool healthy(const struct dsdn_node *n, const struct dsdn_node_view *v)
{
    if (v->time_ms > dsdn_head(v->state)->time_ms + BEHIND_MS || n->lost_cnt) return false;
    if (!n->check_ms || n->checking || n->check) return false; /* its files are still being checked */
    for (uint32_t i = 0; i < n->task_cnt; i++) {
        const struct task *t = &n->tasks[i];
        if ((t->aim == AIM_REPORT || t->aim == AIM_RESTORE) && t->step != STEP_OVER && !t->code) return false;
    }
    return true;
}

/* A replica that is proved again before the receipt keeps its rent.  So after an outage the node waits until it has been back in
 * service for a while and has proved all that it can, but for no more than a period. */
static bool recovering(const struct dsdn_node *n, const struct dsdn_state *s, const struct dsdn_row_pot *pot, uint64_t time_ms)
{
    enum { SETTLE_MS = 3600000 };
    const struct dsdn_row_node *node = dsdn_node_at(s, dsdn_node_find(s, pot->node));
    int64_t settle_ms = DSDN_SETTING(s, leave_ms) < SETTLE_MS ? DSDN_SETTING(s, leave_ms) : SETTLE_MS;
    return pot->lost && time_ms < dsdn_time_after(pot->due_ms, DSDN_SETTING(s, collect_ms)) &&
           (n->unproved || node->status != DSDN_NODE_ACTIVE || time_ms < dsdn_time_after(node->status_ms, settle_ms));
}

static bool scheduled(const struct dsdn_node *n, const struct dsdn_row_pot *pot, uint64_t time_ms)
{
    return n->options.collect_ms != DSDN_NODE_ASKED && time_ms >= pot->due_ms &&
           dsdn_capped_sub(time_ms, pot->collected_ms) >= n->options.collect_ms;
}

/* A network with periods of less than a day, or an operator who chose an interval, keeps that pace. */
static bool worthwhile(const struct dsdn_node *n, const struct dsdn_state *s, const struct dsdn_row_pot *pot, uint64_t reward)
{
    uint64_t period_ms = (uint64_t)DSDN_SETTING(s, collect_ms);
    return n->options.collect_ms || period_ms < DAY_MS ||
           dsdn_capped_sub(dsdn_head(s)->time_ms, pot->collected_ms) >= PERIODS * period_ms ||
           reward >= (uint64_t)DSDN_SETTING(s, direct_fee) * RECEIPT_BYTES * WORTH / FEE_BYTES;
}

/* A drawn replica that moves before it is proved counts as a miss.  The sequencer assigns a move at the moment when a receipt is
 * decided, so the node cannot rely on seeing the assignment first.  A large node has only a small part of its replicas under way,
 * and waits only if it is retiring and has had its last receipt.  Moves that never end delay a receipt by about a period. */
static bool awaits_moves(const struct dsdn_state *s, uint32_t node, const struct dsdn_row_pot *pot, bool requested)
{
    const struct dsdn_row_node *n = dsdn_node_at(s, node);
    bool small = n->replica_cnt <= DSDN_SMALL_NODE, retiring = dsdn_retiring(s, node);
    if (retiring && !n->replica_cnt) return pot->lost; /* all of the receipt would be deducted */
    if (dsdn_head(s)->time_ms >= dsdn_time_after(dsdn_time_after(pot->due_ms, DAY_MS), DSDN_SETTING(s, collect_ms))) return false;
    return (requested ? retiring && small : retiring || small) && dsdn_retire_moving(s, node);
}

uint32_t node_collect_events(const struct dsdn_node *n, const struct dsdn_node_view *v)
{
    const struct dsdn_state *s = v->state;
    const uint8_t *me = n->options.key->public_key;
    uint64_t time_ms = dsdn_head(s)->time_ms;
    if (dsdn_collect_refusal(s, me, time_ms)) return 0;
    const struct dsdn_row_pot *pot = dsdn_pot_at(s, dsdn_pot_find(s, me));
    uint32_t node = dsdn_node_find(s, me);
    uint64_t retiring_ms = dsdn_retiring(s, node) ? dsdn_node_at(s, node)->retiring_ms : 0;
    bool requested = pot->collected_ms < n->pay.asked_ms || pot->collected_ms < retiring_ms || n->subsidy.needs_receipt;
    if ((!requested && (!scheduled(n, pot, time_ms) || recovering(n, s, pot, time_ms))) || !healthy(n, v)) return 0;
    struct dsdn_collection due = dsdn_collection_of(s, me, time_ms);
    uint64_t cost = n->options.direct ? DIRECT_FEES * (uint64_t)DSDN_SETTING(s, direct_fee) : 1;
    if (!due.reward || due.reward < cost || (!requested && !worthwhile(n, s, pot, due.reward))) return 0;
    if (awaits_moves(s, node, pot, requested)) return 0;
    return due.events < COLLECTIONS ? due.events : COLLECTIONS;
}
