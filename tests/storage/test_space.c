/* A space against a sorted map, against power cuts, and against other writers. */
#include "tests/support/space_rig.h"

#include "tests/support/io_fault.h"
#include "tests/support/scale.h"

static int count_keys(struct bucket *b, const char *prefix)
{
    struct bucket_cursor *c = bucket_cursor_new(b);
    struct bucket_entry *e;
    int cnt = 0, rc;
    bucket_cursor_seek(c, bucket_key_of(prefix));
    for (bool within = true; within; cnt += within) {
        RIG_AWAIT(rc, bucket_cursor_next(c, &e, &rig.error));
        if (rc == DSDN_E_NOT_FOUND) break;
        RIG_OK(rc);
        within = e->key.bytes[0] != BUCKET_INTERNAL && !strncmp((const char *)e->key.bytes, prefix, strlen(prefix));
        free(e);
    }
    bucket_cursor_free(c);
    return cnt;
}

/* The content of the only conflict. */
static const char *the_conflict(struct bucket *b, const char *key)
{
    struct bucket_cursor *c = bucket_cursor_new(b);
    struct bucket_entry *e;
    assert_int_equal(count_keys(b, BUCKET_CONFLICTS), 1);
    bucket_cursor_seek(c, bucket_key_of(BUCKET_CONFLICTS));
    RIG_OK(bucket_cursor_next(c, &e, &rig.error));
    assert_string_equal(strrchr((const char *)e->key.bytes, '/') + 1, key);
    const char *text = rig_get(b, (const char *)e->key.bytes);
    free(e);
    bucket_cursor_free(c);
    return text;
}

/* ---- one writer ---- */

enum { KEYS = 48 };
static char names[KEYS][16], model[KEYS][24];

static int compare_names(const void *a, const void *b)
{
    return strcmp(a, b);
}

static void expect_listing(struct bucket *b, int from, int cnt, uint64_t *seed)
{
    struct bucket_cursor *c = bucket_cursor_new(b);
    struct bucket_entry *e;
    bucket_cursor_seek(c, bucket_key_of(names[from]));
    for (int i = from; i < KEYS && i < from + cnt; i++) {
        if (!model[i][0]) continue;
        if (test_random(seed) % 16 == 0) rig_turn(); /* the head may move under the cursor */
        RIG_OK(bucket_cursor_next(c, &e, &rig.error));
        assert_string_equal((const char *)e->key.bytes, names[i]);
        assert_int_equal(e->size, strlen(model[i]));
        free(e);
    }
    bucket_cursor_free(c);
}

static void test_random_changes_agree_with_a_sorted_map(void **state)
{
    static const char *const stems[] = {"a", "a/", "a//", "a/..", "\xc3\xa4 &", "a\x01"};
    uint64_t seed = 1 + test_environment("DSDN_ENTROPY");
    (void)state;
    for (int i = 0; i < KEYS; i++) snprintf(names[i], sizeof names[i], i < 6 ? "%s" : "%s%d", stems[i % 6], i);
    memset(model, 0, sizeof model);
    qsort(names, KEYS, sizeof names[0], compare_names);
    rig.net->settle_lag = 3;
    struct side *s = side_start(0);
    for (unsigned long round = 0; round < 1500 * test_scale(); round++) {
        int i = (int)(test_random(&seed) % KEYS), j = (int)(test_random(&seed) % KEYS), what = (int)(test_random(&seed) % 100);
        struct bucket_entry *e;
        if (what < 35) {
            snprintf(model[i], sizeof model[i], "v%lu", round);
            rig_put(s->bucket, names[i], model[i]);
        } else if (what < 50) {
            model[i][0] = 0;
            rig_delete(s->bucket, names[i]);
        } else if (what < 55 && model[j][0]) {
            RIG_OK(bucket_get(s->bucket, bucket_key_of(names[j]), &e, &rig.error));
            e->key = bucket_key_of(names[i]);
            RIG_OK(bucket_write(s->bucket, &(struct bucket_change){.entry = e}, 1, 0, NULL, &rig.error));
            memmove(model[i], model[j], sizeof model[i]);
            free(e);
        } else if (what < 70) {
            rig_expect(s->bucket, names[i], model[i][0] ? model[i] : NULL);
        } else if (what < 78) {
            expect_listing(s->bucket, i, j, &seed);
        } else if (what < 96) {
            (void)space_reached(s->space, NULL, space_serial(s->space), BUCKET_LOG, NULL);
            rig_turn();
        } else if (what < 98) {
            fake_rollback(rig.net, 1 + (uint32_t)j % 3);
        } else {
            side_stop(s);
            side_start(0);
        }
    }
    side_flush(s);
    struct side *fresh = side_start(1);
    int cnt = 0;
    for (int i = 0; i < KEYS; i++) {
        rig_expect(fresh->bucket, names[i], model[i][0] ? model[i] : NULL);
        cnt += model[i][0] != 0;
    }
    assert_int_equal(count_keys(fresh->bucket, ""), cnt);
    assert_true(rig.net->count.moves > 30);
    assert_int_equal(rig.net->count.rejects, 0);
}

