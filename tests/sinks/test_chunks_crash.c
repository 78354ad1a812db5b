/* The chunk store through crashes: every file operation fails or is the last one, power is lost, processes
 * are killed. What it said before holds for ever. */
#include "tests/support/chunks_util.h"

#include <sys/wait.h>

/* What happened before the crash: what the store has said is to be believed for ever. */
struct story {
    struct chunk c[4];
    bool stored[4], purged[4];
    bool unstaged; /* the first one was purged while it came anew */
    bool finished;
};

/* One call may be disturbed without a crash; the same call again does its work. */
#define STEP(call)                                                                                           \
    do                                                                                                       \
        if ((call) && (f->crashed || (call))) {                                                              \
            assert_true(f->crashed);                                                                         \
            return;                                                                                          \
        }                                                                                                    \
    while (0)

/* Store two chunks at once, a third, purge one of old, also while it comes anew, trash the other, take it
 * back, trash a new one until it goes for good.  A call that fails without a crash is repeated once. */
static void play(struct world *w, struct fault *f, struct story *t)
{
    uint8_t pair[64];
    int code[2];
    memcpy(pair, t->c[2].id, 32);
    memcpy(pair + 32, t->c[3].id, 32);
    t->purged[0] = t->unstaged = false;
    STEP(dsdn_chunks_open(w->dir.text, &w->options, &w->s, NULL, NULL));
    STEP(stage(w->s, &t->c[2], NOW, NULL));
    STEP(stage(w->s, &t->c[3], NOW, NULL));
    for (int tries = 0; tries < 2 && !(t->stored[2] && t->stored[3]) && !f->crashed; tries++) {
        dsdn_chunks_commit(w->s, pair, 2, NOW, code, NULL);
        t->stored[2] |= !code[0];
        t->stored[3] |= !code[1];
    }
    if (f->crashed) return;
    assert_true(t->stored[2] && t->stored[3]);
    t->stored[0] = false; /* from here on it may be gone */
    STEP(dsdn_chunks_drop(w->s, t->c[0].id, DSDN_DROP_PURGE, NOW, NULL));
    t->purged[0] = true;
    STEP(stage(w->s, &t->c[0], NOW, NULL));
    STEP(dsdn_chunks_drop(w->s, t->c[0].id, DSDN_DROP_PURGE, NOW, NULL));
    t->unstaged = true;
    t->stored[1] = false;
    STEP(dsdn_chunks_drop(w->s, t->c[1].id, DSDN_DROP_TRASH, NOW, NULL));
    STEP(store(w->s, &t->c[1], NOW, NULL));
    t->stored[1] = true;
    t->stored[2] = false;
    STEP(dsdn_chunks_drop(w->s, t->c[2].id, DSDN_DROP_TRASH, NOW, NULL));
    STEP(dsdn_chunks_expire(w->s, NOW + 7 * DAY, NULL, NULL));
    t->finished = true;
}

static int make_writable(const char *path, const struct stat *status, int kind, struct FTW *at)
{
    (void)status;
    (void)at;
    return kind == FTW_F ? chmod(path, 0600) : 0;
}

/* One run that is disturbed at call `at`.  Returns whether the call was reached. */
static bool disturb(const struct path *template, struct story *t, uint64_t at, enum fault_kind kind,
                    int number, enum fault_loss loss, uint64_t *seed)
{
    struct world w = {.dir = scratch_make(), .space = {1 << 30, 1 << 29, 1000000, 900000}};
    struct fault *f = fault_new();
    struct dsdn_chunks_disk disk = disk_of(&w);
    w.options = (struct dsdn_chunks_options){.node = node_id,
                                             .genesis = test_genesis_hash,
                                             .io = &f->io,
                                             .disk = &disk,
                                             .floor_bytes = 1 << 20,
                                             .reserve_bytes = 1 << 12,
                                             .lost = on_lost,
                                             .self = &w};
    copy_dir(template, &w.dir);
    t->stored[0] = t->stored[1] = true;
    t->stored[2] = t->stored[3] = t->finished = false;
    f->fail_at = at;
    f->kind = kind;
    f->error = number;
    play(&w, f, t);
    bool hit = f->hit;
    assert_int_equal(w.lost_cnt, 0); /* one refused call is no damage */
    dsdn_chunks_close(w.s);
    w.s = NULL;
    nftw(w.dir.text, make_writable, 16, FTW_PHYS);
    fault_power_loss(f, loss, seed);
    if (test_random(seed) % 4 == 0) unlink(sub(&w.dir, "index.lmdb/data.mdb").text);
    fault_free(f);

    w.options.io = NULL;
    world_open(&w);
    assert_int_equal(count_files(&w, "staging").cnt, 2 * w.report.staged_cnt); /* bytes and map of each */
    for (int i = 0; i < 4; i++) {
        if (t->stored[i]) must(read_back(w.s, &t->c[i], test_error()));
        if (t->purged[i]) assert_false(exists(chunk_path(&w, &t->c[i], "objects")));
        if (t->unstaged && !i) assert_false(exists(chunk_path(&w, &t->c[i], "staging")));
        if (!t->stored[i] && place_of(w.s, &t->c[i]) == DSDN_CHUNK_STORED) {
            int rc = read_back(w.s, &t->c[i], test_error()); /* a drop that was cut short may have taken it */
            if (rc != DSDN_E_CHECKSUM) must(rc);
        }
    }
    struct dsdn_chunks_scrubbed scrubbed;
    for (unsigned i = 0; i < 256; i++)
        must(dsdn_chunks_scrub(w.s, NOW + 1, UINT64_MAX, &scrubbed, test_error()));
    assert_int_equal(count_files(&w, "bad").cnt, 0); /* nothing half written had a name */
    must(dsdn_chunks_expire(w.s, NOW + 8 * DAY, NULL, test_error()));
    assert_int_equal(count_files(&w, "staging").cnt + count_files(&w, "trash").cnt, 0);
    check_usage(&w);
    for (int i = 0; i < 4; i++) { /* and it goes on */
        must(store(w.s, &t->c[i], NOW, test_error()));
        must(read_back(w.s, &t->c[i], test_error()));
    }
    world_reopen(&w);
    assert_false(w.report.unclean || exists(sub(&w.dir, "doubt")));
    world_free(&w);
    return hit;
}

