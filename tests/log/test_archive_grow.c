/* A finished archive grows: what it then holds, what that costs, and what a crash or a full disk at any call leaves. */
#include "tests/support/archive_format_1.h"
#include "tests/support/io_fault.h"

#include "log/archive.h"
#include "log/batch.h"
#include "log/hash.h"

#include <signal.h>
#include <sys/wait.h>

enum { OLD = 6, NEW = 9, FORK = 4, NO_FORK = NEW, PROOF_LEN = 700 };

static const uint8_t genesis[] = "the genesis of a test network";
static struct path dir, file;

/* Batch `sequence` of the history that leaves the first one at `fork`. */
static void make_batch(uint64_t sequence, uint64_t fork, uint8_t bytes[DSDN_BATCH_FIXED_LEN])
{
    struct dsdn_header header = {0};
    dsdn_tagged("dsdn/genesis/1", genesis, sizeof genesis, header.genesis);
    memcpy(header.prev, header.genesis, 32);
    dsdn_body_hash(bytes, 0, header.body_hash);
    memset(bytes, 0, DSDN_BATCH_FIXED_LEN);
    for (; header.sequence <= sequence; header.sequence++) {
        header.time_ms = 2 * header.sequence + (header.sequence >= fork);
        dsdn_header_encode(&header, bytes);
        dsdn_batch_hash(bytes, header.prev);
    }
}

static int add_batches(struct dsdn_archive_writer *w, uint64_t from, uint64_t end, uint64_t fork)
{
    uint8_t batch[DSDN_BATCH_FIXED_LEN];
    int rc = DSDN_OK;
    for (uint64_t i = from; !rc && i < end; i++) {
        make_batch(i, fork, batch);
        rc = dsdn_archive_append(w, batch, sizeof batch, NULL);
    }
    return rc;
}

static int add_proofs(struct dsdn_archive_writer *w, uint64_t from, uint64_t end)
{
    uint8_t proof[PROOF_LEN];
    int rc = DSDN_OK;
    for (uint64_t key = from; !rc && key < end; key++) {
        uint64_t seed = key + 1;
        for (size_t i = 0; i < sizeof proof; i++) proof[i] = (uint8_t)test_random(&seed);
        rc = dsdn_archive_append_blob(w, DSDN_ARCHIVE_PROOF, key, proof, sizeof proof, NULL);
    }
    return rc;
}

static struct dsdn_archive_memo make_old(uint32_t version, uint64_t proofs)
{
    struct dsdn_archive_writer *w;
    struct dsdn_archive_memo memo;
    const struct dsdn_archive_options options = {.genesis = {genesis, sizeof genesis}};
    unlink(file.text);
    assert_int_equal(archive_create_in_format(version, &dsdn_io_system, file.text, &options, &w, NULL), DSDN_OK);
    assert_false(add_proofs(w, 0, proofs - 1) || add_batches(w, 0, OLD, NO_FORK) || add_proofs(w, proofs - 1, proofs));
    assert_int_equal(dsdn_archive_finish(w, NULL, NULL), DSDN_OK);
    dsdn_archive_memo(w, &memo);
    dsdn_archive_writer_close(w);
    return memo;
}

/* Adds three proofs, and batches up to NEW. */
static int grow(const struct dsdn_io *io, uint64_t proofs, uint64_t fork, const struct dsdn_archive_memo *memo)
{
    struct dsdn_archive_writer *w;
    uint64_t keep = fork < OLD ? fork : OLD;
    int rc = dsdn_archive_grow(io, file.text, keep, memo, &w, NULL);
    if (!rc) rc = add_proofs(w, proofs, proofs + 3);
    if (!rc) rc = add_batches(w, keep, NEW, fork);
    if (!rc) rc = dsdn_archive_finish(w, NULL, NULL);
    dsdn_archive_writer_close(w);
    return rc;
}