static void test_small_files_take_three_turns_and_one_pack(void **state)
{
    struct side *s = side_start(0);
    char key[16];
    int turns = 0;
    (void)state;
    for (int i = 0; i < 5000; i++) {
        snprintf(key, sizeof key, "f%d", i);
        rig_put(s->bucket, key, key);
    }
    for (; space_reached(s->space, NULL, space_serial(s->space), BUCKET_LOG, NULL); turns++) rig_turn();
    assert_int_equal(turns, 3);
    assert_int_equal(rig.net->count.declares, 1);
    assert_int_equal(count_keys(side_start(1)->bucket, "f"), 5000);
}

static void test_a_trickle_costs_one_commit_a_minute(void **state)
{
    struct side *s = side_start(0);
    struct space_status status;
    (void)state;
    for (int i = 0; i < 200; i++) { /* 20 minutes */
        rig_put(s->bucket, "key", "value");
        rig_turns(6);
        space_status(s->space, NULL, &status);
        assert_true(status.unpublished_age_ms <= 70000);
    }
    assert_in_range(rig.net->count.moves, 18, 26);
}

static void test_the_head_first_waits_for_every_copy(void **state)
{
    struct side *s = side_start(0);
    (void)state;
    rig.net->live_max = 2;
    uint64_t serial = rig_put(s->bucket, "key", "value");
    rig_turns(10);
    assert_int_equal(space_reached(s->space, s->bucket, serial, BUCKET_SPOOL, NULL), DSDN_OK);
    assert_int_equal(space_reached(s->space, s->bucket, serial, BUCKET_LOG, NULL), DSDN_E_AGAIN);
    assert_int_equal(rig.net->count.moves, 0);
    rig.net->live_max = 0;
    side_flush(s);
}

static void test_an_outage_fills_the_spool_and_loses_nothing(void **state)
{
    static uint8_t bytes[100000];
    struct side *s = &rig.sides[0];
    char key[16];
    int cnt = 0;
    (void)state;
    s->options.spool_max = 10 * sizeof bytes;
    side_flush(side_start(0));
    rig.net->log_away = true;
    for (; !bucket_writable(s->bucket, sizeof bytes, &rig.error); cnt++, rig_turn()) {
        snprintf(key, sizeof key, "k%d", cnt);
        RIG_OK(rig_try_put(s->bucket, key, (struct dsdn_view){bytes, sizeof bytes}, (struct bucket_change){0}, 0, NULL));
    }
    assert_int_equal(rig.error.code, DSDN_E_AGAIN);
    assert_int_equal(cnt, 10);
    rig.net->log_away = false;
    rig_put(s->bucket, "later", "value");
    side_flush(s);
    assert_int_equal(count_keys(side_start(1)->bucket, "k"), cnt);
}

static void test_a_full_spool_does_not_wait_for_settlement(void **state)
{
    static uint8_t bytes[100000];
    static char large[1 << 20];
    struct side *s = &rig.sides[0];
    char key[16];
    (void)state;
    s->options.spool_max = 3 * sizeof bytes;
    rig.net->settle_lag = 100000;
    side_start(0);
    memset(large, 'x', sizeof large - 1);
    for (int i = 0; i < 110; i++) { /* more than the spool's disk holds, and then more than its memory */
        snprintf(key, sizeof key, "k%d", i < 10 ? i : 10);
        const struct bucket_entry e = {.key = bucket_key_of(key), .kind = BUCKET_OBJECT, .attribute_cnt = 1,
                                       .attributes = &(struct bucket_attribute){":large", large}};
        if (i < 10)
            RIG_OK(rig_try_put(s->bucket, key, (struct dsdn_view){bytes, sizeof bytes}, (struct bucket_change){0}, 0, NULL));
        else
            RIG_OK(bucket_write(s->bucket, &(struct bucket_change){.entry = &e}, 1, 0, NULL, &rig.error));
    }
    side_flush(s);
    assert_int_equal(count_keys(side_start(1)->bucket, "k"), 11);
}

