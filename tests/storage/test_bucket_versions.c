/* Versions, deleted keys and restores.  DSDN_VERSIONS=n sets the size of the large cases. */
#include "products/storage/buckets/lock.h"
#include "products/storage/buckets/upkeep.h"
#include "tests/support/versions_rig.h"

static const struct version_id null_id;

/* As in "a=2,1 b=-,1": each key's contents, the newest first. */
static void expect_versions(struct bucket *b, const char *expected)
{
    char text[1024] = "", *at = text;
    struct version_cursor *cursor = version_cursor_new(b, bucket_key_of(""));
    for (struct bucket_entry *e; (e = rig_next_version(cursor)); free(e)) {
        if (!version_replaced_ms(e))
            at = stpcpy(stpcpy(at, at == text ? "" : " "), (const char *)e->key.bytes);
        at = stpcpy(stpcpy(at, version_replaced_ms(e) ? "," : "="), rig_content(b, e));
    }
    version_cursor_free(cursor);
    assert_string_equal(text, expected);
}

static struct bucket_entry *entry_of(struct bucket *b, const char *key)
{
    struct bucket_entry *e;
    RIG_OK(bucket_get(b, bucket_key_of(key), &e, &rig.error));
    return e;
}

static void set_lock(struct side *s, enum bucket_lock_mode mode)
{
    const struct bucket_settings settings = {
        .features.lock = {.enabled = true, .mode = (uint8_t)mode, .days = mode != BUCKET_LOCK_NONE}};
    RIG_OK(bucket_configure(s->bucket, BUCKET_SET_LOCK, &settings, NULL, &rig.error));
}

static void hold(struct bucket *b, const char *key)
{
    assert_int_equal(
        rig_edit_version(b, key, rig_latest_id(b, key), &(struct bucket_attribute){":legal-hold", "ON"}, 1),
        0);
}

static void purge(struct side *s)
{
    struct upkeep_report report;
    RIG_OK(space_upkeep(s->space, "test", UPKEEP_PURGE, &report, &rig.error));
}

static void expect_loss(struct side *s)
{
    int rc;
    RIG_AWAIT(rc, space_reached(s->space, NULL, space_serial(s->space), BUCKET_LOG, &rig.error));
    assert_int_equal(rc, DSDN_E_EXISTS);
}

/* ---- versions ---- */

static void ids_have_one_text(void **state)
{
    static const char *const wrong[] = {"",
                                        "NULL",
                                        "00000000000000000000000000000000",
                                        "0123456789abcdef0123456789abcde",
                                        "0123456789abcdef0123456789abcdeg",
                                        "0123456789abcdef0123456789abcdef0"};
    struct version_id id;
    char text[VERSION_TEXT_CAP];
    (void)state;
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        assert_int_equal(version_id_parse(wrong[i], &id, NULL), DSDN_E_USAGE);
    assert_int_equal(version_id_parse("0123456789abcdef0123456789abcdef", &id, NULL), 0);
    version_id_text(id, text);
    assert_string_equal(text, "0123456789abcdef0123456789abcdef");
    assert_int_equal(version_id_parse("null", &id, NULL), 0);
    assert_true(version_id_is_null(id));
}

static void one_transaction_removes_several_versions_of_a_key(void **state)
{
    struct side *s = side_start_with(BUCKET_VERSIONING_ON);
    const struct bucket_entry key = {.key = bucket_key_of("a")};
    struct version_edit edits[4];
    (void)state;
    rig_put(s->bucket, "a", "first");
    for (int i = 3; i--;) {
        rig_put(s->bucket, "a", "later");
        edits[i] = (struct version_edit){
            .action = VERSION_REMOVE, .change.entry = &key, .id = rig_latest_id(s->bucket, "a")};
    }
    edits[3] = edits[0];
    side_flush(s);
    RIG_OK(versions_edit(s->bucket, edits, 4, 0, NULL, &rig.error));
    assert_int_equal(edits[3].refused, DSDN_E_NOT_FOUND);
    expect_versions(s->bucket, "a=first");
    side_flush(s);
    expect_versions(s->bucket, "a=first");
}

