/* The limits of the chunk store, and files that were changed behind its back (docs/formats/chunk-store.md).
 */
#include "tests/support/chunks_util.h"

#define GIB ((uint64_t)1 << 30)

static struct world w;
static struct dsdn_chunks_disk disk;
static struct chunk small, big;
static enum dsdn_chunk_place place;

static int begin(void **unused)
{
    (void)unused;
    world_make(&w);
    disk = disk_of(&w);
    w.options.disk = &disk;
    world_reopen(&w);
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    world_free(&w);
    return 0;
}

static struct dsdn_chunks_usage usage(void)
{
    struct dsdn_chunks_usage u;
    must(dsdn_chunks_usage(w.s, &u, test_error()));
    return u;
}

static void stage_first_leaf(bool sparse)
{
    must((sparse ? dsdn_chunks_expect : dsdn_chunks_reserve)(w.s, big.id, BIG, big.root, NOW, &place,
                                                             test_error()));
    must(dsdn_chunks_give_leaves(w.s, big.id, big.leaves[0], big.leaf_cnt, test_error()));
    must(put_leaf(w.s, &big, 0, test_error()));
}

static void a_chunk_whose_staged_file_is_lost_starts_again(void **unused)
{
    const struct path file = chunk_path(&w, &big, "staging");
    (void)unused;
    for (int i = 0; i < 4; i++) {
        stage_first_leaf(i < 2);
        assert_int_equal(i % 2 ? truncate(file.text, 1) : unlink(file.text), 0);
        assert_int_equal(store(w.s, &big, NOW, NULL), DSDN_E_AGAIN);
        assert_true(!usage().staged_bytes && !count_files(&w, "staging").cnt);
        must(store(w.s, &big, NOW, test_error()));
        must(read_back(w.s, &big, test_error()));
        must(dsdn_chunks_drop(w.s, big.id, DSDN_DROP_PURGE, NOW, test_error()));
    }
}

static void a_damaged_map_is_not_believed(void **unused)
{
    static const struct {
        off_t at;
        bool staged;
    } cases[] = {{0, false},  {8, false},  {40, false}, {72, false},
                 {76, false}, {80, false}, {92, false}, {96, true}};
    char map[sizeof w.dir.text + 4];
    struct dsdn_chunk_have have;
    struct path path = chunk_path(&w, &big, "staging");
    (void)unused;
    snprintf(map, sizeof map, "%s.map", strstr(path.text, "staging/"));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        stage_first_leaf(false);
        flip(sub(&w.dir, map), cases[i].at);
        world_reopen(&w);
        must(dsdn_chunks_have(w.s, big.id, &have, test_error()));
        assert_true(!have.leaves_known && !have.there_cnt);
        assert_int_equal(w.report.staged_cnt, cases[i].staged);
        assert_int_equal(w.report.removed_cnt, cases[i].staged ? 0 : 2);
        assert_int_equal(usage().staged_bytes, cases[i].staged ? BIG : 0);
    }
}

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

static void damaged_trash_is_neither_served_nor_taken_back(void **unused)
{
    static uint8_t bytes[DSDN_LEAF_BYTES];
    static const int codes[] = {DSDN_OK, DSDN_E_NOT_FOUND, DSDN_OK, DSDN_E_NOT_FOUND};
    size_t len = 0;
    (void)unused;
    must(store(w.s, &big, DAY, test_error()));
    must(dsdn_chunks_drop(w.s, big.id, DSDN_DROP_TRASH, DAY, test_error()));
    flip(chunk_path(&w, &big, "trash/1"), DSDN_LEAF_BYTES);
    for (uint32_t i = 0; i < 4; i++)
        assert_int_equal(dsdn_chunks_trash_read(w.s, big.id, i, bytes, &len, NULL), codes[i]);
    assert_int_equal(len, BIG % DSDN_LEAF_BYTES);
    must(store(w.s, &big, DAY, test_error()));
    must(read_back(w.s, &big, test_error()));
    must(dsdn_chunks_drop(w.s, big.id, DSDN_DROP_TRASH, 2 * DAY, test_error()));
    assert_true(!exists(chunk_path(&w, &big, "trash/1")) && !w.lost_cnt);
    check_usage(&w);
}

static void a_removed_working_directory_has_no_store(void **unused)
{
    const struct path gone = sub(&w.dir, "gone");
    struct dsdn_chunks *none;
    int before = open(".", O_RDONLY);
    (void)unused;
    assert_true(mkdir(gone.text, 0700) == 0 && chdir(gone.text) == 0 && rmdir(gone.text) == 0);
    assert_int_equal(dsdn_chunks_open("data/chunks", &w.options, &none, NULL, NULL), DSDN_E_NOT_FOUND);
    assert_true(before >= 0 && fchdir(before) == 0 && close(before) == 0);
}

static void a_file_that_cannot_be_opened_does_not_stop_the_scrub(void **unused)
{
    const struct path file = chunk_path(&w, &small, "objects"), aside = sub(&w.dir, "aside");
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_chunks_scrubbed scrubbed;
    (void)unused;
    must(store(w.s, &small, NOW, test_error()));
    must(store(w.s, &big, NOW + 1, test_error()));
    assert_true(rename(file.text, aside.text) == 0 &&
                symlink(file.text, file.text) == 0); /* also stops root */
    for (uint64_t budget = 0; budget <= BIG; budget += BIG) {
        assert_int_equal(dsdn_chunks_scrub(w.s, NOW + DAY, budget, &scrubbed, &error), DSDN_E_AGAIN);
        assert_true(scrubbed.bytes == budget && !w.lost_cnt && strstr(error.message, "/objects/"));
    }
    assert_int_equal(rename(aside.text, file.text), 0);
    must(dsdn_chunks_scrub(w.s, NOW + DAY, SMALL, &scrubbed, test_error()));
    assert_int_equal(scrubbed.bytes, SMALL);
}

