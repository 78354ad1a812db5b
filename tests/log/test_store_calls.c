/* Each step of the log directory: its writes and syncs in their order, and what becomes of handle and log
 * when any one call is refused. */
#include "tests/support/io_calls.h"
#include "tests/support/store_util.h"

#include "log/store/segments.h"

enum { BATCH = 48, SEGMENT = 600 /* three batches */, RECORD = 64 + BATCH, LONG = 600000 };

#define S0       "000000000000.seg"
#define S3       "000000000003.seg"
#define S6       "000000000006.seg"
#define WRITE(f) "write " f ", sync " f
#define RECORDED WRITE("durable")
#define OPENED   "lock lock, " RECORDED ", names ., "
#define KEPT(f)  "cut " f ", " WRITE(f)
#define NEW(f)   "make " f ", " WRITE(f) ", names segments"
#define WHOLE(f) "make " f ".tmp, " WRITE(f ".tmp") ", rename " f ".tmp, names ."

static struct dsdn_store_options options = {.io = &calls_io, .write = true, .no_index = true};
static struct dsdn_store *store;
static struct dsdn_store_report report;
static size_t batch_len;

static struct dsdn_store_info info_of(void)
{
    struct dsdn_store_info info;
    dsdn_store_info(store, &info);
    return info;
}

static int create(struct dsdn_error *error)
{
    return dsdn_store_create(calls.dir.text, &options, TEST_GENESIS, test_genesis_hash, NULL, error);
}

static int open_it(struct dsdn_error *error)
{
    return dsdn_store_open(calls.dir.text, &options, &store, &report, error);
}

static void close_it(void)
{
    dsdn_store_close(store);
    store = NULL;
}

/* An open log with so many batches that are durable, and so many altogether. */
static void log_of(uint64_t durable, uint64_t all, size_t len)
{
    batch_len = len;
    options.segment_bytes = len == BATCH ? SEGMENT : 0;
    must(create(test_error()));
    must(open_it(test_error()));
    log_fill(store, 0, durable, 0, len);
    for (uint64_t i = durable; i < all; i++) must(batch_append(store, i, 0, len, test_error()));
}

/* How many batches a writer finds; readers find the same ones. */
static uint64_t found_again(void)
{
    uint64_t verified, read;
    close_it();
    must(open_it(test_error()));
    must(dsdn_store_verify(store, &verified, test_error()));
    assert_int_equal(verified, info_of().next_sequence);
    close_it();
    must(log_check(&calls.dir, 0, UINT64_MAX, batch_len, &read, test_error()));
    assert_int_equal(read, verified);
    return read;
}

/* ---- making ---- */

static void created(const struct calls_step *step, int rc)
{
    (void)step;
    bool there = strstr(calls.done, "rename durable.tmp, ") != NULL;
    assert_int_equal(open_it(NULL), there ? DSDN_OK : DSDN_E_NOT_FOUND);
    assert_true(there || rc);
    close_it();
    assert_int_equal(create(NULL), there ? DSDN_E_EXISTS : DSDN_OK);
    assert_int_equal(found_again(), 0);
}

static void making(void **state)
{
    (void)state;
    calls_sweep(
        &(struct calls_step){.name = "create",
                             .act = create,
                             .done = "folder ., lock lock, folder segments, folder checkpoints, " WHOLE(
                                 "genesis.bin") ", " NEW(S0) ", names ., " WHOLE("durable") ", names ..",
                             .after = created});
}

/* ---- writing ---- */

static void one_buffered(void)
{
    log_of(1, 2, BATCH);
}

static void tail_full(void)
{
    log_of(2, 3, BATCH);
}

static void tail_of_another(void)
{
    log_of(3, 3, BATCH);
    close_it();
    must(open_it(test_error()));
}

static void buffer_full(void)
{
    log_of(0, 1, LONG);
}

static void five(void)
{
    log_of(5, 5, BATCH);
}

static void five_and_one(void)
{
    log_of(5, 6, BATCH);
}

static int sync_it(struct dsdn_error *error)
{
    return dsdn_store_sync(store, error);
}

