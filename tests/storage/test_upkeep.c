/* History, snapshots, compaction and purge, against writes, other writers, rollbacks and restarts. */
#include "tests/support/space_rig.h"

#include "products/storage/buckets/history.h"
#include "products/storage/buckets/upkeep.h"
#include "tests/support/random.h"
#include "tests/support/scale.h"

#include <dirent.h>
#include <inttypes.h>
#include <time.h>

enum { MINUTE = 60000, HOUR = 60 * MINUTE, DAY = 24 * HOUR };

static void pass(uint64_t ms)
{
    uint64_t usual = rig.net->turn_ms;
    rig.net->turn_ms = ms;
    rig_turn();
    rig.net->turn_ms = usual;
}

static void commit(struct side *s, const char *key, const char *text)
{
    rig_put(s->bucket, key, text);
    side_flush(s);
}

static void put_bytes(struct bucket *b, const char *key, const char *fill, size_t len)
{
    uint8_t *bytes = malloc(len);
    for (size_t i = 0, n = strlen(fill); i < len; i++) bytes[i] = (uint8_t)fill[i % n];
    RIG_OK(rig_try_put(b, key, (struct dsdn_view){bytes, len}, (struct bucket_change){0}, 0, NULL));
    free(bytes);
}

static void copy(struct bucket *b, const char *from, const char *to)
{
    struct bucket_entry *e;
    RIG_OK(bucket_get(b, bucket_key_of(from), &e, &rig.error));
    e->key = bucket_key_of(to);
    RIG_OK(bucket_write(b, &(struct bucket_change){.entry = e}, 1, 0, NULL, &rig.error));
    free(e);
}

static void set_keep(struct side *s, uint64_t keep_ms)
{
    RIG_OK(bucket_configure(s->bucket, BUCKET_SET_KEEP, &(struct bucket_settings){.keep_ms = keep_ms}, NULL, &rig.error));
    side_flush(s);
}

/* Unlike RIG_AWAIT it does not count the steps that a fetch takes. */
#define AWAIT(rc, call)                                                       \
    for (int tries_ = 1; ((rc) = (call)) == DSDN_E_AGAIN; tries_++) {         \
        if (tries_ > 20000) fail_msg("still waiting: %s", rig.error.message); \
        tries_ % 64 ? rig_step() : rig_turn();                                \
    }

static struct upkeep_report upkeep(struct side *s, enum upkeep_mode mode)
{
    struct upkeep_report report;
    RIG_OK(space_upkeep(s->space, "test", mode, &report, &rig.error));
    return report;
}

static int try_survey(struct bucket *b, struct bucket_usage *usage)
{
    struct bucket_survey *v = NULL;
    int rc;
    AWAIT(rc, bucket_survey_run(b, &v, usage, &rig.error));
    bucket_survey_free(v);
    return rc;
}

static struct bucket_usage verify(struct bucket *b)
{
    struct bucket_usage usage;
    RIG_OK(try_survey(b, &usage));
    assert_int_equal(usage.missing, 0);
    return usage;
}

/* A machine without a disk, which therefore has only what the log has. */
static struct side *stranger(void)
{
    side_stop(&rig.sides[3]);
    rig.sides[3].options.dir = NULL;
    return side_start(3);
}

static int open_at(struct side *s, struct bucket_moment moment, const char *snapshot, struct bucket **b)
{
    struct bucket_history h = {0};
    const struct bucket_past *past = NULL;
    RIG_OK(bucket_history_read(s->bucket, &h, &rig.error));
    int rc = snapshot ? bucket_history_named(&h, snapshot, &past, &rig.error) : bucket_history_at(&h, &moment, &past, &rig.error);
    if (!rc) RIG_OK(space_visit(s->space, bucket_id(s->bucket), past->root, b, &rig.error));
    bucket_history_free(&h);
    return rc;
}

static void expect_at(uint64_t time_ms, const char *snapshot, const char *key, const char *text)
{
    struct bucket *b = NULL;
    RIG_OK(open_at(stranger(), (struct bucket_moment){.time_ms = time_ms}, snapshot, &b));
    rig_expect(b, key, text);
    bucket_release(b);
}

