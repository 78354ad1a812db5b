/* link: --wrap=statvfs */
/* The store of proofs on disk: what it reads back, crashes, damage, a full disk and pruning.  The one in
 * memory: its limits. */
#include "adapters/days/proof_files.h"
#include "tests/support/fail_call.h"
#include "tests/support/logged_lines.h"
#include "tests/support/scratch.h"

#include <errno.h>
#include <sys/statvfs.h>

enum { STEP_EVERY = 100, BLOCK_MS = 6000, STEP_LEN = 300 };

static struct path top, dir;
static struct proof_store *store;
static struct dsdn_io io;
static long writes_left; /* until the disk is full; negative: never */
static size_t bytes_read;
static uint8_t pattern[8192];

static ssize_t limited_write(void *self, int fd, const void *bytes, size_t len, uint64_t offset)
{
    if (!writes_left) {
        (void)dsdn_io_system.pwrite(self, fd, bytes, len / 2, offset);
        errno = ENOSPC;
        return -1;
    }
    writes_left--;
    return dsdn_io_system.pwrite(self, fd, bytes, len, offset);
}

static ssize_t counted_read(void *self, int fd, void *bytes, size_t len, uint64_t offset)
{
    bytes_read += len;
    return dsdn_io_system.pread(self, fd, bytes, len, offset);
}

static void reopen(uint64_t keep_ms, uint64_t reserve)
{
    proof_store_close(store);
    assert_int_equal(proof_files_open(&(struct proof_files_options){.dir = dir.text, .keep_ms = keep_ms, .reserve = reserve, .io = &io}, &store, NULL), 0);
}

static int begin(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof pattern; i++) pattern[i] = (uint8_t)(1 + (i * 31 + i / 256) % 255);
    top = scratch_make();
    dir = sub(&top, "proofs");
    io = dsdn_io_system;
    io.pwrite = limited_write;
    io.pread = counted_read;
    writes_left = -1;
    store = NULL;
    reopen(0, 0);
    return 0;
}

static int end(void **state)
{
    (void)state;
    proof_store_close(store);
    scratch_remove(&top);
    return 0;
}

static struct dsdn_view proof_of(uint64_t height)
{
    return (struct dsdn_view){pattern + height % 1000, height % 7 ? 600 : 3000};
}

static struct dsdn_view step_of(uint64_t height)
{
    return (struct dsdn_view){pattern + 4000 + height % 1000, STEP_LEN};
}

static bool add(uint64_t height)
{
    return store->ops->add(store, height, height * BLOCK_MS, proof_of(height), height % STEP_EVERY == 1 ? step_of(height) : (struct dsdn_view){NULL, 0});
}

static void add_all(uint64_t first, uint64_t last)
{
    for (uint64_t height = first; height <= last; height++) assert_true(add(height));
}

static bool has(uint64_t height)
{
    struct dsdn_buffer out = {NULL, 0, 0};
    struct dsdn_view proof = proof_of(height);
    uint32_t total = store->ops->read(store, height, 0, 2000, &out);
    if (total > 2000) assert_int_equal(store->ops->read(store, height, 2000, 5000, &out), total);
    assert_int_equal(out.len, total ? proof.len : 0);
    if (total) assert_memory_equal(out.bytes, proof.bytes, proof.len);
    out.len = 0;
    if (store->ops->read_step(store, height, &out)) assert_memory_equal(out.bytes, step_of(height).bytes, STEP_LEN);
    dsdn_buffer_free(&out);
    return total;
}

/* The newest of cnt spans. */
static void expect_span(uint32_t cnt, uint64_t first, uint64_t last)
{
    struct height_span spans[4];
    assert_int_equal(store->ops->spans(store, spans, 4), cnt);
    assert_int_equal(spans[0].first, first);
    assert_int_equal(spans[0].last, last);
    for (uint64_t height = first; height <= last; height++) assert_true(has(height));
    assert_false(has(first - 1) || has(last + 1));
}

