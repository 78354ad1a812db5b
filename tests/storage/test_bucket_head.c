/* link: --wrap=packs_size --wrap=packs_read --wrap=bucket_commit_open --wrap=packs_stored
 * --wrap=packs_discard --wrap=run_blocks --wrap=bucket_read --wrap=fill_resume --wrap=packs_keep_loose */
/* A bucket's transactions and spooled packs as its head moves and rolls back.  The test stands in for the log
 * and the packs. */
#include "products/storage/buckets/private.h"
#include "products/storage/files/format/format.h"
#include "tests/support/random.h"
#include "tests/support/scratch.h"
#include "tests/support/fail_call.h"

enum { OURS = 7, THEIRS = 8, PACKS = 8, ROOT_PACK = 1 };

static struct space space;
static struct bucket bucket;
static struct {
    struct remote_log log;
    struct remote_head head;
    struct bucket_commit commit;
    int commit_code;
    struct remote_pack packs[PACKS]; /* without copies: not declared */
    unsigned unstored, discarded;    /* bit n: pack n */
} world;

bool __wrap_packs_size(struct packs *packs, const struct bucket_id *id, uint64_t pack, uint32_t *size);
bool __wrap_packs_size(struct packs *packs, const struct bucket_id *id, uint64_t pack, uint32_t *size)
{
    (void)packs, (void)id;
    *size = 100;
    return pack == ROOT_PACK;
}

int __wrap_packs_read(void);
int __wrap_packs_read(void)
{
    return world.commit_code;
}

int __wrap_bucket_read(void);
int __wrap_bucket_read(void)
{
    return DSDN_OK;
}

/* No pack is in a volume. */
int __wrap_fill_resume(void);
int __wrap_fill_resume(void)
{
    return DSDN_OK;
}

void __wrap_packs_keep_loose(void);
void __wrap_packs_keep_loose(void) {}

int __wrap_bucket_commit_open(struct dsdn_view tail, const uint8_t *root, const void *id, const void *reader, struct bucket_commit *commit);
int __wrap_bucket_commit_open(struct dsdn_view tail, const uint8_t *root, const void *id, const void *reader, struct bucket_commit *commit)
{
    (void)tail, (void)root, (void)id, (void)reader;
    *commit = world.commit;
    return DSDN_OK;
}

int __wrap_packs_stored(struct packs *packs, const struct bucket_id *id, uint64_t pack);
int __wrap_packs_stored(struct packs *packs, const struct bucket_id *id, uint64_t pack)
{
    (void)packs, (void)id;
    return world.unstored >> pack & 1 ? DSDN_E_AGAIN : DSDN_OK;
}

void __wrap_packs_discard(struct packs *packs, const struct bucket_id *id, uint64_t pack);
void __wrap_packs_discard(struct packs *packs, const struct bucket_id *id, uint64_t pack)
{
    (void)packs, (void)id;
    world.discarded |= 1u << pack;
}

static void read_log(void *self, struct remote_log *log)
{
    (void)self;
    *log = world.log;
}

static bool read_head(void *self, const struct bucket_id *id, struct remote_head *head)
{
    (void)self, (void)id;
    *head = world.head;
    return !dsdn_zero32(head->root);
}

static bool read_pack(void *self, const struct bucket_id *id, uint64_t pack, struct remote_pack *row)
{
    (void)self, (void)id;
    *row = world.packs[pack];
    return row->copies != 0;
}

static int begin(void **unused)
{
    static const struct bucket_remote remote = {.log = read_log, .head = read_head, .pack = read_pack};
    (void)unused;
    memset(&world, 0, sizeof world);
    space = (struct space){.options.remote = &remote};
    bucket = (struct bucket){.space = &space};
    return bucket_follow(&bucket, NULL);
}

static int end(void **unused)
{
    (void)unused;
    bucket_forget(&bucket, UINT64_MAX);
    assert_true(!bucket.first && !bucket.last && !bucket.pending.first[0]);
    assert_true(!space.pending_memory && !space.journal.live_bytes);
    free(bucket.owed);
    free(bucket.leftovers.ids);
    return 0;
}

static const struct bucket_settings settings = {.name = "test", .enc = DSDN_FILE_XCHACHA, .copies = 3};

