/* A journal of random changes to a small tree, through merges, saves, restarts and power cuts. */
#include "products/compute/service/merge.h"
#include "tests/support/io_fault.h"
#include "tests/support/scale.h"

#include <sys/param.h>

enum { BLOCK = DSDN_GUEST_BLOCK, BLOCKS = 3, PATHS = 5, SEEDS = 100, STEPS = 30, LIMIT = 1 << 20 };

static const char *const NAMES[PATHS] = {"a", "a.x", "a/b", "a/b/c", "d"};
static const int PARENTS[PATHS] = {-1, -1, 0, 2, -1};

/* A block has one value in its first bytes, and zeros in the rest. */
struct tree {
    struct file {
        struct dsdn_guest_entry entry; /* mode 0: it does not exist */
        struct run {
            uint8_t value;
            uint32_t len;
        } blocks[BLOCKS];
    } files[PATHS];
};

static struct tree states[STEPS + 1]; /* by ID */
static struct service_journal journal;
static struct path dir;
static struct dsdn_error error;
static uint8_t bytes[DSDN_GUEST_RECORD_MAX];
static uint64_t seed;

static uint32_t draw(uint32_t limit)
{
    return (uint32_t)(test_random(&seed) >> 32) % limit;
}

static uint32_t block_len(const struct file *f, uint32_t index)
{
    return (uint32_t)MIN(BLOCK, f->entry.size - MIN(f->entry.size, (uint64_t)index * BLOCK));
}

static void set_entry(struct file *f, struct dsdn_guest_entry entry)
{
    f->entry = entry;
    for (uint32_t i = 0; i < BLOCKS; i++)
        if (!(f->blocks[i].len = MIN(f->blocks[i].len, block_len(f, i)))) f->blocks[i].value = 0;
}

/* ---- the guest ---- */

static void change(struct tree *t)
{
    int n = (int)draw(PATHS);
    struct file *f = &t->files[n];
    const uint32_t modes[] = {0, S_IFDIR, S_IFDIR, S_IFREG, S_IFREG};
    struct dsdn_guest_entry entry = {.mode = f->entry.mode && draw(2) ? f->entry.mode : modes[draw(5)]};
    if (entry.mode) entry.mtime_ns = draw(1000);
    if (S_ISREG(entry.mode)) entry.size = draw(2) ? f->entry.size : draw(2 * BLOCKS + 1) * (BLOCK / 2);
    set_entry(f, entry);
    for (uint32_t i = 0; i < BLOCKS; i++)
        if (block_len(f, i) && !draw(3))
            f->blocks[i] = (struct run){(uint8_t)(1 + draw(255)), block_len(f, i)};
    for (n = 0; n < PATHS; n++)
        if (PARENTS[n] >= 0 && !S_ISDIR(t->files[PARENTS[n]].entry.mode)) t->files[n] = (struct file){0};
}

static bool same_run(struct run a, struct run b)
{
    return a.value == b.value && a.len == b.len;
}

static bool same_file(const struct file *a, const struct file *b)
{
    bool same = !memcmp(&a->entry, &b->entry, sizeof a->entry);
    for (int i = 0; i < BLOCKS; i++) same = same && same_run(a->blocks[i], b->blocks[i]);
    return same;
}

static int put(struct patch_writer *w, uint8_t type, size_t len)
{
    return patch_writer_add(w, (struct service_record){type, {bytes, len}}, &error);
}

static int put_entry(struct patch_writer *w, struct dsdn_guest_entry entry, const char *path)
{
    memcpy(bytes, &entry, sizeof entry);
    return put(w, DSDN_GUEST_RECORD_ENTRY,
               (size_t)(stpcpy((char *)bytes + sizeof entry, path) - (char *)bytes));
}

/* Whole blocks that are still holes are left out. */
static int put_file(struct patch_writer *w, const struct file *old, const struct file *f, const char *path)
{
    int rc = put_entry(w, f->entry, path);
    for (uint32_t i = 0; !rc && i < BLOCKS && block_len(f, i); i++) {
        if (same_run(old->blocks[i], f->blocks[i]) &&
            (!block_len(old, i) || block_len(old, i) == block_len(f, i)))
            continue;
        dsdn_store32(bytes, i);
        memset(bytes + 4, 0, BLOCK);
        memset(bytes + 4, f->blocks[i].value, f->blocks[i].len);
        rc = put(w, DSDN_GUEST_RECORD_BLOCK, 4 + block_len(f, i));
    }
    return rc;
}

