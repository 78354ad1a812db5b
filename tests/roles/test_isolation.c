/* The verdicts of isolation probes, for nodes that fail each kind of probe with a given probability. */
#include "roles/authority/liveness.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { NODES = 9, NEVER = 1000000 };

static struct dsdn_node_health nodes[NODES];
static struct dsdn_liveness liveness;
static uint64_t random_state;

static int begin(void **unused)
{
    (void)unused;
    for (int i = 0; i < NODES; i++) nodes[i] = (struct dsdn_node_health){.id = {(uint8_t)i}, .watched = true, .holds = true};
    liveness = (struct dsdn_liveness){.nodes = nodes, .cnt = NODES};
    random_state = 1;
    return 0;
}

static bool chance(uint32_t percent)
{
    random_state = random_state * 6364136223846793005u + 1442695040888963407u;
    return (random_state >> 33) % 100 < percent;
}

static void report(int node, enum dsdn_trial kind, bool passed)
{
    dsdn_isolation_done(&liveness, &(struct dsdn_probe){.node = {(uint8_t)node}}, kind, passed);
}

/* Percentages of failures: of isolated trials, of control trials and of plain probes. */
static uint32_t probes_until_failed(uint32_t isolated, uint32_t control, uint32_t plain)
{
    uint32_t cnt = 0;
    nodes[0].isolation = (struct dsdn_isolation){.evidence = 0};
    for (; cnt < NEVER && !dsdn_isolation_failed(&liveness, &nodes[0].isolation); cnt++) {
        if (chance(33))
            report(0, DSDN_TRIAL_PLAIN, !chance(plain));
        else if (chance(50))
            report(0, DSDN_TRIAL_CONTROL, !chance(control));
        else
            report(0, DSDN_TRIAL_ISOLATED, !chance(isolated));
    }
    return cnt;
}

static void a_larger_missing_part_is_found_sooner(void **unused)
{
    (void)unused;
    assert_in_range(probes_until_failed(100, 0, 0), 30, 150);
    assert_in_range(probes_until_failed(10, 0, 0), 500, 1500);
    assert_in_range(probes_until_failed(1, 0, 0), 5000, 15000);
}

static void failures_of_both_kinds_are_no_evidence(void **unused)
{
    (void)unused;
    assert_int_equal(probes_until_failed(5, 5, 5), NEVER); /* a bad link, for a year */
    assert_in_range(probes_until_failed(100, 100, 0), 50000, NEVER); /* an attack during every trial, for weeks */
}

static void failing_on_purpose_does_not_hide_an_empty_disk(void **unused)
{
    (void)unused;
    for (uint32_t percent = 0; percent <= 100; percent += 5) assert_in_range(probes_until_failed(100, percent, percent), 1, 1000);
}

static void plain_failures_of_many_nodes_decide_nothing(void **unused)
{
    (void)unused;
    for (int round = 0; round < 100; round++)
        for (int node = 0; node < NODES / 2; node++) report(node, DSDN_TRIAL_PLAIN, false);
    assert_false(dsdn_isolation_failed(&liveness, &nodes[0].isolation));
    nodes[1].watched = nodes[2].watched = false;
    assert_true(dsdn_isolation_failed(&liveness, &nodes[0].isolation));
    nodes[1].watched = nodes[2].watched = true;
    for (int round = 0; round < 100; round++) report(1, DSDN_TRIAL_PLAIN, true);
    assert_true(dsdn_isolation_failed(&liveness, &nodes[0].isolation));
}

static void only_isolated_passes_in_a_row_end_a_quarantine(void **unused)
{
    struct dsdn_row_node row = {.status = DSDN_NODE_QUARANTINED, .cause = DSDN_CAUSE_DECISION, .reason = DSDN_REASON_NOT_STORED};
    struct dsdn_isolation *i = &nodes[0].isolation;
    (void)unused;
    for (uint32_t n = 0; n < DSDN_ISOLATION_EVIDENCE; n++) report(0, DSDN_TRIAL_PARTLY, false);
    assert_true(dsdn_isolation_failed(&liveness, i));
    dsdn_isolation_survey(i, &row);
    for (uint32_t n = 0; n < 2 * DSDN_ISOLATION_PASSES; n++) {
        report(0, DSDN_TRIAL_ISOLATED, n != DSDN_ISOLATION_PASSES - 1 && n != 2 * DSDN_ISOLATION_PASSES - 1);
        report(0, DSDN_TRIAL_PLAIN, true);
        report(0, DSDN_TRIAL_PARTLY, true);
        assert_false(dsdn_isolation_cleared(i));
    }
    for (uint32_t n = 0; n < DSDN_ISOLATION_PASSES; n++) report(0, DSDN_TRIAL_ISOLATED, true);
    assert_true(dsdn_isolation_cleared(i));
    row.status = DSDN_NODE_ACTIVE;
    dsdn_isolation_survey(i, &row);
    assert_false(dsdn_isolation_failed(&liveness, i) || dsdn_isolation_cleared(i));
}

static void registering_again_clears_nothing(void **unused)
{
    struct dsdn_row_node row = {.status = DSDN_NODE_QUARANTINED, .cause = DSDN_CAUSE_DECISION, .reason = DSDN_REASON_NOT_STORED};
    (void)unused;
    dsdn_isolation_survey(&nodes[0].isolation, &row);
    dsdn_isolation_survey(&nodes[0].isolation, &(struct dsdn_row_node){.status = DSDN_NODE_ACTIVE, .replica_cnt = 1});
    assert_true(dsdn_isolation_failed(&liveness, &nodes[0].isolation));
    dsdn_isolation_survey(&nodes[0].isolation, &row);
    dsdn_isolation_survey(&nodes[0].isolation, &(struct dsdn_row_node){.status = DSDN_NODE_ACTIVE});
    assert_false(dsdn_isolation_failed(&liveness, &nodes[0].isolation)); /* it has no replicas to hide */
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup(name, begin)
    const struct CMUnitTest tests[] = {TEST(a_larger_missing_part_is_found_sooner), TEST(failures_of_both_kinds_are_no_evidence),
                                       TEST(failing_on_purpose_does_not_hide_an_empty_disk),
                                       TEST(plain_failures_of_many_nodes_decide_nothing),
                                       TEST(only_isolated_passes_in_a_row_end_a_quarantine), TEST(registering_again_clears_nothing)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