static uint64_t count_batches(struct dsdn_source *source, uint64_t fork)
{
    struct dsdn_buffer buffer = {0};
    struct dsdn_record record;
    uint8_t expected[DSDN_BATCH_FIXED_LEN];
    uint64_t cnt = 0;
    int rc;
    while (!(rc = dsdn_source_next(source, &buffer, &record, NULL))) {
        make_batch(cnt++, fork, expected);
        assert_memory_equal(record.batch, expected, sizeof expected);
    }
    assert_int_equal(rc, DSDN_E_AGAIN);
    dsdn_buffer_free(&buffer);
    return cnt;
}

static uint64_t count_proofs(struct dsdn_source *source)
{
    struct dsdn_buffer buffer = {0};
    struct dsdn_archive_blob blob;
    uint64_t cursor = 0, cnt = 0;
    while (!dsdn_archive_blob_next(source, &cursor, 1u << DSDN_ARCHIVE_PROOF, &buffer, &blob, NULL)) assert_int_equal(blob.key, cnt++);
    dsdn_buffer_free(&buffer);
    return cnt;
}

/* The file is exactly the old or the new archive, also when it is read as a stream.  True: the new one. */
static bool is_new(uint64_t proofs, uint64_t fork)
{
    struct dsdn_source *source;
    assert_int_equal(dsdn_archive_open(&dsdn_io_system, file.text, DSDN_ARCHIVE_CHECKED, &source, NULL), DSDN_OK);
    const bool grown = source->count == NEW;
    assert_int_equal(count_batches(source, grown ? fork : NO_FORK), grown ? NEW : OLD);
    assert_int_equal(count_proofs(source), grown ? proofs + 3 : proofs);
    assert_int_equal(dsdn_archive_check(source, NULL), DSDN_OK);
    dsdn_source_close(source);
    int fd = open(file.text, O_RDONLY);
    assert_int_equal(dsdn_archive_open_stream(fd, "stream", &source, NULL), DSDN_OK);
    assert_int_equal(count_batches(source, grown ? fork : NO_FORK), grown ? NEW : OLD);
    dsdn_source_close(source);
    close(fd);
    return grown;
}

static bool is_marked(void)
{
    size_t len;
    uint8_t *bytes = slurp(file.text, &len);
    bool marked = dsdn_load32(bytes + 8) > DSDN_ARCHIVE_VERSION;
    free(bytes);
    return marked;
}

static void both_versions_grow_with_and_without_a_memo(void **state)
{
    (void)state;
    for (uint32_t version = 1; version <= DSDN_ARCHIVE_VERSION; version++)
        for (uint64_t fork = 0; fork <= OLD; fork++)
            for (int kind = 0; kind < 3; kind++) {
                struct dsdn_archive_memo memo = make_old(version, 4);
                if (kind == 2) memo.bytes[40 + fork] ^= 1;
                assert_int_equal(grow(&dsdn_io_system, 4, fork, kind ? &memo : NULL), DSDN_OK);
                assert_true(is_new(4, fork));
                assert_false(is_marked());
                assert_int_equal(scratch_count(dir.text), 1);
            }
}

static uint64_t calls_to_grow(uint64_t proofs, bool with_memo)
{
    struct dsdn_archive_memo memo = make_old(DSDN_ARCHIVE_VERSION, proofs);
    struct fault *f = fault_new();
    assert_int_equal(grow(&f->io, proofs, NO_FORK, with_memo ? &memo : NULL), DSDN_OK);
    uint64_t calls = f->calls;
    fault_free(f);
    assert_true(is_new(proofs, NO_FORK));
    return calls;
}

static void with_a_memo_the_cost_does_not_depend_on_the_age(void **state)
{
    (void)state;
    assert_int_equal(calls_to_grow(4000, true), calls_to_grow(4, true));
    assert_true(calls_to_grow(4000, false) > 4000);
}

