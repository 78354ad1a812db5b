/* numbers.h: numbers in slots, and numbers.def as functions: do_i32_add(a, b) takes slots and returns one.
 *
 * A slot has 64 bits; numbers of 32 are filled up with zeros.  Floats need the environment of
 * wasm_floats_begin. */
#ifndef DSDN_SINKS_WASM_NUMBERS_H
#define DSDN_SINKS_WASM_NUMBERS_H

#include <float.h>
#include <math.h>

#include "roles/wasm/machine.h"

_Static_assert(FLT_EVAL_METHOD == 0, "floats have to be rounded after each operation");

typedef uint32_t u32;
typedef int32_t s32;
typedef uint64_t u64;
typedef int64_t s64;
typedef float f32;
typedef double f64;

/* Not memcpy: with a variable that has an address, a sanitizer keeps fast.c's calls from becoming jumps. */
union narrow {
    u32 bits;
    f32 value;
};
union wide {
    u64 bits;
    f64 value;
};

static inline u32 get_u32(u64 slot)
{
    return (u32)slot;
}
static inline s32 get_s32(u64 slot)
{
    return (s32)(u32)slot;
}
static inline u64 get_u64(u64 slot)
{
    return slot;
}
static inline s64 get_s64(u64 slot)
{
    return (s64)slot;
}
static inline f32 get_f32(u64 slot)
{
    return ((union narrow){.bits = (u32)slot}).value;
}
static inline f64 get_f64(u64 slot)
{
    return ((union wide){.bits = slot}).value;
}
static inline u64 put_u32(u32 v)
{
    return v;
}
static inline u64 put_u64(u64 v)
{
    return v;
}
static inline u64 put_f32(f32 v)
{
    return __builtin_expect(v == v, 1) ? ((union narrow){.value = v}).bits : 0x7FC00000u;
}
static inline u64 put_f64(f64 v)
{
    return __builtin_expect(v == v, 1) ? ((union wide){.value = v}).bits : 0x7FF8000000000000u;
}

/* Of two zeros, -0 is the lesser one. */
#define LEAST_AND_MOST(type)                                                                                 \
    static inline type least_##type(type x, type y)                                                          \
    {                                                                                                        \
        return x != x || y != y ? x + y : x < y || (x == y && signbit(x)) ? x : y;                           \
    }                                                                                                        \
    static inline type most_##type(type x, type y)                                                           \
    {                                                                                                        \
        return x != x || y != y ? x + y : x > y || (x == y && !signbit(x)) ? x : y;                          \
    }
LEAST_AND_MOST(f32)
LEAST_AND_MOST(f64)

#define WITHIN(bounds) ((bounds) ? 0 : DSDN_WASM_TRAP_CONVERSION)

/* The values of numbers.def are converted to their type once more, which is meant. */
#define UNARY(name, operand, result, value)                                                                  \
    static inline u64 do_##name(u64 a)                                                                       \
    {                                                                                                        \
        operand x = get_##operand(a);                                                                        \
        return put_##result((result)(value));                                                                \
    }
#define BINARY(name, operand, result, value)                                                                 \
    static inline u64 do_##name(u64 a, u64 b)                                                                \
    {                                                                                                        \
        operand x = get_##operand(a), y = get_##operand(b);                                                  \
        return put_##result((result)(value));                                                                \
    }
#define UNARY_OR(name, operand, result, trap, value)                                                         \
    static inline u32 trap_##name(u64 a)                                                                     \
    {                                                                                                        \
        operand x = get_##operand(a);                                                                        \
        return trap;                                                                                         \
    }                                                                                                        \
    UNARY(name, operand, result, value)
#define BINARY_OR(name, operand, result, trap, value)                                                        \
    static inline u32 trap_##name(u64 a, u64 b)                                                              \
    {                                                                                                        \
        operand x = get_##operand(a), y = get_##operand(b);                                                  \
        (void)x;                                                                                             \
        return trap;                                                                                         \
    }                                                                                                        \
    BINARY(name, operand, result, value)
#include "sinks/wasm/numbers.def"

#endif
