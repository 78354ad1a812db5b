/* execution.c: what nodes computed, and what it used. */
#include "log/hash.h"
#include "roles/blame.h"
#include "roles/chain/effects.h"
#include "roles/economy/queries.h"
#include "roles/market/effects.h"
#include "roles/matrix/effects.h"
#include "roles/matrix/queries.h"
#include "roles/receipts/effects.h"
#include "roles/registry/queries.h"
#include "roles/wasm/machine.h"
#include "roles/work/effects.h"
#include "roles/work/tariff.h"
#include "roles/work/failure.h"
#include "roles/work/score.h"
#include "roles/work/work.h"

/* Can it be the result of this workload? */
static bool fits(const struct dsdn_row_workload *w, const struct dsdn_ev_execution_committed *e)
{
    if (dsdn_zero32(e->output_hash)) return false;
    if (!dsdn_work_counted(w)) return dsdn_zero32(e->trace_root);
    if (!dsdn_equal32(e->input_hash, w->input_hash) || !dsdn_equal32(e->state_root_before, w->state_root_before)) return false;
    if (dsdn_work_exact(w)) return dsdn_equal32(e->trace_root, w->program) && e->instructions <= w->steps_max;
    return !dsdn_zero32(e->trace_root) && e->instructions >= 2 && e->instructions <= w->steps_max + 1;
}

/* Until when somebody may say that it is false.  To run it again takes time, and to look at much output. */
static uint64_t challenged_until(const struct dsdn_context *c, const struct dsdn_ev_execution_committed *e)
{
    const struct dsdn_state *s = c->state;
    uint64_t mb = dsdn_whole(DSDN_SETTING(s, challenge_mb_ms)), most = dsdn_whole(DSDN_SETTING(s, challenge_max_ms));
    uint64_t ms = dsdn_capped_add(dsdn_whole(DSDN_SETTING(s, challenge_ms)), e->instructions / DSDN_WORK_STEPS_A_MS);
    ms = dsdn_capped_add(ms, dsdn_capped_mul(e->output_bytes, mb) >> 20);
    return dsdn_capped_add(dsdn_clock(c), ms < most ? ms : most);
}

/* It can be challenged from now on, and who operates the node answers for it as long. */
static void open_to_challenges(struct dsdn_context *c, const struct dsdn_row_workload *w, struct dsdn_row_execution *x,
                               uint64_t until_ms)
{
    x->until_ms = until_ms;
    dsdn_deadline_set(c, DSDN_CLOCK_OBJECTION, until_ms, DSDN_DEADLINE_result_final, w->workload, 32);
    for (uint32_t seat = 0; seat < DSDN_WORK_SEATS; seat++)
        if (dsdn_work_liable(x) >> seat & 1)
            dsdn_stake_answers(c->state, dsdn_work_seat_node(w, seat), dsdn_work_seat_operator(w, x, seat), until_ms);
}

static struct dsdn_row_execution *store_result(struct dsdn_context *c, const struct dsdn_ev_execution_committed *e,
                                               const uint8_t commitment[32], uint32_t node)
{
    struct dsdn_state *s = c->state;
    struct dsdn_row_execution *x = dsdn_execution_edit(s, dsdn_execution_insert_hashed(s, e->workload, c->hash[1]));
    memcpy(x->commitment, commitment, 32);
    memcpy(x->operator, dsdn_node_at(s, node)->operator, 32);
    memcpy(x->output_hash, e->output_hash, 32);
    memcpy(x->state_root_after, e->state_root_after, 32);
    memcpy(x->trace_root, e->trace_root, 32);
    x->output_bytes = e->output_bytes;
    x->instructions = e->instructions;
    return x;
}

