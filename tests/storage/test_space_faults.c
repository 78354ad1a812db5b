/* A space against a sequencer that withholds and replays, missing nodes, an ended lease, damage and a full disk. */
#include "tests/support/space_rig.h"

#include "net/workers.h"
#include "sinks/publish/journal.h"
#include "products/storage/buckets/history.h"
#include "products/storage/buckets/map.h"
#include "products/storage/buckets/private.h"
#include "products/storage/buckets/upkeep.h"
#include "tests/support/io_fault.h"
#include "tests/support/random.h"

enum { MINUTE = 60000, DAY = 24 * 60 * MINUTE };

static void pass(uint64_t ms)
{
    rig.net->turn_ms = ms;
    rig_turn();
    rig.net->turn_ms = 1000;
}

static struct space_status status_of(const struct side *s)
{
    struct space_status status;
    space_status(s->space, NULL, &status);
    return status;
}

static int reached(struct side *s)
{
    return space_reached(s->space, NULL, space_serial(s->space), BUCKET_LOG, &rig.error);
}

/* One transaction of empty objects with random keys of 1,000 bytes. */
static void write_long_keys(struct bucket *b, uint32_t cnt)
{
    enum { LEN = 1000 };
    uint64_t seed = 1;
    uint8_t *keys = malloc((size_t)cnt * LEN);
    struct bucket_entry *entries = calloc(cnt, sizeof *entries);
    struct bucket_change *changes = calloc(cnt, sizeof *changes);
    for (size_t i = 0; i < cnt; i++) {
        for (size_t j = 0; j < LEN; j++) keys[i * LEN + j] = (uint8_t)('0' + test_random(&seed) % 64);
        entries[i] = (struct bucket_entry){.key = {keys + i * LEN, LEN}, .kind = BUCKET_OBJECT};
        changes[i].entry = &entries[i];
    }
    RIG_OK(bucket_write(b, changes, cnt, 0, NULL, &rig.error));
    free(keys);
    free(entries);
    free(changes);
}

/* ---- the sequencer ---- */

/* The commit's pack has no object, and is settled. */
static void withhold_a_head(struct side *s)
{
    rig_put(s->bucket, "stays", "1");
    rig_put(s->bucket, "goes", "2");
    side_flush(s);
    rig_delete(s->bucket, "goes");
    while (reached(s) && !(s->writer->change_cnt && s->writer->changes[0].action == REMOTE_MOVE)) rig_turn();
    s->writer->held_back = true;
}

static void expect_it_to_arrive(struct side *s)
{
    s->writer->change_cnt = 0; /* the transaction has expired */
    s->writer->held_back = false;
    side_flush(s);
    rig_turns(3);
    rig_expect(side_start(1)->bucket, "stays", "1");
    rig_expect(rig.sides[1].bucket, "goes", NULL);
}

static void test_upkeep_spares_a_commit_that_is_withheld_for_days(void **state)
{
    struct side *s = side_start(0);
    struct upkeep_report report;
    (void)state;
    withhold_a_head(s);
    pass(2 * DAY);
    for (int i = 0; i < 3; i++, rig_turn()) (void)space_upkeep(s->space, "test", UPKEEP_COMPACT, &report, NULL);
    expect_it_to_arrive(s);
}

static void test_a_head_does_not_move_to_an_index_that_the_nodes_have_lost(void **state)
{
    struct side *s = side_start(0);
    (void)state;
    withhold_a_head(s);
    struct fake_row *row = fake_find(rig.net, FAKE_PACK, bucket_id(s->bucket), bucket_root_pack(s->writer->changes[0].root));
    row->blob = NULL;
    row->pack.live = 0;
    expect_it_to_arrive(s);
}

