/* game_util.h: a small program, a workload that runs it, and what a node says about the result.  Static functions only. */
#ifndef DSDN_TESTS_GAME_UTIL_H
#define DSDN_TESTS_GAME_UTIL_H

#include "tests/support/rent_util.h"

#include "roles/work/queries.h"
#include "tests/support/wasm_util.h"

static struct chain chain;
static uint8_t module[32], key[32];
static const uint8_t zero[32], name[32] = {1};
enum { STEPS_MAX = 1000000, TURNS = 9, TURN_MS = 60000, BOND = 100, NEVER = INT32_MAX };

/* ---- a program that counts down ---- */

static const struct dsdn_wasm_cell program[] = {
    {DSDN_WASM_unreachable, 0, 0, 0}, {DSDN_WASM_call, 0, 3, 0},      {DSDN_WASM_exit, 0, 0, 0},
    {DSDN_WASM_enter, 1, 0, 0},       {DSDN_WASM_const, 0, 0, 0},     {DSDN_WASM_local_set, 0, 1, 0},
    {DSDN_WASM_next, 0, 0, 0},        {DSDN_WASM_local_get, 0, 1, 0}, {DSDN_WASM_const, 0, 0, 1},
    {DSDN_WASM_i32_sub, 0, 0, 0},     {DSDN_WASM_local_tee, 0, 1, 0}, {DSDN_WASM_br_if, 0, 7, 2},
    {DSDN_WASM_const, 0, 0, 7},       {DSDN_WASM_return, 1, 0, 0},
};
enum {
    START_AT = 4,
    BEFORE = 6,
    EACH = 5,
    BEHIND = 3
}; /* cells before, in and behind the loop, with the step that opens the run */

/* Somebody's run.  From step `lie` on what he says of it is false, but the end that he committed to. */
struct run {
    struct machine *m;
    uint64_t lie, end; /* end: 0: the true one */
    uint8_t end_root[32];
    uint32_t asked;
};

static inline void run_rewind(struct run *r)
{
    memset(r->m->image.bytes[DSDN_WASM_STACK], 0, DSDN_WASM_PAGE);
    r->m->image.len[DSDN_WASM_STACK] = 0;
    r->m->image.step = r->m->image.pc = r->m->image.fp = r->m->image.code = 0;
    r->m->image.status = DSDN_WASM_RUNNING;
}

static inline void run_to(struct run *r, uint64_t step)
{
    if (r->m->image.step > step) run_rewind(r);
    while (r->m->image.step < step && !r->m->image.status) assert_true(dsdn_wasm_step(&r->m->image));
}

static inline bool run_root(void *self, uint64_t step, uint8_t root[32])
{
    struct run *r = self;
    r->asked++;
    run_to(r, step);
    machine_root(r->m, root);
    if (step >= r->lie) dsdn_tagged("lie", (uint64_t[]){step, r->lie}, 16, root);
    if (r->end && step >= r->end) memcpy(root, r->end_root, 32);
    return true;
}

static inline uint32_t run_witness(void *self, uint64_t step, uint8_t out[DSDN_WASM_WITNESS_MAX])
{
    struct run *r = self;
    run_to(r, step);
    return dsdn_wasm_witness(&r->m->image, machine_node, r->m, out);
}

static inline struct run run_new(uint32_t rounds)
{
    struct run r = {.m = machine_new(), .lie = UINT64_MAX};
    struct dsdn_wasm_extent store = {0};
    for (uint32_t i = 0; i < sizeof program / sizeof *program; i++) {
        struct dsdn_wasm_cell c = program[i];
        if (i == START_AT) c.b = rounds;
        machine_write(r.m, DSDN_WASM_CODE, i * sizeof c, &c, sizeof c);
    }
    machine_note(r.m, DSDN_WASM_STACK, 0);
    r.m->image.steps_max = STEPS_MAX;
    dsdn_wasm_bytes_hash(&store, r.m->image.store_before);
    run_rewind(&r);
    return r;
}

/* ---- a workload ---- */

static inline void open_game(void)
{
    struct file f;
    rent_open(&chain, (struct chain_options){.parameters = {{"challenge_ms", 3600000},
                                                            {"claim_ms", 100000000},
                                                            {"receipt_min", 0},
                                                            {"row_fee", 0},
                                                            {"storage_price", 0},
                                                            {"turn_ms", TURN_MS},
                                                            {"unbonding_ms", 1000}}});
    rent_workers(&chain);
    chain_set(&chain, "challenge_bond", BOND * TOKEN);
    chain_set(&chain, "cycle_price", 1000000000);
    chain_set(&chain, "liveness_timeout_ms", 1ll << 40);
    file_make(&f, BOB, 1);
    gives(OK, file_declare(&chain, &f, 3));
    dsdn_object_key(key_bytes(&chain, BOB), f.id, module);
    dsdn_work_key(key_bytes(&chain, CAROL), name, key);
}

