/* The second thread that verifies the signatures in a large height does not change what is applied. */
#include "tests/support/follow_one.h"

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

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_verdicts_do_not_depend_on_threads)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