static void test_a_head_that_returns_without_its_packs_gets_them_again(void **state)
{
    static uint8_t data[1000];
    for (int lacks = 0; lacks < 2; lacks++) { /* the commit's pack, or only one with data */
        struct side *s = side_start(0);
        struct bucket_entry *e;
        rig.net->settle_lag = 50;
        RIG_OK(rig_try_put(s->bucket, "data", (struct dsdn_view){data, sizeof data}, (struct bucket_change){0}, 0, NULL));
        packs_new_container(bucket_packs(s->bucket), bucket_id(s->bucket));
        rig_put(s->bucket, "key", "value");
        side_flush(s);
        RIG_OK(bucket_get(s->bucket, bucket_key_of("data"), &e, &rig.error));
        const struct remote_change move = s->writer->changes[0];
        uint64_t id = lacks ? e->extents[0].spans[0].pack : bucket_root_pack(move.root);
        free(e);
        struct pack_place place;
        RIG_OK(bucket_locate(s->bucket, id, &place, &rig.error));
        enum fake_kind kind = place.volume ? FAKE_VOLUME : FAKE_PACK;
        if (place.volume) id = place.volume;
        side_stop(s);
        fake_erase(rig.net, fake_find(rig.net, kind, &move.bucket, id)); /* a rollback, after which its declaration is left out */
        rig.net->stamp++;
        side_flush(side_start(0));
        const struct fake_row *row = fake_find(rig.net, kind, &move.bucket, id);
        assert_true(row && (place.volume ? row->volume.live : row->pack.live) == 3);
        rig_expect(side_start(1)->bucket, "key", "value");
        rig_teardown(state);
        rig_setup(state);
    }
}

static void test_an_old_spool_does_not_bring_back_purged_packs(void **state)
{
    struct side *a = side_start(0);
    struct upkeep_report report;
    (void)state;
    rig.net->settle_lag = 4;
    rig_put(a->bucket, "key", "value");
    side_flush(a);
    side_stop(a);
    struct side *b = side_start(1);
    rig_delete(b->bucket, "key");
    RIG_OK(space_upkeep(b->space, "test", UPKEEP_PURGE, &report, &rig.error));
    assert_true(report.deleted_packs);
    uint64_t declares = rig.net->count.declares;
    side_flush(side_start(0));
    rig_turns(3);
    assert_int_equal(rig.net->count.declares, declares);
    assert_int_equal(status_of(a).packs.spool_bytes, 0);
}

/* ---- nodes ---- */

static void test_the_head_does_not_wait_long_for_the_last_copy(void **state)
{
    struct side *s = side_start(0);
    (void)state;
    rig.net->live_max = 1;
    rig_put(s->bucket, "key", "value");
    for (int i = 0; i < 20; i++) pass(MINUTE);
    assert_int_equal(rig.net->count.moves, 0);
    assert_non_null(strstr(status_of(s).trouble.message, "1 of 3 copies"));
    rig.net->live_max = 2;
    for (int i = 0; i < 3; i++) pass(MINUTE);
    rig_expect(side_start(1)->bucket, "key", "value");
    assert_int_equal(reached(s), DSDN_E_AGAIN);
    assert_non_null(strstr(rig.error.message, "2 of 3 copies"));
    assert_int_equal(status_of(s).trouble.code, DSDN_OK);
    side_stop(s);
    side_start(0);
    pass(20 * MINUTE);
    assert_int_equal(reached(s), DSDN_E_AGAIN);
    assert_non_null(strstr(status_of(s).trouble.message, "lacks copies"));
    rig.net->live_max = 0;
    side_flush(s);
    assert_int_equal(status_of(s).trouble.code, DSDN_OK);
}

static void test_a_damaged_run_is_not_merged_over_and_over(void **state)
{
    struct side *a = side_start(0);
    (void)state;
    write_long_keys(a->bucket, 200);
    side_flush(a);
    struct fake_row *row = fake_find(rig.net, FAKE_PACK, bucket_id(a->bucket), bucket_root_pack(a->writer->changes[0].root));
    uint32_t size = row->pack.size;
    row->blob->bytes[size / 4 * 3] ^= 1;
    struct side *b = side_start(1);
    RIG_OK(bucket_write(b->bucket, NULL, 0, BUCKET_MERGE_ALL, NULL, &rig.error));
    for (int i = 0; i < 10; i++) pass(MINUTE);
    assert_int_equal(status_of(b).trouble.code, DSDN_E_CHECKSUM);
    assert_in_range(status_of(b).packs.spool_bytes, 1, size);
    RIG_OK(bucket_configure(b->bucket, BUCKET_SET_DELETED, bucket_settings(b->bucket), NULL, &rig.error));
    side_flush(b);
}

/* ---- the bucket goes away ---- */

