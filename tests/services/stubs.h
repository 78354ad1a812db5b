/* stubs.h: short definitions of replaced functions, and a record of the calls that they receive.  Each needs
 * its --wrap in the test's `link:` comment. */
#ifndef DSDN_TESTS_SERVICES_STUBS_H
#define DSDN_TESTS_SERVICES_STUBS_H

#include "tests/support/host_says.h"

#pragma GCC diagnostic ignored "-Wunused-parameter"

static char calls[8192];

static inline __attribute__((format(printf, 1, 2))) void called(const char *format, ...)
{
    size_t len = strlen(calls);
    va_list args;
    if (len && len < sizeof calls - 1) calls[len++] = ' ';
    va_start(args, format);
    (void)vsnprintf(calls + len, sizeof calls - len, format, args);
    va_end(args);
}

/* Compares the calls since the last check, and forgets them. */
#define assert_calls(expected) (assert_string_equal(calls, expected), calls[0] = 0)

#define STUB(type, name, parameters, ...)                                                                    \
    INSTEAD(type, name, parameters)                                                                          \
    {                                                                                                        \
        return __VA_ARGS__;                                                                                  \
    }

#define STUB_VOID(name, parameters, ...)                                                                     \
    INSTEAD(void, name, parameters)                                                                          \
    {                                                                                                        \
        __VA_ARGS__;                                                                                         \
    }

/* These record their names.  A STEP fails as fail_call.h says. */
#define STEP(name, ...)      STUB(int, name, (__VA_ARGS__, ERROR), called(#name), call_fails(#name, why))
#define STEP_VOID(name, ...) STUB_VOID(name, (__VA_ARGS__), called(#name))

static inline void reset_stubs(void)
{
    calls[0] = 0;
    forget_lines();
    fail_call(0, DSDN_OK);
    ticks_ms = 100000;
    unix_ms = 1000000;
}

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define TEST(name)   cmocka_unit_test_setup_teardown(name, set_up, tear_down)

/* Inserts a row.  Earlier pointers into its table may become invalid. */
#define ADD_ROW(state, prefix, table, key)                                                                   \
    (assert_int_equal(dsdn_table_reserve(&(state)->tables[prefix##_TABLE_##table], 1, NULL), 0),             \
     prefix##_##table##_edit_indexed(state, prefix##_##table##_insert(state, key)))

#endif
