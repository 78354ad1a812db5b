/* link: --wrap=dsdn_follow_engine --wrap=dsdn_answer_text --wrap=dsdn_answer_error */
/* What the coordinator reports about its probes: GET /node/{id}/health, the metrics and the dashboard's list. */
#include "tests/support/chain_util.h"

#include "products/network/coordinator/node_health.h"
#include "tests/support/fail_call.h"

enum { NODE_CNT = 4 };

static struct chain chain;
static struct coordinator c;
static struct dsdn_node_health nodes[NODE_CNT]; /* node i has the id {i + 1} */
static unsigned status;
static char body[8192];

static void take_text(struct dsdn_text *t)
{
    (void)snprintf(body, sizeof body, "%.*s", (int)t->len, t->len ? t->bytes : "");
    dsdn_text_free(t);
}

INSTEAD(struct dsdn_engine *, dsdn_follow_engine, (struct dsdn_follow * f))
{
    (void)f;
    return chain.log.engine;
}

INSTEAD(void, dsdn_answer_text, (struct dsdn_request * r, unsigned code, const char *type, struct dsdn_text *text))
{
    (void)r, (void)type;
    status = code;
    take_text(text);
}

INSTEAD(void, dsdn_answer_error, (struct dsdn_request * r, unsigned code, const char *name, const char *message))
{
    (void)r, (void)message;
    status = code;
    (void)snprintf(body, sizeof body, "%s", name);
}

static int set_up(void **state)
{
    (void)state;
    chain_open(&chain, NULL);
    for (int i = 0; i < NODE_CNT; i++) {
        nodes[i] = (struct dsdn_node_health){.id = {(uint8_t)(i + 1)}, .watched = true};
        chain_node(&chain, nodes[i].id, 1, 0, DSDN_NODE_ACTIVE);
    }
    memset(&c, 0, sizeof c);
    c.seq.host.has_state = c.prober.enabled = true;
    c.prober.liveness = (struct dsdn_liveness){.nodes = nodes, .cnt = NODE_CNT, .up = 3, .now.ticks_ms = 100000};
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    chain_close(&chain);
    return 0;
}

static const char *says(const char *text)
{
    const char *at = strstr(body, text);
    if (!at) fail_msg("no %s in: %s", text, body);
    return at;
}

static void expect_health(const char *beginning, const char *reason)
{
    node_health_answer(&c, nodes[0].id, NULL);
    assert_int_equal(status, 200);
    says(beginning);
    says(reason);
}

static void render(void (*write)(const struct coordinator *, struct dsdn_text *))
{
    struct dsdn_text t;
    dsdn_text_init(&t, sizeof body, 0);
    write(&c, &t);
    take_text(&t);
}

static void a_node_that_was_never_reached(void **state)
{
    (void)state;
    nodes[0].misses = DSDN_LIVENESS_STRIKES - 1;
    expect_health("{\"reachable\":null,\"last_contact_ms\":null,", "has not been reached yet");
    nodes[0].misses++;
    expect_health("{\"reachable\":false,\"last_contact_ms\":null,", "does not answer at its registered address\"");
    c.prober.liveness.up = 0;
    expect_health("{\"reachable\":false,", "nor does any other");
}

static void the_most_serious_reason_is_given(void **state)
{
    struct dsdn_node_health *h = &nodes[0];
    (void)state;
    h->contact_ticks = 5, h->contact_unix_ms = 1234;
    expect_health("{\"reachable\":true,\"last_contact_ms\":1234,", "answers at its registered address\",\"bad_replicas\":0}");
    h->doubt_cnt = 2, h->doubts[0].strikes = DSDN_LIVENESS_STRIKES, h->doubts[1].strikes = 1;
    expect_health("{\"reachable\":true,", "fails spot checks of its replicas\",\"bad_replicas\":1}");
    h->isolation.confined = true;
    expect_health("{\"reachable\":true,", "hold a leaf back");
    h->stalled = true;
    expect_health("{\"reachable\":true,", "does not follow the log");
    h->misses = 1;
    expect_health("{\"reachable\":true,", "is being repeated");
    h->misses = DSDN_LIVENESS_STRIKES;
    expect_health("{\"reachable\":false,\"last_contact_ms\":1234,", "does not answer");
}

