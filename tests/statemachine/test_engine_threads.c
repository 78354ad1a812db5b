/* link: --wrap=pthread_create --wrap=pthread_join --wrap=dsdn_tree_reserve --wrap=dsdn_table_sort */
/* Roots and checkpoints do not depend on whether a second thread starts, and its errors are reported. */
#include "tests/support/fail_call.h"
#include "tests/support/state_fixture.h"

#include "roles/neutral/neutral.h"
#include "statemachine/state/sparse.h"
#include "statemachine/tree.h"

#include <errno.h>
#include <pthread.h>

/* Unless it is deferred, a thread runs to its end before its creator continues. */
static bool refuse_threads;
static unsigned requested, unjoined, most_unjoined;
static const char *fail_in_thread;
static struct deferred {
    bool on;
    unsigned reversed, cnt, started;
    void *(*run)(void *), *arguments[2];
} deferred;

INSTEAD(int, pthread_create,
        (pthread_t * thread, const pthread_attr_t *attributes, void *(*run)(void *), void *argument))
{
    (void)attributes;
    requested++;
    if (refuse_threads) return EAGAIN;
    *thread = pthread_self();
    if (++unjoined > most_unjoined) most_unjoined = unjoined;
    if (deferred.on) {
        deferred.run = run;
        deferred.arguments[deferred.cnt++] = argument;
        return 0;
    }
    if (fail_in_thread) fail_named(fail_in_thread, DSDN_E_NO_SPACE);
    run(argument);
    call_failed();
    return 0;
}

INSTEAD(int, pthread_join, (pthread_t thread, void **result))
{
    (void)thread, (void)result;
    assert_true(unjoined-- > 0);
    return 0;
}

FAILS(dsdn_tree_reserve, (struct dsdn_tree * tree, uint32_t rows, ERROR), (tree, rows, why))
FAILS(dsdn_table_sort, (const struct dsdn_table *t, struct dsdn_pages *rows, ERROR), (t, rows, why))

enum { MANY = 20000 };

static struct dsdn_engine *engine_of(uint32_t rows, uint32_t nodes)
{
    struct dsdn_engine *e = fixture_engine(&neutral_catalogue, rows, 0);
    struct dsdn_state *s = dsdn_engine_state_for_restore(e);
    for (uint32_t i = 0; i < nodes; i++) fixture_insert(s, neutral_TABLE_node, rows + i);
    dsdn_state_settle(s);
    refuse_threads = false;
    fail_in_thread = NULL;
    requested = 0;
    return e;
}

static int write_checkpoint(struct dsdn_engine *e, unsigned threads, const char *path,
                            struct dsdn_checkpoint_info *info)
{
    struct dsdn_genesis genesis = fixture_genesis();
    int rc = dsdn_checkpoint_write(e, (struct dsdn_view){genesis.bytes, genesis.len}, threads,
                                   &dsdn_io_system, path, info, test_error());
    dsdn_genesis_free(&genesis);
    return rc;
}

static void test_the_caller_does_the_work_of_a_thread_that_cannot_start(void **unused)
{
    struct path dir = scratch_make(), file = sub(&dir, "checkpoint");
    struct dsdn_checkpoint_info info[2];
    struct dsdn_engine *e;
    (void)unused;
    for (unsigned threads = 1; threads <= 2; threads++) {
        e = engine_of(200, MANY);
        refuse_threads = true;
        must(write_checkpoint(e, threads, file.text, &info[threads - 1]));
        assert_int_equal(requested > 0, threads > 1);
        dsdn_engine_free(e);
    }
    assert_memory_equal(info[0].file_hash, info[1].file_hash, 32);
    const struct dsdn_checkpoint_options options = {.threads = 3};
    must(dsdn_checkpoint_restore(&neutral_catalogue, &options, &dsdn_io_system, file.text, &e, NULL,
                                 test_error()));
    dsdn_engine_free(e);
    scratch_remove(&dir);
}