static int append(struct dsdn_error *error)
{
    return batch_append(store, info_of().next_sequence, 0, batch_len, error);
}

static int cut_to_2(struct dsdn_error *error)
{
    return dsdn_store_cut(store, 2, error);
}

static int cut_to_3(struct dsdn_error *error)
{
    return dsdn_store_cut(store, 3, error);
}

static int cut_to_5(struct dsdn_error *error)
{
    return dsdn_store_cut(store, 5, error);
}

static int seal(struct dsdn_error *error)
{
    return dsdn_store_seal(store, 3, error);
}

static void sealed(void)
{
    five();
    must(seal(test_error()));
}

enum { LEAST, END, HARMLESS }; /* batches, whatever fails; after the step; calls that may fail, as bits */

/* What failed before anything happened may be repeated.  Else the handle is shut, and touches nothing. */
static void written(const struct calls_step *step, int rc)
{
    bool repeat = !rc || (step->numbers[HARMLESS] >> (calls.cnt - 1) & 1);
    calls_begin(0);
    if (repeat) {
        if (rc) must(step->act(test_error()));
        must(sync_it(test_error()));
        assert_int_equal(info_of().durable_next, step->numbers[END]);
        assert_int_equal(found_again(), step->numbers[END]);
        return;
    }
    int (*const writes[])(struct dsdn_error *) = {sync_it, append, cut_to_3, seal};
    for (size_t i = 0; i < sizeof writes / sizeof *writes; i++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        assert_int_equal(writes[i](&error), rc);
        assert_int_equal(error.code, rc);
    }
    assert_int_equal(calls.cnt, 0);
    assert_true(found_again() >= step->numbers[LEAST]);
}

static void writing(void **state)
{
    /* clang-format off */
    static const struct calls_step steps[] = {
        {"sync", one_buffered, sync_it, WRITE(S0) ", " RECORDED, written, {1, 2, 1}},
        {"nothing to sync", five, sync_it, "", written, {5, 5, 0}},
        {"append", one_buffered, append, "", written, {1, 3, 0}},
        {"append to a full buffer", buffer_full, append, "write " S0, written, {0, 2, 1}},
        {"next segment", tail_full, append, WRITE(S0) ", " NEW(S3) ", " RECORDED, written, {2, 4, 1}},
        {"next segment, after a restart", tail_of_another, append, WRITE(S0) ", " NEW(S3) ", " RECORDED,
         written, {3, 4, 0}},
        {"cut nothing", five, cut_to_5, "", written, {5, 5, 0}},
        {"cut the whole tail", five, cut_to_3,
         RECORDED ", names segments, cut " S3 ", sync " S3 ", " RECORDED, written, {3, 3, 0x3}},
        {"cut into a closed segment", five, cut_to_2,
         RECORDED ", remove " S3 ", names segments, cut " S0 ", sync " S0 ", " RECORDED, written, {2, 2, 0xf}},
        {"cut what is buffered", five_and_one, cut_to_5,
         WRITE(S3) ", " RECORDED ", " RECORDED ", names segments, cut " S3 ", sync " S3 ", " RECORDED,
         written, {5, 5, 0xf1}},
        {"seal again", sealed, seal, "", written, {5, 5, 0}},
        {"seal", five_and_one, seal, RECORDED, written, {5, 6, 0}},
    };
    /* clang-format on */
    (void)state;
    CALLS_SWEEP(steps);
}

/* ---- opening ---- */

/* A writer went on from one batch to `all`, and died before the durable record said so. */
static void died_at(uint64_t all)
{
    struct path durable = sub(&calls.dir, "durable");
    size_t len;
    log_of(1, 1, BATCH);
    uint8_t *old = slurp(durable.text, &len);
    log_fill(store, 1, all, 0, BATCH);
    close_it();
    spew(durable.text, old, len);
    free(old);
}

static void shorten(const char *name, off_t len)
{
    assert_int_equal(truncate(sub(&calls.dir, name).text, len), 0);
}

static void in_good_order(void)
{
    five();
    close_it();
}

static void torn(void)
{
    died_at(3);
    shorten("segments/" S0, 92 + 2 * RECORD + 70);
}

