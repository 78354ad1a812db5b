/* link: --wrap=fallocate --wrap=fallocate64 --wrap=fstatfs --wrap=fstatfs64 --wrap=malloc --wrap=madvise */
/* A state in scratch files gives the results of a state in memory, and survives a full disk at every
 * allocation. */
#include "tests/support/follow_util.h"

#include "roles/fixture/fixture_story.h"
#include "roles/tables.h"
#include "statemachine/checkpoint.h"
#include "statemachine/state_dir.h"
#include "statemachine/state_spill.h"
#include "tests/support/scale.h"

#include <dirent.h>
#include <errno.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <sys/wait.h>

static struct path state_dir;
static unsigned allocations, full_from; /* full_from 0: there is room */
static int full_errno = ENOSPC;
static long file_system;                /* 0: the real type */
static size_t largest_malloc;

int __wrap_fallocate(int fd, int mode, off_t at, off_t len);
int __wrap_fallocate64(int fd, int mode, off_t at, off_t len) __attribute__((alias("__wrap_fallocate")));
int __wrap_fstatfs(int fd, struct statfs *out);
int __wrap_fstatfs64(int fd, struct statfs *out) __attribute__((alias("__wrap_fstatfs")));
void *__wrap_malloc(size_t size);
void *__real_malloc(size_t size);

/* Only the files of the state have no name.  They stay sparse here, which is much faster. */
int __wrap_fallocate(int fd, int mode, off_t at, off_t len)
{
    struct stat status;
    bool ours = fstat(fd, &status) == 0 && !status.st_nlink;
    if (ours && __atomic_add_fetch(&allocations, 1, __ATOMIC_RELAXED) >= full_from && full_from) return errno = full_errno, -1;
    return ours ? ftruncate(fd, at + len) : (int)syscall(SYS_fallocate, fd, mode, at, len);
}

int __wrap_fstatfs(int fd, struct statfs *out)
{
    int rc = (int)syscall(SYS_fstatfs, fd, out);
    if (file_system) out->f_type = file_system;
    return rc;
}

void *__wrap_malloc(size_t size)
{
    if (size > __atomic_load_n(&largest_malloc, __ATOMIC_RELAXED)) __atomic_store_n(&largest_malloc, size, __ATOMIC_RELAXED);
    return __real_malloc(size);
}

static struct {
    const uint8_t *base; /* NULL: nothing is recorded */
    int kind;
    char ranges[64];
} advice;

int __wrap_madvise(void *start, size_t len, int kind);
int __real_madvise(void *start, size_t len, int kind);
int __wrap_madvise(void *start, size_t len, int kind)
{
    if (!advice.base) return __real_madvise(start, len, kind);
    size_t used = strlen(advice.ranges);
    (void)snprintf(advice.ranges + used, sizeof advice.ranges - used, "%td+%zu ",
                   (const uint8_t *)start - advice.base, len);
    advice.kind = kind;
    return 0;
}

/* from 0: in memory. */
static void use_files(size_t from)
{
    full_from = 0;
    need(dsdn_pages_use_files(from ? state_dir.text : NULL, from, &error));
    allocations = 0;
}

static unsigned entries_of(const char *path)
{
    unsigned cnt = 0;
    DIR *dir = opendir(path);
    assert_non_null(dir);
    for (const struct dirent *e; (e = readdir(dir));) cnt += e->d_name[0] != '.' || strlen(e->d_name) > 2;
    closedir(dir);
    return cnt;
}

static void same_files(const char *a, const char *b)
{
    size_t a_len, b_len;
    uint8_t *a_bytes = slurp(a, &a_len), *b_bytes = slurp(b, &b_len);
    assert_int_equal(a_len, b_len);
    assert_memory_equal(a_bytes, b_bytes, a_len);
    free(a_bytes);
    free(b_bytes);
}

/* ---- arrays ---- */