static int failure_at(uint64_t time_ms)
{
    struct bucket *b = NULL;
    int rc = open_at(stranger(), (struct bucket_moment){.time_ms = time_ms}, NULL, &b);
    bucket_release(b);
    return rc;
}

/* ---- history ---- */

static void test_a_moment_is_readable_while_it_is_kept(void **state)
{
    struct side *s = side_start(0);
    uint64_t before = rig.net->time_ms - 1;
    (void)state;
    commit(s, "key", "first");
    uint64_t first = rig.net->time_ms;
    pass(3 * DAY);
    commit(s, "key", "second");
    uint64_t second = rig.net->time_ms;
    rig_delete(s->bucket, "key");
    side_flush(s);
    pass(DAY - MINUTE);
    assert_int_equal(upkeep(s, UPKEEP_COMPACT).deleted_packs, 0);
    expect_at(first, NULL, "key", "first");
    expect_at(second - 1, NULL, "key", "first");
    expect_at(second, NULL, "key", "second");
    expect_at(rig.net->time_ms, NULL, "key", NULL);
    assert_int_equal(failure_at(before), DSDN_E_NOT_FOUND);
    pass(MINUTE);
    assert_int_equal(failure_at(second), DSDN_E_INCOMPLETE);
    assert_int_equal(upkeep(s, UPKEEP_COMPACT).deleted_packs, 2);
    set_keep(s, 30 * (uint64_t)DAY);
    assert_int_equal(failure_at(second), DSDN_E_INCOMPLETE);
    assert_int_equal(verify(stranger()->bucket).commits, 2);
}

static int is_among(void *self, const uint8_t root[32], bool *later, struct dsdn_error *error)
{
    (void)error;
    *later = dsdn_equal32(self, root);
    return DSDN_OK;
}

static void test_commits_with_one_time_stay_apart(void **state)
{
    struct side *s = side_start(0);
    struct space_status last;
    struct bucket *b = NULL;
    (void)state;
    rig.net->turn_ms = 0;
    commit(s, "key", "1");
    commit(s, "key", "2");
    commit(s, "key", "3");
    space_status(s->space, s->bucket, &last);
    assert_int_equal(verify(s->bucket).commits, 3);
    RIG_OK(open_at(s, (struct bucket_moment){rig.net->time_ms, is_among, last.root}, NULL, &b));
    rig_expect(b, "key", "2");
    bucket_release(b);
}

static void test_a_snapshot_outlives_history_and_purge(void **state)
{
    struct side *s = side_start(0);
    (void)state;
    rig_put(s->bucket, "key", "old");
    RIG_OK(bucket_snapshot_create(s->bucket, "before", NULL, &rig.error));
    assert_int_equal(bucket_snapshot_create(s->bucket, "before", NULL, NULL), DSDN_E_EXISTS);
    assert_int_equal(bucket_snapshot_create(s->bucket, "2026-01-01", NULL, NULL), DSDN_E_USAGE);
    commit(s, "key", "new");
    pass(2 * DAY);
    upkeep(s, UPKEEP_COMPACT);
    assert_true(upkeep(s, UPKEEP_PURGE).snapshot_bytes > 0);
    expect_at(0, "before", "key", "old");
    assert_int_equal(verify(s->bucket).snapshots, 1);
    RIG_OK(bucket_snapshot_delete(s->bucket, "before", NULL, &rig.error));
    assert_int_equal(bucket_snapshot_delete(s->bucket, "before", NULL, NULL), DSDN_E_NOT_FOUND);
    assert_int_equal(upkeep(s, UPKEEP_PURGE).snapshot_bytes, 0);
    assert_int_equal(fake_pack_cnt(rig.net, NULL, NULL), 2);
    rig_expect(stranger()->bucket, "key", "new");
}