static void a_copy_has_its_own_id_and_no_lock(void **state)
{
    struct side *s = side_start_with(BUCKET_VERSIONING_ON);
    (void)state;
    set_lock(s, BUCKET_LOCK_NONE);
    rig_put(s->bucket, "a", "1");
    hold(s->bucket, "a");
    struct bucket_entry *e = entry_of(s->bucket, "a");
    RIG_OK(bucket_write(s->bucket, &(struct bucket_change){.entry = e}, 1, 0, NULL, &rig.error));
    expect_versions(s->bucket, "a=1,1");
    assert_int_equal(rig_edit_version(s->bucket, "a", version_id_of(e), NULL, 0), DSDN_E_LOCKED);
    assert_int_equal(rig_edit_version(s->bucket, "a", rig_latest_id(s->bucket, "a"), NULL, 0), 0);
    assert_int_equal(
        bucket_configure(s->bucket, BUCKET_SET_DELETED, bucket_settings(s->bucket), NULL, &rig.error),
        DSDN_E_LOCKED);
    free(e);
}

static void a_slow_clock_does_not_make_versions_older(void **state)
{
    struct side *s = side_start_with(BUCKET_VERSIONING_ON);
    const struct bucket_entry empty = {.key = bucket_key_of("a"), .kind = BUCKET_OBJECT, .time_ms = 1};
    (void)state;
    rig_put(s->bucket, "a", "1");
    rig_turns(5);
    rig_expect(s->bucket, "a", "1");
    (void)space_step(s->space, rig.now_ms, 1);
    assert_int_equal(
        bucket_write(s->bucket, &(struct bucket_change){.entry = &empty}, 1, 0, NULL, &rig.error), 0);
    struct bucket_entry *e = entry_of(s->bucket, "a");
    assert_int_equal(e->time_ms, rig.net->time_ms);
    assert_int_equal(dsdn_load64_be(version_id_of(e).bytes) / 1000, rig.net->time_ms);
    free(e);
}

/* ---- other writers and upkeep ---- */

/* The write of `late` reaches the log after all of `first`. */
static void publish_first(struct side *first, struct side *late)
{
    late->writer->held_back = true;
    side_flush(first);
    late->writer->held_back = false;
}

static void a_write_whose_condition_fails_becomes_an_older_version(void **state)
{
    struct side *a = side_start_with(BUCKET_VERSIONING_OFF), *b = side_start(1);
    (void)state;
    rig_put(a->bucket, "null", "won");
    rig_set_versioning(a, BUCKET_VERSIONING_ON);
    rig_put(a->bucket, "k", "won");
    rig.net->time_ms++;
    rig_step();
    rig_put(b->bucket, "k", "unaware");
    RIG_OK(rig_try_put(b->bucket, "null", bucket_key_of("lost"), (struct bucket_change){.conditional = true},
                       0, NULL));
    RIG_OK(rig_try_put(b->bucket, "k", bucket_key_of("lost"), (struct bucket_change){.conditional = true}, 0,
                       NULL));
    RIG_OK(rig_try_put(b->bucket, "k", bucket_key_of("dropped"), (struct bucket_change){.conditional = true},
                       BUCKET_NO_RESCUE, NULL));
    publish_first(a, b);
    expect_loss(b);
    expect_versions(a->bucket, "k=unaware,lost,won null=won,lost");
    assert_true(version_id_is_null(rig_latest_id(a->bucket, "null")));
}

static void a_lock_holds_against_a_writer_that_has_not_seen_it(void **state)
{
    struct side *a = side_start_with(BUCKET_VERSIONING_ON), *b = side_start(1);
    (void)state;
    set_lock(a, BUCKET_LOCK_NONE);
    rig_put(a->bucket, "k", "1");
    side_flush(a);
    const struct version_id id = rig_latest_id(b->bucket, "k");
    hold(a->bucket, "k");
    assert_int_equal(rig_edit_version(b->bucket, "k", id, &(struct bucket_attribute){":tag", "x"}, 1), 0);
    assert_int_equal(rig_edit_version(b->bucket, "k", id, NULL, 0), 0);
    publish_first(a, b);
    side_flush(b);
    expect_versions(b->bucket, "k=1");
}