static void test_arrays_move_to_files_beyond_a_budget(void **state)
{
    struct dsdn_pages a = {0}, b = {0};
    (void)state;
    use_files(0);
    dsdn_pages_spill_to(state_dir.text, 8 << 20);
    for (int round = 0; round < 5; round++) { /* what is freed does not count */
        dsdn_pages_free(&a);
        for (size_t want = 6 << 10; want <= 6 << 20; want *= 2) need(dsdn_pages_grow(&a, want, "a", &error));
        memset(a.start, 7, a.len);
    }
    assert_false(dsdn_pages_outgrown() || dsdn_pages_in_files(&a));
    need(dsdn_pages_grow(&b, 3 << 20, "b", &error));
    assert_true(dsdn_pages_outgrown() && dsdn_pages_in_files(&b));
    full_from = 1;
    need(dsdn_pages_grow(&a, 7 << 20, "a", &error));
    assert_false(dsdn_pages_in_files(&a));
    full_from = 0;
    need(dsdn_pages_grow(&a, 8 << 20, "a", &error));
    assert_true(dsdn_pages_in_files(&a) && ((uint8_t *)a.start)[(6 << 20) - 1] == 7);
    dsdn_pages_free(&a);
    dsdn_pages_free(&b);
    need(dsdn_pages_use_files(NULL, 0, &error));
}

static void test_an_array_grows_in_place(void **state)
{
    struct dsdn_pages p = {0}, buffer = {0};
    unsigned descriptors = entries_of("/proc/self/fd");
    uint8_t *settled = NULL;
    (void)state;
    use_files(DSDN_PAGES_FILES_FROM);
    for (size_t want = 1000, used = 0; want < 8 << 20; used = want, want += want / 2) {
        need(dsdn_pages_grow(&p, want, "an array", &error));
        need(dsdn_pages_grow_in_memory(&buffer, want, "a buffer", &error));
        uint8_t *bytes = p.start;
        assert_int_equal(dsdn_pages_in_files(&p), want >= DSDN_PAGES_FILES_FROM);
        assert_false(dsdn_pages_in_files(&buffer));
        assert_true(!settled || bytes == settled);
        if (p.len > 1 << 20) settled = bytes;
        for (size_t i = 0; i < want; i += 997) {
            assert_int_equal(bytes[i], i < used ? i % 251 : 0);
            bytes[i] = (uint8_t)(i % 251);
        }
    }
    assert_int_equal(entries_of(state_dir.text), 0);
    assert_int_equal(entries_of("/proc/self/fd"), descriptors);

    struct dsdn_pages before = p;
    uint64_t refusals = dsdn_pages_refusals();
    full_from = 1;
    assert_int_equal(dsdn_pages_grow(&p, 2 * p.len, "an array", &error), DSDN_E_NO_SPACE);
    assert_true(strstr(error.message, "an array") && strstr(error.message, "state directory"));
    assert_true(p.start == before.start && p.len == before.len && dsdn_pages_refusals() == refusals + 1);

    int status;
    pid_t child = fork();
    if (!child) _exit(msync(p.start, 1, MS_ASYNC) == 0); /* fails where nothing is mapped */
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    dsdn_pages_free(&p);
    dsdn_pages_free(&buffer);
}

static void test_a_directory_that_fails_later(void **state)
{
    struct dsdn_pages p = {0};
    struct path parent = scratch_make(), dir = sub(&parent, "state");
    (void)state;
    full_from = 0;
    need(dsdn_pages_use_files(dir.text, 1, &error));
    assert_int_equal(rmdir(dir.text), 0);
    need(dsdn_pages_grow(&p, 1, "an array", &error));
    assert_int_equal(entries_of(dir.text), 0);

    allocations = 0;
    assert_int_equal(dsdn_pages_grow(&p, (size_t)1 << 43, "an array", &error), DSDN_E_NO_SPACE);
    assert_int_equal(allocations, 0); /* the free blocks were not taken for a moment */

    uint64_t refusals = dsdn_pages_refusals();
    scratch_remove(&parent);
    assert_int_equal(dsdn_pages_grow(&p, 2 * p.len, "an array", &error), DSDN_E_NO_SPACE);
    assert_true(error.code == DSDN_E_NO_SPACE && strstr(error.message, strerror(ENOENT)) && dsdn_pages_refusals() == refusals + 1);
    dsdn_pages_free(&p);
}

