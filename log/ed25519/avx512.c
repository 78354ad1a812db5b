/* avx512.c: eight signatures at a time with the 52-bit multiplication of AVX-512 IFMA.  Compiled with these
 * instructions enabled; call it only where dsdn_ed25519_backends lists it.  portable.c says what the
 * functions do. */
#include "log/ed25519/ed25519.h"

#if defined(__x86_64__)
#include <immintrin.h>

#define LANES 8
#define BIAS  1024
#define TIMES_19(x)                                                                                          \
    ((words)_mm512_madd52lo_epu64(_mm512_setzero_si512(), (__m512i)(x), _mm512_set1_epi64(19)))
#include "log/ed25519/lanes.h"

INLINE words swap_bytes(words w)
{
    const __m128i order = _mm_set_epi64x(0x08090a0b0c0d0e0f, 0x0001020304050607);
    return (words)_mm512_shuffle_epi8((__m512i)w, _mm512_broadcast_i32x4(order));
}

INLINE void load_rows(words out[4], const void *const rows[LANES])
{
    const __m512i low = _mm512_setr_epi64(0, 1, 8, 9, 4, 5, 12, 13);
    const __m512i high = _mm512_setr_epi64(2, 3, 10, 11, 6, 7, 14, 15);
    __m512i pair[4]; /* rows i and i + 4 */
    for (int i = 0; i < 4; i++)
        pair[i] = _mm512_inserti64x4(_mm512_castsi256_si512(_mm256_loadu_si256(rows[i])),
                                     _mm256_loadu_si256(rows[i + 4]), 1);
    __m512i even0 = _mm512_unpacklo_epi64(pair[0], pair[1]), odd0 = _mm512_unpackhi_epi64(pair[0], pair[1]);
    __m512i even2 = _mm512_unpacklo_epi64(pair[2], pair[3]), odd2 = _mm512_unpackhi_epi64(pair[2], pair[3]);
    out[0] = (words)_mm512_permutex2var_epi64(even0, low, even2);
    out[1] = (words)_mm512_permutex2var_epi64(odd0, low, odd2);
    out[2] = (words)_mm512_permutex2var_epi64(even0, high, even2);
    out[3] = (words)_mm512_permutex2var_epi64(odd0, high, odd2);
}

/* Limbs below 2^52: the processor ignores what is above. */
struct factor {
    words limb[5];
};

INLINE struct factor small(struct sum a)
{
    return (struct factor){{a.limb[0], a.limb[1], a.limb[2], a.limb[3], a.limb[4]}};
}

INLINE struct factor carry(struct sum a)
{
    return small(carried(a));
}

/* sum + the low and the high 52 bits of a b. */
INLINE words low(words sum, words a, words b)
{
    return (words)_mm512_madd52lo_epu64((__m512i)sum, (__m512i)a, (__m512i)b);
}

INLINE words high(words sum, words a, words b)
{
    return (words)_mm512_madd52hi_epu64((__m512i)sum, (__m512i)a, (__m512i)b);
}

/* Columns of 51 bits; those from 5 on count 19 times, 5 places lower.  All sums stay below 2^60. */
INLINE struct sum folded(const words column[10])
{
    struct sum r;
    words nineteen = ALL(19);
    __asm__("" : "+v"(nineteen)); /* keeps it one multiplication, where compilers would shift and add */
    LIMBS(i, 0) r.limb[i] = column[i] + column[i + 5] * nineteen;
    return r;
}

/* The high half of a product weighs 2^52, twice the next column: high halves come first and are doubled
 * together. */
INLINE struct sum multiply(struct factor a, struct factor b)
{
    words column[10] = {ALL(0)};
#pragma GCC unroll 16
    for (int i = 0; i < 5; i++)
#pragma GCC unroll 16
        for (int j = 0; j < 5; j++) column[i + j + 1] = high(column[i + j + 1], a.limb[i], b.limb[j]);
#pragma GCC unroll 16
    for (int i = 1; i < 10; i++) column[i] += column[i];
#pragma GCC unroll 16
    for (int i = 0; i < 5; i++)
#pragma GCC unroll 16
        for (int j = 0; j < 5; j++) column[i + j] = low(column[i + j], a.limb[i], b.limb[j]);
    return folded(column);
}

/* Products of two different limbs occur twice. */
INLINE struct sum square(struct factor a)
{
    words column[10] = {ALL(0)};
#pragma GCC unroll 16
    for (int i = 0; i < 5; i++)
#pragma GCC unroll 16
        for (int j = i + 1; j < 5; j++) column[i + j + 1] = high(column[i + j + 1], a.limb[i], a.limb[j]);
#pragma GCC unroll 16
    for (int i = 1; i < 10; i++) column[i] += column[i];
#pragma GCC unroll 16
    for (int i = 0; i < 5; i++)
#pragma GCC unroll 16
        for (int j = i + 1; j < 5; j++) column[i + j] = low(column[i + j], a.limb[i], a.limb[j]);
#pragma GCC unroll 16
    for (int i = 0; i < 5; i++) column[2 * i + 1] = high(column[2 * i + 1], a.limb[i], a.limb[i]);
#pragma GCC unroll 16
    for (int i = 1; i < 10; i++) column[i] += column[i];
#pragma GCC unroll 16
    for (int i = 0; i < 5; i++) column[2 * i] = low(column[2 * i], a.limb[i], a.limb[i]);
    return folded(column);
}

#include "log/ed25519/point.h"
#include "log/ed25519/scalar.h"
#include "log/ed25519/verify.h"
#include "log/ed25519/table.h"

const struct dsdn_ed25519_backend dsdn_ed25519_avx512 = {"avx512", 1, verify, make_keys, products};

#endif
