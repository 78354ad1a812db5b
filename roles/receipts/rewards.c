#include "roles/receipts/rewards.h"

#include "roles/amount.h"
#include "roles/receipts/pot.h"
#include "roles/reducers.h"
#include "roles/rent/queries.h"
#include "statemachine/clock.h"

/* What was earned and is not refused yet grows until it makes a receipt. */
static bool grows(dsdn_outcome refusal)
{
    return refusal == DSDN_UNMET(REWARD_TOO_SMALL) || refusal == DSDN_UNMET(RECEIPT_PENDING) ||
           refusal == DSDN_UNMET(RECEIPT_EARLY);
}

static struct dsdn_reward reward_of_pot(const struct dsdn_state *s, uint32_t row, uint64_t time_ms)
{
    static const uint8_t nobody[32];
    const struct dsdn_row_pot *pot = dsdn_pot_at(s, row);
    dsdn_outcome refusal = dsdn_collect_refusal(s, pot->node, time_ms);
    return (struct dsdn_reward){.units = pot->funds,
                                .refusal = grows(refusal) ? DSDN_RESULT(OK) : refusal,
                                .payer = nobody,
                                .kind = DSDN_RECEIPT_STORAGE,
                                .since_ms = pot->collected_ms};
}

static struct dsdn_reward reward_of_holding(const struct dsdn_state *s, uint32_t row, uint64_t time_ms)
{
    const struct dsdn_row_holding *h = dsdn_holding_at(s, row);
    struct dsdn_reward out = {.payer = h->owner, .kind = DSDN_RECEIPT_STORAGE, .since_ms = h->paid_ms};
    out.refusal = dsdn_state_v3(s) ? dsdn_collect_refusal(s, h->node, time_ms)
                                   : dsdn_rent_due(s, h->owner, h->node, time_ms, &out.units);
    if (grows(out.refusal)) out.refusal = DSDN_RESULT(OK);
    if (!out.units) out.units = dsdn_rent_earned(s, h->owner, h->node, time_ms); /* a node that may not collect earned it */
    return out;
}

struct dsdn_reward dsdn_reward_of(const struct dsdn_state *s, uint32_t receipt, uint64_t time_ms)
{
    const struct dsdn_row_receipt *r = dsdn_receipt_at(s, receipt);
    struct dsdn_reward out = {.stage = (enum dsdn_reward_stage)(DSDN_REWARD_UNSIGNED + r->state),
                              .units = r->state == DSDN_RECEIPT_PAID ? r->paid : r->reward,
                              .receipt = r->receipt,
                              .payer = r->payer,
                              .kind = r->kind,
                              .since_ms = r->since_ms,
                              .made_ms = r->made_ms,
                              .end_ms = r->end_ms,
                              .paid_ms = r->paid_ms};
    if (r->state == DSDN_RECEIPT_READY) out.refusal = dsdn_claim_refusal(s, receipt, time_ms);
    return out;
}

void dsdn_rewards(struct dsdn_reward_walk *w, const struct dsdn_state *s, const uint8_t node[32], uint64_t time_ms)
{
    *w = (struct dsdn_reward_walk){.state = s, .node = node, .time_ms = time_ms, .pot = dsdn_pot_find(s, node)};
    if (dsdn_rent_known(s)) dsdn_rent_holdings(&w->rows, s, node);
}

bool dsdn_rewards_next(struct dsdn_reward_walk *w, struct dsdn_reward *out)
{
    if (!dsdn_rent_known(w->state)) return false;
    uint32_t pot = w->pot;
    w->pot = DSDN_NO_ROW;
    if (pot != DSDN_NO_ROW && dsdn_pot_at(w->state, pot)->funds) {
        *out = reward_of_pot(w->state, pot, w->time_ms);
        return true;
    }
    uint32_t row = dsdn_walk_next(&w->rows);
    if (row == DSDN_NO_ROW && !w->receipts) {
        w->receipts = true;
        dsdn_receipts_by_node(&w->rows, w->state, w->node);
        row = dsdn_walk_next(&w->rows);
    }
    if (row == DSDN_NO_ROW) return false;
    *out = w->receipts ? dsdn_reward_of(w->state, row, w->time_ms) : reward_of_holding(w->state, row, w->time_ms);
    return true;
}

static void part_add(struct dsdn_reward_part *part, uint64_t units)
{
    part->units = dsdn_capped_add(part->units, units);
    part->cnt++;
}

void dsdn_reward_add(struct dsdn_reward_sum *sum, const struct dsdn_reward *reward)
{
    part_add(&sum->stage[reward->stage], reward->units);
    if (reward->refusal) part_add(&sum->refused, reward->units);
    if (!sum->refusal) sum->refusal = reward->refusal;
}

static struct dsdn_reward_sum sum_before(enum dsdn_reward_stage end, uint32_t most, const struct dsdn_state *s,
                                         const uint8_t node[32], uint64_t time_ms)
{
    struct dsdn_reward_sum sum = {.earned = dsdn_earned(s, node)};
    struct dsdn_reward_walk w;
    struct dsdn_reward reward;
    uint32_t row = dsdn_earning_find(s, node);
    if (row != DSDN_NO_ROW) {
        sum.paid_cnt = dsdn_earning_at(s, row)->receipts;
        sum.paid_ms = dsdn_earning_at(s, row)->last_ms;
    }
    if ((row = dsdn_pot_find(s, node)) != DSDN_NO_ROW) {
        sum.fine = dsdn_pot_at(s, row)->fine;
        sum.forfeited = dsdn_pot_at(s, row)->forfeited;
        sum.due_ms = dsdn_pot_at(s, row)->due_ms;
    }
    dsdn_rewards(&w, s, node, time_ms);
    for (uint32_t cnt = 0; !sum.partial && dsdn_rewards_next(&w, &reward) && reward.stage < end; cnt++) {
        sum.partial = cnt == most;
        if (!sum.partial) dsdn_reward_add(&sum, &reward);
    }
    return sum;
}

struct dsdn_reward_sum dsdn_rewards_sum(const struct dsdn_state *s, const uint8_t node[32], uint64_t time_ms)
{
    return sum_before(DSDN_REWARD_STAGES, UINT32_MAX, s, node, time_ms);
}

struct dsdn_reward_sum dsdn_rewards_owed(const struct dsdn_state *s, const uint8_t node[32], uint64_t time_ms, uint32_t most)
{
    return sum_before(DSDN_REWARD_PAID, most, s, node, time_ms);
}
