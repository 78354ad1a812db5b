/* The fast path of tests/support/asan_copy.c hands a call to AddressSanitizer exactly when a byte is poisoned or the
 * ranges overlap.  Otherwise it writes the right bytes and no others.  This program takes the place of the runtime's two
 * functions, and is itself compiled without sanitizers. */
#include "tests/support/asan_copy.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdint.h>

#include <cmocka.h>

void __asan_poison_memory_region(const volatile void *start, size_t len);
void __asan_unpoison_memory_region(const volatile void *start, size_t len);

enum { SIZE = ASAN_COPY_MAX + 32, UNTOUCHED = 0, FILL = 0xa5 };

static _Alignas(8) uint8_t source[SIZE], target[SIZE];
static bool handed_over;

void *__real___asan_memcpy(void *to, const void *from, size_t len)
{
    (void)from, (void)len;
    handed_over = true;
    return to;
}

void *__real___asan_memset(void *to, int value, size_t len)
{
    (void)value, (void)len;
    handed_over = true;
    return to;
}

static bool copy_is_handed_over(uint8_t *to, const uint8_t *from, size_t len)
{
    handed_over = false;
    assert_ptr_equal(__wrap___asan_memcpy(to, from, len), to);
    return handed_over;
}

static bool fill_is_handed_over(uint8_t *to, size_t len)
{
    handed_over = false;
    assert_ptr_equal(__wrap___asan_memset(to, FILL, len), to);
    return handed_over;
}

static void the_right_bytes_are_written(void **state)
{
    (void)state;
    for (size_t i = 0; i < SIZE; i++) source[i] = (uint8_t)(1 + i % 251);
    for (size_t len = 1; len <= ASAN_COPY_MAX; len++) {
        size_t at = 1 + len % 11;
        for (size_t i = 0; i < SIZE; i++) target[i] = UNTOUCHED;
        assert_false(copy_is_handed_over(target + at, source + 3, len));
        for (size_t i = 0; i < SIZE; i++) assert_int_equal(target[i], i - at < len ? source[i - at + 3] : UNTOUCHED);
        assert_false(fill_is_handed_over(target + at, len));
        for (size_t i = 0; i < SIZE; i++) assert_int_equal(target[i], i - at < len ? FILL : UNTOUCHED);
    }
}

/* Poison can begin at any byte, and ends at a multiple of eight. */
static void every_poisoned_byte_is_found(void **state)
{
    (void)state;
    for (size_t first = 0; first < 160; first++) {
        size_t end = first / 8 * 8 + 8;
        __asan_poison_memory_region(target + first, end - first);
        for (size_t at = 0; at < 24; at++)
            for (size_t len = 1; len < 160; len++) {
                bool poisoned = at < end && at + len > first;
                assert_int_equal(copy_is_handed_over(target + at, source, len), poisoned);
                assert_int_equal(copy_is_handed_over(source, target + at, len), poisoned);
                assert_int_equal(fill_is_handed_over(target + at, len), poisoned);
            }
        __asan_unpoison_memory_region(target, SIZE);
    }
}

static void overlaps_and_long_ranges_are_handed_over(void **state)
{
    (void)state;
    for (size_t at = 0; at <= 80; at++) assert_int_equal(copy_is_handed_over(target + at, target + 40, 20), at > 20 && at < 60);
    assert_true(copy_is_handed_over(target, source, ASAN_COPY_MAX + 1));
    assert_true(copy_is_handed_over(target, source, SIZE_MAX));
    assert_true(fill_is_handed_over(target, SIZE_MAX));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_right_bytes_are_written),
        cmocka_unit_test(every_poisoned_byte_is_found),
        cmocka_unit_test(overlaps_and_long_ranges_are_handed_over),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
