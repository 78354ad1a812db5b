/* Readers that keep the journal, or drop it, beside writers. */
#include "tests/support/space_rig.h"

#include "products/storage/buckets/reader.h"
#include "tests/support/scale.h"

#include <sys/stat.h>

enum { WRITER, OTHER_MACHINE, READER };
enum { IDLE_BYTES_MAX = 400, KEYS = 6 };

static uint64_t journal_bytes_read;
static int journal_fd = -1;

static int watched_open(void *self, const char *path, int flags, mode_t mode)
{
    const int fd = dsdn_io_system.open(self, path, flags, mode);
    if (strcmp(strrchr(path, '/'), "/journal") == 0)
        journal_fd = fd;
    else if (fd == journal_fd)
        journal_fd = -1;
    return fd;
}

static ssize_t watched_pread(void *self, int fd, void *bytes, size_t len, uint64_t offset)
{
    if (fd == journal_fd) journal_bytes_read += len;
    return dsdn_io_system.pread(self, fd, bytes, len, offset);
}

/* Of the writer's directory.  It has looked at no bucket yet. */
static struct side *open_reader(struct kept_journal *kept)
{
    static struct dsdn_io io;
    struct side *s = &rig.sides[READER];
    io = dsdn_io_system;
    io.open = watched_open;
    io.pread = watched_pread;
    side_stop(s);
    if (!s->writer) s->writer = fake_join(rig.net, rig.key.public_key);
    s->options = rig.sides[WRITER].options;
    s->options.io = &io;
    s->options.remote = &s->writer->remote;
    s->options.read_only = true;
    RIG_OK(space_open_kept(&s->options, kept, &s->space, &rig.error));
    return s;
}

/* Its bucket is NULL if there is none. */
static struct side *start_reader(struct kept_journal *kept)
{
    struct side *s = open_reader(kept);
    int rc;
    RIG_AWAIT(rc, space_find(s->space, "test", &s->bucket, &rig.error));
    if (rc != DSDN_E_NOT_FOUND) RIG_OK(rc);
    return s;
}

static struct path journal_path(void)
{
    return sub(&rig.sides[WRITER].dir, "journal");
}

static size_t journal_size(void)
{
    struct stat status;
    assert_int_equal(stat(journal_path().text, &status), 0);
    return (size_t)status.st_size;
}

static void put_durably(struct side *s, const char *key, const char *text)
{
    const uint64_t serial = rig_put(s->bucket, key, text);
    RIG_OK(space_reached(s->space, NULL, serial, BUCKET_SPOOL, &rig.error));
}

/* As a command does, which exits before the log has settled. */
static void sync_files(int cnt)
{
    char key[16];
    rig.net->settle_lag = 50;
    struct side *s = side_start(WRITER);
    for (int i = 0; i < cnt; i++) {
        (void)snprintf(key, sizeof key, "%d", i);
        rig_put(s->bucket, key, key);
    }
    side_flush(s);
    side_stop(s);
}

static void settle(void)
{
    rig_turns((int)rig.net->settle_lag + 2);
}

/* ---- keeping ---- */

static void test_only_new_records_are_read(void **)
{
    struct kept_journal *kept = kept_journal_new();
    sync_files(100);
    journal_bytes_read = 0;
    rig_expect(start_reader(kept)->bucket, "7", "7");
    assert_true(journal_bytes_read >= journal_size());

    const size_t before = journal_size();
    put_durably(side_start(WRITER), "7", "new");
    journal_bytes_read = 0;
    rig_expect(start_reader(kept)->bucket, "7", "new");
    assert_in_range(journal_bytes_read, 1, journal_size() - before + IDLE_BYTES_MAX);
    side_stop(&rig.sides[READER]);
    kept_journal_free(kept);
}

