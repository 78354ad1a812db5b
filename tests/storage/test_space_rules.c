/* The rules of a space, on both sides of each limit: when it commits and submits, what it refuses, and who wins a conflict. */
#include "tests/support/space_rig.h"

#include "products/storage/buckets/map.h"
#include "products/storage/buckets/upkeep.h"

#include <errno.h>
#include <inttypes.h>

enum { SECOND = 1000, MINUTE = 60 * SECOND };

/* Time passes without a batch. */
static void wait_ms(uint64_t ms)
{
    rig.now_ms += ms;
    rig_step();
}

/* Batches come while no time passes for the machines. */
static void batches(int cnt)
{
    for (rig_step(); cnt--; rig_step()) fake_turn(rig.net);
}

static struct space_status status_of(const struct side *s)
{
    struct space_status status;
    space_status(s->space, s->bucket, &status);
    return status;
}

static int reached(struct side *s, uint64_t serial)
{
    return space_reached(s->space, s->bucket, serial, BUCKET_LOG, &rig.error);
}

static struct side *published_side(int number)
{
    struct side *s = side_start(number);
    side_flush(s);
    return s;
}

static struct bucket_entry *entry_of(struct bucket *b, const char *key)
{
    struct bucket_entry *e;
    RIG_OK(bucket_get(b, bucket_key_of(key), &e, &rig.error));
    return e;
}

static struct bucket_version version_of(struct bucket *b, const char *key)
{
    struct bucket_entry *e = entry_of(b, key);
    const struct bucket_version version = e->version;
    free(e);
    return version;
}

static uint8_t copies_of(struct bucket *b, const char *key)
{
    struct bucket_entry *e = entry_of(b, key);
    uint64_t pack = e->extents[0].spans[0].pack;
    struct pack_place place;
    free(e);
    RIG_OK(bucket_locate(b, pack, &place, &rig.error));
    return place.volume ? fake_find(rig.net, FAKE_VOLUME, bucket_id(b), place.volume)->volume.wanted
                        : fake_find(rig.net, FAKE_PACK, bucket_id(b), pack)->pack.copies;
}

static int configure(struct side *s, unsigned which, struct bucket_settings settings)
{
    return bucket_configure(s->bucket, which, &settings, NULL, &rig.error);
}

static void expect_refusal(int rc, int code, const char *reason)
{
    assert_int_equal(rc, code);
    if (!strstr(rig.error.message, reason)) fail_msg("'%s' lacks '%s'", rig.error.message, reason);
}

/* ---- when it commits ---- */

static void expect_submission_after(uint64_t ms)
{
    const uint64_t before = rig.net->count.submits;
    wait_ms(ms - 1);
    assert_int_equal(rig.net->count.submits, before);
    wait_ms(1);
    assert_int_equal(rig.net->count.submits, before + 1);
}

static void five_quiet_seconds_commit_and_then_one_a_minute(void **state)
{
    struct side *s = published_side(0);
    (void)state;
    for (int i = 0; i < 5; i++) {
        rig_put(s->bucket, "key", "value");
        expect_submission_after(SECOND);
        batches(3);
    }
    rig_put(s->bucket, "key", "value");
    expect_submission_after(MINUTE - 4 * SECOND); /* a minute after the first */
}

static void a_steady_writer_commits_when_its_oldest_write_is_due(void **state)
{
    struct side *s = &rig.sides[0];
    (void)state;
    s->options.commit_every_ms = 5 * SECOND;
    published_side(0);
    const uint64_t before = rig.net->count.submits;
    for (int i = 0; i < 9; i++, wait_ms(500)) rig_put(s->bucket, "key", "value");
    assert_int_equal(rig.net->count.submits, before);
    rig_put(s->bucket, "key", "value");
    expect_submission_after(500);
}

static void only_waiting_for_the_log_makes_a_commit_due(void **state)
{
    struct side *s = published_side(0);
    (void)state;
    const uint64_t before = rig.net->count.moves, earlier = space_serial(s->space);
    const uint64_t serial = rig_put(s->bucket, "key", "value");
    assert_int_equal(serial, earlier + 1);
    expect_refusal(space_reached(s->space, s->bucket, serial, BUCKET_SPOOL, &rig.error), DSDN_E_AGAIN, "being synced");
    assert_int_equal(reached(s, 0), DSDN_OK);
    assert_int_equal(reached(s, earlier), DSDN_OK);
    batches(4);
    assert_int_equal(rig.net->count.moves, before);
    assert_int_equal(reached(s, serial), DSDN_E_AGAIN);
    batches(3);
    assert_int_equal(reached(s, serial), DSDN_OK);
    assert_int_equal(status_of(s).commits, 2);
    assert_int_equal(status_of(s).generation, 2);
    assert_int_equal(status_of(s).moved_ms, rig.net->time_ms);
}

