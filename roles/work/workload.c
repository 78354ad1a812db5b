/* workload.c: from the order to the node that has it (docs/rules/work.md, "Work"). */
#include "roles/blame.h"
#include "roles/book/effects.h"
#include "roles/book/queries.h"
#include "roles/chain/effects.h"
#include "roles/chain/queries.h"
#include "roles/economy/queries.h"
#include "roles/game/queries.h"
#include "roles/market/effects.h"
#include "roles/matrix/effects.h"
#include "roles/matrix/queries.h"
#include "roles/receipts/effects.h"
#include "roles/rules.h"
#include "roles/storage/queries.h"
#include "roles/work/effects.h"
#include "roles/work/failure.h"
#include "roles/work/score.h"
#include "roles/work/work.h"

/* ---- submitting ---- */

static bool object_there(const struct dsdn_state *s, const uint8_t key[32])
{
    uint32_t row = dsdn_object_find(s, key);
    return row != DSDN_NO_ROW && !dsdn_object_gone(s, dsdn_object_at(s, row));
}

static bool inputs_there(const struct dsdn_state *s, const uint8_t module[32], const uint8_t input[32], const uint8_t store[32])
{
    return object_there(s, module) && (dsdn_zero32(input) || object_there(s, input)) && (dsdn_zero32(store) || object_there(s, store));
}

bool dsdn_work_inputs_gone(const struct dsdn_state *s, const struct dsdn_row_workload *w)
{
    return !inputs_there(s, w->module, w->input, w->store) || dsdn_matrix_inputs_gone(s, w->workload);
}

static uint8_t last_kind(const struct dsdn_context *c)
{
    if (dsdn_rule(c, images_are_workloads)) return DSDN_WORK_IMAGE;
    return dsdn_v5(c) ? DSDN_WORK_MATRIX : DSDN_WORK_GPU;
}

static bool suits_kind(const struct dsdn_ev_workload_submitted *e)
{
    bool named = !dsdn_zero32(e->program);
    if (e->kind == DSDN_WORK_WASM) return named && e->steps_max && e->steps_max <= 1ull << 35;
    if (e->kind != DSDN_WORK_IMAGE) return !named;
    /* The winner of an auction risks a bond, and an image need not be deterministic. */
    return e->pricing != DSDN_PRICING_AUCTION && (!named || (e->cpu == 1 && e->steps_max));
}

static dsdn_outcome shape(const struct dsdn_context *c, const struct dsdn_ev_workload_submitted *e)
{
    const struct dsdn_state *s = c->state;
    if (e->kind < DSDN_WORK_WASM || e->kind > last_kind(c)) return DSDN_UNMET(WORKLOAD_KIND);
    if (!inputs_there(s, e->module, e->input, e->store)) return DSDN_UNMET(OBJECT_UNKNOWN);
    if (!suits_kind(e) || !e->cpu || !e->memory_mb || (e->gpu != 0) != (e->kind == DSDN_WORK_GPU))
        return DSDN_UNMET(WORKLOAD_SHAPE);
    bool auction = e->pricing == DSDN_PRICING_AUCTION, contract = e->pricing == DSDN_PRICING_CONTRACT;
    if (contract != (e->contract != NULL) || (contract && e->model) || (auction && e->replicas > 1) ||
        (e->kind != DSDN_WORK_MATRIX && (e->rows || e->inner || e->columns)))
        return DSDN_UNMET(WORKLOAD_SHAPE);
    uint64_t start_ms = auction ? dsdn_time_after(c->time_ms, DSDN_SETTING(s, bid_ms)) : c->time_ms;
    if (e->deadline <= start_ms || e->deadline > dsdn_time_after(c->time_ms, DSDN_SETTING(s, claim_ms)))
        return DSDN_UNMET(WORKLOAD_DEADLINE);
    return e->kind == DSDN_WORK_MATRIX ? dsdn_matrix_refusal(s, e) : DSDN_RESULT(OK);
}

