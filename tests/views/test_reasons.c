/* Whatever the log refuses is said in English and in Indonesian. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "views/words/reasons.h"
#include "roles/dsdn.h"
#include "roles/reducers.h"

#include <string.h>

static void two_languages(dsdn_outcome outcome, const char *name)
{
    struct reason r = reason_of(outcome);
    assert_string_equal(r.code, name);
    if (!*r.meaning || strcmp(r.meaning, r.meaning_id) == 0)
        fail_msg("%s is not said in Indonesian (views/words/meanings.def)", name);
    assert_int_equal(r.advice != NULL, r.advice_id != NULL);
    if (r.advice) assert_string_not_equal(r.advice, r.advice_id);
}

static void test_all(void **unused)
{
    (void)unused;
    for (const struct dsdn_code_name *c = dsdn_catalogue.codes; c->name; c++)
        two_languages(DSDN_PRECONDITION(c->code), c->name);
    for (uint8_t i = 0; i < DSDN_OUTCOME_CNT; i++) two_languages(DSDN_OUTCOME(i, 0), dsdn_outcome_name(i));
}

static void test_advice(void **unused)
{
    (void)unused;
    assert_non_null(strstr(reason_of(DSDN_UNMET(STAKE_MISSING)).advice, "dsdn stake"));
    assert_null(reason_of(DSDN_UNMET(NODE_BANNED)).advice); /* nothing but wait */
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_all), cmocka_unit_test(test_advice)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
