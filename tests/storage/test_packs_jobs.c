/* link: --wrap=workers_add */
/* What happens to packs while a job or a fetch is under way.  The test runs the jobs. */
#include "tests/support/packs_rig.h"

#include "products/storage/buckets/packs_private.h"
#include "tests/support/fail_call.h"

static struct work_item *job;

INSTEAD(void, workers_add, (struct workers * workers, enum work_kind kind, struct work_item *item))
{
    (void)workers;
    assert_true(!job && kind == WORK_HEAL);
    job = item;
}

static void use_jobs(void)
{
    w.packs->options.jobs = (struct workers *)&w;
}

static void run_job(void)
{
    struct work_item *item = job;
    job = NULL;
    item->run(item);
    item->done(item);
}

static struct bucket_span leaf(uint64_t pack, uint32_t number)
{
    return (struct bucket_span){pack, number * LEAF, LEAF};
}

static void declare(const struct bucket_id *owner, uint64_t id)
{
    fake_put(w.net, FAKE_PACK, owner, id)->pack = (struct remote_pack){.id = id, .size = MIB};
}

static void a_piece_keeps_its_memory_until_it_is_in_the_cache(void **state)
{
    (void)state;
    const uint64_t pack = far_pack(LEAF + 1);
    w.packs->options.memory_max = LEAF;
    use_jobs();
    expect(leaf(pack, 0), 0);
    assert_int_equal(try_read((struct bucket_span){pack, LEAF, 1}, 0), DSDN_E_AGAIN);
    assert_true(!step(0) && w.net->count.fetches == 1);
    run_job();
    assert_true(step(0) && w.net->count.fetches == 2);
    assert_int_equal(expect(leaf(pack, 0), 0), 0);
}

static void a_pack_that_is_discarded_during_a_job_is_not_pushed(void **state)
{
    (void)state;
    struct packs_sync *sync;
    const struct bucket_span span = append(NULL, 0, 9, PACKS_LAST);
    must(packs_sync_begin(w.packs, &sync, test_error()));
    step(0);
    use_jobs();
    turn();
    packs_discard(w.packs, &bucket, span.pack);
    run_job();
    must(packs_sync_run(sync, test_error()));
    packs_sync_end(w.packs, sync);
    step(0);
    assert_true(!w.net->count.pushes && !w.packs->pushing[0] && !files_in("spool"));
    append(NULL, 0, 9, PACKS_LAST);
    assert_non_null(job); /* it never runs, and packs_close frees it */
    job = NULL;
}

static void only_a_fetch_for_its_own_bytes_keeps_an_abandoned_read(void **state)
{
    (void)state;
    const uint64_t pack = far_pack((size_t)3 * LEAF);
    w.packs->options.memory_max = (size_t)3 * LEAF;
    assert_int_equal(try_read(leaf(pack, 1), 0), DSDN_E_AGAIN);
    assert_true(fake_serve(w.net) && step(0));
    for (uint32_t i = 0; i < 3; i += 2) assert_int_equal(try_read(leaf(pack, i), 0), DSDN_E_AGAIN);
    assert_int_equal(try_read((struct bucket_span){pack, 0, 1}, 0), DSDN_E_AGAIN);
    declare(&bucket, 1);
    assert_int_equal(try_read(leaf(1, 0), 0), DSDN_E_AGAIN); /* it waits for memory */
    assert_int_equal(w.packs->demand_cnt, 5);
    step(5000);
    assert_true(w.packs->demand_cnt == 3 && w.net->count.fetches == 3);
}

static void as_many_stalled_fetches_yield_as_another_owner_needs(void **state)
{
    (void)state;
    static const struct bucket_id other = {{3}, {4}};
    w.packs->options.memory_max = (size_t)3 * LEAF;
    declare(&bucket, 1);
    declare(&other, 1);
    step(0);
    for (uint32_t i = 0; i < 3; i++) assert_int_equal(try_read(leaf(1, i), 0), DSDN_E_AGAIN);
    step(3000);
    assert_int_equal(packs_read(w.packs, &other, (struct bucket_span){1, 0, 2 * LEAF}, 0, got, NULL),
                     DSDN_E_AGAIN);
    for (uint32_t i = 0; i < 3; i++)
        assert_int_equal(try_read(leaf(1, i), 0), i < 2 ? DSDN_E_IO : DSDN_E_AGAIN);
}

