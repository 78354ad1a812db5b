/* Redundant execution and disputes under protocol 3.0.0 (docs/rules/work.md). */
#include "tests/support/dispute_util.h"

static struct run truth, other;

static int setup(void **unused)
{
    (void)unused;
    truth = run_new(60), other = run_new(60);
    open_disputes();
    return 0;
}

static int teardown(void **unused)
{
    (void)unused;
    chain_close(&chain);
    machine_free(truth.m), machine_free(other.m);
    return 0;
}

static void sealed_by(int node, const struct said *s, uint8_t result[32])
{
    const struct dsdn_work_found found = {s->e.output_hash, s->e.state_root_after, s->e.trace_root, s->e.output_bytes,
                                          s->e.instructions};
    dsdn_work_seal(key_bytes(&chain, node), key, &found, result);
}

/* `node` posts the seal that `maker` would. */
static dsdn_outcome post_seal(int node, int maker, const struct said *s)
{
    uint8_t result[32];
    sealed_by(maker, s, result);
    return chain_event(&chain, node, dsdn_EVENT_redundant_result_posted, &(struct dsdn_ev_redundant_result_posted){key, result, 0});
}

static dsdn_outcome give_up(int node)
{
    return chain_event(&chain, node, dsdn_EVENT_workload_failed, &(struct dsdn_ev_workload_failed){key, 1});
}

static uint32_t crew_now(uint32_t workers[3])
{
    return dsdn_work_crew(chain_state(&chain), work(), chain.time_ms, workers);
}

/* Assigns `key`, and writes its nodes by seat. */
static void assign_crew(int nodes[3])
{
    nodes[0] = assign();
    nodes[1] = person_of(work()->awaited1);
    nodes[2] = dsdn_zero32(work()->awaited2) ? -1 : person_of(work()->awaited2);
}

static void result_of(struct said *s, struct run *r, bool lies)
{
    said_true(s, r);
    s->output[0] ^= lies;
    said_finish(s, r);
    if (work()->kind != DSDN_WORK_WASM) memset(s->trace, 0, 32);
}

static void nobody_is_busy(void)
{
    for (int node = NODE_0; node < NODE_0 + NODES; node++)
        assert_int_equal(worker_of(node)->busy + worker_of(node)->games + worker_of(node)->pledges, 0);
}

/* ---- the draw ---- */

/* For one workload, the nodes' salts give each of the six ordered pairs equally often, whatever their keys and load. */
static void no_node_key_has_an_advantage(void **unused)
{
    (void)unused;
    uint32_t pairs[NODES][NODES] = {{0}}, workers[3];
    submit(&truth, 1, DSDN_WORK_WASM, 2, 0);
    dsdn_worker_edit(chain_state(&chain), 0)->busy = 1000;
    for (uint32_t i = 0; i < 600; i++) {
        for (uint32_t node = 0; node < NODES; node++) made_key(NODES * i + node, dsdn_node_edit(chain_state(&chain), node)->salt);
        assert_int_equal(crew_now(workers), 2);
        pairs[workers[0]][workers[1]]++;
    }
    for (int a = 0; a < NODES; a++)
        for (int b = 0; b < NODES; b++) assert_in_range(pairs[a][b], a == b ? 0 : 70, a == b ? 0 : 130);
}

static void a_worker_that_joins_later_is_not_drawn(void **unused)
{
    (void)unused;
    uint32_t workers[3];
    struct dsdn_ev_worker_declared off = {.node_id = key_bytes(&chain, NODE_0)}, on = rent_worker(&chain, NODE_0);
    gives(OK, chain_event(&chain, NODE_0, dsdn_EVENT_worker_declared, &off));
    submit(&truth, 1, DSDN_WORK_WASM, 3, 1);
    chain_at(&chain, chain.time_ms + 1);
    gives(OK, chain_event(&chain, NODE_0, dsdn_EVENT_worker_declared, &on));
    assert_int_equal(crew_now(workers), 0);
    work()->consensus = 0;
    assert_int_equal(crew_now(workers), 2);
    submit(&truth, 2, DSDN_WORK_WASM, 3, 1);
    assert_int_equal(crew_now(workers), 3);
    dsdn_node_edit(chain_state(&chain), 0)->unplaced = 2; /* it has no salt yet */
    assert_int_equal(crew_now(workers), 0);
}

