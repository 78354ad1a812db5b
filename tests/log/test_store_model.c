/* link: --wrap=dsdn_index_open --wrap=dsdn_index_drop --wrap=dsdn_index_cut --wrap=dsdn_index_commit
 * --wrap=dsdn_index_sync --wrap=dsdn_index_last --wrap=dsdn_index_put_position --wrap=dsdn_index_position */
/* The log directory against a plain list of batches: after each step of random runs everything that can be
 * asked of writer, readers, sources and index is as the list says.  And the index, wrong or failing, never
 * changes an answer. */
#include "tests/support/fail_call.h"
#include "tests/support/store_util.h"

enum { SEGMENT = 700, MOST = 200, HEADER = 92, RECORD = 64, TRAILER = 116 };

static unsigned drops, commits;
static bool unsynced;         /* a position was put since the last sync */
static uint32_t most_pending; /* at any put */

FAILS(dsdn_index_open, (const char *a, const uint8_t b[32], bool c, struct dsdn_index **d, ERROR),
      (a, b, c, d, why))
FAILS(dsdn_index_drop, (const char *a, ERROR), ((drops++, a), why))
FAILS(dsdn_index_cut, (struct dsdn_index * a, uint64_t b, ERROR), (a, b, why))
FAILS(dsdn_index_commit, (struct dsdn_index * a, ERROR), ((commits++, a), why))
FAILS(dsdn_index_sync, (struct dsdn_index * a, ERROR), ((unsynced = false, a), why))
FAILS(dsdn_index_last, (struct dsdn_index * a, uint64_t *b, struct dsdn_position *c, ERROR), (a, b, c, why))
FAILS(dsdn_index_position, (struct dsdn_index * a, uint64_t b, struct dsdn_position *c, ERROR),
      (a, b, c, why))

INSTEAD(int, dsdn_index_put_position,
        (struct dsdn_index * index, uint64_t sequence, const struct dsdn_position *position, ERROR))
{
    int rc = call_fails("dsdn_index_put_position", why);
    unsynced = true;
    if (dsdn_index_pending(index) > most_pending) most_pending = dsdn_index_pending(index);
    return rc ? rc : __real_dsdn_index_put_position(index, sequence, position, why);
}

/* Numbers of batches are counted from the log's first one here. */
static struct {
    struct dsdn_store_start start;
    struct dsdn_position at[MOST + 1]; /* at[cnt]: where the next one goes, if it fits */
    uint64_t salt[MOST];
    size_t len[MOST];
    uint64_t cnt, durable, sealed, branch;
} plain;

static struct path dir;
static struct dsdn_store *store;
static struct dsdn_store_report report;
static struct dsdn_source *follower; /* reads along */
static uint64_t followed;
static struct dsdn_buffer buffer;

#define SEQUENCE(i) (plain.start.sequence + (i))

/* Every third has a certificate, and every second is said to be checked. */
static struct dsdn_view certificate_of(uint64_t i)
{
    return (struct dsdn_view){(const uint8_t *)"certificate", i % 3 == 1 ? 1 + i % 11 : 0};
}

static void start(bool no_index)
{
    dsdn_source_close(follower);
    dsdn_store_close(store);
    follower = NULL;
    plain.cnt = plain.durable;
    store = log_open(&dir, true, SEGMENT, no_index, &report);
    assert_true(!report.kept_records && !report.cut_bytes && !report.cut_finished && !report.slot_damaged);
}

static void create(uint64_t first)
{
    memset(&plain, 0, sizeof plain);
    plain.start = (struct dsdn_store_start){.sequence = first, .event = 3 * first, .prev = {9}};
    if (!first) memcpy(plain.start.prev, test_genesis_hash, 32);
    plain.at[0] = (struct dsdn_position){.segment_first = first, .offset = HEADER, .first_event = 3 * first};
    dir = scratch_make();
    must(dsdn_store_create(dir.text, NULL, TEST_GENESIS, test_genesis_hash, first ? &plain.start : NULL,
                           test_error()));
    start(false);
    drops = commits = 0;
}