static void flip_from_end(const char *name, size_t back)
{
    size_t len;
    struct path file = sub(&dir, name);
    uint8_t *bytes = slurp(file.text, &len);
    bytes[len - back] ^= 1;
    spew(file.text, bytes, len);
    free(bytes);
}

static void heights_and_late_steps_survive_a_restart(void **state)
{
    (void)state;
    add_all(1, 2300);
    assert_true(store->ops->add_step(store, 1100, step_of(1100)));
    assert_true(store->ops->add_step(store, 2300, step_of(2300)));
    assert_false(store->ops->add_step(store, 2301, step_of(2301)));
    reopen(0, 0);
    assert_int_equal(scratch_count(dir.text), 3);
    expect_span(1, 1, 2300);
    assert_int_equal(store->ops->find_step(store, 1002, 2000), 1100);
    assert_int_equal(store->ops->find_step(store, 1099, 1), 1001);
    assert_int_equal(store->ops->find_step(store, 2400, 2000), 2300);
    assert_int_equal(store->ops->find_step(store, 2, 100), 0);
    add_all(2301, 2310);
    add_all(5001, 5010);
    reopen(0, 0);
    expect_span(2, 5001, 5010);
    assert_true(has(2310));
}

/* This proof has a second block, and so a second checksum in its entry. */
static void a_late_step_leaves_a_long_proof_intact(void **state)
{
    (void)state;
    add_all(1, 10);
    assert_true(proof_of(7).len > PROOF_STORE_PREFIX && store->ops->add_step(store, 7, step_of(7)));
    expect_span(1, 1, 10);
    reopen(0, 0);
    expect_span(1, 1, 10);
    assert_int_equal(store->ops->find_step(store, 2, 10), 7);
}

static void a_file_without_steps_ends_too(void **state)
{
    (void)state;
    for (uint64_t height = 2; height <= 1600; height++)
        assert_true(store->ops->add(store, height, 1, proof_of(height), (struct dsdn_view){NULL, 0}));
    reopen(0, 0);
    expect_span(1, 2, 1600);
}

/* Each write in turn is the last, and is torn. */
static void a_crash_loses_only_the_end(void **state)
{
    (void)state;
    for (long writes = 0; writes < 12; writes++) {
        uint64_t next = 1;
        end(state);
        begin(state);
        for (writes_left = writes; add(next);) next++;
        writes_left = -1;
        reopen(0, 0);
        if (next > 1) expect_span(1, 1, next - 1);
        add_all(next, 10);
        reopen(0, 0);
        expect_span(1, 1, 10);
    }
}

static void damage_is_never_served(void **state)
{
    (void)state;
    add_all(1, 1110);
    flip_from_end("000000000001-000000001100", 2);
    flip_from_end("000000001101", 2 * 600 + 1);
    reopen(0, 0);
    assert_true(has(1099) && has(1107));
    assert_false(has(1100) || has(1108) || has(1109));
    add_all(1108, 1108);
    reopen(0, 0);
    assert_true(has(1108));
}

static void a_piece_costs_only_its_own_blocks(void **state)
{
    (void)state;
    enum { BLOCK = 64 << 10, LEN = 20 * BLOCK + 1, PIECE = 70000 };
    static const uint32_t offsets[] = {0, 1039, 1040, BLOCK - 1, BLOCK, 3 * BLOCK - PIECE, LEN - PIECE, LEN - 1};
    static uint8_t large[LEN];
    struct dsdn_buffer out = {NULL, 0, 0};
    for (size_t i = 0; i < LEN; i++) large[i] = (uint8_t)(i + i / 251);
    assert_true(store->ops->add(store, 1, 1, (struct dsdn_view){large, LEN}, step_of(1)));
    reopen(0, 0);
    for (size_t i = 0; i < sizeof offsets / sizeof *offsets; i++) {
        bytes_read = out.len = 0;
        assert_int_equal(store->ops->read(store, 1, offsets[i], PIECE, &out), LEN);
        assert_int_equal(out.len, offsets[i] == LEN - 1 ? 1 : PIECE);
        assert_memory_equal(out.bytes, large + offsets[i], out.len);
        assert_in_range(bytes_read, out.len, PIECE + 2 * BLOCK);
    }
    flip_from_end("000000000001", STEP_LEN + BLOCK / 2);
    assert_int_equal(store->ops->read(store, 1, LEN - PIECE, PIECE, &out), 0);
    dsdn_buffer_free(&out);
}

