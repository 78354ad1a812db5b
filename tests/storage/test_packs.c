/* Packs in the spool, on nodes and in the cache. */
#include "tests/support/packs_rig.h"

#include "products/storage/buckets/packs_private.h"

#include <glob.h>

static void a_pack_that_nodes_do_not_copy_is_pushed_again(void **state)
{
    (void)state;
    w.net->live_max = 1;
    struct bucket_span a = append(NULL, 0, 1000, PACKS_WHOLE);
    packs_seal(w.packs, &bucket, a.pack);
    turns(4);
    step(45000);
    w.net->live_max = 2; /* progress renews the wait */
    turn();
    step(45000);
    assert_int_equal(w.net->count.pushes, 1);
    step(20000);
    assert_int_equal(w.net->count.pushes, 2);
    turn();
    fake_find(w.net, FAKE_PACK, &bucket, a.pack)->pack.held = 2; /* the network has no third node */
    turn();
    step(600000);
    assert_int_equal(w.net->count.pushes, 2);
}

static void a_pack_goes_from_the_spool_to_the_nodes_and_the_cache(void **state)
{
    (void)state;
    w.net->settle_lag = 2;
    w.net->live_max = 2;
    struct bucket_span a = append(NULL, 0, 1000, PACKS_WHOLE), b = append(NULL, 1000, LEAF, PACKS_WHOLE);
    assert_true(a.pack == b.pack && b.offset == 1000);
    turns(2);
    assert_int_equal(w.net->count.declares, 0);
    packs_seal(w.packs, &bucket, a.pack);
    step(0);
    struct remote_change change;
    uint8_t content[32];
    assert_int_equal(packs_undeclared(w.packs, &bucket, &change, 1), 1);
    dsdn_sha256(data, 1000 + LEAF, content);
    assert_memory_equal(change.content, content, 32);
    turns(4);
    assert_int_equal(stored(a), DSDN_E_AGAIN);
    assert_non_null(strstr(test_error()->message, "2 of 3 copies"));
    assert_true(status().undeclared_bytes == 0 && status().unstored_bytes == 1000 + LEAF);
    w.net->live_max = 0;
    turns(2);
    must(stored(a));
    assert_true(files_in("spool") == 1 && status().unstored_bytes == 0);
    turn();
    assert_true(files_in("spool") == 0 && status().spool_bytes == 0 && status().cache_bytes == 1000 + LEAF);
    assert_true(w.net->count.pushes == 1 && status().stored_bytes == 1000 + LEAF);
    assert_int_equal(expect(b, 1000), 0);
    reopen();
    assert_int_equal(expect(b, 1000), 0);
    assert_int_equal(try_read((struct bucket_span){a.pack, LEAF, 1001}, 0), DSDN_E_TRUNCATED);
    assert_int_equal(try_read((struct bucket_span){a.pack, UINT32_MAX, 2}, 0), DSDN_E_TRUNCATED);
    assert_int_equal(try_read((struct bucket_span){a.pack + 1, 0, 1}, 0), DSDN_E_INCOMPLETE);
    assert_int_equal(packs_stored(w.packs, &bucket, a.pack + 1, NULL), DSDN_E_INCOMPLETE);
}

static void a_pack_is_pushed_until_it_stays(void **state)
{
    (void)state;
    w.net->settle_lag = 3;
    w.net->nodes_away = true;
    struct bucket_span a = append(NULL, 0, 100, PACKS_LAST);
    turns(20);
    assert_in_range(w.net->count.pushes, 3, 6);
    assert_int_equal(stored(a), DSDN_E_AGAIN);
    assert_non_null(strstr(test_error()->message, "no node takes the pack"));
    w.net->nodes_away = false;
    w.net->nodes_forget = true;
    turns(20);
    w.net->nodes_forget = false;
    for (int i = 0; i < 32 && stored(a); i++) turn();
    must(stored(a));
    assert_int_equal(fake_rollback(w.net, 1), 1);
    assert_int_equal(stored(a), DSDN_E_AGAIN);
    turns(2);
    must(stored(a));

    struct bucket_span b = append(NULL, 100, 100, PACKS_LAST);
    turns(2);
    must(stored(b));
    assert_int_equal(fake_rollback(w.net, 2), 2);
    assert_int_equal(stored(b), DSDN_E_AGAIN);
    turns(6);
    assert_true(w.net->count.declares == 3 && files_in("spool") == 0);
    packs_discard(w.packs, &bucket, b.pack);
    assert_int_equal(expect(b, 100), 1);
}