static dsdn_outcome terms(const struct dsdn_context *c, const struct dsdn_ev_workload_submitted *e)
{
    const struct dsdn_state *s = c->state;
    if (e->max_fee.asset) return DSDN_UNMET(ASSET_UNKNOWN);
    if (e->pricing == DSDN_PRICING_CONTRACT) return dsdn_contract_refusal(s, e->contract, c->author, e, dsdn_clock(c));
    if (!e->max_fee.units) return DSDN_UNMET(AMOUNT_ZERO);
    if (e->model) {
        uint32_t model = dsdn_model_find(s, e->model);
        if (model == DSDN_NO_ROW || !dsdn_equal32(dsdn_model_at(s, model)->module, e->module)) return DSDN_UNMET(MODEL_UNKNOWN);
    }
    uint64_t funds = dsdn_capped_sub(e->max_fee.units, dsdn_model_royalty(s, e->model));
    /* Less makes no receipt: somebody would work for nothing. */
    uint64_t each = e->replicas > 1 ? funds / e->replicas : funds;
    if (!funds || each < dsdn_work_least(s)) return DSDN_UNMET(REWARD_TOO_SMALL);
    if (e->pricing == DSDN_PRICING_TARIFF) return dsdn_tariff_refusal(s, c->time_ms);
    return dsdn_market_admits(s, c->author) ? DSDN_RESULT(OK) : DSDN_UNMET(MARKET_UNLISTED);
}

static void workload_write(struct dsdn_row_workload *w, const struct dsdn_ev_workload_submitted *e)
{
    w->kind = e->kind;
    w->gpu = e->gpu;
    w->cpu = e->cpu;
    w->memory_mb = e->memory_mb;
    w->disk_gb = e->disk_gb;
    w->steps_max = e->steps_max;
    w->deadline = e->deadline;
    w->replicas = e->replicas;
    w->consensus = e->consensus;
    memcpy(w->module, e->module, 32);
    memcpy(w->input, e->input, 32);
    memcpy(w->store, e->store, 32);
    memcpy(w->program, e->program, 32);
    memcpy(w->input_hash, e->input_hash, 32);
    memcpy(w->state_root_before, e->state_root_before, 32);
    w->pricing = e->pricing;
    w->task_template = e->task_template;
    if (e->contract) memcpy(w->contract, e->contract, 32);
    if (e->model) memcpy(w->model, e->model, 32);
}

dsdn_outcome dsdn_reduce_workload_submitted(struct dsdn_context *c, const struct dsdn_ev_workload_submitted *e)
{
    struct dsdn_state *s = c->state;
    uint8_t key[32];
    dsdn_work_key(c->author, e->workload, key);
    if (dsdn_workload_find(s, key) != DSDN_NO_ROW) return DSDN_RESULT(CONFLICT);
    dsdn_outcome outcome = shape(c, e);
    if (!outcome) outcome = terms(c, e);
    if (outcome) return outcome;
    uint64_t needs = dsdn_capped_add(e->max_fee.units, dsdn_price_of(c, 1));
    if (needs > dsdn_chain_spendable(s, c->author, c->time_ms)) return dsdn_author_short_of(c, needs);

    dsdn_price(c, 1); /* it is there */
    struct dsdn_row_workload *w = dsdn_workload_edit_indexed(s, dsdn_workload_insert(s, key));
    memcpy(w->submitter, c->author, 32);
    workload_write(w, e);
    dsdn_units_hold(s, c->author, &w->escrow, e->max_fee.units, DSDN_MOVE_escrow);
    dsdn_work_ends_later(c, w);
    if (dsdn_work_drawn(s, w) || w->pricing == DSDN_PRICING_AUCTION) w->submitted_ms = c->time_ms;
    dsdn_auction_submitted(c, w);
    if (e->kind == DSDN_WORK_MATRIX) dsdn_matrix_submitted(c, key, e);
    return DSDN_RESULT(OK);
}

/* ---- the node that has it ---- */

uint64_t dsdn_work_due(const struct dsdn_state *s, const struct dsdn_row_workload *w)
{
    return dsdn_state_v3(s) ? w->begun_ms + (w->due_ms - w->assigned_ms) : w->due_ms;
}

static enum dsdn_clock due_clock(const struct dsdn_context *c)
{
    return dsdn_v3(c) ? DSDN_CLOCK_OBJECTION : DSDN_CLOCK_TIME;
}