/* Writes until the spool refuses, and publishes each write.  Returns how many it took. */
static int fill_spool(struct side *s, const struct bucket_attribute *attribute, struct dsdn_view bytes, int max)
{
    char key[16];
    int cnt = 0;
    for (; cnt < max; cnt++, side_flush(s)) {
        (void)bucket_writable(s->bucket, bytes.len, NULL); /* room is made for a writer that has asked for it */
        rig_turn();
        if (bucket_writable(s->bucket, bytes.len, NULL)) break;
        snprintf(key, sizeof key, "k%d", attribute ? 0 : cnt);
        const struct bucket_entry e = {.key = bucket_key_of(key), .kind = BUCKET_OBJECT, .attribute_cnt = 1, .attributes = attribute};
        if (!attribute) RIG_OK(rig_try_put(s->bucket, key, bytes, (struct bucket_change){0}, 0, NULL));
        for (int i = 0; attribute && i < 12; i++) RIG_OK(bucket_write(s->bucket, &(struct bucket_change){.entry = &e}, 1, 0, NULL, &rig.error));
    }
    return cnt;
}

static void test_a_full_spool_keeps_what_only_a_fallback_layer_has(void **state)
{
    static uint8_t bytes[100000];
    struct side *s = &rig.sides[0];
    (void)state;
    s->options.spool_max = 5 * sizeof bytes;
    side_flush(side_start(0));
    rig_turns(3);
    rig.net->settle_lag = 100000;
    rig.net->fallback = true;
    assert_int_equal(fill_spool(s, NULL, (struct dsdn_view){bytes, sizeof bytes}, 8), 5);
    assert_true(fake_rollback(rig.net, 100000) > 5);
    rig.net->fallback = false;
    rig_turn();
    side_flush(s);
    assert_int_equal(count_keys(side_start(1)->bucket, "k"), 5);
    assert_int_equal(fill_spool(s, NULL, (struct dsdn_view){bytes, sizeof bytes}, 8), 8);
}

static void test_a_full_journal_keeps_what_only_a_fallback_layer_has(void **state)
{
    static char large[1 << 20];
    const struct bucket_attribute attribute = {":large", large};
    struct side *s = side_start(0);
    (void)state;
    memset(large, 'x', sizeof large - 1);
    rig.net->settle_lag = 100000;
    rig.net->fallback = true;
    assert_int_equal(fill_spool(s, &attribute, (struct dsdn_view){0}, 9), 8); /* 96 MiB */
    rig.net->fallback = false;
    assert_int_equal(fill_spool(s, &attribute, (struct dsdn_view){0}, 1), 1);
}

static void test_without_money_only_deletions_are_accepted(void **state)
{
    struct side *s = side_start(0);
    (void)state;
    uint64_t serial = rig_put(s->bucket, "key", "value");
    rig.net->too_poor = true;
    assert_int_equal(rig_try_put(s->bucket, "other", bucket_key_of("x"), (struct bucket_change){0}, 0, NULL), DSDN_E_INCOMPLETE);
    rig_delete(s->bucket, "none");
    rig_turns(3);
    assert_int_equal(space_reached(s->space, NULL, serial, BUCKET_LOG, NULL), DSDN_E_INCOMPLETE);
    rig.net->too_poor = false;
    rig_turns(2);
    side_flush(s);
    rig_expect(side_start(1)->bucket, "key", "value");
}

static void test_a_reader_of_the_spool_sees_what_is_synced(void **state)
{
    struct side *s = side_start(0), *reader = &rig.sides[1];
    (void)state;
    rig_put(s->bucket, "key", "value");
    rig_step();
    reader->options.dir = s->options.dir;
    assert_int_equal(side_try_start(reader), DSDN_E_LOCKED);
    reader->options.read_only = true;
    rig_expect(side_start(1)->bucket, "key", "value");
    assert_int_equal(bucket_writable(reader->bucket, 0, NULL), DSDN_E_LOCKED);
}