static void test_a_write_that_outlives_the_lease_does_not_wait_for_ever(void **state)
{
    struct side *s = side_start(0);
    struct bucket_entry *e;
    uint64_t serial;
    int rc;
    (void)state;
    rig_put(s->bucket, "key", "value");
    side_flush(s);
    RIG_OK(bucket_get(s->bucket, bucket_key_of("key"), &e, &rig.error));
    RIG_OK(bucket_write(s->bucket, &(struct bucket_change){e, true, e->version}, 1, BUCKET_NO_RESCUE, &serial, &rig.error));
    free(e);
    while (rig.net->state.cnt) fake_erase(rig.net, rig.net->state.rows);
    rig.net->stamp++;
    RIG_AWAIT(rc, reached(s));
    assert_int_equal(rc, DSDN_E_EXISTS);
    side_stop(s);
    rig_put(side_start(0)->bucket, "later", "value");
    side_flush(s);
    rig_expect(side_start(1)->bucket, "later", "value");
}

static void test_a_private_upload_does_not_end_in_a_public_bucket(void **state)
{
    struct side *s = side_start(0);
    struct bucket_upload *u;
    struct bucket_entry e;
    (void)state;
    RIG_OK(bucket_upload_new(s->bucket, 6, &u, &rig.error));
    bucket_upload_feed(u, bucket_key_of("secret"));
    RIG_OK(bucket_configure(s->bucket, BUCKET_SET_DELETED, bucket_settings(s->bucket), NULL, &rig.error));
    RIG_OK(space_create(s->space, &(struct bucket_settings){.name = "test", .copies = 3}, NULL, NULL, &rig.error));
    RIG_OK(bucket_upload_finish(u, &e, &rig.error));
    e.key = bucket_key_of("key");
    int rc = bucket_write(s->bucket, &(struct bucket_change){.entry = &e}, 1, 0, NULL, NULL);
    bucket_upload_free(u);
    assert_int_equal(rc, DSDN_E_NOT_FOUND);
}

/* ---- the disk ---- */

static void test_the_cache_gives_way_to_the_journal(void **state)
{
    struct side *s = &rig.sides[0];
    struct fault *f = fault_new();
    (void)state;
    s->options.io = &f->io;
    rig_put(side_start(0)->bucket, "key", "value");
    side_flush(s);
    assert_true(status_of(s).packs.cache_bytes);
    rig_delete(s->bucket, "key");
    f->kind = FAULT_ERRNO;
    f->error = ENOSPC;
    f->fail_at = f->calls + 1;
    rig_step();
    assert_int_equal(status_of(s).trouble.code, DSDN_E_NO_SPACE);
    assert_int_equal(status_of(s).packs.cache_bytes, 0);
    rig_turns(2);
    side_flush(s);
    rig_expect(side_start(1)->bucket, "key", NULL);
    side_stop(s);
    fault_free(f);
}

static void count_bucket(void *self, struct bucket *b)
{
    (void)b;
    ++*(int *)self;
}

static void test_a_lost_bucket_hides_no_other_and_can_be_deleted(void **state)
{
    struct side *s = side_start(0), *other = &rig.sides[1];
    int listed = 0, rc;
    (void)state;
    RIG_OK(space_create(s->space, &(struct bucket_settings){.name = "whole", .copies = 3}, NULL, NULL, &rig.error));
    side_flush(s);
    fake_find(rig.net, FAKE_HEAD, bucket_id(s->bucket), 0)->head.root[20] ^= 1;
    side_stop(s);
    RIG_OK(side_try_start(other));
    RIG_AWAIT(rc, space_list(other->space, count_bucket, &listed, &rig.error));
    assert_int_equal(rc, DSDN_E_INCOMPLETE);
    assert_int_equal(listed, 1);
    RIG_OK(space_give_up(other->space, "test", &other->bucket, &rig.error));
    RIG_OK(bucket_configure(other->bucket, BUCKET_SET_DELETED, bucket_settings(other->bucket), NULL, &rig.error));
    side_flush(other);
    RIG_OK(side_try_start(&rig.sides[2]));
    RIG_OK(space_list(rig.sides[2].space, count_bucket, &listed, &rig.error));
    assert_int_equal(listed, 2);
}

static void wake_nobody(void *self)
{
    (void)self;
}

