/* link: --wrap=pthread_create --wrap=pthread_join */
/* The second thread that verifies the signatures in a large height does not change what is applied. */
#include "tests/support/fail_call.h"
#include "tests/support/follow_one.h"

#include "statemachine/follow/follow_internal.h"

#include <errno.h>
#include <pthread.h>
#include <unistd.h>

/* Gives the second thread time to finish, so that its verdicts are used. */
static void pause_at_first(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *p)
{
    (void)self;
    (void)e;
    if (p->batch.header.sequence == 0) usleep(50000);
}

/* The bundle signature of a good batch is replaced under the same header. */
static void post_tampered(int node)
{
    net_post(&net, node, false);
    net.blobs[net.blob_cnt - 1].bytes[DSDN_BATCH_FIXED_LEN + DSDN_BUNDLE_LEN - 1] ^= 1;
}

static void test_verdicts_do_not_depend_on_threads(void **state)
{
    static const uint8_t garbage[64 << 10];
    (void)state;
    net_open(&net, true, NULL);
    int tip = post_at(101, MAKE(.parent = GENESIS, .origin = 100, .pool = 1), false);
    tip = post_at(101, MAKE(.parent = tip, .origin = 100, .pool = 2), false);
    net_blob(&net, NULL, 0);
    net_blob(&net, garbage, sizeof garbage);
    tip = MAKE(.parent = tip, .origin = 100, .pool = 3);
    post_tampered(tip);
    post_at(101, tip, false);
    post_at(101, MAKE(.parent = tip, .origin = 100, .pool = 4, .bad_bundle = true, .invalid = true), false);
    tip = post_at(101, MAKE(.parent = tip, .origin = 100, .pool = 5), false);
    for (unsigned run = 0; run < 3; run++) {
        fol_open(&fol, &net);
        fol.options.jobs = run ? 2 : 1;
        fol.options.applied = run == 2 ? pause_at_first : NULL;
        fol_restart(&fol);
        fol_read(&fol, 101);
        fol_is_at(&fol, tip);
        assert_int_equal(status_now().refused, 1);
        says(&fol.evidence, DSDN_E_SIGNATURE, "a bundle's signature");
        fol_close(&fol);
    }
    net_close(&net);
}

static bool without_thread; /* its work is done at once */

INSTEAD(int, pthread_create,
        (pthread_t * thread, const pthread_attr_t *attributes, void *(*run)(void *), void *argument))
{
    if (call_fails("pthread_create", NULL)) return EAGAIN;
    return without_thread ? run(argument), 0 : __real_pthread_create(thread, attributes, run, argument);
}

INSTEAD(int, pthread_join, (pthread_t thread, void **result))
{
    assert_false(failing.failed);
    return without_thread ? 0 : __real_pthread_join(thread, result);
}

static void test_only_new_and_intact_batches_are_reported(void **state)
{
    enum { BATCHES = 8 };
    struct dsdn_da_blob blobs[BATCHES + 1] = {{.bytes = NULL}};
    struct dsdn_sign_key stranger;
    int nodes[BATCHES];
    (void)state;
    begin(NULL);
    dsdn_sign_key_from_seed(&stranger, (const uint8_t[32]){77});
    int tip = nodes[1] = publish(GENESIS, 101);
    fol_read(&fol, 101);
    nodes[0] =
        MAKE(.parent = tip, .origin = 100, .pool = 1); /* the follower verifies the first blob itself */
    nodes[2] = MAKE(.parent = tip, .origin = 100, .by = &stranger, .invalid = true);
    nodes[3] = MAKE(.parent = tip, .origin = 100, .pool = 1, .bad_bundle = true, .invalid = true);
    for (int i = 4; i < BATCHES; i++) nodes[i] = MAKE(.parent = tip, .origin = 100, .pool = 2);
    net.nodes[nodes[4]].bytes[DSDN_BATCH_FIXED_LEN - 2] ^= 1;
    /* A body with good signatures, under the header of another. */
    memcpy(net.nodes[nodes[5]].bytes + DSDN_BATCH_FIXED_LEN, net.nodes[nodes[7]].bytes + DSDN_BATCH_FIXED_LEN,
           net.nodes[nodes[5]].len - DSDN_BATCH_FIXED_LEN);
    size_t rest = 64 << 10;
    for (int i = 0; i < BATCHES; i++) {
        blobs[i] = (struct dsdn_da_blob){.bytes = net.nodes[nodes[i]].bytes,
                                         .len = (uint32_t)net.nodes[nodes[i]].len};
        if (i) rest -= blobs[i].len;
    }
    without_thread = true;
    for (int run = 0; run < 3; run++) {
        fol.f->options.jobs = run == 1 ? 1 : 2;
        blobs[BATCHES].len = (uint32_t)rest - (run == 2);
        dsdn_follow_ahead_begin(fol.f, &(struct dsdn_da_height){.blobs = blobs, .blob_cnt = BATCHES + 1});
        for (int i = 0; i < BATCHES; i++)
            assert_int_equal(dsdn_follow_ahead_verified(fol.f, net.nodes[nodes[i]].hash), !run && i == 6);
        dsdn_follow_ahead_end(fol.f);
    }
    without_thread = false;
    end();
}

static void test_the_thread_cannot_start(void **state)
{
    (void)state;
    begin(NULL);
    fol.f->options.jobs = 2;
    int tip = publish(GENESIS, 101);
    net_blob(&net, NULL, 64 << 10);
    fail_call(1, DSDN_E_AGAIN);
    fol_read(&fol, 101);
    assert_true(call_failed());
    fol_is_at(&fol, tip);
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_verdicts_do_not_depend_on_threads),
        cmocka_unit_test(test_only_new_and_intact_batches_are_reported),
        cmocka_unit_test(test_the_thread_cannot_start),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