/* Leaves a file that the index does not know, as a crash during a commit does. */
static void leave_unindexed(const struct chunk *c)
{
    FILE *file = fopen(chunk_path(&w, c, "objects").text, "w");
    assert_true(file && fwrite(c->bytes, c->size, 1, file) == 1 && fclose(file) == 0);
    dsdn_chunks_close(w.s);
    (void)unlink(sub(&w.dir, "closed").text);
    world_open(&w);
}

static void recovery_skips_what_it_cannot_read_and_returns_to_it(void **unused)
{
    const struct chunk *first = small.id[0] < big.id[0] ? &small : &big,
                       *last = first == &big ? &small : &big;
    const struct path aside = sub(&w.dir, "aside");
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_chunks_scrubbed scrubbed;
    (void)unused;
    for (int directory = 0; directory < 2; directory++) {
        struct path path = chunk_path(&w, first, "objects");
        if (directory) *strrchr(path.text, '/') = 0;
        leave_unindexed(first);
        leave_unindexed(last);
        assert_true(rename(path.text, aside.text) == 0 && symlink(path.text, path.text) == 0);
        for (int restarted = 0; restarted < 2; restarted++) {
            world_reopen(&w);
            assert_true(w.report.unclean);
            for (int i = 0; i <= 256; i++) {
                assert_int_equal(dsdn_chunks_scrub(w.s, NOW, 0, &scrubbed, &error),
                                 i < first->id[0] ? DSDN_OK : DSDN_E_AGAIN);
                assert_int_equal(scrubbed.found_cnt, !restarted && i == last->id[0]);
            }
        }
        assert_int_equal(dsdn_chunks_scrub(w.s, NOW + DAY, BIG, &scrubbed, &error), DSDN_E_AGAIN);
        assert_true(scrubbed.cnt == 1 && strstr(error.message, "/objects/"));
        assert_true(unlink(path.text) == 0 && rename(aside.text, path.text) == 0);
        must(dsdn_chunks_scrub(w.s, NOW, 0, &scrubbed, test_error()));
        assert_int_equal(scrubbed.found_cnt, 1);
        for (int i = 0; i < 2; i++)
            must(dsdn_chunks_drop(w.s, i ? big.id : small.id, DSDN_DROP_PURGE, NOW, test_error()));
        world_reopen(&w);
        assert_false(w.report.unclean);
    }
}

static int refuse_unlink(void *self, const char *path)
{
    if (!strstr(path, "/objects/")) return dsdn_io_system.unlink(self, path);
    errno = EACCES;
    return -1;
}

static int refuse_rename(void *self, const char *from, const char *to)
{
    if (!strstr(from, "/objects/")) return dsdn_io_system.rename(self, from, to);
    errno = EACCES;
    return -1;
}

static void recovery_skips_what_it_cannot_move_and_returns_to_it(void **unused)
{
    enum { EMPTY, DAMAGED, TRASHED };
    static struct dsdn_io io;
    const struct chunk *first = small.id[0] < big.id[0] ? &small : &big,
                       *last = first == &big ? &small : &big;
    const struct path path = chunk_path(&w, first, "objects");
    const struct dsdn_io writable = w.options.io ? *w.options.io : dsdn_io_system;
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_chunks_scrubbed scrubbed;
    (void)unused;
    io = writable;
    w.options.io = &io;
    for (int kind = EMPTY; kind <= TRASHED; kind++) {
        if (kind == TRASHED) {
            leave_unindexed(first);
            for (int i = 0; i < 256; i++) must(dsdn_chunks_scrub(w.s, NOW, 0, NULL, test_error()));
            must(dsdn_chunks_drop(w.s, first->id, DSDN_DROP_TRASH, NOW, test_error()));
        }
        leave_unindexed(first);
        leave_unindexed(last);
        if (kind != TRASHED) assert_int_equal(truncate(path.text, kind == DAMAGED), 0);
        io.unlink = refuse_unlink;
        io.rename = refuse_rename;
        for (int i = 0; i <= 256; i++) {
            assert_int_equal(dsdn_chunks_scrub(w.s, NOW, 0, &scrubbed, &error),
                             i < first->id[0] ? DSDN_OK : DSDN_E_AGAIN);
            assert_int_equal(scrubbed.found_cnt, i == last->id[0]);
        }
        assert_non_null(strstr(error.message, "/objects/"));
        io = writable;
        must(dsdn_chunks_scrub(w.s, NOW, 0, &scrubbed, test_error()));
        assert_true(scrubbed.found_cnt == 0 && access(path.text, F_OK) != 0);
        must(dsdn_chunks_drop(w.s, last->id, DSDN_DROP_PURGE, NOW, test_error()));
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_chunk_whose_staged_file_is_lost_starts_again),
        TEST(a_damaged_map_is_not_believed),
        TEST(two_percent_and_a_gibibyte_stay_free),
        TEST(a_failed_allocation_takes_no_room),
        TEST(files_expire_on_time_and_not_when_time_goes_back),
        TEST(damaged_trash_is_neither_served_nor_taken_back),
        TEST(a_removed_working_directory_has_no_store),
        TEST(a_file_that_cannot_be_opened_does_not_stop_the_scrub),
        TEST(recovery_skips_what_it_cannot_read_and_returns_to_it),
        TEST(recovery_skips_what_it_cannot_move_and_returns_to_it),
    };
    small = chunk_make(1, SMALL);
    big = chunk_make(2, BIG);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    free(small.bytes);
    free(big.bytes);
    return failed;
}
