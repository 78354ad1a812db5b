/* A system call can be disputed like any other code: a node changes what a program prints, in one step inside the adapter's
 * fd_write, and loses the game at exactly that step. */
#include "tests/support/real_game.h"

#include "products/compute/wasi/envelope.h"
#include "products/compute/wasi/link.h"
#include "tests/support/wat.h"

enum { TEXT_AT = 16, DIGIT = 4 };

static struct dsdn_wasi_linked linked;

static void prepare(uint8_t **envelope)
{
    struct dsdn_view program =
        wat(WASI_IMPORT("fd_write", "(param i32 i32 i32 i32) (result i32)") WASI_IMPORT("proc_exit", "(param i32)")
            "(memory 1) (data (i32.const 0) \"\\10\\00\\00\\00\\06\") (data (i32.const %u) \"pay 2\\n\")"
            "(func (export \"_start\")"
            "  (call $proc_exit (call $fd_write (i32.const 1) (i32.const 0) (i32.const 1) (i32.const 8))))", TEXT_AT);
    assert_int_equal(dsdn_wasi_link(program, 0, &linked, &error), 0);
    assert_int_equal(dsdn_wasi_envelope(&(struct dsdn_wasi_call){0}, envelope, &input.len, &error), 0);
    input.bytes = *envelope;
    module = (struct dsdn_view){linked.module, linked.len};
    faulty_address = DSDN_WASI_RESERVE_DEFAULT + TEXT_AT + DIGIT;
}

/* The second step that fd_write itself takes. */
static uint64_t step_in_fd_write(void)
{
    struct run r = {0};
    run_again(&r);
    for (uint64_t step = 1; step < STEPS_MAX; step++) {
        go(r.w.run, step, 0);
        const char *function = dsdn_wasi_function_name(&linked, dsdn_wasm_function_now(r.w.run));
        if (!function || strcmp(function, "fd_write") != 0) continue;
        dsdn_workload_end(&r.w);
        return step + 2;
    }
    fail_msg("fd_write is never called");
    return 0;
}

static void expect_output(struct run *r, const char *text)
{
    uint8_t root[32];
    struct dsdn_wasm_image end;
    run_root(r, STEPS_MAX, root);
    dsdn_wasm_look(r->w.run, &end);
    assert_int_equal(end.status, DSDN_WASM_RETURNED);
    assert_int_equal(end.len[DSDN_WASM_OUTPUT], strlen(text));
    assert_memory_equal(end.bytes[DSDN_WASM_OUTPUT], text, strlen(text));
}

/* Returns the last step on which both sides agreed. */
static uint64_t play(int node, struct run *liar, struct run *watcher)
{
    const struct dsdn_game_run runs[] = {{liar, run_root, run_witness}, {watcher, run_root, run_witness}};
    struct dsdn_state *s = chain_state(&chain);
    uint8_t game[32];
    uint64_t agreed = 0;
    struct dsdn_ev_challenge_opened e = {.challenge = name, .workload = key, .kind = 1, .bond = {0, BOND * TOKEN}};
    gives(OK, chain_event(&chain, DAVE, dsdn_EVENT_challenge_opened, &e));
    dsdn_game_key(key_bytes(&chain, DAVE), name, game);
    for (uint32_t row; (row = dsdn_game_find(s, game)) != DSDN_NO_ROW;) {
        agreed = dsdn_game_at(s, row)->lo;
        if (dsdn_game_defend(s, row, key_bytes(&chain, node), &runs[0], &word) == DSDN_GAME_SAYS) {
            say(node);
        } else { /* nobody loses by being late */
            assert_int_equal(dsdn_game_accuse(s, row, &last, &runs[1], &word), DSDN_GAME_SAYS);
            say(DAVE);
        }
    }
    return agreed;
}

