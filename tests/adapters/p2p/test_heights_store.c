/* Celestia heights that a peer keeps for others: restarts, a full store, and gaps. */
#include "tests/support/heights_net.h"

static void restart(struct chain_peer **p, struct proof_store *store)
{
    struct peer_host *host = (*p)->host;
    chain_peer_free(*p);
    peer_host_stop(host);
    peer_host_start(host);
    *p = chain_peer_new(host, store);
}

static bool refuse_step(struct proof_store *s, uint64_t height, struct dsdn_view step)
{
    (void)s, (void)height, (void)step;
    return false;
}

/* The follower has read further than the store, and continues from its own cache. */
static void a_restart_leaves_no_gap(void **state)
{
    (void)state;
    struct proof_store *made = proof_memory_new(4096, 1 << 24), *relayed = proof_memory_new(4096, 1 << 24);
    chain_peer_read_node(add_peer(made), shared, 1);
    peers[0]->node->last = 300;
    chain_peer_read_peers(add_peer(relayed), shared, 1, 1);
    dial(peers[1], peers[0]);
    read_to(peers[1], 300, 3000);

    const struct proof_store_ops *working = made->ops;
    struct proof_store_ops killed = *working; /* so that it cannot store its last step */
    killed.add_step = refuse_step;
    made->ops = &killed;
    restart(&peers[0], made);
    made->ops = working;
    restart(&peers[1], relayed);
    assert_int_equal(status_of(peers[0]).spans[0].last, 257);
    assert_int_equal(relayed->ops->find_step(relayed, 400, 1), 300);
    chain_peer_read_node(peers[0], shared, 900);
    chain_peer_read_peers(peers[1], shared, 800, 790);
    dial(peers[1], peers[0]);
    read_to(peers[1], PAST, 3000);
    struct chain_peer *joined = reader_of(shared, 1, 1);
    dial(joined, peers[1]);
    read_to(joined, PAST, 3000);
    while (peer_cnt) chain_peer_free(peers[--peer_cnt]);
    proof_store_close(made);
    proof_store_close(relayed);
}

static uint64_t noted;

static void note_step(struct proof_store *s, uint64_t height, struct dsdn_view step)
{
    (void)s;
    assert_memory_equal(step.bytes, proof_chain_at(shared, height)->step.bytes, step.len);
    noted = height;
}

static void the_newest_step_is_noted_and_not_stored(void **state)
{
    static struct proof_store_ops noting;
    (void)state;
    struct chain_peer *maker = add_peer(NULL);
    noting = *maker->own_store->ops;
    noting.note_step = note_step;
    maker->own_store->ops = &noting;
    chain_peer_read_node(maker, shared, 1);
    maker->node->last = 300;
    read_to(maker, 300, 3000);
    assert_int_equal(noted, 300);
    assert_int_equal(noting.find_step(maker->own_store, 300, 1), 257);
}

static bool refuse_height(struct proof_store *s, uint64_t height, uint64_t time_ms, struct dsdn_view proof, struct dsdn_view step)
{
    (void)s, (void)height, (void)time_ms, (void)proof, (void)step;
    return false;
}

static void a_full_store_does_not_stop_relaying(void **state)
{
    (void)state;
    struct chain_peer *maker = maker_of(shared, 1290, 0), *joined = reader_of(shared, 1290, 1290);
    static struct proof_store_ops full;
    const struct proof_store_ops *working = maker->own_store->ops;
    struct height_span span;
    full = *working;
    full.add = refuse_height;
    maker->own_store->ops = &full;
    dial(joined, maker);
    read_to(joined, PAST + 10, 70000);
    assert_int_equal(status_of(maker).not_stored, 10);
    assert_int_equal(status_of(maker).span_cnt, 1);

    maker->own_store->ops = working;
    read_to(joined, PAST + 20, 70000);
    assert_int_equal(working->spans(maker->own_store, &span, 1), 1);
    assert_true(span.first == 1290 && span.last >= PAST + 20);
    assert_int_equal(status_of(maker).span_cnt, 1);
}

/* Each range goes to a store of its own, which a peer of its own serves. */
static void a_gap_is_filled_downward_while_validators_change(void **state)
{
    (void)state;
    struct dsdn_devnet_config config = proof_chain_config();
    struct dsdn_origin above;
    uint64_t first;
    config.replace_at = 25;
    chain = proof_chain_new(net, &config, 40);
    proof_chain_grow(chain, 40, 0, 0);
    struct chain_peer *upper = maker_of(chain, 25, 0), *joined = reader_of(chain, 3, 3);
    struct proof_store *stores[2];
    dial(joined, upper);
    for (int i = 0; i < 2; i++) {
        assert_true(heights_find_gap(upper->heights, 3, 21, &first, &above));
        assert_int_equal(first, i ? 3 : 4);
        assert_memory_equal(above.hash, proof_chain_at(chain, i ? 4 : 25)->hash, 32);
        struct heights_gap *gap = heights_gap_new(upper->heights, stores[i] = proof_memory_new(64, 1 << 20), above.height - 1);
        for (uint64_t height = first; height < above.height; height++) assert_true(heights_gap_add(gap, proof_chain_at(chain, height), true));
        heights_gap_free(gap);
        dial(joined, upper = add_peer(stores[i]));
    }
    assert_false(heights_find_gap(upper->heights, 3, 21, &first, &above));
    read_to(joined, 40, 5000);
    while (peer_cnt) chain_peer_free(peers[--peer_cnt]);
    for (int i = 0; i < 2; i++) proof_store_close(stores[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_restart_leaves_no_gap),
        TEST(the_newest_step_is_noted_and_not_stored),
        TEST(a_full_store_does_not_stop_relaying),
        TEST(a_gap_is_filled_downward_while_validators_change),
    };
    return dsdn_sign_self_test(NULL) || cmocka_run_group_tests(tests, NULL, free_shared);
}