static void test_a_write_during_a_sync_waits_for_the_next(void **state)
{
    struct side *s = &rig.sides[0];
    (void)state;
    RIG_OK(workers_new(2, wake_nobody, NULL, &s->options.jobs, &rig.error));
    uint64_t before = rig_put(side_start(0)->bucket, "before", "1");
    rig_step();
    uint64_t during = rig_put(s->bucket, "during", "2");
    workers_free(s->options.jobs);
    assert_int_equal(space_reached(s->space, NULL, before, BUCKET_SPOOL, NULL), 0);
    assert_int_equal(space_reached(s->space, NULL, during, BUCKET_SPOOL, NULL), DSDN_E_AGAIN);
}

/* ---- generations that restart ---- */

static void commit_often(struct side *s, int cnt)
{
    for (int i = 0; i < cnt; i++, side_flush(s)) rig_put(s->bucket, "filler", "value");
}

static void end_the_lease(void)
{
    for (size_t i = rig.net->state.cnt; i--;)
        if (rig.net->state.rows[i].key.kind != FAKE_NONCE) fake_erase(rig.net, &rig.net->state.rows[i]);
    pass(DAY);
}

static void test_a_write_from_before_the_lease_ended_replaces_nothing_newer(void **state)
{
    static const struct {
        bool restarts, revived; /* revived: by an even older write in the other spool */
        int commits;            /* of the new bucket; the old one had 3 */
    } cases[] = {{true, false, 1}, {true, false, 5}, {false, false, 1}, {true, true, 1}, {false, true, 5}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct side *a = side_start(0), *b = &rig.sides[1];
        commit_often(a, 3);
        if (cases[i].revived) rig_put(side_start(1)->bucket, "older", "value");
        side_stop(b);
        pass(MINUTE);
        rig_put(a->bucket, "written", "old");
        rig_put(a->bucket, "uncontested", "old");
        rig_delete(a->bucket, "deleted");
        if (cases[i].restarts) side_stop(a);
        struct space *suspended = a->space;
        a->space = NULL;
        end_the_lease();
        rig_put(side_start(1)->bucket, "written", "new");
        rig_put(b->bucket, "deleted", "new");
        commit_often(b, cases[i].commits);
        a->space = suspended;
        side_flush(suspended ? a : side_start(0));
        rig_expect(b->bucket, "written", "new");
        rig_expect(b->bucket, "deleted", "new");
        rig_expect(b->bucket, "uncontested", "old");
        assert_int_equal(status_of(a).conflicts, 2);
        rig_put(a->bucket, "written", "seen");
        side_flush(a);
        rig_expect(b->bucket, "written", "seen");
        rig_teardown(state);
        rig_setup(state);
    }
}

static void test_a_deletion_from_before_the_lease_ended_spares_the_new_bucket(void **state)
{
    struct side *a = side_start(0), *b = &rig.sides[1];
    int rc;
    (void)state;
    commit_often(a, 3);
    RIG_OK(bucket_configure(a->bucket, BUCKET_SET_DELETED, bucket_settings(a->bucket), NULL, &rig.error));
    side_stop(a);
    end_the_lease();
    commit_often(side_start(1), 1);
    RIG_OK(side_try_start(a));
    RIG_AWAIT(rc, reached(a));
    assert_int_equal(rc, DSDN_E_EXISTS);
    rig_expect(b->bucket, "filler", "value");
}

/* The same holds for a gateway that goes on accepting writes while it is cut off from the log. */
static void test_an_old_write_with_a_later_time_spares_the_new_bucket(void **state)
{
    for (int deletes = 0; deletes < 2; deletes++, rig_teardown(state), rig_setup(state)) {
        struct side *a = side_start(0), *b = &rig.sides[1];
        int rc;
        commit_often(a, 3);
        rig.net->time_ms += 2 * DAY;
        pass(MINUTE);
        if (deletes)
            RIG_OK(bucket_configure(a->bucket, BUCKET_SET_DELETED, bucket_settings(a->bucket), NULL, &rig.error));
        else
            rig_put(a->bucket, "filler", "old");
        side_stop(a);
        rig.net->time_ms -= 2 * DAY;
        end_the_lease();
        commit_often(side_start(1), 1);
        RIG_OK(side_try_start(a));
        RIG_AWAIT(rc, reached(a));
        assert_int_equal(rc, deletes ? DSDN_E_EXISTS : DSDN_OK);
        rig_expect(b->bucket, "filler", "value");
    }
}

