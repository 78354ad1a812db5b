/* A node finds an earlier event by its number, wherever its log starts.  Without that it loses a game over a
 * correct result. */
#include "tests/support/follow_util.h"

#include "products/network/node/private.h"
#include "statemachine/checkpoint.h"

enum { BATCHES = 24, CHECKPOINT = 18, LAST = START + 2 * BATCHES };

static struct net net;
static struct node_service program;
static uint64_t ordinals[BATCHES];

/* Nodes of `net` are numbered like batches, and each batch has one event. */
static void recalls_from(int first)
{
    for (int i = 0; i < BATCHES; i++) {
        const struct net_node *batch = &net.nodes[i];
        uint8_t payload[256];
        uint32_t len = 0;
        bool found = node_recall(&program, ordinals[i], payload, sizeof payload, &len);
        assert_int_equal(found, i >= first);
        if (found) assert_true(len && memmem(batch->bytes, batch->len, payload, len));
    }
}

static void a_log_that_starts_at_a_checkpoint(void **state)
{
    struct dsdn_checkpoint_info info;
    struct dsdn_position at;
    struct fol whole, late;
    (void)state;
    fol_open(&whole, &net);
    fol_open(&late, &net);
    fol_read(&whole, LAST);
    need(dsdn_follow_sync(whole.f, &error));
    for (int i = 0; i < BATCHES; i++) {
        need(dsdn_store_position(dsdn_follow_store(whole.f), (uint64_t)i, &at, &error));
        ordinals[i] = at.first_event;
    }
    program.host.follower.follow = whole.f;
    recalls_from(0);

    struct path file = sub(&whole.dir, "state");
    need(dsdn_checkpoint_write(net_state(&net, CHECKPOINT), (struct dsdn_view){net.genesis.bytes, net.genesis.len},
                               1, &dsdn_io_system, file.text, &info, &error));
    need(dsdn_follow_switch(late.f, file.text, info.roots.state, &error));
    late.chain[CHECKPOINT] = CHECKPOINT;
    late.next = late.settled = CHECKPOINT + 1;
    fol_read(&late, LAST);
    need(dsdn_follow_sync(late.f, &error));
    program.host.follower.follow = late.f;
    recalls_from(CHECKPOINT + 1);
    fol_close(&late);
    fol_close(&whole);
}

static void add_bundles(struct net *n)
{
    for (int user = 0; user < 3; user++) net_bundle(n, DSDN_BUNDLE_POOL, user, ++n->nonce[user], user == 1 ? 1 : 3);
}

static void every_event_of_a_batch_with_several_bundles(void **state)
{
    static struct net busy;
    struct dsdn_position at;
    struct fol f;
    uint8_t payload[256];
    uint32_t len;
    (void)state;
    net_open(&busy, true, NULL);
    net_block(&busy, START + 1);
    int number = net_make(&busy, &(struct net_batch){.parent = GENESIS, .origin = START, .fill = add_bundles});
    net_post(&busy, number, false);
    fol_open(&f, &busy);
    fol_read(&f, START + 1);
    need(dsdn_follow_sync(f.f, &error));
    need(dsdn_store_position(dsdn_follow_store(f.f), 0, &at, &error));
    assert_int_equal(at.event_count, 7);
    program.host.follower.follow = f.f;
    const uint8_t *rest = busy.nodes[number].bytes, *end = rest + busy.nodes[number].len;
    for (uint32_t i = 0; i < at.event_count; i++) {
        assert_true(node_recall(&program, at.first_event + i, payload, sizeof payload, &len));
        assert_non_null(rest = memmem(rest, (size_t)(end - rest), payload, len));
        rest += len;
    }
    assert_true(node_recall(&program, at.first_event, payload, len, &len));
    assert_false(node_recall(&program, at.first_event, payload, len - 1, &len));
    assert_false(node_recall(&program, at.first_event + at.event_count, payload, sizeof payload, &len));
    fol_close(&f);
    net_close(&busy);
}

/* A game needs its list only while the challenger has to pick from it. */
static void open_games_hold_history_back(void **state)
{
    static const uint64_t listed_at[] = {70, 30, 10, 20};
    struct fol f;
    (void)state;
    fol_open(&f, &net);
    struct dsdn_state *s = (struct dsdn_state *)(uintptr_t)dsdn_engine_state(dsdn_follow_engine(f.f));
    assert_int_equal(node_oldest_needed(s), UINT64_MAX);
    need(dsdn_table_reserve(&s->tables[dsdn_TABLE_game], 4, &error));
    for (uint8_t i = 0; i < 4; i++) {
        struct dsdn_row_game *g = dsdn_game_edit_indexed(s, dsdn_game_insert(s, (const uint8_t[32]){i}));
        g->list[0] = listed_at[i] != 10;
        g->list_ordinal = listed_at[i];
    }
    assert_int_equal(node_oldest_needed(s), 20);
    dsdn_game_erase(s, dsdn_game_find(s, (const uint8_t[32]){3}));
    assert_int_equal(node_oldest_needed(s), 30);
    dsdn_game_edit_indexed(s, dsdn_game_find(s, (const uint8_t[32]){0}))->list_ordinal = 29;
    assert_int_equal(node_oldest_needed(s), 29);
    fol_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_log_that_starts_at_a_checkpoint),
                                       cmocka_unit_test(every_event_of_a_batch_with_several_bundles),
                                       cmocka_unit_test(open_games_hold_history_back)};
    int tip = GENESIS;
    net_open(&net, true, NULL);
    for (uint64_t height = START + 1; height <= LAST; height++) {
        net_block(&net, height);
        if ((height - START) % 2 == 0) continue;
        tip = net_make(&net, &(struct net_batch){.parent = tip, .origin = height - 1, .pool = 1});
        net_post(&net, tip, false);
    }
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    net_close(&net);
    return failed;
}
