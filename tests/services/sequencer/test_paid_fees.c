/* What the balance of the Celestia account says about fees (services/sequencer/fees.h). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "services/sequencer/fees.h"

enum { GAS = 100000, UTIA_AT_USUAL_PRICE = 400, USUAL_NANO = 4000000 };

static struct fees fees;
static uint64_t balance, gas;

static void post(int times, uint64_t utia)
{
    while (times--) fees_note(&fees, balance -= utia, gas += GAS);
}

static int begin(void **unused)
{
    (void)unused;
    fees = (struct fees){.is_measured = false};
    fees_note(&fees, balance = 1000000000, gas = 7 * GAS);
    return 0;
}

static void the_price_follows_what_is_paid(void **unused)
{
    (void)unused;
    post(2, 10 * UTIA_AT_USUAL_PRICE);
    assert_int_equal(fees_price_nano(&fees), 0);
    post(3, 10 * UTIA_AT_USUAL_PRICE);
    assert_int_equal(fees_price_nano(&fees), 10 * USUAL_NANO);
    post(3, UTIA_AT_USUAL_PRICE);
    assert_int_equal(fees_price_nano(&fees), 0);
    assert_int_equal(fees.paid_utia, 53 * UTIA_AT_USUAL_PRICE);
}

static void withdrawals_deposits_and_late_readings_do_not_change_the_price(void **unused)
{
    (void)unused;
    post(3, 2 * UTIA_AT_USUAL_PRICE);
    post(1, 500000000);
    assert_int_equal(fees_price_nano(&fees), 2 * USUAL_NANO);
    for (int i = 0; i < FEES_PRICES; i++) {
        fees_note(&fees, balance += 1000000, gas += GAS);
        post(1, 0);
        fees_note(&fees, balance -= 2 * UTIA_AT_USUAL_PRICE, gas);
        assert_int_equal(fees_price_nano(&fees), 2 * USUAL_NANO);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(the_price_follows_what_is_paid, begin),
        cmocka_unit_test_setup(withdrawals_deposits_and_late_readings_do_not_change_the_price, begin)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