static void test_a_deleted_bucket_can_return_as_a_public_one(void **state)
{
    struct side *s = side_start(0), *stranger = &rig.sides[1];
    struct bucket *b;
    int rc;
    (void)state;
    stranger->options.key = NULL;
    RIG_OK(side_try_start(stranger));
    rig_put(s->bucket, "secret", "value");
    side_flush(s);
    RIG_AWAIT(rc, space_visit(stranger->space, bucket_id(s->bucket), NULL, &b, &rig.error));
    assert_int_equal(rc, DSDN_E_NOT_FOUND);
    rig_put(s->bucket, "second secret", "value");
    RIG_OK(bucket_configure(s->bucket, BUCKET_SET_DELETED, bucket_settings(s->bucket), NULL, &rig.error));
    assert_int_equal(space_find(s->space, "test", &b, NULL), DSDN_E_NOT_FOUND);
    RIG_OK(space_create(s->space, &(struct bucket_settings){.name = "test", .copies = 2}, NULL, NULL, &rig.error));
    rig_put(s->bucket, "open", "value");
    assert_int_equal(count_keys(s->bucket, ""), 1);
    side_flush(s);
    RIG_OK(space_visit(stranger->space, bucket_id(s->bucket), NULL, &stranger->bucket, &rig.error));
    assert_int_equal(count_keys(stranger->bucket, ""), 1);
    rig_expect(stranger->bucket, "open", "value");
}

static void test_a_removed_reader_cannot_open_later_commits(void **state)
{
    struct side *s = side_start(0), *friend = &rig.sides[1];
    struct bucket_settings readers = {.reader_cnt = 1};
    struct dsdn_sign_key key;
    struct bucket_entry *e;
    int rc;
    (void)state;
    dsdn_sign_key_from_seed(&key, (const uint8_t[32]){9});
    memcpy(readers.readers[0], key.public_key, 32);
    friend->options.key = NULL;
    friend->options.reader = &key;
    RIG_OK(side_try_start(friend));
    rig_put(s->bucket, "before", "1");
    RIG_OK(bucket_configure(s->bucket, BUCKET_ADD_READERS, &readers, NULL, &rig.error));
    side_flush(s);
    RIG_OK(space_visit(friend->space, bucket_id(s->bucket), NULL, &friend->bucket, &rig.error));
    rig_expect(friend->bucket, "before", "1");
    RIG_OK(bucket_configure(s->bucket, BUCKET_REMOVE_READERS, &readers, NULL, &rig.error));
    rig_put(s->bucket, "after", "2");
    side_flush(s);
    RIG_AWAIT(rc, bucket_get(friend->bucket, bucket_key_of("after"), &e, &rig.error));
    assert_int_equal(rc, DSDN_E_IO); /* NOT_FOUND would say that the key is missing */
}

/* ---- the list of buckets ---- */

static void test_many_visits_displace_no_bucket_that_is_in_use(void **state)
{
    struct side *s = side_start(0);
    struct space_status status;
    struct bucket *held, *b;
    (void)state;
    rig_put(s->bucket, "key", "old");
    side_flush(s);
    const struct bucket_id id = *bucket_id(s->bucket);
    space_status(s->space, s->bucket, &status);
    RIG_OK(space_visit(s->space, &id, status.root, &held, &rig.error));
    rig_put(s->bucket, "key", "new");
    bucket_release(s->bucket); /* its write is not published yet */
    for (uint32_t i = 0; i < 600; i++) {
        uint8_t root[32] = {0};
        dsdn_store32(root, i + 1);
        assert_int_not_equal(space_visit(s->space, &id, root, &b, NULL), DSDN_OK);
    }
    rig_expect(held, "key", "old");
    RIG_OK(space_find(s->space, "test", &s->bucket, &rig.error));
    rig_expect(s->bucket, "key", "new");
    bucket_release(held);
}

static void note_name(void *self, struct bucket *b)
{
    size_t len = strlen(self);
    snprintf((char *)self + len, 64 - len, "%s ", bucket_settings(b)->name);
}