static void test_crash_everywhere(void **state)
{
    (void)state;
    struct world w;
    struct story t = {0};
    uint64_t seed = 42, runs = 0;
    world_make(&w);
    for (int i = 0; i < 4; i++) t.c[i] = chunk_make((uint64_t)i, i % 2 ? DSDN_LEAF_BYTES + 300 : 3000);
    must(store(w.s, &t.c[0], NOW - DAY, test_error()));
    must(store(w.s, &t.c[1], NOW - DAY, test_error()));
    dsdn_chunks_close(w.s);
    /* Every call in every round; which writes survive changes from call to call and from round to round. */
    for (unsigned long round = 0; round < 2 * test_scale(); round += test_stride()) {
        for (uint64_t at = 1; disturb(&w.dir, &t, at, FAULT_CRASH, 0,
                                      (enum fault_loss)((at + 2 * round) % FAULT_LOSSES), &seed);
             at += test_stride())
            runs++;
        assert_true(t.finished);
        for (uint64_t at = 1; disturb(&w.dir, &t, at, FAULT_ERRNO, (at + round) % 2 ? EIO : ENOSPC,
                                      at % 3 ? LOSE_ALL : TORN, &seed);
             at += test_stride())
            runs++;
    }
    print_message("%llu runs, each disturbed at another call\n", (unsigned long long)runs);
    assert_true(runs > 100 / test_stride());
    for (int i = 0; i < 4; i++) free(t.c[i].bytes);
    scratch_remove(&w.dir);
}

/* A process that is killed at random instants, with two threads at work; what it was told is in a pipe. */
static void test_kill(void **state)
{
    (void)state;
    struct world w;
    uint64_t seed = 7;
    uint32_t next = 0;
    world_make(&w);
    dsdn_chunks_close(w.s);
    for (unsigned long cycle = 0; cycle < 25 * test_scale(); cycle++) {
        int ends[2];
        assert_int_equal(pipe(ends), 0);
        pid_t child = fork();
        if (!child) {
            if (dsdn_chunks_open(w.dir.text, &w.options, &w.s, NULL, NULL)) _exit(1);
            for (uint32_t i = next;; i++) {
                struct chunk c = chunk_make(i, i % 5 ? 3000 : BIG);
                if (store(w.s, &c, NOW, NULL) || write(ends[1], &i, sizeof i) != sizeof i) _exit(2);
                if (i % 7 == 0) dsdn_chunks_scrub(w.s, NOW + i, SMALL, NULL, NULL);
                free(c.bytes);
            }
        }
        close(ends[1]);
        usleep((useconds_t)(test_random(&seed) % 30000));
        kill(child, SIGKILL);
        int status;
        waitpid(child, &status, 0);
        assert_true(WIFSIGNALED(status));
        uint32_t first = next;
        for (uint32_t i; read(ends[0], &i, sizeof i) == sizeof i;) next = i + 1;
        close(ends[0]);
        world_open(&w);
        for (uint32_t i = first; i < next; i++) {
            struct chunk c = chunk_make(i, i % 5 ? 3000 : BIG);
            must(read_back(w.s, &c, test_error()));
            free(c.bytes);
        }
        dsdn_chunks_close(w.s);
    }
    world_open(&w);
    for (unsigned i = 0; i < 256; i++) must(dsdn_chunks_scrub(w.s, NOW, 0, NULL, test_error()));
    must(dsdn_chunks_expire(w.s, NOW + DAY, NULL, test_error()));
    assert_int_equal(count_files(&w, "staging").cnt, 0);
    check_usage(&w);
    assert_int_equal(w.lost_cnt, 0);
    world_free(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_crash_everywhere), cmocka_unit_test(test_kill)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
