/* karatsuba.h: multiplication modulo p with products of 32 by 32 bits, in LANES lanes.
 *
 * Each limb is split at bit 26, so a number is L + 2^26 H, where L and H have five limbs of weight 2^(51 i).
 * A product needs only three products of such numbers: L L', H H' and (L + H)(L' + H').  The third less the
 * other two is L H' + H L'.  That makes 75 products of halves instead of 100.
 *
 * A back end includes this file after lanes.h, and defines these:
 *   halves                    32 bits twice in each lane: a lower and an upper half
 *   split(a)                  the lowest 26 bits of a word, and the rest
 *   both(h)                   the sum of the two halves, as the lower one
 *   scaled(h, n)              n times each half
 *   lower(g, h), upper(g, h)  the product of the lower halves, and of the upper ones
 *   plus, shifted, low_bits   +, << and a mask, on words
 *   without(whole, part)      whole - part, where `part` sums some of the terms that `whole` sums
 *
 * Nothing here may wrap around.  tests/log/test_ed25519_bounds.c proves that by defining them on intervals,
 * so use no other operator on words than >>. */

static_assert(BIAS == 256, "the proof is for this one");

/* Of limbs up to DSDN_ED25519_LIMB_MAX. */
struct factor {
    halves limb[5];
};

INLINE struct factor small(struct sum a)
{
    struct factor r;
    LIMBS(i, 0) r.limb[i] = split(a.limb[i]);
    return r;
}

INLINE struct factor carry(struct sum a)
{
    return small(carried(a));
}

/* The three products, for one limb of the result. */
struct column {
    words low, high, all;
};

INLINE void add_product(struct column *c, halves x, halves x_both, halves y, halves y_both)
{
    c->low = plus(c->low, lower(x, y));
    c->high = plus(c->high, upper(x, y));
    c->all = plus(c->all, lower(x_both, y_both));
}

/* Returns the limb, and replaces *over, which the limb below has handed on. */
INLINE words finish(struct column c, words *over)
{
    const words middle = without(c.all, plus(c.low, c.high));
    const words limb = plus(plus(c.low, *over), shifted(low_bits(middle, 25), 26));
    *over = plus(middle >> 25, plus(c.high, c.high));
    return limb;
}

/* 2^255 is 19. */
INLINE words wrapped(words limb, words over)
{
    return plus(plus(limb, over), plus(shifted(over, 1), shifted(over, 4)));
}

/* The limbs of a result are not carried, and stay below those of 256 p. */
OUTLINE void multiply_to(struct sum *restrict r, const struct factor *restrict a,
                         const struct factor *restrict b)
{
    words over = ALL(0);
    LIMBS(k, 0)
    {
        struct column c = {};
        LIMBS(i, 0)
        {
            const halves x = a->limb[i], y = i <= k ? b->limb[k - i] : scaled(b->limb[5 + k - i], 19);
            add_product(&c, x, both(x), y, both(y));
        }
        r->limb[k] = finish(c, &over);
    }
    r->limb[0] = wrapped(r->limb[0], over);
}

/* Products of two different limbs occur twice. */
OUTLINE void square_to(struct sum *restrict r, const struct factor *restrict a)
{
    words over = ALL(0);
    LIMBS(k, 0)
    {
        struct column c = {};
        LIMBS(i, 0)
        {
            const int j = (5 + k - i) % 5;
            if (i > j) continue;
            const halves x = scaled(a->limb[i], i < j ? 2 : 1), y = scaled(a->limb[j], i > k ? 19 : 1);
            add_product(&c, x, both(x), y, both(y));
        }
        r->limb[k] = finish(c, &over);
    }
    r->limb[0] = wrapped(r->limb[0], over);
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