static void test_a_survey_finds_damage(void **state)
{
    struct side *s = side_start(0);
    struct bucket_usage usage;
    struct space_status first;
    (void)state;
    commit(s, "a", "1");
    space_status(s->space, s->bucket, &first);
    commit(s, "b", "2");
    assert_int_equal(verify(stranger()->bucket).weak, 0);
    rig.net->live_max = 2;
    rig_turn();
    assert_int_equal(verify(stranger()->bucket).weak, 2);
    rig.net->live_max = 0;
    struct fake_row *row = fake_find(rig.net, FAKE_PACK, bucket_id(s->bucket), bucket_root_pack(first.root));
    const size_t places[] = {30, row->pack.size - 10}; /* in the block, and in the commit */
    for (int i = 0; i < 2; i++) {
        row->blob->bytes[places[i]] ^= 1;
        assert_int_equal(try_survey(stranger()->bucket, &usage), DSDN_E_CHECKSUM);
        assert_non_null(strstr(rig.error.message, "commit 1"));
        row->blob->bytes[places[i]] ^= 1;
    }
    upkeep(s, UPKEEP_PURGE);
    for (size_t i = rig.net->state.cnt; i--;)
        if (rig.net->state.rows[i].key.kind == FAKE_PACK && rig.net->state.rows[i].pack.size == 2 * 17) fake_erase(rig.net, &rig.net->state.rows[i]);
    RIG_OK(try_survey(stranger()->bucket, &usage));
    assert_int_equal(usage.missing, 1);
}

/* ---- deleting ---- */

static void test_nothing_goes_that_a_rollback_would_need(void **state)
{
    struct side *s = side_start(0);
    struct upkeep_report report;
    (void)state;
    set_keep(s, 0);
    commit(s, "key", "old");
    pass(2 * DAY);
    upkeep(s, UPKEEP_COMPACT);
    uint64_t deletes = rig.net->count.deletes;
    rig.net->settle_lag = 10;
    commit(s, "key", "new");
    side_stop(s);
    s = side_start(1);
    for (int i = 0; i < 5; i++, rig_turn()) assert_int_equal(space_upkeep(s->space, "test", UPKEEP_COMPACT, &report, NULL), DSDN_E_AGAIN);
    fake_rollback(rig.net, 10);
    upkeep(s, UPKEEP_COMPACT);
    assert_int_equal(rig.net->count.deletes, deletes);
    rig_expect(stranger()->bucket, "key", "old");
}

static void test_a_busy_bucket_does_not_wait_for_settlement(void **state)
{
    struct side *s = side_start(0);
    struct upkeep_report report;
    (void)state;
    commit(s, "key", "held");
    RIG_OK(bucket_snapshot_create(s->bucket, "s", NULL, &rig.error));
    side_flush(s);
    commit(s, "key", "old");
    commit(s, "key", "settled");
    pass(2 * DAY);
    rig.net->settle_lag = 1000;
    commit(s, "key", "new");
    pass(2 * MINUTE); /* a caller would rather wait for a quicker settlement */
    assert_int_equal(upkeep(s, UPKEEP_COMPACT).deleted_packs, 2);
    RIG_OK(bucket_snapshot_delete(s->bucket, "s", NULL, &rig.error));
    side_flush(s);
    RIG_OK(space_upkeep(s->space, NULL, UPKEEP_COMPACT, &report, &rig.error));
    assert_int_equal(report.deleted_packs, 0);
    side_stop(s);
    fake_rollback(rig.net, 1000);
    expect_at(0, "s", "key", "held");
    rig_expect(stranger()->bucket, "key", "settled");
}

static void test_a_round_outlasts_hours_of_settlement(void **state)
{
    struct side *s = &rig.sides[0];
    (void)state;
    s->options.upkeep_every_ms = UPKEEP_EVERY_MS;
    rig.net->settle_lag = 20;
    rig.net->turn_ms = 10 * MINUTE;
    set_keep(side_start(0), 0);
    for (int i = 0; i < 80; i++) commit(s, "key", "value");
    assert_true(rig.net->count.deletes > 10);
}

static void test_a_deletion_does_not_pass_a_commit_that_names_the_pack(void **state)
{
    struct side *a = side_start(0);
    struct upkeep_report report;
    (void)state;
    commit(a, "key", "value");
    struct side *b = side_start(1);
    copy(b->bucket, "key", "copy");
    side_stop(b);
    rig_delete(a->bucket, "key");
    set_keep(a, 0);
    pass(2 * DAY);
    a->writer->held_back = true;
    for (int i = 0; i < 3; i++, rig_turn()) assert_int_equal(space_upkeep(a->space, "test", UPKEEP_COMPACT, &report, NULL), DSDN_E_AGAIN);
    assert_int_equal(a->writer->changes[0].action, REMOTE_DELETE);
    side_flush(side_start(1));
    a->writer->held_back = false;
    upkeep(a, UPKEEP_COMPACT);
    rig_expect(stranger()->bucket, "copy", "value");
}

