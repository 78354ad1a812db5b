/* The times and limits of packs: when they are sealed, pushed again and evicted, and which files count as packs. */
#include "tests/support/packs_rig.h"

enum { SECOND = 1000, MINUTE = 60 * SECOND };

static bool is_open(struct bucket_span span)
{
    return stored(span) == DSDN_E_AGAIN && strstr(test_error()->message, "to be sealed");
}

/* ---- open packs ---- */

static void an_append_is_never_empty_too_large_or_for_another_owner(void **state)
{
    static const struct bucket_id theirs = {{9}, {2}};
    struct bucket_span span;
    (void)state;
    assert_int_equal(packs_append(w.packs, &bucket, NULL, (struct dsdn_view){data, 0}, PACKS_SPLIT, &span, NULL), DSDN_E_USAGE);
    assert_int_equal(packs_append(w.packs, &bucket, NULL, (struct dsdn_view){data, BUCKET_PACK_MAX + 1}, PACKS_WHOLE, &span, NULL), DSDN_E_USAGE);
    assert_int_equal(packs_append(w.packs, &theirs, NULL, (struct dsdn_view){data, 1}, PACKS_WHOLE, &span, NULL), DSDN_E_LOCKED);
    assert_int_equal(files_in("spool"), 0);
}

static void whole_bytes_fill_a_pack_exactly_or_begin_the_next(void **state)
{
    (void)state;
    for (size_t extra = 0; extra < 2; extra++) {
        const struct bucket_span a = append(NULL, 0, BUCKET_PACK_MAX - 10, PACKS_WHOLE), b = append(NULL, 0, 10 + extra, PACKS_WHOLE);
        assert_int_equal(b.pack, a.pack + extra);
        assert_int_equal(b.len, 10 + extra);
        assert_false(is_open(a));
        packs_discard(w.packs, &bucket, a.pack);
    }
}

static void an_idle_pack_is_sealed_after_a_minute_in_a_lane_and_otherwise_an_hour(void **state)
{
    struct packs_lane lane = {.fresh = true};
    (void)state;
    step(0);
    const struct bucket_span shared = append(NULL, 0, 10, PACKS_WHOLE), held = append(&lane, 0, 10, PACKS_SPLIT);
    step(SECOND);
    append(&lane, 0, 10, PACKS_SPLIT);
    step(MINUTE - 1);
    assert_true(is_open(held));
    step(1);
    assert_false(is_open(held));
    step(59 * MINUTE - SECOND - 1);
    assert_true(is_open(shared));
    step(1);
    assert_false(is_open(shared));
}

static void at_most_256_packs_are_open(void **state)
{
    struct bucket_span first = {0};
    (void)state;
    for (int i = 0; i <= 256; i++) {
        if (i) assert_true(is_open(first));
        const struct bucket_span span = append(&(struct packs_lane){.fresh = true}, 0, 1, PACKS_WHOLE);
        if (!i) first = span;
    }
    assert_false(is_open(first));
}

static void a_full_spool_seals_its_largest_pack_and_the_next_after_30_seconds(void **state)
{
    static const size_t sizes[] = {10, 30, 20};
    struct bucket_span spans[3];
    (void)state;
    step(0);
    for (int i = 0; i < 3; i++) spans[i] = append(&(struct packs_lane){.fresh = true}, 0, sizes[i], PACKS_WHOLE);
    step(SECOND);
    packs_make_room(w.packs, 1);
    step(30 * SECOND - 1);
    packs_make_room(w.packs, 1);
    assert_true(is_open(spans[0]) && !is_open(spans[1]) && is_open(spans[2]));
    step(1);
    packs_make_room(w.packs, 1);
    assert_true(is_open(spans[0]) && !is_open(spans[2]));
}