static void lanes_keep_streams_apart(void **state)
{
    (void)state;
    struct packs_lane one = {0}, two = {0};
    struct bucket_span a = append(&one, 0, 10, PACKS_SPLIT), b = append(&two, 0, 20, PACKS_SPLIT), c = append(NULL, 0, 5, PACKS_WHOLE);
    assert_true(a.pack != b.pack && b.pack != c.pack && a.pack != c.pack);
    struct bucket_span full = append(&one, 10, BUCKET_PACK_MAX, PACKS_SPLIT);
    assert_true(full.pack == a.pack && full.len == BUCKET_PACK_MAX - 10);
    packs_discard(w.packs, &bucket, a.pack);
    packs_release(w.packs, &bucket, &two);
    assert_int_equal(append(&one, 20, 1, PACKS_SPLIT).pack, b.pack);
    step(0);
    step(60000); /* the stream has stalled */
    turns(2);
    must(stored(b));
    assert_int_equal(stored(c), DSDN_E_AGAIN);
    packs_make_room(w.packs, 1);
    turns(2);
    must(stored(c));
    assert_true(packs_container_in_use(w.packs, &bucket, c.pack));
    packs_new_container(w.packs, &bucket);
    assert_false(packs_container_in_use(w.packs, &bucket, c.pack));
    assert_int_not_equal(append(&one, 0, 1, PACKS_SPLIT).pack / BUCKET_SLOTS, c.pack / BUCKET_SLOTS);
}

static void descriptors_pushes_and_slots_are_bounded(void **state)
{
    (void)state;
    int before = scratch_count("/proc/self/fd");
    static struct packs_lane lanes[200];
    for (size_t i = 0; i < 400; i++) expect(append(&lanes[i % 200], i, 10, PACKS_SPLIT), i);
    assert_in_range(files_in("spool"), 64, 65);
    assert_in_range(scratch_count("/proc/self/fd"), before, before + 32);
    struct bucket_span first = append(NULL, 0, 1, PACKS_LAST), last = first;
    for (int i = 0; i < BUCKET_SLOTS; i++) last = append(NULL, 0, 1, PACKS_LAST);
    assert_int_not_equal(first.pack / BUCKET_SLOTS, last.pack / BUCKET_SLOTS);
    w.net->nodes_slow = true;
    turns(18);
    assert_true(w.net->count.declares == BUCKET_SLOTS + 1 && w.net->count.pushes == 8);
    assert_false(step(100));
}

static void a_copy_of_the_directory_cannot_pass_for_it(void **state)
{
    (void)state;
    struct path copy = scratch_make();
    struct bucket_span a = append(NULL, 0, 100, PACKS_WHOLE);
    copy_dir(&w.dir, &copy);
    append(NULL, 100, 100, PACKS_WHOLE);
    w.options.dir = copy.text;
    reopen();
    turns(2);
    must(stored(a));
    w.options.dir = w.dir.text;
    reopen();
    turns(2);
    assert_int_equal(stored(a), DSDN_E_INCOMPLETE);
    scratch_remove(&copy);
}

static void the_cache_evicts_the_least_recently_used(void **state)
{
    (void)state;
    w.options.cache_max = 3000;
    reopen();
    struct bucket_span spans[4];
    for (size_t i = 0; i < 4; i++) {
        spans[i] = append(NULL, i, 1000, PACKS_LAST);
        turns(2);
        assert_int_equal(expect(spans[0], 0), 0);
    }
    assert_true(files_in("cache") == 3 && status().cache_bytes == 3000);
    assert_int_equal(expect(spans[2], 2), 0);
    assert_int_equal(expect(spans[1], 1), 1);
    reopen();
    assert_int_equal(expect(spans[1], 1), 0);
    assert_int_equal(files_in("cache"), 3);
}