/* Writes the workers (rows) that an assignment gives the workload to, and returns their number. */
static uint32_t planned(const struct dsdn_context *c, const struct dsdn_row_workload *w, uint32_t workers[DSDN_WORK_SEATS])
{
    if (dsdn_work_drawn(c->state, w)) return dsdn_work_crew(c->state, w, c->time_ms, workers);
    workers[0] = dsdn_work_plan(c->state, w, c->time_ms, NULL);
    return workers[0] != DSDN_NO_ROW;
}

struct dsdn_row_workload *dsdn_work_assign(struct dsdn_context *c, uint32_t row, const uint8_t node[32], uint64_t due_ms)
{
    struct dsdn_state *s = c->state;
    struct dsdn_row_workload *w = dsdn_workload_edit_indexed(s, row);
    w->state = DSDN_WORK_ASSIGNED;
    memcpy(w->node, node, 32);
    w->assigned_ms = c->time_ms;
    w->due_ms = due_ms;
    if (dsdn_v3(c)) w->begun_ms = dsdn_clock(c);
    dsdn_worker_begins(s, w->node);
    if (w->pricing == DSDN_PRICING_CONTRACT) dsdn_contract_busy(s, w->contract, 1);
    dsdn_deadline_set(c, due_clock(c), dsdn_work_due(s, w), DSDN_DEADLINE_work_due, w->workload, 32);
    return w;
}

dsdn_outcome dsdn_reduce_workload_assigned(struct dsdn_context *c, const struct dsdn_ev_workload_assigned *e)
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_workload_find_hashed(s, e->workload, c->hash[0]);
    if (row == DSDN_NO_ROW) return DSDN_UNMET(WORKLOAD_UNKNOWN);
    const struct dsdn_row_workload *known = dsdn_workload_at(s, row);
    if (known->state == DSDN_WORK_ASSIGNED && dsdn_equal32(known->node, e->node) && known->due_ms == e->deadline)
        return DSDN_RESULT(NO_EFFECT);
    if (known->state != DSDN_WORK_QUEUED) return DSDN_UNMET_BY(s, WORKLOAD_STATE, known->state);
    if (e->deadline <= c->time_ms || e->deadline > known->deadline) return DSDN_UNMET(DEADLINE_PAST);
    uint32_t workers[DSDN_WORK_SEATS], cnt = planned(c, known, workers);
    if (!cnt || !dsdn_equal32(dsdn_worker_at(s, workers[0])->node, e->node)) return DSDN_UNMET(NOT_PLANNED);

    struct dsdn_row_workload *w = dsdn_work_assign(c, row, e->node, e->deadline);
    if (cnt > 1) dsdn_crew_begin(c, w, workers, cnt);
    return DSDN_RESULT(OK);
}

/* It ends without a result. */
static void in_vain(struct dsdn_context *c, struct dsdn_row_workload *w, enum dsdn_work_state state)
{
    struct dsdn_state *s = c->state;
    dsdn_auction_end(c, w);
    w->state = (uint8_t)state;
    dsdn_units_forfeit(s, &w->escrow, dsdn_work_forfeit(s, w, w->escrow), DSDN_MOVE_forfeit);
    dsdn_units_free(s, &w->escrow, w->submitter, w->escrow, DSDN_MOVE_refund);
}

void dsdn_work_fail(struct dsdn_context *c, uint32_t row)
{
    in_vain(c, dsdn_workload_edit(c->state, row), DSDN_WORK_FAILED);
}

static void try_again(struct dsdn_context *c, uint32_t row, enum dsdn_blame blame)
{
    struct dsdn_row_workload *w = dsdn_workload_edit(c->state, row);
    dsdn_work_not_due(c, w);
    dsdn_downgrade_failed(c, w);
    dsdn_auction_defaulted(c, w, blame);
    if (w->tries + 1u >= DSDN_WORK_TRIES) dsdn_contract_unserved(c, w);
    w->state = DSDN_WORK_QUEUED;
    if (dsdn_work_drawn(c->state, w)) dsdn_crew_forget_results(w);
    if (++w->tries >= DSDN_WORK_TRIES || w->deadline <= c->time_ms || !dsdn_auction_reopen(c, w)) in_vain(c, w, DSDN_WORK_FAILED);
}

void dsdn_work_again(struct dsdn_context *c, uint32_t row)
{
    try_again(c, row, DSDN_BLAME_WINNER);
}

