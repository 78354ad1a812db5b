/* A reader's record of debts, and the nonces of its payments. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "products/storage/remote/read_ledger.h"
#include "sinks/transfer/credit.h"
#include "tests/support/scratch.h"

#define DAY_MS  UINT64_C(86400000)
#define PAYMENT DSDN_PAYMENT_BYTES

static void debts_outlast_the_month_and_spending_does_not(void **unused)
{
    static const uint8_t node[32] = {1};
    const struct path dir = scratch_make(), file = sub(&dir, "reads");
    struct read_ledger l, second;
    (void)unused;
    assert_int_equal(read_ledger_open(&l, file.text, 0, NULL), 0);
    assert_int_equal(read_ledger_open(&second, file.text, 0, NULL), DSDN_E_LOCKED);
    l.totals.spent = 7;
    read_debt_add(read_ledger_debt(&l, node), PAYMENT + 5);
    read_debt_pay(read_ledger_debt(&l, node), PAYMENT);
    assert_int_equal(read_ledger_save(&l, NULL), 0);
    read_ledger_close(&l);
    for (uint64_t day = 30; day <= 31; day++) {
        assert_int_equal(read_ledger_open(&l, file.text, day * DAY_MS, NULL), 0);
        assert_int_equal(l.totals.spent, day == 30 ? 7 : 0);
        assert_int_equal(read_ledger_debt(&l, node)->owed, 5);
        read_debt_reconcile(read_ledger_debt(&l, node), PAYMENT + 5); /* the payment has never arrived */
        assert_int_equal(read_ledger_debt(&l, node)->owed, PAYMENT + 5);
        read_ledger_close(&l);
    }
    assert_int_equal(truncate(file.text, 50), 0); /* it must not count as an unused budget */
    assert_int_equal(read_ledger_open(&l, file.text, 0, NULL), DSDN_E_CHECKSUM);
    scratch_remove(&dir);
}

static void a_node_is_believed_within_two_payments(void **unused)
{
    struct read_debt d = {.owed = 0};
    (void)unused;
    for (int i = 0; i < 3; i++) read_debt_reconcile(&d, 30 * PAYMENT);
    assert_int_equal(d.owed, 2 * PAYMENT);
    read_debt_reconcile(&d, -PAYMENT);
    assert_int_equal(d.owed, -PAYMENT);
}

static void a_payment_on_its_way_is_not_repeated(void **unused)
{
    struct read_debt d = {.owed = 0};
    (void)unused;
    read_debt_add(&d, 3 * PAYMENT);
    read_debt_pay(&d, 3 * PAYMENT);
    read_debt_reconcile(&d, 3 * PAYMENT);
    assert_int_equal(d.owed, 0);
    read_debt_end_payment(&d, PAYMENT, true);
    assert_int_equal(d.owed, PAYMENT);
    read_debt_end_payment(&d, 2 * PAYMENT, false);
    read_debt_reconcile(&d, 2 * PAYMENT);
    assert_int_equal(d.owed, 2 * PAYMENT);
}

static void payments_avoid_the_nonces_of_a_writer(void **unused)
{
    struct read_nonces n = {0};
    uint64_t previous = 100 + 64, cnt = 0;
    (void)unused;
    for (uint64_t nonce; (nonce = read_nonces_take(&n, (struct dsdn_nonces){100, UINT64_MAX}, false, 0)); previous = nonce, cnt++)
        assert_in_range(nonce, 100 + 25, previous - 1);
    assert_int_equal(cnt, 16);
    assert_int_equal(read_nonces_take(&n, (struct dsdn_nonces){100, UINT64_MAX}, false, READ_PAYMENT_VALID_MS), 140);
    assert_int_equal(read_nonces_take(&n, (struct dsdn_nonces){141, 7}, false, READ_PAYMENT_VALID_MS),
                     138); /* another home has used 139 */
    assert_int_equal(read_nonces_take(&n, (struct dsdn_nonces){300, 1}, false, READ_PAYMENT_VALID_MS), 340);
}

static void a_space_cancels_earlier_nonces_before_it_uses_the_gap(void **unused)
{
    struct read_nonces n = {0}, other = {0};
    (void)unused;
    uint64_t top = read_nonces_take(&n, (struct dsdn_nonces){4095, 1}, true, 0);
    assert_in_range(top, 4095 + 1000, 4095 + 65536);
    assert_int_equal(read_nonces_take(&other, (struct dsdn_nonces){4094, 1}, true, 0), top);
    assert_int_equal(read_nonces_take(&n, (struct dsdn_nonces){4096, 1}, true, 0), 0);
    assert_int_equal(read_nonces_take(&n, (struct dsdn_nonces){top, 1}, true, 0), top - 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(debts_outlast_the_month_and_spending_does_not),
        cmocka_unit_test(a_node_is_believed_within_two_payments),
        cmocka_unit_test(a_payment_on_its_way_is_not_repeated),
        cmocka_unit_test(payments_avoid_the_nonces_of_a_writer),
        cmocka_unit_test(a_space_cancels_earlier_nonces_before_it_uses_the_gap),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