static void a_full_spool_drops_only_as_many_stored_packs_as_it_must(void **state)
{
    struct bucket_span spans[3];
    (void)state;
    w.net->settle_lag = 100;
    for (int i = 0; i < 3; i++) spans[i] = append(NULL, 0, 100, PACKS_LAST);
    turns(2);
    w.net->log_away = true;
    packs_make_room(w.packs, 200);
    assert_int_equal(status().spool_bytes, 300);
    w.net->log_away = false;
    packs_make_room(w.packs, 200);
    assert_int_equal(packs_place(w.packs, &bucket, spans[1].pack), PACKS_FROM_SPOOL);
    assert_int_equal(packs_place(w.packs, &bucket, spans[2].pack), PACKS_IN_SPOOL);
}

static ssize_t (*write_next)(void *self, int fd, const void *bytes, size_t len, uint64_t offset);

static ssize_t write_once_otherwise(void *self, int fd, const void *bytes, size_t len, uint64_t offset)
{
    ssize_t (*write_now)(void *, int, const void *, size_t, uint64_t) = write_next ? write_next : dsdn_io_system.pwrite;
    write_next = NULL;
    return write_now(self, fd, bytes, len, offset);
}

static ssize_t write_and_run_out_of_space(void *self, int fd, const void *bytes, size_t len, uint64_t offset)
{
    assert_true(dsdn_io_system.pwrite(self, fd, bytes, len, offset) > 0);
    errno = ENOSPC;
    return -1;
}

static int append_to_a_full_disk(void)
{
    struct bucket_span span;
    write_next = write_and_run_out_of_space;
    return packs_append(w.packs, &bucket, NULL, (struct dsdn_view){data, 50}, PACKS_WHOLE, &span, NULL);
}

static void a_failed_append_leaves_nothing_and_the_cache_gives_way_first(void **state)
{
    static struct dsdn_io io;
    (void)state;
    io = dsdn_io_system;
    io.pwrite = write_once_otherwise;
    w.options.io = &io;
    reopen();
    assert_int_equal(append_to_a_full_disk(), DSDN_E_NO_SPACE);
    assert_int_equal(files_in("spool"), 0);
    const struct bucket_span a = append(NULL, 0, 100, PACKS_WHOLE);
    assert_int_equal(append_to_a_full_disk(), DSDN_E_NO_SPACE);
    packs_seal(w.packs, &bucket, a.pack);
    turns(2);
    reopen();
    assert_int_equal(status().cache_bytes, 100);
    assert_int_equal(append_to_a_full_disk(), DSDN_OK);
    assert_int_equal(status().cache_bytes, 0);
}

/* ---- pushes ---- */

static void expect_push_after(uint64_t ms)
{
    const uint64_t before = w.net->count.pushes;
    step(ms - 1);
    assert_int_equal(w.net->count.pushes, before);
    step(SECOND + 1); /* the packs are looked at once a second */
    assert_int_equal(w.net->count.pushes, before + 1);
}

static void end_transfers(void)
{
    assert_true(fake_serve(w.net));
    step(0);
}

static void failed_pushes_double_the_pause_up_to_64_seconds(void **state)
{
    static const uint64_t seconds[] = {1, 2, 4, 8, 16, 32, 64, 64};
    (void)state;
    w.net->nodes_away = true;
    append(NULL, 0, 100, PACKS_LAST);
    turn();
    for (size_t i = 0; i < sizeof seconds / sizeof *seconds; i++) {
        end_transfers();
        expect_push_after(seconds[i] * SECOND);
    }
    w.net->nodes_away = false;
    end_transfers();
    expect_push_after(30 * SECOND); /* it was confirmed, but no copy has gone live */
}

static void a_push_is_given_up_after_ten_minutes(void **state)
{
    (void)state;
    w.net->nodes_slow = true;
    const struct bucket_span a = append(NULL, 0, 100, PACKS_LAST);
    turn();
    step(10 * MINUTE - 1);
    assert_non_null(w.net->transfers);
    step(1);
    assert_null(w.net->transfers);
    assert_int_equal(stored(a), DSDN_E_AGAIN);
    assert_non_null(strstr(test_error()->message, "within 10 minutes"));
}

static void large_pushes_hold_at_most_48_mib(void **state)
{
    (void)state;
    w.net->nodes_slow = true;
    for (int i = 0; i < 4; i++) append(NULL, 0, 12 * MIB + 1, PACKS_LAST);
    turns(2);
    assert_true(w.net->count.declares == 4 && w.net->count.pushes == 3);
}