static void test_a_rollback_shows_the_kept_writes_again(void **)
{
    struct kept_journal *kept = kept_journal_new();
    sync_files(3);
    rig_expect(start_reader(kept)->bucket, "2", "2");
    side_stop(&rig.sides[READER]);
    assert_true(fake_rollback(rig.net, 50) > 0);
    struct space_status status;
    struct side *reader = start_reader(kept);
    rig_expect(reader->bucket, "2", "2");
    space_status(reader->space, NULL, &status);
    assert_true(status.shown_headless);
    side_stop(reader);
    kept_journal_free(kept);
}

static void test_a_removed_journal_is_forgotten(void **)
{
    struct kept_journal *kept = kept_journal_new();
    put_durably(side_start(WRITER), "a", "only here");
    side_stop(&rig.sides[WRITER]);
    rig_expect(start_reader(kept)->bucket, "a", "only here");
    side_stop(&rig.sides[READER]);
    scratch_remove(&rig.sides[WRITER].dir);
    assert_null(start_reader(kept)->bucket);
    side_stop(&rig.sides[READER]);
    kept_journal_free(kept);
}

/* ---- dropping ---- */

static void test_a_settled_journal_is_dropped(void **)
{
    sync_files(20);
    assert_false(space_journal_is_settled(start_reader(NULL)->space));
    settle();
    struct side *reader = open_reader(NULL);
    const uint64_t serial = space_serial(reader->space);
    assert_true(space_journal_is_settled(reader->space));
    RIG_OK(space_drop_journal(reader->space, &rig.error));
    assert_true(journal_size() < IDLE_BYTES_MAX);

    rig_expect(start_reader(NULL)->bucket, "19", "19");
    assert_false(space_journal_is_settled(reader->space));
    struct side *writer = side_start(WRITER);
    assert_true(rig_put(writer->bucket, "0", "later") > serial);
    side_flush(writer);
    rig_expect(side_start(OTHER_MACHINE)->bucket, "0", "later");
    rig_expect(rig.sides[OTHER_MACHINE].bucket, "19", "19");
}

static void test_old_writes_stay_until_their_commit_is_settled(void **)
{
    sync_files(0);
    struct side *writer = side_start(WRITER);
    put_durably(writer, "a", "old");
    side_stop(writer);
    settle();
    assert_false(space_journal_is_settled(start_reader(NULL)->space));
    side_flush(side_start(WRITER));
    side_stop(writer);
    assert_false(space_journal_is_settled(start_reader(NULL)->space));
    settle();
    assert_true(space_journal_is_settled(start_reader(NULL)->space));
}

/* After the rollback, the log has taken the packs again, but not the move of the head. */
static void test_writes_that_a_rollback_undid_stay(void **)
{
    sync_files(1);
    settle();
    struct side *writer = side_start(WRITER);
    const struct bucket_id id = *bucket_id(writer->bucket);
    const struct remote_head before = fake_find(rig.net, FAKE_HEAD, &id, 0)->head;
    rig_put(writer->bucket, "0", "undone");
    side_flush(writer);
    side_stop(writer);
    fake_find(rig.net, FAKE_HEAD, &id, 0)->head = before;
    settle();
    rig_expect(side_start(OTHER_MACHINE)->bucket, "0", "0");
    assert_false(space_journal_is_settled(open_reader(NULL)->space));
}

static void test_the_journal_stays_if_the_log_lacks_a_pack(void **)
{
    struct bucket_entry *entry;
    sync_files(1);
    settle();
    struct side *reader = start_reader(NULL);
    assert_true(space_journal_is_settled(reader->space));
    RIG_OK(bucket_get(reader->bucket, bucket_key_of("0"), &entry, &rig.error));
    const struct bucket_id *id = bucket_id(reader->bucket);
    struct fake_row *row = fake_find(rig.net, FAKE_PACK, id, entry->extents[0].spans[0].pack);
    free(entry);
    for (size_t i = 0; !row; i++)
        if (rig.net->state.rows[i].key.kind == FAKE_VOLUME) row = &rig.net->state.rows[i];
    fake_erase(rig.net, row);
    assert_false(space_journal_is_settled(reader->space));
}

