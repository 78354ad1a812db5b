/* link: --wrap=malloc --wrap=calloc --wrap=realloc --wrap=mmap --wrap=mremap */
/* The hash table finds what was added and not removed, also when it is crowded, and survives a lack of
 * memory. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "log/hash_table.h"
#include "tests/support/fail_nth.h"

#include <string.h>

static void add(struct dsdn_hash_table *t, uint32_t key, uintptr_t value)
{
    assert_true(dsdn_hash_table_reserve(t, t->cnt + 1));
    dsdn_hash_table_add(t, &key, sizeof key, value);
}

static bool has(const struct dsdn_hash_table *t, uint32_t key, uintptr_t value)
{
    DSDN_HASH_TABLE_FIND(found, t, &key, sizeof key)
        if (found.value == value) return true;
    return false;
}

static void an_empty_table_has_nothing(void **state)
{
    (void)state;
    struct dsdn_hash_table t = {0};
    assert_false(has(&t, 0, 0));
    DSDN_HASH_TABLE_EACH(at, &t) fail();
    dsdn_hash_table_remove(&t, "key", 3, 0);
    dsdn_hash_table_clear(&t);
    assert_int_equal(t.cnt, 0);
    dsdn_hash_table_free(&t);
}

/* Small tables are often full, and their runs of slots often pass the end. */
static void it_agrees_with_a_plain_array(void **state)
{
    (void)state;
    enum { KEYS_MAX = 100 };
    uint64_t random = 1;
    for (uint32_t key_cnt = 1; key_cnt <= KEYS_MAX; key_cnt++) {
        struct dsdn_hash_table t = {0};
        bool is_there[KEYS_MAX] = {0};
        uint32_t cnt = 0;
        for (int step = 0; step < 200; step++) {
            random = (random * 6364136223846793005U) + 1;
            const uint32_t key = (uint32_t)(random >> 33) % key_cnt;
            if (is_there[key])
                dsdn_hash_table_remove(&t, &key, sizeof key, key);
            else
                add(&t, key, key);
            is_there[key] = !is_there[key];
            cnt = is_there[key] ? cnt + 1 : cnt - 1;
            assert_int_equal(t.cnt, cnt);
            for (uint32_t other = 0; other < key_cnt; other++)
                assert_int_equal(has(&t, other, other), is_there[other]);
        }
        dsdn_hash_table_free(&t);
    }
}

static void the_entries_of_a_key_come_oldest_first(void **state)
{
    (void)state;
    const uint32_t key = 7;
    for (int secrets = 0; secrets < 50; secrets++) {
        struct dsdn_hash_table t = {0};
        for (uintptr_t value = 0; value < 40; value++) add(&t, key, value);
        dsdn_hash_table_remove(&t, &key, sizeof key, 20);
        dsdn_hash_table_remove(&t, &key, sizeof key, 99);
        add(&t, key, 40);
        uintptr_t expected = 0;
        DSDN_HASH_TABLE_FIND(found, &t, &key, sizeof key) {
            assert_int_equal(found.value, expected);
            expected += expected == 19 ? 2 : 1;
        }
        assert_int_equal(expected, 41);
        dsdn_hash_table_free(&t);
    }
}

static void a_walk_that_removes_misses_nothing(void **state)
{
    (void)state;
    enum { CNT = 24 }; /* it fills a table */
    for (int secrets = 0; secrets < 200; secrets++) {
        struct dsdn_hash_table t = {0};
        uint32_t met = 0;
        for (uint32_t key = 0; key < CNT; key++) add(&t, key, key);
        DSDN_HASH_TABLE_EACH(at, &t) {
            const uint32_t key = (uint32_t)at.value;
            met |= 1U << key;
            if (key % 3) dsdn_hash_table_remove(&t, &key, sizeof key, key);
        }
        assert_int_equal(met, (1U << CNT) - 1);
        for (uint32_t key = 0; key < CNT; key++) assert_int_equal(has(&t, key, key), key % 3 == 0);
        dsdn_hash_table_free(&t);
    }
}

static void a_walk_in_parts_looks_at_few_slots_at_once(void **state)
{
    (void)state;
    struct dsdn_hash_table t = {0};
    struct dsdn_hash_cursor at = {0};
    uint32_t met = 0;
    assert_true(dsdn_hash_table_reserve(&t, 1000));
    for (uint32_t key = 0; key < 32; key++) add(&t, key, key);
    for (uint32_t end = 8; end <= t.cap; end += 8) {
        while (dsdn_hash_table_walk(&t, &at, end)) met |= 1U << at.value;
        assert_int_equal(at.place, end);
    }
    assert_int_equal(met, UINT32_MAX);
    dsdn_hash_table_free(&t);
}

static void an_entry_can_get_another_value(void **state)
{
    (void)state;
    struct dsdn_hash_table t = {0};
    const uint32_t key = 1;
    add(&t, key, 10);
    add(&t, key, 20);
    DSDN_HASH_TABLE_FIND(found, &t, &key, sizeof key)
        if (found.value == 20) dsdn_hash_table_set(&t, &found, UINTPTR_MAX);
    assert_true(has(&t, key, 10) && !has(&t, key, 20) && has(&t, key, UINTPTR_MAX));
    dsdn_hash_table_free(&t);
}

static void a_lack_of_memory_changes_nothing(void **state)
{
    (void)state;
    struct dsdn_hash_table t = {0};
    assert_false(dsdn_hash_table_reserve(&t, SIZE_MAX));
    assert_true(dsdn_hash_table_reserve(&t, 100));
    fail_nth(1);
    for (uint32_t key = 0; key < 100; key++) add(&t, key, key);
    assert_false(dsdn_hash_table_reserve(&t, 1000));
    for (uint32_t key = 0; key < 100; key++) assert_true(has(&t, key, key));
    dsdn_hash_table_clear(&t);
    for (uint32_t key = 100; key < 200; key++) add(&t, key, key);
    fail_nth(0);
    assert_true(t.cnt == 100 && !has(&t, 0, 0) && has(&t, 100, 100));
    dsdn_hash_table_free(&t);
}

/* Frees the table. */
static void order_of_keys(struct dsdn_hash_table t, uint8_t order[100])
{
    for (uint32_t key = 0; key < 100; key++) add(&t, key, key);
    DSDN_HASH_TABLE_EACH(at, &t) *order++ = (uint8_t)at.value;
    dsdn_hash_table_free(&t);
}

static void each_table_has_its_own_secret_unless_it_is_given_one(void **state)
{
    (void)state;
    uint8_t first[100], second[100];
    order_of_keys((struct dsdn_hash_table){0}, first);
    order_of_keys((struct dsdn_hash_table){0}, second);
    assert_memory_not_equal(first, second, sizeof first);
    order_of_keys(dsdn_hash_table_seeded(0), first);
    order_of_keys(dsdn_hash_table_seeded(0), second);
    assert_memory_equal(first, second, sizeof first);
    order_of_keys(dsdn_hash_table_seeded(1), second);
    assert_memory_not_equal(first, second, sizeof first);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_empty_table_has_nothing),
        cmocka_unit_test(it_agrees_with_a_plain_array),
        cmocka_unit_test(the_entries_of_a_key_come_oldest_first),
        cmocka_unit_test(a_walk_that_removes_misses_nothing),
        cmocka_unit_test(a_walk_in_parts_looks_at_few_slots_at_once),
        cmocka_unit_test(an_entry_can_get_another_value),
        cmocka_unit_test(a_lack_of_memory_changes_nothing),
        cmocka_unit_test(each_table_has_its_own_secret_unless_it_is_given_one),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