/* With a key, the transaction has one change. */
static struct transaction *add(const char *key, uint16_t which)
{
    const struct transaction_header header = {.origin = OURS, .serial = ++space.serial, .which = which};
    const struct bucket_entry entry = {.key = bucket_key_of(key ? key : ""), .kind = BUCKET_DELETED};
    struct transaction *t;
    assert_int_equal(transaction_new(&header, &settings, &(struct bucket_change){.entry = &entry}, key != NULL, &t, NULL), DSDN_OK);
    assert_true(bucket_add(&bucket, t));
    bucket_count_in(&bucket, t);
    return t;
}

/* The next batch has a new head, whose commit has our transactions up to `serial`, and all of another writer. */
static void move_head(uint64_t serial)
{
    world.log.stamp++;
    world.head.root[0] = ROOT_PACK;
    world.head.root[31] = (uint8_t)++world.log.sequence;
    world.commit = (struct bucket_commit){.generation = world.log.sequence, .settings = settings, .progress_cnt = 1 + (serial != 0)};
    world.commit.progress[0] = (struct bucket_progress){THEIRS, 1000000, world.log.sequence};
    world.commit.progress[1] = (struct bucket_progress){OURS, serial, world.log.sequence};
}

static void follow(uint64_t serial)
{
    move_head(serial);
    assert_int_equal(bucket_follow(&bucket, NULL), DSDN_OK);
}

/* ---- transactions ---- */

static void a_transaction_stays_until_its_batch_is_settled(void **unused)
{
    struct transaction *a = add("a", 0), *b = add(NULL, 0), *c = add("c", 0);
    (void)unused;
    follow(0);
    assert_true(bucket.unpublished == a && bucket.unpublished_cnt == 3 && !a->was_published);
    follow(1);
    follow(2);
    assert_true(bucket.published == 2 && bucket.unpublished == c && bucket.unpublished_cnt == 1);
    assert_true(a->published_in == 2 && b->published_in == 3);
    bucket_forget(&bucket, 1);
    assert_ptr_equal(bucket.first, a);
    bucket_forget(&bucket, 2);
    assert_ptr_equal(bucket.first, b);
    bucket_forget(&bucket, 100);
    assert_ptr_equal(bucket.first, c);
    assert_int_equal(space.pending_memory, c->memory);
}

static void a_rollback_unpublishes(void **unused)
{
    struct transaction *a = add("a", 0), *deletion = add(NULL, BUCKET_SET_DELETED);
    (void)unused;
    assert_true(bucket.cleared == 2 && bucket.settings.deleted);
    follow(2);
    assert_true(!bucket.unpublished && !bucket.unpublished_cnt && !bucket.cleared && !bucket.settings.deleted);
    const uint64_t view = bucket.view;
    follow(0);
    assert_true(bucket.unpublished == a && bucket.cleared == 2 && bucket.settings.deleted && bucket.view > view);
    bucket_forget(&bucket, 100);
    assert_true(bucket.first == a && a->was_published);
    follow(2);
    assert_true(a->published_in == 3 && deletion->published_in == 3);
}

static void an_unreadable_commit_changes_nothing(void **unused)
{
    struct transaction *a = add("a", 0);
    (void)unused;
    move_head(1);
    world.commit_code = DSDN_E_AGAIN;
    for (int i = 0; i < 2; i++) assert_int_equal(bucket_follow(&bucket, NULL), DSDN_E_AGAIN);
    assert_true(bucket.unpublished == a && dsdn_zero32(bucket.root));
    world.commit_code = DSDN_OK;
    assert_int_equal(bucket_follow(&bucket, NULL), DSDN_OK);
    assert_null(bucket.unpublished);
    assert_false(bucket_assume_empty(&bucket, "test")); /* it can be read */
}

static void a_full_list_of_origins_does_not_undo_a_publication(void **unused)
{
    static const struct {
        uint32_t origins;
        uint64_t oldest_generation, published;
    } cases[] = {{BUCKET_PROGRESS_MAX, 5, 1}, {BUCKET_PROGRESS_MAX, 4, 0}, {BUCKET_PROGRESS_MAX - 1, 5, 0}};
    (void)unused;
    add("a", 0);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        follow(0);
        move_head(1);
        world.commit.progress[1].generation = 5;
        assert_int_equal(bucket_follow(&bucket, NULL), DSDN_OK);
        move_head(0);
        world.commit.progress_cnt = cases[i].origins;
        for (uint32_t k = 0; k < BUCKET_PROGRESS_MAX; k++) world.commit.progress[k] = (struct bucket_progress){100 + k, 9, cases[i].oldest_generation};
        assert_int_equal(bucket_follow(&bucket, NULL), DSDN_OK);
        assert_int_equal(bucket.published, cases[i].published);
    }
}