static void test_packs_of_transfers_and_of_other_writers_stay(void **state)
{
    static uint8_t bytes[BUCKET_FEED_MAX];
    struct side *a = side_start(0);
    struct bucket_upload *up;
    struct bucket_download *down;
    struct bucket_entry *old, e;
    struct dsdn_view text;
    (void)state;
    commit(a, "old", "value");
    RIG_OK(bucket_get(a->bucket, bucket_key_of("old"), &old, &rig.error));
    RIG_OK(bucket_download_new(a->bucket, old, 0, old->size, &down, &rig.error));
    rig_delete(a->bucket, "old");
    side_flush(a);
    RIG_OK(bucket_upload_new(a->bucket, 2 * sizeof bytes, &up, &rig.error));
    bucket_upload_feed(up, (struct dsdn_view){bytes, sizeof bytes});
    RIG_OK(bucket_upload_drain(up, &rig.error));
    for (int i = 0; i < 2; i++) pass(10 * MINUTE); /* its pack is sealed, waits for a volume, and is stored */
    rig_turns(4);
    pass(2 * DAY);

    struct side *b = side_start(1);
    rig_put(b->bucket, "late", "value");
    (void)space_reached(b->space, NULL, space_serial(b->space), BUCKET_LOG, NULL);
    rig_turn();
    b->writer->held_back = true;
    rig_turns(3);
    assert_int_equal(upkeep(a, UPKEEP_PURGE).spared_packs, 3);
    b->writer->held_back = false;
    side_flush(b);

    RIG_OK(bucket_download_read(down, &text, &rig.error));
    assert_memory_equal(text.bytes, "value", 5);
    RIG_OK(bucket_upload_finish(up, &e, &rig.error));
    e.key = bucket_key_of("slow");
    RIG_OK(bucket_write(a->bucket, &(struct bucket_change){.entry = &e}, 1, 0, NULL, &rig.error));
    bucket_upload_free(up);
    bucket_download_free(down);
    free(old);
    side_flush(a);
    assert_int_equal(verify(stranger()->bucket).objects, 2);
    rig_expect(stranger()->bucket, "late", "value");
}

static void test_uploads_expire_after_seven_days(void **state)
{
    struct side *s = side_start(0);
    char upload[64], part[64];
    (void)state;
    snprintf(upload, sizeof upload, "\xffukname-%012" PRIx64 "%020d", rig.net->time_ms, 0);
    snprintf(part, sizeof part, "\xffup%012" PRIx64 "%020d\x01\x01", rig.net->time_ms, 0);
    rig_put(s->bucket, upload, "");
    commit(s, part, "bytes");
    pass(6 * DAY);
    assert_int_equal(upkeep(s, UPKEEP_COMPACT).expired_uploads, 0);
    rig_expect(s->bucket, part, "bytes");
    pass(DAY);
    assert_int_equal(upkeep(s, UPKEEP_COMPACT).expired_uploads, 1);
    rig_expect(s->bucket, part, NULL);
    rig_expect(s->bucket, upload, NULL);
}

static void test_a_deleted_bucket_keeps_only_its_last_commit(void **state)
{
    struct side *s = side_start(0);
    struct upkeep_report report;
    uint64_t bytes;
    (void)state;
    commit(s, "a", "1");
    RIG_OK(bucket_snapshot_create(s->bucket, "kept", NULL, &rig.error));
    side_flush(s);
    put_bytes(s->bucket, "b", "x", 5000);
    RIG_OK(bucket_configure(s->bucket, BUCKET_SET_DELETED, bucket_settings(s->bucket), NULL, &rig.error));
    side_flush(s);
    side_stop(s);
    pass(DAY);
    RIG_OK(side_try_start(s));
    RIG_OK(space_upkeep(s->space, NULL, UPKEEP_COMPACT, &report, &rig.error));
    assert_int_equal(fake_pack_cnt(rig.net, NULL, &bytes), 1);
    assert_true(bytes < 1000);
    assert_false(s->writer->changes[0].keep_container);
}