static void waiting_for_one_bucket_leaves_the_others_alone(void **state)
{
    struct side *s = published_side(0);
    struct space_status all;
    (void)state;
    RIG_OK(space_create(s->space, &(struct bucket_settings){.name = "other", .copies = 1}, NULL, NULL, &rig.error));
    const uint64_t serial = rig_put(s->bucket, "key", "value");
    assert_int_equal(reached(s, serial), DSDN_E_AGAIN);
    batches(3);
    assert_int_equal(reached(s, serial), DSDN_OK);
    space_status(s->space, NULL, &all);
    assert_int_equal(all.unpublished_cnt, 1);
    assert_int_equal(status_of(s).unpublished_cnt, 0);
    assert_int_equal(space_reached(s->space, NULL, serial, BUCKET_LOG, NULL), DSDN_E_AGAIN);
}

static void reject_the_transaction(struct side *s)
{
    s->writer->change_cnt = 0;
    dsdn_fail(&s->writer->outcome, DSDN_E_EXISTS, "the log rejected it");
    rig_step();
}

static void rejections_double_the_pause_up_to_a_minute(void **state)
{
    static const uint64_t seconds[] = {1, 2, 4, 8, 16, 32, 60, 60};
    struct side *s = side_start(0);
    (void)state;
    expect_submission_after(SECOND);
    for (size_t i = 0; i < sizeof seconds / sizeof *seconds; i++) {
        reject_the_transaction(s);
        assert_int_equal(status_of(s).trouble.code, DSDN_E_EXISTS);
        batches(1); /* news does not end the pause */
        expect_submission_after(seconds[i] * SECOND);
    }
    batches(2);
    assert_int_equal(s->writer->changes[0].action, REMOTE_MOVE);
    reject_the_transaction(s);
    expect_submission_after(SECOND);
}

static void a_refusal_that_costs_no_fee_is_tried_every_second(void **state)
{
    struct side *s = side_start(0);
    (void)state;
    rig.net->too_poor = true;
    for (int i = 0; i < 5; i++) wait_ms(SECOND);
    expect_refusal(reached(s, 1), DSDN_E_INCOMPLETE, "balance");
    rig.net->too_poor = false;
    expect_submission_after(SECOND);
}

static void the_head_moves_a_minute_after_more_than_half_of_the_copies(void **state)
{
    struct side *s = published_side(0);
    (void)state;
    RIG_OK(configure(s, BUCKET_SET_COPIES, (struct bucket_settings){.copies = 4}));
    rig.net->live_max = 2;
    wait_ms(SECOND);
    batches(3);
    wait_ms(2 * MINUTE);
    batches(3);
    assert_int_equal(status_of(s).generation, 1);
    rig.net->live_max = 3;
    batches(1);
    wait_ms(MINUTE - 1);
    batches(2);
    assert_int_equal(status_of(s).generation, 1);
    wait_ms(1);
    batches(2);
    assert_int_equal(status_of(s).generation, 2);
    expect_refusal(reached(s, 2), DSDN_E_AGAIN, "3 of 4 copies");
    assert_int_equal(reached(s, 1), DSDN_OK);
}

static void new_packs_get_the_new_number_of_copies(void **state)
{
    struct side *a = published_side(0), *b = side_start(1);
    (void)state;
    rig_put(b->bucket, "before", "1");
    side_flush(b);
    RIG_OK(configure(a, BUCKET_SET_COPIES, (struct bucket_settings){.copies = 5}));
    rig_put(a->bucket, "here", "2");
    side_flush(a);
    rig_put(b->bucket, "there", "3");
    side_flush(b);
    assert_int_equal(copies_of(b->bucket, "before"), 3);
    assert_int_equal(copies_of(b->bucket, "here"), 5);
    assert_int_equal(copies_of(b->bucket, "there"), 5);
}

