/* link: --wrap=pthread_create --wrap=pthread_join */
/* Where dsdn_replay stops, what it checks and what it counts, for each of its options. */
#include "tests/support/fail_call.h"
#include "tests/support/probe_log.h"

#include "statemachine/replay.h"

#include <errno.h>
#include <pthread.h>

enum { BATCHES = 6, FAULTY = 3, BODY = DSDN_CHECK_BODY, SIGNATURES = DSDN_CHECK_SIGNATURES };

/* What is wrong with batch FAULTY. */
enum fault {
    NONE,
    UNREADABLE,
    ROLLED_BACK,
    BAD_CRC,
    MISNUMBERED,
    NUMBER_REPEATED,
    BAD_SIGNATURE,
    MARKED_CHECKED,
    BAD_BUNDLE
};

/* Batch i has the time 2000 + i, and one signed bundle of two events. */
static uint8_t batches[BATCHES][1024];
static size_t batch_len;

static int make_batches(void **state)
{
    struct dsdn_sign_key author = key_of(1);
    struct log l;
    (void)state;
    log_open(&l, &plain);
    for (uint8_t i = 0; i < BATCHES; i++) {
        l.next.time_ms = 2000u + i;
        log_bundle(&l, DSDN_BUNDLE_POOL, &author, i + 1u, 0);
        mark_claimed(&l, i, 1);
        mark_claimed(&l, i, 2);
        log_end(&l);
        log_apply(&l);
        batch_len = l.batch_len;
        memcpy(batches[i], l.batch, batch_len);
    }
    log_close(&l);
    return 0;
}

struct faulty_source {
    struct dsdn_source base;
    uint64_t next;
    enum fault fault;
};

static int source_next(struct dsdn_source *base, struct dsdn_buffer *buffer, struct dsdn_record *record,
                       struct dsdn_error *error)
{
    struct faulty_source *s = (struct faulty_source *)base;
    enum fault fault = s->next == FAULTY ? s->fault : NONE;
    if (s->next == BATCHES) return dsdn_fail(error, DSDN_E_AGAIN, "the end");
    if (fault == UNREADABLE) return dsdn_fail(error, DSDN_E_MALFORMED, "damaged");
    if (fault == ROLLED_BACK) return dsdn_fail(error, DSDN_E_ROLLED_BACK, "rolled back");
    buffer->len = 0;
    assert_int_equal(dsdn_buffer_add(buffer, batches[s->next], batch_len, error), DSDN_OK);
    buffer->bytes[DSDN_HEADER_LEN] ^= fault == BAD_SIGNATURE || fault == MARKED_CHECKED;
    buffer->bytes[DSDN_BATCH_FIXED_LEN + DSDN_BUNDLE_AT_SIGNATURE] ^= fault == BAD_BUNDLE;
    *record =
        (struct dsdn_record){.sequence = s->next++ + (fault == MISNUMBERED) - (fault == NUMBER_REPEATED),
                             .batch = buffer->bytes,
                             .len = batch_len,
                             .flags = fault == MARKED_CHECKED ? DSDN_RECORD_SIGNATURES_CHECKED : 0,
                             .has_crc = fault == BAD_CRC,
                             .checked = buffer->bytes,
                             .checked_len = batch_len};
    return DSDN_OK;
}

static int replay(enum fault fault, struct dsdn_replay_options options, struct dsdn_replay_result *result)
{
    static const struct dsdn_source_ops ops = {.next = source_next};
    struct faulty_source source = {.base = {.ops = &ops}, .fault = fault};
    struct log l;
    log_open(&l, &plain);
    int rc = dsdn_replay(l.engine, &source.base, &options, result, &l.error);
    assert_int_equal(l.error.code, rc);
    assert_int_equal(result->next, dsdn_head(log_state(&l))->sequence);
    assert_int_equal(result->batches, result->next);
    assert_int_equal(result->events, 2 * result->next);
    assert_int_equal(result->bytes, batch_len * result->next);
    log_close(&l);
    return rc;
}

static int refuse_batch(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *p,
                        const struct dsdn_record *record, struct dsdn_error *error)
{
    (void)self, (void)e, (void)p;
    return record->sequence == 1 ? dsdn_fail(error, DSDN_E_IO, "refused") : DSDN_OK;
}

static int refuse_root(void *self, uint64_t sequence, const struct dsdn_roots *roots,
                       struct dsdn_error *error)
{
    (void)self, (void)roots;
    return sequence == 3 ? dsdn_fail(error, DSDN_E_ROOT, "refused") : DSDN_OK;
}