static void test_unfit_directories_are_refused(void **state)
{
    (void)state;
    use_files(0);
    assert_int_equal(dsdn_pages_use_files(sub(&state_dir, "no/parent").text, 1, &error), DSDN_E_NOT_FOUND);
    file_system = 0x2fc12fc1; /* ZFS */
    assert_int_equal(dsdn_pages_use_files(state_dir.text, 1, &error), DSDN_E_USAGE);
    assert_non_null(strstr(error.message, "copy-on-write"));
    file_system = 0;
}

/* ---- fixtures ---- */

static void play(const struct dsdn_story *story, size_t from, const char *checkpoints, struct dsdn_text *out)
{
    use_files(from);
    dsdn_text_init(out, DSDN_FIXTURE_MAX, 0);
    need(dsdn_story_play(story, &(struct dsdn_play_options){.rows = checkpoints ? 8 : 4, .directory = checkpoints}, out, NULL, NULL, &error));
}

static void same_checkpoints(const struct path *a, const struct path *b)
{
    DIR *dir = opendir(a->text);
    assert_int_equal(entries_of(a->text), entries_of(b->text));
    for (const struct dirent *e; (e = readdir(dir));)
        if (e->d_name[0] != '.') same_files(sub(a, e->d_name).text, sub(b, e->d_name).text);
    closedir(dir);
}

/* The text has every outcome, refusal, root and row.  Some stories also stop at a checkpoint after every batch.  With
 * DSDN_TEST_SCALE=128 all do, and even the smallest arrays are in files. */
static void test_fixtures_play_alike(void **state)
{
    struct dsdn_text folders;
    unsigned long cnt = 0, with_files = 0;
    (void)state;
    dsdn_text_init(&folders, 1 << 20, 0);
    need(dsdn_fixture_find(DSDN_SOURCE_DIR "/replay-fixtures", &folders, &error));
    for (const char *folder = folders.bytes; folder < folders.bytes + folders.len; folder += strlen(folder) + 1, cnt++) {
        struct dsdn_story story;
        struct dsdn_text in_memory, in_files;
        struct path a = scratch_make(), b = scratch_make();
        bool stops = cnt % 128 < test_scale();
        need(dsdn_story_open(&story, &dsdn_catalogue, folder, &error));
        play(&story, 0, stops ? a.text : NULL, &in_memory);
        play(&story, test_scale() > 1 ? 1 : 1025, stops ? b.text : NULL, &in_files);
        with_files += allocations > 0;
        if (in_memory.len != in_files.len || memcmp(in_memory.bytes, in_files.bytes, in_files.len) != 0) fail_msg("%s", folder);
        assert_int_equal(entries_of(a.text) > 0, stops);
        same_checkpoints(&a, &b);
        dsdn_text_free(&in_memory);
        dsdn_text_free(&in_files);
        dsdn_story_close(&story);
        scratch_remove(&a);
        scratch_remove(&b);
    }
    assert_true(cnt > 200 && with_files > cnt * 3 / 4);
    dsdn_text_free(&folders);
}

/* ---- checkpoints ---- */