static void lost_transactions_are_remembered_once(void **unused)
{
    (void)unused;
    add("a", 0);
    struct transaction *moved = add("b", 0);
    moved->lost = true;
    moved->header.flags = BUCKET_KEEP_VERSION;
    for (int i = 0; i < SPACE_LOST_MAX; i++) add(NULL, 0)->lost = true;
    follow(space.serial);
    follow(space.serial);
    assert_true(space.lost_cnt == SPACE_LOST_MAX && space.lost[0] == 3 && !space.lost_forgotten);
    add(NULL, 0)->lost = true;
    follow(space.serial);
    assert_true(space.lost[0] == space.serial && space.lost_forgotten == 3);
}

static void pending_changes_are_ordered_by_key_and_age(void **unused)
{
    enum { KEYS = 40, CHANGES = 120 };
    struct pending pending = {.random = 0};
    struct change changes[CHANGES];
    uint64_t added[CHANGES] = {0}, seed = 1; /* the step; 0: it is not in the list */
    uint8_t keys[KEYS];
    (void)unused;
    for (uint8_t k = 0; k < KEYS; k++) keys[k] = k;
    for (uint64_t step = 1; step <= 1000; step++) {
        size_t i = (test_random(&seed) >> 32) % CHANGES;
        if (added[i]) {
            pending_remove(&pending, &changes[i]);
        } else {
            changes[i] = (struct change){.key = {&keys[i % KEYS], 1}};
            assert_true(pending_add(&pending, &changes[i]));
        }
        added[i] = added[i] ? 0 : step;
        const struct pending_key *node = pending.first[0];
        for (size_t k = 0; k < KEYS; k++) {
            assert_ptr_equal(pending_from(&pending, (struct dsdn_view){&keys[k], 1}), node);
            size_t cnt = 0;
            for (size_t j = k; j < CHANGES; j += KEYS) cnt += added[j] != 0;
            if (!cnt) continue;
            for (const struct change *c = node->latest, *newer = NULL; c; newer = c, c = c->older, cnt--)
                assert_true(*c->key.bytes == k && c->newer == newer && added[c - changes] && (!newer || added[c - changes] < added[newer - changes]));
            assert_int_equal(cnt, 0);
            node = node->next[0];
        }
        assert_null(node);
    }
    for (size_t i = 0; i < CHANGES; i++)
        if (added[i]) pending_remove(&pending, &changes[i]);
}

/* ---- packs ---- */

static void a_set_has_each_pack_once(void **unused)
{
    struct pack_set set = {0};
    (void)unused;
    for (uint64_t i = 0; i < 200; i++) assert_true(pack_set_add(&set, (i * 37 % 100) << 57));
    assert_int_equal(set.cnt, 100);
    for (uint64_t i = 0; i < 100; i++) assert_true(set.ids[i] == i << 57 && pack_set_has(&set, i << 57) && !pack_set_has(&set, (i << 57) + 1));
    free(set.ids);
}

static unsigned owed(void)
{
    unsigned set = 0;
    for (size_t i = 0; i < bucket.owed_cnt; i++) set += 1u << bucket.owed[i].id;
    return set;
}

static void a_transaction_waits_for_earlier_packs_only(void **unused)
{
    (void)unused;
    for (uint64_t pack = 1; pack <= 4; pack++) assert_int_equal(owed_add(&bucket, pack, 10 * pack, NULL), DSDN_OK);
    assert_int_equal(owed_add(&bucket, 3, 50, NULL), DSDN_OK);
    world.unstored = 1 << 3;
    assert_int_equal(owed_check(&bucket, 29, NULL), DSDN_OK);
    assert_int_equal(owed(), 1 << 3 | 1 << 4);
    assert_int_equal(owed_check(&bucket, 30, NULL), DSDN_E_AGAIN);
    world.unstored = 0;
    assert_int_equal(owed_check(&bucket, 40, NULL), DSDN_OK);
    assert_int_equal(owed(), 0);
}

static void sort_leftovers(void)
{
    for (uint64_t pack = 1; pack <= 6; pack++) assert_true(pack_set_add(&bucket.leftovers, pack));
    bucket.owed_cnt = world.discarded = 0;
    assert_int_equal(owed_sort_leftovers(&bucket, NULL), DSDN_OK);
    assert_int_equal(bucket.leftovers.cnt, 0);
}