static void remove_log(void)
{
    dsdn_source_close(follower);
    dsdn_store_close(store);
    dsdn_buffer_free(&buffer);
    follower = NULL;
    store = NULL;
    scratch_remove(&dir);
}

/* len 0: some length. */
static void append(size_t len)
{
    uint64_t i = plain.cnt++;
    struct test_batch batch = batch_make(SEQUENCE(i), plain.salt[i] = plain.branch, plain.len[i] = len);
    struct dsdn_view certificate = certificate_of(i);
    struct dsdn_position *at = &plain.at[i];
    must(dsdn_store_append_certified(store, certificate, batch.bytes, batch.len, SEQUENCE(i), batch.hash,
                                     batch.events, i % 2, test_error()));
    at->len = (uint32_t)(batch.len + (certificate.len ? 4 + certificate.len : 0));
    at->event_count = batch.events;
    memcpy(at->hash, batch.hash, 32);
    if (at->offset > HEADER && at->offset + RECORD + at->len + TRAILER > SEGMENT) {
        at->segment_first = SEQUENCE(i);
        at->offset = HEADER;
        plain.durable = i;
    }
    at[1] = (struct dsdn_position)
    {
        .segment_first = at->segment_first, .offset = at->offset + RECORD
        +at->len, .first_event = at->first_event + at->event_count
    };
    free(batch.bytes);
}

static void sync_log(void)
{
    must(dsdn_store_sync(store, test_error()));
    plain.durable = plain.cnt;
}

static void cut(uint64_t cnt)
{
    bool allowed = cnt >= plain.sealed && cnt <= plain.cnt;
    struct dsdn_record record;
    assert_int_equal(dsdn_store_cut(store, SEQUENCE(cnt), NULL), allowed ? DSDN_OK : DSDN_E_USAGE);
    if (!allowed || cnt == plain.cnt) return;
    plain.cnt = plain.durable = cnt;
    plain.branch++;
    if (!follower) return;
    assert_int_equal(dsdn_source_next(follower, &buffer, &record, NULL), DSDN_E_ROLLED_BACK);
    assert_int_equal(dsdn_source_seek(follower, SEQUENCE(0), NULL), DSDN_E_ROLLED_BACK);
    dsdn_source_close(follower);
    follower = NULL;
}

static void seal(uint64_t cnt)
{
    must(dsdn_store_seal(store, SEQUENCE(cnt), test_error()));
    uint64_t whole = plain.at[cnt].segment_first - SEQUENCE(0);
    if (whole > plain.sealed) plain.sealed = whole;
}

/* ---- what is asked ---- */

static void record_is(const struct dsdn_record *record, uint64_t i)
{
    struct dsdn_view certificate = certificate_of(i);
    must(dsdn_record_check(record, test_error()));
    assert_true(batch_is(record, SEQUENCE(i), plain.salt[i], plain.len[i]));
    assert_int_equal(record->len + (certificate.len ? 4 + certificate.len : 0), plain.at[i].len);
    assert_int_equal(record->certificate.len, certificate.len);
    if (certificate.len) assert_memory_equal(record->certificate.bytes, certificate.bytes, certificate.len);
    assert_int_equal(record->flags, i % 2);
    assert_int_equal(record->offset, plain.at[i].offset);
}

static uint64_t bytes_of(uint64_t cnt)
{
    uint64_t bytes = 0;
    while (cnt--) bytes += RECORD
    +plain.at[cnt].len;
    return bytes;
}