static void small_packs_pass_large_ones(void **state)
{
    struct remote_change first;
    (void)state;
    w.net->nodes_slow = true;
    const struct bucket_span large = append(NULL, 0, MIB + 1, PACKS_LAST);
    append(NULL, 0, MIB, PACKS_LAST);
    step(0);
    assert_int_equal(packs_undeclared(w.packs, &bucket, &first, 1), 1);
    assert_int_equal(first.pack, large.pack);
    turn();
    assert_int_equal(w.net->transfers->push->pack, large.pack); /* the latest */
    assert_int_equal(w.net->count.pushes, 2);
}

/* ---- what the log says ---- */

static void change_the_log(void)
{
    w.net->stamp++;
    step(0);
}

static void a_pack_that_the_log_has_with_other_bytes_is_not_stored(void **state)
{
    (void)state;
    w.net->nodes_slow = true;
    const struct bucket_span a = append(NULL, 0, 100, PACKS_LAST);
    turn();
    fake_find(w.net, FAKE_PACK, &bucket, a.pack)->pack.leaf_root[31] ^= 1;
    change_the_log();
    assert_int_equal(stored(a), DSDN_E_INCOMPLETE);
    assert_null(w.net->transfers);
}

static void a_pack_that_has_grown_in_another_directory_is_not_cached(void **state)
{
    (void)state;
    w.net->nodes_slow = true;
    const struct bucket_span a = append(NULL, 0, 100, PACKS_LAST);
    turn();
    struct remote_pack *row = &fake_find(w.net, FAKE_PACK, &bucket, a.pack)->pack;
    row->size = 200;
    row->leaf_root[0] ^= 1;
    change_the_log();
    assert_null(w.net->transfers);
    row->live = 3;
    change_the_log();
    must(stored(a));
    assert_int_equal(files_in("spool") + files_in("cache"), 0);
}

static void a_deleted_pack_is_declared_again_once_its_row_has_gone(void **state)
{
    struct remote_change change;
    (void)state;
    const struct bucket_span a = append(NULL, 0, 100, PACKS_LAST);
    turn();
    fake_find(w.net, FAKE_PACK, &bucket, a.pack)->pack.deleted = true;
    change_the_log();
    assert_int_equal(packs_undeclared(w.packs, &bucket, &change, 1), 0);
    assert_int_equal(status().undeclared_bytes, 100);
    packs_discard_deleted(w.packs, &bucket);
    turns(3);
    must(stored(a));
}

static void a_pack_is_gone_only_by_the_newest_state(void **state)
{
    uint32_t size;
    (void)state;
    const struct bucket_span a = {far_pack(100), 0, 100};
    assert_true(packs_size(w.packs, &bucket, a.pack, &size) && size == 100);
    fake_find(w.net, FAKE_PACK, &bucket, a.pack)->pack.deleted = true;
    assert_false(packs_size(w.packs, &bucket, a.pack, &size));
    assert_int_equal(stored(a), DSDN_E_INCOMPLETE);
    assert_int_equal(try_read(a, 0), DSDN_E_INCOMPLETE);
    w.net->log_away = true;
    assert_int_equal(stored(a), DSDN_E_AGAIN);
    assert_int_equal(try_read(a, 0), DSDN_E_IO);
}

static void add_id(void *self, uint64_t id)
{
    *(uint64_t *)self += id;
}