/* Otherwise an operator could exclude all honest partners by sending them tokens. */
static void only_a_signed_relation_excludes(void **unused)
{
    (void)unused;
    uint32_t workers[3];
    const uint8_t *a = key_bytes(&chain, OPERATOR_0), *b = key_bytes(&chain, OPERATOR_0 + 1);
    struct dsdn_ev_wallet_affinity_declared e = {.a = a, .b = b, .kind = 2, .evidence = zero};
    gives(OK, chain_transfer(&chain, BOB, a, 100 * TOKEN));
    gives(OK, chain_transfer(&chain, OPERATOR_0, b, 100 * TOKEN));
    gives(OK, chain_event(&chain, OPERATOR_0, dsdn_EVENT_wallet_affinity_declared, &e));
    submit(&truth, 1, DSDN_WORK_WASM, 3, 0);
    assert_int_equal(crew_now(workers), 3);
    dsdn_affinity_edit(chain_state(&chain), 0)->kinds |= DSDN_AFFINE_SAME_OWNER;
    assert_int_equal(crew_now(workers), 2);
    memcpy(dsdn_node_edit(chain_state(&chain), 2)->operator, key_bytes(&chain, CAROL), 32);
    assert_int_equal(crew_now(workers), 0);
}

/* ---- an attempt ---- */

static void a_copied_seal_agrees_with_nothing(void **unused)
{
    (void)unused;
    struct said s;
    int nodes[3];
    submit(&truth, 1, DSDN_WORK_VM, 3, 0);
    assign_crew(nodes);
    result_of(&s, &truth, false);
    gives(OK, post_seal(nodes[1], nodes[2], &s));
    gives(NO(RESULTS_MISSING), commit(nodes[0], &s));
    gives(OK, post_seal(nodes[2], nodes[2], &s));
    gives(OK, commit(nodes[0], &s));
    assert_int_equal(execution()->agreeing, 4);
    /* Nobody can judge a Linux program, so those that agree are paid at once. */
    assert_int_equal(execution()->until_ms, 0);
    struct dsdn_ev_usage_proof_submitted u = {.workload = key, .period_start = work()->assigned_ms, .period_end = work()->done_ms};
    gives(OK, chain_event(&chain, nodes[0], dsdn_EVENT_usage_proof_submitted, &u));
    assert_int_equal(receipt_of(&chain, nodes[1], DSDN_RECEIPT_OPEN), DSDN_NO_ROW);
    uint32_t receipt = receipt_of(&chain, nodes[2], DSDN_RECEIPT_OPEN);
    receipt_sign(&chain, receipt);
    gives(OK, receipt_claim(&chain, nodes[2], receipt, NULL));
    assert_int_equal(dsdn_receipt_at(chain_state(&chain), receipt)->paid, WORK_MIN);
    assert_int_equal(chain_balance(&chain, CAROL), 1000 * TOKEN - 2 * WORK_MIN);
    nobody_is_busy();
}

static void a_silent_executor_is_replaced(void **unused)
{
    (void)unused;
    struct said s;
    int nodes[3], next[3];
    submit(&truth, 1, DSDN_WORK_WASM, 2, 0);
    assign_crew(nodes);
    result_of(&s, &truth, false);
    assert_int_equal(worker_of(nodes[1])->busy, 1);
    chain_at(&chain, work()->assigned_ms + 30 * MINUTE - 1);
    gives(NO(RESULTS_MISSING), commit(nodes[0], &s));
    chain_at(&chain, chain.time_ms + 1);
    assert_int_equal(work()->tries, 1);
    assert_int_equal(worker_of(nodes[0])->behind_ms, 0);
    nobody_is_busy();
    assign_crew(next);
    assert_true(next[0] != nodes[1] && next[1] != nodes[1]);
    gives(NO(NOT_PLANNED), post_seal(nodes[1], nodes[1], &s));
}