static void packs_and_heads_are_declared_with_the_cipher_of_the_bucket(void **state)
{
    struct side *s = published_side(0);
    (void)state;
    RIG_OK(configure(s, BUCKET_SET_ENC, (struct bucket_settings){.enc = DSDN_FILE_AES}));
    wait_ms(SECOND);
    assert_int_equal(s->writer->changes[0].action, REMOTE_DECLARE);
    assert_int_equal(s->writer->changes[0].enc, DSDN_FILE_AES);
    side_flush(s);
    assert_int_equal(s->writer->changes[0].action, REMOTE_MOVE);
    assert_int_equal(s->writer->changes[0].enc, DSDN_FILE_AES);
}

/* ---- what it refuses ---- */

static void a_bucket_is_created_once_with_valid_settings(void **state)
{
    static const struct {
        struct bucket_settings settings;
        int code;
        const char *reason;
    } cases[] = {
        {{.name = "test", .copies = 3}, DSDN_E_EXISTS, "exists already"},
        {{.name = "Test", .copies = 3}, DSDN_E_USAGE, "lower-case"},
        {{.name = "new", .copies = 0}, DSDN_E_USAGE, "1 to 16 copies"},
        {{.name = "new", .copies = 17}, DSDN_E_USAGE, "1 to 16 copies"},
        {{.name = "new", .copies = 3, .enc = DSDN_FILE_AES + 1}, DSDN_E_USAGE, "known cipher"},
    };
    const struct bucket_settings valid = {.name = "new", .copies = 16, .keep_ms = 77};
    struct side *s = side_start(0);
    struct bucket *b;
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        expect_refusal(space_create(s->space, &cases[i].settings, NULL, NULL, &rig.error), cases[i].code, cases[i].reason);
    rig.net->too_poor = true;
    expect_refusal(space_create(s->space, &valid, NULL, NULL, &rig.error), DSDN_E_INCOMPLETE, "balance");
    rig.net->too_poor = false;
    expect_refusal(space_find(s->space, "new", &b, &rig.error), DSDN_E_NOT_FOUND, "no bucket named new");
    RIG_OK(space_create(s->space, &valid, &b, NULL, &rig.error));
    assert_int_equal(bucket_settings(b)->created_ms, rig.net->time_ms);
    assert_int_equal(bucket_settings(b)->keep_ms, 77);
    assert_int_equal(bucket_settings(b)->writer.id[0], 0);
    bucket_release(b);
}

static void a_public_bucket_stays_public_and_has_no_readers(void **state)
{
    struct side *s = side_start(0);
    struct bucket_settings reader = {.reader_cnt = 1};
    (void)state;
    memcpy(reader.readers[0], rig.key.public_key, 32);
    expect_refusal(configure(s, BUCKET_SET_ENC, (struct bucket_settings){.enc = DSDN_FILE_PLAIN}), DSDN_E_USAGE, "cannot be changed");
    RIG_OK(configure(s, BUCKET_SET_DELETED, (struct bucket_settings){0}));
    expect_refusal(configure(s, BUCKET_SET_KEEP, reader), DSDN_E_NOT_FOUND, "has been deleted");
    expect_refusal(bucket_writable(s->bucket, 0, &rig.error), DSDN_E_NOT_FOUND, "has been deleted");
    RIG_OK(space_create(s->space, &(struct bucket_settings){.name = "test", .copies = 3}, NULL, NULL, &rig.error));
    expect_refusal(configure(s, BUCKET_SET_ENC, (struct bucket_settings){.enc = DSDN_FILE_AES}), DSDN_E_USAGE, "cannot be changed");
    expect_refusal(configure(s, BUCKET_ADD_READERS, reader), DSDN_E_USAGE, "is public");
}