static void test_the_list_is_sorted_and_follows_other_machines(void **state)
{
    static const struct bucket_settings more[] = {{.name = "zebra", .copies = 1}, {.name = "apple", .copies = 1}};
    struct side *a = side_start(0), *b = &rig.sides[1];
    char before[64] = "", after[64] = "";
    (void)state;
    side_flush(a);
    RIG_OK(side_try_start(b));
    RIG_OK(space_list(b->space, note_name, before, &rig.error));
    assert_string_equal(before, "test ");
    for (int i = 0; i < 2; i++) RIG_OK(space_create(a->space, &more[i], NULL, NULL, &rig.error));
    RIG_OK(bucket_configure(a->bucket, BUCKET_SET_DELETED, bucket_settings(a->bucket), NULL, &rig.error));
    side_flush(a);
    RIG_OK(space_list(b->space, note_name, after, &rig.error));
    assert_string_equal(after, "apple zebra ");
}

static void test_the_status_counts_what_waits_and_reports_a_long_wait(void **state)
{
    struct side *s = side_start(0);
    struct space_status status;
    (void)state;
    side_flush(s);
    rig.net->log_away = true;
    const uint64_t since_ms = rig.net->time_ms;
    rig_put(s->bucket, "a", "1");
    rig.net->time_ms += 1000;
    rig_turn();
    rig_put(s->bucket, "b", "2");
    rig.now_ms += 60000; /* a commit is due */
    for (uint64_t minutes = 15; minutes <= 17; minutes += 2) {
        rig.net->time_ms = since_ms + minutes * 60000;
        rig_turn();
        space_status(s->space, NULL, &status);
        assert_int_equal(status.unpublished_cnt, 2);
        assert_int_equal(status.unpublished_age_ms, rig.net->time_ms - since_ms);
        assert_int_equal(status.trouble.code, minutes > 16 ? DSDN_E_IO : DSDN_OK);
    }
    rig.net->log_away = false;
    side_flush(s);
    space_status(s->space, NULL, &status);
    assert_true(!status.unpublished_cnt && !status.unpublished_age_ms && !status.trouble.code);
}

/* ---- power cuts ---- */

enum { WRITES = 6 };

/* Returns how many writes were acknowledged; *published: how many at the level of the log. */
static int write_until_crash(struct side *s, const struct fault *f, int *published)
{
    const struct bucket_settings settings = {.name = "test", .enc = DSDN_FILE_AES, .copies = 3};
    int done = 0;
    *published = 0;
    if (side_try_start(s) || space_create(s->space, &settings, &s->bucket, NULL, NULL)) return 0;
    for (uint64_t serial; done < WRITES;) {
        const char key[] = {(char)('0' + done), 0};
        if (rig_try_put(s->bucket, key, bucket_key_of(key), (struct bucket_change){0}, 0, &serial)) break;
        rig_step();
        if (space_reached(s->space, NULL, serial, BUCKET_SPOOL, NULL)) break;
        if (++done % 3) continue;
        while (space_reached(s->space, NULL, serial, BUCKET_LOG, NULL) && !f->crashed) rig_turn();
        if (!space_reached(s->space, NULL, serial, BUCKET_LOG, NULL)) *published = done;
    }
    return done;
}

static void expect_prefix(struct bucket *b, int least)
{
    int cnt = count_keys(b, "");
    assert_in_range(cnt, least, WRITES);
    for (int i = 0; i < cnt; i++) rig_expect(b, (const char[]){(char)('0' + i), 0}, (const char[]){(char)('0' + i), 0});
}

static void test_a_power_cut_at_any_call_loses_no_acknowledged_write(void **state)
{
    uint64_t seed = 7;
    bool crashed = true;
    unsigned kinds = test_scale() > 1 ? FAULT_LOSSES : 2;
    for (uint64_t round = 0; crashed; round++) {
        struct side *s = &rig.sides[0];
        struct fault *f = fault_new();
        int published;
        f->kind = FAULT_CRASH;
        f->fail_at = 1 + round / kinds;
        s->options.io = &f->io;
        int acknowledged = write_until_crash(s, f, &published);
        crashed = f->crashed;
        side_stop(s);
        fault_power_loss(f, round % kinds ? 1 + round % (FAULT_LOSSES - 1) : LOSE_ALL, &seed);
        fault_free(f);
        if (published) expect_prefix(side_start(1)->bucket, published); /* as if the disk were gone */
        side_stop(&rig.sides[1]);
        s->options.io = &dsdn_io_system;
        expect_prefix(side_start(0)->bucket, acknowledged);
        side_flush(s);
        expect_prefix(side_start(2)->bucket, acknowledged);
        assert_true(crashed || (acknowledged == WRITES && round > 60));
        rig_teardown(state);
        rig_setup(state);
    }
}