static void test_where_a_replay_stops(void **state)
{
    static const volatile sig_atomic_t stop = 1;
    static const struct {
        struct dsdn_replay_options options;
        enum fault fault;
        int code;
        uint64_t next;
    } cases[] = {
        {{0}, NONE, DSDN_OK, BATCHES},
        {{0}, BAD_SIGNATURE, DSDN_E_SIGNATURE, FAULTY},
        {{0}, BAD_BUNDLE, DSDN_E_BODY_HASH, FAULTY},
        {{.end = UINT64_MAX}, NONE, DSDN_OK, BATCHES},
        {{.has_end = true, .end = 0}, NONE, DSDN_OK, 0},
        {{.has_end = true, .end = 2}, NONE, DSDN_OK, 2},
        {{.checks = BODY}, BAD_SIGNATURE, DSDN_E_SIGNATURE, FAULTY},
        {{.skip = DSDN_CHECK_ALL}, BAD_BUNDLE, DSDN_OK, BATCHES},
        {{.skip = DSDN_CHECK_ALL, .checks = BODY}, BAD_BUNDLE, DSDN_E_BODY_HASH, FAULTY},
        {{.end = 2}, NONE, DSDN_OK, 2},
        {{.end_time_ms = 2002}, NONE, DSDN_OK, 3},
        {{.end_time_ms = 1999}, NONE, DSDN_OK, 0},
        {{.interrupted = &stop}, NONE, DSDN_E_INTERRUPTED, 1},
        {{.applied = refuse_batch, .root_every = 2}, NONE, DSDN_E_IO, 2},
        {{.rooted = refuse_root, .root_every = 2}, NONE, DSDN_E_ROOT, 4},
        {{.rooted = refuse_root, .root_every = 3}, NONE, DSDN_OK, BATCHES},
        {{.end = FAULTY}, UNREADABLE, DSDN_OK, FAULTY},
        {{.end = FAULTY + 1}, UNREADABLE, DSDN_E_MALFORMED, FAULTY},
        {{.end = FAULTY}, ROLLED_BACK, DSDN_E_ROLLED_BACK, FAULTY},
        {{.skip = DSDN_CHECK_ALL}, BAD_CRC, DSDN_E_CHECKSUM, FAULTY},
        {{.skip = DSDN_CHECK_ALL}, MISNUMBERED, DSDN_E_CHAIN, FAULTY},
        {{.skip = DSDN_CHECK_ALL}, NUMBER_REPEATED, DSDN_E_CHAIN, FAULTY},
        {{.skip = SIGNATURES}, BAD_SIGNATURE, DSDN_OK, BATCHES},
        {{.trust_checked = true}, BAD_SIGNATURE, DSDN_E_SIGNATURE, FAULTY},
        {{.trust_checked = true}, MARKED_CHECKED, DSDN_OK, BATCHES},
        {{0}, MARKED_CHECKED, DSDN_E_SIGNATURE, FAULTY},
        {{.checked_below = FAULTY}, BAD_SIGNATURE, DSDN_E_SIGNATURE, FAULTY},
        {{.checked_below = FAULTY + 1}, BAD_SIGNATURE, DSDN_OK, BATCHES},
        {{.skip = SIGNATURES, .checked_below = FAULTY}, BAD_BUNDLE, DSDN_E_BODY_HASH, FAULTY},
        {{.checked_below = FAULTY + 1}, BAD_BUNDLE, DSDN_OK, BATCHES},
        {{.skip = BODY}, BAD_BUNDLE, DSDN_E_SIGNATURE, FAULTY},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_replay_result result;
        int rc = replay(cases[i].fault, cases[i].options, &result);
        if (rc != cases[i].code || result.next != cases[i].next)
            fail_msg("case %zu: %s before batch %u", i, dsdn_error_name(rc), (unsigned)result.next);
    }
}

/* A bad body makes the replay hash the other batches of its group a second time. */
static void test_the_sums_of_a_failed_replay(void **state)
{
    struct dsdn_replay_options options = {0};
    struct dsdn_replay_result failed, prefix;
    (void)state;
    assert_int_equal(replay(BAD_BUNDLE, options, &failed), DSDN_E_BODY_HASH);
    assert_int_equal(failed.signatures, 2 * FAULTY);
    options = (struct dsdn_replay_options){.skip = BODY | SIGNATURES, .end = FAULTY};
    assert_int_equal(replay(NONE, options, &prefix), DSDN_OK);
    assert_int_equal(prefix.signatures, 0);
    assert_false(dsdn_zero32(prefix.event_id_sum));
    assert_memory_equal(failed.event_id_sum, prefix.event_id_sum, 32);
}

static unsigned threads_allowed, threads_running, threads_requested;

/* These threads never run, so the caller does all the work. */
INSTEAD(int, pthread_create,
        (pthread_t * thread, const pthread_attr_t *attributes, void *(*run)(void *), void *argument))
{
    (void)attributes, (void)run, (void)argument;
    if (threads_requested++ == threads_allowed) return EAGAIN;
    *thread = pthread_self();
    threads_running++;
    return 0;
}

INSTEAD(int, pthread_join, (pthread_t thread, void **result))
{
    (void)result;
    assert_true(pthread_equal(thread, pthread_self()));
    threads_running--;
    return 0;
}

static void test_how_many_threads_start(void **state)
{
    static const struct {
        unsigned jobs, allowed, requested;
    } cases[] = {{0, 99, 0}, {1, 99, 0}, {4, 99, 3}, {4, 0, 1}, {4, 1, 2}, {65, 99, 63}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_replay_result result;
        threads_allowed = cases[i].allowed;
        threads_requested = 0;
        assert_int_equal(
            replay(NONE, (struct dsdn_replay_options){.jobs = cases[i].jobs}, &result),
            DSDN_OK);
        assert_int_equal(result.next, BATCHES);
        assert_int_equal(threads_requested, cases[i].requested);
        assert_int_equal(threads_running, 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_where_a_replay_stops),
        cmocka_unit_test(test_the_sums_of_a_failed_replay),
        cmocka_unit_test(test_how_many_threads_start),
    };
    return cmocka_run_group_tests(tests, make_batches, NULL);
}
