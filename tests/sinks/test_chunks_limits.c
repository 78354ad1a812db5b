/* link: --wrap=mdb_put --wrap=mdb_get --wrap=dsdn_index_check_file --wrap=dsdn_io_read_at
 * --wrap=dsdn_io_truncate --wrap=dsdn_io_sync --wrap=dsdn_io_sync_parent --wrap=fallocate */
/* The chunk store's limits of space, size and time (docs/formats/chunk-store.md). */
#include "tests/sinks/chunks_rig.h"

static void two_percent_and_a_gibibyte_stay_free(void **unused)
{
    static const struct {
        struct dsdn_chunks_space space;
        uint64_t room;
    } cases[] = {{{10 * GIB, GIB + SMALL, 0, 0}, SMALL},
                 {{10 * GIB, GIB + SMALL - 1, 0, 0}, SMALL - 1},
                 {{10 * GIB, GIB - 1, 0, 0}, 0},
                 {{100 * GIB, 3 * GIB, 1000, 21}, GIB},
                 {{100 * GIB, 3 * GIB, 1000, 20}, 0}};
    (void)unused;
    w.options.floor_bytes = 0;
    world_reopen(&w);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        w.space = cases[i].space;
        assert_int_equal(usage().room_bytes, cases[i].room);
        assert_int_equal(stage(w.s, &small, NOW, NULL), cases[i].room < SMALL ? DSDN_E_NO_SPACE : DSDN_OK);
        must(dsdn_chunks_abandon(w.s, small.id, test_error()));
    }
}

static void a_failed_allocation_takes_no_room(void **unused)
{
    const uint64_t room = usage().room_bytes;
    (void)unused;
    w.allocate = ENOSPC;
    for (uint64_t leaves = 0; leaves < 2; leaves++) {
        if (leaves) stage_first_leaf(true);
        assert_int_equal(stage(w.s, &big, NOW, NULL), DSDN_E_NO_SPACE);
        assert_int_equal(usage().staged_bytes, leaves * DSDN_LEAF_BYTES);
        assert_int_equal(usage().room_bytes, room);
        assert_int_equal(count_files(&w, "staging").cnt, 2 * leaves);
    }
    must(put_leaf(w.s, &big, 2, test_error()));
    assert_int_equal(usage().staged_bytes, BIG - DSDN_LEAF_BYTES);
}

static void files_expire_on_time_and_not_when_time_goes_back(void **unused)
{
    static const struct {
        uint64_t time_ms, staged, bad;
    } steps[] = {{NOW - 1, 0, 0},
                 {NOW + HOUR + DAY - 1, 0, 0},
                 {NOW + HOUR + DAY, 1, 0},
                 {NOW + 7 * DAY - 1, 0, 0},
                 {NOW + 7 * DAY, 0, 1}};
    struct dsdn_chunks_expired e;
    (void)unused;
    must(store(w.s, &small, NOW, test_error()));
    flip(chunk_path(&w, &small, "objects"), 0);
    assert_int_equal(read_back(w.s, &small, NULL), DSDN_E_CHECKSUM);
    stage_first_leaf(false);
    must(stage(w.s, &big, NOW + HOUR, test_error()));
    world_reopen(&w);
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        must(dsdn_chunks_expire(w.s, steps[i].time_ms, &e, test_error()));
        assert_true(e.staged_cnt == steps[i].staged && e.staged_bytes == steps[i].staged * BIG);
        assert_true(e.bad_cnt == steps[i].bad && e.bad_bytes == steps[i].bad * SMALL);
    }
    check_usage(&w);
}

static void uploads_of_the_wrong_shape_are_refused(void **state)
{
    (void)state;
    uint8_t hashes[DSDN_LEAVES_MAX][32];
    uint32_t cnt;
    for (uint32_t i = 0; i < 2; i++)
        assert_int_equal(
            dsdn_chunks_reserve(w.s, big.id, i * (DSDN_CHUNK_LARGE_MAX + 1), big.root, NOW, &place, NULL),
            DSDN_E_USAGE);
    must(dsdn_chunks_reserve(w.s, big.id, BIG, big.root, NOW, &place, test_error()));
    assert_int_equal(dsdn_chunks_reserve(w.s, big.id, BIG - 1, big.root, NOW, &place, NULL), DSDN_E_USAGE);
    assert_int_equal(leaves_in(w.s, big.id, hashes, &cnt, NULL, NULL), DSDN_E_NOT_FOUND);
    stage_first_leaf(false);
    assert_int_equal(dsdn_chunks_give_leaves(w.s, big.id, big.leaves[0], 4, NULL), DSDN_E_PROOF);
    assert_int_equal(dsdn_chunks_put(w.s, big.id, 2, big.bytes, 778, NULL, NULL), DSDN_E_USAGE);
    assert_int_equal(dsdn_chunks_put(w.s, big.id, 2, big.bytes, 777, big.leaves[1], NULL), DSDN_E_CHECKSUM);
}