/* ---- two writers ---- */

static void test_two_writers_both_arrive(void **state)
{
    struct side *a = side_start(0), *b = side_start(1);
    (void)state;
    rig_put(a->bucket, "a", "1");
    rig_put(a->bucket, "both", "from a");
    rig_put(b->bucket, "b", "2");
    rig_put(b->bucket, "both", "from b");
    (void)space_reached(b->space, NULL, space_serial(b->space), BUCKET_LOG, NULL);
    side_flush(a);
    side_flush(b);
    rig_expect(a->bucket, "a", "1");
    rig_expect(a->bucket, "b", "2");
    bool a_won = !strcmp(rig_get(b->bucket, "both"), "from a");
    assert_string_equal(the_conflict(a->bucket, "both"), a_won ? "from b" : "from a");
    rig_put(b->bucket, "a", "3"); /* b has seen it, so this is no conflict */
    rig_put(a->bucket, "c", "4");
    side_flush(a);
    side_flush(b);
    rig_expect(a->bucket, "a", "3");
    assert_int_equal(count_keys(a->bucket, BUCKET_CONFLICTS), 1);
}

static void test_a_late_deletion_spares_a_newer_object(void **state)
{
    struct side *a = side_start(0);
    (void)state;
    rig_put(a->bucket, "key", "old");
    side_flush(a);
    rig_delete(a->bucket, "key");
    RIG_OK(bucket_configure(a->bucket, BUCKET_SET_DELETED, bucket_settings(a->bucket), NULL, &rig.error));
    side_stop(a);
    struct side *b = side_start(1);
    rig_put(b->bucket, "key", "new");
    side_flush(b);
    RIG_OK(side_try_start(a));
    rig_turns(8);
    rig_expect(b->bucket, "key", "new");
    assert_int_equal(rig.net->count.moves, 3);
}

static void test_a_takeover_grants_no_lock_twice(void **state)
{
    struct side *old = &rig.sides[0], *new = &rig.sides[1];
    const struct bucket_change absent = {.conditional = true};
    uint64_t first = 0, second = 0;
    int rc;
    (void)state;
    old->options.claims = new->options.claims = true;
    side_flush(side_start(0));
    side_start(1);
    assert_int_equal(bucket_writable(new->bucket, 0, &rig.error), DSDN_E_LOCKED);
    assert_non_null(strstr(rig.error.message, "host-a"));

    old->writer->held_back = true;
    rig_put(old->bucket, "only old", "1");
    rig_put(old->bucket, "both", "old");
    RIG_OK(rig_try_put(old->bucket, "lock", bucket_key_of("old"), absent, BUCKET_NO_RESCUE, &first));
    RIG_OK(bucket_configure(new->bucket, BUCKET_SET_WRITER, &(struct bucket_settings){.writer = new->options.writer}, NULL, &rig.error));
    rig_put(new->bucket, "both", "new");
    RIG_OK(rig_try_put(new->bucket, "lock", bucket_key_of("new"), absent, BUCKET_NO_RESCUE, &second));
    RIG_OK(space_reached(new->space, new->bucket, second, BUCKET_LOG, &rig.error));
    assert_int_equal(bucket_writable(old->bucket, 0, NULL), DSDN_E_LOCKED);

    old->writer->held_back = false;
    RIG_AWAIT(rc, space_reached(old->space, old->bucket, first, BUCKET_LOG, &rig.error));
    assert_int_equal(rc, DSDN_E_EXISTS);
    rig_expect(old->bucket, "lock", "new");
    rig_expect(new->bucket, "only old", "1");
    rig_expect(new->bucket, "both", "new");
    assert_string_equal(the_conflict(new->bucket, "both"), "old");
    assert_int_equal(bucket_writable(new->bucket, 0, NULL), DSDN_OK);
}