static void info_is(const struct dsdn_store *of, uint64_t cnt)
{
    struct dsdn_store_info is, should = {.first_sequence = SEQUENCE(0),
                                         .first_event = plain.start.event,
                                         .next_sequence = SEQUENCE(cnt),
                                         .next_event = plain.at[cnt].first_event,
                                         .durable_next = SEQUENCE(plain.durable),
                                         .sealed_next = SEQUENCE(plain.sealed),
                                         .bytes = bytes_of(cnt)};
    memcpy(should.genesis, test_genesis_hash, 32);
    memcpy(should.head, cnt ? plain.at[cnt - 1].hash : plain.start.prev, 32);
    for (uint64_t i = 0; i <= cnt; i++) should.segments += plain.at[i].offset == HEADER;
    dsdn_store_info(of, &is);
    assert_memory_equal(&is, &should, sizeof is);
}

/* i may lie before the first batch, or behind the last. */
static void batch_is_found(struct dsdn_store *in, uint64_t i)
{
    struct dsdn_position position;
    struct dsdn_record record;
    int rc = i < plain.durable ? DSDN_OK : DSDN_E_NOT_FOUND;
    assert_int_equal(dsdn_store_position(in, SEQUENCE(i), &position, NULL), rc);
    assert_int_equal(dsdn_store_read(in, SEQUENCE(i), &buffer, &record, NULL), rc);
    if (rc) return;
    assert_memory_equal(&position, &plain.at[i], sizeof position);
    record_is(&record, i);
}

static void is_sought(struct dsdn_source *source, uint64_t i)
{
    struct dsdn_record record;
    assert_int_equal(dsdn_source_seek(source, SEQUENCE(i), NULL), i <= plain.durable ? 0 : DSDN_E_NOT_FOUND);
    if (i > plain.durable) return;
    assert_int_equal(dsdn_source_next(source, &buffer, &record, NULL), i < plain.durable ? 0 : DSDN_E_AGAIN);
    if (i < plain.durable) record_is(&record, i);
}

static void follow(void)
{
    struct dsdn_record record;
    if (!follower) {
        must(dsdn_store_source(store, &follower, test_error()));
        followed = 0;
        assert_true(follower->first == SEQUENCE(0) && follower->count == plain.durable);
        assert_int_equal(follower->events, plain.at[plain.durable].first_event - plain.start.event);
        assert_int_equal(follower->bytes, bytes_of(plain.durable));
    }
    for (; followed < plain.durable; followed++) {
        must(dsdn_source_next(follower, &buffer, &record, test_error()));
        record_is(&record, followed);
    }
    assert_int_equal(dsdn_source_next(follower, &buffer, &record, NULL), DSDN_E_AGAIN);
}

/* The index has the durable batches and none that was rolled back: not by a repair on the way. */
static void index_is_right(void)
{
    struct dsdn_position position;
    uint64_t sequence;
    assert_non_null(dsdn_store_index(store));
    for (uint64_t i = 0; i < plain.cnt; i++) {
        must(dsdn_index_position(dsdn_store_index(store), SEQUENCE(i), &position, test_error()));
        assert_memory_equal(&position, &plain.at[i], sizeof position);
        int rc = dsdn_store_find(store, position.hash, &sequence, NULL);
        assert_int_equal(rc, i < plain.durable ? DSDN_OK : DSDN_E_NOT_FOUND);
        if (!rc) assert_int_equal(sequence, SEQUENCE(i));
    }
    assert_int_equal(dsdn_index_position(dsdn_store_index(store), SEQUENCE(plain.cnt), &position, NULL),
                     DSDN_E_NOT_FOUND);
}

