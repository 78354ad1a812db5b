/* The daily limit on forced inclusion, and how it is shared (services/host/budget.h). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "services/host/budget.h"

enum { MINUTE = 60000, HOUR = 60 * MINUTE, DAY = 24 * HOUR, START = 1000 };

static bool spend(struct budget *b, uint8_t author, uint32_t units, bool protects, uint64_t now_ms)
{
    return budget_spend(b, &(struct expense){{author}, units, protects}, now_ms);
}

static uint32_t drain(struct budget *b, uint8_t author, bool protects, uint64_t now_ms)
{
    uint32_t units = 0;
    for (uint32_t size = 16; size; size /= 2)
        while (spend(b, author, size, protects, now_ms)) units += size;
    return units;
}

static void keeps_a_part_for_stake(void **unused)
{
    struct budget b = {.daily = 400, .share = 400};
    (void)unused;
    assert_int_equal(drain(&b, 1, false, START), 200);
    assert_int_equal(drain(&b, 1, true, START), 100);
    assert_false(spend(&b, 1, 1, true, START + 90 * MINUTE - 1));
    assert_false(spend(&b, 1, 1, false, START + 90 * MINUTE));
    assert_false(spend(&b, 1, 2, true, START + 90 * MINUTE));
    assert_true(spend(&b, 1, 1, true, START + 90 * MINUTE));
    assert_int_equal(budget_used(&b, START + DAY - 1), 301);
    assert_int_equal(budget_used(&b, START + DAY), 1);
    assert_int_equal(drain(&b, 1, false, START + DAY), 199);
    budget_free(&b);
}

static void an_author_gets_its_share_and_then_only_the_reserve(void **unused)
{
    struct budget b = {.daily = 4000, .share = 200};
    (void)unused;
    assert_int_equal(drain(&b, 1, true, START), 200);
    assert_int_equal(drain(&b, 2, false, START), 200);
    assert_false(spend(&b, 1, 1, false, START + 3 * HOUR));
    assert_true(spend(&b, 1, 1, true, START + 3 * HOUR));
    budget_free(&b);
}

/* Returns the first hour in which the victim's heartbeat was refused, or 0. */
static uint32_t attack(uint8_t accomplices)
{
    struct budget b = {.daily = 4000, .share = 200};
    uint32_t refused = 0;
    for (uint32_t hour = 3; hour <= 48 && !refused; hour += 3) {
        uint64_t now_ms = (uint64_t)hour * HOUR;
        for (uint8_t i = accomplices; i; i--) drain(&b, i, true, now_ms);
        if (!spend(&b, 0, 1, true, now_ms)) refused = hour;
        assert_true(budget_used(&b, now_ms) <= b.daily);
    }
    budget_free(&b);
    return refused;
}

static void a_few_accomplices_cannot_use_it_up(void **unused)
{
    (void)unused;
    assert_int_equal(attack(30), 0);
    assert_int_not_equal(attack(100), 0); /* the limit holds against any number */
}

static void a_budget_of_zero_allows_nothing(void **unused)
{
    struct budget b = {.daily = 0};
    (void)unused;
    assert_false(spend(&b, 1, 1, true, DAY));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keeps_a_part_for_stake),
        cmocka_unit_test(an_author_gets_its_share_and_then_only_the_reserve),
        cmocka_unit_test(a_few_accomplices_cannot_use_it_up),
        cmocka_unit_test(a_budget_of_zero_allows_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
