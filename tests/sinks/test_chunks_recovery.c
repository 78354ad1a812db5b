/* link: --wrap=mdb_put --wrap=mdb_get --wrap=dsdn_index_check_file --wrap=dsdn_io_read_at
 * --wrap=dsdn_io_truncate --wrap=dsdn_io_sync --wrap=dsdn_io_sync_parent --wrap=fallocate */
/* The chunk store recovers from damaged files, a damaged index and failed calls. */
#include "tests/sinks/chunks_rig.h"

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

static void rebuild(void)
{
    write_zeros(sub(&w.dir, "rebuild"), 0);
    world_reopen(&w);
    assert_true(w.report.index_rebuilt);
}

static struct dsdn_chunk_entry first_entry(void)
{
    struct dsdn_chunk_entry entry;
    uint32_t cnt;
    must(dsdn_chunks_next(w.s, NULL, &entry, 1, &cnt, test_error()));
    assert_int_equal(cnt, 1);
    return entry;
}

static void a_damaged_row_is_made_again_from_the_file(void **state)
{
    (void)state;
    static const struct damage cases[] = {{FILES_TABLE, 30, 1, 0, false},
                                          {FILES_TABLE, 30, 2, 0, false},
                                          {FILES_TABLE, 0, 0, 58, false},
                                          {FILES_TABLE, 4, 3, 0, true},
                                          {FILES_TABLE, 7, 8, 0, true}};
    for (size_t i = 0; i < 3 * sizeof cases / sizeof *cases; i++) {
        damage = cases[i / 3];
        must(store(w.s, &small, NOW, test_error()));
        if (!cases[i / 3].checksummed) assert_int_equal(first_entry().size, 0);
        if (i % 3 == 0) assert_int_equal(place_of(w.s, &small), DSDN_CHUNK_STORED);
        if (i % 3 == 1) must(read_back(w.s, &small, test_error()));
        if (i % 3 == 2) must(dsdn_chunks_scrub(w.s, NOW + 1, SMALL, NULL, test_error()));
        assert_true(first_entry().size == SMALL && first_entry().stored_ms != NOW && !w.lost_cnt);
        must(dsdn_chunks_drop(w.s, small.id, DSDN_DROP_PURGE, NOW, test_error()));
    }
}

static void an_emptied_file_with_a_damaged_row_expires(void **state)
{
    (void)state;
    damage = (struct damage){.table = FILES_TABLE, .flip = 1};
    must(store(w.s, &small, NOW, test_error()));
    write_zeros(chunk_path(&w, &small, "objects"), 0);
    assert_int_equal(place_of(w.s, &small), DSDN_CHUNK_ABSENT);
    assert_int_equal(scratch_count(sub(&w.dir, "bad").text), 1);
    must(dsdn_chunks_expire(w.s, NOW + DSDN_CHUNKS_TRASH_MS, NULL, test_error()));
    assert_int_equal(scratch_count(sub(&w.dir, "bad").text), 0);
}

static void a_damaged_file_with_a_damaged_row_is_lost(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < 3; i++) {
        struct dsdn_chunks_scrubbed scrubbed = {.lost_cnt = 1};
        damage = (struct damage){.table = FILES_TABLE, .flip = 1};
        must(store(w.s, &small, NOW, test_error()));
        flip(chunk_path(&w, &small, "objects"), 0);
        if (i == 0) assert_int_equal(place_of(w.s, &small), DSDN_CHUNK_ABSENT);
        if (i == 1) assert_int_equal(stage(w.s, &small, NOW, NULL), DSDN_E_AGAIN);
        if (i == 2) must(dsdn_chunks_scrub(w.s, NOW + 1, SMALL, &scrubbed, test_error()));
        assert_true(w.lost_cnt == i + 1 && usage().bad_bytes == SMALL && !usage().stored_cnt);
        assert_int_equal(scrubbed.lost_cnt, 1);
    }
}