/* Rows in no order of keys, with gaps where some were erased. */
static struct dsdn_engine *engine_of(const struct net *n, uint32_t rows)
{
    struct dsdn_engine *e;
    need(dsdn_engine_new(&dsdn_catalogue, NULL, &e, &error));
    need(dsdn_engine_genesis(e, n->genesis.bytes, n->genesis.len, &error));
    struct dsdn_state *s = dsdn_engine_state_for_restore(e);
    struct dsdn_table *nonces = &s->tables[dsdn_sys_TABLE_nonce];
    need(dsdn_table_reserve(nonces, rows, &error));
    for (uint32_t i = 0; i < rows; i++) {
        uint8_t author[32] = {0};
        dsdn_store32(author, i * 2654435761u);
        dsdn_sys_nonce_edit(s, dsdn_sys_nonce_insert(s, author))->highest = i + 1;
    }
    for (uint32_t row = 0; row < rows; row += 7) dsdn_table_erase(nonces, row);
    dsdn_state_settle(s);
    return e;
}

static void test_a_checkpoint_takes_no_heap_of_its_size(void **state)
{
    static struct net n;
    struct path dir = scratch_make(), files[2] = {sub(&dir, "memory"), sub(&dir, "files")};
    (void)state;
    use_files(0);
    net_open(&n, true, NULL);
    for (int in_files = 0; in_files < 2; in_files++) {
        use_files(in_files ? DSDN_PAGES_FILES_FROM : 0);
        struct dsdn_engine *e = engine_of(&n, 24000);
        assert_int_equal(dsdn_pages_in_files(&dsdn_engine_state(e)->tables[dsdn_sys_TABLE_nonce].pages[DSDN_PAGES_ROWS]), in_files);
        largest_malloc = 0;
        need(dsdn_checkpoint_write(e, (struct dsdn_view){n.genesis.bytes, n.genesis.len}, 2, &dsdn_io_system, files[in_files].text,
                                   NULL, &error));
        dsdn_engine_free(e);
        need(dsdn_checkpoint_restore(&dsdn_catalogue, &(struct dsdn_checkpoint_options){0}, &dsdn_io_system,
                                     files[in_files].text, &e, NULL, &error));
        assert_true(largest_malloc < 300 << 10); /* one block; sorting these rows takes twice that */
        dsdn_engine_free(e);
    }
    same_files(files[0].text, files[1].text);
    net_close(&n);
    scratch_remove(&dir);
}

/* ---- a full disk ---- */

static void test_an_index_is_built_without_room(void **state)
{
    enum { ROWS = 3000 };
    static struct net n;
    uint8_t key[64] = {0};
    struct dsdn_walk w;
    (void)state;
    use_files(0);
    net_open(&n, true, NULL);
    for (unsigned nth = 1, reached = 1; reached; nth++) {
        use_files(4096);
        struct dsdn_engine *e = engine_of(&n, 1);
        struct dsdn_state *s = dsdn_engine_state_for_restore(e);
        struct dsdn_table *t = &s->tables[dsdn_TABLE_replica];
        need(dsdn_table_reserve(t, ROWS, &error));
        for (uint32_t i = 0; i < ROWS; i++) {
            dsdn_store32(key, i);
            key[32] = (uint8_t)(i % 3);
            dsdn_replica_insert(s, key);
        }
        dsdn_state_settle(s);
        allocations = 0;
        full_from = nth;
        dsdn_walk_begin(&w, t, 0, key + 32, 32);
        assert_false(w.scan);
        reached = allocations >= nth;
        assert_true(reached || nth > 3);
        full_from = 0;
        need(dsdn_table_reserve(t, 4 * ROWS, &error)); /* moves it to files */
        dsdn_walk_begin(&w, t, 0, key + 32, 32);
        for (uint32_t i = 0; i < ROWS / 3; i++) assert_int_equal(dsdn_replica_at(s, dsdn_walk_next(&w))->node[0], key[32]);
        assert_int_equal(dsdn_walk_next(&w), DSDN_NO_ROW);
        dsdn_engine_free(e);
    }
    net_close(&n);
}

enum { FOLLOWED_FROM = 16 << 10, OUTAGE = 106, END = 130 };

static struct net net;
static int good, bad;
static unsigned stalls;