static void holds_and_sums_are_kept_for_each_bucket(void **state)
{
    static const struct bucket_id other = {{1}, {3}};
    static const struct bucket_span spans[] = {{1, 0, 1}, {10, 0, 1}, {100, 0, 1}};
    static const struct bucket_extent extents[] = {{.span_cnt = 2, .spans = spans}, {.span_cnt = 1, .spans = spans + 2}};
    struct packs_hold ours = {.bucket = &bucket, .extents = extents, .extent_cnt = 2}, theirs = {.bucket = &other, .extents = extents, .extent_cnt = 1};
    struct packs_status of_other;
    struct bucket_span span;
    uint64_t sum = 0;
    (void)state;
    packs_hold(w.packs, &ours);
    packs_hold(w.packs, &theirs);
    packs_each_held(w.packs, &bucket, add_id, &sum);
    packs_unhold(&ours);
    packs_each_held(w.packs, &bucket, add_id, &sum);
    packs_unhold(&theirs);
    assert_int_equal(sum, 111);

    const struct bucket_span a = append(NULL, 0, 100, PACKS_WHOLE);
    must(packs_append(w.packs, &other, NULL, (struct dsdn_view){data, 7}, PACKS_WHOLE, &span, test_error()));
    packs_status(w.packs, &other, &of_other);
    assert_true(of_other.spool_bytes == 7 && status().spool_bytes == 107);
    packs_new_container(w.packs, &bucket);
    assert_true(packs_container_in_use(w.packs, &bucket, a.pack + 1)); /* the spool still has a pack of it */
    assert_false(packs_container_in_use(w.packs, &bucket, span.pack));
}

/* ---- reads ---- */

static void a_failed_fetch_is_reported_for_a_second(void **state)
{
    (void)state;
    const struct bucket_span a = {far_pack(100), 0, 100};
    w.net->nodes_away = true;
    assert_int_equal(try_read(a, 0), DSDN_E_AGAIN);
    end_transfers();
    step(SECOND - 1);
    assert_int_equal(try_read(a, 0), DSDN_E_IO);
    assert_non_null(strstr(test_error()->message, "no node serves the pack"));
    step(1);
    assert_int_equal(try_read(a, 0), DSDN_E_AGAIN);
    fake_erase(w.net, fake_find(w.net, FAKE_PACK, &bucket, a.pack));
    end_transfers();
    assert_int_equal(try_read(a, 0), DSDN_E_INCOMPLETE);
}

static void use_memory_only(size_t leaves)
{
    w.options.dir = NULL;
    w.options.memory_max = leaves * LEAF;
    reopen();
    step(0);
}

static void fetching_ahead_takes_half_of_the_memory_until_it_is_read_or_old(void **state)
{
    (void)state;
    const uint64_t id = far_pack(8 * LEAF);
    use_memory_only(4);
    packs_prefetch(w.packs, &bucket, (struct bucket_span){id, 0, 8 * LEAF});
    assert_int_equal(w.net->count.fetched_bytes, 2 * LEAF);
    end_transfers();
    assert_int_equal(expect((struct bucket_span){id, 0, LEAF + 1}, 0), 0);
    packs_prefetch(w.packs, &bucket, (struct bucket_span){id, 2 * LEAF, 6 * LEAF});
    assert_int_equal(w.net->count.fetched_bytes, 3 * LEAF);
    end_transfers();
    step(9 * SECOND);
    packs_prefetch(w.packs, &bucket, (struct bucket_span){id, 3 * LEAF, 5 * LEAF});
    assert_int_equal(w.net->count.fetched_bytes, 3 * LEAF);
    step(SECOND);
    packs_prefetch(w.packs, &bucket, (struct bucket_span){id, 3 * LEAF, 5 * LEAF});
    assert_int_equal(w.net->count.fetched_bytes, 5 * LEAF);
}

static void a_reader_that_has_left_holds_its_memory_for_five_seconds(void **state)
{
    (void)state;
    const uint64_t id = far_pack(2 * LEAF);
    const struct bucket_span first = {id, 0, 1}, second = {id, LEAF, 1};
    use_memory_only(1);
    assert_int_equal(try_read(first, 0), DSDN_E_AGAIN);
    end_transfers();
    step(4 * SECOND);
    assert_int_equal(try_read(second, 0), DSDN_E_AGAIN);
    assert_int_equal(w.net->count.fetches, 1);
    assert_true(step(SECOND));
    assert_int_equal(w.net->count.fetches, 2);
}

/* ---- files ---- */

