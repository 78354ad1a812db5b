/* link: --wrap=malloc --wrap=calloc --wrap=realloc --wrap=mmap --wrap=mremap */
/* The follower on a disk and in a memory that fail: reads, damaged files, what a rollback leaves,
 * allocations. */
#include "tests/support/follow_one.h"

#include "statemachine/settled.h"
#include "tests/support/fail_nth.h"

#include <errno.h>

static long reads_left = -1; /* until one fails; -1: none does */

static ssize_t unsure_pread(void *self, int fd, void *bytes, size_t len, uint64_t offset)
{
    if (reads_left > 0 && --reads_left == 0) {
        errno = EIO;
        return -1;
    }
    return dsdn_io_system.pread(self, fd, bytes, len, offset);
}

/* One read of the log fails while known batches are taken up again after a restart: that is an error at most,
 * and never a reason to cut batches off. */
static void test_read_error(void **state)
{
    (void)state;
    struct dsdn_io io = dsdn_io_system;
    io.pread = unsure_pread;
    begin(NULL);
    int tip = chain_of(GENESIS, 101, 140);
    fol_read(&fol, 140);
    fol_is_at(&fol, tip);
    fol.options.io = &io;
    unsigned failed = 0;
    uint64_t known = 0;
    for (long at = 0;; at++) { /* 0: none fails */
        fol_restart(&fol);
        fol.known = 0;
        reads_left = at ? at : -1;
        uint64_t want;
        int rc = 0;
        while (!rc && (want = dsdn_follow_want(fol.f)) != DSDN_HEIGHT_NONE && want <= 140)
            rc = fol_feed(&fol, want);
        bool hit = reads_left == 0;
        reads_left = -1;
        if (!at) known = fol.known;
        struct dsdn_store_info info;
        dsdn_store_info(dsdn_follow_store(fol.f), &info);
        if (info.next_sequence < 40 || (!rc && fol.known != known))
            fail_msg("read %ld failed: rc %d, %llu of 40 batches, %llu of %llu known", at, rc,
                     (unsigned long long)info.next_sequence, (unsigned long long)fol.known,
                     (unsigned long long)known);
        failed += rc != 0;
        if (at && !hit) break;
    }
    assert_true(known > 0 && failed > 0);
    end();
}

/* A rollback takes the checkpoints of the batches that it undoes with it. */
static void test_checkpoints_go(void **state)
{
    (void)state;
    begin(NULL);
    int root = chain_of(GENESIS, 101, 105), tip = root;
    for (uint64_t h = 106; h <= 110; h++) {
        tip = publish(tip, h);
        tip = publish(tip, h);
    }
    int rival = net_make(&net, &(struct net_batch){.parent = root, .origin = 106, .pool = 6});
    fol_read(&fol, 110);
    struct path old = sub(&fol.dir, "checkpoints/000000000011.checkpoint");
    assert_int_equal(access(old.text, F_OK), 0);
    net_block(&net, 111);
    net_post(&net, rival, true);
    fol_read(&fol, 111);
    fol_is_at(&fol, rival);
    assert_int_not_equal(access(old.text, F_OK), 0);
    end();
}

/* ---- damage ---- */

static void spoil(const char *path, size_t at)
{
    FILE *file = fopen(path, "r+b");
    assert_non_null(file);
    assert_int_equal(fseek(file, (long)at, SEEK_SET), 0);
    int byte = fgetc(file);
    assert_int_equal(fseek(file, (long)at, SEEK_SET), 0);
    fputc(byte ^ 1, file);
    fclose(file);
}