static void readers_share_fetches_and_failures(void **state)
{
    (void)state;
    uint64_t id = far_pack(5 * LEAF + 7);
    struct bucket_span a = {id, 10, 10}, b = {id, 5000, 10};
    w.net->nodes_away = true;
    assert_true(try_read(a, 0) == DSDN_E_AGAIN && try_read(b, 0) == DSDN_E_AGAIN && w.net->count.fetches == 1);
    fake_serve(w.net);
    assert_true(step(0));
    w.net->nodes_away = false;
    assert_true(try_read(a, 0) == DSDN_E_IO && try_read(b, 0) == DSDN_E_IO);
    step(1000);
    assert_int_equal(expect(a, 10), 1);
    assert_int_equal(expect((struct bucket_span){id, 2 * LEAF, 1}, 2 * LEAF), 1);
    must(try_read(b, UINT32_MAX));
    fake_serve(w.net);
    step(0);
    assert_int_equal(expect((struct bucket_span){id, 0, 5 * LEAF + 7}, 0), 0);
    assert_int_equal(status().fetched_bytes, 5 * LEAF + 7);
}

static void hundreds_of_readers_progress_in_little_memory(void **state)
{
    (void)state;
    enum { READERS = 200, READS = 2, LEAVES = 16 };
    uint64_t id = far_pack(LEAVES * LEAF);
    w.options.dir = NULL;
    w.options.memory_max = 4 * LEAF;
    reopen();
    uint32_t done[READERS] = {0}, left = READERS * READS;
    for (int round = 0; left; round++) {
        assert_in_range(round, 0, READERS * READS);
        uint64_t before = w.net->count.fetched_bytes;
        for (uint32_t i = 0; i < READERS; i++) { /* each read lies across two leaves */
            struct bucket_span span = {id, (1 + (i * 7 + done[i] * 3) % (LEAVES - 1)) * LEAF - 1 - i, 400};
            int rc = done[i] < READS ? try_read(span, MIB) : DSDN_E_AGAIN;
            if (rc == DSDN_E_AGAIN) continue;
            must(rc);
            assert_true(!memcmp(got, data + span.offset, span.len));
            done[i]++;
            left--;
        }
        assert_in_range(w.net->count.fetched_bytes - before, 0, 4 * LEAF);
        fake_serve(w.net);
        step(100);
    }
    step(20000);
    assert_int_not_equal(expect((struct bucket_span){id, 0, LEAVES * LEAF}, 0), 0); /* more than the memory */
}

/* Every owner has the packs of the first, but only the first one's nodes answer. */
static bool pack_of_anyone(void *self, const struct bucket_id *id, uint64_t pack, struct remote_pack *row)
{
    (void)id;
    return w.writer->remote.pack(self, &bucket, pack, row);
}

static void fetch_or_stall(void *self, struct remote_fetch *fetch)
{
    if (fetch->bucket.owner[0] == bucket.owner[0]) w.writer->remote.fetch(self, fetch);
}

static void cancel_stalled(void *self, struct remote_fetch *fetch)
{
    (void)self;
    assert_int_not_equal(fetch->bucket.owner[0], bucket.owner[0]);
}

static void an_owner_whose_nodes_stall_does_not_block_others(void **state)
{
    static const struct bucket_id stalling = {{9}, {2}};
    static struct bucket_remote remote;
    (void)state;
    uint64_t id = far_pack(16 * LEAF);
    remote = w.writer->remote;
    remote.pack = pack_of_anyone;
    remote.fetch = fetch_or_stall;
    remote.cancel_fetch = cancel_stalled;
    w.options = (struct packs_options){.io = &dsdn_io_system, .remote = &remote, .memory_max = 4 * LEAF};
    reopen();
    step(0);
    for (uint32_t i = 0; i < 16; i++)
        assert_int_equal(packs_read(w.packs, &stalling, (struct bucket_span){id, i * LEAF, 1}, 0, got, test_error()), DSDN_E_AGAIN);
    step(3000);
    assert_int_equal(expect((struct bucket_span){id, 10, 10}, 10), 1);
    assert_int_equal(packs_read(w.packs, &stalling, (struct bucket_span){id, 0, 1}, 0, got, test_error()), DSDN_E_IO);
    assert_int_equal(packs_read(w.packs, &stalling, (struct bucket_span){id, LEAF, 1}, 0, got, test_error()), DSDN_E_AGAIN);
}

