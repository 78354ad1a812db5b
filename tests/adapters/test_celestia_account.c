/* How long a Celestia account lasts. */
#include "adapters/account.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define TIA     UINT64_C(1000000)
#define HOUR_MS UINT64_C(3600000)

static void spend(struct dsdn_spending *s, uint64_t hourly, int hours)
{
    while (hours--) dsdn_spending_note(s, s->balance_utia - hourly, s->read_ms + HOUR_MS);
}

static void the_estimate_follows_the_balance(void **unused)
{
    struct dsdn_spending s = {.read_ms = 0};
    (void)unused;
    assert_false(dsdn_spending_known(&s, 1));
    dsdn_spending_note(&s, 50 * TIA, 1);
    assert_int_equal(dsdn_spending_daily(&s), 1440 * 320); /* an empty batch each minute */
    spend(&s, TIA, 2);
    assert_int_equal(dsdn_spending_runway_s(&s), 2 * 86400);

    dsdn_spending_note(&s, 2400 * TIA, s.read_ms + HOUR_MS);
    assert_int_equal(dsdn_spending_runway_s(&s), 100 * 86400);
    spend(&s, TIA, 1000);
    spend(&s, 10 * TIA, 48);
    assert_true(dsdn_spending_daily(&s) > 210 * TIA);
    assert_true(dsdn_spending_known(&s, s.read_ms + 300000));
    assert_false(dsdn_spending_known(&s, s.read_ms + 300001));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_estimate_follows_the_balance)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