static void a_bucket_has_at_most_63_valid_readers(void **state)
{
    struct side *s = side_start(0);
    struct bucket_settings all = {.reader_cnt = BUCKET_READERS_MAX}, one = {.reader_cnt = 1};
    struct dsdn_sign_key key;
    (void)state;
    expect_refusal(configure(s, BUCKET_ADD_READERS, one), DSDN_E_USAGE, "not a valid public key");
    for (uint8_t i = 0; i <= BUCKET_READERS_MAX; i++) {
        dsdn_sign_key_from_seed(&key, (const uint8_t[32]){100, i});
        memcpy(i < BUCKET_READERS_MAX ? all.readers[i] : one.readers[0], key.public_key, 32);
    }
    RIG_OK(configure(s, BUCKET_ADD_READERS, all));
    RIG_OK(configure(s, BUCKET_ADD_READERS, all)); /* they do not count twice */
    expect_refusal(configure(s, BUCKET_ADD_READERS, one), DSDN_E_TOO_LARGE, "at most 63 readers");
    RIG_OK(configure(s, BUCKET_REMOVE_READERS, one)); /* the limit does not apply to a removal */
    all.reader_cnt = BUCKET_READERS_MAX + 1;
    expect_refusal(configure(s, BUCKET_REMOVE_READERS, all), DSDN_E_TOO_LARGE, "at most 63 readers");
    all.reader_cnt = 1;
    RIG_OK(configure(s, BUCKET_REMOVE_READERS, all));
    RIG_OK(configure(s, BUCKET_ADD_READERS, one));
    side_flush(s);
    assert_int_equal(bucket_settings(side_start(1)->bucket)->reader_cnt, BUCKET_READERS_MAX);
}

static void a_gateway_claims_by_writing_and_others_can_only_take_over(void **state)
{
    struct side *command = published_side(0), *gateway = &rig.sides[1];
    const struct bucket_settings mine = {.writer = command->options.writer};
    const struct bucket_entry gone = {.key = bucket_key_of("key"), .kind = BUCKET_DELETED};
    (void)state;
    gateway->options.claims = true;
    RIG_OK(bucket_write(side_start(1)->bucket, NULL, 0, BUCKET_MERGE_ALL, NULL, &rig.error));
    assert_int_equal(bucket_settings(gateway->bucket)->writer.id[0], 0);
    rig_put(gateway->bucket, "key", "value");
    side_flush(gateway);
    rig_expect(command->bucket, "key", "value");
    expect_refusal(bucket_write(command->bucket, &(struct bucket_change){.entry = &gone}, 1, 0, NULL, &rig.error), DSDN_E_LOCKED, "host-b");
    expect_refusal(configure(command, BUCKET_SET_DELETED, mine), DSDN_E_LOCKED, "host-b");
    expect_refusal(configure(command, BUCKET_SET_WRITER | BUCKET_SET_KEEP, mine), DSDN_E_LOCKED, "host-b");
    RIG_OK(configure(command, BUCKET_SET_WRITER, mine));
    rig_delete(command->bucket, "key");
}

static struct {
    uint64_t bytes;
    uint8_t copies;
} priced;

static int note_price(void *self, uint64_t bytes, const struct bucket_settings *settings, struct dsdn_error *error)
{
    priced.bytes = bytes;
    priced.copies = settings->copies;
    return fake_afford(self, bytes, settings, error);
}

static void the_balance_must_cover_what_is_not_declared_yet(void **state)
{
    struct side *s = published_side(0);
    (void)state;
    s->writer->remote.afford = note_price;
    rig_put(s->bucket, "key", "value");
    RIG_OK(bucket_writable(s->bucket, 1000, &rig.error));
    assert_int_equal(priced.bytes, 1000 + 5 + DSDN_FILE_TAG);
    assert_int_equal(priced.copies, 3);
    wait_ms(SECOND);
    batches(1);
    RIG_OK(bucket_writable(s->bucket, 1000, &rig.error));
    assert_int_equal(priced.bytes, 1000);
}

static void a_full_spool_takes_changes_without_bytes(void **state)
{
    struct side *s = &rig.sides[0];
    (void)state;
    s->options.spool_max = 2 * (5 + DSDN_FILE_TAG);
    rig_put(side_start(0)->bucket, "a", "value");
    assert_int_equal(bucket_writable(s->bucket, 1000, NULL), DSDN_OK);
    rig_put(s->bucket, "b", "value");
    expect_refusal(bucket_writable(s->bucket, 1, &rig.error), DSDN_E_AGAIN, "the spool is full");
    assert_int_equal(bucket_writable(s->bucket, 0, NULL), DSDN_OK);
}

static void an_old_commit_and_a_space_without_a_disk_are_only_read(void **state)
{
    struct side *s = published_side(0), *diskless = &rig.sides[1];
    struct bucket *old;
    (void)state;
    RIG_OK(space_visit(s->space, bucket_id(s->bucket), status_of(s).root, &old, &rig.error));
    expect_refusal(bucket_writable(old, 0, &rig.error), DSDN_E_LOCKED, "only open for reading");
    bucket_release(old);
    expect_refusal(space_visit(s->space, bucket_id(s->bucket), (uint8_t[32]){1}, &old, &rig.error), DSDN_E_INCOMPLETE, "any more");
    diskless->options.dir = NULL;
    side_start(1);
    expect_refusal(space_create(diskless->space, &(struct bucket_settings){.name = "new", .copies = 1}, NULL, NULL, &rig.error), DSDN_E_LOCKED,
                   "only open for reading");
}