dsdn_outcome dsdn_reduce_execution_committed(struct dsdn_context *c, const struct dsdn_ev_execution_committed *e)
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_workload_find_hashed(s, e->workload, c->hash[0]);
    if (row == DSDN_NO_ROW) return DSDN_UNMET(WORKLOAD_UNKNOWN);
    const struct dsdn_row_workload *known = dsdn_workload_at(s, row);
    if (!dsdn_equal32(c->author, known->node)) return DSDN_RESULT_BY(s, NOT_AUTHORISED, known->node);
    uint8_t commitment[32];
    dsdn_tagged("dsdn/commitment/2", c->payload, c->payload_len, commitment);
    uint32_t before = dsdn_execution_find_hashed(s, e->workload, c->hash[1]);
    if (before != DSDN_NO_ROW)
        return dsdn_equal32(commitment, dsdn_execution_at(s, before)->commitment) ? DSDN_RESULT(NO_EFFECT)
                                                                                  : DSDN_RESULT(CONFLICT);
    if (known->state != DSDN_WORK_ASSIGNED) return DSDN_UNMET_BY(s, WORKLOAD_STATE, known->state);
    if (!fits(known, e) || (known->kind == DSDN_WORK_MATRIX && !dsdn_matrix_fits(s, e->workload, e)))
        return DSDN_UNMET(COMMITMENT_SHAPE);
    uint32_t node = dsdn_node_find(s, known->node);
    dsdn_outcome outcome = node == DSDN_NO_ROW ? DSDN_UNMET(NODE_UNKNOWN) : dsdn_gate_node_stake(s, dsdn_node_at(s, node));
    if (outcome) return outcome;
    const struct dsdn_work_found found = {e->output_hash, e->state_root_after, e->trace_root,
                                          e->output_bytes, e->instructions};
    enum dsdn_work_consent consent = dsdn_work_consent(known, &found);
    bool judged = known->kind == DSDN_WORK_WASM; /* others only by comparing */
    bool drawn = dsdn_work_drawn(s, known);
    if (drawn && consent != DSDN_WORK_AGREES) {
        if (dsdn_work_awaits(known, NULL)) return DSDN_UNMET(RESULTS_MISSING);
        if (dsdn_work_exact(known) || !dsdn_work_pays_for_use(s, known)) {
            dsdn_crew_disagree(c, row);
            return DSDN_RESULT(OK);
        }
        (void)store_result(c, e, commitment, node);
        dsdn_work_not_due(c, dsdn_workload_edit(s, row));
        dsdn_work_fail(c, row);
        return DSDN_RESULT(OK);
    }
    if (consent == DSDN_WORK_ALONE && !judged) return DSDN_UNMET(RESULTS_MISSING);
    if (consent == DSDN_WORK_DIFFERS && !judged) {
        dsdn_work_differed(dsdn_workload_edit(s, row), &found);
        dsdn_work_again(c, row);
        return DSDN_RESULT(OK);
    }

    struct dsdn_row_execution *x = store_result(c, e, commitment, node);
    if (drawn) x->agreeing = dsdn_work_agreeing(known, &found);
    if (judged && (drawn || consent != DSDN_WORK_AGREES)) open_to_challenges(c, known, x, challenged_until(c, e));
    if (dsdn_work_voted_on(known)) open_to_challenges(c, known, x, dsdn_time_after(dsdn_clock(c), DSDN_SETTING(s, challenge_ms)));
    if (known->kind == DSDN_WORK_MATRIX) dsdn_matrix_committed(c, e->workload);
    dsdn_auction_delivered(c, known);
    struct dsdn_row_workload *w = dsdn_workload_edit(s, row);
    dsdn_work_not_due(c, w);
    w->state = DSDN_WORK_DONE;
    w->done_ms = c->time_ms;
    dsdn_downgrade_done(c, w);
    dsdn_work_ends_later(c, w);
    return DSDN_RESULT(OK);
}

/* ---- what it used ---- */

/* floor(amount * price / per), at most 2^64 - 1. */
static uint64_t priced(uint64_t amount, uint64_t price, uint64_t per)
{
    return dsdn_capped_add(dsdn_capped_mul(amount / per, price), dsdn_part_of(price, amount % per, per));
}