static void an_attempt_lasts_while_it_can_agree(void **unused)
{
    (void)unused;
    struct said s;
    int nodes[3];
    submit(&truth, 1, DSDN_WORK_WASM, 3, 0);
    assign_crew(nodes);
    gives(OK, give_up(nodes[1]));
    gives(DSDN_RESULT(NOT_AUTHORISED), give_up(nodes[1]));
    assert_int_equal(work()->state, DSDN_WORK_ASSIGNED);
    gives(OK, give_up(nodes[2]));
    assert_int_equal(work()->state, DSDN_WORK_QUEUED);
    nobody_is_busy();
    assert_int_equal(work()->demoted_len, 2 * 32);
    assign_crew(nodes);
    result_of(&s, &truth, false);
    gives(OK, post_seal(nodes[1], nodes[1], &s));
    chain_at(&chain, work()->assigned_ms + 30 * MINUTE);
    assert_false(dsdn_work_awaits(work(), NULL));
    gives(OK, commit(nodes[0], &s));
    assert_int_equal(work()->state, DSDN_WORK_DONE);
}

static void a_seal_needs_stake(void **unused)
{
    (void)unused;
    struct said s;
    int nodes[3];
    submit(&truth, 1, DSDN_WORK_WASM, 2, 0);
    assign_crew(nodes);
    result_of(&s, &truth, false);
    chain_set(&chain, "stake_min_reguler", STAKE + 1);
    gives(NO(STAKE_BELOW_MINIMUM), post_seal(nodes[1], nodes[1], &s));
}

/* The withdrawal is requested before the commitment says how long the result can be challenged. */
static void a_seal_holds_stake_until_challenges_end(void **unused)
{
    (void)unused;
    struct said s;
    int nodes[3];
    chain_set(&chain, "unbonding_ms", 1000);
    submit(&truth, 1, DSDN_WORK_WASM, 2, 0);
    assign_crew(nodes);
    result_of(&s, &truth, false);
    const int sealer = operator_of(nodes[1]);
    gives(OK, post_seal(nodes[1], nodes[1], &s));
    gives(OK, chain_withdraw(&chain, sealer, key_bytes(&chain, nodes[1]), STAKE));
    chain_at(&chain, work()->due_ms - MINUTE);
    gives(OK, commit(nodes[0], &s));
    chain_at(&chain, execution()->until_ms - 1);
    assert_int_equal(chain_balance(&chain, sealer), 0);
    chain_at(&chain, chain.time_ms + DAY);
    assert_int_equal(chain_balance(&chain, sealer), STAKE);
}

static void an_outage_moves_the_deadline(void **unused)
{
    (void)unused;
    struct said s;
    submit(&truth, 1, DSDN_WORK_WASM, 0, 0);
    int node = assign();
    chain_set(&chain, "clock_step_ms", 10 * MINUTE);
    chain_at(&chain, chain.time_ms + 5 * HOUR);
    result_of(&s, &truth, false);
    gives(OK, commit(node, &s));
    uint32_t receipt = use(node);
    gives(OK, receipt_claim(&chain, node, receipt, NULL));
    for (int i = 0; i < 5; i++) chain_at(&chain, chain.time_ms + 5 * HOUR);
    assert_int_not_equal(execution()->until_ms, 0);
    assert_int_equal(dsdn_receipt_at(chain_state(&chain), receipt)->state, DSDN_RECEIPT_CLAIMED);
    for (int i = 0; i < 2; i++) chain_at(&chain, chain.time_ms + 10 * MINUTE);
    assert_int_equal(execution()->until_ms, 0);
    assert_int_equal(dsdn_receipt_at(chain_state(&chain), receipt)->state, DSDN_RECEIPT_PAID);
}

/* ---- disputes ---- */

/* Three nodes agree on the result of `r`. */
static void all_agree(struct run *r, bool lies, int nodes[3])
{
    struct said s;
    submit(r, 1, DSDN_WORK_WASM, 3, 0);
    assign_crew(nodes);
    result_of(&s, r, lies);
    for (int i = 1; i < NODES; i++) gives(OK, post_seal(nodes[i], nodes[i], &s));
    gives(OK, commit(nodes[0], &s));
    use(nodes[0]);
}

static void every_agreeing_stake_answers(void **unused)
{
    (void)unused;
    int nodes[3];
    all_agree(&other, true, nodes);
    uint32_t first = challenge(1), second = challenge(2);
    for (int i = 0; i < NODES; i++) {
        assert_int_equal(stake_of(nodes[i]), STAKE);
        play(first, nodes[i], &other, &truth);
        assert_int_equal(stake_of(nodes[i]), STAKE / 10 * 9);
        assert_int_equal(chain_state(&chain)->tables[dsdn_TABLE_receipt].live_cnt, 0);
        assert_int_equal(dsdn_game_stage(chain_state(&chain), game_at(second)), DSDN_GAME_MOOT);
    }
    assert_null(execution());
    chain_at(&chain, game_at(second)->due_ms);
    assert_int_equal(chain_balance(&chain, DAVE), 1015 * TOKEN);
    assert_int_equal(chain_balance(&chain, CAROL), 1000 * TOKEN);
    nobody_is_busy();
}