static void a_reader_can_limit_the_size_of_entries(void **state)
{
    static char note[40000];
    struct side *s = side_start(0), *reader = &rig.sides[1];
    const struct bucket_entry large = {
        .key = bucket_key_of("large"), .kind = BUCKET_OBJECT, .attribute_cnt = 1, .attributes = &(struct bucket_attribute){":note", note}};
    struct bucket_entry *e;
    int rc;
    (void)state;
    memset(note, 'x', sizeof note - 1);
    RIG_OK(bucket_write(s->bucket, &(struct bucket_change){.entry = &large}, 1, 0, NULL, &rig.error));
    rig_put(s->bucket, "small", "value");
    side_flush(s);
    reader->options.entry_max = sizeof note;
    rig_expect(side_start(1)->bucket, "small", "value");
    rig_expect(reader->bucket, "small", "value");
    assert_int_equal(space_index_bytes(reader->space), (rig_volume_min ? 3 : 2) * 32768); /* the root, a leaf and the map, once */
    RIG_AWAIT(rc, bucket_get(reader->bucket, large.key, &e, &rig.error));
    expect_refusal(rc, DSDN_E_TOO_LARGE, "the limit of 40000");
}

static void only_a_bucket_that_cannot_be_read_is_given_up(void **state)
{
    struct side *s = side_start(0), *other = &rig.sides[1];
    struct bucket *b;
    (void)state;
    rig_put(s->bucket, "key", "value");
    side_flush(s);
    RIG_OK(side_try_start(other));
    assert_int_equal(space_give_up(other->space, "test", &other->bucket, NULL), DSDN_E_AGAIN);
    RIG_OK(space_give_up(other->space, "test", &other->bucket, &rig.error));
    rig_expect(other->bucket, "key", "value");
    assert_int_equal(space_give_up(other->space, "none", &b, NULL), DSDN_E_NOT_FOUND);
}

/* ---- the journal ---- */

static void a_spool_belongs_to_one_key(void **state)
{
    struct side *s = published_side(0);
    static struct dsdn_sign_key other;
    (void)state;
    side_stop(s);
    dsdn_sign_key_from_seed(&other, (const uint8_t[32]){9});
    s->options.key = &other;
    expect_refusal(side_try_start(s), DSDN_E_USAGE, "belongs to another key");
}

static void serials_go_on_after_the_journal_was_emptied(void **state)
{
    struct side *s = side_start(0);
    (void)state;
    const uint64_t serial = rig_put(s->bucket, "key", "value");
    side_flush(s);
    rig_turns(2);
    side_stop(s);
    assert_int_equal(space_serial(side_start(0)->space), serial + rig.net->count.volumes);
    assert_int_equal(space_reached(s->space, NULL, serial, BUCKET_SPOOL, NULL), DSDN_OK);
}

static bool journal_is_full;

static ssize_t write_unless_full(void *self, int fd, const void *bytes, size_t len, uint64_t offset)
{
    if (!journal_is_full || !memmem(bytes, len, "refused", 7)) return dsdn_io_system.pwrite(self, fd, bytes, len, offset);
    errno = ENOSPC;
    return -1;
}

static void a_head_waits_for_the_journal_which_is_tried_every_second(void **state)
{
    static struct dsdn_io io;
    struct side *s = &rig.sides[0];
    (void)state;
    io = dsdn_io_system;
    io.pwrite = write_unless_full;
    s->options.io = &io;
    const uint64_t serial = rig_put(published_side(0)->bucket, "refused", "value");
    assert_int_equal(reached(s, serial), DSDN_E_AGAIN);
    journal_is_full = true;
    batches(5);
    journal_is_full = false;
    wait_ms(SECOND - 1);
    assert_int_equal(status_of(s).generation, 1);
    assert_int_equal(reached(s, serial), DSDN_E_NO_SPACE);
    assert_int_equal(reached(s, serial - 1), DSDN_OK);
    assert_int_equal(bucket_writable(s->bucket, 0, NULL), DSDN_E_NO_SPACE);
    wait_ms(1);
    assert_int_equal(rig.net->count.volumes, 0); /* its places were not durable */
    batches(rig_volume_min ? 4 : 1); /* one for the commit's pack, and two for the volume */
    assert_int_equal(reached(s, serial), DSDN_OK);
}