static void a_slow_fetch_ahead_keeps_its_share_of_the_memory(void **state)
{
    (void)state;
    w.packs->options.memory_max = (size_t)2 * LEAF;
    declare(&bucket, 1);
    for (uint32_t i = 0; i < 2; i++) {
        step(20000);
        packs_prefetch(w.packs, &bucket, leaf(1, i));
        assert_int_equal(w.net->count.fetches, 1);
    }
}

static void a_whole_cached_pack_has_a_size_without_the_log(void **state)
{
    (void)state;
    const uint64_t fetched = far_pack(5), settled = append(NULL, 0, 9, PACKS_LAST).pack;
    uint32_t size;
    turns(2);
    expect((struct bucket_span){fetched, 0, 5}, 0);
    w.net->state.cnt = 0;
    for (int i = 0; i < 2; i++) {
        assert_false(packs_size(w.packs, &bucket, fetched, &size));
        assert_true(packs_size(w.packs, &bucket, settled, &size) && size == 9);
        assert_int_equal(status().cache_bytes, 14);
        w.options.read_only = true;
        reopen();
    }
}

static struct path sparse_file(const char *folder, unsigned id, off_t size)
{
    char name[300];
    (void)snprintf(name, sizeof name, "%s/01%062d-02%062d-%016x", folder, 0, 0, id);
    const struct path path = sub(&w.dir, name);
    spew(path.text, data, 0);
    assert_int_equal(truncate(path.text, size), 0);
    return path;
}

static void a_reader_takes_a_new_file_only_if_it_has_the_size_of_a_pack(void **state)
{
    (void)state;
    uint32_t size;
    w.options.read_only = true;
    reopen();
    for (unsigned over = 0; over < 2; over++) {
        sparse_file("spool", over, (off_t)BUCKET_PACK_MAX + over);
        assert_int_equal(packs_size(w.packs, &bucket, over, &size), !over);
    }
}

static void a_full_disk_takes_16_mib_from_the_cache_oldest_first(void **state)
{
    (void)state;
    static const struct timespec times[3][2] = {{{0}, {2, 2}}, {{0}, {2, 1}}, {{0}, {1, 3}}};
    for (unsigned id = 0; id < 3; id++)
        assert_int_equal(utimensat(AT_FDCWD, sparse_file("cache", id, 8 << 20).text, times[id], 0), 0);
    reopen();
    packs_shrink_cache(w.packs);
    assert_true(files_in("cache") == 1 && packs_place(w.packs, &bucket, 0) == PACKS_FROM_SPOOL);
}

static int sync_errno;

static int sync_dir_or_fail(void *self, const char *path)
{
    (void)self, (void)path;
    errno = sync_errno;
    sync_errno = 0;
    return errno ? -1 : 0;
}

static void the_first_failed_sync_stays_the_reason(void **state)
{
    (void)state;
    static struct dsdn_io io;
    io = dsdn_io_system;
    io.sync_dir = sync_dir_or_fail;
    w.packs->options.io = &io;
    for (int i = 0; i < 2; i++) {
        sync_errno = i ? EIO : ENOSPC;
        assert_int_equal(spooled_sync(w.packs, NULL, NULL), DSDN_E_NO_SPACE);
    }
}

static void a_reader_fails_if_the_spool_is_not_a_directory(void **state)
{
    (void)state;
    struct packs *reader;
    w.options.read_only = true;
    assert_int_equal(rmdir(sub(&w.dir, "spool").text), 0);
    reopen();
    spew(sub(&w.dir, "spool").text, data, 0);
    assert_int_not_equal(packs_open(&w.options, &reader, NULL), DSDN_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_piece_keeps_its_memory_until_it_is_in_the_cache),
        TEST(a_pack_that_is_discarded_during_a_job_is_not_pushed),
        TEST(only_a_fetch_for_its_own_bytes_keeps_an_abandoned_read),
        TEST(as_many_stalled_fetches_yield_as_another_owner_needs),
        TEST(a_slow_fetch_ahead_keeps_its_share_of_the_memory),
        TEST(a_whole_cached_pack_has_a_size_without_the_log),
        TEST(a_reader_takes_a_new_file_only_if_it_has_the_size_of_a_pack),
        TEST(a_full_disk_takes_16_mib_from_the_cache_oldest_first),
        TEST(the_first_failed_sync_stays_the_reason),
        TEST(a_reader_fails_if_the_spool_is_not_a_directory),
    };
    return cmocka_run_group_tests(tests, fill_data, NULL);
}
