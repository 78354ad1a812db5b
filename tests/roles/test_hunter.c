/* A challenger who computes nothing and challenges the results of every node that goes offline (docs/rules/game.md).
 * The nodes are honest and answer by roles/duties/game.h when they are there.  Gas is free here, which favours the hunter. */
#include "tests/support/dispute_util.h"

enum { WEEKS = 52, RESULTS = 3, LIVENESS = 1 };

struct hunt {
    int node[RESULTS];
    uint32_t game[RESULTS];
};

/* The nodes compute some workloads and go offline, and DAVE challenges them all. */
static struct hunt hunt(struct run *truth, uint32_t week)
{
    struct hunt h;
    for (int node = NODE_0; node < NODE_0 + NODES; node++) heartbeat(node);
    for (uint32_t i = 0; i < RESULTS; i++) {
        struct said s;
        submit(truth, week * RESULTS + i, DSDN_WORK_WASM, 0, 0);
        h.node[i] = assign();
        said_true(&s, truth);
        said_finish(&s, truth);
        gives(OK, commit(h.node[i], &s));
        h.game[i] = challenge(week * RESULTS + i);
    }
    return h;
}

static void pass(uint32_t hours)
{
    while (hours--) chain_at(&chain, chain.time_ms + HOUR);
}

static void a_year_of_hunting_costs_the_hunter_and_no_stake(void **unused)
{
    (void)unused;
    struct run truth = run_new(10), invented = run_new(10);
    uint64_t random = 25, awarded = 0;
    open_disputes();
    gives(OK, chain_transfer(&chain, BOB, key_bytes(&chain, DAVE), 400 * TOKEN));
    const uint64_t before = chain_balance(&chain, DAVE), begun_ms = chain.time_ms;
    for (uint32_t week = 0; week < WEEKS; week++) {
        const struct hunt h = hunt(&truth, week);
        pass(week ? 1 + (uint32_t)(test_random(&random) % 23) : 23);
        gives(NO(EVIDENCE_NOT_PROVEN), chain_slash(&chain, DAVE, key_bytes(&chain, h.node[0]), LIVENESS, NULL, 0));
        /* When the nodes are back, he either invents a run or walks away. */
        invented.lie = week % 2 ? 1 + test_random(&random) % 50 : UINT64_MAX;
        for (int i = 0; i < RESULTS; i++) play(h.game[i], h.node[i], &truth, &invented);
        pass(1);
        chain_at(&chain, begun_ms + (week + 1) * 7ull * DAY);
        assert_int_equal(chain_state(&chain)->tables[dsdn_TABLE_game].live_cnt, 0);
    }
    for (int node = NODE_0; node < NODE_0 + NODES; node++) {
        assert_int_equal(stake_of(node), STAKE);
        assert_int_equal(chain_node_at(&chain, key_bytes(&chain, node))->fault1_ms, 0);
        awarded += chain_balance(&chain, operator_of(node));
    }
    assert_int_equal(before - chain_balance(&chain, DAVE), WEEKS * RESULTS * 5 * TOKEN);
    assert_int_equal(awarded, WEEKS * RESULTS * 5 * TOKEN);
    chain_close(&chain);
    machine_free(truth.m), machine_free(invented.m);
}

/* Whichever slash comes first, the absence costs one fault and about a tenth of the stake, and the hunter gets none of it. */
static void a_node_that_never_returns_pays_once(void **unused)
{
    (void)unused;
    for (int liveness_first = 0; liveness_first <= 1; liveness_first++) {
        struct run truth = run_new(10);
        open_disputes();
        for (int node = NODE_0 + 1; node < NODE_0 + NODES; node++)
            gives(OK, chain_event(&chain, node, dsdn_EVENT_worker_declared,
                                  &(struct dsdn_ev_worker_declared){.node_id = key_bytes(&chain, node)}));
        const uint8_t *id = key_bytes(&chain, hunt(&truth, 0).node[0]);
        pass(24);
        assert_int_equal(stake_of(NODE_0), STAKE);
        if (liveness_first) gives(OK, chain_slash(&chain, DAVE, id, LIVENESS, NULL, 0));
        pass(4);
        gives(NO(NODE_STATUS), chain_slash(&chain, DAVE, id, LIVENESS, NULL, 0));
        assert_int_equal(chain_state(&chain)->tables[dsdn_TABLE_game].live_cnt, 0);
        assert_int_equal(stake_of(NODE_0), liveness_first ? STAKE / 1000 * 995 / 1000 * 905 : STAKE / 10 * 9);
        assert_int_not_equal(chain_node_at(&chain, id)->fault1_ms, 0);
        assert_int_equal(chain_node_at(&chain, id)->fault2_ms, 0);
        assert_int_equal(chain_balance(&chain, DAVE), 1000 * TOKEN);
        assert_int_equal(chain_balance(&chain, CAROL), 1000 * TOKEN);
        chain_close(&chain);
        machine_free(truth.m);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_year_of_hunting_costs_the_hunter_and_no_stake),
                                       cmocka_unit_test(a_node_that_never_returns_pays_once)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