static void a_full_disk_ends_a_span(void **state)
{
    (void)state;
    add_all(1, 50);
    writes_left = 0;
    assert_false(add(51));
    assert_false(add(101));
    expect_span(1, 1, 50);
    writes_left = -1;
    add_all(51, 52);
    expect_span(1, 1, 52);
    writes_left = 0;
    assert_false(add(53));
    writes_left = -1;
    assert_false(add(200));
    add_all(201, 210);
    expect_span(2, 201, 210);
    reopen(0, UINT64_MAX / 2);
    assert_false(add(211));
}

static void a_gap_is_filled_also_after_a_crash(void **state)
{
    (void)state;
    struct proof_store *whole = store;
    add_all(1, 50);
    add_all(301, 310);
    store = proof_files_open_gap(whole);
    add_all(51, 100);
    proof_store_close(whole);
    reopen(0, 0);
    expect_span(2, 301, 310);
    store = proof_files_open_gap(whole = store);
    assert_false(proof_store_holds(whole, 51, 51)); /* it was not verified */
    add_all(51, 300);
    assert_int_equal(proof_files_merge(whole, store, NULL), DSDN_OK);
    proof_files_discard(store);
    store = whole;
    add_all(311, 320);
    expect_span(1, 1, 320);
    reopen(0, 0);
    expect_span(1, 1, 320);
}

static void old_files_are_deleted(void **state)
{
    (void)state;
    reopen(1000 * BLOCK_MS, 0);
    add_all(1, 2100);
    expect_span(1, 1, 2100);
    add_all(2101, 2101);
    expect_span(1, 1101, 2101);
    assert_int_equal(scratch_count(dir.text), 1);
}

static void memory_is_bounded_and_begins_with_a_step(void **state)
{
    (void)state;
    proof_store_close(store);
    store = proof_memory_new(250, 1 << 20);
    add_all(1, 250);
    expect_span(1, 1, 250);
    add_all(251, 251);
    expect_span(1, 101, 251);
    add_all(401, 402);
    expect_span(1, 401, 402);
    proof_store_close(store);
    store = proof_memory_new(1000, 150000);
    add_all(1, 330);
    expect_span(1, 201, 330);
}

static int refuse_old_files(void *self, const char *path, int flags, mode_t mode)
{
    return flags & O_CREAT ? dsdn_io_system.open(self, path, flags, mode) : (errno = EMFILE, -1);
}

static void pruning_passes_over_a_deleted_or_truncated_file(void **state)
{
    (void)state;
    for (uint64_t height = 1; height <= 301; height += 100) add_all(height, height);
    reopen(250 * BLOCK_MS, 0);
    io.open = refuse_old_files;
    add_all(401, 401);
    expect_span(4, 401, 401);
    assert_int_equal(scratch_count(dir.text), 5);
    io.open = dsdn_io_system.open;
    assert_int_equal(unlink(sub(&dir, "000000000001-000000000001").text), 0);
    assert_int_equal(truncate(sub(&dir, "000000000101-000000000101").text, 100), 0);
    add_all(501, 501);
    expect_span(3, 501, 501);
    assert_int_equal(scratch_count(dir.text), 3);
}