static void a_pack_larger_than_the_cache_evicts_nothing(void **state)
{
    (void)state;
    w.options.cache_max = 1000;
    reopen();
    append(NULL, 0, 1000, PACKS_LAST);
    const struct bucket_span large = append(NULL, 0, 1001, PACKS_LAST);
    turns(2);
    assert_int_equal(expect(large, 0), 1);
    assert_int_equal(status().cache_bytes, 1000);
    w.options.cache_max = 999;
    reopen();
    assert_int_equal(files_in("cache"), 0);
}

static struct path file_of(const char *folder, uint8_t owner, const char *rest)
{
    char name[300];
    snprintf(name, sizeof name, "%s/%02x%062d-02%062d-%s", folder, owner, 0, 0, rest);
    return sub(&w.dir, name);
}

static void only_files_with_the_names_of_packs_are_taken(void **state)
{
    static const struct {
        const char *folder, *rest;
        uint8_t owner;
        uint64_t spooled, cached;
    } cases[] = {
        {"spool", "0000000000000400", 1, 10, 0},
        {"spool", "0000000000000400", 9, 0, 0},
        {"spool", "0000000000000A00", 1, 0, 0},
        {"spool", "0000000000000400.00000000-00000000", 1, 0, 0},
        {"cache", "0000000000000400", 9, 0, 10},
        {"cache", "00000000000004000", 1, 0, 0},
        {"cache", "0000000000000400.00040000-00000000", 1, 0, 10},
        {"cache", "0000000000000400.00040001-00000000", 1, 0, 0},
        {"cache", "0000000000000400-00040000-00000000", 1, 0, 0},
        {"cache", "0000000000000400.00040000.00000000", 1, 0, 0},
        {"cache", "0000000000000400.f0000000-00000000", 1, 0, 0},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct path path = file_of(cases[i].folder, cases[i].owner, cases[i].rest);
        spew(path.text, data, 10);
        reopen();
        assert_int_equal(status().spool_bytes, cases[i].spooled);
        assert_int_equal(status().cache_bytes, cases[i].cached);
        assert_int_equal(unlink(path.text), 0);
    }
}

static void what_a_power_cut_leaves_is_removed_except_by_a_reader(void **state)
{
    (void)state;
    spew(file_of("spool", 1, "0000000000000400").text, data, 10);
    spew(file_of("cache", 1, "0000000000000400").text, data, 10);
    spew(file_of("spool", 1, "0000000000000401").text, data, 0);
    for (int writes = 0; writes < 2; writes++) {
        w.options.read_only = !writes;
        reopen();
        assert_int_equal(files_in("spool"), 2 - writes);
        assert_int_equal(files_in("cache"), 1 - writes);
    }
}

/* ---- a disk that fails ---- */

static struct {
    int open_errno, sync_errno; /* for the next call */
    int syncs;
} disk;

static int fail_once(int *number)
{
    errno = *number;
    *number = 0;
    return -1;
}

static int open_or_fail(void *self, const char *path, int flags, mode_t mode)
{
    return disk.open_errno ? fail_once(&disk.open_errno) : dsdn_io_system.open(self, path, flags, mode);
}

static int sync_or_fail(void *self, int fd)
{
    (void)self, (void)fd;
    if (disk.sync_errno) return fail_once(&disk.sync_errno);
    disk.syncs++;
    return 0;
}

static void use_failing_disk(void)
{
    static struct dsdn_io io;
    io = dsdn_io_system;
    io.open = open_or_fail;
    io.fsync = sync_or_fail;
    w.options.io = &io;
    reopen();
    step(0);
    memset(&disk, 0, sizeof disk);
}

static void expect_waiting(struct bucket_span span, const char *reason)
{
    assert_int_equal(stored(span), DSDN_E_AGAIN);
    if (!strstr(test_error()->message, reason)) fail_msg("'%s' lacks '%s'", test_error()->message, reason);
}