static void many_objects(struct net *n)
{
    net_bundle(n, DSDN_BUNDLE_POOL, 2, ++n->nonce[2], 60);
}

/* Batches on the primary, and two in an outage, of which the second turns out to be invalid. */
static void make_history(void)
{
    int tip = GENESIS;
    net_open(&net, true, NULL);
    for (uint64_t height = START + 1; height < OUTAGE; height++) {
        net_block(&net, height);
        tip = net_make(&net, &(struct net_batch){.parent = tip, .origin = height - 1, .fill = many_objects});
        net_post(&net, tip, false);
    }
    net_block(&net, OUTAGE + 1);
    good = net_make(&net, &(struct net_batch){.parent = tip, .origin = net.now, .fill = many_objects});
    net_block(&net, OUTAGE + 3);
    net_direct(&net, 1, 101, 1);
    bad = net_make(&net, &(struct net_batch){.parent = good, .origin = net.now, .leave_out = 1, .invalid = true});
    net_post(&net, good, true);
    net_block(&net, END);
    net_state(&net, good);
}

/* True: the call is to be repeated, and there is room now. */
static bool stalled(int rc)
{
    if (!rc) return false;
    if (rc != DSDN_E_NO_SPACE || !full_from || !strstr(error.message, "state directory"))
        fail_msg("full from allocation %u: %s: %s", full_from, dsdn_error_name(rc), error.message);
    full_from = 0;
    stalls++;
    return true;
}

static void read_until(struct fol *f, uint64_t height)
{
    while (dsdn_follow_want(f->f) <= height) stalled(fol_feed(f, dsdn_follow_want(f->f)));
}

static void certify(struct fol *f, int node)
{
    size_t len;
    uint8_t *bytes = net_carrier(&net, node, true, &len);
    while (stalled(dsdn_follow_blob(f->f, &(struct dsdn_place){.source = DSDN_FOLLOW_QUORUM, .height = 1}, bytes, len, NULL, &error))) {
    }
    fol_listen(f);
    free(bytes);
}

/* Applies, writes a checkpoint, confirms on a second state, rolls back and restarts.  False: the disk never got full. */
static bool follows_with_disk_full_from(unsigned n)
{
    struct fol f;
    use_files(FOLLOWED_FROM);
    fol_open(&f, &net);
    allocations = 0;
    full_from = n;
    full_errno = (int[]){ENOSPC, EROFS, ENOENT}[stalls % 3];
    read_until(&f, OUTAGE);
    certify(&f, good);
    certify(&f, bad);
    assert_int_equal(f.provisional, 2);
    read_until(&f, END);
    assert_int_equal(f.seen[DSDN_FOLLOW_ROLLED_BACK], 1);
    assert_int_equal(f.evidence.code, DSDN_E_DIRECT);
    assert_int_equal(f.settled, good + 1);
    assert_true(!f.seen[DSDN_FOLLOW_HALTED] && (!f.alarm.code || f.alarm.code == DSDN_E_NO_SPACE));
    need(dsdn_follow_sync(f.f, &error));
    fol_stop(&f);
    while (stalled(dsdn_follow_open(&f.options, &f.f, &f.report, &error))) {
    }
    assert_int_equal(f.report.checkpoints_bad, 0); /* no space is not damage */
    bool reached = allocations >= n;
    full_from = 0;
    fol_is_at(&f, good);
    fol_close(&f);
    return reached;
}

static void test_a_full_disk_at_every_allocation(void **state)
{
    unsigned n = 1;
    (void)state;
    use_files(0);
    make_history();
    while (follows_with_disk_full_from(n)) n += (unsigned)test_stride();
    assert_true(n > 20 && stalls >= n / test_stride() - 2);
    net_close(&net);
}

/* ---- sizes and advice ---- */