static void test_a_client_replays_its_log_only_once(void **state)
{
    (void)state;
    begin(NULL);
    fol.options.checkpoint_every = 1000;
    fol.options.checkpoint_small = 1;
    fol.options.short_lived = true;
    fol_restart(&fol);
    int tip = chain_of(GENESIS, 101, 140);
    fol_read(&fol, 140);
    for (uint32_t damaged = 0; damaged < 2; damaged++) {
        char name[64];
        struct stat st;
        need(dsdn_follow_sync(fol.f, &error));
        fol_stop(&fol);
        fol_start(&fol);
        uint64_t settled = fol.report.replayed;
        assert_true(settled > 0 && fol.report.checkpoints_bad == damaged);
        fol_restart(&fol);
        assert_true(fol.report.checkpoint == settled && !fol.report.replayed);
        fol_read(&fol, 140);
        fol_is_at(&fol, tip);
        snprintf(name, sizeof name, "checkpoints/%012u.checkpoint", (unsigned)settled - 1);
        assert_int_equal(stat(sub(&fol.dir, name).text, &st), 0);
        spoil(sub(&fol.dir, name).text, (size_t)st.st_size - 33); /* the last row */
    }
    tip = chain_of(tip, 141, 180);
    fol_read(&fol, 180);
    need(dsdn_settled_save(fol.f, &error));
    fol_is_at(&fol, tip);
    fol_restart(&fol);
    assert_true(fol.report.checkpoint > 40 && fol.report.checkpoint < 80 && !fol.report.replayed);
    fol_read(&fol, 180);
    fol_is_at(&fol, tip);
    end();
}

/* A whole checkpoint, of this network and of as many batches, and yet of others: as from a directory of another time. */
static void test_checkpoint_of_another_branch(void **state)
{
    static const char name[] = "checkpoints/000000000031.checkpoint";
    size_t len;
    (void)state;
    begin(NULL);
    chain_of(chain_of(GENESIS, 101, 101), 103, 141);
    fol_read(&fol, 141);
    uint8_t *other = slurp(sub(&fol.dir, name).text, &len);
    end();
    begin(NULL);
    int tip = chain_of(GENESIS, 101, 140);
    fol_read(&fol, 140);
    fol_is_at(&fol, tip);
    fol_stop(&fol);
    spew(sub(&fol.dir, name).text, other, len);
    free(other);
    fol_start(&fol);
    assert_int_equal(fol.report.checkpoints_bad, 1);
    fol_read(&fol, 140);
    fol_is_at(&fol, tip);
    end();
}

static void test_damage_at_rest(void **state)
{
    (void)state;
    struct path path, index;
    begin(NULL);
    int tip = chain_of(GENESIS, 101, 140);
    fol_read(&fol, 140);
    fol_is_at(&fol, tip);
    fol_restart(&fol);
    uint64_t settled = fol.settled, checkpoint = fol.report.checkpoint;
    assert_int_equal(settled, 34);
    assert_int_equal(checkpoint, 32);

    fol_stop(&fol); /* the newest checkpoint: the one before serves */
    path = sub(&fol.dir, "checkpoints/000000000031.checkpoint");
    spoil(path.text, 700);
    fol_start(&fol);
    assert_int_equal(fol.report.checkpoints_bad, 1);
    assert_int_equal(fol.report.checkpoint, 28);
    assert_int_equal(fol.report.replayed, 6);
    fol_read(&fol, 140);
    fol_is_at(&fol, tip);

    fol_stop(&fol); /* the record of the settled point: everything is read again */
    path = sub(&fol.dir, "follow");
    spoil(path.text, 60);
    fol.settled = 0;
    fol_start(&fol);
    assert_true(fol.report.record_lost);
    assert_int_equal(dsdn_follow_want(fol.f), START);
    fol.known = 0;
    fol_read(&fol, 140);
    assert_int_equal(fol.known, 40);
    fol_is_at(&fol, tip);

    fol_stop(&fol); /* the index: checkpoints are trusted no more, the log is */
    index = sub(&fol.dir, "index");
    scratch_remove(&index);
    fol_start(&fol);
    assert_true(fol.report.store.index_rebuilt || fol.report.store.index_added);
    assert_int_equal(fol.report.checkpoint, 0);
    assert_int_equal(fol.report.replayed, 34);
    fol_read(&fol, 140);
    fol_is_at(&fol, tip);

    fol_stop(&fol); /* a batch of the settled log: not to be repaired here */
    path = sub(&fol.dir, "segments/000000000000.seg");
    spoil(path.text, 400);
    assert_int_equal(dsdn_follow_open(&fol.options, &fol.f, NULL, &error), DSDN_E_CHECKSUM);
    assert_true(strstr(error.file, "000000000000.seg") != NULL);
    end();
}