static void delete_bucket(struct side *s)
{
    RIG_OK(bucket_configure(s->bucket, BUCKET_SET_DELETED, bucket_settings(s->bucket), NULL, &rig.error));
}

static void test_the_history_outlives_the_bucket_and_its_name(void **state)
{
    struct side *s = side_start(0);
    struct bucket_settings again = {.name = "test", .copies = 3};
    uint64_t bytes;
    (void)state;
    set_keep(s, 7 * DAY);
    for (unsigned round = 0; round < 4; round++) {
        bool in_one_commit = round & 1;
        again.enc = round == 1 || round == 2 ? DSDN_FILE_XCHACHA : DSDN_FILE_PLAIN;
        put_bytes(s->bucket, "large", "x", 100000);
        commit(s, "key", "precious");
        uint64_t before = rig.net->time_ms;
        pass(MINUTE);
        rig_delete(s->bucket, "key");
        side_flush(s);
        delete_bucket(s);
        if (!in_one_commit) {
            side_flush(s);
            pass(2 * DAY);
            (void)upkeep(s, UPKEEP_COMPACT);
        }
        RIG_OK(space_create(s->space, &again, NULL, NULL, &rig.error));
        side_flush(s);
        pass(4 * DAY);
        (void)upkeep(s, UPKEEP_COMPACT);
        expect_at(before, NULL, "key", "precious");
        assert_int_equal(verify(stranger()->bucket).objects, 0);

        pass(3 * DAY);
        (void)upkeep(s, UPKEEP_COMPACT);
        assert_int_not_equal(failure_at(before), DSDN_OK);
        (void)fake_pack_cnt(rig.net, NULL, &bytes);
        assert_true(bytes < 100000);
    }
}

static void test_a_deletion_keeps_the_history_until_a_purge(void **state)
{
    struct side *s = side_start(0);
    uint64_t bytes;
    (void)state;
    put_bytes(s->bucket, "large", "x", 100000);
    side_flush(s);
    commit(s, "large", "replaced");
    s = side_start(1);
    delete_bucket(s);
    side_flush(s);
    assert_int_equal(verify(s->bucket).commits, 3);
    (void)upkeep(s, UPKEEP_PURGE);
    assert_true(bucket_settings(s->bucket)->deleted);
    assert_int_equal(fake_pack_cnt(rig.net, NULL, &bytes), 1);
    assert_true(bytes < 1000);
}

static void test_the_default_history_depends_on_the_network(void **state)
{
    (void)state;
    for (int is_public = 0; is_public < 2; is_public++) {
        const struct bucket_settings settings = {.name = "new", .copies = 3, .keep_ms = BUCKET_KEEP_DEFAULT};
        struct side *s = &rig.sides[is_public];
        s->options.public_network = is_public;
        RIG_OK(side_try_start(s));
        RIG_OK(space_create(s->space, &settings, &s->bucket, NULL, &rig.error));
        assert_int_equal(bucket_settings(s->bucket)->keep_ms / DAY, is_public ? 30 : 1);
        side_stop(s);
    }
}

/* ---- rewriting ---- */

static void test_compaction_keeps_copies_shared_and_yields_to_writes(void **state)
{
    struct side *a = side_start(0);
    struct upkeep_report report;
    struct bucket_entry *one, *two;
    (void)state;
    put_bytes(a->bucket, "dead", "x", 1500000);
    put_bytes(a->bucket, "big", "y", 500000);
    copy(a->bucket, "big", "big copy");
    copy(a->bucket, "big", "big copy 2");
    for (const char *key = "abc"; *key; key++) rig_put(a->bucket, key, "old");
    rig_delete(a->bucket, "dead");
    side_flush(a);
    struct side *b = side_start(1);
    rig_put(b->bucket, "bc", "theirs");
    side_stop(b);
    rig_put(a->bucket, "abc", "ours");
    side_stop(a);
    side_start(0)->writer->held_back = true;
    assert_int_equal(space_upkeep(a->space, "test", UPKEEP_COMPACT, &report, NULL), DSDN_E_AGAIN);
    rig_turns(2);
    rig_delete(a->bucket, "c");
    side_flush(side_start(1));
    rig_expect(a->bucket, "abc", "ours");
    rig_expect(a->bucket, "bc", "theirs");
    a->writer->held_back = false;
    assert_in_range(upkeep(a, UPKEEP_COMPACT).moved_bytes, 500000, 501000);
    side_flush(a);

    b = stranger();
    rig_expect(b->bucket, "abc", "ours");
    rig_expect(b->bucket, "bc", "theirs");
    rig_expect(b->bucket, "c", NULL);
    RIG_OK(bucket_get(b->bucket, bucket_key_of("big"), &one, &rig.error));
    RIG_OK(bucket_get(b->bucket, bucket_key_of("big copy 2"), &two, &rig.error));
    assert_memory_equal(one->extents[0].spans, two->extents[0].spans, sizeof(struct bucket_span));
    free(one);
    free(two);
    assert_int_equal(verify(b->bucket).objects, 5); /* no conflicts */
    assert_true(verify(b->bucket).head.bytes < 520000);
}

