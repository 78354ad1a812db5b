/* claim.c: nodes claim what receipts owe them, and are paid. */
#include "roles/amount.h"
#include "roles/blame.h"
#include "roles/chain/effects.h"
#include "roles/chain/queries.h"
#include "roles/economy/effects.h"
#include "roles/game/queries.h"
#include "roles/market/effects.h"
#include "roles/market/queries.h"
#include "roles/matrix/queries.h"
#include "roles/receipts/receipts.h"
#include "roles/registry/queries.h"
#include "roles/storage/queries.h"
#include "roles/work/queries.h"
#include "statemachine/clock.h"

struct dsdn_claim_due dsdn_claim_due(const struct dsdn_state *s, uint32_t receipt)
{
    const struct dsdn_row_receipt *r = dsdn_receipt_at(s, receipt);
    uint32_t blocks = dsdn_leaf_count(r->size, DSDN_BLOCK);
    if (dsdn_zero32(r->chunk)) return (struct dsdn_claim_due){NULL, 0, 0};
    return (struct dsdn_claim_due){r->chunk, dsdn_leaf_draw(r->origin_hash, r->chunk, r->node, blocks), blocks};
}

/* Is the node in a state in which it is paid? */
static dsdn_outcome standing(const struct dsdn_state *s, const struct dsdn_row_node *node, uint64_t time_ms)
{
    if (node->status == DSDN_NODE_CLOSED) return DSDN_UNMET_BY(s, NODE_CLOSED, node->status);
    if (node->status == DSDN_NODE_BANNED) return DSDN_UNMET_BY(s, NODE_BANNED, node->status);
    if (node->cooldown_until > time_ms) return DSDN_UNMET_BY(s, NODE_COOLDOWN, node->cooldown_until);
    return dsdn_gate_node_stake(s, node);
}

dsdn_outcome dsdn_payee_refusal(const struct dsdn_state *s, uint32_t node, const uint8_t payer[32], uint64_t time_ms)
{
    if (node == DSDN_NO_ROW) return DSDN_UNMET(NODE_UNKNOWN); /* a checkpoint made it up: rows of nodes stay */
    dsdn_outcome outcome = standing(s, dsdn_node_at(s, node), time_ms);
    if (outcome) return outcome;
    /* Only what the payer cannot say alone: a transfer that he makes would be enough for the other relation. */
    uint8_t kinds = dsdn_chain_affinity(s, dsdn_node_at(s, node)->operator, payer);
    return kinds & DSDN_AFFINE_SAME_OWNER ? DSDN_UNMET(SELF_DEALING) : DSDN_RESULT(OK);
}

dsdn_outcome dsdn_claim_refusal(const struct dsdn_state *s, uint32_t receipt, uint64_t time_ms)
{
    const struct dsdn_row_receipt *r = dsdn_receipt_at(s, receipt);
    if (r->state == DSDN_RECEIPT_OPEN) return DSDN_UNMET_BY(s, RECEIPT_UNSIGNED, r->state);
    if (r->state == DSDN_RECEIPT_SIGNED) return dsdn_receipt_pooled(r) ? DSDN_UNMET(RECEIPT_UNPROVEN) : DSDN_UNMET(RECEIPT_UNDRAWN);
    if (r->state != DSDN_RECEIPT_READY) return DSDN_UNMET_BY(s, RECEIPT_CLAIMED, r->state);
    return dsdn_payee_refusal(s, dsdn_node_find(s, r->node), r->payer, time_ms);
}

static uint32_t earning_row(struct dsdn_state *s, const uint8_t node[32])
{
    uint32_t row = dsdn_earning_find(s, node);
    return row == DSDN_NO_ROW ? dsdn_earning_insert(s, node) : row;
}

struct dsdn_reward_split dsdn_receipt_split(uint64_t reward, bool market)
{
    if (!market) return dsdn_reward_split(reward);
    struct dsdn_market_split split = dsdn_market_split(reward);
    return (struct dsdn_reward_split){.node = split.node, .validators = split.validators};
}