/* The node is demoted already, and that column limits the refusals. */
static void ask_another(struct dsdn_context *c, uint32_t row)
{
    struct dsdn_row_workload *w = dsdn_workload_edit(c->state, row);
    dsdn_work_not_due(c, w);
    w->state = DSDN_WORK_QUEUED;
    dsdn_crew_forget_results(w);
    if (w->demoted_len == sizeof w->demoted || w->deadline <= c->time_ms) in_vain(c, w, DSDN_WORK_FAILED);
}

static void node_gives_up(struct dsdn_context *c, uint32_t row, uint16_t code)
{
    const struct dsdn_row_workload *known = dsdn_workload_at(c->state, row);
    bool drawn = dsdn_work_drawn(c->state, known), refuses = code == DSDN_WORK_REFUSAL && dsdn_work_pays_for_use(c->state, known);
    if (drawn && dsdn_crew_survives(c, row)) return;
    if (refuses && !drawn) dsdn_crew_demote(dsdn_workload_edit(c->state, row), c->author);
    if (refuses)
        ask_another(c, row);
    else
        try_again(c, row, drawn ? DSDN_BLAME_WINNER : DSDN_BLAME_EITHER);
}

dsdn_outcome dsdn_reduce_workload_failed(struct dsdn_context *c, const struct dsdn_ev_workload_failed *e)
{
    uint32_t row = dsdn_workload_find_hashed(c->state, e->workload, c->hash[0]);
    if (row == DSDN_NO_ROW) return DSDN_UNMET(WORKLOAD_UNKNOWN);
    const struct dsdn_row_workload *known = dsdn_workload_at(c->state, row);
    if (!dsdn_from_authority(c) && !dsdn_equal32(c->author, known->node) && !dsdn_work_awaits(known, c->author))
        return DSDN_RESULT(NOT_AUTHORISED);
    bool late = known->state == DSDN_WORK_QUEUED && (known->deadline <= c->time_ms || dsdn_contract_lapsed(c->state, known));
    if (known->state != DSDN_WORK_ASSIGNED && !late) return DSDN_UNMET_BY(c->state, WORKLOAD_STATE, known->state);
    if (late)
        dsdn_work_fail(c, row);
    else if (dsdn_from_authority(c))
        try_again(c, row, DSDN_BLAME_WINNER);
    else
        node_gives_up(c, row, e->code);
    return DSDN_RESULT(OK);
}

dsdn_outcome dsdn_reduce_workload_cancelled(struct dsdn_context *c, const struct dsdn_ev_workload_cancelled *e)
{
    uint32_t row = dsdn_workload_find_hashed(c->state, e->workload, c->hash[0]);
    if (row == DSDN_NO_ROW) return DSDN_UNMET(WORKLOAD_UNKNOWN);
    const struct dsdn_row_workload *known = dsdn_workload_at(c->state, row);
    if (!dsdn_equal32(c->author, known->submitter)) return DSDN_RESULT_BY(c->state, NOT_AUTHORISED, known->submitter);
    const struct dsdn_row_auction *auction = dsdn_auction_of(c->state, e->workload);
    if (known->state != DSDN_WORK_QUEUED || (auction && auction->bids)) return DSDN_UNMET(WORKLOAD_STATE);

    in_vain(c, dsdn_workload_edit(c->state, row), DSDN_WORK_CANCELLED);
    return DSDN_RESULT(OK);
}

/* ---- deadlines ---- */

void dsdn_fire_work_due(struct dsdn_context *c, const uint8_t subject[72])
{
    uint32_t row = dsdn_workload_find(c->state, subject);
    if (row == DSDN_NO_ROW) return;
    const struct dsdn_row_workload *w = dsdn_workload_at(c->state, row);
    if (w->state != DSDN_WORK_ASSIGNED || dsdn_work_due(c->state, w) > dsdn_clock(c)) return;
    if (dsdn_work_drawn(c->state, w))
        dsdn_crew_demote(dsdn_workload_edit(c->state, row), w->node);
    else
        dsdn_worker_silent(c, w, w->node);
    dsdn_work_again(c, row);
}