static inline struct dsdn_row_workload *work(void)
{
    return dsdn_workload_edit(chain_state(&chain), dsdn_workload_find(chain_state(&chain), key));
}

static inline const struct dsdn_row_execution *execution(void)
{
    uint32_t row = dsdn_execution_find(chain_state(&chain), key);
    return row == DSDN_NO_ROW ? NULL : dsdn_execution_at(chain_state(&chain), row);
}

/* The order for a run, and the node that gets it. */
static inline int order_by(struct run *r, uint8_t kind, uint8_t replicas)
{
    struct dsdn_wasm_state state;
    uint8_t hashes[2][32];
    machine_state(r->m, &state);
    dsdn_wasm_program_hash(state.areas, hashes[0]);
    dsdn_wasm_bytes_hash(&state.areas[DSDN_WASM_INPUT], hashes[1]);
    struct dsdn_ev_workload_submitted e = {.workload = name,
                                           .kind = kind,
                                           .module = module,
                                           .input = zero,
                                           .store = zero,
                                           .program = kind == DSDN_WORK_WASM ? hashes[0] : zero,
                                           .input_hash = hashes[1],
                                           .state_root_before = state.store_before,
                                           .steps_max = kind == DSDN_WORK_WASM ? STEPS_MAX : 0,
                                           .cpu = 1,
                                           .memory_mb = 1,
                                           .deadline = chain.time_ms + 60000,
                                           .max_fee = {0, 9 * TOKEN},
                                           .replicas = replicas};
    gives(OK, chain_event(&chain, CAROL, dsdn_EVENT_workload_submitted, &e));
    int node = person_of_node(
        &chain,
        dsdn_work_planned(chain_state(&chain), dsdn_workload_find(chain_state(&chain), key), chain.time_ms));
    struct dsdn_ev_workload_assigned assigned = {key, key_bytes(&chain, node), chain.time_ms + 50000};
    gives(OK, chain_event(&chain, AUTHORITY, dsdn_EVENT_workload_assigned, &assigned));
    chain.time_ms += 1000;
    return node;
}

/* What a node says about a run. */
struct said {
    uint8_t output[32], input[32], store[32], trace[32];
    struct dsdn_ev_execution_committed e;
};

static inline void said_true(struct said *s, struct run *r)
{
    struct dsdn_wasm_extent output = {0}, nothing = {0};
    run_to(r, UINT64_MAX);
    *s = (struct said){.e = {.workload = key, .instructions = r->m->image.step}};
    s->e.input_hash = s->input, s->e.output_hash = s->output, s->e.trace_root = s->trace;
    s->e.state_root_before = s->e.state_root_after = s->store;
    memcpy(s->store, r->m->image.store_before, 32);
    dsdn_wasm_bytes_hash(&nothing, s->input);
    dsdn_wasm_output_hash(r->m->image.status, r->m->image.code, &output, s->output);
}

/* The end that follows from it, and the trace up to there. */
static inline void said_finish(struct said *s, struct run *r)
{
    uint8_t roots[2][32];
    struct dsdn_wasm_extent trace = {.len = sizeof roots};
    dsdn_wasm_end_hash(s->e.instructions, s->e.output_bytes, s->e.output_hash, s->e.state_root_after,
                       roots[1]);
    run_rewind(r);
    machine_root(r->m, roots[0]);
    memcpy(r->end_root, roots[1], 32);
    r->end = s->e.instructions;
    dsdn_wasm_area_root(roots[0], sizeof roots, trace.root);
    dsdn_wasm_trace_hash(&trace, s->trace);
}

static inline uint32_t use(int node)
{
    struct dsdn_ev_usage_proof_submitted u = {.workload = key,
                                              .period_start = work()->assigned_ms,
                                              .period_end = work()->done_ms,
                                              .cycles = execution()->instructions};
    gives(OK, chain_event(&chain, node, dsdn_EVENT_usage_proof_submitted, &u));
    uint32_t row = receipt_of(&chain, node, DSDN_RECEIPT_OPEN);
    receipt_sign(&chain, row);
    return row;
}

#endif