/* ---- conflicts ---- */

/* Both have seen "key" as "old".  The first then writes, and is not running while the second does. */
static void begin_two_writers(void)
{
    rig_put(side_start(0)->bucket, "key", "old");
    side_flush(&rig.sides[0]);
    rig_turns(2);
}

static void let_the_other_go_first(const char *key)
{
    side_stop(&rig.sides[0]);
    rig_put(side_start(1)->bucket, key, "theirs");
    side_flush(&rig.sides[1]);
    side_start(0);
}

static int result_of(uint64_t serial)
{
    int rc;
    RIG_AWAIT(rc, reached(&rig.sides[0], serial));
    return rc;
}

static uint64_t put_if(const char *key, const char *text, struct bucket_version expected, unsigned flags)
{
    const struct bucket_change condition = {.conditional = true, .expected = expected};
    uint64_t serial = 0;
    RIG_OK(rig_try_put(rig.sides[0].bucket, key, bucket_key_of(text), condition, flags, &serial));
    return serial;
}

static const char *conflict_key(struct bucket_version version, const char *rest)
{
    static char key[2 * BUCKET_KEY_MAX];
    snprintf(key, sizeof key, BUCKET_CONFLICTS "%016" PRIx64 "-%" PRIu64 "%s", version.origin, version.serial, rest);
    return key;
}

static void a_condition_on_a_write_that_lost_fails_too(void **state)
{
    struct side *s = &rig.sides[0];
    (void)state;
    begin_two_writers();
    put_if("key", "first", version_of(s->bucket, "key"), 0);
    const struct bucket_version first = version_of(s->bucket, "key");
    const uint64_t second = put_if("key", "second", first, BUCKET_NO_RESCUE);
    const uint64_t unrelated = put_if("new", "mine", (struct bucket_version){0}, 0);
    let_the_other_go_first("key");
    assert_int_equal(result_of(unrelated), DSDN_OK);
    assert_int_equal(result_of(first.serial), DSDN_E_EXISTS);
    assert_int_equal(result_of(second), DSDN_E_EXISTS);
    rig_expect(s->bucket, "key", "theirs");
    rig_expect(s->bucket, "new", "mine");
    rig_expect(s->bucket, conflict_key(first, "/key"), "first");
    rig_expect(s->bucket, conflict_key((struct bucket_version){first.origin, second, 0}, "/key"), NULL);
    assert_int_equal(status_of(s).conflicts, 1);
}

static void a_condition_needs_both_origin_and_serial(void **state)
{
    struct side *s = &rig.sides[0];
    (void)state;
    begin_two_writers();
    const struct bucket_version v = version_of(s->bucket, "key");
    assert_int_equal(v.generation, 1);
    assert_int_equal(result_of(put_if("key", "no", (struct bucket_version){v.origin + 2, v.serial, 0}, 0)), DSDN_E_EXISTS);
    assert_int_equal(result_of(put_if("key", "no", (struct bucket_version){v.origin, v.serial + 1, 0}, 0)), DSDN_E_EXISTS);
    assert_int_equal(result_of(put_if("key", "no", (struct bucket_version){0}, 0)), DSDN_E_EXISTS);
    put_if("key", "yes", v, 0);
    assert_int_equal(result_of(put_if("key", "yes again", version_of(s->bucket, "key"), 0)), DSDN_OK);
    rig_delete(s->bucket, "key");
    side_flush(s);
    assert_int_equal(result_of(put_if("key", "after a deletion", (struct bucket_version){0}, 0)), DSDN_OK);
}

/* One transaction copies "key" to "copy" and deletes it. */
static uint64_t move_key(bool conditional)
{
    struct bucket *b = rig.sides[0].bucket;
    struct bucket_entry *e = entry_of(b, "key");
    const struct bucket_entry gone = {.key = bucket_key_of("key"), .kind = BUCKET_DELETED};
    const struct bucket_change changes[] = {{.entry = e}, {&gone, conditional, e->version}};
    uint64_t serial;
    e->key = bucket_key_of("copy");
    RIG_OK(bucket_write(b, changes, 2, 0, &serial, &rig.error));
    free(e);
    return serial;
}