static void only_a_sync_that_may_have_lost_bytes_breaks_the_spool(void **state)
{
    static const struct {
        int open_errno, sync_errno;
        int first, second; /* the results of two syncs */
        int syncs;
    } cases[] = {
        {EINTR, 0, 0, 0, 1},
        {EMFILE, 0, 0, 0, 1},
        {ENFILE, 0, 0, 0, 1},
        {ENOENT, 0, 0, 0, 0},
        {EIO, 0, DSDN_E_IO, 0, 1},
        {0, EINTR, 0, 0, 1},
        {0, ENOENT, DSDN_E_IO, DSDN_E_IO, 0},
        {0, ENOSPC, DSDN_E_NO_SPACE, DSDN_E_NO_SPACE, 0},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        use_failing_disk();
        const struct bucket_span a = append(NULL, 0, 10, PACKS_WHOLE);
        disk.open_errno = cases[i].open_errno;
        disk.sync_errno = cases[i].sync_errno;
        assert_int_equal(sync_all(), cases[i].first);
        assert_int_equal(sync_all(), cases[i].second);
        assert_int_equal(disk.syncs, cases[i].syncs);
        packs_seal(w.packs, &bucket, a.pack);
        expect_waiting(a, cases[i].second ? "cannot sync the spool" : "synced and hashed");
        packs_discard(w.packs, &bucket, a.pack);
    }
}

static void a_pack_that_cannot_be_opened_is_hashed_and_pushed_a_second_later(void **state)
{
    (void)state;
    use_failing_disk();
    const struct bucket_span a = append(NULL, 0, 10, PACKS_LAST);
    disk.open_errno = EIO;
    step(0);
    step(SECOND - 1);
    expect_waiting(a, "waiting to store");
    assert_true(step(1));
    expect_waiting(a, "declared in the log");
    must(sync_all());
    assert_int_equal(disk.syncs, 1);
    disk.open_errno = EIO;
    turn();
    step(SECOND - 1);
    expect_waiting(a, "waiting to store");
    assert_int_equal(w.net->count.pushes, 0);
    assert_true(step(1));
    end_transfers();
    expect_waiting(a, "0 of 3 copies");
}

static void a_damaged_or_removed_spool_is_an_io_error(void **state)
{
    struct bucket_span a = append(NULL, 0, 10, PACKS_LAST);
    char id[17];
    uint32_t size;
    (void)state;
    assert_true(packs_size(w.packs, &bucket, a.pack, &size) && size == 10);
    assert_int_equal(try_read((struct bucket_span){a.pack, 1, 10}, 0), DSDN_E_TRUNCATED);
    (void)snprintf(id, sizeof id, "%016llx", (unsigned long long)a.pack);
    assert_int_equal(truncate(file_of("spool", 1, id).text, 9), 0);
    assert_int_equal(try_read(a, 0), DSDN_E_IO);
    turn();
    assert_true(w.net->count.declares == 0 && files_in("spool") == 1);
    packs_discard(w.packs, &bucket, a.pack);
    assert_int_equal(rmdir(sub(&w.dir, "spool").text), 0);
    assert_int_equal(packs_append(w.packs, &bucket, NULL, (struct dsdn_view){data, 1}, PACKS_WHOLE, &a, NULL),
                     DSDN_E_IO);
}

/* ---- limits of transfers ---- */

static void a_failed_push_holds_up_the_other_packs_for_a_second(void **state)
{
    (void)state;
    w.net->nodes_away = true;
    for (int i = 0; i < 9; i++) append(NULL, 0, 1, PACKS_LAST);
    turn();
    end_transfers();
    step(SECOND - 1);
    assert_int_equal(w.net->count.pushes, 8);
    step(1);
    assert_int_equal(w.net->count.pushes, 16);
}

static void nodes_get_a_minute_to_copy_and_a_fallback_keeps_the_spool(void **state)
{
    struct packs_status of_bucket;
    (void)state;
    w.net->settle_lag = 100;
    w.net->live_max = 2;
    const struct bucket_span a = append(NULL, 0, 100, PACKS_LAST);
    turns(2);
    expect_push_after(MINUTE);
    packs_make_room(w.packs, 1);
    assert_true(packs_mostly_stored(w.packs, &bucket, a.pack));
    w.net->live_max = 0;
    w.net->fallback = true;
    turn();
    assert_false(packs_mostly_stored(w.packs, &bucket, a.pack));
    packs_make_room(w.packs, 1);
    packs_status(w.packs, &bucket, &of_bucket);
    assert_true(of_bucket.spool_bytes == 100 && of_bucket.stored_bytes == 100);
    reopen();
    must(stored(a));
    assert_int_equal(status().stored_bytes, 0);
}