static void test_a_writer_keeps_a_reader_from_dropping(void **)
{
    sync_files(3);
    settle();
    struct side *reader = start_reader(NULL);
    assert_true(space_journal_is_settled(reader->space));

    struct side *writer = &rig.sides[WRITER];
    struct space *unstepped;
    RIG_OK(space_open(&writer->options, &unstepped, &rig.error));
    assert_int_equal(space_drop_journal(reader->space, NULL), DSDN_E_LOCKED);
    space_close(unstepped);

    put_durably(side_start(WRITER), "late", "kept");
    side_stop(writer);
    assert_int_equal(space_drop_journal(reader->space, NULL), DSDN_E_ROLLED_BACK);
    rig_expect(side_start(WRITER)->bucket, "late", "kept");
}

/* A writer that is behind the log only appends. */
static void test_a_journal_that_has_grown_is_not_dropped(void **)
{
    sync_files(3);
    settle();
    struct side *reader = start_reader(NULL);
    assert_true(space_journal_is_settled(reader->space));
    const size_t before = journal_size();
    rig.net->log_away = true;
    put_durably(side_start(WRITER), "late", "kept");
    side_stop(&rig.sides[WRITER]);
    rig.net->log_away = false;
    assert_true(journal_size() > before);
    assert_int_equal(space_drop_journal(reader->space, NULL), DSDN_E_ROLLED_BACK);
    rig_expect(side_start(WRITER)->bucket, "late", "kept");
}

/* ---- both ---- */

static void test_a_reader_sees_every_durable_write(void **)
{
    struct kept_journal *kept = kept_journal_new();
    struct side *writer = &rig.sides[WRITER];
    char model[KEYS][16] = {};
    uint64_t seed = 1 + test_environment("DSDN_ENTROPY");
    unsigned drops = 0;
    sync_files(0);
    rig.net->settle_lag = 8;
    for (unsigned long round = 0; round < 300 * test_scale(); round++) {
        const size_t key = test_random(&seed) % KEYS;
        const uint64_t action = test_random(&seed) % 8;
        if (action < 4) {
            (void)snprintf(model[key], sizeof *model, "%u", (unsigned)round);
            put_durably(writer->space ? writer : side_start(WRITER), (char[]){(char)('a' + key), 0},
                        model[key]);
        }
        if (writer->space && (action == 3 || action == 4)) side_flush(writer);
        if (action >= 3 && action <= 5) side_stop(writer);
        if (action == 6) settle();
        if (action == 7) (void)fake_rollback(rig.net, 1 + (uint32_t)key);

        struct side *reader = start_reader(kept);
        for (size_t i = 0; i < KEYS; i++)
            rig_expect(reader->bucket, (char[]){(char)('a' + i), 0}, *model[i] ? model[i] : NULL);
        if (space_journal_is_settled(reader->space)) drops += !space_drop_journal(reader->space, NULL);
        side_stop(reader);
    }
    assert_true(drops > 0);
    side_flush(writer->space ? writer : side_start(WRITER));
    struct side *other = side_start(OTHER_MACHINE);
    for (size_t i = 0; i < KEYS; i++) rig_expect(other->bucket, (char[]){(char)('a' + i), 0}, model[i]);
    kept_journal_free(kept);
}

int main(void)
{
    const struct CMUnitTest tests[] = {RIG_TEST(test_only_new_records_are_read),
                                       RIG_TEST(test_a_rollback_shows_the_kept_writes_again),
                                       RIG_TEST(test_a_removed_journal_is_forgotten),
                                       RIG_TEST(test_a_settled_journal_is_dropped),
                                       RIG_TEST(test_old_writes_stay_until_their_commit_is_settled),
                                       RIG_TEST(test_writes_that_a_rollback_undid_stay),
                                       RIG_TEST(test_the_journal_stays_if_the_log_lacks_a_pack),
                                       RIG_TEST(test_a_writer_keeps_a_reader_from_dropping),
                                       RIG_TEST(test_a_journal_that_has_grown_is_not_dropped),
                                       RIG_TEST(test_a_reader_sees_every_durable_write)};
    return RIG_RUN_LAYOUTS(tests, 1);
}
