/* When a node sends heartbeats. */
#include "tests/support/node_hosts.h"

static void a_banned_node_with_replicas_is_heard_within_retire_ms(void **unused)
{
    (void)unused;
    enum { RETIRE_MS = 8000000 };
    struct host h;
    rent_version = 3;
    begin();
    chain_set(&chain, "retire_ms", RETIRE_MS);
    host_open(&h, NODE_0, 1, false, false, false);
    struct dsdn_state *s = chain_state(&chain);
    struct dsdn_row_node *me = dsdn_node_edit(s, dsdn_node_find(s, key_bytes(&chain, NODE_0)));
    struct dsdn_node_view view = {.state = s, .time_ms = chain.time_ms + RETIRE_MS / 4};
    me->last_seen_ms = chain.time_ms;
    me->status = DSDN_NODE_BANNED;
    me->replica_cnt = 0;
    assert_false(dsdn_node_beats(h.node, &view));
    me->replica_cnt = 1;
    assert_true(dsdn_node_beats(h.node, &view));
    view.time_ms = chain.time_ms + RETIRE_MS / 16;
    assert_false(dsdn_node_beats(h.node, &view));
    host_close(&h);
    end();
}

static void the_interval_depends_on_the_status(void **unused)
{
    enum { TIMEOUT_MS = 8000000, RETIRE_MS = 4000000, MIN_MS = 5000 };
    static const struct {
        uint8_t status;
        bool by_decision, unheard;
        uint64_t interval_ms; /* 0: never */
    } cases[] = {{DSDN_NODE_ACTIVE, true, true, TIMEOUT_MS / 8},
                 {DSDN_NODE_QUARANTINED, true, true, MIN_MS + 1000},
                 {DSDN_NODE_QUARANTINED, true, false, RETIRE_MS / 8},
                 {DSDN_NODE_QUARANTINED, false, true, RETIRE_MS / 8},
                 {DSDN_NODE_CLOSED, false, false, 0}};
    struct host h;
    (void)unused;
    rent_version = 3;
    begin();
    chain_set(&chain, "liveness_timeout_ms", TIMEOUT_MS);
    chain_set(&chain, "retire_ms", RETIRE_MS);
    chain_set(&chain, "heartbeat_min_interval_ms", MIN_MS);
    host_open(&h, NODE_0, 1, false, false, false);
    struct dsdn_state *s = chain_state(&chain);
    struct dsdn_row_node *me = dsdn_node_edit(s, dsdn_node_find(s, key_bytes(&chain, NODE_0)));
    me->last_seen_ms = chain.time_ms;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint64_t ms = cases[i].interval_ms;
        struct dsdn_node_view view = {.state = s, .time_ms = chain.time_ms + (ms ? ms : TIMEOUT_MS) - 1};
        me->status = cases[i].status;
        me->cause = cases[i].by_decision ? DSDN_CAUSE_DECISION : DSDN_CAUSE_DECISION + 1;
        me->status_ms = chain.time_ms + cases[i].unheard;
        assert_false(dsdn_node_beats(h.node, &view));
        view.time_ms++;
        assert_int_equal(dsdn_node_beats(h.node, &view), ms != 0);
    }
    finish(&h);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_banned_node_with_replicas_is_heard_within_retire_ms),
        cmocka_unit_test(the_interval_depends_on_the_status)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