uint64_t dsdn_work_until(const struct dsdn_state *s, const uint8_t workload[32])
{
    uint32_t row = dsdn_execution_find(s, workload);
    return row == DSDN_NO_ROW ? 0 : dsdn_execution_at(s, row)->until_ms;
}

bool dsdn_work_depends_on(const struct dsdn_state *s, const struct dsdn_row_workload *w, const uint8_t node[32])
{
    uint32_t seat = 0;
    while (seat < DSDN_WORK_SEATS && !dsdn_equal32(dsdn_work_seat_node(w, seat), node)) seat++;
    if (seat == DSDN_WORK_SEATS) return false;
    if (w->state == DSDN_WORK_ASSIGNED) return seat && dsdn_work_drawn(s, w);
    uint32_t row = dsdn_execution_find(s, w->workload);
    const struct dsdn_row_execution *x = row == DSDN_NO_ROW ? NULL : dsdn_execution_at(s, row);
    return x && x->until_ms > dsdn_clock_latest(s) && dsdn_work_liable(x) >> seat & 1;
}

void dsdn_work_refund_surplus(struct dsdn_state *s, struct dsdn_row_workload *w)
{
    uint64_t owed = dsdn_capped_add(dsdn_model_royalty(s, w->model), dsdn_zero32(w->receipt) ? w->price : 0);
    dsdn_units_free(s, &w->escrow, w->submitter, dsdn_capped_sub(w->escrow, owed), DSDN_MOVE_refund);
}

void dsdn_work_final(struct dsdn_context *c, const uint8_t workload[32])
{
    struct dsdn_state *s = c->state;
    uint32_t execution = dsdn_execution_find(s, workload), row = dsdn_v5(c) ? dsdn_workload_find(s, workload) : DSDN_NO_ROW;
    if (execution != DSDN_NO_ROW) dsdn_execution_edit(s, execution)->until_ms = 0;
    if (row == DSDN_NO_ROW || dsdn_workload_at(s, row)->pricing != DSDN_PRICING_AUCTION) return;
    struct dsdn_row_workload *w = dsdn_workload_edit(s, row);
    dsdn_auction_end(c, w);
    dsdn_work_refund_surplus(s, w);
}

void dsdn_fire_result_final(struct dsdn_context *c, const uint8_t subject[72])
{
    dsdn_work_final(c, subject);
}

void dsdn_work_void(struct dsdn_context *c, const uint8_t workload[32])
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_workload_find(s, workload), execution = dsdn_execution_find(s, workload);
    if (row == DSDN_NO_ROW || execution == DSDN_NO_ROW) return;
    struct dsdn_row_workload *w = dsdn_workload_edit(s, row);
    struct dsdn_row_execution *x = dsdn_execution_edit(s, execution);
    uint8_t *const receipts[] = {w->receipt, x->receipt2, x->receipt3};
    for (uint32_t i = 0; i < DSDN_WORK_SEATS; i++) {
        dsdn_receipt_cancel(c, receipts[i]);
        memset(receipts[i], 0, 32);
    }
    if (w->state == DSDN_WORK_DONE) dsdn_auction_defaulted(c, w, DSDN_BLAME_WINNER);
    dsdn_auction_end(c, w);
    w->state = DSDN_WORK_FAILED;
    dsdn_units_free(s, &w->escrow, w->submitter, w->escrow, DSDN_MOVE_refund);
}

/* Opens the auction of a void result again.  Not for WebAssembly, whose other disputes may go on. */
static bool auction_again(struct dsdn_context *c, uint32_t row, enum dsdn_blame blame)
{
    struct dsdn_state *s = c->state;
    const struct dsdn_row_workload *known = dsdn_workload_at(s, row);
    if (known->kind == DSDN_WORK_WASM || !dsdn_auction_of(s, known->workload)) return false;
    struct dsdn_row_workload *w = dsdn_workload_edit(s, row);
    uint64_t balance = dsdn_chain_balance(s, w->submitter);
    dsdn_receipt_cancel(c, w->receipt);
    dsdn_units_hold(s, w->submitter, &w->escrow, dsdn_chain_balance(s, w->submitter) - balance, DSDN_MOVE_escrow);
    memset(w->receipt, 0, 32);
    dsdn_auction_defaulted(c, w, blame);
    w->state = DSDN_WORK_QUEUED;
    w->done_ms = 0;
    return ++w->tries < DSDN_WORK_TRIES && dsdn_auction_reopen(c, w);
}

