/* The small tables of fixed size in which sinks remember others: when an entry ends, and which one makes room. */
#include "sinks/committee/peers.h"
#include "products/storage/gateway/limit.h"
#include "sinks/transfer/away.h"
#include "tests/support/scratch.h"

static void a_silent_node_is_avoided_for_a_minute_and_listed_until_it_answers(void **state)
{
    struct away_list list = {.cnt = 0};
    (void)state;
    away_note(&list, 1, DSDN_E_NOT_FOUND, 100);
    assert_false(away_listed(&list, 0) || away_listed(&list, 1));
    away_note(&list, 1, DSDN_E_AGAIN, 100);
    away_note(&list, 2, DSDN_E_IO, 100);
    away_note(&list, 1, DSDN_E_NOT_FOUND, 200);
    assert_true(away_avoided(&list, 1, 60099) && away_avoided(&list, 2, 60099) && away_listed(&list, 1));
    assert_false(away_avoided(&list, 1, 60100) || away_avoided(&list, 3, 100));
    away_note(&list, 1, DSDN_E_IO, 300);
    assert_true(away_avoided(&list, 1, 60299));
    away_note(&list, 1, DSDN_OK, 400);
    assert_true(!away_listed(&list, 1) && away_listed(&list, 2));
    for (uint64_t node = 10; node <= 10 + AWAY_NODES; node++) away_note(&list, node, DSDN_E_IO, 500);
    for (uint64_t node = 0; node <= 10 + AWAY_NODES; node++) assert_int_equal(away_listed(&list, node), node > 10);
}

static void a_leader_forgets_the_member_that_it_met_longest_ago(void **state)
{
    static struct dsdn_peers peers;
    uint8_t keys[DSDN_PEERS_MOST + 1][32] = {{0}};
    (void)state;
    for (uint32_t i = 0; i <= DSDN_PEERS_MOST; i++) dsdn_store32(keys[i], i);
    for (uint32_t i = 0; i < DSDN_PEERS_MOST; i++) dsdn_peers_meet(&peers, keys[i], i + 1)->away = true;
    assert_true(dsdn_peers_meet(&peers, keys[0], 1000)->away);
    struct dsdn_peer *fresh = dsdn_peers_meet(&peers, keys[DSDN_PEERS_MOST], 1000);
    for (uint32_t i = 0; i <= DSDN_PEERS_MOST; i++) assert_int_equal(dsdn_peers_shun(&peers, keys[i], 0), i != 1 && i != DSDN_PEERS_MOST);
    fresh->shunned_ms = 50;
    assert_true(dsdn_peers_shun(&peers, fresh->key, 49) && !dsdn_peers_shun(&peers, fresh->key, 50));
}

static void each_network_has_its_requests_for_a_minute(void **state)
{
    static const uint8_t first[16] = {0x20, 1, [15] = 1}, neighbour[16] = {0x20, 1, [8] = 1}, other[16] = {0x20, 1, [7] = 1};
    struct dsdn_limit *limit = dsdn_limit_new(2, 1);
    uint32_t wait_s;
    (void)state;
    for (uint64_t start_ms = 0; start_ms <= 60000; start_ms += 60000) {
        assert_true(dsdn_limit_take(limit, first, start_ms, &wait_s) && dsdn_limit_take(limit, neighbour, start_ms + 500, &wait_s));
        assert_false(dsdn_limit_take(limit, first, start_ms + 1000, &wait_s));
        assert_int_equal(wait_s, 59);
        assert_true(dsdn_limit_take(limit, other, start_ms + 1000, &wait_s));
        assert_false(dsdn_limit_take(limit, first, start_ms + 59999, &wait_s));
        assert_int_equal(wait_s, 1);
    }
    free(limit);
}

static void networks_that_share_a_set_keep_their_counts(void **state)
{
    enum { NETWORKS = 2000 };
    struct dsdn_limit *limit = dsdn_limit_new(1, 1);
    uint8_t address[16] = {[10] = 0xff, 0xff};
    uint32_t wait_s;
    (void)state;
    for (uint32_t i = 0; i < 2 * NETWORKS; i++) {
        dsdn_store32(address + 12, i % NETWORKS);
        assert_int_equal(dsdn_limit_take(limit, address, i, &wait_s), i < NETWORKS);
    }
    free(limit);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_silent_node_is_avoided_for_a_minute_and_listed_until_it_answers),
                                       cmocka_unit_test(a_leader_forgets_the_member_that_it_met_longest_ago),
                                       cmocka_unit_test(each_network_has_its_requests_for_a_minute),
                                       cmocka_unit_test(networks_that_share_a_set_keep_their_counts)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