static void a_lie_inside_fd_write_loses(void **unused)
{
    (void)unused;
    uint8_t *envelope;
    uint64_t steps;
    prepare(&envelope);
    struct run liar = {.lie = UINT64_MAX, .fault = step_in_fd_write()}, watcher = {.lie = UINT64_MAX};
    expect_output(&watcher, "pay 2\n");
    expect_output(&liar, "pay 3\n");

    open_network();
    int node = commit_result(liar.fault, &steps);
    uint64_t before = chain_balance(&chain, DAVE);
    assert_int_equal(play(node, &liar, &watcher), liar.fault - 1);
    assert_int_equal(carried_out, 1); /* the judge executed that step */
    const struct dsdn_state *s = chain_state(&chain);
    assert_int_equal(dsdn_execution_find(s, key), DSDN_NO_ROW);
    assert_true(dsdn_stake_of(s, key_bytes(&chain, node), key_bytes(&chain, ALICE), 1) < STAKE * TOKEN);
    assert_true(chain_balance(&chain, DAVE) > before);

    chain_close(&chain);
    dsdn_workload_end(&liar.w);
    dsdn_workload_end(&watcher.w);
    dsdn_wasi_linked_free(&linked);
    free(envelope);
}

static const struct dsdn_ev_bisection_step_proof *last_step(int node, struct run *liar, struct run *watcher, const uint8_t game[32])
{
    static struct dsdn_ev_bisection_step_proof proof;
    static uint8_t witness[DSDN_WASM_WITNESS_MAX];
    const struct dsdn_game_run runs[] = {{liar, run_root, run_witness}, {watcher, run_root, run_witness}};
    const struct dsdn_state *s = chain_state(&chain);
    for (;;) {
        uint32_t row = dsdn_game_find(s, game);
        bool defends = dsdn_game_defend(s, row, key_bytes(&chain, node), &runs[0], &word) == DSDN_GAME_SAYS;
        if (!defends) assert_int_equal(dsdn_game_accuse(s, row, &last, &runs[1], &word), DSDN_GAME_SAYS);
        uint64_t step = dsdn_game_at(s, row)->lo;
        if (word.event == dsdn_EVENT_bisection_step_proof) {
            proof = (struct dsdn_ev_bisection_step_proof){game, step, {witness, run_witness(watcher, step, witness)}};
            return &proof;
        }
        say(defends ? node : DAVE);
    }
}

static void a_lie_above_64_mib_loses_from_protocol_6_on(void **unused)
{
    (void)unused;
    faulty_address = 200u << 20;
    input = (struct dsdn_view){NULL, 0};
    module = wat("(import \"dsdn\" \"large_memory\" (func (result i32))) (memory 1)"
                 "(func (export \"dsdn_run\") (result i32) (drop (memory.grow (i32.const 4095)))"
                 "  (drop (i32.const 1)) (drop (i32.const 2)) (drop (i32.const 3)) (i32.load (i32.const %u)))",
                 (unsigned)faulty_address);
    for (uint8_t version = 5; version <= 6; version++) {
        struct run liar = {.lie = UINT64_MAX, .fault = 9}, watcher = {.lie = UINT64_MAX};
        uint8_t game[32];
        uint64_t steps;
        open_network_of(version);
        int node = commit_result(liar.fault, &steps);
        struct dsdn_ev_challenge_opened e = {.challenge = name, .workload = key, .kind = 1, .bond = {0, BOND * TOKEN}};
        gives(OK, chain_event(&chain, DAVE, dsdn_EVENT_challenge_opened, &e));
        dsdn_game_key(key_bytes(&chain, DAVE), name, game);
        dsdn_outcome outcome = chain_event(&chain, DAVE, dsdn_EVENT_bisection_step_proof, last_step(node, &liar, &watcher, game));
        const struct dsdn_state *s = chain_state(&chain);
        assert_int_equal(outcome, version == 6 ? DSDN_RESULT(OK) : DSDN_UNMET(WITNESS));
        assert_int_equal(dsdn_execution_find(s, key) == DSDN_NO_ROW, version == 6);
        assert_int_equal(dsdn_stake_of(s, key_bytes(&chain, node), key_bytes(&chain, ALICE), 1) < STAKE * TOKEN, version == 6);
        chain_close(&chain);
        dsdn_workload_end(&liar.w);
        dsdn_workload_end(&watcher.w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_lie_inside_fd_write_loses), cmocka_unit_test(a_lie_above_64_mib_loses_from_protocol_6_on)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