static void test_a_creation_that_is_published_again_makes_another_bucket(void **state)
{
    rig.net->settle_lag = 20;
    struct side *a = side_start(0), *b = &rig.sides[1];
    (void)state;
    side_flush(a);
    const uint64_t created_ms = bucket_settings(a->bucket)->created_ms;
    side_stop(a);
    commit_often(side_start(1), 3);
    rig_put(b->bucket, "written", "old");
    side_stop(b);
    end_the_lease();
    rig_put(side_start(0)->bucket, "written", "new");
    side_flush(a);
    side_flush(side_start(1));
    rig_expect(a->bucket, "written", "new");
    assert_int_not_equal(bucket_settings(a->bucket)->created_ms, created_ms);
}

static void test_a_fast_clock_of_the_creator_causes_no_conflict(void **state)
{
    struct side *a = &rig.sides[0], *b = &rig.sides[1];
    (void)state;
    rig.net->time_ms += DAY;
    side_start(0);
    rig.net->time_ms -= DAY;
    rig_put(a->bucket, "journal", "first");
    rig_put(a->bucket, "memory", "first");
    side_flush(a);
    rig_put(side_start(1)->bucket, "journal", "second");
    side_stop(b);
    side_flush(side_start(1));
    rig_put(b->bucket, "memory", "second");
    pass(DAY);
    side_flush(b);
    rig_expect(a->bucket, "journal", "second");
    rig_expect(a->bucket, "memory", "second");
}

static off_t journal_size(const struct side *s)
{
    struct stat st;
    assert_int_equal(stat(sub(&s->dir, "journal").text, &st), 0);
    return st.st_size;
}

static void test_a_rewritten_journal_keeps_what_is_not_settled(void **state)
{
    (void)state;
    struct side *s = side_start(0);
    rig.net->settle_lag = 12;
    write_long_keys(s->bucket, 1100);
    side_flush(s);
    rig_put(s->bucket, "published", "1");
    side_flush(s);
    s->writer->held_back = true;
    rig_put(s->bucket, "spooled", "2");
    const struct bucket_progress noted = s->bucket->noted;
    for (int i = 0; journal_size(s) > 10000; i++, rig_turn()) assert_true(i < 20);
    s->writer->change_cnt = 0;
    side_stop(s);
    rig.net->log_away = true;
    RIG_OK(side_try_start(s));
    assert_memory_equal(&s->space->buckets->noted, &noted, sizeof noted);
    assert_true(s->space->buckets->first->header.serial == 3 && space_serial(s->space) == (rig_volume_min ? 6 : 4)); /* two volumes */
    rig.net->log_away = false;
    side_flush(s);
    rig_expect(side_start(1)->bucket, "spooled", "2");
}

static void test_a_journal_with_an_unknown_record_is_refused(void **state)
{
    (void)state;
    static const struct {
        uint8_t bytes[58];
        size_t len;
    } cases[] = {{{99}, 58}, {{JOURNAL_SPACE}, 40}, {{JOURNAL_PUBLISHED}, 56}, {{JOURNAL_PUBLISHED}, 58}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct side *s = &rig.sides[i];
        RIG_OK(side_try_start(s));
        RIG_OK(dsdn_journal_append(s->space->journal.file, &(struct dsdn_view){cases[i].bytes, cases[i].len},
                                   1, &rig.error));
        s->space->journal.rewrite_ms = UINT64_MAX;
        side_stop(s);
        assert_int_equal(side_try_start(s), DSDN_E_FORMAT);
    }
}

static void test_a_reader_needs_neither_a_directory_nor_a_key(void **state)
{
    (void)state;
    struct side *s = side_start(0), *r = &rig.sides[1];
    struct dsdn_sign_key other;
    struct bucket *b;
    int cnt = 0;
    dsdn_sign_key_from_seed(&other, (const uint8_t[32]){9});
    commit_often(s, 1);
    r->options.read_only = true;
    rig_expect(side_start(1)->bucket, "filler", "value");
    assert_int_not_equal(access(r->dir.text, F_OK), 0);

    r = &rig.sides[2];
    r->options.key = NULL;
    RIG_OK(side_try_start(r));
    assert_int_equal(space_find(r->space, "test", &b, NULL), DSDN_E_NOT_FOUND);
    RIG_OK(space_list(r->space, count_bucket, &cnt, &rig.error));

    r = &rig.sides[3];
    r->options.key = &other;
    r->options.reader = &rig.key;
    RIG_OK(side_try_start(r));
    RIG_OK(space_visit(r->space, bucket_id(s->bucket), NULL, &r->bucket, &rig.error));
    assert_int_equal(bucket_write(r->bucket, NULL, 0, 0, NULL, NULL), DSDN_E_LOCKED);
    RIG_OK(space_list(r->space, count_bucket, &cnt, &rig.error));
    assert_int_equal(cnt, 0);
    side_stop(r);
}