static int take(uint64_t from, uint64_t to, bool full)
{
    struct tree old = full ? (struct tree){0} : states[from];
    const struct tree *now = &states[to];
    struct patch_writer *w = NULL;
    int rc =
        patch_writer_new(&journal, &(struct patch){.from = from, .to = to, .full = full}, LIMIT, &w, &error);
    for (int n = PATHS; !rc && n--;) {
        if (!old.files[n].entry.mode || old.files[n].entry.mode == now->files[n].entry.mode) continue;
        rc = put(w, DSDN_GUEST_RECORD_DELETED, (size_t)(stpcpy((char *)bytes, NAMES[n]) - (char *)bytes));
        old.files[n] = (struct file){0};
    }
    for (int n = 0; !rc && n < PATHS; n++)
        if (!same_file(&old.files[n], &now->files[n]))
            rc = put_file(w, &old.files[n], &now->files[n], NAMES[n]);
    if (!rc) rc = patch_writer_finish(w, NULL, &error);
    patch_writer_free(w);
    return rc;
}

/* ---- a restore, as strict as a file system ---- */

static int index_of(struct dsdn_view path)
{
    int n = 0;
    while (n < PATHS - 1 && bucket_key_compare(bucket_key_of(NAMES[n]), path)) n++;
    return n;
}

static void apply_deletion(struct tree *t, int n)
{
    for (int up = PARENTS[n]; up >= 0; up = PARENTS[up]) assert_false(S_ISREG(t->files[up].entry.mode));
    for (int child = 0; child < PATHS; child++)
        assert_false(PARENTS[child] == n && t->files[child].entry.mode);
    t->files[n] = (struct file){0};
}

static struct file *apply_entry(struct tree *t, struct dsdn_view body)
{
    struct dsdn_guest_entry entry;
    int n = index_of((struct dsdn_view){body.bytes + sizeof entry, body.len - sizeof entry});
    memcpy(&entry, body.bytes, sizeof entry);
    assert_true(PARENTS[n] < 0 || S_ISDIR(t->files[PARENTS[n]].entry.mode));
    assert_true(!t->files[n].entry.mode || t->files[n].entry.mode == entry.mode);
    set_entry(&t->files[n], entry);
    return &t->files[n];
}

static void apply_block(struct file *f, struct dsdn_view body)
{
    const uint8_t *at = body.bytes + 4, *zero = memchr(at, 0, body.len - 4);
    uint32_t index = dsdn_load32(body.bytes), len = (uint32_t)(zero ? (size_t)(zero - at) : body.len - 4);
    assert_int_equal(body.len - 4, block_len(f, index));
    assert_true(!zero || !at[body.len - 5]);
    f->blocks[index] = (struct run){at[0], len};
}

static void check_restore(uint32_t n)
{
    const struct patch sum = chain_sum(&journal.chain, n);
    struct tree t = sum.full ? (struct tree){0} : states[sum.from];
    struct service_record r = {0};
    struct patch_merge *m;
    struct file *f = NULL;
    must(patch_merge_new(&journal, n, &m, &error));
    while (r.type != DSDN_GUEST_RECORD_END) {
        must(patch_merge_next(m, &r, &error));
        if (r.type == DSDN_GUEST_RECORD_DELETED) apply_deletion(&t, index_of(r.bytes));
        if (r.type == DSDN_GUEST_RECORD_ENTRY) f = apply_entry(&t, r.bytes);
        if (r.type == DSDN_GUEST_RECORD_BLOCK) apply_block(f, r.bytes);
    }
    patch_merge_free(m);
    for (int i = 0; i < PATHS; i++) assert_true(same_file(&t.files[i], &states[sum.to].files[i]));
}

/* ---- the tests ---- */

static int merge(uint32_t n)
{
    const struct patch sum = chain_sum(&journal.chain, n);
    struct service_record r = {0};
    struct patch_merge *m = NULL;
    struct patch_writer *w = NULL;
    int rc = patch_merge_new(&journal, n, &m, &error);
    if (!rc) rc = patch_writer_new(&journal, &sum, UINT64_MAX, &w, &error);
    while (!rc && !(rc = patch_merge_next(m, &r, &error)) && r.type != DSDN_GUEST_RECORD_END)
        if (r.type) rc = patch_writer_add(w, r, &error);
    if (!rc) rc = patch_writer_finish(w, NULL, &error);
    patch_merge_free(m);
    patch_writer_free(w);
    return rc;
}

/* Returns the state that the journal must still have, unless it has `id`. */
static uint64_t random_step(uint64_t id, uint64_t *saved)
{
    struct chain_of_patches *c = &journal.chain;
    uint64_t head = chain_head(c), state = chain_state_at(c, draw(c->cnt + 1));
    unsigned kind = draw(12);
    states[id] = states[head];
    for (unsigned i = 1 + draw(6); i--;) change(&states[id]);
    if (kind == 0) {
        chain_follow(c, state, *saved = state, true);
        service_journal_sweep(&journal);
    } else if (kind <= 2 && state != head) {
        (void)merge((uint32_t)chain_find(c, state));
    } else if (!take(kind == 3 ? state : head, id, !draw(20))) {
        return id;
    }
    return head;
}

