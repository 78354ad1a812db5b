/* sink_rows.h: for tests that write rows into a state `s` and answer queries themselves, to try each
 * condition of a sink on its own. */
#ifndef DSDN_TESTS_SINK_ROWS_H
#define DSDN_TESTS_SINK_ROWS_H

#include "tests/support/fail_call.h"

#pragma GCC diagnostic ignored "-Wunused-parameter"

#define ID(number)     ((const uint8_t[32]){number})
#define ME             key.public_key
#define STATE          const struct dsdn_state *state
#define ROW(table, id) (room(&s, dsdn_TABLE_##table), dsdn_##table##_edit(&s, dsdn_##table##_insert(&s, id)))
#define ANSWER(type, name, value, ...)                                                                       \
    INSTEAD(type, name, (__VA_ARGS__))                                                                       \
    {                                                                                                        \
        return value;                                                                                        \
    }
/* Asserts that a condition is true, and false while one variable has another value. */
#define UNLESS(condition, variable, value)                                                                   \
    do {                                                                                                     \
        __typeof__(variable) before = (variable);                                                            \
        assert_true(condition);                                                                              \
        (variable) = (value);                                                                                \
        assert_false(condition);                                                                             \
        (variable) = before;                                                                                 \
    } while (0)

#endif