static void test_a_root_reports_an_error_of_the_second_thread(void **unused)
{
    struct dsdn_engine *e = engine_of(200, 0), *twin = engine_of(200, 0);
    struct dsdn_roots roots, expected;
    (void)unused;
    fail_in_thread = "dsdn_tree_reserve";
    assert_int_equal(dsdn_engine_root(e, 2, &roots, test_error()), DSDN_E_NO_SPACE);
    assert_non_null(strstr(test_error()->message, fail_in_thread));
    assert_int_equal(unjoined, 0);
    must(dsdn_engine_root(e, 1, &roots, test_error()));
    must(dsdn_engine_root(twin, 1, &expected, test_error()));
    assert_memory_equal(roots.state, expected.state, 32);
    dsdn_engine_free(e);
    dsdn_engine_free(twin);
}

static void test_a_root_uses_every_thread_and_does_not_depend_on_them(void **unused)
{
    struct dsdn_roots roots[2];
    (void)unused;
    for (unsigned i = 0; i < 2; i++) {
        struct dsdn_engine *e = engine_of(200, MANY);
        most_unjoined = 0;
        must(dsdn_engine_root(e, i ? 12 : 1, &roots[i], test_error()));
        assert_int_equal(most_unjoined, i ? 11 : 0);
        dsdn_engine_free(e);
    }
    assert_memory_equal(roots[0].state, roots[1].state, 32);
}

static void test_a_checkpoint_reports_an_error_of_the_second_thread(void **unused)
{
    struct path dir = scratch_make();
    struct dsdn_engine *e = engine_of(2, MANY);
    (void)unused;
    fail_in_thread = "dsdn_table_sort";
    assert_int_equal(write_checkpoint(e, 2, sub(&dir, "checkpoint").text, NULL), DSDN_E_NO_SPACE);
    assert_non_null(strstr(test_error()->message, fail_in_thread));
    assert_int_equal(unjoined, 0);
    assert_int_equal(scratch_count(dir.text), 0);
    dsdn_engine_free(e);
    scratch_remove(&dir);
}

static uint64_t first_failed;

/* Each read lets the next deferred thread run before it returns.  The reads of those threads fail. */
static ssize_t interleaved_pread(void *self, int fd, void *bytes, size_t len, uint64_t offset)
{
    bool fails = deferred.started > 0;
    if (deferred.started == 1) first_failed = offset;
    if (deferred.started < deferred.cnt)
        deferred.run(deferred.arguments[deferred.started++ ^ deferred.reversed]);
    if (fails) return errno = EIO, -1;
    return dsdn_io_system.pread(self, fd, bytes, len, offset);
}

static void test_a_restore_reports_the_first_bad_block(void **unused)
{
    struct path dir = scratch_make(), file = sub(&dir, "checkpoint");
    struct dsdn_engine *e = engine_of(2, 0);
    struct dsdn_io io = dsdn_io_system;
    const struct dsdn_checkpoint_options options = {.threads = 3, .skip_verify = true};
    (void)unused;
    must(write_checkpoint(e, 1, file.text, NULL));
    dsdn_engine_free(e);
    io.pread = interleaved_pread;
    for (unsigned reversed = 0; reversed < 2; reversed++) {
        deferred = (struct deferred){.on = true, .reversed = reversed};
        assert_int_equal(
            dsdn_checkpoint_restore(&neutral_catalogue, &options, &io, file.text, &e, NULL, test_error()),
            DSDN_E_IO);
        assert_int_equal(test_error()->offset, first_failed);
    }
    deferred.on = false;
    scratch_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_caller_does_the_work_of_a_thread_that_cannot_start),
        cmocka_unit_test(test_a_root_reports_an_error_of_the_second_thread),
        cmocka_unit_test(test_a_root_uses_every_thread_and_does_not_depend_on_them),
        cmocka_unit_test(test_a_checkpoint_reports_an_error_of_the_second_thread),
        cmocka_unit_test(test_a_restore_reports_the_first_bad_block),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
