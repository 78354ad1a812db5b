/* Recovery from seals on the fake network, after someone else has used the key. */
#include "products/storage/buckets/upkeep.h"
#include "tests/support/lock_rig.h"

/* ---- what the key can do in the log ---- */

static bool apply(struct remote_change change)
{
    bucket_id_of(&rig.key, "test", &change.bucket);
    rig.net->stamp++;
    return fake_apply(rig.net, &change);
}

/* slots 0: an ordinary container. */
static void store_pack(uint64_t id, uint16_t slots, struct dsdn_view bytes)
{
    struct remote_change declare = {
        .action = REMOTE_DECLARE, .pack = id, .size = (uint32_t)bytes.len, .copies = 3, .seal_slots = slots};
    struct remote_push push = {.pack = id, .bytes = bytes, .hashes = declare.leaf_root};
    dsdn_leaf_hash(bytes.bytes, bytes.len, declare.leaf_root);
    bucket_root_of(id, bytes, declare.root);
    bucket_id_of(&rig.key, "test", &push.bucket);
    assert_true(apply(declare));
    assert_int_equal(fake_serve_push(rig.net, &push), 0);
}

static void lock_all_seals(uint64_t ms)
{
    rig_turn();
    for (size_t i = 0; i < rig.net->state.cnt; i++) {
        const struct remote_seal *seal = &rig.net->state.rows[i].seal;
        if (seal->slots)
            assert_true(apply((struct remote_change){
                .action = REMOTE_LOCK, .pack = seal->first_pack, .until_ms = rig.net->time_ms + ms}));
    }
}

static void delete_all(enum fake_kind kind)
{
    for (size_t i = rig.net->state.cnt; i--;) {
        const struct fake_row *row = &rig.net->state.rows[i];
        const struct remote_change change = {.action =
                                                 kind == FAKE_PACK ? REMOTE_DELETE : REMOTE_DELETE_VOLUME,
                                             .pack = row->pack.id,
                                             .volume = row->volume.id,
                                             .keep_container = true};
        if (row->key.kind == kind) (void)apply(change);
    }
    rig_turn();
}

static uint64_t pack_of(struct bucket *b, const char *key)
{
    struct bucket_entry *e;
    RIG_OK(bucket_get(b, bucket_key_of(key), &e, &rig.error));
    uint64_t pack = e->extents[0].spans[0].pack;
    free(e);
    return pack;
}

static size_t fault_cnt(void)
{
    size_t cnt = 0;
    for (size_t i = 0; i < rescue.seal_cnt; i++) cnt += rescue.seals[i].fault.code != 0;
    return cnt;
}

/* ---- tests ---- */