/* What is written as checkpoints is in proportion to the log, not to its batches. */
static void test_large_states(void **state)
{
    (void)state;
    begin(NULL);
    fol_stop(&fol);
    fol.options.checkpoint_every = 1;
    fol.options.checkpoint_small = 1;
    fol_start(&fol);
    uint64_t log_bytes = 0, written = 0, size = 0;
    int tip = GENESIS;
    for (uint64_t h = 101; h <= 160; h++) {
        tip = publish(tip, h);
        log_bytes += net.nodes[tip].len;
        fol_read(&fol, h);
        char name[64];
        snprintf(name, sizeof name, "checkpoints/%012llu.checkpoint", (unsigned long long)(h - 101));
        struct stat info;
        struct path file = sub(&fol.dir, name);
        if (stat(file.text, &info)) continue;
        written += (uint64_t)info.st_size;
        size = (uint64_t)info.st_size;
    }
    assert_true(written <= log_bytes + size);
    assert_true(written >= 2 * size);
    fol_restart(&fol);
    fol_read(&fol, 160);
    fol_is_at(&fol, tip);
    end();
}

/* ---- without memory ---- */

/* The n-th allocation fails, for every n: whatever comes back, the follower goes on or is opened again, and
 * ends where the others do. */
static void test_no_memory(void **state)
{
    (void)state;
    net_open(&net, true, NULL);
    int root = chain_of(GENESIS, 101, 103), tip = root;
    net_direct(&net, 1, 107, 1);
    tip = chain_of(tip, 104, 105);
    int rival = net_make(&net, &(struct net_batch){.parent = root, .origin = 104, .pool = 6});
    net_block(&net, 106);
    net_post(&net, rival, true);
    static struct dsdn_da_blob blobs[BLOBS_MAX];
    struct dsdn_da_height h;
    bool more = true;
    unsigned failures = 0, n = 1;
    for (; more; n += (n < 200 ? 1 : 7) * (unsigned)test_stride()) {
        fol_open(&fol, &net);
        fail_nth(n);
        int rc = 0;
        for (int turns = 0; !rc && turns < 40 && dsdn_follow_want(fol.f) <= 115; turns++) {
            uint64_t want = dsdn_follow_want(fol.f);
            struct dsdn_origin header = header_at(want);
            h = (struct dsdn_da_height){.height = want, .time_ms = header.time_ms, .blobs = blobs};
            memcpy(h.hash, header.hash, 32);
            for (int i = 0; i < net.blob_cnt; i++)
                if (net.blobs[i].height == want)
                    blobs[h.blob_cnt++] = (struct dsdn_da_blob){
                        .index = net.blobs[i].index, .bytes = net.blobs[i].bytes, .len = net.blobs[i].len};
            error.code = 0;
            rc = dsdn_follow_height(fol.f, &h, &error);
        }
        more = !fail_nth(0);
        failures += rc != 0;
        assert_int_equal(status_now().refused, 0); /* no batch is blamed for it */
        assert_int_equal(status_now().halted, dsdn_follow_want(fol.f) == DSDN_HEIGHT_NONE);
        if (rc) assert_int_equal(error.code, rc);
        if (rc && n % 2) {
            fol_stop(&fol);
            fol_start(&fol);
        }
        struct dsdn_follow_event e;
        while (dsdn_follow_event(fol.f, &e)) {
        }
        if (rc && dsdn_follow_want(fol.f) == DSDN_HEIGHT_NONE) { /* it gave up: a new one */
            fol_stop(&fol);
            fol_start(&fol);
        }
        for (uint64_t want; (want = dsdn_follow_want(fol.f)) <= 117;) {
            net_height(&net, want, &h, blobs);
            need(dsdn_follow_height(fol.f, &h, &error));
        }
        fol_is_at(&fol, rival);
        fol_close(&fol);
    }
    assert_true(failures > 100 / test_stride());
    net_close(&net);
}