static bool any_file_has(const struct path *dir, const char *text)
{
    DIR *d = opendir(dir->text);
    bool found = false;
    for (const struct dirent *e; (e = readdir(d));) {
        const struct path path = sub(dir, e->d_name);
        size_t len;
        if (e->d_name[0] == '.') continue;
        uint8_t *bytes = e->d_type == DT_DIR ? NULL : slurp(path.text, &len);
        found |= bytes ? memmem(bytes, len, text, strlen(text)) != NULL : any_file_has(&path, text);
        free(bytes);
    }
    closedir(d);
    return found;
}

static bool any_node_has(const char *text)
{
    for (const struct fake_row *row = rig.net->state.rows; row < rig.net->state.rows + rig.net->state.cnt; row++)
        if (row->blob && memmem(row->blob->bytes, row->pack.size, text, strlen(text))) return true;
    return false;
}

static void test_a_purge_leaves_no_old_byte(void **state)
{
    struct side *s = &rig.sides[0];
    char key[16];
    uint64_t paid;
    (void)state;
    rig.net->settle_lag = 2;
    RIG_OK(side_try_start(s));
    RIG_OK(space_create(s->space, &(struct bucket_settings){.name = "test", .copies = 3, .keep_ms = DAY}, &s->bucket, NULL, &rig.error));
    rig_put(s->bucket, "stays", "value");
    for (int i = 0; i < 110; i++) {
        snprintf(key, sizeof key, "k%d", i % 10);
        put_bytes(s->bucket, key, i < 100 ? "SECRET" : "public", 10000);
        if (i % 13 == 12) side_flush(s);
    }
    rig_put(s->bucket, "SECRET", "SECRET");
    rig_delete(s->bucket, "SECRET");
    assert_true(any_node_has("SECRET") && any_file_has(&s->dir, "SECRET"));
    assert_int_equal(upkeep(s, UPKEEP_PURGE).spared_packs, 0);
    assert_false(any_node_has("SECRET"));
    assert_false(any_file_has(&s->dir, "SECRET"));
    fake_pack_cnt(rig.net, NULL, &paid);
    const struct bucket_usage usage = verify(stranger()->bucket);
    assert_int_equal(usage.commits, 1);
    assert_int_equal(usage.object_bytes, 100005);
    assert_true(paid <= usage.object_bytes * 11 / 10);
    rig_expect(stranger()->bucket, "stays", "value");
}

