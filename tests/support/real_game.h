/* real_game.h: a workload that the real interpreter runs, its result in the log, and the moves of a game about it.  The test
 * sets `module`, and `input` if there is one.  Static functions only. */
#ifndef DSDN_TESTS_REAL_GAME_H
#define DSDN_TESTS_REAL_GAME_H

#include "tests/support/rent_util.h"

#include "log/io.h"
#include "log/kind.h"
#include "roles/duties/game.h"
#include "roles/game/queries.h"
#include "roles/work/queries.h"
#include "sinks/wasm/machine.h"
#include "products/compute/workload/workload.h"

enum { STEPS_MAX = 1000000, TURN_MS = 60000, BOND = 10, STAKE = 500 };

static struct chain chain;
static struct dsdn_error error;
static struct dsdn_view module, input;
static uint64_t faulty_address; /* of the byte of memory that a faulty machine changes */
static const uint8_t zero[32], name[32] = {1};
static uint8_t key[32];

/* ---- runs ---- */

/* A run that reports false states from step `lie` on.  If `fault` is not 0, that step also changes a byte of memory, and all
 * later states follow correctly from the changed one. */
struct run {
    struct dsdn_workload w;
    uint64_t at, lie, fault;
};

static inline void go(struct dsdn_wasm_run *run, uint64_t step, uint64_t fault)
{
    struct dsdn_wasm_image now;
    dsdn_wasm_look(run, &now);
    if (now.step < fault && step >= fault) {
        uint8_t *memory = now.bytes[DSDN_WASM_MEMORY];
        assert_int_equal(dsdn_wasm_go(run, fault, &error), 0);
        memory[faulty_address] ^= 1;
        wasm_marks(memory)[faulty_address / DSDN_WASM_PAGE] = 1;
    }
    assert_int_equal(dsdn_wasm_go(run, step, &error), 0);
}

static inline void run_again(struct run *r)
{
    struct dsdn_workload_ids ids;
    dsdn_workload_end(&r->w);
    r->w = (struct dsdn_workload){.module = module, .input = input, .steps_max = STEPS_MAX};
    r->at = 0;
    assert_int_equal(dsdn_workload_load(&r->w, &ids, &error), 0);
    assert_int_equal(dsdn_workload_begin(&r->w, false, &error), 0);
}

static inline bool run_root(void *self, uint64_t step, uint8_t root[32])
{
    struct run *r = self;
    if (!r->w.run || step < r->at) run_again(r);
    r->at = step;
    go(r->w.run, step, r->fault);
    assert_int_equal(dsdn_wasm_state_now(r->w.run, root, &error), 0);
    if (step >= r->lie) root[0] ^= 1;
    return true;
}

static inline uint32_t run_witness(void *self, uint64_t step, uint8_t out[DSDN_WASM_WITNESS_MAX])
{
    struct run *r = self;
    struct dsdn_wasm_image now;
    uint8_t root[32];
    run_root(r, step, root);
    dsdn_wasm_look(r->w.run, &now);
    return dsdn_wasm_witness(&now, dsdn_wasm_run_node, r->w.run, out);
}

/* ---- a result ---- */

static inline void open_network_of(uint8_t version)
{
    struct file f;
    rent_open(&chain, (struct chain_options){.version = version,
                                             .parameters = {{"challenge_ms", 86400000},
                                                            {"claim_ms", 1000000000},
                                                            {"receipt_min", 0},
                                                            {"row_fee", 0},
                                                            {"storage_price", 0},
                                                            {"turn_ms", TURN_MS}}});
    rent_workers(&chain);
    chain_set(&chain, "challenge_max_ms", 86400000);
    chain_set(&chain, "challenge_bond", BOND * TOKEN);
    chain_set(&chain, "liveness_timeout_ms", 1ll << 40);
    file_make(&f, BOB, 1);
    gives(OK, file_declare(&chain, &f, 3));
}