static void an_index_that_cannot_be_trusted_is_rebuilt(void **state)
{
    (void)state;
    static const struct damage heads[] = {{HEAD_TABLE, 40, 1, 0, false},
                                          {HEAD_TABLE, 0, 3, 0, true},
                                          {HEAD_TABLE, 0, 1, 0, true},
                                          {HEAD_TABLE, 4, 1, 0, true},
                                          {HEAD_TABLE, 0, 0, 1, true}};
    static const int codes[] = {DSDN_E_MALFORMED, DSDN_E_TOO_LARGE};
    must(store(w.s, &small, NOW, test_error()));
    for (size_t i = 0; i < 7; i++) {
        if (i < 5)
            damage = heads[i];
        else
            fail_named("dsdn_index_check_file", codes[i - 5]);
        must(dsdn_chunks_drop(w.s, big.id, DSDN_DROP_PURGE, NOW, test_error()));
        world_reopen(&w);
        assert_true(w.report.index_rebuilt && usage().stored_cnt == 1);
    }
}

static void errors_of_the_index_keep_their_meaning(void **state)
{
    (void)state;
    static const int cases[][2] = {{EDQUOT, DSDN_E_NO_SPACE},        {EIO, DSDN_E_IO},
                                   {MDB_CORRUPTED, DSDN_E_CHECKSUM}, {MDB_PAGE_NOTFOUND, DSDN_E_CHECKSUM},
                                   {MDB_INVALID, DSDN_E_FORMAT},     {MDB_VERSION_MISMATCH, DSDN_E_FORMAT}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        put_error = cases[i][0];
        assert_int_equal(store(w.s, &small, NOW, NULL), cases[i][1]);
        assert_int_equal(place_of(w.s, &small), DSDN_CHUNK_STAGED);
    }
    put_error = 0;
    must(store(w.s, &small, NOW, test_error()));
    get_error = EIO;
    assert_int_equal(stage(w.s, &small, NOW, NULL), DSDN_E_IO);
    assert_int_equal(dsdn_chunks_scrub(w.s, NOW + 1, SMALL, NULL, NULL), DSDN_E_IO);
    dsdn_chunks_close(w.s);
    assert_int_equal(dsdn_chunks_open(w.dir.text, &w.options, &w.s, NULL, NULL), DSDN_E_IO);
    get_error = 0;
}

static void files_are_served_after_a_rebuild_even_on_a_full_disk(void **state)
{
    (void)state;
    uint8_t hashes[DSDN_LEAVES_MAX][32];
    uint32_t cnt, size;
    must(store(w.s, &small, DAY, test_error()));
    must(store(w.s, &big, DAY, test_error()));
    must(dsdn_chunks_drop(w.s, big.id, DSDN_DROP_TRASH, DAY, test_error()));
    rebuild();
    put_error = ENOSPC;
    must(read_back(w.s, &small, test_error()));
    must(leaves_in(w.s, big.id, hashes, &cnt, &size, test_error()));
    put_error = 0;
    assert_true(cnt == 3 && size == BIG && memcmp(hashes, big.leaves, 96) == 0);
    flip(chunk_path(&w, &big, "trash/1"), 0);
    assert_int_equal(leaves_in(w.s, big.id, hashes, &cnt, &size, NULL), DSDN_E_NOT_FOUND);
}

static void a_rebuild_takes_only_files_that_can_be_chunks(void **state)
{
    (void)state;
    static const char *const suffixes[] = {"", "00", ".", ":", "`", "g", "A"},
                             *const days[] = {"trash/x", "trash/000000000000000000001"};
    for (size_t i = 0; i < sizeof suffixes / sizeof *suffixes; i++)
        write_zeros(numbered("objects/00", 400, suffixes[i]), 1);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(mkdir(sub(&w.dir, days[i]).text, 0700), 0);
        write_zeros(numbered(days[i], 1, "0"), 1);
        write_zeros(numbered("objects/00", 300 + i, "0"), (off_t)DSDN_CHUNK_LARGE_MAX + i);
    }
    for (int i = 0; i <= 257; i++) write_zeros(numbered("objects/00", i, "0"), i > 0);
    rebuild();
    assert_true(usage().stored_cnt == 258 && usage().stored_bytes == 257 + DSDN_CHUNK_LARGE_MAX &&
                !usage().trash_cnt);
}