static void the_reserve_exists_only_when_it_is_complete(void **state)
{
    (void)state;
    enum { NO_ROOM, ALLOCATE, TRUNCATE, SYNC, WORKS };
    const struct path reserve = sub(&w.dir, "reserve");
    assert_int_equal(unlink(reserve.text), 0);
    for (int i = NO_ROOM; i <= WORKS; i++) {
        w.options.quota_bytes = w.options.reserve_bytes - (i == NO_ROOM);
        w.allocate = i == ALLOCATE ? ENOSPC : 0;
        if (i == TRUNCATE || i == SYNC)
            fail_named(i == SYNC ? "dsdn_io_sync" : "dsdn_io_truncate", DSDN_E_IO);
        world_reopen(&w);
        assert_int_equal(usage().reserve_bytes, i == WORKS ? w.options.reserve_bytes : 0);
        assert_int_equal(exists(reserve), i == WORKS);
    }
}

static void trash_gives_way_to_the_chunk_that_was_refused(void **state)
{
    (void)state;
    must(store(w.s, &small, NOW, test_error()));
    must(dsdn_chunks_drop(w.s, small.id, DSDN_DROP_TRASH, NOW, test_error()));
    for (uint64_t lacks = 0; lacks < 2; lacks++) {
        w.space.free_bytes = w.options.floor_bytes + 1;
        must(dsdn_chunks_expire(w.s, NOW, NULL, test_error()));
        assert_int_equal(usage().trash_cnt, 1);
        assert_int_equal(stage(w.s, &big, NOW, NULL), DSDN_E_NO_SPACE);
        w.space.free_bytes = w.options.floor_bytes + BIG - lacks;
        must(dsdn_chunks_expire(w.s, NOW, NULL, test_error()));
        assert_int_equal(usage().trash_cnt, !lacks);
    }
    assert_int_equal(dsdn_chunks_scrub_budget(w.s, DSDN_CHUNKS_SCRUB_MS), UINT64_MAX);
}

static enum dsdn_pin_use spare(void *self, const uint8_t chunk[32])
{
    return (void)self, (void)chunk, DSDN_PIN_SPARE;
}

static uint64_t pins_after_tidying(void)
{
    for (int i = 0; i < 2; i++) must(dsdn_chunks_tidy_pins(w.s, NOW, spare, NULL, test_error()));
    return count_files(&w, "pins").cnt;
}

static void a_pin_lasts_while_a_file_of_its_size_exists(void **state)
{
    (void)state;
    struct dsdn_chunks_orphans orphans;
    dsdn_chunks_set_share(w.s, GIB, 0);
    for (int stored = 0; stored < 2; stored++) {
        must((stored ? store : stage)(w.s, &small, NOW, test_error()));
        for (uint32_t size = SMALL + 35; size > SMALL - 35; size--)
            must(dsdn_chunks_pin(w.s, small.id, size, test_error()));
        must(dsdn_chunks_orphans(w.s, NOW + DSDN_CHUNKS_ORPHAN_MS, unwanted, NULL, NULL, 0, &orphans,
                                 test_error()));
        assert_int_equal(orphans.cnt, 0);
        get_error = EIO;
        assert_int_equal(pins_after_tidying(), 70);
        get_error = 0;
        assert_int_equal(pins_after_tidying(), 1);
        assert_int_equal(usage().trash_cnt, stored);
    }
}

static void pins_are_durable_and_weigh_their_size(void **state)
{
    (void)state;
    static const char *const suffixes[] = {"0.", "0-1", "g.1", "0.1"};
    dsdn_chunks_set_share(w.s, DSDN_PIN_MIN_BYTES + 1, 0);
    for (unsigned sync = 1; sync <= 3; sync++) {
        fail_call(sync, DSDN_E_IO);
        assert_int_equal(dsdn_chunks_pin(w.s, big.id, DSDN_PIN_MIN_BYTES + 1, NULL),
                         sync < 3 ? DSDN_E_IO : DSDN_OK);
    }
    assert_false(call_failed());
    for (int i = 0; i < 4; i++) write_zeros(numbered("pins", 1, suffixes[i]), 0);
    world_reopen(&w);
    assert_int_equal(usage().pinned_bytes, 2 * DSDN_PIN_MIN_BYTES + 1);
}

static void a_file_system_need_not_support_preallocation(void **state)
{
    (void)state;
    static const int cases[][2] = {{ENOSPC, DSDN_E_NO_SPACE}, {EOPNOTSUPP, DSDN_OK}, {ENOSYS, DSDN_OK}};
    w.options.disk = NULL;
    world_reopen(&w);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++, allocate_error = 0) {
        allocate_error = cases[i][0];
        assert_int_equal(dsdn_chunks_reserve(w.s, big.id, BIG, big.root, NOW, &place, NULL), cases[i][1]);
        must(dsdn_chunks_abandon(w.s, big.id, test_error()));
    }
}