static void every_sealed_version_survives_the_master_key(void **state)
{
    enum { FALSE_SEALS = 300 };
    (void)state;
    struct side *s = locked_start(0, 30, false);
    struct upkeep_report report;
    char name[BUCKET_NAME_MAX + 1];
    int rc;
    rig_put(s->bucket, "ledger", "monday");
    rig_put(s->bucket, "lock", "held");
    const struct version_id monday = latest_id(s->bucket, "ledger"), lock = latest_id(s->bucket, "lock");
    RIG_OK(try_seal(s));
    rig_put(s->bucket, "ledger", "tuesday");
    rig_delete(s->bucket, "lock");
    RIG_OK(try_seal(s));
    uint64_t theft_ms = rig.net->time_ms, pack = pack_of(s->bucket, "ledger");
    side_stop(s);

    s = side_start(1);
    rig_put(s->bucket, "ledger", "forged");
    lock_snapshot(s, "forged", 60 * DAY);
    RIG_AWAIT(rc, space_upkeep(s->space, "test", UPKEEP_PURGE, &report, &rig.error));
    side_stop(s);
    assert_true(apply((struct remote_change){.action = REMOTE_MOVE, .root = {1}}));
    delete_all(FAKE_PACK);
    delete_all(FAKE_VOLUME);
    for (uint64_t i = 1; i <= FALSE_SEALS; i++) store_pack(i * BUCKET_SLOTS, 1, bucket_key_of("no commit"));
    lock_all_seals(90 * DAY);
    lose_everything();
    store_pack(pack, 0, bucket_key_of("other bytes under the id of a sealed pack"));
    pass(29 * DAY);

    uint64_t fetches = rig.net->count.fetches;
    rig_expect(recovered(theft_ms, false), "ledger", "tuesday");
    assert_in_range(rig.net->count.fetches - fetches, 1, 5);
    assert_int_equal(rescue.later_cnt, FALSE_SEALS + 2);
    assert_int_equal(rescue.deleted_cnt, 1);
    rig_expect(rescue.state, "lock", NULL);
    expect_old_version("ledger", monday, NULL);
    RIG_OK(recover_name(rescue.space, &rescue.id, rescue.seals[0].row.root, name, &rig.error));
    assert_string_equal(name, "test");

    rig_expect(recovered(theft_ms, true), "ledger", "tuesday");
    expect_old_version("ledger", monday, "monday");
    expect_old_version("lock", lock, "held");
    rig_expect(recovered(rescue.seals[1].row.declared_ms, false), "ledger", "monday");

    /* A time that is too late gives the forgery, but hides no version. */
    rig_expect(recovered(UINT64_MAX, true), "ledger", "forged");
    assert_int_equal(fault_cnt(), FALSE_SEALS);
    expect_old_version("ledger", monday, "monday");
}

static void a_seal_that_was_given_up_does_not_count_when_it_is_locked_later(void **state)
{
    (void)state;
    struct side *s = side_start(0);
    rig_put(s->bucket, "a", "first");
    lock_snapshot(s, "first", 30 * DAY);
    rig_put(s->bucket, "a", "second");
    rig.net->lock_funds = 1;
    RIG_OK(bucket_snapshot_create_locked(s->bucket, "second", rig.net->time_ms + 30 * DAY, NULL, &rig.error));
    assert_int_equal(try_seal(s), DSDN_E_INCOMPLETE);
    side_stop(s);
    lock_all_seals(30 * DAY);
    rig_expect(recovered(UINT64_MAX, false), "a", "first");
    assert_int_equal(fault_cnt(), 1);

    /* Nor with other bytes under the number of its volume. */
    for (size_t i = 0; i < rig.net->state.cnt; i++) {
        struct remote_volume *volume = &rig.net->state.rows[i].volume;
        volume->chunks[0].leaf_root[0] ^= !volume->locked_ms;
        if (volume->id) volume->locked_ms = rig.net->time_ms + 30 * DAY;
    }
    rig_expect(recovered(UINT64_MAX, false), "a", "first");
}

static void a_seal_whose_time_is_over_does_not_count_when_it_is_locked_again(void **state)
{
    (void)state;
    struct side *s = locked_start(0, 1, false);
    rig_put(s->bucket, "a", "text");
    RIG_OK(try_seal(s));
    pass(2 * DAY);
    lock_all_seals(DAY);
    assert_int_equal(try_recover(UINT64_MAX, (struct recover_options){0}), DSDN_E_NOT_FOUND);
    assert_int_equal(fault_cnt(), 1);
}

static void a_state_without_its_old_files_is_marked(void **state)
{
    (void)state;
    struct side *s = locked_start(0, 10, false);
    rig_put(s->bucket, "old", "text");
    RIG_OK(try_seal(s));
    pass(9 * DAY);
    rig_put(s->bucket, "new", "text");
    RIG_OK(try_seal(s));
    rig_expect(recovered(UINT64_MAX, false), "old", "text");
    assert_false(rescue.may_lack_old);
    pass(2 * DAY);
    rig_expect(recovered(UINT64_MAX, false), "old", NULL);
    assert_true(rescue.may_lack_old);
}