static void recovery_sets_aside_what_is_not_its_chunk(void **state)
{
    (void)state;
    static const off_t sizes[] = {0, 5, DSDN_CHUNK_LARGE_MAX + 1};
    struct dsdn_chunks_scrubbed scrubbed;
    for (int i = 0; i < 3; i++) write_zeros(numbered("objects/00", i, "0"), sizes[i]);
    write_zeros(numbered("objects/00", 4, "g"), 1);
    write_zeros(numbered("objects/00", 4, "00"), 1);
    leave_unindexed(&small);
    must(dsdn_chunks_scrub(w.s, NOW, 0, &scrubbed, test_error()));
    assert_true(!scrubbed.found_cnt && usage().bad_cnt == 1 && usage().bad_bytes == 5);
    assert_true(exists(numbered("bad", 1, "0")) && count_files(&w, "objects/00").cnt == 2);
}

static void recovery_repeats_a_directory_after_a_failure(void **state)
{
    (void)state;
    leave_unindexed(&small);
    for (int i = 0; i < small.id[0]; i++) must(dsdn_chunks_scrub(w.s, NOW, 0, NULL, test_error()));
    fail_named("dsdn_io_sync_parent", DSDN_E_IO);
    assert_int_equal(dsdn_chunks_scrub(w.s, NOW, 0, NULL, NULL), DSDN_E_IO);
    must(dsdn_chunks_scrub(w.s, NOW, 0, NULL, test_error()));
    assert_int_equal(place_of(w.s, &small), DSDN_CHUNK_STORED);
}

static void a_move_that_fails_half_way_asks_for_recovery(void **state)
{
    (void)state;
    must(store(w.s, &small, NOW, test_error()));
    must(dsdn_chunks_drop(w.s, small.id, DSDN_DROP_TRASH, NOW, test_error()));
    put_error = EIO;
    assert_int_equal(stage(w.s, &small, NOW, NULL), DSDN_E_IO);
    put_error = 0;
    rebuild();
    assert_true(w.report.unclean);
    flip(chunk_path(&w, &small, "objects"), 0);
    fail_named("dsdn_io_sync_parent", DSDN_E_IO);
    assert_int_equal(read_back(w.s, &small, NULL), DSDN_E_IO);
    world_reopen(&w);
    assert_true(w.report.unclean);
}

static void one_failed_read_or_another_disk_loses_nothing(void **state)
{
    (void)state;
    must(store(w.s, &small, NOW, test_error()));
    fail_named("dsdn_io_read_at", DSDN_E_IO);
    must(read_back(w.s, &small, test_error()));
    assert_true(call_failed());
    flip(chunk_path(&w, &small, "objects"), 0);
    flip(sub(&w.dir, "store.id"), 72);
    assert_int_equal(read_back(w.s, &small, NULL), DSDN_E_IO);
    write_zeros(sub(&w.dir, "store.id"), 80);
    assert_int_equal(dsdn_chunks_scrub(w.s, NOW + 1, SMALL, NULL, NULL), DSDN_E_IO);
    assert_int_equal(w.lost_cnt, 0);
}

static void an_identity_needs_its_length_and_magic(void **state)
{
    (void)state;
    static const off_t lengths[] = {109, 107, 108};
    dsdn_chunks_close(w.s);
    for (int i = 0; i < 3; i++) {
        flip(sub(&w.dir, "store.id"), i == 2 ? 7 : 100);
        write_zeros(sub(&w.dir, "store.id"), lengths[i]);
        assert_int_equal(dsdn_chunks_open(w.dir.text, &w.options, &w.s, NULL, NULL), DSDN_E_CHECKSUM);
    }
}