static void closed_and_empty(void)
{
    died_at(4);
    shorten("segments/" S3, 92);
}

static void closed_and_torn(void)
{
    died_at(4);
    shorten("segments/" S3, 91);
}

static void closed_alone(void)
{
    died_at(4);
    assert_int_equal(unlink(sub(&calls.dir, "segments/" S3).text), 0);
}

static void closed_twice(void)
{
    died_at(7);
}

/* Nothing but the trailer is beyond the durable length. */
static void closed_late(void)
{
    log_of(3, 3, BATCH);
    calls.fail_on = "write durable";
    assert_int_equal(append(NULL), DSDN_E_IO);
    close_it();
}

static void half_cut(void)
{
    five();
    calls.fail_on = "remove " S3;
    assert_int_equal(cut_to_2(NULL), DSDN_E_IO);
    close_it();
}

enum { BATCHES, RECORDS_KEPT, BYTES_CUT };

static void opened(const struct calls_step *step, int rc)
{
    assert_int_equal(store == NULL, rc != 0);
    if (!rc) {
        struct dsdn_store_info info = info_of();
        assert_int_equal(report.kept_records, step->numbers[RECORDS_KEPT]);
        assert_int_equal(report.cut_bytes, step->numbers[BYTES_CUT]);
        assert_int_equal(report.cut_file[0] != 0, report.cut_bytes != 0);
        assert_int_equal(report.cut_finished, step->before == half_cut);
        assert_int_equal(info.durable_next, step->numbers[BATCHES]);
        assert_int_equal(info.bytes, step->numbers[BATCHES] * RECORD);
        uint64_t verified; /* by what this handle has made of the segments */
        log_fill(store, info.durable_next, info.durable_next + 4, 0, BATCH);
        must(dsdn_store_verify(store, &verified, test_error()));
        assert_int_equal(verified, info.durable_next + 4);
    }
    assert_int_equal(found_again(), step->numbers[BATCHES] + (rc ? 0 : 4));
    assert_true(rc || (!report.kept_records && !report.cut_bytes && !report.cut_finished));
}

/* What is kept may be in the system's cache alone, which may take it for written: it is written once more. */
static void opening(void **state)
{
    /* clang-format off */
    static const struct calls_step steps[] = {
        {"in good order", in_good_order, open_it, OPENED "cut " S3 ", sync " S3, opened, {5, 0, 0}},
        {"torn", torn, open_it, OPENED KEPT(S0) ", " RECORDED, opened, {2, 1, 70}},
        {"closed, the next one empty", closed_and_empty, open_it,
         OPENED KEPT(S0) ", " KEPT(S3) ", names segments, " RECORDED, opened, {3, 2, 0}},
        {"closed, no record kept", closed_late, open_it,
         OPENED KEPT(S0) ", " KEPT(S3) ", names segments, " RECORDED, opened, {3, 0, 0}},
        {"closed, the next one torn", closed_and_torn, open_it,
         OPENED KEPT(S0) ", " NEW(S3) ", names segments, " RECORDED, opened, {3, 2, 91}},
        {"closed, no next one", closed_alone, open_it,
         OPENED KEPT(S0) ", " NEW(S3) ", names segments, " RECORDED, opened, {3, 2, 0}},
        {"closed twice", closed_twice, open_it,
         OPENED KEPT(S0) ", " KEPT(S3) ", " KEPT(S6) ", names segments, " RECORDED, opened, {7, 6, 0}},
        {"half a rollback", half_cut, open_it,
         OPENED "remove " S3 ", names segments, cut " S0 ", sync " S0 ", " RECORDED, opened, {2, 0, 0}},
    };
    /* clang-format on */
    (void)state;
    CALLS_SWEEP(steps);
}

/* ---- reading ---- */

static int read_4(struct dsdn_error *error)
{
    struct dsdn_buffer buffer = {0};
    struct dsdn_record record;
    int rc = dsdn_store_read(store, 4, &buffer, &record, error);
    assert_true(rc || batch_is(&record, 4, 0, BATCH));
    dsdn_buffer_free(&buffer);
    return rc;
}

