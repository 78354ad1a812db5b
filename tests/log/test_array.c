/* link: --wrap=malloc --wrap=calloc --wrap=realloc --wrap=mmap --wrap=mremap */
/* The growing array keeps its items, stays within its limits, and is unchanged when it cannot grow. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "log/array.h"
#include "tests/support/fail_nth.h"

struct pair {
    uint64_t first, second;
};

static void adding_keeps_the_order_and_seldom_allocates(void **state)
{
    (void)state;
    struct pair *items = nullptr;
    uint32_t cnt = 0, cap = 0;
    fail_nth(40);
    for (uint64_t i = 0; i < 100000; i++) assert_true(ARRAY_ADD(items, cnt, cap, (struct pair){i, cnt}));
    fail_nth(0);
    assert_int_equal(cnt, 100000);
    assert_true(cap >= cnt && cap <= cnt + (cnt / 2) + 4);
    for (uint32_t i = 0; i < cnt; i++) assert_true(items[i].first == i && items[i].second == i);
    free(items);
}

static void inserting_moves_the_later_items(void **state)
{
    (void)state;
    char *text = nullptr;
    size_t len = 0, cap = 0;
    const size_t places[] = {0, 0, 2, 1, 4, 0, 3};
    for (size_t i = 0; i < sizeof places / sizeof *places; i++)
        assert_true(ARRAY_INSERT(text, len, cap, places[i], (char)('a' + i)));
    assert_true(ARRAY_ADD(text, len, cap, '\0'));
    assert_string_equal(text, "fbdgace");
    free(text);
}

static void a_lack_of_memory_changes_nothing(void **state)
{
    (void)state;
    int *items = nullptr, evaluations = 0;
    size_t cnt = 0, cap = 0;
    do assert_true(ARRAY_ADD(items, cnt, cap, 7));
    while (cnt < cap);
    const int *const place = items;
    const size_t full = cap;
    fail_nth(1);
    assert_false(ARRAY_ADD(items, cnt, cap, ++evaluations));
    assert_false(ARRAY_INSERT(items, cnt, cap, 0, ++evaluations));
    assert_false(ARRAY_ROOM(items, cnt, cap));
    assert_false(ARRAY_RESERVE_ZEROED(items, cap, full + 1));
    assert_true(ARRAY_RESERVE(items, cap, full));
    fail_nth(0);
    assert_true(items == place && cnt == full && cap == full && !evaluations);
    for (size_t i = 0; i < cnt; i++) assert_int_equal(items[i], 7);
    free(items);
}

static void sizes_that_overflow_are_refused_without_allocating(void **state)
{
    (void)state;
    struct pair *pairs = nullptr;
    uint8_t *bytes = nullptr;
    size_t wide = 0;
    uint64_t beyond = (uint64_t)UINT32_MAX + 2;
    uint32_t narrow = 0, full = UINT32_MAX, cnt = UINT32_MAX;
    fail_nth(1);
    assert_false(ARRAY_RESERVE(pairs, wide, (SIZE_MAX / sizeof *pairs) + 2));
    assert_false(ARRAY_RESERVE(bytes, narrow, beyond));
    assert_false(ARRAY_ROOM(bytes, cnt, full));
    assert_true(fail_nth(0));
    assert_true(!pairs && !bytes && !wide && !narrow && full == UINT32_MAX);
}

static void the_capacity_stops_at_the_limit(void **state)
{
    (void)state;
    uint8_t *bytes = nullptr;
    size_t cap = 0;
    for (size_t len = 1; len <= 1000; len++) assert_true(ARRAY_RESERVE_UP_TO(bytes, cap, len, 1000));
    assert_int_equal(cap, 1000);
    assert_false(ARRAY_RESERVE_UP_TO(bytes, cap, 1001, 1000));
    free(bytes);
}

static void new_room_is_zero_on_request(void **state)
{
    (void)state;
    uint64_t *items = nullptr;
    uint32_t cap = 0;
    for (uint32_t had = 0; had < 5000; had = cap) {
        assert_true(ARRAY_RESERVE_ZEROED(items, cap, had + 1));
        for (uint32_t i = 0; i < cap; i++) assert_int_equal(items[i], i < had ? UINT64_MAX : 0);
        memset(items, 0xff, cap * sizeof *items);
        void *litter = malloc(4 * sizeof *items * cap); /* the next growth may get this memory */
        assert_non_null(litter);
        free(memset(litter, 0xff, 4 * sizeof *items * cap));
    }
    free(items);
}

static void an_array_from_malloc_can_begin_without_a_capacity(void **state)
{
    (void)state;
    size_t cnt = 100, cap = 0;
    char *text = malloc(cnt);
    assert_non_null(text);
    memset(text, 'x', cnt);
    assert_true(ARRAY_ADD(text, cnt, cap, '\0'));
    assert_int_equal(strspn(text, "x"), 100);
    assert_true(cap >= cnt);
    free(text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(adding_keeps_the_order_and_seldom_allocates),
        cmocka_unit_test(inserting_moves_the_later_items),
        cmocka_unit_test(a_lack_of_memory_changes_nothing),
        cmocka_unit_test(sizes_that_overflow_are_refused_without_allocating),
        cmocka_unit_test(the_capacity_stops_at_the_limit),
        cmocka_unit_test(new_room_is_zero_on_request),
        cmocka_unit_test(an_array_from_malloc_can_begin_without_a_capacity),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