static void a_purge_keeps_what_becomes_a_version_meanwhile(void **state)
{
    struct side *s = side_start_with(BUCKET_VERSIONING_ON);
    struct upkeep_report report;
    (void)state;
    for (int steps = 0; steps < 16; steps++) {
        rig_put(s->bucket, "k", "old");
        rig_put(s->bucket, "k", "waste");
        assert_int_equal(rig_edit_version(s->bucket, "k", rig_latest_id(s->bucket, "k"), NULL, 0), 0);
        side_flush(s);
        assert_int_equal(space_upkeep(s->space, "test", UPKEEP_PURGE, &report, &rig.error), DSDN_E_AGAIN);
        for (int i = 0; i < steps; i++)
            if (!space_step(s->space, rig.now_ms, rig.net->time_ms)) rig_turn();
        rig_put(s->bucket, "k", "new");
        purge(s);
        side_flush(s);
        expect_versions(side_start(1)->bucket, "k=new,old");
        side_stop(&rig.sides[1]);
        for (int i = 0; i < 2; i++)
            assert_int_equal(rig_edit_version(s->bucket, "k", rig_latest_id(s->bucket, "k"), NULL, 0), 0);
    }
}

/* ---- restores ---- */

static void another_machine_restores_the_bucket_of_a_gateway(void **state)
{
    (void)state;
    rig.sides[0].options.claims = true;
    struct side *gateway = side_start(0);
    rig_put(gateway->bucket, "a", "1");
    rig_put(gateway->bucket, "b", "1");
    const struct restore_request request = side_remember(gateway, RESTORE_FILES);
    rig_delete(gateway->bucket, "a");
    rig_put(gateway->bucket, "b", "2");
    struct side *laptop = side_start(1);
    RIG_OK(bucket_restore(laptop->bucket, &request, 0, NULL, &rig.error));
    publish_first(gateway, laptop);
    rig_put(gateway->bucket, "c", "1");
    bucket_pause(gateway->bucket);
    assert_int_equal(
        space_reached(gateway->space, NULL, space_serial(gateway->space), BUCKET_LOG, &rig.error),
        DSDN_E_AGAIN);
    side_flush(laptop);
    expect_versions(laptop->bucket, "a=1 b=1");
    side_flush(gateway);
    purge(gateway);
    expect_versions(laptop->bucket, "a=1 b=1 c=1");
    assert_int_equal(bucket_writable(laptop->bucket, 0, &rig.error), DSDN_E_LOCKED);
}

static void a_restore_whose_source_is_gone_changes_nothing(void **state)
{
    struct side *s = side_start_with(BUCKET_VERSIONING_OFF);
    (void)state;
    rig_put(s->bucket, "z", "1");
    side_flush(s);
    rig_put(s->bucket, "a", "1");
    const struct restore_request request = side_remember(s, RESTORE_EXACT);
    struct bucket_entry *z = entry_of(s->bucket, "z");
    rig_delete(s->bucket, "z");
    rig_put(s->bucket, "a", "2");
    side_flush(s);
    rig_turns(3);
    fake_erase(rig.net, fake_find(rig.net, FAKE_PACK, bucket_id(s->bucket), z->extents[0].spans[0].pack));
    free(z);
    RIG_OK(bucket_restore(s->bucket, &request, 0, NULL, &rig.error));
    expect_loss(s);
    purge(s);
    RIG_OK(bucket_restore(s->bucket, &request, 0, NULL, &rig.error));
    rig_put(s->bucket, "b", "1");
    side_flush(s);
    expect_versions(s->bucket, "a=2 b=1");
}

static void versions_tell_the_state_of_a_time(void **state)
{
    struct side *s = side_start_with(BUCKET_VERSIONING_ON);
    (void)state;
    for (char key[] = "a"; *key <= 'd'; ++*key) rig_put(s->bucket, key, "1");
    rig_delete(s->bucket, "c");
    rig_put(s->bucket, "d", "2");
    const struct version_id removed = rig_latest_id(s->bucket, "d");
    const struct restore_request request = {.time_ms = rig.net->time_ms, .mode = RESTORE_EXACT};
    rig_turn();
    rig_delete(s->bucket, "a");
    for (char key[] = "b"; *key <= 'e'; ++*key) rig_put(s->bucket, key, "3");
    assert_int_equal(rig_edit_version(s->bucket, "d", removed, NULL, 0), 0);
    side_restore(s, &request);
    expect_versions(s->bucket, "a=1,-,1 b=1,3,1 c=-,3,-,1 d=3,1 e=-,3");
}

