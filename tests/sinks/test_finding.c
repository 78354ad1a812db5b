/* When a validator votes on a Linux program that it ran again, and when it abstains. */
#include "sinks/validator/finding.h"
#include "roles/wasm/area.h"
#include "roles/wasm/machine.h"
#include "products/compute/workload/answer.h"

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

static void only_a_claimed_timeout_excuses_a_slow_program(void **state)
{
    (void)state;
    const struct dsdn_rerun_output late = dsdn_rerun_timed_out();
    assert_int_equal(after((struct dsdn_rerun_claim){one, LIMIT, LIMIT}, two, two, LIMIT - 1),
                     DSDN_FINDING_WRONG);
    assert_int_equal(after((struct dsdn_rerun_claim){late, LIMIT, LIMIT / 2}, one, one, LIMIT / 4),
                     DSDN_FINDING_WRONG);
    assert_int_equal(dsdn_finding_of(&(struct dsdn_rerun_claim){one, LIMIT, LIMIT},
                                     (struct dsdn_rerun[]){{two, 1, false}, {two, 1, true}}, 2),
                     DSDN_FINDING_FAILED);
}

static void a_timeout_is_an_empty_output_that_used_up_its_time(void **state)
{
    (void)state;
    struct dsdn_wasm_extent empty = {.len = 0};
    const struct dsdn_rerun_output late = dsdn_rerun_timed_out();
    uint8_t hash[32] = {0};
    dsdn_wasm_area_root(hash, 0, empty.root);
    dsdn_wasm_output_hash(DSDN_WASM_USED_UP, DSDN_ANSWER_TIME, &empty, hash);
    assert_memory_equal(late.hash, hash, 32);
    assert_int_equal(late.bytes, 0);
}

static void each_finding_has_its_reason(void **state)
{
    (void)state;
    static const char *const words[] = {"run again", "committed",        "agree", "in time", "quarter",
                                        "fails",     "different outputs"};
    for (enum dsdn_finding f = 0; f <= DSDN_FINDING_UNSTABLE; f++)
        assert_non_null(strstr(dsdn_finding_reason(f), words[f]));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_two_equal_runs_convict),
        cmocka_unit_test(a_difference_in_speed_convicts_nobody),
        cmocka_unit_test(only_a_claimed_timeout_excuses_a_slow_program),
        cmocka_unit_test(a_timeout_is_an_empty_output_that_used_up_its_time),
        cmocka_unit_test(each_finding_has_its_reason),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
