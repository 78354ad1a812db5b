/* The heartbeats by which a node out of service keeps its replicas protected. */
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

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_banned_node_with_replicas_is_heard_within_retire_ms)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