/* The assigned node defends a true result badly on purpose, against an accomplice. */
static void no_node_can_lose_the_stake_of_another(void **unused)
{
    (void)unused;
    int nodes[3];
    all_agree(&truth, false, nodes);
    uint32_t row = challenge(1);
    other.lie = 100, other.end = truth.end;
    memcpy(other.end_root, truth.end_root, 32);
    struct run accomplice = run_new(60);
    accomplice.lie = truth.end;
    play(row, nodes[0], &other, &accomplice);
    assert_int_equal(stake_of(nodes[0]), STAKE / 10 * 9);
    assert_false(dsdn_game_defends(chain_state(&chain), game_at(row), key_bytes(&chain, nodes[0])));
    play(row, nodes[1], &truth, &accomplice);
    machine_free(accomplice.m);
    assert_null(game_at(row));
    assert_int_equal(stake_of(nodes[1]) + stake_of(nodes[2]), 2 * STAKE);
    assert_int_equal(chain_balance(&chain, operator_of(nodes[1])), 5 * TOKEN);
    nobody_is_busy();
}

static void stake_waits_for_its_turn(void **unused)
{
    (void)unused;
    int nodes[3];
    chain_set(&chain, "unbonding_ms", 1000);
    all_agree(&other, true, nodes);
    const int last = operator_of(nodes[2]);
    gives(OK, chain_withdraw(&chain, last, key_bytes(&chain, nodes[2]), STAKE));
    uint32_t row = challenge(1);
    while (game_at(row)) {
        assert_int_equal(chain_balance(&chain, last), 0);
        chain_at(&chain, game_at(row)->due_ms);
    }
    chain_at(&chain, chain.time_ms + HOUR);
    assert_int_equal(chain_balance(&chain, last), STAKE / 10 * 9);
}

/* Its result is void after the missed turn, but can still be challenged and refuted. */
static void a_missed_turn_shields_no_liar(void **unused)
{
    (void)unused;
    struct said s;
    submit(&other, 1, DSDN_WORK_WASM, 0, 0);
    int node = assign();
    result_of(&s, &other, true);
    gives(OK, commit(node, &s));
    chain_at(&chain, game_at(challenge(1))->due_ms);
    assert_int_equal(work()->state, DSDN_WORK_FAILED);
    play(challenge(2), node, &other, &truth);
    assert_int_equal(stake_of(node), STAKE / 10 * 9);
}

static void a_late_challenger_has_a_day_too(void **unused)
{
    (void)unused;
    struct said s;
    submit(&truth, 1, DSDN_WORK_WASM, 0, 0);
    int node = assign();
    result_of(&s, &truth, false);
    gives(OK, commit(node, &s));
    uint32_t row = challenge(1);
    play(row, node, &truth, &other);
    chain_at(&chain, game_at(row)->due_ms);
    chain_at(&chain, chain.time_ms + DAY - 1);
    assert_int_equal(dsdn_game_stage(chain_state(&chain), game_at(row)), DSDN_GAME_PICK);
    chain_at(&chain, chain.time_ms + 1);
    assert_int_equal(chain_balance(&chain, DAVE), 995 * TOKEN);
    assert_int_equal(work()->state, DSDN_WORK_DONE);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(no_node_key_has_an_advantage),
        TEST(a_worker_that_joins_later_is_not_drawn),
        TEST(only_a_signed_relation_excludes),
        TEST(a_copied_seal_agrees_with_nothing),
        TEST(a_silent_executor_is_replaced),
        TEST(an_attempt_lasts_while_it_can_agree),
        TEST(a_seal_needs_stake),
        TEST(a_seal_holds_stake_until_challenges_end),
        TEST(an_outage_moves_the_deadline),
        TEST(every_agreeing_stake_answers),
        TEST(no_node_can_lose_the_stake_of_another),
        TEST(stake_waits_for_its_turn),
        TEST(a_missed_turn_shields_no_liar),
        TEST(a_late_challenger_has_a_day_too),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
