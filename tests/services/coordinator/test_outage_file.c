/* link: --wrap=workers_add --wrap=dsdn_primary_prove --wrap=dsdn_store_open --wrap=dsdn_store_read --wrap=dsdn_archive_finish */
/* The job that writes the proof of an outage: which batches the file has, and what a failed or killed attempt leaves behind. */
#include "adapters/primary_proof.h"
#include "roles/dsdn.h"
#include "roles/fixture/fixture.h"
#include "services/coordinator/coordinator.h"
#include "tests/support/fail_call.h"
#include "tests/support/scratch.h"

enum { BATCHES = 4 };

static const struct recovery_span span = {.first = 1, .end = 3, .from = 110, .to = 130, .hash = {7}};
static struct coordinator c;
static struct dsdn_buffer buffers[BATCHES];
static struct dsdn_record records[BATCHES];
static struct work_item *job;
static struct path dir, file;

INSTEAD(void, workers_add, (struct workers * w, enum work_kind kind, struct work_item *item))
{
    (void)w, (void)kind;
    job = item;
}

INSTEAD(int, dsdn_primary_prove, (const struct dsdn_primary_span *heights, struct dsdn_archive_writer *archive, uint32_t *set, ERROR))
{
    (void)archive;
    assert_true(heights->from == span.from && heights->to == span.to && dsdn_equal32(heights->to_hash, span.hash));
    *set = 0;
    return atomic_load(heights->stop) ? DSDN_E_INTERRUPTED : call_fails("prove", why);
}

INSTEAD(int, dsdn_store_open,
        (const char *path, const struct dsdn_store_options *options, struct dsdn_store **out, struct dsdn_store_report *report, ERROR))
{
    (void)path, (void)options, (void)report;
    *out = NULL;
    return call_fails("open", why);
}

INSTEAD(int, dsdn_store_read, (struct dsdn_store * s, uint64_t sequence, struct dsdn_buffer *buffer, struct dsdn_record *record, ERROR))
{
    (void)s, (void)buffer;
    assert_true(sequence < BATCHES);
    *record = records[sequence];
    return call_fails("read", why);
}

FAILS(dsdn_archive_finish, (struct dsdn_archive_writer * w, struct dsdn_archive_info *info, ERROR), (w, info, why))

static int set_up(void **state)
{
    static const struct coordinator_options options;
    struct dsdn_source *source;
    (void)state;
    c.options = &options;
    assert_int_equal(dsdn_fixture_source_open(&dsdn_catalogue, DSDN_SOURCE_DIR "/replay-fixtures/v4-delegation", &source, NULL), 0);
    assert_int_equal(dsdn_genesis_decode(&c.genesis, source->genesis.bytes, source->genesis.len, NULL), 0);
    for (int i = 0; i < BATCHES; i++) assert_int_equal(dsdn_source_next(source, &buffers[i], &records[i], NULL), 0);
    *state = source;
    dir = scratch_make();
    file = sub(&dir, "outage.dsdn");
    return 0;
}

static int tear_down(void **state)
{
    for (int i = 0; i < BATCHES; i++) dsdn_buffer_free(&buffers[i]);
    dsdn_source_close(*state);
    dsdn_genesis_free(&c.genesis);
    scratch_remove(&dir);
    return 0;
}

static int attempt(bool cancelled)
{
    struct recovery_work *work;
    struct dsdn_error why = DSDN_ERROR_INIT;
    assert_int_equal(recovery_begin(&c, &span, file.text, &work, NULL), 0);
    if (cancelled) recovery_cancel(work);
    job->run(job);
    assert_false(recovery_done(work, &why));
    job->done(job);
    assert_true(recovery_done(work, &why));
    recovery_end(work);
    return why.code;
}

static void expect_only_the_proof(void)
{
    struct dsdn_source *archive;
    assert_int_equal(scratch_count(dir.text), 1);
    assert_int_equal(dsdn_archive_open(&dsdn_io_system, file.text, 0, &archive, NULL), 0);
    assert_int_equal(dsdn_archive_info(archive)->first, span.first);
    assert_int_equal(dsdn_archive_info(archive)->batches, span.end - span.first);
    dsdn_source_close(archive);
}

static void the_remains_of_a_killed_attempt_are_replaced(void **state)
{
    (void)state;
    spew(sub(&dir, "outage.dsdn.partial").text, (const uint8_t *)"torn", 4);
    assert_int_equal(attempt(false), DSDN_OK);
    expect_only_the_proof();
}

static void a_failed_attempt_leaves_no_file(void **state)
{
    (void)state;
    assert_int_equal(attempt(true), DSDN_E_INTERRUPTED);
    for (unsigned call = 1;; call++) {
        assert_int_equal(scratch_count(dir.text), 0);
        fail_call(call, DSDN_E_IO);
        int rc = attempt(false);
        if (!call_failed()) break;
        assert_int_equal(rc, DSDN_E_IO);
    }
    expect_only_the_proof();
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {TEST(the_remains_of_a_killed_attempt_are_replaced), TEST(a_failed_attempt_leaves_no_file)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