static void the_state_follows_markers_extensions_and_snapshots(void **state)
{
    (void)state;
    struct side *s = locked_start(0, 10, false);
    struct bucket *b = s->bucket;
    rig_put(b, "a", "old");
    const struct version_id old = latest_id(b, "a");
    rig_put(b, "a", "new");
    rig_put(b, "back", "again");
    rig_put(b, "gone", "soon");
    rig_delete(b, "back");
    RIG_OK(try_seal(s));
    rig_expect(recovered(UINT64_MAX, false), "back", NULL);
    RIG_OK(try_edit(b, "back", latest_id(b, "back"), NULL, false));
    RIG_OK(try_edit(b, "a", old,
                    &(struct version_lock){BUCKET_LOCK_COMPLIANCE, rig.net->time_ms + 300 * DAY, false},
                    false));
    RIG_OK(try_seal(s));
    rig_expect(recovered(UINT64_MAX, false), "back", "again");
    rig_expect(rescue.state, "a", "new");

    lock_snapshot(s, "night", 5 * DAY);
    rig_delete(b, "gone");
    rig_put(b, "later", "text");
    RIG_OK(try_seal(s));
    lose_everything();
    rig_expect(recovered(UINT64_MAX, false), "gone", NULL);
    assert_string_equal(rescue.base->snapshot, "night");
    rig_expect(rescue.state, "a", "new");
    rig_expect(rescue.state, "later", "text");

    pass(20 * DAY);
    lose_everything();
    rig_expect(recovered(UINT64_MAX, false), "a", "old");
    rig_expect(rescue.state, "back", NULL);
    assert_int_equal(rescue.expired_cnt, 1);
}

static void a_bucket_that_was_created_again_is_newer_despite_fewer_commits(void **state)
{
    (void)state;
    struct side *s = side_start(0);
    for (int i = 0; i < 8; i++, side_flush(s)) rig_put(s->bucket, "a", "old");
    lock_snapshot(s, "night", 10 * DAY);
    lose_everything();
    s = locked_start(1, 10, false);
    rig_put(s->bucket, "a", "new");
    RIG_OK(try_seal(s));
    rig_expect(recovered(UINT64_MAX, false), "a", "new");
    lock_snapshot(s, "night", 10 * DAY);
    RIG_OK(try_recover(UINT64_MAX, (struct recover_options){.snapshot = "night"}));
    rig_expect(rescue.state, "a", "new");
}

static void a_snapshot_that_is_sealed_late_hides_no_newer_version(void **state)
{
    (void)state;
    struct side *s = locked_start(0, 10, false);
    rig_put(s->bucket, "a", "old");
    side_flush(s);
    RIG_OK(bucket_snapshot_create_locked(s->bucket, "night", rig.net->time_ms + DAY, NULL, &rig.error));
    side_flush(s);
    rig_put(s->bucket, "a", "new");
    side_flush(s);
    RIG_OK(try_seal(s));
    lose_everything();
    rig_expect(recovered(UINT64_MAX, false), "a", "new");
    assert_string_equal(rescue.base->snapshot, "night");
}

/* Each stripe loses its first pieces, and all else must have enough copies for that.  Returns the number of
 * stripes. */
static unsigned lose_nodes(unsigned cnt)
{
    unsigned stripes = 0;
    for (size_t i = 0; i < rig.net->state.cnt; i++) {
        struct fake_row *row = &rig.net->state.rows[i];
        if (row->volume.code.k) {
            fake_lose_pieces(rig.net, &row->key.bucket, row->volume.id, (1u << cnt) - 1);
            for (unsigned piece = 0; piece < cnt; piece++) row->volume.chunks[piece].held = 0;
            stripes++;
        } else if (row->blob) {
            assert_in_range(row->pack.live + row->volume.live, cnt + 1, UINT8_MAX);
        }
    }
    return stripes;
}