static void a_failed_condition_undoes_its_whole_transaction(void **state)
{
    for (int conditional = 0; conditional < 2; conditional++) {
        struct side *s = &rig.sides[0];
        begin_two_writers();
        const uint64_t serial = move_key(conditional);
        const struct bucket_version v = version_of(s->bucket, "copy");
        let_the_other_go_first("key");
        assert_int_equal(result_of(serial), conditional ? DSDN_E_EXISTS : DSDN_OK);
        rig_expect(s->bucket, "key", "theirs");
        rig_expect(s->bucket, "copy", conditional ? NULL : "old");
        rig_expect(s->bucket, conflict_key(v, "/copy"), conditional ? "old" : NULL);
        assert_int_equal(status_of(s).conflicts, 1 + conditional);
        rig_teardown(state);
        rig_setup(state);
    }
}

static void an_internal_key_that_loses_is_not_shown_as_a_conflict(void **state)
{
    static const char key[] = "\xff" "cors";
    struct side *s = &rig.sides[0];
    (void)state;
    begin_two_writers();
    rig_put(s->bucket, key, "ours");
    const struct bucket_version v = version_of(s->bucket, key);
    let_the_other_go_first(key);
    side_flush(s);
    rig_expect(s->bucket, key, "theirs");
    rig_expect(s->bucket, conflict_key(v, "/\xff" "cors"), NULL);
    assert_int_equal(status_of(s).conflicts, 0);
}

static void a_long_key_of_a_conflict_is_cut_between_characters(void **state)
{
    struct side *s = &rig.sides[0];
    char key[BUCKET_KEY_MAX + 1] = "a", rest[BUCKET_KEY_MAX + 4];
    (void)state;
    for (size_t at = 1; at + 3 <= BUCKET_KEY_MAX; at += 3) memcpy(key + at, "\xe2\x82\xac", 3);
    begin_two_writers();
    rig_put(s->bucket, key, "ours");
    const struct bucket_version v = version_of(s->bucket, key);
    let_the_other_go_first(key);
    side_flush(s);
    const size_t room = BUCKET_KEY_MAX - strlen(conflict_key(v, "-0/a"));
    assert_int_not_equal(room % 3, 0);
    snprintf(rest, sizeof rest, "-0/%.*s", (int)(1 + room / 3 * 3), key);
    rig_expect(s->bucket, conflict_key(v, rest), "ours");
}

static void a_confirmed_write_that_loses_after_a_rollback_is_always_kept(void **state)
{
    struct side *s = &rig.sides[0];
    (void)state;
    begin_two_writers();
    struct side *other = side_start(1);
    rig.net->settle_lag = 100;
    assert_int_equal(result_of(put_if("lock", "ours", (struct bucket_version){0}, BUCKET_NO_RESCUE)), DSDN_OK);
    const struct bucket_version v = version_of(s->bucket, "lock");
    fake_rollback(rig.net, 100);
    s->writer->held_back = true;
    rig_put(other->bucket, "lock", "theirs");
    side_flush(other);
    s->writer->held_back = false;
    assert_int_equal(result_of(v.serial), DSDN_E_EXISTS);
    rig_expect(s->bucket, conflict_key(v, "/lock"), "ours");
}

static void a_late_write_does_not_undo_a_deletion(void **state)
{
    struct side *s = &rig.sides[0], *other = &rig.sides[1];
    (void)state;
    begin_two_writers();
    rig_put(s->bucket, "key", "late");
    const struct bucket_version v = version_of(s->bucket, "key");
    side_stop(s);
    rig_delete(side_start(1)->bucket, "key");
    for (int i = 0; i < 9; i++, side_flush(other)) rig_put(other->bucket, "other", "value"); /* the tombstone lasts eight more commits */
    side_flush(side_start(0));
    rig_expect(s->bucket, "key", NULL);
    rig_expect(s->bucket, conflict_key(v, "/key"), "late");
}

static void an_earlier_run_in_this_directory_is_no_other_writer(void **state)
{
    struct side *s = &rig.sides[0];
    (void)state;
    begin_two_writers();
    rig_put(s->bucket, "key", "first");
    wait_ms(SECOND); /* its commit is under way */
    rig_put(s->bucket, "key", "second");
    batches(3);
    assert_int_equal(status_of(s).generation, 2);
    let_the_other_go_first("unrelated");
    side_flush(s);
    rig_expect(s->bucket, "key", "second");
    assert_int_equal(status_of(s).conflicts, 0);
}