static void at_random(void **state)
{
#define BELOW(n) (test_random(&seed) % (n))
    (void)state;
    for (uint64_t run = 0; run < 8; run += test_stride()) {
        uint64_t seed = 0x5eed + run * 0x9e3779b97f4a7c15, verified;
        bool indexed = run % 4 != 3;
        create(run % 2 * 1000);
        start(!indexed);
        for (int step = 0; step < 120; step++) {
            uint64_t way = BELOW(16), room = SEGMENT - TRAILER - RECORD
            -plain.at[plain.cnt].offset;
            if (way < 6) append(BELOW(20) ? 0 : SEGMENT);
            if (way == 6) append(room > 16 && room < SEGMENT ? room - BELOW(2) * 5 + BELOW(2) : 0);
            if (way == 7 || way == 8) sync_log();
            if (way == 9) cut(plain.cnt + 1 - BELOW(9));
            if (way == 10) seal(BELOW(plain.cnt + 1));
            if (way == 11) start(!indexed);
            if (way == 12 && indexed) { /* the index falls behind */
                sync_log();
                start(true);
                for (int i = 0; i < 3; i++) append(0);
                sync_log();
                start(false);
                assert_int_equal(report.index_added, 3);
            }
            if (way == 13) {
                struct dsdn_store *reader = log_open(&dir, false, 0, true, NULL);
                info_is(reader, plain.durable);
                batch_is_found(reader, BELOW(plain.cnt + 2) - 1);
                must(dsdn_store_verify(step % 2 ? reader : store, &verified, test_error()));
                assert_int_equal(verified, plain.durable);
                assert_int_equal(dsdn_store_cut(reader, SEQUENCE(plain.durable), NULL), DSDN_E_USAGE);
                assert_int_equal(dsdn_store_rebuild_index(reader, NULL), DSDN_E_USAGE);
                assert_int_equal(dsdn_store_find(reader, plain.at[0].hash, &verified, NULL),
                                 DSDN_E_NOT_FOUND);
                dsdn_store_close(reader);
            }
            if (way == 14 && follower) {
                is_sought(follower, UINT64_MAX);
                is_sought(follower, BELOW(plain.cnt + 3) - 1);
                is_sought(follower, followed = plain.durable);
            }
            info_is(store, plain.cnt);
            if (indexed) index_is_right();
            batch_is_found(store, BELOW(plain.cnt + 2) - 1);
            batch_is_found(store, UINT64_MAX);
            follow();
            assert_true(!drops && !report.index_rebuilt && indexed == (dsdn_store_index(store) != NULL));
        }
        assert_int_equal(dsdn_store_rebuild_index(store, NULL), indexed ? DSDN_OK : DSDN_E_USAGE);
        remove_log();
    }
}

/* ---- an index that is wrong, or fails ---- */

static void six(void)
{
    create(1000);
    for (int i = 0; i < 6; i++) append(80); /* three in a segment */
    sync_log();
}

/* Whatever a row says that the record does not, it is not believed: a writer makes the index anew, durably, a
 * reader does without it. */
static void wrong_rows(void **state)
{
    static const struct {
        size_t offset;
        int32_t by;
    } rows[] = {{0, 1},  {0, -1}, {8, 1},   {8, -200}, {8, 1000}, {8, -(RECORD + 80)},
                {16, 1}, {24, 1}, {24, -1}, {28, 1},   {28, -1},  {32, 1}};
    (void)state;
    for (size_t i = 0; i < 3 * sizeof rows / sizeof *rows; i++) {
        enum { WRITER, READER, OPENING } who = i % 3;
        struct dsdn_source *source;
        six();
        uint64_t wrong = who == OPENING ? 5 : 4;
        struct dsdn_position position = plain.at[wrong];
        uint8_t *field = (uint8_t *)&position + rows[i / 3].offset;
        dsdn_store32(field, dsdn_load32(field) + (uint32_t)rows[i / 3].by);
        must(dsdn_index_put_position(dsdn_store_index(store), SEQUENCE(wrong), &position, test_error()));
        if (who == OPENING) start(false);
        if (who == READER) {
            dsdn_store_close(store);
            store = log_open(&dir, false, 0, false, NULL);
        }
        assert_int_equal(report.index_rebuilt, who == OPENING);
        must(dsdn_store_source(store, &source, test_error()));
        is_sought(source, wrong);
        dsdn_source_close(source);
        batch_is_found(store, wrong);
        if (drops != (who != READER) || (drops && unsynced))
            fail_msg("row %zu, %d: made anew %u times", i / 3, who, drops);
        if (who == READER)
            assert_null(dsdn_store_index(store));
        else
            index_is_right();
        remove_log();
    }
}