static void leftovers_go_only_if_neither_log_nor_head_has_them(void **unused)
{
    (void)unused;
    follow(0);
    world.packs[ROOT_PACK] = world.packs[2] = (struct remote_pack){.copies = 3};
    world.packs[3] = (struct remote_pack){.copies = 3, .live = 2};
    world.packs[4] = (struct remote_pack){.copies = 3, .live = 3};
    world.packs[5] = (struct remote_pack){.copies = 3, .live = 1, .deleted = true};
    sort_leftovers();
    assert_int_equal(owed(), 1 << ROOT_PACK | 1 << 3);
    assert_int_equal(world.discarded, 1 << 5 | 1 << 6);

    world.packs[ROOT_PACK].copies = 0; /* its declaration was rolled back */
    sort_leftovers();
    assert_int_equal(owed(), 1 << ROOT_PACK | 1 << 3 | 1 << 5 | 1 << 6);
    assert_int_equal(world.discarded, 0);
}

static struct {
    uint64_t block_pack;
    int code;
} index_of_head;

INSTEAD(int, run_blocks,
        (const struct run_source *source, const struct bucket_run *run,
         void (*each)(void *, struct bucket_span), void *self, ERROR))
{
    (void)source, (void)run, (void)why;
    each(self, (struct bucket_span){index_of_head.block_pack, 0, 1});
    each(self, (struct bucket_span){ROOT_PACK, 0, 1});
    return index_of_head.code;
}

static void leftovers_stay_if_the_index_needs_one_or_cannot_be_read(void **state)
{
    (void)state;
    world.packs[ROOT_PACK] = (struct remote_pack){.copies = 1, .live = 1};
    follow(0);
    bucket.commit.run_cnt = 1;
    for (int i = 0; i < 3; i++) {
        index_of_head.block_pack = i == 1 ? 3 : ROOT_PACK;
        index_of_head.code = i == 2 ? DSDN_E_IO : DSDN_OK;
        sort_leftovers();
        assert_int_equal(i ? owed() : world.discarded, 0x7c);
        assert_int_equal(i ? world.discarded : owed(), 0);
    }
}

static void a_block_may_be_as_long_as_the_limit_for_entries(void **state)
{
    (void)state;
    const struct run_source source = bucket_source(&bucket);
    space.options.entry_max = 1 << 20;
    for (uint32_t over = 0; over < 2; over++)
        assert_int_equal(
            source.read(source.self, (struct bucket_span){1, 0, (1 << 20) + over}, false, NULL, NULL),
            over ? DSDN_E_TOO_LARGE : DSDN_OK);
    assert_int_equal(space_index_bytes(&space), 1 << 20);
}

static void nothing_is_assumed_or_forgotten_without_a_head(void **state)
{
    (void)state;
    const struct transaction *t = add("a", 0);
    bucket.known = false;
    bucket.unpublished = NULL; /* as after reading the journal */
    bucket_forget(&bucket, 9);
    assert_true(bucket.first == t && !bucket_assume_empty(&bucket, "test"));
}

static void an_internal_key_has_a_longest_form(void **state)
{
    (void)state;
    static const uint8_t key[BUCKET_RAW_KEY_MAX + 1] = {BUCKET_INTERNAL};
    for (size_t over = 0; over < 2; over++) {
        const struct bucket_entry entry = {.key = {key, BUCKET_RAW_KEY_MAX + over}, .kind = BUCKET_DELETED};
        struct transaction *t = NULL;
        assert_int_equal(transaction_new(&(struct transaction_header){.origin = OURS, .serial = 1}, &settings,
                                         &(struct bucket_change){.entry = &entry}, 1, &t, NULL),
                         over ? DSDN_E_TOO_LARGE : DSDN_OK);
        free(t);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(a_transaction_stays_until_its_batch_is_settled),
                                       TEST(a_rollback_unpublishes),
                                       TEST(an_unreadable_commit_changes_nothing),
                                       TEST(a_full_list_of_origins_does_not_undo_a_publication),
                                       TEST(lost_transactions_are_remembered_once),
                                       TEST(pending_changes_are_ordered_by_key_and_age),
                                       TEST(a_set_has_each_pack_once),
                                       TEST(a_transaction_waits_for_earlier_packs_only),
                                       TEST(leftovers_go_only_if_neither_log_nor_head_has_them),
                                       TEST(leftovers_stay_if_the_index_needs_one_or_cannot_be_read),
                                       TEST(a_block_may_be_as_long_as_the_limit_for_entries),
                                       TEST(nothing_is_assumed_or_forgotten_without_a_head),
                                       TEST(an_internal_key_has_a_longest_form)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