static void a_reader_follows_the_files_of_another_process(void **state)
{
    (void)state;
    struct bucket_span a = append(NULL, 0, 100, PACKS_WHOLE);
    struct packs *writer = w.packs, *reader;
    struct packs_options options = w.options;
    options.read_only = true;
    must(packs_open(&options, &reader, test_error()));
    w.packs = reader;
    assert_true(expect(a, 0) == 0 && status().spool_bytes == 100);
    assert_int_equal(packs_append(reader, &bucket, NULL, (struct dsdn_view){data, 1}, PACKS_WHOLE, &a, NULL), DSDN_E_LOCKED);
    w.packs = writer;
    struct bucket_span b = append(NULL, 100, 100, PACKS_LAST), c = append(NULL, 200, 100, PACKS_LAST), d = append(NULL, 300, 100, PACKS_LAST);
    turns(2);
    w.packs = reader;
    assert_true(expect(b, 100) == 0 && expect(c, 200) == 0);
    packs_close(reader);
    must(packs_open(&options, &w.packs, test_error()));
    packs_discard(writer, &bucket, d.pack);
    assert_int_equal(expect(d, 300), 1);
    assert_int_equal(files_in("cache"), 2);
    packs_close(writer);
}

static void wake(void *self)
{
    assert_int_equal(write(*(int *)self, "", 1), 1);
}

static void await_job(int fd)
{
    char byte;
    assert_int_equal(read(fd, &byte, 1), 1);
    workers_done(w.options.jobs);
}

static void workers_do_the_slow_work(void **state)
{
    (void)state;
    int fds[2];
    assert_int_equal(pipe(fds), 0);
    must(workers_new(2, wake, &fds[1], &w.options.jobs, test_error()));
    reopen();
    struct bucket_span gone = append(NULL, 0, LEAF, PACKS_LAST), a = append(NULL, 0, LEAF + 1, PACKS_LAST);
    packs_discard(w.packs, &bucket, gone.pack);
    await_job(fds[0]);
    step(0);
    await_job(fds[0]); /* hashed */
    turn();
    await_job(fds[0]); /* read for the push */
    turn();
    must(stored(a));
    packs_discard(w.packs, &bucket, a.pack);
    assert_int_equal(expect(a, 0), 1);
    packs_discard(w.packs, &bucket, a.pack); /* while its leaves are written to the cache */
    workers_free(w.options.jobs);
    assert_true(files_in("spool") == 0 && files_in("cache") == 0 && w.net->count.declares == 1);
    close(fds[0]);
    close(fds[1]);
}

/* Writes, ships and reads until the disk fails.  Returns how many of the spans were synced. */
static size_t work(struct bucket_span *spans, size_t cnt, uint64_t far)
{
    size_t synced = 0;
    packs_close(w.packs);
    if (packs_open(&w.options, &w.packs, NULL)) return 0;
    try_read((struct bucket_span){far, 0, 2000}, 0);
    for (size_t i = 0; i < cnt; i++) {
        if (packs_append(w.packs, &bucket, NULL, (struct dsdn_view){data + i, 1500}, i % 2 ? PACKS_LAST : PACKS_WHOLE, &spans[i], NULL)) break;
        turn();
        if (sync_all()) break;
        synced = i + 1;
    }
    turn();
    return synced;
}

static bool survives(uint64_t call, enum fault_kind kind, enum fault_loss loss)
{
    struct bucket_span spans[5];
    uint64_t far = far_pack(2000), seed = call * 8 + loss;
    struct fault *f = fault_new();
    f->kind = kind;
    f->fail_at = call;
    f->error = call % 2 ? ENOSPC : EIO;
    w.options.io = &f->io;
    size_t synced = work(spans, 5, far);
    packs_close(w.packs);
    w.packs = NULL;
    bool hit = f->hit;
    if (loss == LOSE_NOTHING) { /* it is started again and declares what it finds, before the power fails */
        fault_restart(f);
        reopen();
        turn();
        packs_close(w.packs);
        w.packs = NULL;
    }
    fault_power_loss(f, loss == LOSE_NOTHING ? LOSE_ALL : loss, &seed);
    fault_free(f);
    w.options.io = &dsdn_io_system;
    reopen();
    turns(3);
    assert_int_equal(files_in("spool"), 0);
    for (size_t i = 0; i < synced; i++) {
        must(stored(spans[i]));
        expect(spans[i], i);
    }
    expect((struct bucket_span){far, 0, 2000}, 0);
    return hit;
}

static void nothing_synced_or_declared_is_lost_when_the_disk_fails(void **state)
{
    bool hit = true;
    uint64_t call = 1;
    for (; hit; call++) {
        hit = false;
        for (int i = 0; i < 2 * FAULT_LOSSES; i++) {
            hit |= survives(call, i % 2 ? FAULT_CRASH : FAULT_ERRNO, (enum fault_loss)(i / 2));
            end(state);
            begin(state);
        }
    }
    assert_in_range(call, 40, 200);
}

