/* amount.h: arithmetic on amounts and times that holds for any operands.
 *
 * In a sound state nothing here ever meets its limit: the genesis checks that all units of an asset fit 64
 * bits, and units only move.  But rows may come from a checkpoint that nobody verified, so sums stop at 2^64
 * - 1 and differences at 0.  No 128-bit division: that would be a call of the compiler's library. */
#ifndef DSDN_ROLES_AMOUNT_H
#define DSDN_ROLES_AMOUNT_H

#include "statemachine/table.h"

/* dsdn_capped_add: a + b, at most 2^64 - 1. */
static inline uint64_t dsdn_capped_add(uint64_t a, uint64_t b)
{
    uint64_t sum;
    return __builtin_add_overflow(a, b, &sum) ? UINT64_MAX : sum;
}

/* dsdn_capped_sub: a - b, at least 0. */
static inline uint64_t dsdn_capped_sub(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

/* dsdn_capped_mul: a * b, at most 2^64 - 1. */
static inline uint64_t dsdn_capped_mul(uint64_t a, uint64_t b)
{
    uint64_t product;
    return __builtin_mul_overflow(a, b, &product) ? UINT64_MAX : product;
}

/* dsdn_whole: a parameter as a number that is not negative, as every parameter in its range is. */
static inline uint64_t dsdn_whole(int64_t value)
{
    return value > 0 ? (uint64_t)value : 0;
}

/* dsdn_bps_of: floor(units * bps / 10000), never above units: more than 10000 basis points count as 10000.
 * Exact: with units = 10000 q + r the whole part is q * bps and only r * bps is divided. */
static inline uint64_t dsdn_bps_of(uint64_t units, uint64_t bps)
{
    if (bps > 10000) bps = 10000;
    return units / 10000 * bps + units % 10000 * bps / 10000;
}

/* One 32-bit digit of a long division (Knuth, TAOCP 4.3.1, algorithm D).  The divisor's top bit is set, and *rest is below it. */
static inline uint64_t dsdn_divide_digit(uint64_t *rest, uint32_t next, uint64_t divisor)
{
    dsdn_u128 dividend = (dsdn_u128)*rest << 32 | next;
    uint64_t digit = *rest / (divisor >> 32); /* slightly too high at worst */
    while ((dsdn_u128)digit * divisor > dividend) digit--;
    *rest = (uint64_t)dividend - digit * divisor;
    return digit;
}

/* dsdn_mul_div: floor(a * b / divisor), at most 2^64 - 1, which is also the result for a divisor of 0. */
static inline uint64_t dsdn_mul_div(uint64_t a, uint64_t b, uint64_t divisor)
{
    dsdn_u128 product = (dsdn_u128)a * b;
    uint64_t high = (uint64_t)(product >> 64), low = (uint64_t)product;
    if (high >= divisor) return UINT64_MAX;
    if (!high) return low / divisor;
    int shift = __builtin_clzll(divisor);
    uint64_t rest = high << shift | low >> 1 >> (63 - shift);
    low <<= shift;
    uint64_t upper = dsdn_divide_digit(&rest, (uint32_t)(low >> 32), divisor << shift);
    return upper << 32 | dsdn_divide_digit(&rest, (uint32_t)low, divisor << shift);
}

/* dsdn_mul_div_up: the same, rounded up. */
static inline uint64_t dsdn_mul_div_up(uint64_t a, uint64_t b, uint64_t divisor)
{
    uint64_t quotient = dsdn_mul_div(a, b, divisor);
    return dsdn_capped_add(quotient, (dsdn_u128)quotient * divisor != (dsdn_u128)a * b);
}

/* dsdn_part_of: floor(total * part / whole), total when part >= whole. */
static inline uint64_t dsdn_part_of(uint64_t total, uint64_t part, uint64_t whole)
{
    return part >= whole ? total : dsdn_mul_div(total, part, whole);
}

#endif
