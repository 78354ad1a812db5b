/* halves.h: multiplication modulo p for WebAssembly, which has no products of 128 bits.  Included by portable.c.
 *
 * Each limb is split at bit 26, so half i weighs 2^ceil(25.5 i).  Limbs are below 2^54 and upper halves below 2^28.  The largest
 * column is the first, with five products of upper halves that count 38 times each: it stays below 2^63.7. */

INLINE void split(uint64_t halves[10], const struct factor *a)
{
#pragma GCC unroll 5
    for (int i = 0; i < 5; i++) {
        halves[2 * i] = a->limb[i] & ((1 << 26) - 1);
        halves[2 * i + 1] = a->limb[i] >> 26;
    }
}

/* The limbs of the result are below 2^52. */
INLINE void join(struct sum *r, const uint64_t column[10])
{
    uint64_t over = 0;
#pragma GCC unroll 5
    for (int i = 0; i < 5; i++) {
        uint64_t low = column[2 * i], high = column[2 * i + 1] + (low >> 26);
        r->limb[i] = (low & ((1 << 26) - 1)) + (high << 26 & LIMB) + over;
        over = high >> 25;
    }
    r->limb[0] += 19 * over;
}

/* Two upper halves weigh twice as much as their column, and 2^255 is 19. */
OUTLINE void multiply_to(struct sum *restrict r, const struct factor *restrict a, const struct factor *restrict b)
{
    uint64_t x[10], y[10], column[10] = {0};
    split(x, a);
    split(y, b);
#pragma GCC unroll 10
    for (int c = 0; c < 10; c++)
#pragma GCC unroll 10
        for (int i = 0; i < 10; i++) column[c] += (x[i] << (i & ~c & 1)) * (i <= c ? y[c - i] : 19 * y[10 + c - i]);
    join(r, column);
}

OUTLINE void square_to(struct sum *restrict r, const struct factor *restrict a)
{
    uint64_t x[10], column[10] = {0};
    split(x, a);
#pragma GCC unroll 10
    for (int i = 0; i < 10; i++)
#pragma GCC unroll 10
        for (int j = 0; j < 10; j++)
            if (i <= j) column[(i + j) % 10] += (x[i] << ((i & j & 1) + (i < j))) * (i + j < 10 ? x[j] : 19 * x[j]);
    join(r, column);
}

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