static void a_pack_is_durable_before_it_is_declared(void **state)
{
    (void)state;
    uint64_t seed = 1;
    struct fault *f = fault_new();
    w.options.io = &f->io;
    reopen();
    struct bucket_span a = append(NULL, 0, 100, PACKS_LAST);
    turn();
    assert_int_equal(w.net->count.declares, 1);
    packs_close(w.packs);
    w.packs = NULL;
    fault_power_loss(f, LOSE_ALL, &seed);
    fault_free(f);
    w.options.io = &dsdn_io_system;
    reopen();
    turns(2);
    must(stored(a));
    assert_int_equal(expect(a, 0), 0);
}

static void what_is_appended_during_a_sync_is_in_the_next_one(void **state)
{
    (void)state;
    uint64_t seed = 1;
    struct packs_sync *sync;
    struct packs_lane lane = {.fresh = true};
    struct fault *f = fault_new();
    w.options.io = &f->io;
    reopen();
    struct bucket_span before = append(NULL, 0, 100, PACKS_WHOLE);
    must(packs_sync_begin(w.packs, &sync, test_error()));
    must(packs_sync_run(sync, test_error()));
    struct bucket_span same = append(NULL, 100, 100, PACKS_WHOLE), other = append(&lane, 200, 100, PACKS_WHOLE);
    assert_true(same.pack == before.pack && other.pack != before.pack);
    packs_sync_end(w.packs, sync);
    must(sync_all());
    packs_close(w.packs);
    w.packs = NULL;
    fault_power_loss(f, LOSE_ALL, &seed);
    fault_free(f);
    w.options.io = &dsdn_io_system;
    reopen();
    assert_int_equal(expect(before, 0) + expect(same, 100) + expect(other, 200), 0);
}

static void torn_leaves_in_the_cache_are_fetched_again(void **state)
{
    (void)state;
    struct bucket_span span = {far_pack(2000), 0, 2000};
    assert_int_equal(expect(span, 0), 1);
    for (size_t cut = 0; cut < 2; cut++) { /* a sector is missing, or the end */
        glob_t found;
        assert_int_equal(glob(sub(&w.dir, "cache/*").text, 0, NULL, &found), 0);
        memcpy(got, data, 2000);
        if (!cut) memset(got + 512, 0, 512);
        spew(found.gl_pathv[0], got, cut ? 1024 : 2000);
        globfree(&found);
        reopen();
        assert_int_equal(expect(span, 0), 1);
    }
}

static void a_bulk_read_is_cached_the_second_time(void **state)
{
    (void)state;
    enum { SIZE = 3 * MIB };
    struct bucket_span small = {far_pack(2000), 0, 2000}, all = {far_pack(SIZE), 0, SIZE};
    assert_int_equal(expect(small, 0), 1);
    for (int round = 0; round < 2; round++) {
        packs_prefetch(w.packs, &bucket, all);
        expect(all, 0);
        assert_int_equal(status().cache_bytes, 2000 + round * SIZE);
        if (!round) packs_discard(w.packs, &bucket, all.pack); /* from memory */
    }
    reopen();
    assert_int_equal(expect(small, 0) + expect(all, 0), 0);
}

static void a_failed_sync_stops_all_writing(void **state)
{
    (void)state;
    struct fault *f = fault_new();
    w.options.io = &f->io;
    reopen();
    struct bucket_span a = append(NULL, 0, 100, PACKS_WHOLE);
    f->kind = FAULT_ERRNO;
    f->error = EIO;
    f->fail_at = f->calls + 2;
    assert_int_equal(sync_all(), DSDN_E_IO);
    assert_int_equal(sync_all(), DSDN_E_IO);
    assert_int_equal(packs_append(w.packs, &bucket, NULL, (struct dsdn_view){data, 1}, PACKS_WHOLE, &a, NULL), DSDN_E_IO);
    packs_seal(w.packs, &bucket, a.pack);
    turns(3);
    assert_int_equal(w.net->count.declares, 0);
    w.options.io = &dsdn_io_system;
    reopen();
    fault_free(f);
}