static void writes_count_from_their_time_and_not_from_their_commit(void **state)
{
    struct side *s = side_start_with(BUCKET_VERSIONING_ON);
    (void)state;
    rig_put(s->bucket, "a", "1");
    rig_put(s->bucket, "b", "1");
    struct restore_request request = side_remember(s, RESTORE_FILES);
    rig_delete(s->bucket, "b");
    rig_put(s->bucket, "c", "1");
    request.time_ms = rig.net->time_ms++;
    rig_step();
    rig_delete(s->bucket, "a");
    rig_delete(s->bucket, "c");
    memcpy(request.next_root, side_remember(s, RESTORE_FILES).root, 32);
    side_restore(s, &request);
    expect_versions(s->bucket, "a=1,-,1 b=-,1 c=1,-,1");
}

static void with_a_default_retention_markers_are_removed_and_copies_are_locked(void **state)
{
    struct side *s = side_start_with(BUCKET_VERSIONING_ON);
    (void)state;
    set_lock(s, BUCKET_LOCK_GOVERNANCE);
    rig_put(s->bucket, "a", "1");
    rig_put(s->bucket, "b", "1");
    const struct restore_request request = side_remember(s, RESTORE_FILES);
    rig_delete(s->bucket, "a");
    rig_delete(s->bucket, "a");
    rig_put(s->bucket, "b", "2");
    rig_delete(s->bucket, "b");
    side_restore(s, &request);
    expect_versions(s->bucket, "a=1 b=1,-,2,1");
    assert_int_equal(rig_edit_version(s->bucket, "b", rig_latest_id(s->bucket, "b"), NULL, 0), DSDN_E_LOCKED);
}

static void a_deleted_bucket_returns_with_its_versions(void **state)
{
    struct side *s = side_start_with(BUCKET_VERSIONING_SUSPENDED);
    (void)state;
    rig_put(s->bucket, "a", "null");
    rig_set_versioning(s, BUCKET_VERSIONING_ON);
    rig_put(s->bucket, "a", "2");
    rig_delete(s->bucket, "b");
    const struct restore_request request = side_remember(s, RESTORE_BUCKET);
    const struct bucket_settings settings = *bucket_settings(s->bucket);
    RIG_OK(bucket_configure(s->bucket, BUCKET_SET_DELETED, &settings, NULL, &rig.error));
    side_flush(s);
    RIG_OK(space_create(s->space, &settings, NULL, NULL, &rig.error));
    side_restore(s, &request);
    expect_versions(s->bucket, "a=2,null b=-");
    assert_int_equal(rig_edit_version(s->bucket, "a", null_id, NULL, 0), 0);
}

static void deleted_keys_return_with_their_last_content(void **state)
{
    struct side *s = side_start_with(BUCKET_VERSIONING_OFF);
    struct deleted_key found;
    (void)state;
    for (char text[] = "1"; *text <= '3'; ++*text) {
        rig_put(s->bucket, "d/early", text);
        rig_put(s->bucket, "d/stays", text);
        rig_put(s->bucket, "d2", text);
        side_flush(s);
    }
    rig_delete(s->bucket, "d/early");
    rig_delete(s->bucket, "d2");
    rig_set_versioning(s, BUCKET_VERSIONING_ON);
    rig_put(s->bucket, "d/late", "1");
    side_flush(s);
    rig_put(s->bucket, "d/late", "2");
    for (int i = 0; i < 2; i++) rig_delete(s->bucket, "d/late");
    rig_delete(s->bucket, "d/never");
    struct deleted_search *search = deleted_search_new(s->bucket, "d");
    for (;; free(found.entry)) {
        RIG_OK(deleted_search_next(search, &found, &rig.error));
        if (!found.entry) break;
        RIG_OK(bucket_undelete_key(s->bucket, found.entry, &rig.error));
    }
    deleted_search_free(search);
    side_flush(s);
    expect_versions(s->bucket, "d/early=3 d/late=2,1 d/never=- d/stays=3");
}

/* ---- large cases ---- */

enum { BLOCK = 32768 };

static unsigned large_cnt(void)
{
    const char *given = getenv("DSDN_VERSIONS");
    return given ? (unsigned)strtoul(given, NULL, 10) : 10000;
}