static void a_staged_file_that_changes_is_noticed(void **state)
{
    (void)state;
    const struct path file = chunk_path(&w, &big, "staging");
    stage_first_leaf(false);
    write_zeros(file, BIG + 1);
    assert_int_equal(stage(w.s, &big, NOW, NULL), DSDN_E_AGAIN);
    stage_first_leaf(false);
    write_zeros(file, 1);
    assert_int_equal(read_back(w.s, &big, NULL), DSDN_E_NOT_FOUND);
    assert_int_equal(unlink(file.text), 0);
    assert_int_equal(put_leaf(w.s, &big, 1, NULL), DSDN_E_IO);
    must(stage(w.s, &small, NOW, test_error()));
    assert_int_equal(unlink(chunk_path(&w, &small, "staging").text), 0);
    assert_int_equal(dsdn_chunks_commit(w.s, small.id, 1, NOW, NULL, NULL), DSDN_E_IO);
    assert_int_equal(place_of(w.s, &small), DSDN_CHUNK_ABSENT);
}

static void a_stage_is_resumed_only_if_its_files_fit_and_the_chunk_is_not_stored(void **state)
{
    (void)state;
    const struct path file = chunk_path(&w, &big, "staging");
    struct path map = file;
    memcpy(strchr(map.text, 0), ".map", 5);
    for (int i = 0; i < 4; i++) {
        stage_first_leaf(false);
        if (i < 2) write_zeros(map, 96 + 3 * 33 + (i ? 1 : -1));
        if (i == 2) write_zeros(file, BIG + 1);
        if (i == 3) write_zeros(chunk_path(&w, &big, "objects"), BIG);
        rebuild();
        assert_true(!w.report.staged_cnt && w.report.removed_cnt == 2);
    }
}

static void a_damaged_row_leaves_the_totals_right(void **state)
{
    (void)state;
    must(store(w.s, &big, NOW, test_error()));
    must(dsdn_chunks_drop(w.s, big.id, DSDN_DROP_TRASH, NOW, test_error()));
    for (int i = 0; i < 4; i++) {
        if (i == 2) must(store(w.s, &big, NOW, test_error()));
        damage = (struct damage){.table = FILES_TABLE, .flip = 1};
        must(store(w.s, &small, NOW, test_error()));
        if (i % 2) must(read_back(w.s, &small, test_error()));
        check_usage(&w);
        must(dsdn_chunks_drop(w.s, small.id, DSDN_DROP_PURGE, NOW, test_error()));
        check_usage(&w);
    }
}

static void trash_with_a_damaged_row(void)
{
    must(store(w.s, &small, NOW, test_error()));
    damage = (struct damage){.table = FILES_TABLE, .flip = 1};
    must(dsdn_chunks_drop(w.s, small.id, DSDN_DROP_TRASH, NOW, test_error()));
}

static void trash_with_a_damaged_row_is_purged_or_replaced(void **state)
{
    (void)state;
    write_zeros(sub(&w.dir, "trash/notes"), 0);
    for (int replaced = 0; replaced < 2; replaced++) {
        trash_with_a_damaged_row();
        if (replaced) must(store(w.s, &small, NOW, test_error()));
        must(dsdn_chunks_drop(w.s, small.id, replaced ? DSDN_DROP_TRASH : DSDN_DROP_PURGE, NOW + DAY,
                              test_error()));
        assert_int_equal(count_files(&w, "trash").bytes, replaced ? SMALL : 0);
    }
    must(dsdn_chunks_expire(w.s, NOW + DSDN_CHUNKS_TRASH_MS, NULL, test_error()));
    assert_int_equal(usage().trash_bytes, SMALL); /* the newer copy has another day */
}

static void trash_with_a_damaged_row_expires_on_time(void **state)
{
    (void)state;
    struct dsdn_chunks_expired expired;
    trash_with_a_damaged_row();
    must(dsdn_chunks_empty_trash(w.s, NOW, unwanted, NULL, test_error()));
    for (uint64_t due = 0; due < 2; due++) {
        must(dsdn_chunks_expire(w.s, NOW + DSDN_CHUNKS_TRASH_MS - 1 + due, &expired, test_error()));
        assert_true(expired.trash_cnt == due && expired.trash_bytes == due * SMALL);
        check_usage(&w);
    }
}

