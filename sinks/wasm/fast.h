/* fast.h: the instructions of the fast loop.
 *
 * A frame of the machine's stack is their set of registers: an instruction names slots from the frame's first
 * one on, and what the one before left is also in the accumulator.  So most of what a stack machine pushes
 * and pops is never written.
 *
 * An instruction is some words of 64 bits: its function, then
 *
 *     numbers          d, x, y u16 or i32      d = x op y
 *     loads            d, x, offset u32        d = [x + offset]
 *     loads from sums  d, x, y u16 or i32      d = [x + y], the sum modulo 2^32
 *     stores           x, y, offset u32        [x + offset] = y
 *     branches         x, y, way i32           words to go from this word on, and then
 *                      back i32, least u32     for the count of steps, see below
 *
 * where what is not said is u16.  A form says where operands come from: S a slot, I the instruction itself,
 * A the accumulator.  The second of each pair of forms also stores its result in d.
 *
 * Steps.  The number of a cell is also its number of steps from cell 0 in a straight line, so only what jumps
 * has to count.  `left` is the steps that are left, plus the number of the cell that comes next: a jump from
 * cell i to t takes `back` = i + 1 - t from it.  No cell runs twice between two jumps back, functions or
 * returns.  So one check there is enough: fast.c goes on when the longest function fits into what is left,
 * that is when `left` is at least t and its length, which is `least`. */
#ifndef DSDN_SINKS_WASM_FAST_H
#define DSDN_SINKS_WASM_FAST_H

#include "sinks/wasm/machine.h"

/* Forms, in pairs for those that have a result. */
enum { WASM_SS, WASM_SI, WASM_AS, WASM_AI, WASM_SA, WASM_FORMS };
enum { WASM_S, WASM_A };

/* Comparisons that branches contain: those of i32, then of i64, in the order of their numbers. */
#define WASM_COMPARISONS(X)                                                                                  \
    X(i32_eq)                                                                                                \
    X(i32_ne)                                                                                                \
    X(i32_lt_s)                                                                                              \
    X(i32_lt_u)                                                                                              \
    X(i32_gt_s)                                                                                              \
    X(i32_gt_u) X(i32_le_s) X(i32_le_u) X(i32_ge_s) X(i32_ge_u) X(i64_eq) X(i64_ne) X(i64_lt_s) X(i64_lt_u)  \
        X(i64_gt_s) X(i64_gt_u) X(i64_le_s) X(i64_le_u) X(i64_ge_s) X(i64_ge_u)

enum wasm_fast {
#define UNARY(name, ...)     WASM_FAST_##name, WASM_LAST_##name = WASM_FAST_##name + 3,
#define BINARY(name, ...)    WASM_FAST_##name, WASM_LAST_##name = WASM_FAST_##name + 2 * WASM_FORMS - 1,
#define UNARY_OR(name, ...)  UNARY(name)
#define BINARY_OR(name, ...) BINARY(name)
#define LOAD(name, ...)      UNARY(name)
#define STORE(name, ...)     WASM_FAST_##name, WASM_LAST_##name = WASM_FAST_##name + WASM_FORMS - 1,
#include "sinks/wasm/numbers.def"
#define LOAD(name, ...) WASM_SUM_##name, WASM_LAST_SUM_##name = WASM_SUM_##name + 2 * WASM_FORMS - 1,
#include "sinks/wasm/numbers.def"
#define X(name) WASM_IF_##name, WASM_LAST_IF_##name = WASM_IF_##name + WASM_FORMS - 1,
    WASM_COMPARISONS(X)
#undef X
        WASM_IF_ZERO,                    /* S, A: x */
    WASM_IF_NOT_ZERO = WASM_IF_ZERO + 2, /* S, A */
    WASM_JUMP = WASM_IF_NOT_ZERO + 2,
    WASM_BY_TABLE, /* S, A: x u16, 0, last u32; then way and the words of a branch for each target */
    WASM_CONST = WASM_BY_TABLE + 2,        /* d; 64 bits; a pair */
    WASM_GET_GLOBAL = WASM_CONST + 2,      /* d, 0, slot u32; a pair */
    WASM_SET_GLOBAL = WASM_GET_GLOBAL + 2, /* S, A: x, 0, slot u32 */
    WASM_COPY = WASM_SET_GLOBAL + 2,       /* S, A: d, x; leaves the accumulator alone */
    WASM_MOVE = WASM_COPY + 2,             /* d, x, count: slots from x on */
    WASM_SELECT,                           /* S, A: d, x, y, condition z; a pair of each */
    WASM_CALL = WASM_SELECT + 4, /* first parameter, link, next cell u32; first cell of the function */
    WASM_CALL_HOST,              /* the same, for a function with WASM_HOST */
    WASM_CALL_INDIRECT,          /* the same; table's slot u32, type u32; this cell u32, slot of the number */
    WASM_ENTER,                  /* first local, locals; its cell u32, least u32 */
    WASM_RETURN,                 /* link, next cell u32 */
    WASM_RETURN_ONE,             /* S, A: link, x, next cell u32 */
    WASM_RETURN_SOME = WASM_RETURN_ONE + 2, /* link, x, next cell u32; count */
    WASM_LEAVE,                             /* cell: exact.c carries it out */
    WASM_FAST_CNT
};

typedef int wasm_fast_function(const uint64_t *ip, uint64_t *fp, uint64_t a, uint8_t *memory, int64_t left,
                               struct wasm_machine *m);
extern wasm_fast_function *const wasm_fast_functions[WASM_FAST_CNT];

#endif