/* `again`: the next run is killed at that call, before the power fails.  False: the fault came too late. */
static bool survives(uint64_t fork, enum fault_kind kind, uint64_t at, uint64_t again, enum fault_loss loss, unsigned *marked)
{
    uint64_t seed = 1 + at * 977 + again * 31 + loss;
    const struct dsdn_archive_memo memo = make_old(DSDN_ARCHIVE_VERSION, 4);
    struct fault *f = fault_new();
    f->kind = kind;
    f->fail_at = at;
    f->error = ENOSPC;
    const int rc = grow(&f->io, 4, fork, &memo);
    const bool hit = f->hit;
    if (again && is_marked() && !is_new(4, fork)) {
        fault_restart(f);
        f->crash_at = f->calls + again;
        (void)grow(&f->io, 4, fork, &memo);
    }
    fault_power_loss(f, loss, &seed);
    fault_free(f);
    *marked += is_marked();
    if (is_new(4, fork)) return hit;
    assert_int_not_equal(rc, DSDN_OK);
    assert_int_equal(grow(&dsdn_io_system, 4, fork, &memo), DSDN_OK);
    assert_true(is_new(4, fork) && !is_marked());
    return hit;
}

static void a_crash_at_any_call_leaves_the_old_or_the_new_archive(void **state)
{
    (void)state;
    unsigned marked = 0;
    for (uint64_t fork = FORK; fork <= NO_FORK; fork += NO_FORK - FORK)
        for (enum fault_loss loss = 0; loss < FAULT_LOSSES; loss++)
            for (uint64_t at = 1; survives(fork, FAULT_CRASH, at, 0, loss, &marked);) at++;
    assert_true(marked > 100);
}

static void so_does_a_second_crash_while_the_first_is_cleared_up(void **state)
{
    (void)state;
    unsigned marked = 0;
    const uint64_t calls = calls_to_grow(4, true);
    for (uint64_t at = calls - 20; at < calls - 6; at++)
        for (uint64_t again = 12; again < 28; again++) survives(NO_FORK, FAULT_CRASH, at, again, (at + again) % 2 ? REORDERED : LOSE_ALL, &marked);
    assert_true(marked > 100);
}

/* Batches are taken back and nothing replaces them, so the new end lies inside the old archive. */
static void so_does_a_crash_while_the_archive_shrinks(void **state)
{
    (void)state;
    bool hit = true;
    for (uint64_t at = 1; hit; at++) {
        struct dsdn_archive_writer *w;
        struct dsdn_source *source;
        make_old(DSDN_ARCHIVE_VERSION, 4);
        struct fault *f = fault_new();
        f->kind = FAULT_CRASH;
        f->fail_at = at;
        int rc = dsdn_archive_grow(&f->io, file.text, 1, NULL, &w, NULL);
        if (!rc) rc = dsdn_archive_finish(w, NULL, NULL);
        dsdn_archive_writer_close(w);
        hit = f->hit;
        fault_free(f);
        assert_true(hit || !rc);
        assert_int_equal(dsdn_archive_open(&dsdn_io_system, file.text, DSDN_ARCHIVE_CHECKED, &source, NULL), DSDN_OK);
        const uint64_t cnt = count_batches(source, NO_FORK);
        assert_true(cnt == 1 || (rc && cnt == OLD));
        assert_int_equal(count_proofs(source), 4);
        assert_int_equal(dsdn_archive_check(source, NULL), DSDN_OK);
        dsdn_source_close(source);
    }
}

/* The model writes half of what it refuses.  A disk does not do that within a sector, which is where the file header lies. */
static ssize_t full_pwrite(void *self, int fd, const void *bytes, size_t len, uint64_t offset)
{
    const struct fault *f = self;
    return !offset && f->calls + 1 >= f->fail_at ? fault_step(self) : fault_pwrite(self, fd, bytes, len, offset);
}

