/* The node that POST /schedule recommends on a network without paid work. */
#include "tests/support/placement_world.h"

#include "roles/storage/placement.h"
#include "sinks/schedule/schedule.h"
#include "tests/support/sink_rows.h"

static struct dsdn_state s;
static struct dsdn_schedule request;
static double reports[2][DSDN_STAT_CNT];

static void report(void *self, const uint8_t node[32], double values[DSDN_STAT_CNT])
{
    memcpy(values, reports[dsdn_node_find(&s, node)], sizeof *reports);
}

static int begin(void **unused)
{
    world_begin(&s, 5);
    room(&s, dsdn_sys_TABLE_head);
    dsdn_sys_head_insert(&s, "\0");
    for (unsigned node = 0; node < 2; node++) {
        const struct spot spot = spot_of(node, node);
        world_node(&s, &spot);
        for (int i = 0; i < DSDN_STAT_CNT; i++) reports[node][i] = DSDN_STAT_UNKNOWN;
    }
    request = (struct dsdn_schedule){.state = &s,
                                     .time_ms = NOW,
                                     .cpu = 2,
                                     .memory_gb = 3,
                                     .disk_gb = 100,
                                     .weights = {1, 10, 100, 1000, 2},
                                     .stats = report};
    reports[0][DSDN_STAT_CPU] = 2;
    reports[0][DSDN_STAT_RAM] = 3072;
    return 0;
}

static int end(void **unused)
{
    dsdn_state_free(&s);
    return 0;
}

static bool chooses(uint32_t node)
{
    return dsdn_schedule_choose(&request).node == node;
}

static void a_node_must_be_available_and_large_enough(void **state)
{
    (void)state;
    struct dsdn_row_node *n = dsdn_node_edit(&s, 0);
    UNLESS(chooses(0), n->status, DSDN_NODE_QUARANTINED);
    UNLESS(chooses(0), n->tls_not_after, NOW);
    UNLESS(chooses(0), n->binding_expiry, NOW);
    UNLESS(chooses(0), n->on_ring, 0);
    UNLESS(chooses(0), n->used_bytes, 1);
    UNLESS(!chooses(DSDN_NO_ROW), reports[0][DSDN_STAT_CPU], 0);
    UNLESS(!chooses(DSDN_NO_ROW), reports[0][DSDN_STAT_RAM], 0);
}

static void a_node_of_known_size_beats_a_higher_score(void **state)
{
    (void)state;
    reports[1][DSDN_STAT_CPU] = 99;
    UNLESS(chooses(0), request.assumed_memory_gb, 3);
    reports[0][DSDN_STAT_RAM] = DSDN_STAT_UNKNOWN;
    assert_true(chooses(1) && !dsdn_schedule_choose(&request).checked);
    dsdn_sys_head_edit(&s, 0)->feature_level = 2; /* now only the log counts, and it has no worker */
    assert_true(chooses(DSDN_NO_ROW) && dsdn_schedule_choose(&request).checked);
}

static void the_score_weighs_every_statistic(void **state)
{
    (void)state;
    static const struct {
        double latency_ms;
        int score;
    } cases[] = {{DSDN_STAT_UNKNOWN, 422}, {0, 1422}, {0.5, 1422}, {4, 672}};
    reports[0][DSDN_STAT_GPU] = 4;
    reports[0][DSDN_STAT_IO] = 5;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        reports[0][DSDN_STAT_LATENCY] = cases[i].latency_ms;
        assert_int_equal((int)dsdn_schedule_choose(&request).score, cases[i].score);
    }
}

static void the_order_is_size_then_reports_then_score_then_the_ring(void **state)
{
    (void)state;
    unsigned firsts = 0;
    for (uint8_t i = 0; i < 8; i++) {
        struct dsdn_placement ring;
        memset(request.workload, 37 * i, 32);
        dsdn_placement_of(&s, NOW, request.workload, 2, &ring);
        firsts |= 1u << ring.node[0];
        memcpy(reports[1], reports[0], sizeof *reports);
        assert_true(chooses(ring.node[0]));
        reports[1][DSDN_STAT_CPU] = 99;
        UNLESS(!chooses(0), reports[1][DSDN_STAT_RAM], DSDN_STAT_UNKNOWN);
    }
    assert_int_equal(firsts, 3);
    request.assumed_cpu = 2, request.assumed_memory_gb = 3;
    reports[1][DSDN_STAT_CPU] = reports[1][DSDN_STAT_RAM] = DSDN_STAT_UNKNOWN;
    reports[0][DSDN_STAT_IO] = 100; /* a negative score */
    UNLESS(chooses(0), reports[1][DSDN_STAT_GPU], 0);
    UNLESS(chooses(0), reports[0][DSDN_STAT_CPU], 0);
    UNLESS(chooses(0), reports[0][DSDN_STAT_RAM], 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_node_must_be_available_and_large_enough),
        TEST(a_node_of_known_size_beats_a_higher_score),
        TEST(the_score_weighs_every_statistic),
        TEST(the_order_is_size_then_reports_then_score_then_the_ring),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