static struct path cached_file(uint64_t id)
{
    char name[200];
    (void)snprintf(name, sizeof name, "cache/01%062d-02%062d-%016llx", 0, 0, (unsigned long long)id);
    return sub(&w.dir, name);
}

static void set_time(uint64_t id, time_t seconds)
{
    const struct timespec times[2] = {{.tv_sec = seconds}, {.tv_sec = seconds}};
    assert_int_equal(utimensat(AT_FDCWD, cached_file(id).text, times, 0), 0);
}

static void file_times_keep_the_order_of_use_and_small_files_are_limited(void **state)
{
    static const uint64_t pauses[] = {0, 59999, 1};
    struct stat file;
    (void)state;
    w.options.cache_max = 64 << 10; /* one file beyond the first 256 */
    for (uint64_t id = 1; id <= 258; id++) {
        spew(cached_file(id).text, data, 1);
        set_time(id, id == 100 ? 1 : 2);
    }
    reopen();
    assert_int_equal(files_in("cache"), 257);
    assert_int_equal(packs_place(w.packs, &bucket, 100), PACKS_ELSEWHERE);
    for (size_t i = 0; i < 3; i++) {
        set_time(1, 1);
        step(pauses[i]);
        expect((struct bucket_span){1, 0, 1}, 0);
        assert_int_equal(stat(cached_file(1).text, &file), 0);
        assert_int_equal(file.st_mtime == 1, i == 1);
    }
}

static void memory_evicts_the_least_recently_read(void **state)
{
    static const uint32_t reads[][2] = {{0, 1}, {1, 1}, {0, 0}, {2, 1}, {0, 0}, {1, 1}}; /* leaf, fetches */
    const uint64_t id = far_pack(3 * (size_t)LEAF);
    (void)state;
    w.options.dir = NULL;
    w.options.memory_max = 2 * (size_t)LEAF;
    reopen();
    for (size_t i = 0; i < sizeof reads / sizeof *reads; i++) {
        const struct bucket_span span = {id, reads[i][0] * LEAF, 1};
        assert_int_equal(expect(span, span.offset), reads[i][1]);
    }
}

static void a_read_is_bulk_with_more_than_2_mib_ahead(void **state)
{
    (void)state;
    for (uint32_t over = 0; over < 2; over++) {
        const struct bucket_span span = {far_pack(10), 0, 10};
        assert_int_equal(try_read(span, 2 * MIB + over), DSDN_E_AGAIN);
        expect(span, 0);
        assert_int_equal(status().cache_bytes, 10);
        assert_int_equal(packs_place(w.packs, &bucket, span.pack), PACKS_ELSEWHERE);
    }
}

static void only_deleted_packs_of_the_named_bucket_leave_the_cache(void **state)
{
    struct stat file;
    (void)state;
    const struct bucket_span kept = append(NULL, 0, 1, PACKS_LAST), deleted = append(NULL, 0, 2, PACKS_LAST);
    turns(2);
    assert_true(stat(cached_file(kept.pack).text, &file) == 0 && (file.st_mode & 077) == 0);
    fake_find(w.net, FAKE_PACK, &bucket, deleted.pack)->pack.deleted = true;
    packs_discard_deleted(w.packs, &(struct bucket_id){{1}, {3}});
    assert_int_equal(status().cache_bytes, 3);
    packs_discard_deleted(w.packs, &bucket);
    assert_int_equal(status().cache_bytes, 1);
}

static void packs_leave_the_spool_and_are_read_without_a_cache_directory(void **state)
{
    const struct bucket_span span = append(NULL, 0, 10, PACKS_LAST);
    (void)state;
    assert_int_equal(rmdir(sub(&w.dir, "cache").text), 0);
    turns(2);
    assert_true(files_in("spool") == 0 && status().cache_bytes == 0);
    assert_int_equal(expect(span, 0), 1);
    assert_int_equal(status().cache_bytes, 0);
}

static void a_lane_goes_on_in_a_new_pack_when_a_piece_does_not_fit(void **state)
{
    (void)state;
    struct packs_lane lane = {0};
    const struct bucket_span first = append(&lane, 0, 1, PACKS_WHOLE),
                             second = append(&lane, 0, BUCKET_PACK_MAX, PACKS_WHOLE);
    assert_true(second.pack != first.pack && !second.offset && second.len == BUCKET_PACK_MAX);
    packs_discard(w.packs, &bucket, second.pack);
    packs_discard(w.packs, &bucket, second.pack);
    turns(2);
    must(stored(first));
}