static void kept_trash_leaves_at_most_8_gib_of_spare_room(void **state)
{
    (void)state;
    w.options.keeps_trash = true;
    must(store(w.s, &small, NOW, test_error()));
    must(dsdn_chunks_drop(w.s, small.id, DSDN_DROP_TRASH, NOW, test_error()));
    damage = (struct damage){HEAD_TABLE, 44 + 5, 1, 0, true}; /* 1 TiB is stored */
    must(store(w.s, &big, NOW, test_error()));
    world_reopen(&w);
    for (uint64_t lacks = 0; lacks < 2; lacks++) {
        w.space.free_bytes = w.options.floor_bytes + 8 * GIB - lacks;
        must(dsdn_chunks_expire(w.s, NOW + DSDN_CHUNKS_TRASH_MS, NULL, test_error()));
        assert_int_equal(usage().trash_cnt, !lacks);
    }
}

static void a_refusal_names_the_limit_that_was_reached(void **state)
{
    (void)state;
    w.space.free_bytes = w.options.floor_bytes + 1;
    for (uint64_t lacks = 0; lacks < 2; lacks++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        dsdn_chunks_set_quota(w.s, w.options.reserve_bytes + SMALL - lacks);
        assert_int_equal(stage(w.s, &small, NOW, &error), DSDN_E_NO_SPACE);
        assert_non_null(
            strstr(error.message, lacks ? "65536 of 69631 are used" : "1048577 are free, and 1048576 must"));
    }
}

static int claim_small(void)
{
    return dsdn_chunks_claim(w.s, small.id, SMALL, small.root, NOW, &place, NULL);
}

static void a_claim_may_pass_the_capacity_and_most_of_the_floor(void **state)
{
    (void)state;
    w.options.overdraws = true;
    world_reopen(&w);
    dsdn_chunks_set_quota(w.s, 1);
    w.space.free_bytes = w.options.floor_bytes / 4 + SMALL - 1;
    assert_int_equal(claim_small(), DSDN_E_NO_SPACE);
    w.space.free_bytes++;
    assert_int_equal(stage(w.s, &small, NOW, NULL), DSDN_E_NO_SPACE);
    assert_int_equal(claim_small(), DSDN_OK);
}

static void a_claim_keeps_to_the_quota_of_the_options_and_evicts_trash(void **state)
{
    (void)state;
    must(store(w.s, &big, NOW, test_error()));
    w.options.overdraws = true;
    w.options.quota_bytes = BIG + SMALL - 1;
    world_reopen(&w);
    assert_int_equal(claim_small(), DSDN_E_NO_SPACE);
    must(dsdn_chunks_drop(w.s, big.id, DSDN_DROP_TRASH, NOW, test_error()));
    assert_true(claim_small() == DSDN_OK && !usage().trash_cnt);
}

static void a_chunk_of_the_largest_size_is_staged_and_resumed(void **state)
{
    (void)state;
    must(dsdn_chunks_expect(w.s, big.id, DSDN_CHUNK_MAX, big.root, NOW, &place, test_error()));
    world_reopen(&w);
    assert_true(w.report.staged_cnt == 1 && !usage().staged_bytes);
}

static void a_leaf_that_is_uploaded_again_counts_once(void **state)
{
    (void)state;
    stage_first_leaf(true);
    world_reopen(&w);
    flip(chunk_path(&w, &big, "staging"), 0);
    for (uint32_t i = 1; i < 3; i++) must(put_leaf(w.s, &big, i, test_error()));
    assert_int_equal(dsdn_chunks_commit(w.s, big.id, 1, NOW, NULL, NULL), DSDN_E_INCOMPLETE);
    must(put_leaf(w.s, &big, 0, test_error()));
    assert_int_equal(usage().staged_bytes, BIG);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(two_percent_and_a_gibibyte_stay_free),
        TEST(a_failed_allocation_takes_no_room),
        TEST(files_expire_on_time_and_not_when_time_goes_back),
        TEST(uploads_of_the_wrong_shape_are_refused),
        TEST(the_reserve_exists_only_when_it_is_complete),
        TEST(trash_gives_way_to_the_chunk_that_was_refused),
        TEST(a_pin_lasts_while_a_file_of_its_size_exists),
        TEST(pins_are_durable_and_weigh_their_size),
        TEST(a_file_system_need_not_support_preallocation),
        TEST(kept_trash_leaves_at_most_8_gib_of_spare_room),
        TEST(a_refusal_names_the_limit_that_was_reached),
        TEST(a_claim_may_pass_the_capacity_and_most_of_the_floor),
        TEST(a_claim_keeps_to_the_quota_of_the_options_and_evicts_trash),
        TEST(a_chunk_of_the_largest_size_is_staged_and_resumed),
        TEST(a_leaf_that_is_uploaded_again_counts_once),
    };
    small = chunk_make(1, SMALL);
    big = chunk_make(2, BIG);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    free(small.bytes);
    free(big.bytes);
    return failed;
}
