/* link: --wrap=workers_add --wrap=dsdn_primary_prove --wrap=dsdn_store_open --wrap=dsdn_store_read
 * --wrap=dsdn_archive_finish --wrap=dsdn_store_source --wrap=quorum_set_next --wrap=dsdn_archive_append_blob
 * --wrap=dsdn_io_sync_parent */
/* The job that writes the proof of an outage: which batches the file has, and what a failed or killed attempt
 * leaves behind. */
#include "adapters/primary_proof.h"
#include "roles/dsdn.h"
#include "roles/fixture/fixture.h"
#include "products/network/coordinator/coordinator.h"
#include "sinks/audit/quorum_set.h"
#include "tests/support/fail_call.h"
#include "tests/support/scratch.h"

enum { BATCHES = 4 };

static const struct recovery_span span = {.first = 1, .end = 3, .from = 110, .to = 130, .hash = {7}};
static struct coordinator c;
static struct dsdn_buffer buffers[BATCHES];
static struct dsdn_record records[BATCHES];
static struct work_item *job;
static struct path dir, file;
static uint32_t signing_set;

INSTEAD(void, workers_add, (struct workers * w, enum work_kind kind, struct work_item *item))
{
    (void)w, (void)kind;
    job = item;
}

INSTEAD(int, dsdn_primary_prove, (const struct dsdn_primary_span *heights, struct dsdn_archive_writer *archive, uint32_t *set, ERROR))
{
    (void)archive;
    assert_true(heights->from == span.from && heights->to == span.to && dsdn_equal32(heights->to_hash, span.hash));
    assert_true(heights->url == c.seq.options->host.da && heights->token_file == c.seq.options->host.token_file);
    assert_true(heights->timeout_ms == 5 && heights->genesis == &c.seq.genesis);
    *set = signing_set;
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

static bool name_is_durable;

INSTEAD(int, dsdn_io_sync_parent, (const struct dsdn_io *io, const char *path, ERROR))
{
    name_is_durable = access(file.text, F_OK) == 0;
    return __real_dsdn_io_sync_parent(io, path, why);
}

static int set_up(void **state)
{
    static const struct coordinator_options options = {.host = {.da = "url", .token_file = "token"},
                                                       .timeout_ms = 5};
    struct dsdn_source *source;
    (void)state;
    c.seq.options = &options;
    assert_int_equal(dsdn_fixture_source_open(&dsdn_catalogue, DSDN_SOURCE_DIR "/replay-fixtures/v4-delegation", &source, NULL), 0);
    assert_int_equal(dsdn_genesis_decode(&c.seq.genesis, source->genesis.bytes, source->genesis.len, NULL), 0);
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
    dsdn_genesis_free(&c.seq.genesis);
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
    assert_true(name_is_durable);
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

static uint32_t bundles_seen, declarations;
static struct dsdn_bundle declaring;

INSTEAD(int, dsdn_store_source, (struct dsdn_store * store, struct dsdn_source **out, ERROR))
{
    (void)store;
    return dsdn_fixture_source_open(&dsdn_catalogue, DSDN_SOURCE_DIR "/replay-fixtures/v4-delegation", out,
                                    why);
}

/* Every second bundle declares a set. */
INSTEAD(bool, quorum_set_next,
        (struct quorum_set * set, const struct dsdn_genesis *genesis, const struct dsdn_bundle *bundle))
{
    (void)genesis;
    declaring = *bundle;
    return ++bundles_seen % 2 == 0 && ++set->id;
}

INSTEAD(int, dsdn_archive_append_blob,
        (struct dsdn_archive_writer * w, enum dsdn_archive_kind kind, uint64_t key, const uint8_t *bytes,
         size_t len, ERROR))
{
    (void)w;
    assert_true(kind == DSDN_ARCHIVE_DECLARATION && key == ++declarations);
    assert_true(bytes + DSDN_BUNDLE_LEN == declaring.events && len == DSDN_BUNDLE_LEN + declaring.events_len);
    return call_fails("declaration", why);
}

static void declarations_are_kept_up_to_the_set_that_signed(void **state)
{
    (void)state;
    signing_set = UINT32_MAX; /* the log ends before that */
    assert_int_equal(attempt(false), DSDN_OK);
    uint32_t all = declarations;
    assert_int_equal(all, bundles_seen / 2);
    signing_set = 2, declarations = 0;
    assert_int_equal(attempt(false), DSDN_OK);
    assert_in_range(declarations, 2, all - 1);
    declarations = 0;
    fail_named("declaration", DSDN_E_NO_SPACE);
    assert_int_equal(attempt(false), DSDN_E_NO_SPACE);
    signing_set = 0;
    assert_false(unlink(file.text) || mkdir(file.text, 0700));
    assert_int_equal(attempt(false), DSDN_E_IO);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {TEST(the_remains_of_a_killed_attempt_are_replaced),
                                       TEST(a_failed_attempt_leaves_no_file),
                                       TEST(declarations_are_kept_up_to_the_set_that_signed)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