static void pay(struct dsdn_context *c, uint32_t receipt)
{
    struct dsdn_state *s = c->state;
    struct dsdn_row_receipt *r = dsdn_receipt_edit_indexed(s, receipt);
    struct dsdn_row_earning *earning = dsdn_earning_edit(s, earning_row(s, r->node));
    r->state = DSDN_RECEIPT_PAID;
    r->paid = r->reward;
    r->paid_ms = c->time_ms;
    uint64_t earned = r->market ? dsdn_market_pay(c, r) : dsdn_units_reward(c, &r->reward, r->payee);
    if (dsdn_v5(c) && r->kind == DSDN_RECEIPT_COMPUTE) dsdn_model_pay(c, r);
    if (dsdn_v4(c)) dsdn_service_paid(s, r->node, r->paid, earned);
    earning->units = dsdn_capped_add(earning->units, earned);
    earning->receipts++;
    earning->last_ms = c->time_ms;
}

static bool is_contestable(const struct dsdn_state *s, const uint8_t workload[32])
{
    return dsdn_work_until(s, workload) || dsdn_game_about(s, workload);
}

static void waits_until(struct dsdn_context *c, struct dsdn_row_receipt *r, uint64_t due_ms)
{
    r->due_ms = due_ms;
    dsdn_deadline_set(c, DSDN_CLOCK_OBJECTION, due_ms, DSDN_DEADLINE_claim_end, r->receipt, 32);
}

dsdn_outcome dsdn_reduce_claim_submitted(struct dsdn_context *c, const struct dsdn_ev_claim_submitted *e)
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_receipt_find_hashed(s, e->receipt, c->hash[0]);
    if (row == DSDN_NO_ROW) return DSDN_UNMET(RECEIPT_UNKNOWN);
    uint32_t node = dsdn_node_find(s, dsdn_receipt_at(s, row)->node);
    if (!dsdn_equal32(c->author, dsdn_receipt_at(s, row)->node) &&
        (node == DSDN_NO_ROW || !dsdn_equal32(c->author, dsdn_node_at(s, node)->operator)))
        return DSDN_RESULT(NOT_AUTHORISED);
    dsdn_outcome refusal = dsdn_claim_refusal(s, row, c->time_ms);
    if (refusal) return refusal;
    if (!dsdn_claim_shown(c, row, e)) return DSDN_UNMET(PROOF_PATH);

    struct dsdn_row_receipt *r = dsdn_receipt_edit_indexed(s, row);
    memcpy(r->payee, dsdn_node_owner(dsdn_node_at(s, node)), 32);
    if (dsdn_account_find(s, r->payee) == DSDN_NO_ROW) dsdn_account_insert(s, r->payee);
    earning_row(s, r->node); /* a deadline makes no rows */
    if (r->kind == DSDN_RECEIPT_STORAGE || (r->agreed && !(dsdn_v3(c) && is_contestable(s, r->workload)))) {
        pay(c, row);
        return DSDN_RESULT(OK);
    }
    uint64_t due = dsdn_time_after(dsdn_clock(c), DSDN_SETTING(s, challenge_ms));
    uint64_t until = dsdn_matrix_unheld(s, r->workload) ? 0 : dsdn_work_until(s, r->workload);
    r->state = DSDN_RECEIPT_CLAIMED;
    waits_until(c, r, due > until ? due : until);
    return DSDN_RESULT(OK);
}

void dsdn_fire_claim_end(struct dsdn_context *c, const uint8_t subject[72])
{
    uint32_t row = dsdn_receipt_find(c->state, subject);
    if (row == DSDN_NO_ROW || dsdn_receipt_at(c->state, row)->state != DSDN_RECEIPT_CLAIMED) return;
    const uint8_t *workload = dsdn_receipt_at(c->state, row)->workload;
    uint64_t until = dsdn_v5(c) ? dsdn_work_until(c->state, workload) : 0;
    if (dsdn_matrix_unheld(c->state, workload)) until = dsdn_time_after(dsdn_clock(c), DSDN_SETTING(c->state, challenge_ms));
    /* The challenge period has grown since the claim, or ends at this very reading and may yet void the result. */
    if (until > dsdn_clock(c) || (until && dsdn_task_disputed(c->state, workload))) {
        waits_until(c, dsdn_receipt_edit(c->state, row), until > dsdn_clock(c) ? until : dsdn_time_after(dsdn_clock(c), 1));
        return;
    }
    if (dsdn_game_about(c->state, workload)) {
        waits_until(c, dsdn_receipt_edit(c->state, row), dsdn_time_after(dsdn_clock(c), DSDN_SETTING(c->state, turn_ms)));
        return;
    }
    /* A checkpoint may have made up a claim without this row, for which there would be no room. */
    if (dsdn_earning_find(c->state, dsdn_receipt_at(c->state, row)->node) != DSDN_NO_ROW) pay(c, row);
}