static void a_full_disk_at_any_call_does_too(void **state)
{
    (void)state;
    const uint64_t calls = calls_to_grow(4, true);
    for (uint64_t at = 1; at < calls - 1; at++) {
        const struct dsdn_archive_memo memo = make_old(DSDN_ARCHIVE_VERSION, 4);
        struct fault *f = fault_new();
        f->io.pwrite = full_pwrite;
        f->kind = FAULT_ERRNO_ALWAYS;
        f->fail_at = at;
        f->error = ENOSPC;
        assert_int_not_equal(grow(&f->io, 4, NO_FORK, &memo), DSDN_OK);
        fault_free(f);
        if (!is_new(4, NO_FORK)) assert_int_equal(grow(&dsdn_io_system, 4, NO_FORK, &memo), DSDN_OK);
        assert_true(is_new(4, NO_FORK));
    }
}

static unsigned writes_left;

static ssize_t deadly_pwrite(void *self, int fd, const void *bytes, size_t len, uint64_t offset)
{
    ssize_t put = dsdn_io_system.pwrite(self, fd, bytes, len, offset);
    if (!--writes_left) raise(SIGKILL);
    return put;
}

static void sigkill_after_any_write_does_too(void **state)
{
    (void)state;
    struct dsdn_io io = dsdn_io_system;
    io.pwrite = deadly_pwrite;
    int status = SIGKILL;
    for (writes_left = 1; status; writes_left++) {
        make_old(DSDN_ARCHIVE_VERSION, 4);
        pid_t child = fork();
        if (!child) _exit(grow(&io, 4, FORK, NULL));
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_true(!status || WTERMSIG(status) == SIGKILL);
        if (!is_new(4, FORK)) assert_int_equal(grow(&dsdn_io_system, 4, FORK, NULL), DSDN_OK);
        assert_true(is_new(4, FORK));
    }
    assert_true(writes_left > 8);
}

static void a_second_writer_is_refused_and_a_reader_keeps_the_old_archive(void **state)
{
    (void)state;
    struct dsdn_archive_writer *w;
    struct dsdn_source *source;
    make_old(DSDN_ARCHIVE_VERSION, 4);
    assert_int_equal(dsdn_archive_open(&dsdn_io_system, file.text, DSDN_ARCHIVE_CHECKED, &source, NULL), DSDN_OK);
    assert_int_equal(dsdn_archive_grow(&dsdn_io_system, file.text, UINT64_MAX, NULL, &w, NULL), DSDN_OK);
    assert_int_equal(grow(&dsdn_io_system, 4, NO_FORK, NULL), DSDN_E_LOCKED);
    dsdn_archive_writer_close(w);
    assert_int_equal(grow(&dsdn_io_system, 4, NO_FORK, NULL), DSDN_OK);
    assert_int_equal(count_batches(source, NO_FORK), OLD);
    assert_int_equal(count_proofs(source), 4);
    assert_int_equal(dsdn_archive_check(source, NULL), DSDN_OK);
    dsdn_source_close(source);
}

static void a_damaged_archive_does_not_grow(void **state)
{
    (void)state;
    size_t len;
    make_old(DSDN_ARCHIVE_VERSION, 4);
    uint8_t *bytes = slurp(file.text, &len);
    bytes[len / 2] ^= 1;
    spew(file.text, bytes, len);
    free(bytes);
    assert_int_equal(grow(&dsdn_io_system, 4, NO_FORK, NULL), DSDN_E_CHECKSUM);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(both_versions_grow_with_and_without_a_memo),
        cmocka_unit_test(with_a_memo_the_cost_does_not_depend_on_the_age),
        cmocka_unit_test(a_crash_at_any_call_leaves_the_old_or_the_new_archive),
        cmocka_unit_test(so_does_a_second_crash_while_the_first_is_cleared_up),
        cmocka_unit_test(so_does_a_crash_while_the_archive_shrinks),
        cmocka_unit_test(a_full_disk_at_any_call_does_too),
        cmocka_unit_test(sigkill_after_any_write_does_too),
        cmocka_unit_test(a_second_writer_is_refused_and_a_reader_keeps_the_old_archive),
        cmocka_unit_test(a_damaged_archive_does_not_grow),
    };
    dir = scratch_make();
    file = sub(&dir, "log.dsdn");
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    scratch_remove(&dir);
    return failed;
}