/* DSDN_SURVEY_KEYS=1000000 DSDN_SURVEY_COMMITS=1440 is a large bucket with a day of history. */
static void test_a_survey_takes_bounded_steps_and_reads_the_index_twice(void **state)
{
    enum { BATCH = 1000 };
    static struct bucket_entry entries[BATCH];
    static struct bucket_change changes[BATCH];
    static char keys[BATCH][24];
    uint64_t cnt = getenv("DSDN_SURVEY_KEYS") ? test_environment("DSDN_SURVEY_KEYS") : 20000;
    uint64_t commits = getenv("DSDN_SURVEY_COMMITS") ? test_environment("DSDN_SURVEY_COMMITS") : 40, steps = 0;
    struct side *s = side_start(0);
    struct bucket_survey *v = NULL;
    struct bucket_usage usage;
    struct bucket_entry *model;
    int rc;
    (void)state;
    rig_put(s->bucket, "model", "value");
    RIG_OK(bucket_get(s->bucket, bucket_key_of("model"), &model, &rig.error));
    for (uint64_t i = 0; i < cnt; i++) {
        snprintf(keys[i % BATCH], sizeof keys[0], "k%09" PRIu64, i);
        entries[i % BATCH] = *model;
        entries[i % BATCH].key = bucket_key_of(keys[i % BATCH]);
        changes[i % BATCH].entry = &entries[i % BATCH];
        if (i % BATCH == BATCH - 1) RIG_OK(bucket_write(s->bucket, changes, BATCH, 0, NULL, &rig.error));
    }
    free(model);
    side_flush(s);
    pass(2 * DAY);
    for (uint64_t i = 0; i < commits; i++) commit(s, keys[i % BATCH], "new");
    clock_t begun = clock();
    while ((rc = bucket_survey_run(s->bucket, &v, &usage, &rig.error)) == DSDN_E_AGAIN) steps++;
    print_message("%" PRIu64 " steps in %ld ms\n", steps, (long)(clock() - begun) / (CLOCKS_PER_SEC / 1000));
    bucket_survey_free(v);
    RIG_OK(rc);
    assert_int_equal(usage.objects, cnt + 1);
    assert_int_equal(usage.commits, commits + 1);
    assert_in_range(steps, cnt / 4096, (2 * cnt + 200 * commits) / 4096 + 2);
}

/* DSDN_TRICKLE_DAYS=90 DSDN_TRICKLE_COMMITS=1440 is a commit a minute for three months. */
static void test_a_trickle_keeps_packs_bounded_and_an_idle_bucket_rests(void **state)
{
    uint64_t days = getenv("DSDN_TRICKLE_DAYS") ? test_environment("DSDN_TRICKLE_DAYS") : 8;
    uint64_t daily = getenv("DSDN_TRICKLE_COMMITS") ? test_environment("DSDN_TRICKLE_COMMITS") : 24, most = 0, bytes;
    struct side *s = &rig.sides[0];
    char key[24];
    (void)state;
    s->options.upkeep_every_ms = UPKEEP_EVERY_MS;
    side_start(0);
    for (uint64_t i = 0, start = rig.net->time_ms; i < days * daily; i++) {
        snprintf(key, sizeof key, "k%" PRIu64, i);
        commit(s, key, key);
        if (start + (i + 1) * DAY / daily > rig.net->time_ms) pass(start + (i + 1) * DAY / daily - rig.net->time_ms);
        if (fake_pack_cnt(rig.net, NULL, NULL) > most) most = fake_pack_cnt(rig.net, NULL, NULL);
    }
    assert_true(most <= daily * 7 / 4 + 24 + days / 2);
    for (int i = 0; i < 3 * 24; i++) pass(HOUR);
    uint64_t submits = rig.net->count.submits, left = fake_pack_cnt(rig.net, NULL, &bytes);
    for (int i = 0; i < 100; i++) pass(6 * HOUR);
    assert_int_equal(rig.net->count.submits, submits);
    assert_in_range(left, 1, 16); /* more are merged */
    assert_int_equal(verify(stranger()->bucket).objects, days * daily);
    rig_expect(stranger()->bucket, "k0", "k0");
    print_message("at most %" PRIu64 " packs; at rest %" PRIu64 " with %" PRIu64 " bytes\n", most, left, bytes);
}