static void write_many(struct side *s, bool one_key, enum bucket_kind kind)
{
    for (unsigned i = 0, cnt = large_cnt(); i < cnt; i++) {
        char key[16] = "k";
        if (!one_key) (void)snprintf(key, sizeof key, "k/%08u", i);
        const struct bucket_entry e = {.key = bucket_key_of(key), .kind = kind};
        RIG_OK(bucket_write(s->bucket, &(struct bucket_change){.entry = &e}, 1, 0, NULL, &rig.error));
        if (i % 20000 == 19999) side_flush(s);
    }
    side_flush(s);
}

/* A few blocks of each run. */
static void expect_few_reads(const struct side *s)
{
    assert_in_range(space_index_bytes(s->space) / BLOCK, 1, large_cnt() > 20000 ? 60 : 8);
}

static void many_versions_of_a_key_are_not_scanned(void **state)
{
    struct side *s = side_start_with(BUCKET_VERSIONING_SUSPENDED);
    (void)state;
    rig_put(s->bucket, "k", "null");
    rig_set_versioning(s, BUCKET_VERSIONING_ON);
    write_many(s, true, BUCKET_OBJECT);
    s = side_start(1);
    assert_int_equal(rig_edit_version(s->bucket, "k", null_id, NULL, 0), 0);
    assert_int_equal(rig_edit_version(s->bucket, "k", null_id, NULL, 0), DSDN_E_NOT_FOUND);
    expect_few_reads(s);

    unsigned removed = 0;
    struct version_cursor *cursor = version_cursor_new(s->bucket, bucket_key_of(""));
    for (struct bucket_entry *e; (e = rig_next_version(cursor)); free(e)) {
        assert_int_equal(rig_edit_version(s->bucket, "k", version_id_of(e), NULL, 0), 0);
        if (++removed % 20000 == 0) side_flush(s);
    }
    version_cursor_free(cursor);
    assert_int_equal(removed, large_cnt());
    side_flush(s);
    expect_versions(s->bucket, "");
}

static void many_deleted_keys_are_listed_by_pages_and_restored_at_once(void **state)
{
    struct side *s = side_start_with(BUCKET_VERSIONING_ON);
    struct space_status status;
    (void)state;
    write_many(s, false, BUCKET_OBJECT);
    const struct restore_request request = side_remember(s, RESTORE_EXACT);
    write_many(s, false, BUCKET_DELETED);
    side_stop(s);
    s = side_start(1);
    struct version_cursor *cursor = version_cursor_new(s->bucket, bucket_key_of("k/"));
    for (int i = 0; i < 10; i++) free(rig_next_version(cursor));
    expect_few_reads(s);

    side_restore(s, &request);
    space_status(s->space, NULL, &status);
    assert_int_equal(status.commits, 1);
    unsigned cnt = 0;
    version_cursor_seek(cursor, bucket_key_of(""), NULL);
    for (struct bucket_entry *e; (e = rig_next_version(cursor)); free(e))
        assert_int_equal(version_is_marker(e), cnt++ % 3 == 1);
    version_cursor_free(cursor);
    assert_int_equal(cnt, 3 * large_cnt());
}

/* An argument selects tests, as in "many_*". */
int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        RIG_TEST(ids_have_one_text),
        RIG_TEST(one_transaction_removes_several_versions_of_a_key),
        RIG_TEST(a_copy_has_its_own_id_and_no_lock),
        RIG_TEST(a_slow_clock_does_not_make_versions_older),
        RIG_TEST(a_write_whose_condition_fails_becomes_an_older_version),
        RIG_TEST(a_lock_holds_against_a_writer_that_has_not_seen_it),
        RIG_TEST(a_purge_keeps_what_becomes_a_version_meanwhile),
        RIG_TEST(another_machine_restores_the_bucket_of_a_gateway),
        RIG_TEST(a_restore_whose_source_is_gone_changes_nothing),
        RIG_TEST(versions_tell_the_state_of_a_time),
        RIG_TEST(writes_count_from_their_time_and_not_from_their_commit),
        RIG_TEST(with_a_default_retention_markers_are_removed_and_copies_are_locked),
        RIG_TEST(a_deleted_bucket_returns_with_its_versions),
        RIG_TEST(deleted_keys_return_with_their_last_content),
        RIG_TEST(many_versions_of_a_key_are_not_scanned),
        RIG_TEST(many_deleted_keys_are_listed_by_pages_and_restored_at_once),
    };
    if (argc > 1) cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
