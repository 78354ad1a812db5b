/* An honest node is accused at random, again and again, and wins each time: a real run of the interpreter,
 * the duties of both sides (roles/duties/game.h) and the real judge, in virtual time.
 *
 *     DSDN_ACCUSATIONS=1000 test_accused    more of them */
#include "tests/support/rent_util.h"

#include "log/io.h"
#include "log/kind.h"
#include "roles/duties/game.h"
#include "roles/game/queries.h"
#include "roles/work/queries.h"
#include "sinks/exec/workload.h"

enum {
    STEPS_MAX = 1000000,
    TURN_MS = 60000,
    BOND = 10,
    STAKE = 500,
    EACH_RESULT = 25 /* accusations */,
    TURNS = 9
};

static struct chain chain;
static struct dsdn_error error;
static struct dsdn_view module;
static const uint8_t zero[32], name[32] = {1};
static uint8_t key[32];

/* ---- runs ---- */

/* Somebody's run.  From step `lie` on he says other states than he had. */
struct run {
    struct dsdn_workload w;
    uint64_t at, lie;
};

static void run_again(struct run *r)
{
    struct dsdn_workload_ids ids;
    dsdn_workload_end(&r->w);
    r->w = (struct dsdn_workload){.module = module, .steps_max = STEPS_MAX};
    r->at = 0;
    assert_int_equal(dsdn_workload_load(&r->w, &ids, &error), 0);
    assert_int_equal(dsdn_workload_begin(&r->w, false, &error), 0);
}

static bool run_root(void *self, uint64_t step, uint8_t root[32])
{
    struct run *r = self;
    if (!r->w.run || step < r->at) run_again(r);
    r->at = step;
    assert_int_equal(dsdn_wasm_go(r->w.run, step, &error), 0);
    assert_int_equal(dsdn_wasm_state_now(r->w.run, root, &error), 0);
    if (step >= r->lie) root[0] ^= 1;
    return true;
}

static uint32_t run_witness(void *self, uint64_t step, uint8_t out[DSDN_WASM_WITNESS_MAX])
{
    struct run *r = self;
    struct dsdn_wasm_image now;
    uint8_t root[32];
    run_root(r, step, root);
    dsdn_wasm_look(r->w.run, &now);
    return dsdn_wasm_witness(&now, dsdn_wasm_run_node, r->w.run, out);
}

/* ---- a result ---- */

static void open_network(void)
{
    struct file f;
    rent_open(&chain, (struct chain_options){.parameters = {{"challenge_ms", 86400000},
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

/* CAROL has it computed, by a node that says what came out.  Returns the node. */
static int honest_result(uint64_t *steps)
{
    struct dsdn_workload w = {.module = module, .steps_max = STEPS_MAX};
    struct dsdn_workload_ids ids;
    struct dsdn_answer answer;
    struct dsdn_view store;
    struct dsdn_wasm_commitment c;
    const uint8_t *roots;
    uint32_t cnt;
    assert_int_equal(dsdn_workload_load(&w, &ids, &error), 0);
    assert_int_equal(dsdn_workload_begin(&w, true, &error), 0);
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

static void say(int by)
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

/* He doubts any part, whatever his own run says. */
static bool pick_any(uint32_t row, uint64_t *random)
{
    const struct dsdn_row_game *g = dsdn_game_at(chain_state(&chain), row);
    if (dsdn_game_stage(chain_state(&chain), g) != DSDN_GAME_PICK) return false;
    uint8_t game[32];
    memcpy(game, g->game, 32);
    struct dsdn_ev_bisection_move e = {.game = game,
                                       .lo = g->lo,
                                       .pick = (uint16_t)(1 + test_random(random) % (last.count - 1)),
                                       .roots = last};
    gives(OK, chain_event(&chain, DAVE, dsdn_EVENT_bisection_move, &e));
    return true;
}

/* The accuser's run is false from some step on, or he picks blindly, or he falls silent at one of his turns.
 */
static void accuse(int node, uint64_t steps, uint64_t *random, uint32_t number)
{
    struct run honest = {.lie = UINT64_MAX}, other = {.lie = 1 + test_random(random) % steps};
    const struct dsdn_game_run runs[] = {{&honest, run_root, run_witness}, {&other, run_root, run_witness}};
    const bool blind = test_random(random) % 2;
    const uint64_t silent = test_random(random) % 8; /* more turns than he has: he goes to the end */
    struct dsdn_state *s = chain_state(&chain);
    uint8_t id[32] = {0}, game[32];
    dsdn_store32(id, number);
    struct dsdn_ev_challenge_opened e = {
        .challenge = id, .workload = key, .kind = 1, .bond = {0, BOND * TOKEN}};
    uint64_t alice = chain_balance(&chain, ALICE), dave = chain_balance(&chain, DAVE);
    gives(OK, chain_event(&chain, DAVE, dsdn_EVENT_challenge_opened, &e));
    dsdn_game_key(key_bytes(&chain, DAVE), id, game);
    uint32_t row = dsdn_game_find(s, game), turns = 0, taken = 0;
    while (dsdn_game_find(s, game) != DSDN_NO_ROW) {
        assert_true(turns++ <= TURNS);
        if (dsdn_game_defend(s, row, key_bytes(&chain, node), &runs[0], &word) == DSDN_GAME_SAYS) {
            say(node);
            continue;
        }
        bool speaks = taken++ < silent;
        if (speaks && blind && pick_any(row, random)) continue;
        if (speaks && !blind && dsdn_game_accuse(s, row, &last, &runs[1], &word) == DSDN_GAME_SAYS)
            say(DAVE);
        else
            chain_at(&chain, dsdn_game_at(s, row)->due_ms);
    }
    dsdn_workload_end(&honest.w);
    dsdn_workload_end(&other.w);
    /* The result stands, and the accuser has paid its operator for the trouble. */
    assert_int_not_equal(dsdn_execution_find(s, key), DSDN_NO_ROW);
    assert_true(chain_balance(&chain, DAVE) < dave);
    assert_int_equal(chain_balance(&chain, ALICE) - alice, dave - chain_balance(&chain, DAVE));
    assert_int_equal(chain_node_at(&chain, key_bytes(&chain, node))->status, DSDN_NODE_ACTIVE);
    assert_int_equal(dsdn_stake_of(s, key_bytes(&chain, node), key_bytes(&chain, ALICE), 1), STAKE * TOKEN);
}

static void an_honest_node_always_wins(void **unused)
{
    (void)unused;
    const char *wanted = getenv("DSDN_ACCUSATIONS");
    uint32_t cnt = wanted ? (uint32_t)strtoul(wanted, NULL, 10) : 50;
    uint64_t random = 11, steps;
    for (uint32_t i = 0; i < cnt;) {
        open_network();
        int node = honest_result(&steps);
        do accuse(node, steps, &random, i++);
        while (i < cnt && i % EACH_RESULT);
        chain_close(&chain);
    }
    assert_in_range(carried_out, cnt / 5, cnt - cnt / 5); /* of both kinds there are many */
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(an_honest_node_always_wins)};
    uint8_t *bytes;
    if (dsdn_io_read_file(&dsdn_io_system, DSDN_WASM_FILES "/fibonacci.wasm", 1 << 20, &bytes, &module.len,
                          NULL))
        return 1;
    module.bytes = bytes;
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    free(bytes);
    return failed;
}
