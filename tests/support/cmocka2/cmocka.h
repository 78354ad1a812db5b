/* cmocka.h: with cmocka 2, this stands in front of its header, so that the tests compile as with cmocka 1. */
#ifndef DSDN_TESTS_CMOCKA2_H
#define DSDN_TESTS_CMOCKA2_H

#define CMOCKA_DISABLE_DEPRECATION_WARNINGS /* cmocka 1 lacks the replacements */
#include_next <cmocka.h>

#undef stop /* many rigs have a function of this name */

/* The tests use these in expressions, and on pointers to functions. */
#undef assert_null
#undef assert_non_null
#undef assert_ptr_equal
#undef assert_ptr_not_equal
#undef assert_in_range
#define assert_null(p)             assert_false((uintptr_t)(p))
#define assert_non_null(p)         assert_true((uintptr_t)(p))
#define assert_ptr_equal(a, b)     assert_uint_equal((uintptr_t)(a), (uintptr_t)(b))
#define assert_ptr_not_equal(a, b) assert_uint_not_equal((uintptr_t)(a), (uintptr_t)(b))
#define assert_in_range(value, least, most)                                                                  \
    _assert_uint_in_range((uintmax_t)(value), (uintmax_t)(least), (uintmax_t)(most), __FILE__, __LINE__)

#endif