static void only_64_lanes_hold_a_pack_unless_they_are_fresh(void **state)
{
    struct packs_lane lanes[66] = {[65].fresh = true};
    (void)state;
    for (int i = 0; i < 66; i++) {
        append(&lanes[i], 0, 1, PACKS_SPLIT);
        assert_int_equal(lanes[i].pack != 0, i != 64);
    }
    packs_release(w.packs, &bucket, &lanes[0]);
    packs_seal(w.packs, &bucket, lanes[1].pack);
    append(&lanes[64], 0, 1, PACKS_SPLIT);
    assert_true(lanes[64].pack && !lanes[0].pack);
}

/* A pack that only the log has. */
static void declare(const struct bucket_id *owner, uint64_t id, uint32_t size)
{
    fake_put(w.net, FAKE_PACK, owner, id)->pack = (struct remote_pack){.id = id, .size = size};
}

static void fetching_ahead_goes_in_runs_of_at_most_eight_leaves(void **state)
{
    static const struct {
        uint32_t memory, ahead;   /* in leaves */
        uint32_t fetches, leaves; /* beside the one for the read */
    } cases[] = {{128, 0, 0, 0},   {128, 3, 1, 3}, {128, 15, 1, 8},
                 {128, 16, 2, 16}, {32, 8, 2, 8},  {16, 20, 4, 8}};
    (void)state;
    declare(&bucket, 1, BUCKET_PACK_MAX);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        use_memory_only(cases[i].memory);
        w.net->count = (struct fake_counters){0};
        assert_int_equal(try_read((struct bucket_span){1, 0, LEAF}, cases[i].ahead * LEAF), DSDN_E_AGAIN);
        assert_int_equal(w.net->count.fetches, 1 + cases[i].fetches);
        assert_int_equal(w.net->count.fetched_bytes / LEAF, 1 + cases[i].leaves);
    }
    use_memory_only(256);
    w.net->count.fetches = 0;
    for (uint64_t id = 1; id <= 65; id++) {
        declare(&bucket, id, 1);
        packs_prefetch(w.packs, &bucket, (struct bucket_span){id, 0, 1});
    }
    assert_int_equal(w.net->count.fetches, 64);
}

static void a_stalled_fetch_yields_after_three_seconds_and_only_to_another_owner(void **state)
{
    static const struct {
        struct bucket_id reader;
        uint32_t ms;
        bool yields;
    } cases[] = {{{{9}, {2}}, 2999, false}, {{{9}, {2}}, 3000, true}, {{{1}, {3}}, MINUTE, false}};
    const struct bucket_span span = {1, 0, 3 * LEAF};
    (void)state;
    declare(&bucket, 1, 4 * LEAF);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        declare(&cases[i].reader, 1, span.len);
        use_memory_only(4);
        w.net->count.fetches = 0;
        assert_int_equal(try_read(span, 0), DSDN_E_AGAIN);
        step(cases[i].ms);
        assert_int_equal(packs_read(w.packs, &cases[i].reader, span, 0, got, NULL), DSDN_E_AGAIN);
        /* Nothing is fetched ahead after a failure, or while a reader waits for memory. */
        assert_int_equal(try_read(span, LEAF), cases[i].yields ? DSDN_E_IO : DSDN_E_AGAIN);
        assert_int_equal(w.net->count.fetches, 1 + cases[i].yields);
    }
}

static void a_slow_fetch_stays_for_its_reader_who_then_admits_the_next(void **state)
{
    const uint64_t id = far_pack(LEAF + 1);
    const struct bucket_span first = {id, 0, 1}, second = {id, LEAF, 1};
    (void)state;
    use_memory_only(1);
    assert_int_equal(try_read(first, 0), DSDN_E_AGAIN);
    step(MINUTE);
    end_transfers();
    step(SECOND);
    assert_int_equal(try_read(second, 0), DSDN_E_AGAIN);
    must(try_read(first, 0));
    assert_int_equal(w.net->count.fetches, 2);
}

