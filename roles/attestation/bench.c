/* bench.c: the steps of a benchmark: challenge, result, draw and opening (docs/rules/attestation.md). */
#include "roles/attestation/bench.h"

#include "log/hash.h"
#include "roles/amount.h"
#include "roles/attestation/effects.h"
#include "roles/attestation/queries.h"
#include "roles/rules.h"
#include "statemachine/clock.h"

#include <sys/param.h>

enum { USUAL_ROUNDS_MAX = 1024 };
enum ending { PASSED, FAILED, MISSED };

static void stage_end(struct dsdn_context *c, struct dsdn_row_device *a)
{
    dsdn_deadline_clear(c, DSDN_CLOCK_OBJECTION, a->step_ms, DSDN_DEADLINE_bench_step, a->node, 32);
    a->stage = DSDN_BENCH_NONE;
    a->step_ms = 0;
}

static void stage_begin(struct dsdn_context *c, struct dsdn_row_device *a, enum dsdn_bench_stage stage, int64_t ms)
{
    stage_end(c, a);
    a->stage = (uint8_t)stage;
    a->step_ms = dsdn_time_after(dsdn_clock(c), ms);
    dsdn_deadline_set(c, DSDN_CLOCK_OBJECTION, a->step_ms, DSDN_DEADLINE_bench_step, a->node, 32);
}

/* A failure keeps the next_ms that the challenge set. */
static void conclude(struct dsdn_context *c, uint32_t row, enum ending ending)
{
    struct dsdn_state *s = c->state;
    struct dsdn_row_device *a = dsdn_device_edit_indexed(s, row);
    stage_end(c, a);
    a->history = (uint8_t)(a->history << 1 | (ending == PASSED));
    a->missed = (uint8_t)(a->missed << 1 | (ending == MISSED));
    if (ending != PASSED) {
        a->passed_until_ms = 0;
        dsdn_miner_stop(s, a->node);
        return;
    }
    uint64_t change = a->elapsed_ms > a->duration_ms ? a->elapsed_ms - a->duration_ms : a->duration_ms - a->elapsed_ms;
    uint64_t regular_ms = dsdn_time_after(a->issued_ms, DSDN_SETTING(s, bench_every_ms));
    a->flagged = a->passed_side == a->side && a->passed_rounds == a->rounds && change > a->duration_ms / 10;
    a->passed_side = a->side;
    a->passed_rounds = a->rounds;
    a->duration_ms = a->elapsed_ms;
    if (a->next_ms < regular_ms) a->next_ms = regular_ms;
    a->passed_until_ms = dsdn_time_after(a->next_ms, DSDN_SETTING(s, bench_retry_ms));
    /* A claimed GPU that was not measured gets another chance soon, and at once if this challenge is older than GPU benchmarks. */
    if (dsdn_rule(c, gpu_claims_are_measured) && a->pci_device && !a->rounds)
        a->next_ms = a->gpu_rounds ? dsdn_time_after(a->issued_ms, DSDN_SETTING(s, bench_retry_ms)) : 0;
}

/* ---- challenge ---- */

bool dsdn_bench_due(const struct dsdn_state *s, const struct dsdn_row_device *a, uint64_t time_ms)
{
    if (a->stage != DSDN_BENCH_NONE || a->next_ms > time_ms) return false;
    uint32_t worker = dsdn_worker_find(s, a->node);
    return worker != DSDN_NO_ROW && dsdn_worker_at(s, worker)->on_ring;
}

void dsdn_bench_spot_check(struct dsdn_state *s, const uint8_t node[32])
{
    uint32_t row = dsdn_device_find(s, node);
    if (row == DSDN_NO_ROW) return;
    uint64_t earliest_ms = dsdn_time_after(dsdn_device_at(s, row)->issued_ms, DSDN_SETTING(s, bench_retry_ms));
    if (earliest_ms < dsdn_device_at(s, row)->next_ms) dsdn_device_edit_indexed(s, row)->next_ms = earliest_ms;
}

void dsdn_bench_migrate(struct dsdn_context *c)
{
    const struct dsdn_table *devices = &c->state->tables[dsdn_TABLE_device];
    for (uint32_t row = 0; row < devices->row_end; row++)
        if (dsdn_table_live(devices, row) && dsdn_device_at(c->state, row)->pci_device) dsdn_device_edit_indexed(c->state, row)->next_ms = 0;
}

static uint64_t rounds_for(uint64_t operations, uint64_t side)
{
    uint64_t each = 2 * side * side * side;
    return (operations + each - 1) / each;
}

/* The work fills all of bench_ms at the minimum speed, so a coarse clock cannot make a slow worker look fast.  A check costs side
 * times rounds, so the side grows first. */
static void offer_gpu_benchmark(const struct dsdn_state *s, struct dsdn_row_device *a)
{
    uint64_t operations = 1000 * dsdn_whole(DSDN_SETTING(s, gpu_mflops_min)) * dsdn_whole(DSDN_SETTING(s, bench_ms));
    uint32_t side = a->side;
    while (side < DSDN_MATRIX_SIDE_MAX && rounds_for(operations, side) > USUAL_ROUNDS_MAX) side = MIN(2 * side, DSDN_MATRIX_SIDE_MAX);
    a->gpu_side = side;
    a->gpu_rounds = (uint32_t)MIN(rounds_for(operations, side), DSDN_BENCH_ROUNDS_MAX);
}