/* Opening needs memory too: without it nothing is passed over or given up, and the next attempt finds all. */
static void test_no_memory_to_open(void **state)
{
    (void)state;
    begin(NULL);
    int tip = chain_of(GENESIS, 101, 112);
    fol_read(&fol, 112);
    fol_is_at(&fol, tip);
    fol_stop(&fol);
    for (unsigned n = 1, more = 1; more; n += (unsigned)test_stride()) {
        error.code = 0;
        fail_only(n);
        int rc = dsdn_follow_open(&fol.options, &fol.f, &fol.report, &error);
        more = !fail_nth(0);
        if (rc) {
            assert_true(rc == DSDN_E_NO_MEMORY && error.code == rc && !fol.f);
            continue;
        }
        assert_true(status_now().settled == 6 && !fol.report.checkpoints_bad);
        fol_stop(&fol);
    }
    fol_start(&fol);
    fol_read(&fol, 112);
    fol_is_at(&fol, tip);
    end();
}

/* One allocation fails and the next ones do not, around a direct bundle, a new set and a batch that has to be
 * confirmed: nothing is lost unsaid. */
static void test_one_allocation_fails(void **state)
{
    (void)state;
    static struct dsdn_da_blob blobs[BLOBS_MAX];
    net_open(&net, true, NULL);
    net_block(&net, 101);
    net_direct(&net, 1, 107, 1);
    int early = MAKE(.parent = GENESIS, .origin = 101);
    int tip = post_at(102, MAKE(.parent = post_at(102, early, false), .origin = 101, .fill = net_declare_set),
                      false);
    for (unsigned n = 1, more = 1; more; n += (unsigned)test_stride()) {
        struct dsdn_da_height h;
        struct dsdn_signer_set set;
        uint32_t id;
        int rc = 0;
        fol_open(&fol, &net);
        fol_read(&fol, START);
        fol_certified(&fol, early);
        fail_only(n);
        for (uint64_t want; !rc && (want = dsdn_follow_want(fol.f)) <= 102;) {
            net_height(&net, want, &h, blobs);
            error.code = 0;
            rc = dsdn_follow_height(fol.f, &h, &error);
        }
        more = !fail_nth(0);
        if (rc) assert_true(rc == DSDN_E_NO_MEMORY && error.code == rc);
        assert_int_equal(status_now().refused, 0);
        assert_int_equal(status_now().halted, dsdn_follow_want(fol.f) == DSDN_HEIGHT_NONE);
        if (status_now().halted) {
            assert_int_equal(rc, DSDN_E_NO_MEMORY);
            fol_restart(&fol);
        }
        for (uint64_t want; (want = dsdn_follow_want(fol.f)) <= 103;) {
            net_height(&net, want, &h, blobs);
            need(dsdn_follow_height(fol.f, &h, &error));
        }
        fol_is_at(&fol, tip);
        assert_true(dsdn_follow_signers(fol.f, DSDN_SET_QUORUM, &id, &set) && id == 1);
        fol_close(&fol);
    }
    net_close(&net);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_read_error),
        cmocka_unit_test(test_checkpoints_go),
        cmocka_unit_test(test_a_client_replays_its_log_only_once),
        cmocka_unit_test(test_checkpoint_of_another_branch),
        cmocka_unit_test(test_damage_at_rest),
        cmocka_unit_test(test_large_states),
        cmocka_unit_test(test_no_memory),
        cmocka_unit_test(test_no_memory_to_open),
        cmocka_unit_test(test_one_allocation_fails),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