static inline void open_network(void)
{
    open_network_of(0);
}

/* CAROL has it computed, by a node that says what came out of its machine; `fault` as in struct run.  Returns the node. */
static inline int commit_result(uint64_t fault, uint64_t *steps)
{
    struct dsdn_workload w = {.module = module, .input = input, .steps_max = STEPS_MAX};
    struct dsdn_workload_ids ids;
    struct dsdn_answer answer;
    struct dsdn_view store;
    struct dsdn_wasm_commitment c;
    const uint8_t *roots;
    uint32_t cnt;
    assert_int_equal(dsdn_workload_load(&w, &ids, &error), 0);
    assert_int_equal(dsdn_workload_begin(&w, true, &error), 0);
    go(w.run, UINT64_MAX, fault);
    assert_int_equal(dsdn_workload_run(&w, &answer, &store, &error), 0);
    assert_int_equal(dsdn_wasm_commit(w.run, &c, &roots, &cnt, &error), 0);
    dsdn_workload_end(&w);
    uint8_t object[32];
    struct file f;
    file_make(&f, BOB, 1);
    dsdn_object_key(key_bytes(&chain, BOB), f.id, object);
    dsdn_work_key(key_bytes(&chain, CAROL), name, key);
    struct dsdn_ev_workload_submitted order = {.workload = name,
                                               .kind = DSDN_WORK_WASM,
                                               .module = object,
                                               .input = zero,
                                               .store = zero,
                                               .program = ids.program,
                                               .input_hash = ids.input_hash,
                                               .state_root_before = ids.state_root,
                                               .steps_max = STEPS_MAX,
                                               .cpu = 1,
                                               .memory_mb = 1,
                                               .deadline = chain.time_ms + 60000,
                                               .max_fee = {0, TOKEN}};
    gives(OK, chain_event(&chain, CAROL, dsdn_EVENT_workload_submitted, &order));
    const struct dsdn_state *s = chain_state(&chain);
    int node = person_of_node(&chain, dsdn_work_planned(s, dsdn_workload_find(s, key), chain.time_ms));
    struct dsdn_ev_workload_assigned assigned = {key, key_bytes(&chain, node), chain.time_ms + 50000};
    gives(OK, chain_event(&chain, AUTHORITY, dsdn_EVENT_workload_assigned, &assigned));
    gives(OK, chain_deposit(&chain, ALICE, key_bytes(&chain, node), 1, STAKE * TOKEN));
    struct dsdn_ev_execution_committed said = {.workload = key,
                                               .input_hash = c.input_hash,
                                               .output_hash = c.output_hash,
                                               .state_root_before = c.store_before,
                                               .state_root_after = c.store_after,
                                               .trace_root = c.trace_root,
                                               .output_bytes = c.output_bytes,
                                               .instructions = c.steps};
    gives(OK, chain_event(&chain, node, dsdn_EVENT_execution_committed, &said));
    *steps = c.steps;
    return node;
}

/* ---- an accusation ---- */

static struct dsdn_game_word word;
static uint8_t last_roots[DSDN_GAME_ROOTS_MAX][32];
static struct dsdn_list last; /* what the node listed last */
static uint32_t carried_out; /* games that came down to one step, which the log carried out */

static inline void say(int by)
{
    union {
        union dsdn_decoded any;
        struct dsdn_ev_bisection_move move;
    } e;
    assert_int_equal(
        dsdn_event_decode(&dsdn_event_table.events[word.event], 1, word.payload, word.len, &e, NULL), 0);
    if (word.event == dsdn_EVENT_bisection_move && !e.move.pick) {
        memcpy(last_roots, e.move.roots.items, e.move.roots.len);
        last = (struct dsdn_list){last_roots[0], e.move.roots.count, e.move.roots.len};
    }
    carried_out += word.event == dsdn_EVENT_bisection_step_proof;
    gives(OK, chain_event(&chain, by, word.event, &e));
}

#endif