static uint64_t least_of(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* Cycles that it asks for; without a limit 2^64 - 1. */
static uint64_t cycles_asked(const struct dsdn_row_workload *w)
{
    return w->steps_max ? dsdn_capped_mul(w->steps_max, w->kind == DSDN_WORK_WASM ? 1 : w->cpu) : UINT64_MAX;
}

uint64_t dsdn_work_least(const struct dsdn_state *s)
{
    uint64_t receipt = dsdn_whole(DSDN_SETTING(s, receipt_min));
    uint64_t work = dsdn_state_v3(s) ? dsdn_whole(DSDN_SETTING(s, work_min)) : 0;
    return work > receipt ? work : receipt;
}

uint64_t dsdn_work_worth(const struct dsdn_state *s, const struct dsdn_row_workload *w)
{
    uint64_t worth = priced(cycles_asked(w), dsdn_cycle_price(s), 1000000000);
    uint64_t least = dsdn_work_least(s);
    return dsdn_capped_mul(worth > least ? worth : least, w->replicas > 1 ? w->replicas : 1);
}

struct dsdn_work_use dsdn_work_use_most(const struct dsdn_row_workload *w, const struct dsdn_row_execution *x, uint64_t ms)
{
    return (struct dsdn_work_use){
        .cycles = least_of(dsdn_capped_mul(ms, w->cpu * 10000000ull), cycles_asked(w)),
        .memory_byte_s = dsdn_capped_mul(ms / 1000 + (ms % 1000 != 0), (uint64_t)w->memory_mb << 20),
        .network_out = least_of(x->output_bytes, DSDN_WASM_OUTPUT_MAX),
        .gpu_cycles = dsdn_capped_mul(ms, w->gpu * 100000000ull)};
}

dsdn_outcome dsdn_work_reward(const struct dsdn_state *s, const uint8_t author[32],
                              const struct dsdn_ev_usage_proof_submitted *u, uint64_t *reward)
{
    uint32_t row = dsdn_workload_find(s, u->workload), execution = dsdn_execution_find(s, u->workload);
    *reward = 0;
    if (row == DSDN_NO_ROW) return DSDN_UNMET(WORKLOAD_UNKNOWN);
    const struct dsdn_row_workload *w = dsdn_workload_at(s, row);
    if (!dsdn_equal32(author, w->node)) return DSDN_RESULT_BY(s, NOT_AUTHORISED, w->node);
    if (w->state != DSDN_WORK_DONE || execution == DSDN_NO_ROW) return DSDN_UNMET(WORKLOAD_STATE);
    if (!dsdn_zero32(w->receipt)) return DSDN_UNMET_BY(s, USAGE_KNOWN, w->receipt);
    if (u->period_start < w->assigned_ms || u->period_end <= u->period_start || u->period_end > w->done_ms)
        return DSDN_UNMET(USAGE_PERIOD);
    const struct dsdn_work_use may = dsdn_work_use_most(w, dsdn_execution_at(s, execution), u->period_end - u->period_start);
    const uint64_t allowed[DSDN_TARIFF_LINES] = {may.cycles, may.memory_byte_s, may.network_out, may.gpu_cycles};
    struct dsdn_tariff_line lines[DSDN_TARIFF_LINES];
    dsdn_tariff_lines(s, u, lines);
    bool counted = dsdn_work_counted(w); /* its instructions are committed to, however fast they were */
    if (counted && u->cycles != dsdn_execution_at(s, execution)->instructions) return DSDN_UNMET(USAGE_RANGE);
    for (uint32_t i = counted; i < sizeof lines / sizeof *lines; i++)
        if (lines[i].used > allowed[i]) return DSDN_UNMET(USAGE_RANGE);
    for (uint32_t i = 0; i < sizeof lines / sizeof *lines; i++)
        *reward = dsdn_capped_add(*reward, priced(lines[i].used, lines[i].price, lines[i].per));
    uint64_t funds = dsdn_capped_sub(w->escrow, dsdn_model_royalty(s, w->model));
    uint64_t most = w->replicas > 1 ? funds / w->replicas : funds; /* each node gets as much */
    uint64_t least = dsdn_work_least(s);                           /* however short the run was */
    if (*reward < least) *reward = least;
    if (w->pricing == DSDN_PRICING_AUCTION) *reward = w->price;
    if (*reward > most) *reward = most;
    return !*reward || (*reward < least && !dsdn_state_v3(s)) ? DSDN_UNMET(REWARD_TOO_SMALL) : DSDN_RESULT(OK);
}

dsdn_outcome dsdn_reduce_usage_proof_submitted(struct dsdn_context *c, const struct dsdn_ev_usage_proof_submitted *e)
{
    struct dsdn_state *s = c->state;
    uint64_t reward;
    struct dsdn_receipt_place places[3];
    const uint8_t *nodes[3];
    dsdn_outcome outcome = dsdn_work_reward(s, c->author, e, &reward);
    if (outcome) return outcome;
    uint32_t row = dsdn_workload_find_hashed(s, e->workload, c->hash[0]);
    const struct dsdn_row_workload *known = dsdn_workload_at(s, row);
    const struct dsdn_row_execution *x = dsdn_execution_at(s, dsdn_execution_find(s, e->workload));
    const struct dsdn_work_found found = {x->output_hash, x->state_root_after, x->trace_root,
                                          x->output_bytes, x->instructions};
    bool agreed = dsdn_work_consent(known, &found) == DSDN_WORK_AGREES;
    uint32_t cnt = dsdn_work_finders(known, x, nodes);
    if (!agreed) cnt = 1;
    for (uint32_t i = 0; i < cnt; i++) {
        dsdn_receipt_place(c, e->workload, nodes[i], &places[i]);
        if (!dsdn_receipt_free(s, &places[i])) return DSDN_RESULT(LIMIT);
    }

    struct dsdn_row_workload *w = dsdn_workload_edit(s, row);
    memcpy(w->receipt, places[0].key, 32);
    if (x->agreeing) {
        struct dsdn_row_execution *billed = dsdn_execution_edit(s, dsdn_execution_find(s, e->workload));
        for (uint32_t i = 1; i < cnt; i++) memcpy(i == 1 ? billed->receipt2 : billed->receipt3, places[i].key, 32);
    }
    for (uint32_t i = 0; i < cnt; i++) {
        const struct dsdn_receipt_made made = {
            .kind = DSDN_RECEIPT_COMPUTE,
            .workload = e->workload,
            .node = nodes[i],
            .payer = w->submitter,
            .commitment = x->commitment,
            .reward = reward,
            .since_ms = e->period_start,
            .agreed = agreed,
            .market = w->pricing == DSDN_PRICING_AUCTION,
        };
        dsdn_receipt_make(c, &places[i], &made, &w->escrow);
    }
    /* An auction keeps its escrow for another round until the result is final. */
    if (w->pricing != DSDN_PRICING_AUCTION || !x->until_ms) dsdn_work_refund_surplus(s, w);
    return DSDN_RESULT(OK);
}