static void only_a_failing_node_is_probed_on_request(void **state)
{
    (void)state;
    node_health_answer(&c, nodes[0].id, NULL);
    assert_false(nodes[0].wanted);
    nodes[0].strikes = 1;
    node_health_answer(&c, nodes[0].id, NULL);
    assert_true(nodes[0].wanted);
}

static void nodes_that_are_not_probed(void **state)
{
    const uint8_t stranger[32] = {99};
    (void)state;
    node_health_answer(&c, stranger, NULL);
    assert_int_equal(status, 404);
    c.seq.host.has_state = false;
    node_health_answer(&c, stranger, NULL);
    says("the log is still being read");
    c.prober = (struct prober){.enabled = false};
    expect_health("{\"reachable\":null,", "does not probe nodes");
    render(node_health_list);
    assert_string_equal(body, "null");
    render(node_health_metrics);
    assert_string_equal(body, "");
}

static void failing_nodes_are_listed_first(void **state)
{
    (void)state;
    nodes[1].watched = false;
    nodes[2].stalled = true;
    nodes[3].misses = DSDN_LIVENESS_STRIKES;
    c.prober.liveness.totals = (struct dsdn_liveness_totals){1, 2, 3, 4, 5, 6, 7, 8};
    render(node_health_list);
    says("\"reachable\":1,\"unreachable\":2,\"unknown\":3,\"replicas_unavailable\":5,\"chunks_degraded\":6,\"chunks_unavailable\":7,");
    assert_true(says("\"id\":\"03") < says("\"id\":\"04") && says("\"id\":\"04") < says("\"id\":\"01"));
    assert_null(strstr(body, "\"id\":\"02"));
}

static void each_metric_has_its_own_counter(void **state)
{
    static const char *const lines[] = {"storage_nodes_reachable 1",
                                        "storage_nodes_unreachable 2",
                                        "replicas_available 4",
                                        "replicas_unavailable 5",
                                        "chunks_degraded 6",
                                        "chunks_unavailable 7",
                                        "repair_mass_failure 0",
                                        "probes_total{result=\"bad_replica\"} 8",
                                        "probes_total{result=\"skipped\"} 9",
                                        "isolation_probes_total{result=\"passed\"} 10",
                                        "isolation_probes_total{result=\"failed\"} 11"};
    struct dsdn_liveness *l = &c.prober.liveness;
    char line[80];
    (void)state;
    l->totals = (struct dsdn_liveness_totals){1, 2, 3, 4, 5, 6, 7, 8};
    l->results[DSDN_PROBE_BAD_REPLICA] = 8, l->results[DSDN_PROBE_SKIPPED] = 9;
    c.prober.isolated_passed = 10, c.prober.isolated_failed = 11;
    l->up = 0; /* a network without nodes has no mass failure */
    render(node_health_metrics);
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        (void)snprintf(line, sizeof line, "\ndsdn_%s\n", lines[i]);
        says(line);
    }
    l->down = 1;
    render(node_health_metrics);
    says("\ndsdn_repair_mass_failure 1\n");
}

static void a_bad_replica_counts_as_failing_and_one_outage_is_no_mass_failure(void **unused)
{
    (void)unused;
    nodes[2].doubt_cnt = 1, nodes[2].doubts[0].strikes = DSDN_LIVENESS_STRIKES;
    nodes[3].id[0] = 9; /* not registered */
    struct dsdn_row_node *n = dsdn_node_edit(chain_state(&chain), 2);
    n->status = DSDN_NODE_CLOSED, n->replica_cnt = 7;
    render(node_health_list);
    assert_true(says("\"status\":\"Closed\",\"replicas\":7,") < says("\"id\":\"01"));
    c.prober.liveness.up = 20, c.prober.liveness.down = 1;
    render(node_health_metrics);
    says("\ndsdn_repair_mass_failure 0\n");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_node_that_was_never_reached),
        TEST(the_most_serious_reason_is_given),
        TEST(only_a_failing_node_is_probed_on_request),
        TEST(nodes_that_are_not_probed),
        TEST(failing_nodes_are_listed_first),
        TEST(each_metric_has_its_own_counter),
        TEST(a_bad_replica_counts_as_failing_and_one_outage_is_no_mass_failure),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