static void wrong_hash(void **state)
{
    uint64_t sequence;
    (void)state;
    six();
    struct dsdn_position position = plain.at[4];
    position.hash[31] ^= 1;
    must(dsdn_index_put_position(dsdn_store_index(store), SEQUENCE(4), &position, test_error()));
    must(dsdn_index_put_position(dsdn_store_index(store), SEQUENCE(4), &plain.at[4], test_error()));
    assert_int_equal(dsdn_store_find(store, position.hash, &sequence, NULL), DSDN_E_AGAIN);
    assert_int_equal(dsdn_store_find(store, position.hash, &sequence, NULL), DSDN_E_NOT_FOUND);
    index_is_right();
    /* Rows of batches that the log has lost go at the next opening, and no others. */
    start(true);
    cut(4);
    start(false);
    index_is_right();
    assert_false(report.index_rebuilt);
    remove_log();
}

/* Whichever call of the index fails: the log works, whoever has an index has a right one, and the next
 * opening has one.  What the system refused is no reason to throw it away. */
static void index_fails(void **state)
{
    static const int codes[] = {DSDN_E_CHECKSUM, DSDN_E_NO_MEMORY, DSDN_E_NO_SPACE};
    (void)state;
    for (size_t code = 0; code < sizeof codes / sizeof *codes; code++)
        for (unsigned at = 1, failed = 1; failed; at++) {
            six();
            start(true);
            append(80);
            sync_log();
            fail_call(at, codes[code]);
            start(false);
            assert_int_equal(report.index_reason[0] != 0, failing.failed);
            if (failing.failed) assert_true(code ? !dsdn_store_index(store) : report.index_rebuilt);
            append(80);
            cut(5);
            append(80);
            sync_log();
            batch_is_found(store, 5);
            assert_true(!code || !drops);
            if (!failing.failed) {
                int rc = dsdn_store_rebuild_index(store, NULL);
                assert_int_equal(rc, failing.failed ? codes[code] : DSDN_OK);
                assert_int_equal(!dsdn_store_index(store), failing.failed);
            }
            failed = call_failed();
            if (dsdn_store_index(store)) index_is_right();
            start(false);
            index_is_right();
            remove_log();
        }
}

/* Positions are committed by the thousand, and when the log is closed; never those of batches that are lost.
 */
static void when_it_commits(void **state)
{
    enum { EVERY = 2048 /* each is two rows */ };
    (void)state;
    create(0);
    dsdn_store_close(store);
    store = log_open(&dir, true, 0, false, NULL);
    commits = 0;
    log_fill(store, 0, EVERY - 1, 0, 1);
    assert_int_equal(commits, 0);
    log_fill(store, EVERY - 1, EVERY, 0, 1);
    assert_int_equal(commits, 1);
    log_fill(store, EVERY, EVERY + 1, 0, 1);
    must(batch_append(store, EVERY + 1, 0, 1, test_error()));
    dsdn_store_close(store);
    assert_int_equal(commits, 1);
    store = log_open(&dir, true, 0, false, &report);
    assert_true(report.index_added == 1 && !dsdn_index_pending(dsdn_store_index(store)));
    most_pending = 0;
    must(dsdn_store_rebuild_index(store, test_error()));
    assert_int_equal(most_pending, 2 * (EVERY - 1));
    remove_log();
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(at_random), cmocka_unit_test(wrong_rows),
                                       cmocka_unit_test(wrong_hash), cmocka_unit_test(index_fails),
                                       cmocka_unit_test(when_it_commits)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