static void trash_expires_after_a_failed_read_of_the_index(void **state)
{
    (void)state;
    must(store(w.s, &small, NOW, test_error()));
    must(dsdn_chunks_drop(w.s, small.id, DSDN_DROP_TRASH, NOW, test_error()));
    get_error = EIO;
    int rc = dsdn_chunks_expire(w.s, NOW + DSDN_CHUNKS_TRASH_MS, NULL, NULL);
    get_error = 0;
    must(dsdn_chunks_expire(w.s, NOW + DSDN_CHUNKS_TRASH_MS, NULL, test_error()));
    assert_int_equal(count_files(&w, "trash").cnt, 0);
    assert_int_equal(rc, DSDN_E_IO);
}

static void a_chunk_with_a_damaged_row_goes_to_the_trash(void **state)
{
    (void)state;
    for (uint64_t has_file = 0; has_file < 2; has_file++) {
        damage = (struct damage){.table = FILES_TABLE, .flip = 1};
        must(store(w.s, &small, NOW, test_error()));
        if (!has_file) assert_int_equal(unlink(chunk_path(&w, &small, "objects").text), 0);
        must(dsdn_chunks_drop(w.s, small.id, DSDN_DROP_TRASH, NOW, test_error()));
        assert_true(!usage().stored_cnt && usage().trash_cnt == has_file);
        check_usage(&w);
    }
    must(dsdn_chunks_reserve(w.s, small.id, SMALL, small.root, NOW, &place, test_error()));
    must(read_back(w.s, &small, test_error()));
}

static void trash_with_a_damaged_row_is_emptied_after_its_last_day(void **state)
{
    (void)state;
    const uint64_t day_end = (NOW / DAY + 1) * DAY;
    assert_int_equal(mkdir(sub(&w.dir, "trash/99999").text, 0700), 0);
    trash_with_a_damaged_row();
    for (uint64_t due = 0; due < 2; due++) {
        must(dsdn_chunks_empty_trash(w.s, day_end + DSDN_CHUNKS_TRASH_MS - 2 + due, unwanted, NULL,
                                     test_error()));
        assert_int_equal(usage().trash_cnt, !due);
        check_usage(&w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_chunk_whose_staged_file_is_lost_starts_again),
        TEST(a_damaged_map_is_not_believed),
        TEST(damaged_trash_is_neither_served_nor_taken_back),
        TEST(a_removed_working_directory_has_no_store),
        TEST(a_file_that_cannot_be_opened_does_not_stop_the_scrub),
        TEST(recovery_skips_what_it_cannot_read_and_returns_to_it),
        TEST(recovery_skips_what_it_cannot_move_and_returns_to_it),
        TEST(a_damaged_row_is_made_again_from_the_file),
        TEST(an_emptied_file_with_a_damaged_row_expires),
        TEST(a_damaged_file_with_a_damaged_row_is_lost),
        TEST(an_index_that_cannot_be_trusted_is_rebuilt),
        TEST(errors_of_the_index_keep_their_meaning),
        TEST(files_are_served_after_a_rebuild_even_on_a_full_disk),
        TEST(a_rebuild_takes_only_files_that_can_be_chunks),
        TEST(recovery_sets_aside_what_is_not_its_chunk),
        TEST(recovery_repeats_a_directory_after_a_failure),
        TEST(a_move_that_fails_half_way_asks_for_recovery),
        TEST(one_failed_read_or_another_disk_loses_nothing),
        TEST(an_identity_needs_its_length_and_magic),
        TEST(a_staged_file_that_changes_is_noticed),
        TEST(a_stage_is_resumed_only_if_its_files_fit_and_the_chunk_is_not_stored),
        TEST(a_damaged_row_leaves_the_totals_right),
        TEST(trash_with_a_damaged_row_is_purged_or_replaced),
        TEST(trash_with_a_damaged_row_expires_on_time),
        TEST(trash_expires_after_a_failed_read_of_the_index),
        TEST(a_chunk_with_a_damaged_row_goes_to_the_trash),
        TEST(trash_with_a_damaged_row_is_emptied_after_its_last_day),
    };
    small = chunk_make(1, SMALL);
    big = chunk_make(2, BIG);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    free(small.bytes);
    free(big.bytes);
    return failed;
}
