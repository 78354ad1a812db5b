/* What a node does when there is more than it can hold: in mind, or on its disk. */
#include "tests/support/placement_world.h"

#include "roles/protocol.h"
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
    dsdn_sys_head_edit(&s, dsdn_sys_head_insert(&s, "\0"))->version = DSDN_PROTOCOL_NEWEST;
    uint32_t me = world_node(&s, &mine), holder = world_node(&s, &other);
    for (uint32_t i = 0; i < DSDN_NODE_TASKS + 10; i++) {
        id_of(i, chunk);
        chunk[0] &= 0x7f;
        uint32_t awaited = world_chunk(&s, object, chunk, 2);
        dsdn_chunk_edit(&s, awaited)->open_ms = NOW;
        world_replica(&s, awaited, me, DSDN_REPLICA_ASSIGNED);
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
    dsdn_sys_head_edit(&s, dsdn_sys_head_insert(&s, "\0"))->version = DSDN_PROTOCOL(6, 0, 0); /* it cannot decline */
    world_replica(&s, world_chunk(&s, object, chunk, 1), world_node(&s, &mine), DSDN_REPLICA_ASSIGNED);
    dsdn_chunk_edit(&s, 0)->open_ms = NOW;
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

/* The node's next bundle; it has no events if there is none. */
static struct dsdn_bundle said(struct dsdn_node *n, struct dsdn_chunks *disk, const struct dsdn_node_view *view)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_node_out out;
    struct dsdn_bundle b;
    done(dsdn_node_look(n, view, &error), &error);
    while (dsdn_node_next(n, view, &out)) {
        if (out.what == DSDN_NODE_SAY) {
            const uint8_t *at = out.bundle.bytes;
            done(dsdn_bundle_next(at, &at, at + out.bundle.len, &b, &error), &error);
            return b;
        }
        assert_int_equal(out.what, DSDN_NODE_WORK);
        dsdn_node_work(disk, out.job);
        dsdn_node_done(n, out.job, view->now_ms);
    }
    return (struct dsdn_bundle){0};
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
    dsdn_sys_head_edit(&s, dsdn_sys_head_insert(&s, "\0"))->version = DSDN_PROTOCOL_NEWEST;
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
        assert_int_equal(said(n, &disk, &view).event_count, expected[i]);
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

/* Gives a node `cnt` last replicas to prove, which all have the content of the one file on its disk. */
static void owe_last_proofs(struct dsdn_state *s, uint32_t node, struct dsdn_chunks *disk, uint32_t cnt)
{
    static const uint8_t bytes[DSDN_BLOCK] = {1}, object[32] = {1};
    uint8_t chunk[32], content[32], root[32];
    enum dsdn_chunk_place place;
    dsdn_sha256(bytes, sizeof bytes, content);
    dsdn_leaf_hash(bytes, sizeof bytes, root);
    assert_int_equal(dsdn_chunks_reserve(disk, content, sizeof bytes, root, NOW, &place, NULL), 0);
    assert_int_equal(dsdn_chunks_put(disk, content, 0, bytes, sizeof bytes, NULL, NULL), 0);
    assert_int_equal(dsdn_chunks_commit(disk, content, 1, NOW, NULL, NULL), 0);
    for (uint32_t i = 0; i < cnt; i++) {
        id_of(i, chunk);
        uint32_t row = world_chunk(s, object, chunk, 3);
        struct dsdn_row_chunk *k = dsdn_chunk_edit(s, row);
        k->size = sizeof bytes;
        memcpy(k->content, content, 32);
        memcpy(k->leaf_root, root, 32);
        dsdn_replica_edit(s, world_replica(s, row, node, DSDN_REPLICA_SUSPECT))->deadline_ms = NOW;
    }
}

static void apply_proofs(struct dsdn_state *s, uint32_t node, const struct dsdn_bundle *b)
{
    const uint8_t *at = b->events;
    struct dsdn_frame proof = {0};
    for (uint32_t i = 0; i < b->event_count; i++) {
        assert_int_equal(dsdn_frame_next(b->events, &at, b->events + b->events_len, &proof, NULL), 0);
        uint32_t row = dsdn_chunk_find(s, proof.payload);
        struct dsdn_row_replica *r = dsdn_replica_edit(s, dsdn_query_replica(s, row, node));
        struct dsdn_row_chunk *k = dsdn_chunk_edit(s, row);
        r->state = DSDN_REPLICA_LIVE;
        r->deadline_ms = 0;
        k->suspects_cnt = 0;
        k->holders[0] = node;
        k->holders_cnt = k->live_cnt = 1;
    }
}

/* The sequencer lags as far as it may, so that short-lived bundles expire on Celestia, and includes only small ones from its pool.
 * The deadlines of last replicas need 576 proofs a day. */
static void a_lagging_sequencer_cannot_throttle_last_proofs(void **state)
{
    (void)state;
    enum { LAG_MS = 121 * 60000, STEP_MS = 600000, DAY_MS = 86400000, DAYS = 2, NEEDED = 576 * DAYS };
    static struct dsdn_chunks disk;
    struct dsdn_state s;
    struct dsdn_sign_key key;
    struct spot mine = spot_of(0, 0);
    uint8_t seed[32] = {7};
    dsdn_sign_key_from_seed(&key, seed);
    memcpy(mine.id, key.public_key, 32);
    world_begin(&s, 5);
    room(&s, dsdn_sys_TABLE_head);
    room(&s, dsdn_sys_TABLE_nonce);
    struct dsdn_sys_row_head *head = dsdn_sys_head_edit(&s, dsdn_sys_head_insert(&s, "\0"));
    struct dsdn_sys_row_nonce *nonce = dsdn_sys_nonce_edit(&s, dsdn_sys_nonce_insert(&s, key.public_key));
    head->version = DSDN_PROTOCOL_NEWEST;
    head->time_ms = NOW;
    uint32_t me = world_node(&s, &mine), proved = 0;
    owe_last_proofs(&s, me, &disk, NEEDED);
    struct dsdn_node *n = dsdn_node_new(&(struct dsdn_node_options){.genesis = seed, .key = &key});
    assert_non_null(n);
    while (proved < NEEDED && head->time_ms < NOW + DAYS * DAY_MS) {
        struct dsdn_bundle b = said(n, &disk, &(struct dsdn_node_view){.state = &s, .time_ms = head->time_ms, .now_ms = head->time_ms});
        assert_int_not_equal(b.event_count, 0);
        bool small = b.event_count <= 8;
        uint64_t due_ms = head->time_ms + LAG_MS;
        uint64_t free_ms = (nonce->free_ms > due_ms ? nonce->free_ms : due_ms) + (uint64_t)(b.event_count + 7) / 8 * STEP_MS;
        if (!small && (due_ms > b.valid_until || free_ms - due_ms > (uint64_t)32 * STEP_MS)) {
            head->time_ms = b.valid_until + 1;
            continue;
        }
        head->time_ms = due_ms < b.valid_until ? due_ms : b.valid_until;
        if (!small) nonce->free_ms = free_ms;
        nonce->highest = b.nonce;
        nonce->window = UINT64_MAX;
        proved += b.event_count;
        apply_proofs(&s, me, &b);
    }
    assert_int_equal(proved, NEEDED);
    dsdn_node_free(n);
    file_remove(&disk.files[0]);
    dsdn_state_free(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(waiting_leaves_room),
                                       cmocka_unit_test(brought_in_vain),
                                       cmocka_unit_test(a_bundle_that_is_not_forced_in_is_followed_by_a_small_one),
                                       cmocka_unit_test(a_lagging_sequencer_cannot_throttle_last_proofs)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