static void a_small_piece_counts_as_8_kib_of_memory(void **state)
{
    struct bucket_span spans[3];
    (void)state;
    for (int i = 0; i < 3; i++) spans[i] = (struct bucket_span){far_pack(10), 0, 10};
    w.options.dir = NULL;
    for (size_t lacks = 0; lacks < 2; lacks++) {
        w.options.memory_max = LEAF + 16 * KIB - lacks;
        reopen();
        for (int i = 0; i < 3; i++) assert_int_equal(expect(spans[i], 0), 1);
        assert_int_equal(expect(spans[0], 0), lacks);
    }
}

static void only_a_regular_file_of_at_most_16_mib_is_spooled(void **state)
{
    (void)state;
    const struct path large = file_of("spool", 1, "0000000000001000");
    assert_int_equal(mkdir(file_of("spool", 1, "0000000000001001").text, 0700), 0);
    assert_int_equal(symlink("none", file_of("spool", 1, "0000000000001002").text), 0);
    spew(large.text, data, 1);
    for (int over = 0; over < 2; over++) {
        assert_int_equal(truncate(large.text, BUCKET_PACK_MAX + over), 0);
        reopen();
        assert_int_equal(status().spool_bytes, over ? 0 : BUCKET_PACK_MAX);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_append_is_never_empty_too_large_or_for_another_owner),
        TEST(whole_bytes_fill_a_pack_exactly_or_begin_the_next),
        TEST(an_idle_pack_is_sealed_after_a_minute_in_a_lane_and_otherwise_an_hour),
        TEST(at_most_256_packs_are_open),
        TEST(a_full_spool_seals_its_largest_pack_and_the_next_after_30_seconds),
        TEST(a_full_spool_drops_only_as_many_stored_packs_as_it_must),
        TEST(a_failed_append_leaves_nothing_and_the_cache_gives_way_first),
        TEST(failed_pushes_double_the_pause_up_to_64_seconds),
        TEST(a_push_is_given_up_after_ten_minutes),
        TEST(large_pushes_hold_at_most_48_mib),
        TEST(small_packs_pass_large_ones),
        TEST(a_pack_that_the_log_has_with_other_bytes_is_not_stored),
        TEST(a_pack_that_has_grown_in_another_directory_is_not_cached),
        TEST(a_deleted_pack_is_declared_again_once_its_row_has_gone),
        TEST(a_pack_is_gone_only_by_the_newest_state),
        TEST(holds_and_sums_are_kept_for_each_bucket),
        TEST(a_failed_fetch_is_reported_for_a_second),
        TEST(fetching_ahead_takes_half_of_the_memory_until_it_is_read_or_old),
        TEST(a_reader_that_has_left_holds_its_memory_for_five_seconds),
        TEST(a_pack_larger_than_the_cache_evicts_nothing),
        TEST(only_files_with_the_names_of_packs_are_taken),
        TEST(what_a_power_cut_leaves_is_removed_except_by_a_reader),
        TEST(only_a_sync_that_may_have_lost_bytes_breaks_the_spool),
        TEST(a_pack_that_cannot_be_opened_is_hashed_and_pushed_a_second_later),
        TEST(a_damaged_or_removed_spool_is_an_io_error),
        TEST(a_failed_push_holds_up_the_other_packs_for_a_second),
        TEST(nodes_get_a_minute_to_copy_and_a_fallback_keeps_the_spool),
        TEST(only_64_lanes_hold_a_pack_unless_they_are_fresh),
        TEST(fetching_ahead_goes_in_runs_of_at_most_eight_leaves),
        TEST(a_stalled_fetch_yields_after_three_seconds_and_only_to_another_owner),
        TEST(a_slow_fetch_stays_for_its_reader_who_then_admits_the_next),
        TEST(a_small_piece_counts_as_8_kib_of_memory),
        TEST(only_a_regular_file_of_at_most_16_mib_is_spooled),
    };
    return cmocka_run_group_tests(tests, fill_data, NULL);
}