static int verify(struct dsdn_error *error)
{
    uint64_t verified;
    int rc = dsdn_store_verify(store, &verified, error);
    assert_true(rc || verified == 5);
    return rc;
}

static int open_to_read(struct dsdn_error *error)
{
    struct dsdn_store *reader;
    int rc = dsdn_store_open(calls.dir.text, &(struct dsdn_store_options){.io = &calls_io, .no_index = true},
                             &reader, NULL, error);
    dsdn_store_close(reader);
    return rc;
}

static void was_read(const struct calls_step *step, int rc)
{
    (void)rc;
    must(step->act(test_error()));
    close_it();
}

/* A source is where it was after a call that failed, whichever it was: none is left out, none comes twice. */
static void source_goes_on(uint64_t from)
{
    for (unsigned at = 1, all = 1; at <= all; at++) {
        struct dsdn_source *source = NULL;
        uint64_t next = from;
        unsigned errors = 0;
        calls.dir = scratch_make();
        calls_begin(0);
        five();
        calls_begin(at);
        while (dsdn_store_source(store, &source, NULL)) assert_true(!source && ++errors < 2);
        while (from && dsdn_source_seek(source, from, NULL)) assert_true(++errors < 2);
        for (uint64_t end = 5; end <= 10; end += 5) {
            while (source_check(source, next, 0, UINT64_MAX, BATCH, &next, NULL)) assert_true(++errors < 2);
            assert_int_equal(next, end);
            all = calls.cnt;
            calls.fail_at = 0;
            log_fill(store, end, end + 5, 0, BATCH);
            calls.cnt = all;
            calls.fail_at = at;
        }
        assert_int_equal(errors, calls.refused[0] != 0);
        dsdn_source_close(source);
        close_it();
        assert_int_equal(calls.open, 0);
        scratch_remove(&calls.dir);
    }
}

static struct dsdn_segments seen; /* by a reader, when there were two batches */

static void grown(void)
{
    log_of(2, 2, BATCH);
    must(dsdn_segments_open(&seen, &calls_io, calls.dir.text, false, test_error()));
    log_fill(store, 2, 7, 0, BATCH);
}

/* A reader knows the log as it was, or as it is. */
static int refresh(struct dsdn_error *error)
{
    bool changed, cut, knew = seen.cnt == 3;
    int rc = dsdn_segments_refresh(&seen, &changed, &cut, error);
    assert_true(!cut && changed == (!rc && !knew) && seen.cnt == (rc ? 1 : 3));
    assert_true(seen.durable.next_sequence == (rc ? 2 : 7) && seen.list[0].next_sequence == (rc ? 2 : 3));
    return rc;
}

static void refreshed(const struct calls_step *step, int rc)
{
    was_read(step, rc);
    dsdn_segments_close(&seen);
}

/* The writer rolls back while a reader opens the log, and takes away the segment that the reader comes to. */
static int open_under_a_cut(void *self, const char *path, int flags, mode_t mode)
{
    if (strstr(path, S3)) must(cut_to_2(test_error()));
    return calls_open(self, path, flags, mode);
}

static void rolled_back_meanwhile(void **state)
{
    struct dsdn_io io = calls_io;
    (void)state;
    io.open = open_under_a_cut;
    calls.dir = scratch_make();
    calls_begin(0);
    log_of(7, 7, BATCH);
    must(dsdn_segments_open(&seen, &io, calls.dir.text, false, test_error()));
    assert_true(seen.cnt == 1 && seen.list[0].next_sequence == 2);
    dsdn_segments_close(&seen);
    close_it();
    scratch_remove(&calls.dir);
}

static void reading(void **state)
{
    static const struct calls_step steps[] = {{"read", five, read_4, "", was_read, {0}},
                                              {"refresh", grown, refresh, "", refreshed, {0}},
                                              {"verify", five, verify, "", was_read, {0}},
                                              {"open to read", five, open_to_read, "", was_read, {0}}};
    (void)state;
    CALLS_SWEEP(steps);
    source_goes_on(0);
    source_goes_on(1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(making), cmocka_unit_test(writing),
                                       cmocka_unit_test(opening), cmocka_unit_test(reading),
                                       cmocka_unit_test(rolled_back_meanwhile)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