static void test_a_bucket_whose_new_head_is_lost_is_not_listed_or_created(void **state)
{
    (void)state;
    struct side *s = side_start(0);
    struct upkeep_report report;
    int cnt = 0;
    commit_often(s, 1);
    rig_turns(3);
    fake_find(rig.net, FAKE_HEAD, bucket_id(s->bucket), 0)->head.root[3] ^= 1;
    rig.net->stamp++;
    assert_int_equal(space_list(s->space, count_bucket, &cnt, &rig.error), DSDN_E_INCOMPLETE);
    assert_true(!cnt && !strstr(rig.error.message, "any more"));
    assert_int_equal(space_create(s->space, bucket_settings(s->bucket), NULL, NULL, NULL), DSDN_E_INCOMPLETE);
    assert_int_equal(space_upkeep(s->space, NULL, UPKEEP_COMPACT, &report, NULL), DSDN_E_AGAIN);
    struct bucket *b;
    RIG_OK(space_give_up(s->space, "test", &b, &rig.error));
    rig_expect(b, "filler", NULL);
    bucket_release(b);
}

static void test_two_writers_may_delete_the_same_bucket(void **state)
{
    (void)state;
    const struct bucket_settings deleted = {.deleted = true};
    struct bucket_entry *e;
    struct bucket *b;
    commit_often(side_start(0), 1);
    side_start(1);
    for (int i = 0; i < 2; i++)
        RIG_OK(bucket_configure(rig.sides[i].bucket, BUCKET_SET_DELETED, &deleted, NULL, &rig.error));
    for (int i = 0; i < 2; i++) side_flush(&rig.sides[i]);
    rig_expect(rig.sides[0].bucket, "filler", NULL);
    assert_int_equal(bucket_get(rig.sides[0].bucket, bucket_key_of("filler"), &e, &rig.error),
                     DSDN_E_NOT_FOUND);
    assert_non_null(strstr(rig.error.message, "has been deleted"));
    assert_int_equal(space_give_up(rig.sides[0].space, "test", &b, NULL), DSDN_E_NOT_FOUND);
}

static void test_the_history_has_the_time_of_a_head_that_was_included_again(void **state)
{
    (void)state;
    struct side *s = side_start(0);
    RIG_OK(bucket_configure(s->bucket, BUCKET_SET_KEEP,
                            &(struct bucket_settings){.keep_ms = 2 * rig.net->time_ms}, NULL, &rig.error));
    commit_often(s, 1);
    for (int shift = -1; shift <= 1; shift += 2) {
        struct bucket_history h = {0};
        rig_put(s->bucket, "key", "value");
        assert_int_equal(reached(s), DSDN_E_AGAIN);
        rig_step();
        uint64_t moved_ms = fake_find(rig.net, FAKE_HEAD, bucket_id(s->bucket), 0)->head.moved_ms +=
            (uint64_t)shift;
        rig.net->stamp++;
        side_flush(s);
        RIG_OK(bucket_history_read(s->bucket, &h, &rig.error));
        assert_true(h.commits[0].generation == 1 && h.commits[h.commit_cnt - 2].time_ms == moved_ms);
        bucket_history_free(&h);
    }
}

static void test_writes_are_late_a_quarter_of_an_hour_after_they_were_due(void **state)
{
    (void)state;
    struct side *s = side_start(0);
    rig.net->log_away = true;
    rig.net->time_ms += 16 * MINUTE;
    rig_step();
    assert_int_equal(status_of(s).trouble.code, 0);
    rig.net->time_ms++;
    rig_step();
    assert_int_equal(status_of(s).trouble.code, DSDN_E_IO);
}

