/* An honest node is accused at random, again and again, and wins each time: a real run of the interpreter,
 * the duties of both sides (roles/duties/game.h) and the real judge, in virtual time.
 *
 *     DSDN_ACCUSATIONS=1000 test_accused    more of them */
#include "tests/support/real_game.h"

enum { EACH_RESULT = 25 /* accusations */, TURNS = 9 };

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
        int node = commit_result(0, &steps);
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
