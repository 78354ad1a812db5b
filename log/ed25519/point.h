/* point.h: points of edwards25519, -x^2 + y^2 = 1 + d x^2 y^2, in LANES lanes.  Included after a back end's
 * multiply, square, carry and small (see portable.c).
 *
 * Extended coordinates and the formulas of Hisil, Wong, Carter, Dawson, "Twisted Edwards curves revisited"
 * (2008), sections 3.1 and 3.3.  They hold for all points of the curve without exception, so no lane needs a
 * case of its own. */

/* x = X/Z, y = Y/Z, T = XY/Z. */
struct point {
    struct sum x, y, z, t;
};

/* What an addition wants of its second point: y - x, y + x, 2dxy, each times Z, and Z. */
struct addend {
    struct factor minus, plus, product, z;
};

static const uint64_t curve_d[5] = {0x34dca135978a3, 0x1a8283b156ebd, 0x5e7a26001c029, 0x739c663a03cbb,
                                    0x52036cee2b6ff}; /* -121665/121666 */
static const uint64_t twice_d[5] = {0x69b9426b2f159, 0x35050762add7a, 0x3cf44c0038052, 0x6738cc7407977,
                                    0x2406d9dc56dff};
static const uint64_t root_of_minus_one[5] = {0x61b274a0ea0b0, 0xd5a5fc8f189d, 0x7ef5e9cbd0c60,
                                              0x78595a6804c9e, 0x2b8324804fc1d}; /* 2^((p-1)/4) */

INLINE struct point identity(void)
{
    return (struct point){number(zero), number(one), number(one), number(zero)};
}

OUTLINE struct factor times(struct factor a, struct factor b)
{
    return carry(multiply(a, b));
}

/* Where products are calls, these spare them copies of their operands. */
#ifndef MULTIPLY
#define MULTIPLY(r, a, b) ((r) = multiply(a, b))
#define SQUARE(r, a)      ((r) = square(a))
#endif

/* Additions and doublings end alike.  A doubling does not read T, so who doubles next saves it. */
INLINE void complete(struct point *p, const struct factor *e, const struct factor *f, const struct factor *g, const struct factor *h,
                     bool want_t)
{
    MULTIPLY(p->x, *e, *f);
    MULTIPLY(p->y, *g, *h);
    if (want_t) MULTIPLY(p->t, *e, *h);
    MULTIPLY(p->z, *f, *g);
}

/* The second half of an addition; z is Z1 Z2.  Where `negate` is set, the product counts negative. */
INLINE void add_to(struct point *p, const struct factor *minus, const struct factor *plus, const struct factor *product, words negate,
                   const struct sum *z, bool want_t)
{
    struct sum a, b, c;
    const struct factor y_minus_x = carry(subtract(p->y, p->x)), y_plus_x = carry(add(p->y, p->x)), t = carry(p->t);
    MULTIPLY(a, y_minus_x, *minus);
    MULTIPLY(b, y_plus_x, *plus);
    MULTIPLY(c, t, *product);
    const struct sum twice_z = add(*z, *z), less = subtract(twice_z, c), more = add(twice_z, c);
    const struct factor e = carry(subtract(b, a)), h = carry(add(b, a));
    const struct factor f = carry(choose_sum(negate, more, less)), g = carry(choose_sum(negate, less, more));
    complete(p, &e, &f, &g, &h, want_t);
}

INLINE void twice(struct point *p, bool want_t)
{
    struct sum a, b, c, both;
    const struct factor x = carry(p->x), y = carry(p->y), z = carry(p->z), x_plus_y = carry(add(p->x, p->y));
    SQUARE(a, x);
    SQUARE(b, y);
    SQUARE(c, z);
    SQUARE(both, x_plus_y);
    const struct sum sum = add(a, b), difference = subtract(a, b);
    const struct factor e = carry(subtract(sum, both)), f = carry(add(add(c, c), difference));
    const struct factor g = carry(difference), h = carry(sum);
    complete(p, &e, &f, &g, &h, want_t);
}

OUTLINE struct factor squares(struct factor a, int n)
{
    while (n--) a = carry(square(a));
    return a;
}

/* a^(2^250 - 1), and a^11. */
OUTLINE struct factor power_250(struct factor a, struct factor *a11)
{
    struct factor a2 = squares(a, 1), a9 = times(squares(a2, 2), a);
    *a11 = times(a9, a2);
    struct factor ones5 = times(squares(*a11, 1), a9); /* a^(2^5 - 1) */
    struct factor ones10 = times(squares(ones5, 5), ones5), ones20 = times(squares(ones10, 10), ones10);
    struct factor ones40 = times(squares(ones20, 20), ones20), ones50 = times(squares(ones40, 10), ones10);
    struct factor ones100 = times(squares(ones50, 50), ones50),
                  ones200 = times(squares(ones100, 100), ones100);
    return times(squares(ones200, 50), ones50);
}

/* 1/a = a^(p - 2); 0 of 0. */
OUTLINE struct factor inverse(struct factor a)
{
    struct factor a11, ones250 = power_250(a, &a11);
    return times(squares(ones250, 5), a11);
}
