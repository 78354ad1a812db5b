/* When a validator votes on a Linux program that it ran again, and when it abstains. */
#include "sinks/validator/finding.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { LIMIT = 1000 };

static const struct dsdn_rerun_output one = {{1}, 3}, two = {{2}, 3}, three = {{3}, 3}, longer = {{1}, 4};

static enum dsdn_finding after(struct dsdn_rerun_claim claim, struct dsdn_rerun_output first, struct dsdn_rerun_output second, uint64_t ns)
{
    const struct dsdn_rerun runs[2] = {{first, ns, false}, {second, ns, false}};
    enum dsdn_finding finding = dsdn_finding_of(&claim, runs, 1);
    return finding == DSDN_FINDING_RUN_AGAIN ? dsdn_finding_of(&claim, runs, 2) : finding;
}

static void only_two_equal_runs_convict(void **unused)
{
    (void)unused;
    const struct dsdn_rerun_claim claim = {one, LIMIT, LIMIT};
    assert_int_equal(after(claim, one, two, 1), DSDN_FINDING_RIGHT);
    assert_int_equal(after(claim, two, one, 1), DSDN_FINDING_RIGHT);
    assert_int_equal(after(claim, two, two, 1), DSDN_FINDING_WRONG);
    assert_int_equal(after(claim, longer, longer, 1), DSDN_FINDING_WRONG);
    assert_int_equal(after((struct dsdn_rerun_claim){longer, LIMIT, LIMIT}, one, one, 1), DSDN_FINDING_WRONG);
    assert_int_equal(after(claim, two, three, 1), DSDN_FINDING_UNSTABLE);
    assert_int_equal(dsdn_finding_of(&claim, &(struct dsdn_rerun){two, 1, true}, 1), DSDN_FINDING_FAILED);
    assert_int_equal(dsdn_finding_of(&claim, &(struct dsdn_rerun){one, 1, true}, 1), DSDN_FINDING_RIGHT);
}

static void a_difference_in_speed_convicts_nobody(void **unused)
{
    (void)unused;
    const struct dsdn_rerun_output late = dsdn_rerun_timed_out();
    assert_int_equal(after((struct dsdn_rerun_claim){one, LIMIT, LIMIT}, late, late, LIMIT), DSDN_FINDING_TOO_SLOW);
    assert_int_equal(after((struct dsdn_rerun_claim){one, LIMIT, LIMIT}, two, late, LIMIT), DSDN_FINDING_TOO_SLOW);
    assert_int_equal(after((struct dsdn_rerun_claim){late, LIMIT, LIMIT}, late, late, LIMIT), DSDN_FINDING_RIGHT);
    assert_int_equal(after((struct dsdn_rerun_claim){late, LIMIT, LIMIT / 2}, late, late, LIMIT / 2), DSDN_FINDING_TOO_SLOW);
    assert_int_equal(after((struct dsdn_rerun_claim){late, LIMIT, LIMIT}, one, one, LIMIT / 4 + 1), DSDN_FINDING_NEAR_LIMIT);
    assert_int_equal(after((struct dsdn_rerun_claim){late, LIMIT, LIMIT}, one, one, LIMIT / 4), DSDN_FINDING_WRONG);
    assert_int_equal(after((struct dsdn_rerun_claim){late, 0, LIMIT}, one, one, LIMIT), DSDN_FINDING_WRONG);
    assert_int_equal(after((struct dsdn_rerun_claim){late, 0, LIMIT}, late, late, LIMIT),
                     DSDN_FINDING_TOO_SLOW);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_two_equal_runs_convict), cmocka_unit_test(a_difference_in_speed_convicts_nobody)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