static void drop_result(struct dsdn_context *c, const uint8_t workload[32], enum dsdn_blame blame)
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_workload_find(s, workload), execution = dsdn_execution_find(s, workload);
    if (row == DSDN_NO_ROW || execution == DSDN_NO_ROW) return;
    uint64_t until = dsdn_execution_at(s, execution)->until_ms;
    if (!auction_again(c, row, blame)) dsdn_work_void(c, workload);
    if (until) dsdn_deadline_clear(c, DSDN_CLOCK_OBJECTION, until, DSDN_DEADLINE_result_final, workload, 32);
    dsdn_execution_erase(s, execution);
}

void dsdn_work_refuted(struct dsdn_context *c, const uint8_t workload[32])
{
    drop_result(c, workload, DSDN_BLAME_WINNER);
}

void dsdn_work_lapsed(struct dsdn_context *c, const uint8_t workload[32])
{
    uint32_t row = dsdn_workload_find(c->state, workload);
    if (row != DSDN_NO_ROW) dsdn_contract_unserved(c, dsdn_workload_at(c->state, row));
    drop_result(c, workload, DSDN_BLAME_EITHER);
}

void dsdn_work_lost(struct dsdn_context *c, const uint8_t workload[32], uint32_t seat)
{
    uint32_t execution = dsdn_execution_find(c->state, workload);
    if (execution == DSDN_NO_ROW) return;
    struct dsdn_row_execution *x = dsdn_execution_edit(c->state, execution);
    x->lost |= (uint8_t)(1u << seat % DSDN_WORK_SEATS);
    if (dsdn_work_liable(x))
        dsdn_work_void(c, workload);
    else
        dsdn_work_refuted(c, workload);
}

void dsdn_work_ends_later(struct dsdn_context *c, struct dsdn_row_workload *w)
{
    if (w->end_ms) dsdn_deadline_clear(c, DSDN_CLOCK_TIME, w->end_ms, DSDN_DEADLINE_workload_end, w->workload, 32);
    w->end_ms = dsdn_time_after(c->time_ms, DSDN_SETTING(c->state, claim_ms));
    dsdn_deadline_set(c, DSDN_CLOCK_TIME, w->end_ms, DSDN_DEADLINE_workload_end, w->workload, 32);
}

void dsdn_work_not_due(struct dsdn_context *c, struct dsdn_row_workload *w)
{
    if (w->state != DSDN_WORK_ASSIGNED) return;
    dsdn_deadline_clear(c, due_clock(c), dsdn_work_due(c->state, w), DSDN_DEADLINE_work_due, w->workload, 32);
    dsdn_worker_ends(c->state, w->node);
    if (w->pricing == DSDN_PRICING_CONTRACT) dsdn_contract_busy(c->state, w->contract, -1);
    if (dsdn_work_drawn(c->state, w)) dsdn_crew_end(c, w);
}

void dsdn_fire_workload_end(struct dsdn_context *c, const uint8_t subject[72])
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_workload_find(s, subject), execution = dsdn_execution_find(s, subject);
    if (row == DSDN_NO_ROW) return;
    struct dsdn_row_workload *w = dsdn_workload_edit(s, row);
    /* Games need both rows, and the winner of an auction must not escape its own deadline. */
    bool awarded = w->pricing == DSDN_PRICING_AUCTION && w->state == DSDN_WORK_ASSIGNED;
    if (awarded || dsdn_work_until(s, subject) || dsdn_game_about(s, subject)) {
        dsdn_work_ends_later(c, w);
        return;
    }
    dsdn_work_not_due(c, w);
    if (w->state != DSDN_WORK_DONE) in_vain(c, w, DSDN_WORK_FAILED);
    dsdn_auction_end(c, w);
    dsdn_units_free(s, &w->escrow, w->submitter, w->escrow, DSDN_MOVE_refund);
    if (w->kind == DSDN_WORK_MATRIX) dsdn_matrix_forget(c, subject);
    dsdn_workload_erase(s, row);
    if (execution != DSDN_NO_ROW) dsdn_execution_erase(s, execution);
}