dsdn_outcome dsdn_reduce_bench_challenge_issued(struct dsdn_context *c, const struct dsdn_ev_bench_challenge_issued *e)
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_device_find_hashed(s, e->node, c->hash[0]);
    if (row == DSDN_NO_ROW || !dsdn_bench_due(s, dsdn_device_at(s, row), c->time_ms)) return DSDN_UNMET(BENCH_STAGE);

    struct dsdn_row_device *a = dsdn_device_edit_indexed(s, row);
    uint8_t message[72];
    memcpy(message, c->origin.hash, 32);
    memcpy(message + 32, a->node, 32);
    dsdn_store64(message + 64, c->time_ms);
    dsdn_tagged("dsdn/bench/5", message, sizeof message, a->seed);
    memset(a->root, 0, 32);
    memset(a->draw, 0, 32);
    a->side = (uint32_t)DSDN_SETTING(s, bench_side);
    a->rounds = a->gpu_side = a->gpu_rounds = 0;
    if (dsdn_rule(c, gpu_claims_are_measured) && a->pci_device) offer_gpu_benchmark(s, a);
    a->issued_ms = c->time_ms;
    a->elapsed_ms = 0;
    a->next_ms = dsdn_time_after(c->time_ms, DSDN_SETTING(s, bench_retry_ms));
    stage_begin(c, a, DSDN_BENCH_ISSUED, DSDN_SETTING(s, bench_ms));
    return DSDN_RESULT(OK);
}

/* ---- answers ---- */

static uint32_t row_at_stage(const struct dsdn_context *c, const uint8_t seed[32], enum dsdn_bench_stage stage)
{
    uint32_t row = dsdn_device_find(c->state, c->author);
    if (row == DSDN_NO_ROW) return row;
    const struct dsdn_row_device *a = dsdn_device_at(c->state, row);
    return a->stage == stage && dsdn_equal32(a->seed, seed) ? row : DSDN_NO_ROW;
}

/* The seed of a result says which of the two benchmarks it answers.  This makes the GPU benchmark the open one if it is that. */
static void choose_benchmark(struct dsdn_context *c, const uint8_t seed[32])
{
    const struct dsdn_row_device *offered = dsdn_attestation_of(c->state, c->author);
    uint8_t gpu_seed[32];
    if (!offered || offered->stage != DSDN_BENCH_ISSUED || !offered->gpu_rounds) return;
    dsdn_bench_gpu_seed(offered->seed, gpu_seed);
    if (!dsdn_equal32(seed, gpu_seed)) return;
    struct dsdn_row_device *a = dsdn_device_edit(c->state, dsdn_device_find(c->state, c->author));
    memcpy(a->seed, gpu_seed, 32);
    a->side = a->gpu_side;
    a->rounds = a->gpu_rounds;
}

static bool too_slow(const struct dsdn_state *s, const struct dsdn_row_device *a)
{
    return a->elapsed_ms > dsdn_whole(DSDN_SETTING(s, bench_ms)) || a->elapsed_ms > dsdn_attestation_listed_ms(s, a);
}

/* The duration is batch time, because a worker goes on computing during an outage. */
dsdn_outcome dsdn_reduce_bench_result_submitted(struct dsdn_context *c, const struct dsdn_ev_bench_result_submitted *e)
{
    struct dsdn_state *s = c->state;
    choose_benchmark(c, e->seed);
    uint32_t row = row_at_stage(c, e->seed, DSDN_BENCH_ISSUED);
    if (row == DSDN_NO_ROW) return DSDN_UNMET(BENCH_STAGE);

    struct dsdn_row_device *a = dsdn_device_edit(s, row);
    memcpy(a->root, e->root, 32);
    a->elapsed_ms = dsdn_capped_sub(c->time_ms, a->issued_ms);
    if (too_slow(s, a))
        conclude(c, row, FAILED);
    else
        stage_begin(c, a, DSDN_BENCH_DRAWING, DSDN_SETTING(s, draw_wait_ms));
    return DSDN_RESULT(OK);
}

/* The root is not part of the draw, so a worker gains nothing by trying many roots. */
void dsdn_fire_bench_step(struct dsdn_context *c, const uint8_t subject[72])
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_device_find(s, subject);
    if (row == DSDN_NO_ROW || dsdn_device_at(s, row)->stage == DSDN_BENCH_NONE) return;
    if (dsdn_device_at(s, row)->stage != DSDN_BENCH_DRAWING) {
        conclude(c, row, MISSED);
        return;
    }
    struct dsdn_row_device *a = dsdn_device_edit(s, row);
    uint8_t message[64];
    memcpy(message, c->origin.hash, 32);
    memcpy(message + 32, a->seed, 32);
    dsdn_tagged("dsdn/bench-draw/5", message, sizeof message, a->draw);
    stage_begin(c, a, DSDN_BENCH_DRAWN, DSDN_SETTING(s, answer_ms));
}

dsdn_outcome dsdn_reduce_bench_opened(struct dsdn_context *c, const struct dsdn_ev_bench_opened *e)
{
    uint32_t row = row_at_stage(c, e->seed, DSDN_BENCH_DRAWN);
    if (row == DSDN_NO_ROW) return DSDN_UNMET(BENCH_STAGE);
    const struct dsdn_row_device *a = dsdn_device_at(c->state, row);
    enum dsdn_entry_verdict verdict = dsdn_bench_rounds_judge(a->seed, a->draw, a->side, a->rounds, a->root, e->proof);
    if (verdict == DSDN_ENTRY_UNPROVEN) return DSDN_UNMET(PROOF_PATH);

    conclude(c, row, verdict == DSDN_ENTRY_CORRECT ? PASSED : FAILED);
    return DSDN_RESULT(OK);
}
