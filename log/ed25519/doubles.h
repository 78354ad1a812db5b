/* doubles.h: multiplication modulo p with the fused multiply-add of doubles, in LANES lanes.  A back end
 * includes it after lanes.h and defines FUSED(a, b, c), which is a b + c with one rounding.  BIAS must be 1024.
 *
 * Five limbs need 25 products of five instructions each.  The ten limbs that 32-bit multipliers take would need
 * 100 products of two instructions each, and longer carries. */

/* Makes the compiler add to two sums here.  It would otherwise compute all products first, and keep most of them on the stack.  A back
 * end that defines REGISTER, the constraint for one of its vectors, gets this. */
#ifdef REGISTER
#define SETTLE(a, b) __asm__ volatile("" : REGISTER(a), REGISTER(b))
#else
#define SETTLE(a, b) ((void)0)
#endif

#ifndef MASK_OR
#define MASK_OR(x, mask, bits) (((x) & (mask)) | (bits))
#endif

typedef double reals __attribute__((vector_size(8 * LANES)));
#define REAL(x) ((reals){0} + (x))

/* Whole numbers of at most 2^51 + 2^17. */
struct factor {
    reals limb[5];
};

/* Whole numbers below 2^52 become doubles when the bits of 2^52 are put above them. */
INLINE struct factor small(struct sum a)
{
    const reals two52 = REAL(0x1p52);
    struct factor r;
    LIMBS(i, 0) r.limb[i] = (reals)(a.limb[i] | (words)two52) - two52;
    return r;
}

/* small(carried(a)), in an order in which AVX-512 masks a limb and sets its exponent with one instruction. */
INLINE struct factor carry(struct sum a)
{
    const reals two52 = REAL(0x1p52);
    struct factor r;
    LIMBS(i, 0) {
        const words from_below = i ? a.limb[(i + 4) % 5] >> 51 : TIMES_19(a.limb[4] >> 51);
        r.limb[i] = (reals)(MASK_OR(a.limb[i], ALL(LIMB), (words)two52) + from_below) - two52;
    }
    return r;
}

/* The product of two limbs is split exactly, in every rounding mode:
 *   high = fma(a, b, 2^103) is 2^103 + 2^51 h, h being one of the two whole numbers next to ab / 2^51;
 *   low = fma(a, b, 2^103 + 3 * 2^51 - high) is 3 * 2^51 + (ab - 2^51 h), which lies between 2^52 and 2^53.
 * Both are summed as the integers that their bits are, and what the exponents add is taken off a column at
 * once: HIGH and LOW a product.  A low part may be negative; 2^7 p keeps the sums positive. */
#define HIGH 0x4660000000000000u /* the bits of 2^103 */
#define LOW  0x4338000000000000u /* the bits of 3 * 2^51 */

/* How many products a column has (column 9 gets high parts only). */
#define PRODUCTS(column)                                                                                     \
    ((uint64_t)((column) < 0 || (column) > 8 ? 0 : (column) < 5 ? (column) + 1 : 9 - (column)))
#define EXPONENTS(column) (PRODUCTS(column) * LOW + PRODUCTS((column)-1) * HIGH)
#define EXTRA(limb)       (128 * PRIME(limb) - EXPONENTS(limb) - 19 * EXPONENTS((limb) + 5))

INLINE struct sum folded(const words column[10])
{
    static const uint64_t extras[5] = {EXTRA(0), EXTRA(1), EXTRA(2), EXTRA(3), EXTRA(4)};
    const uint64_t *extra = extras;
    struct sum r;
    __asm__("" : "+r"(extra)); /* one load each, where the compiler would build a constant in three steps */
    LIMBS(i, 0) {
        words upper = column[i + 5], twice = upper + upper, lower = column[i] + upper;
        SETTLE(twice, lower);
        r.limb[i] = lower + twice + (upper << 4) + ALL(extra[i]);
    }
    return r;
}

INLINE void product(reals a, reals b, words *low, words *high)
{
    const reals two103 = REAL(0x1p103), both = REAL(0x1p103 + 0x1.8p52);
    reals h = FUSED(a, b, two103);
    *low += (words)FUSED(a, b, both - h);
    *high += (words)h;
    SETTLE(*low, *high);
}

/* Real functions: inlined into all their places they would outgrow the instruction cache. */
OUTLINE void multiply_to(struct sum *restrict r, const struct factor *restrict a,
                         const struct factor *restrict b)
{
    words column[10] = {ALL(0)};
#pragma GCC unroll 16
    for (int c = 0; c < 9; c++)
#pragma GCC unroll 16
        for (int i = 0; i < 5; i++)
            if (c >= i && c - i < 5) product(a->limb[i], b->limb[c - i], &column[c], &column[c + 1]);
    *r = folded(column);
}

/* Products of two different limbs occur twice. */
OUTLINE void square_to(struct sum *restrict r, const struct factor *restrict a)
{
    words column[10] = {ALL(0)}, same[10] = {ALL(0)};
#pragma GCC unroll 16
    for (int c = 0; c < 9; c++)
#pragma GCC unroll 16
        for (int i = 0; i < 5; i++) {
            if (c > 2 * i && c - i < 5) product(a->limb[i], a->limb[c - i], &column[c], &column[c + 1]);
            if (c == 2 * i) product(a->limb[i], a->limb[i], &same[c], &same[c + 1]);
        }
#pragma GCC unroll 16
    for (int c = 0; c < 10; c++) column[c] += column[c] + same[c];
    *r = folded(column);
}

#define MULTIPLY(r, a, b) multiply_to(&(r), &(a), &(b))
#define SQUARE(r, a)      square_to(&(r), &(a))

INLINE struct sum multiply(struct factor a, struct factor b)
{
    struct sum r;
    multiply_to(&r, &a, &b);
    return r;
}

INLINE struct sum square(struct factor a)
{
    struct sum r;
    square_to(&r, &a);
    return r;
}