static void test_files_begin_at_the_limit_and_grow_by_a_quarter(void **state)
{
    enum { LIMIT = 256 << 10 };
    struct dsdn_pages below = {0}, p = {0};
    (void)state;
    use_files(LIMIT);
    need(dsdn_pages_grow(&below, LIMIT - 1, "an array", &error));
    for (int i = 0; i < 2; i++) need(dsdn_pages_grow(&p, LIMIT, "an array", &error));
    assert_true(!dsdn_pages_in_files(&below) && dsdn_pages_in_files(&p) && allocations == 1);
    const void *start = p.start;
    need(dsdn_pages_grow(&p, LIMIT + 1, "an array", &error));
    assert_int_equal(p.len, LIMIT + LIMIT / 4);
    need(dsdn_pages_grow(&p, 1 << 20, "an array", &error));
    assert_ptr_equal(p.start, start);

    uint64_t refusals = dsdn_pages_refusals();
    full_from = 1, full_errno = ENOMEM;
    assert_int_equal(dsdn_pages_grow(&p, 2 << 20, "an array", &error), DSDN_E_NO_MEMORY);
    assert_int_equal(dsdn_pages_refusals(), refusals);
    full_errno = ENOSPC;
    dsdn_pages_free(&below);
    dsdn_pages_free(&p);
}

static void test_a_refused_directory_is_not_used(void **state)
{
    static const long types[] = {0x3434, 0xca451a4e}; /* NILFS, bcachefs */
    struct dsdn_pages p = {0};
    (void)state;
    use_files(0);
    for (size_t i = 0; i < 2; i++) {
        file_system = types[i];
        assert_int_equal(dsdn_pages_use_files(state_dir.text, 1, &error), DSDN_E_USAGE);
    }
    file_system = 0;
    need(dsdn_pages_grow(&p, 1, "an array", &error));
    assert_false(dsdn_pages_in_files(&p));
    dsdn_pages_free(&p);
}

static void test_read_ahead_is_aligned_and_stays_in_the_array(void **state)
{
    static const struct {
        size_t at, len;
        const char *ranges;
    } cases[] = {{65537, 9, "65536+10 "},
                 {0, 131072, "0+131072 "},
                 {65536, SIZE_MAX, "65536+131072 196608+65536 "},
                 {262145, 1, ""}};
    (void)state;
    for (size_t in_files = 0; in_files < 2; in_files++) {
        struct dsdn_pages p = {0};
        use_files(in_files);
        need(dsdn_pages_grow(&p, 262144, "an array", &error));
        advice.base = p.start;
        for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
            advice.ranges[0] = 0;
            dsdn_pages_read_ahead(&p, cases[i].at, cases[i].len);
            assert_string_equal(advice.ranges, in_files ? cases[i].ranges : "");
        }
        assert_int_equal(advice.kind, in_files ? MADV_WILLNEED : 0);
        for (int scattered = 0; scattered < 2; scattered++) {
            dsdn_pages_expect(&p, scattered);
            assert_int_equal(advice.kind, in_files && scattered ? MADV_RANDOM : MADV_NORMAL);
        }
        advice.base = NULL;
        dsdn_pages_free(&p);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_array_grows_in_place),
        cmocka_unit_test(test_arrays_move_to_files_beyond_a_budget),
        cmocka_unit_test(test_unfit_directories_are_refused),
        cmocka_unit_test(test_a_directory_that_fails_later),
        cmocka_unit_test(test_fixtures_play_alike),
        cmocka_unit_test(test_an_index_is_built_without_room),
        cmocka_unit_test(test_a_checkpoint_takes_no_heap_of_its_size),
        cmocka_unit_test(test_a_full_disk_at_every_allocation),
        cmocka_unit_test(test_files_begin_at_the_limit_and_grow_by_a_quarter),
        cmocka_unit_test(test_a_refused_directory_is_not_used),
        cmocka_unit_test(test_read_ahead_is_aligned_and_stays_in_the_array),
    };
    state_dir = scratch_make();
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    scratch_remove(&state_dir);
    return failed;
}