/* Machine 0 writes.  Machine 1 only compacts, and both do so all the time. */
static void test_random_changes_agree_with_a_map_during_upkeep(void **state)
{
    enum { KEYS = 24 };
    char model[KEYS][24] = {{0}}, frozen[KEYS][24] = {{0}}, names[KEYS][8];
    uint64_t seed = 1 + test_environment("DSDN_ENTROPY");
    struct upkeep_report report;
    bool purging = false, has_snapshot = false;
    (void)state;
    for (int i = 0; i < KEYS; i++) snprintf(names[i], sizeof names[i], "k%d", i);
    rig.net->settle_lag = 2;
    rig.net->turn_ms = 5 * MINUTE;
    rig.sides[0].options.upkeep_every_ms = rig.sides[1].options.upkeep_every_ms = HOUR;
    rig.sides[0].options.cache_max = rig.sides[1].options.cache_max = 1;
    struct side *s = side_start(0);
    set_keep(s, 2 * HOUR);
    rig_turns(3);
    side_start(1);
    for (unsigned long round = 0; round < 1200 * test_scale(); round++) {
        int i = (int)(test_random(&seed) % KEYS), j = (int)(test_random(&seed) % KEYS), what = (int)(test_random(&seed) % 200);
        if (what < 40) {
            snprintf(model[i], sizeof model[i], "v%lu", round);
            rig_put(s->bucket, names[i], model[i]);
        } else if (what < 50) {
            model[i][0] = 0;
            rig_delete(s->bucket, names[i]);
        } else if (what < 60 && model[j][0]) {
            copy(s->bucket, names[j], names[i]);
            memmove(model[i], model[j], sizeof model[i]);
        } else if (what < 90) {
            rig_expect(s->bucket, names[i], model[i][0] ? model[i] : NULL);
        } else if (what < 190) {
            purging = purging && space_upkeep(s->space, "test", UPKEEP_PURGE, &report, NULL) == DSDN_E_AGAIN;
            rig_turn();
        } else if (what < 193) {
            fake_rollback(rig.net, 1 + (uint32_t)j % 2);
        } else if (what < 196) {
            side_stop(&rig.sides[j % 2]);
            side_start(j % 2);
        } else if (what < 197) {
            purging = true;
        } else if (what < 198) {
            if (has_snapshot) RIG_OK(bucket_snapshot_delete(s->bucket, "s", NULL, &rig.error));
            RIG_OK(bucket_snapshot_create(s->bucket, "s", NULL, &rig.error));
            memcpy(frozen, model, sizeof model);
            has_snapshot = true;
        } else {
            verify(stranger()->bucket);
        }
    }
    side_flush(s);
    assert_true(rig.net->count.deletes > 30);
    verify(stranger()->bucket);
    for (int i = 0; i < KEYS; i++) {
        rig_expect(stranger()->bucket, names[i], model[i][0] ? model[i] : NULL);
        if (has_snapshot) expect_at(0, "s", names[i], frozen[i][0] ? frozen[i] : NULL);
    }
    assert_int_equal(rig.net->count.rejects, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        RIG_TEST(test_a_moment_is_readable_while_it_is_kept),
        RIG_TEST(test_commits_with_one_time_stay_apart),
        RIG_TEST(test_a_snapshot_outlives_history_and_purge),
        RIG_TEST(test_a_survey_finds_damage),
        RIG_TEST(test_nothing_goes_that_a_rollback_would_need),
        RIG_TEST(test_a_busy_bucket_does_not_wait_for_settlement),
        RIG_TEST(test_a_round_outlasts_hours_of_settlement),
        RIG_TEST(test_a_deletion_does_not_pass_a_commit_that_names_the_pack),
        RIG_TEST(test_packs_of_transfers_and_of_other_writers_stay),
        RIG_TEST(test_uploads_expire_after_seven_days),
        RIG_TEST(test_a_deleted_bucket_keeps_only_its_last_commit),
        RIG_TEST(test_the_history_outlives_the_bucket_and_its_name),
        RIG_TEST(test_a_deletion_keeps_the_history_until_a_purge),
        RIG_TEST(test_the_default_history_depends_on_the_network),
        RIG_TEST(test_compaction_keeps_copies_shared_and_yields_to_writes),
        RIG_TEST(test_a_purge_leaves_no_old_byte),
        RIG_TEST(test_a_survey_takes_bounded_steps_and_reads_the_index_twice),
        RIG_TEST(test_a_trickle_keeps_packs_bounded_and_an_idle_bucket_rests),
        RIG_TEST(test_random_changes_agree_with_a_map_during_upkeep),
    };
    if (dsdn_sign_self_test(NULL)) return 1;
    if (getenv("DSDN_TRICKLE_DAYS")) cmocka_set_test_filter("*trickle*");
    if (getenv("DSDN_SURVEY_KEYS")) cmocka_set_test_filter("*bounded_steps*");
    return cmocka_run_group_tests(tests, NULL, NULL);
}
