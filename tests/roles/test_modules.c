/* What features number for ever is theirs alone, whoever adds the next one: types of events, ids of tables, codes, kinds of
 * deadlines. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "roles/dsdn.h"

static void numbers_differ(const char *what, const uint32_t *numbers, const char *const *names, uint32_t cnt)
{
    for (uint32_t i = 0; i < cnt; i++)
        for (uint32_t k = 0; k < i; k++)
            if (numbers[i] == numbers[k])
                fail_msg("%s %u is both %s and %s", what, numbers[i], names[k], names[i]);
}

enum { MANY = 1024 };
static uint32_t numbers[MANY];
static const char *names[MANY];

static void test_numbers(void **state)
{
    (void)state;
    const struct dsdn_event_table *events = dsdn_catalogue.events;
    uint32_t cnt = events->event_cnt;
    assert_in_range(cnt, 30, MANY);
    for (uint32_t i = 0; i < cnt; i++) numbers[i] = events->events[i].type, names[i] = events->events[i].name;
    numbers_differ("event", numbers, names, cnt);

    cnt = dsdn_catalogue.table_cnt;
    assert_in_range(cnt, 16, MANY);
    for (uint32_t i = 0; i < cnt; i++) numbers[i] = dsdn_catalogue.tables[i].id, names[i] = dsdn_catalogue.tables[i].name;
    numbers_differ("table", numbers, names, cnt);

    for (cnt = 0; dsdn_catalogue.codes[cnt].name; cnt++)
        numbers[cnt] = dsdn_catalogue.codes[cnt].code, names[cnt] = dsdn_catalogue.codes[cnt].name;
    assert_in_range(cnt, 90, MANY);
    numbers_differ("code", numbers, names, cnt);

    for (cnt = 0; dsdn_catalogue.deadlines[cnt].name; cnt++)
        numbers[cnt] = dsdn_catalogue.deadlines[cnt].kind, names[cnt] = dsdn_catalogue.deadlines[cnt].name;
    assert_in_range(cnt, 8, MANY);
    numbers_differ("deadline", numbers, names, cnt);
}

/* Roots and checkpoints go through tables by id. */
static void test_tables_ascend(void **state)
{
    (void)state;
    for (uint32_t i = 1; i < dsdn_catalogue.table_cnt; i++)
        if (dsdn_catalogue.tables[i].id <= dsdn_catalogue.tables[i - 1].id)
            fail_msg("table %s stands behind %s", dsdn_catalogue.tables[i].name, dsdn_catalogue.tables[i - 1].name);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_numbers), cmocka_unit_test(test_tables_ascend)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
