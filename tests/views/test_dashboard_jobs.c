/* link: --wrap=workers_add --wrap=clock_ticks --wrap=setpriority */
/* The jobs of the dashboard's reader, which the test runs itself: what waits for the log, and what a failure
 * ends. */
#include "tests/support/view_rig.h"

#include "net/clock.h"
#include "roles/fixture/fixture.h"
#include "tests/support/fail_call.h"
#include "tests/support/scratch.h"
#include "views/dashboard/reader.h"

#include <sys/resource.h>

static struct reader reader;
static struct question question;
static struct path scratch;
static struct world {
    uint64_t now_ms, batch_ms; /* reading a batch takes batch_ms */
    int open_fails, read_fails, seek_fails;
    bool at_end;
    unsigned opens;
    struct work_item *job;
    const struct dsdn_source_ops *real;
    struct dsdn_source_ops ops;
} world;

INSTEAD(uint64_t, clock_ticks, (void))
{
    return world.now_ms;
}

INSTEAD(int, setpriority, (__priority_which_t which, id_t who, int priority))
{
    assert_true(which == PRIO_PROCESS && who && priority > 0);
    return 0;
}

INSTEAD(void, workers_add, (struct workers * w, enum work_kind kind, struct work_item *item))
{
    assert_true(w && kind == WORK_USER && !world.job);
    world.job = item;
}

/* A read that fails has moved the source. */
static int read_next(struct dsdn_source *s, struct dsdn_buffer *buffer, struct dsdn_record *record, ERROR)
{
    int rc = world.real->next(s, buffer, record, why);
    world.now_ms += world.batch_ms;
    return world.read_fails ? dsdn_fail(why, world.read_fails, "unreadable") : rc;
}

/* Unlike a fixture, a log directory has a position at its end. */
static int seek(struct dsdn_source *s, uint64_t sequence, ERROR)
{
    if (world.seek_fails) return dsdn_fail(why, world.seek_fails, "trimmed");
    return world.at_end ? DSDN_OK : world.real->seek(s, sequence, why);
}

static int open_log(void *self, struct dsdn_engine **engine, struct dsdn_source **source, ERROR)
{
    (void)self;
    world.opens++;
    if (world.open_fails) return dsdn_fail(why, world.open_fails, "no log");
    succeeds(dsdn_fixture_source_open(&dsdn_catalogue, DSDN_SOURCE_DIR "/replay-fixtures/paid-work", source,
                                      NULL));
    world.real = (*source)->ops;
    world.ops = (struct dsdn_source_ops){read_next, seek, world.real->close};
    (*source)->ops = &world.ops;
    succeeds(dsdn_engine_new(&dsdn_catalogue, NULL, engine, NULL));
    return dsdn_engine_genesis(*engine, (*source)->genesis.bytes, (*source)->genesis.len, why);
}

static void close_log(void *self)
{
    (void)self;
    dsdn_engine_free(reader.engine);
    dsdn_source_close(reader.source);
}

static uint64_t settled(void *self)
{
    (void)self;
    return 7;
}

static void wake(void *self)
{
    (void)self;
}

static int begin(void **state)
{
    (void)state;
    world = (struct world){.now_ms = 5000};
    scratch = scratch_make();
    reader_init(&reader, &(struct dashboard_log){open_log, close_log, settled, NULL, scratch.text, NULL},
                wake, NULL);
    return 0;
}

static int end(void **state)
{
    struct question *left;
    (void)state;
    reader_close(&reader, &left);
    dsdn_text_free(&question.text);
    scratch_remove(&scratch);
    return 0;
}

static bool run_job(void)
{
    struct work_item *job = world.job;
    assert_non_null(job);
    world.job = NULL;
    job->run(job);
    job->done(job);
    return reader_poll(&reader) == &question;
}

/* Returns the answer, or the message of the error.  The explorer is asked for batch 14. */
static const char *ask(enum question_kind kind, uint64_t at)
{
    dsdn_text_free(&question.text);
    question = (struct question){.kind = kind, .at = at};
    dsdn_text_init(&question.text, 1 << 20, 0);
    succeeds(explorer_parse(&question.explorer, "batch", "14", NULL, NULL));
    succeeds(reader_ask(&reader, &question, NULL));
    while (!run_job()) {
    }
    return question.error.code ? question.error.message : question.text.bytes;
}