/* test_bucket_erasure.sh does this with nodes, whose pieces have to be decoded. */
static void a_coded_bucket_is_recovered_without_m_of_its_nodes(void **state)
{
    enum { K = 4, M = 3, LEN = 2000 };
    (void)state;
    char text[LEN + 1] = "";
    memset(text, 'x', LEN);
    rig.net->limits.volume_min = LEN;
    struct side *s = locked_start(0, 10, false);
    const struct bucket_settings coded = {.features.erasure = {K, M}};
    RIG_OK(bucket_configure(s->bucket, BUCKET_SET_ERASURE, &coded, NULL, &rig.error));
    rig_put(s->bucket, "early", text);
    lock_snapshot(s, "night", DAY);
    rig_put(s->bucket, "late", text);
    RIG_OK(try_seal(s));
    rig_put(s->bucket, "small", "in copies");
    RIG_OK(try_seal(s));
    lose_everything();
    assert_in_range(lose_nodes(M), 2, 3);

    rig_expect(recovered(UINT64_MAX, false), "early", text);
    rig_expect(rescue.state, "late", text);
    rig_expect(rescue.state, "small", "in copies");
    assert_int_equal(fault_cnt(), 0);
    RIG_OK(try_recover(UINT64_MAX, (struct recover_options){.snapshot = "night"}));
    rig_expect(rescue.state, "early", text);
}

static void a_seal_that_no_node_delivers_is_named_and_made_again(void **state)
{
    (void)state;
    struct side *s = locked_start(0, 10, false);
    rig_put(s->bucket, "a", "first");
    RIG_OK(try_seal(s));
    rig_put(s->bucket, "a", "second");
    RIG_OK(try_seal(s));
    side_stop(s);
    (void)recovered(UINT64_MAX, false);
    fake_find(rig.net, FAKE_PACK, &rescue.id, rescue.seals[1].row.first_pack)->blob = NULL;
    rig_expect(recovered(UINT64_MAX, false), "a", "first");
    assert_int_equal(rescue.seals[1].fault.code, DSDN_E_IO);
    s = side_start(1);
    RIG_OK(try_seal(s));
    rig_expect(recovered(UINT64_MAX, false), "a", "second");
}

/* The second snapshot moves the pack of "a" to a volume with other copies. */
static void a_pack_of_two_seals_is_not_read_from_a_volume_that_is_lost_or_declared_again(void **state)
{
    for (int again = 0; again < 2; again++, lock_teardown(state), lock_setup(state)) {
        struct side *s = side_start(0);
        rig_put(s->bucket, "a", "text");
        static const uint8_t leaf[DSDN_LEAF_BYTES]; /* between it and the index */
        RIG_OK(rig_try_put(s->bucket, "b", (struct dsdn_view){leaf, sizeof leaf}, (struct bucket_change){0},
                           0, NULL));
        lock_snapshot(s, "first", 10 * DAY);
        RIG_OK(bucket_configure(s->bucket, BUCKET_SET_COPIES, &(struct bucket_settings){.copies = 4}, NULL,
                                &rig.error));
        lock_snapshot(s, "second", 30 * DAY);
        lose_everything();
        for (struct fake_row *row = rig.net->state.rows; row < rig.net->state.rows + rig.net->state.cnt;
             row++) {
            if (row->volume.code.copies != 3) continue;
            row->lost_leaf = 1;
            if (again)
                row->volume.declared_ms = rig.net->time_ms; /* on a node that proves, but serves nothing */
        }
        if (!again) rig_turn();
        rig_expect(recovered(UINT64_MAX, true), "a", "text");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LOCK_TEST(every_sealed_version_survives_the_master_key),
        LOCK_TEST(a_seal_that_was_given_up_does_not_count_when_it_is_locked_later),
        LOCK_TEST(a_seal_whose_time_is_over_does_not_count_when_it_is_locked_again),
        LOCK_TEST(a_state_without_its_old_files_is_marked),
        LOCK_TEST(a_pack_of_two_seals_is_not_read_from_a_volume_that_is_lost_or_declared_again),
        LOCK_TEST(the_state_follows_markers_extensions_and_snapshots),
        LOCK_TEST(a_bucket_that_was_created_again_is_newer_despite_fewer_commits),
        LOCK_TEST(a_snapshot_that_is_sealed_late_hides_no_newer_version),
        LOCK_TEST(a_coded_bucket_is_recovered_without_m_of_its_nodes),
        LOCK_TEST(a_seal_that_no_node_delivers_is_named_and_made_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