static void buckets_do_not_share_a_pack_of_the_same_id(void **state)
{
    (void)state;
    const struct bucket_span span = append(NULL, 0, 5, PACKS_LAST);
    struct bucket_id other = bucket;
    for (uint32_t i = 1; i < 100000; i++) {
        dsdn_store32(other.head + 28, i);
        assert_int_equal(packs_place(w.packs, &other, span.pack), PACKS_ELSEWHERE);
    }
}

static void the_last_byte_of_the_largest_chunk_can_be_asked_for(void **state)
{
    (void)state;
    fake_put(w.net, FAKE_PACK, &bucket, 7)->pack = (struct remote_pack){.id = 7, .size = DSDN_CHUNK_MAX};
    packs_prefetch(w.packs, &bucket, (struct bucket_span){7, DSDN_CHUNK_MAX, 1});
    must(try_read((struct bucket_span){8, 0, 0}, 0));
    assert_int_equal(w.net->count.fetches, 0);
    assert_int_equal(try_read((struct bucket_span){7, DSDN_CHUNK_MAX - 1, 1}, 0), DSDN_E_AGAIN);
}

static void a_read_that_waits_fetches_again_after_a_failure(void **state)
{
    (void)state;
    const struct bucket_span span = {far_pack(2 * LEAF), 0, 10};
    w.net->nodes_away = true;
    assert_int_equal(try_read(span, 0), DSDN_E_AGAIN);
    assert_true(fake_serve(w.net));
    step(0);
    w.net->nodes_away = false;
    step(1000);
    assert_int_equal(expect(span, 0), 1);
}

static void every_character_of_a_file_name_counts(void **state)
{
    (void)state;
    char name[200];
    struct pack_found found;
    int len = snprintf(name, sizeof name, "%064d-%064d-%016d.%08x-%08d", 1, 2, 3, DSDN_CHUNK_MAX - LEAF, 5);
    for (int i = 0; i < len; i++) {
        char was = name[i];
        assert_true(pack_name_parse(name, false, &found));
        name[i] = was == '.' ? '-' : '.';
        assert_false(pack_name_parse(name, false, &found));
        name[i] = was;
    }
    (void)snprintf(strchr(name, '.'), 20, ".%08x-%08d", DSDN_CHUNK_MAX, 5);
    assert_false(pack_name_parse(name, false, &found));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_pack_goes_from_the_spool_to_the_nodes_and_the_cache),
        TEST(a_pack_that_nodes_do_not_copy_is_pushed_again),
        TEST(a_pack_is_pushed_until_it_stays),
        TEST(lanes_keep_streams_apart),
        TEST(descriptors_pushes_and_slots_are_bounded),
        TEST(a_copy_of_the_directory_cannot_pass_for_it),
        TEST(the_cache_evicts_the_least_recently_used),
        TEST(readers_share_fetches_and_failures),
        TEST(hundreds_of_readers_progress_in_little_memory),
        TEST(an_owner_whose_nodes_stall_does_not_block_others),
        TEST(a_reader_follows_the_files_of_another_process),
        TEST(workers_do_the_slow_work),
        TEST(nothing_synced_or_declared_is_lost_when_the_disk_fails),
        TEST(a_pack_is_durable_before_it_is_declared),
        TEST(what_is_appended_during_a_sync_is_in_the_next_one),
        TEST(a_bulk_read_is_cached_the_second_time),
        TEST(torn_leaves_in_the_cache_are_fetched_again),
        TEST(a_failed_sync_stops_all_writing),
        TEST(file_times_keep_the_order_of_use_and_small_files_are_limited),
        TEST(memory_evicts_the_least_recently_read),
        TEST(a_read_is_bulk_with_more_than_2_mib_ahead),
        TEST(only_deleted_packs_of_the_named_bucket_leave_the_cache),
        TEST(packs_leave_the_spool_and_are_read_without_a_cache_directory),
        TEST(a_lane_goes_on_in_a_new_pack_when_a_piece_does_not_fit),
        TEST(buckets_do_not_share_a_pack_of_the_same_id),
        TEST(the_last_byte_of_the_largest_chunk_can_be_asked_for),
        TEST(a_read_that_waits_fetches_again_after_a_failure),
        TEST(every_character_of_a_file_name_counts),
    };
    return cmocka_run_group_tests(tests, fill_data, NULL);
}