static void a_file_stays_for_the_whole_retention(void **state)
{
    for (uint32_t kept = 0; kept < 2; kept++) {
        end(state);
        begin(state);
        reopen(100 * BLOCK_MS - 1 + kept, 0);
        add_all(1, 1);
        add_all(101, 101);
        expect_span(1 + kept, 101, 101);
    }
}

static int failing_sync(void *self, int fd)
{
    return (void)self, (void)fd, errno = EIO, -1;
}

static void a_file_is_synced_before_it_is_complete(void **state)
{
    static struct dsdn_lines lines;
    (void)state;
    lines = logged_lines();
    proof_store_close(store);
    assert_int_equal(
        proof_files_open(&(struct proof_files_options){.dir = dir.text, .io = &io, .lines = &lines}, &store,
                         NULL),
        0);
    add_all(1, 2);
    io.fsync = failing_sync;
    assert_true(!add(101) && logged("is not being stored"));
    assert_true(!add(201) && !*logged_text);
    assert_int_equal(unlink(sub(&dir, "000000000001").text), 0); /* its absence does not stop the next file */
    io.fsync = dsdn_io_system.fsync;
    assert_true(add(301) && logged("stored again"));
    assert_true(add(302) && !*logged_text);
}

static unsigned syncs;

static int counted_sync(void *self, int fd)
{
    return (void)self, (void)fd, syncs++, 0;
}

static void the_noted_step_is_synced_and_is_stored_after_a_crash(void **state)
{
    (void)state;
    io.fsync = counted_sync;
    add_all(1, 2);
    store->ops->note_step(store, 2, step_of(2));
    assert_int_equal(syncs, 0);
    proof_store_close(store);
    assert_int_equal(
        proof_files_open(&(struct proof_files_options){.dir = dir.text, .io = &io, .durable = true}, &store,
                         NULL),
        0);
    assert_true(store->ops->find_step(store, 2, 1) == 2 && has(2));
    syncs = 0;
    add_all(3, 4);
    assert_int_equal(syncs, 0);
    store->ops->note_step(store, 4, step_of(4));
    assert_int_equal(syncs, 2); /* the heights, and the note */
}

static void foreign_and_overlapping_names_are_ignored(void **state)
{
    static const char *const names[] = {
        "+20-21", "30-31.bak", "0-5", "41-40", "100-1636", "3-9", "9223372036854775807-9223372036854775807"};
    (void)state;
    add_all(1, 3);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) spew(sub(&dir, names[i]).text, pattern, 1);
    spew(sub(&dir, "000000005000").text, pattern, 1); /* without an intact height, so it is deleted */
    reopen(0, 0);
    expect_span(1, 1, 3);
    assert_int_equal(scratch_count(dir.text), 8);
}

static void a_damaged_step_ends_the_recovered_heights(void **state)
{
    struct dsdn_buffer out = {NULL, 0, 0};
    (void)state;
    add_all(1, 3);
    assert_true(store->ops->add_step(store, 2, step_of(2)));
    flip_from_end("000000000001", 1);
    assert_false(store->ops->read_step(store, 2, &out));
    assert_false(store->ops->read(store, 1, 600, 1, &out) || store->ops->read(store, 1, 1, 0, &out) ||
                 out.len);
    dsdn_buffer_free(&out);
    reopen(0, 0);
    expect_span(1, 1, 1);
}

static void a_step_begins_a_file_after_1024_heights(void **state)
{
    (void)state;
    add_all(1, 1023);
    for (uint64_t height = 1024; height <= 1025; height++) {
        assert_true(store->ops->add(store, height, 1, proof_of(height), step_of(height)));
        assert_int_equal(scratch_count(dir.text), height - 1023);
    }
}

static uint64_t free_bytes = 1 << 30; /* 0: unknown */

INSTEAD(int, statvfs, (const char *path, struct statvfs *disk))
{
    *disk = (struct statvfs){.f_bavail = free_bytes / 2, .f_bfree = 1 << 30, .f_frsize = 2, .f_bsize = 4096};
    return (void)path, free_bytes ? 0 : -1;
}