static void a_copy_whose_bytes_were_purged_is_dropped(void **state)
{
    struct side *s = &rig.sides[0];
    struct upkeep_report report;
    (void)state;
    begin_two_writers();
    const uint64_t serial = move_key(false);
    const struct bucket_version v = version_of(s->bucket, "copy");
    side_stop(s);
    rig_delete(side_start(1)->bucket, "key");
    RIG_OK(space_upkeep(rig.sides[1].space, "test", UPKEEP_PURGE, &report, &rig.error));
    side_start(0);
    assert_int_equal(result_of(serial), DSDN_E_EXISTS);
    rig_expect(s->bucket, "copy", NULL);
    rig_expect(s->bucket, conflict_key(v, "/copy"), NULL);
}

static void a_late_merge_does_not_revive_a_deleted_bucket(void **state)
{
    struct side *s = &rig.sides[0];
    struct bucket *b;
    int rc;
    (void)state;
    begin_two_writers();
    RIG_OK(bucket_write(s->bucket, NULL, 0, BUCKET_MERGE_ALL, NULL, &rig.error));
    side_stop(s);
    RIG_OK(configure(side_start(1), BUCKET_SET_DELETED, (struct bucket_settings){0}));
    side_flush(&rig.sides[1]);
    RIG_OK(side_try_start(s));
    rig_turns(8);
    RIG_AWAIT(rc, space_find(rig.sides[1].space, "test", &b, &rig.error));
    assert_int_equal(rc, DSDN_E_NOT_FOUND);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        RIG_TEST(five_quiet_seconds_commit_and_then_one_a_minute),
        RIG_TEST(a_steady_writer_commits_when_its_oldest_write_is_due),
        RIG_TEST(only_waiting_for_the_log_makes_a_commit_due),
        RIG_TEST(waiting_for_one_bucket_leaves_the_others_alone),
        RIG_TEST(rejections_double_the_pause_up_to_a_minute),
        RIG_TEST(a_refusal_that_costs_no_fee_is_tried_every_second),
        RIG_TEST(the_head_moves_a_minute_after_more_than_half_of_the_copies),
        RIG_TEST(new_packs_get_the_new_number_of_copies),
        RIG_TEST(packs_and_heads_are_declared_with_the_cipher_of_the_bucket),
        RIG_TEST(a_bucket_is_created_once_with_valid_settings),
        RIG_TEST(a_public_bucket_stays_public_and_has_no_readers),
        RIG_TEST(a_bucket_has_at_most_63_valid_readers),
        RIG_TEST(a_gateway_claims_by_writing_and_others_can_only_take_over),
        RIG_TEST(the_balance_must_cover_what_is_not_declared_yet),
        RIG_TEST(a_full_spool_takes_changes_without_bytes),
        RIG_TEST(an_old_commit_and_a_space_without_a_disk_are_only_read),
        RIG_TEST(a_reader_can_limit_the_size_of_entries),
        RIG_TEST(only_a_bucket_that_cannot_be_read_is_given_up),
        RIG_TEST(a_spool_belongs_to_one_key),
        RIG_TEST(serials_go_on_after_the_journal_was_emptied),
        RIG_TEST(a_head_waits_for_the_journal_which_is_tried_every_second),
        RIG_TEST(a_condition_on_a_write_that_lost_fails_too),
        RIG_TEST(a_condition_needs_both_origin_and_serial),
        RIG_TEST(a_failed_condition_undoes_its_whole_transaction),
        RIG_TEST(an_internal_key_that_loses_is_not_shown_as_a_conflict),
        RIG_TEST(a_long_key_of_a_conflict_is_cut_between_characters),
        RIG_TEST(a_confirmed_write_that_loses_after_a_rollback_is_always_kept),
        RIG_TEST(a_late_write_does_not_undo_a_deletion),
        RIG_TEST(an_earlier_run_in_this_directory_is_no_other_writer),
        RIG_TEST(a_copy_whose_bytes_were_purged_is_dropped),
        RIG_TEST(a_late_merge_does_not_revive_a_deleted_bucket),
    };
    if (dsdn_sign_self_test(NULL)) return 1;
    return RIG_RUN_LAYOUTS(tests, 1);
}