static void a_request_waits_a_second_or_for_its_batch(void **state)
{
    (void)state;
    world.batch_ms = 500;
    reader_follow(&reader);
    assert_false(reader_poll(&reader) || world.job);
    json_has(ask(QUESTION_COURSE, UINT64_MAX), "{'spans':[{},{}]}");
    json_has(ask(QUESTION_MONEY, 6), "{'sequence':6,'newest':6}");
    text_has(ask(QUESTION_EXPLORER, UINT64_MAX), "still being read");
    assert_int_equal(reader.settled, UINT64_MAX);
    json_has(ask(QUESTION_STATE, 1000), "{'trouble':null}");
    assert_true(reader.next > 14 && reader.settled == 7 && !world.job);
    reader_follow(&reader);
    assert_non_null(world.job);
    json_has(ask(QUESTION_EXPLORER, UINT64_MAX), "{'sequence':14}");
    json_has(ask(QUESTION_MONEY, UINT64_MAX), "{'trouble':null}");
}

static void reading_goes_on_after_an_io_error_but_not_after_damage(void **state)
{
    (void)state;
    world.open_fails = DSDN_E_IO;
    text_is(ask(QUESTION_MONEY, UINT64_MAX), "no log");
    world.open_fails = 0;
    world.read_fails = DSDN_E_IO;
    text_is(ask(QUESTION_MONEY, UINT64_MAX), "unreadable");
    assert_int_equal(reader.next, 0);
    world.read_fails = 0;
    world.batch_ms = 1000;
    json_has(ask(QUESTION_MONEY, 2), "{'newest':2,'trouble':null}");
    world.read_fails = DSDN_E_CHECKSUM;
    json_has(ask(QUESTION_MONEY, 9), "{'newest':2,'trouble':'unreadable'}");
    world.read_fails = 0;
    json_has(ask(QUESTION_MONEY, 9), "{'newest':2,'trouble':'unreadable'}");
    assert_int_equal(world.opens, 2);
}

static void a_first_batch_that_does_not_fit_is_no_rollback(void **state)
{
    (void)state;
    world.read_fails = DSDN_E_CHAIN;
    text_is(ask(QUESTION_MONEY, UINT64_MAX), "unreadable");
}

static void other_pages_work_without_the_index_of_the_explorer(void **state)
{
    (void)state;
    const struct path missing = sub(&scratch, "missing");
    reader.log.scratch = missing.text;
    text_has(ask(QUESTION_EXPLORER, UINT64_MAX), "creating the explorer's index");
    json_has(ask(QUESTION_MONEY, 14), "{'sequence':14}");
    world.read_fails = DSDN_E_IO;
    json_has(ask(QUESTION_STATE, 14), "{'refused':{'list':[]}}");
    json_has(ask(QUESTION_TABLES, 14), "{'refused':{'list':[]}}");
}

static void a_catalogue_has_only_its_own_pages(void **state)
{
    (void)state;
    static const enum question_kind kinds[] = {QUESTION_STATE,    QUESTION_MONEY,     QUESTION_RECEIPTS,
                                               QUESTION_PAYMENTS, QUESTION_COMPUTING, QUESTION_WORKS,
                                               QUESTION_EXPLORER};
    const struct catalogue_entry original = catalogues[0];
    assert_true(catalogue_add(&(struct catalogue_entry){.catalogue = &dsdn_catalogue, .profile = ""}));
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) text_has(ask(kinds[i], 0), "has no such page");
    json_has(ask(QUESTION_EVENTS, 0), "{'more':false}");
    assert_null(reader.explorer);
    assert_true(catalogue_add(&original));
}

static void an_error_at_the_end_of_the_log_lasts_until_it_can_be_read_again(void **unused)
{
    (void)unused;
    json_has(ask(QUESTION_MONEY, UINT64_MAX), "{'trouble':null}");
    world.at_end = true;
    world.read_fails = DSDN_E_IO;
    json_has(ask(QUESTION_MONEY, UINT64_MAX), "{'trouble':'unreadable'}");
    world.read_fails = 0;
    world.seek_fails = DSDN_E_NOT_FOUND;
    json_has(ask(QUESTION_MONEY, UINT64_MAX), "{'trouble':'unreadable'}");
    world.seek_fails = 0;
    json_has(ask(QUESTION_MONEY, UINT64_MAX), "{'trouble':null}");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_request_waits_a_second_or_for_its_batch, begin, end),
        cmocka_unit_test_setup_teardown(reading_goes_on_after_an_io_error_but_not_after_damage, begin, end),
        cmocka_unit_test_setup_teardown(a_first_batch_that_does_not_fit_is_no_rollback, begin, end),
        cmocka_unit_test_setup_teardown(other_pages_work_without_the_index_of_the_explorer, begin, end),
        cmocka_unit_test_setup_teardown(a_catalogue_has_only_its_own_pages, begin, end),
        cmocka_unit_test_setup_teardown(an_error_at_the_end_of_the_log_lasts_until_it_can_be_read_again,
                                        begin, end)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
