/* What a node does when there is more than it can hold: in mind, or on its disk. */
#include "tests/support/placement_world.h"

#include "tests/support/sim/chunks.h"
#include "roles/storage/queries.h"
#include "sinks/node/node.h"

/* Strangers declared more than a node can hold in mind, and bring nothing.  It still takes part in healing.
 */
static void waiting_leaves_room(void **state)
{
    (void)state;
    struct dsdn_state s;
    struct dsdn_sign_key key;
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_node_counts counts;
    struct spot mine = spot_of(0, 0), other = spot_of(1, 1);
    uint8_t seed[32] = {7}, object[32] = {1}, chunk[32];
    dsdn_sign_key_from_seed(&key, seed);
    memcpy(mine.id, key.public_key, 32);
    world_begin(&s, 5);
    room(&s, dsdn_sys_TABLE_head);
    dsdn_sys_head_edit(&s, dsdn_sys_head_insert(&s, "\0"))->version = DSDN_PROTOCOL(2, 0, 0);
    uint32_t me = world_node(&s, &mine), holder = world_node(&s, &other);
    for (uint32_t i = 0; i < DSDN_NODE_TASKS + 10; i++) {
        id_of(i, chunk);
        chunk[0] &= 0x7f;
        world_replica(&s, world_chunk(&s, object, chunk, 2), me, DSDN_REPLICA_ASSIGNED);
    }
    memset(chunk, 0xff, sizeof chunk);
    uint32_t short_one = world_chunk(&s, object, chunk, 2);
    world_replica(&s, short_one, holder, DSDN_REPLICA_LIVE);
    world_replica(&s, short_one, me, DSDN_REPLICA_ASSIGNED);

    const struct dsdn_node_options options = {.genesis = seed, .key = &key};
    const struct dsdn_node_view view = {.state = &s, .time_ms = NOW, .now_ms = NOW};
    struct dsdn_node *n = dsdn_node_new(&options);
    assert_non_null(n);
    done(dsdn_node_look(n, &view, &error), &error);
    dsdn_node_counts(n, &counts);
    assert_int_equal(counts.wanted, DSDN_NODE_TASKS / 2 + 1);
    dsdn_node_free(n);
    dsdn_state_free(&s);
}

/* The disk loses nothing here. */
static void lost(struct dsdn_chunks *disk, const uint8_t content[32])
{
    (void)disk, (void)content;
}

static bool troubled(const struct dsdn_node *n, struct dsdn_node_trouble *t)
{
    uint32_t at = 0;
    return dsdn_node_trouble(n, &at, t);
}

/* Does whatever the node wants done. */
static void settle(struct dsdn_node *n, struct dsdn_chunks *disk, const struct dsdn_node_view *view)
{
    struct dsdn_node_out out;
    while (dsdn_node_next(n, view, &out)) {
        assert_int_equal(out.what, DSDN_NODE_WORK);
        dsdn_node_work(disk, out.job);
        dsdn_node_done(n, out.job, view->now_ms);
    }
}

/* What only its owner has, and does not fit, is a trouble as long as he comes with it. */
static void brought_in_vain(void **state)
{
    (void)state;
    struct dsdn_state s;
    struct dsdn_sign_key key;
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_node_trouble t;
    struct spot mine = spot_of(0, 0);
    static struct dsdn_chunks disk;
    uint8_t seed[32] = {7}, object[32] = {1}, chunk[32] = {2}, other[32] = {3};
    dsdn_sign_key_from_seed(&key, seed);
    memcpy(mine.id, key.public_key, 32);
    world_begin(&s, 5);
    room(&s, dsdn_sys_TABLE_head);
    dsdn_sys_head_edit(&s, dsdn_sys_head_insert(&s, "\0"))->version = DSDN_PROTOCOL(2, 0, 0);
    world_replica(&s, world_chunk(&s, object, chunk, 1), world_node(&s, &mine), DSDN_REPLICA_ASSIGNED);
    const struct dsdn_node_options options = {.genesis = seed, .key = &key};
    struct dsdn_node_view view = {.state = &s, .time_ms = NOW, .now_ms = NOW};
    struct dsdn_node *n = dsdn_node_new(&options);
    assert_non_null(n);
    done(dsdn_node_look(n, &view, &error), &error);
    settle(n, &disk, &view);
    assert_false(troubled(n, &t));
    dsdn_node_full(n, other, "no room", view.now_ms); /* none of its duties */
    assert_false(troubled(n, &t));
    for (int i = 0; i < 3; i++) {
        dsdn_node_full(n, chunk, "no room", view.now_ms);
        settle(n, &disk, &view);
        assert_true(troubled(n, &t));
        assert_int_equal(t.code, DSDN_E_NO_SPACE);
        assert_string_equal(t.why, "no room");
        view.now_ms += 70000;
        settle(n, &disk, &view);
        assert_true(troubled(n, &t));
    }
    view.now_ms += 60000;
    settle(n, &disk, &view);
    assert_false(troubled(n, &t));
    dsdn_node_free(n);
    dsdn_state_free(&s);
}