static void what_was_finished_survives_and_restores_exactly(void **unused)
{
    uint64_t first = MAX(1, test_environment("DSDN_SEED"));
    (void)unused;
    for (uint64_t run = first; run < first + SEEDS * test_scale(); run += test_stride()) {
        struct fault *disk = fault_new();
        uint64_t saved = 0;
        print_message("seed %llu\r", (unsigned long long)run);
        seed = run * 0x9e3779b97f4a7c15;
        dir = scratch_make();
        must(service_journal_open(&journal, &disk->io, dir.text, &error));
        for (uint64_t id = 1; id <= STEPS; id++) {
            bool crashes = !draw(6);
            if (crashes) disk->crash_at = disk->calls + 1 + draw(24);
            uint64_t head = random_step(id, &saved);
            if (crashes) {
                fault_power_loss(disk, (enum fault_loss)draw(FAULT_LOSSES), &seed);
                fault_free(disk);
                disk = fault_new();
                must(service_journal_open(&journal, &disk->io, dir.text, &error));
                chain_follow(&journal.chain, saved, saved, true);
                service_journal_sweep(&journal);
            }
            assert_true(chain_head(&journal.chain) == head || (crashes && chain_head(&journal.chain) == id));
            assert_int_equal(scratch_count(dir.text), journal.chain.cnt);
            check_restore(draw(journal.chain.cnt + 1));
        }
        fault_free(disk);
        scratch_remove(&dir);
    }
}

static int set_up(void **unused)
{
    (void)unused;
    dir = scratch_make();
    return service_journal_open(&journal, &dsdn_io_system, dir.text, &error);
}

static int tear_down(void **unused)
{
    (void)unused;
    scratch_remove(&dir);
    return 0;
}

static int refusal(struct dsdn_guest_entry entry, const char *path, uint32_t index, size_t len)
{
    struct patch_writer *w, *second;
    must(patch_writer_new(&journal, &(struct patch){.to = 1}, LIMIT, &w, &error));
    assert_int_equal(patch_writer_new(&journal, &(struct patch){.to = 2}, LIMIT, &second, NULL),
                     DSDN_E_AGAIN);
    int rc = put_entry(w, entry, path);
    dsdn_store32(bytes, index);
    if (!rc) rc = put(w, DSDN_GUEST_RECORD_BLOCK, 4 + len);
    patch_writer_free(w);
    assert_int_equal(scratch_count(dir.text), 0);
    return rc;
}

static void what_no_save_would_take_is_refused(void **unused)
{
    const struct dsdn_guest_entry file = {.size = 10, .mode = S_IFREG};
    (void)unused;
    assert_int_equal(refusal(file, "a", 0, 10), DSDN_OK);
    assert_int_equal(refusal(file, "a/../../b", 0, 10), DSDN_E_MALFORMED);
    assert_int_equal(refusal(file, "a", 0, 9), DSDN_E_MALFORMED);
    assert_int_equal(refusal(file, "a", 1, 10), DSDN_E_MALFORMED);
    assert_int_equal(refusal((struct dsdn_guest_entry){.size = 10, .mode = S_IFIFO}, "a", 0, 10),
                     DSDN_E_MALFORMED);
    assert_int_equal(refusal((struct dsdn_guest_entry){.size = LIMIT + 1, .mode = S_IFREG}, "a", 0, BLOCK),
                     DSDN_E_TOO_LARGE);
}

static void a_damaged_patch_is_noticed_and_left_out(void **unused)
{
    struct patch_merge *m;
    (void)unused;
    for (uint64_t id = 1; id <= 2; id++) {
        states[id] = (struct tree){{{.entry = {.size = 1, .mode = S_IFREG}, .blocks = {{(uint8_t)id, 1}}}}};
        must(take(id - 1, id, false));
    }
    assert_int_equal(truncate(sub(&dir, "0000000000000002").text, PATCH_HEAD_LEN + 1), 0);
    assert_int_equal(patch_merge_new(&journal, 0, &m, NULL), DSDN_E_CHECKSUM);
    must(service_journal_open(&journal, &dsdn_io_system, dir.text, &error));
    assert_int_equal(chain_head(&journal.chain), 1);
    check_restore(0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_was_finished_survives_and_restores_exactly),
        cmocka_unit_test_setup_teardown(what_no_save_would_take_is_refused, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_damaged_patch_is_noticed_and_left_out, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