static void test_private_writes_never_enter_a_public_bucket(void **state)
{
    struct side *a = side_start(0), *b = &rig.sides[1];
    struct space_status status;
    (void)state;
    rig_put(a->bucket, "secret", "value");
    side_stop(a);
    RIG_OK(side_try_start(b));
    RIG_OK(space_create(b->space, &(struct bucket_settings){.name = "test", .copies = 3}, &b->bucket, NULL, &rig.error));
    side_flush(b);
    side_start(0);
    rig_turns(70);
    rig_expect(b->bucket, "secret", NULL);
    space_status(a->space, NULL, &status);
    assert_int_equal(status.trouble.code, DSDN_E_EXISTS);
    RIG_OK(bucket_configure(b->bucket, BUCKET_SET_DELETED, bucket_settings(b->bucket), NULL, &rig.error));
    side_flush(b);
    side_flush(a);
    rig_expect(b->bucket, "secret", "value");
    assert_int_not_equal(bucket_settings(b->bucket)->enc, DSDN_FILE_PLAIN);
}

/* A command exits before its commit is settled, and its home is next used when the head has forgotten its origin. */
static void test_an_old_journal_revives_nothing(void **state)
{
    struct side *a = side_start(0), *b = &rig.sides[1];
    (void)state;
    rig.net->settle_lag = 2;
    rig_put(a->bucket, "key", "value");
    side_flush(a);
    side_stop(a);
    for (int i = 0; i <= BUCKET_PROGRESS_MAX; i++) {
        rig_delete(side_start(1)->bucket, i ? "other" : "key");
        RIG_OK(bucket_write(b->bucket, NULL, 0, BUCKET_MERGE_ALL, NULL, &rig.error));
        side_flush(b);
        side_stop(b);
    }
    side_flush(side_start(0));
    assert_int_equal(count_keys(a->bucket, ""), 0);
}

static void test_copies_of_one_spool_do_not_hide_each_other(void **state)
{
    struct side *a = side_start(0), *b = &rig.sides[1];
    (void)state;
    side_flush(a);
    side_stop(a);
    struct path journal = sub(&a->dir, "journal"), copy = sub(&b->dir, "journal");
    size_t len;
    uint8_t *bytes = slurp(journal.text, &len);
    assert_int_equal(mkdir(b->dir.text, 0700), 0);
    spew(copy.text, bytes, len);
    free(bytes);
    rig_put(side_start(0)->bucket, "a", "1");
    side_flush(a);
    rig_put(side_start(1)->bucket, "b", "2");
    side_flush(b);
    assert_int_equal(count_keys(a->bucket, ""), 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        RIG_TEST(test_random_changes_agree_with_a_sorted_map),
        RIG_TEST(test_small_files_take_three_turns_and_one_pack),
        RIG_TEST(test_a_trickle_costs_one_commit_a_minute),
        RIG_TEST(test_the_head_first_waits_for_every_copy),
        RIG_TEST(test_an_outage_fills_the_spool_and_loses_nothing),
        RIG_TEST(test_a_full_spool_does_not_wait_for_settlement),
        RIG_TEST(test_a_full_spool_keeps_what_only_a_fallback_layer_has),
        RIG_TEST(test_a_full_journal_keeps_what_only_a_fallback_layer_has),
        RIG_TEST(test_without_money_only_deletions_are_accepted),
        RIG_TEST(test_a_reader_of_the_spool_sees_what_is_synced),
        RIG_TEST(test_a_deleted_bucket_can_return_as_a_public_one),
        RIG_TEST(test_a_removed_reader_cannot_open_later_commits),
        RIG_TEST(test_many_visits_displace_no_bucket_that_is_in_use),
        RIG_TEST(test_the_list_is_sorted_and_follows_other_machines),
        RIG_TEST(test_the_status_counts_what_waits_and_reports_a_long_wait),
        RIG_TEST(test_a_power_cut_at_any_call_loses_no_acknowledged_write),
        RIG_TEST(test_two_writers_both_arrive),
        RIG_TEST(test_a_late_deletion_spares_a_newer_object),
        RIG_TEST(test_a_takeover_grants_no_lock_twice),
        RIG_TEST(test_private_writes_never_enter_a_public_bucket),
        RIG_TEST(test_an_old_journal_revives_nothing),
        RIG_TEST(test_copies_of_one_spool_do_not_hide_each_other),
    };
    if (dsdn_sign_self_test(NULL)) return 1;
    return RIG_RUN_LAYOUTS(tests, 1);
}