static void the_free_space_is_checked_every_256_kib(void **state)
{
    const struct dsdn_view proof = {pattern, 8192}, none = {NULL, 0};
    (void)state;
    reopen(0, 1000);
    free_bytes = 1000 + 600 + STEP_LEN - 2;
    assert_false(add(1));
    free_bytes += 2;
    assert_true(add(1));
    for (uint64_t i = 1; i <= 32; i++)
        assert_int_equal(store->ops->add(store, 1 + i, 1, proof, none), i < 32);
    free_bytes = 0;
    assert_true(add(33));
    free_bytes = 1 << 30;
}

static void a_full_file_is_recovered_and_a_complete_one_is_not_extended(void **state)
{
    (void)state;
    for (uint64_t height = 2; height <= 1537; height++)
        assert_true(store->ops->add(store, height, 1, proof_of(height), (struct dsdn_view){NULL, 0}));
    reopen(0, 0);
    assert_true(has(2) && has(1537) && add(2001) && add(2101));
    assert_int_equal(unlink(sub(&dir, "000000002101").text), 0);
    reopen(0, 0);
    assert_true(add(2002));
    struct proof_store *gap = proof_files_open_gap(store);
    assert_int_equal(proof_files_merge(store, gap, NULL), DSDN_OK);
    proof_files_discard(gap);
    reopen(0, 0);
    expect_span(2, 2001, 2002);
}

static void a_step_begins_a_file_after_64_mib(void **state)
{
    (void)state;
    add_all(1, 1);
    for (uint64_t height = 2; height <= 3; height++) {
        if (height == 2)
            assert_int_equal(truncate(sub(&dir, "000000000001").text, (64 << 20) - 600 - STEP_LEN), 0);
        reopen(0, 0);
        assert_true(store->ops->add(store, height, 1, proof_of(height), step_of(height)));
        assert_int_equal(scratch_count(dir.text), height - 1);
    }
}

static void failures_of_the_disk_are_reported(void **state)
{
    struct path complete = sub(&dir, "000000000001-000000000002");
    (void)state;
    add_all(1, 2);
    writes_left = 0;
    assert_false(store->ops->add_step(store, 2, step_of(2)) || store->ops->find_step(store, 2, 2));
    writes_left = -1;
    assert_false(mkdir(complete.text, 0700) || add(101) || rmdir(complete.text));
    assert_true(add(101) && has(2));
    assert_false(truncate(complete.text, 8 + 1536 * 36) || has(2)); /* only the index is left */
    reopen(0, 0);
    assert_false(has(2));
    reopen(0, 0);
    assert_false(unlink(complete.text) || has(2));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(heights_and_late_steps_survive_a_restart),
        TEST(a_late_step_leaves_a_long_proof_intact),
        TEST(a_file_without_steps_ends_too),
        TEST(a_crash_loses_only_the_end),
        TEST(damage_is_never_served),
        TEST(a_piece_costs_only_its_own_blocks),
        TEST(a_full_disk_ends_a_span),
        TEST(a_gap_is_filled_also_after_a_crash),
        TEST(old_files_are_deleted),
        TEST(memory_is_bounded_and_begins_with_a_step),
        TEST(pruning_passes_over_a_deleted_or_truncated_file),
        TEST(a_file_stays_for_the_whole_retention),
        TEST(a_file_is_synced_before_it_is_complete),
        TEST(the_noted_step_is_synced_and_is_stored_after_a_crash),
        TEST(foreign_and_overlapping_names_are_ignored),
        TEST(a_damaged_step_ends_the_recovered_heights),
        TEST(a_step_begins_a_file_after_1024_heights),
        TEST(the_free_space_is_checked_every_256_kib),
        TEST(a_full_file_is_recovered_and_a_complete_one_is_not_extended),
        TEST(a_step_begins_a_file_after_64_mib),
        TEST(failures_of_the_disk_are_reported),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