static void test_a_new_reader_gets_no_run_with_a_deleted_entry(void **state)
{
    struct side *s = side_start(0);
    struct bucket_settings shared = {.reader_cnt = 1};
    struct dsdn_sign_key reader;
    struct dsdn_view value;
    char key[16];
    int rc;
    (void)state;
    for (int i = 0; i < 200; i++) {
        snprintf(key, sizeof key, "%d", i);
        rig_put(s->bucket, key, "text");
    }
    side_flush(s);
    rig_delete(s->bucket, "7");
    dsdn_sign_key_from_seed(&reader, (const uint8_t[32]){9});
    memcpy(shared.readers[0], reader.public_key, 32);
    RIG_OK(bucket_configure(s->bucket, BUCKET_ADD_READERS, &shared, NULL, &rig.error));
    side_flush(s);
    const struct run_source source = bucket_source(s->bucket);
    RIG_AWAIT(rc, run_find(&source, s->bucket->commit.runs, 1, bucket_key_of("7"), &value, &rig.error));
    assert_int_equal(rc, DSDN_E_NOT_FOUND);
    rig_expect(s->bucket, "8", "text");
}

static void test_a_write_whose_pack_is_gone_counts_as_dropped(void **state)
{
    struct side *s = side_start(0);
    const struct bucket_extent gone = {.size = 5, .span_cnt = 1, .spans = &(struct bucket_span){4711, 0, 5}};
    const struct bucket_entry entry = {
        .key = bucket_key_of("a"), .kind = BUCKET_OBJECT, .size = 5, .extent_cnt = 1, .extents = &gone};
    struct space_status status;
    (void)state;
    RIG_OK(bucket_write(s->bucket, &(struct bucket_change){.entry = &entry}, 1, 0, NULL, &rig.error));
    rig_put(s->bucket, "b", "text");
    space_status(s->space, NULL, &status);
    assert_true(status.shown_cnt && status.shown_headless);
    side_flush(s);
    space_status(s->space, NULL, &status);
    assert_true(status.dropped == 1 && !status.shown_cnt);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        RIG_TEST(test_a_new_reader_gets_no_run_with_a_deleted_entry),
        RIG_TEST(test_a_write_whose_pack_is_gone_counts_as_dropped),
        RIG_TEST(test_upkeep_spares_a_commit_that_is_withheld_for_days),
        RIG_TEST(test_a_head_does_not_move_to_an_index_that_the_nodes_have_lost),
        RIG_TEST(test_a_head_that_returns_without_its_packs_gets_them_again),
        RIG_TEST(test_an_old_spool_does_not_bring_back_purged_packs),
        RIG_TEST(test_the_head_does_not_wait_long_for_the_last_copy),
        RIG_TEST(test_a_damaged_run_is_not_merged_over_and_over),
        RIG_TEST(test_a_write_that_outlives_the_lease_does_not_wait_for_ever),
        RIG_TEST(test_a_private_upload_does_not_end_in_a_public_bucket),
        RIG_TEST(test_the_cache_gives_way_to_the_journal),
        RIG_TEST(test_a_lost_bucket_hides_no_other_and_can_be_deleted),
        RIG_TEST(test_a_write_during_a_sync_waits_for_the_next),
        RIG_TEST(test_a_write_from_before_the_lease_ended_replaces_nothing_newer),
        RIG_TEST(test_a_deletion_from_before_the_lease_ended_spares_the_new_bucket),
        RIG_TEST(test_an_old_write_with_a_later_time_spares_the_new_bucket),
        RIG_TEST(test_a_creation_that_is_published_again_makes_another_bucket),
        RIG_TEST(test_a_fast_clock_of_the_creator_causes_no_conflict),
        RIG_TEST(test_a_rewritten_journal_keeps_what_is_not_settled),
        RIG_TEST(test_a_journal_with_an_unknown_record_is_refused),
        RIG_TEST(test_a_reader_needs_neither_a_directory_nor_a_key),
        RIG_TEST(test_a_bucket_whose_new_head_is_lost_is_not_listed_or_created),
        RIG_TEST(test_two_writers_may_delete_the_same_bucket),
        RIG_TEST(test_the_history_has_the_time_of_a_head_that_was_included_again),
        RIG_TEST(test_writes_are_late_a_quarter_of_an_hour_after_they_were_due),
    };
    if (dsdn_sign_self_test(NULL)) return 1;
    return RIG_RUN_LAYOUTS(tests, 1);
}