static uint32_t events_said(struct dsdn_node *n, struct dsdn_chunks *disk, const struct dsdn_node_view *view)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_node_out out;
    struct dsdn_bundle b;
    done(dsdn_node_look(n, view, &error), &error);
    while (dsdn_node_next(n, view, &out)) {
        if (out.what == DSDN_NODE_SAY) {
            const uint8_t *at = out.bundle.bytes;
            done(dsdn_bundle_next(at, &at, at + out.bundle.len, &b, &error), &error);
            return b.event_count;
        }
        assert_int_equal(out.what, DSDN_NODE_WORK);
        dsdn_node_work(disk, out.job);
        dsdn_node_done(n, out.job, view->now_ms);
    }
    return 0;
}

/* Nobody could afford to post the second bundle, so the third fits the reserve of a budget. */
static void a_bundle_that_is_not_forced_in_is_followed_by_a_small_one(void **state)
{
    (void)state;
    enum { CHUNKS = 40, HOUR_MS = 3600000 };
    static struct dsdn_chunks disk;
    struct dsdn_state s;
    struct dsdn_sign_key key;
    struct spot mine = spot_of(0, 0);
    uint8_t seed[32] = {7}, object[32] = {1}, chunk[32];
    dsdn_sign_key_from_seed(&key, seed);
    memcpy(mine.id, key.public_key, 32);
    world_begin(&s, 5);
    room(&s, dsdn_sys_TABLE_head);
    dsdn_sys_head_edit(&s, dsdn_sys_head_insert(&s, "\0"))->version = DSDN_PROTOCOL(3, 0, 0);
    uint32_t me = world_node(&s, &mine);
    struct dsdn_node *n = dsdn_node_new(&(struct dsdn_node_options){.genesis = seed, .key = &key});
    assert_non_null(n);
    for (uint32_t i = 0; i < CHUNKS; i++) {
        id_of(i, chunk);
        uint32_t row = world_chunk(&s, object, chunk, 1);
        world_replica(&s, row, me, DSDN_REPLICA_LIVE);
        dsdn_node_lost(n, dsdn_chunk_content(dsdn_chunk_at(&s, row))); /* which it has to report */
    }
    struct dsdn_node_view view = {.state = &s, .time_ms = NOW, .now_ms = NOW};
    const uint32_t expected[] = {CHUNKS, CHUNKS, 8, CHUNKS - 8};
    for (uint32_t i = 0; i < 4; i++) {
        assert_int_equal(events_said(n, &disk, &view), expected[i]);
        if (i == 2) { /* it arrives */
            room(&s, dsdn_sys_TABLE_nonce);
            struct dsdn_sys_row_nonce *nonce = dsdn_sys_nonce_edit(&s, dsdn_sys_nonce_insert(&s, key.public_key));
            nonce->highest = nonce->window = 1;
        }
        dsdn_sys_head_edit(&s, 0)->time_ms = view.now_ms = view.time_ms += HOUR_MS;
    }
    dsdn_node_free(n);
    dsdn_state_free(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(waiting_leaves_room),
                                       cmocka_unit_test(brought_in_vain),
                                       cmocka_unit_test(a_bundle_that_is_not_forced_in_is_followed_by_a_small_one)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
