/* Proves that no number of the back end simd128 wraps around, by running its real code on intervals.
 *
 * The code is compiled with two lanes: the first has the least value that a word can have, and the second the
 * greatest.  Each operation that could wrap is replaced by one that fails then.
 *
 * One run stands for all, because no interval depends on the data or on the number of rounds.  Every factor
 * is widened to the largest that there is, so every product has the same interval.  A coordinate of a point
 * is a product, a constant or an unpacked number, and each operand of a sum is widened to hold any of those.
 */
#include "log/ed25519/ed25519.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define DSDN_ED25519_CALLS
#define LANES       2
#define BIAS        256
#define TIMES_19(x) (assert_true((x)[1] <= UINT32_MAX / 19), (x) * 19)

#define add        plain_add
#define subtract   plain_subtract
#define negative   plain_negative
#define choose_sum plain_choose_sum
#define carried    plain_carried
#define unpack     plain_unpack
#define pack       plain_pack
#include "log/ed25519/lanes.h"
#undef add
#undef subtract
#undef negative
#undef choose_sum
#undef carried
#undef unpack
#undef pack

/* ---- what karatsuba.h asks for ---- */

typedef struct {
    words low, high;
} halves;

static words up_to(uint64_t most)
{
    return (words){0, most};
}

static words plus(words a, words b)
{
    assert_true(a[1] <= UINT64_MAX - b[1]);
    return a + b;
}

/* No term is negative. */
static words without(words whole, words)
{
    return up_to(whole[1]);
}

static words shifted(words a, int bits)
{
    assert_true(a[1] <= UINT64_MAX >> bits);
    return a << bits;
}

static words low_bits(words, int bits)
{
    return up_to(((uint64_t)1 << bits) - 1);
}

static halves narrow(words low, words high)
{
    assert_true(low[1] <= UINT32_MAX && high[1] <= UINT32_MAX);
    return (halves){low, high};
}

static halves split(words a)
{
    assert_true(a[1] <= DSDN_ED25519_LIMB_MAX);
    return narrow(low_bits(a, 26), up_to(DSDN_ED25519_LIMB_MAX >> 26));
}

static halves both(halves h)
{
    return narrow(h.low + h.high, h.low + h.high);
}

static halves scaled(halves h, uint32_t n)
{
    return narrow(h.low * n, h.high * n);
}

static words lower(halves g, halves h)
{
    return g.low * h.low;
}

static words upper(halves g, halves h)
{
    return g.high * h.high;
}

/* ---- lanes.h ---- */

static struct sum coordinate; /* holds every one */

static struct sum hull(struct sum a, struct sum b)
{
    LIMBS(i, 0) a.limb[i] = up_to(a.limb[i][1] > b.limb[i][1] ? a.limb[i][1] : b.limb[i][1]);
    return a;
}

static struct sum add(struct sum a, struct sum b)
{
    a = hull(a, coordinate);
    b = hull(b, coordinate);
    LIMBS(i, 0)(void) plus(a.limb[i], b.limb[i]);
    return plain_add(a, b);
}

static struct sum subtract(struct sum a, struct sum b)
{
    a = hull(a, coordinate);
    b = hull(b, coordinate);
    LIMBS(i, 0)
    {
        assert_true(b.limb[i][1] <= BIAS * PRIME(i));
        (void)plus(a.limb[i], ALL(BIAS * PRIME(i)));
        b.limb[i] = (words){b.limb[i][1], b.limb[i][0]};
    }
    return plain_subtract(a, b);
}

static struct sum negative(struct sum a)
{
    return subtract(number(zero), a);
}

static struct sum choose_sum(words, struct sum yes, struct sum no)
{
    return hull(yes, no);
}

/* Masks and shifts give the most when all bits are set. */
static struct sum carried(struct sum a)
{
    a = hull(a, coordinate);
    LIMBS(i, 0) a.limb[i] = up_to(UINT64_MAX >> __builtin_clzll(a.limb[i][1] | 1));
    return plain_carried(a);
}

static struct sum unpack(const words[4])
{
    const words all = up_to(UINT64_MAX);
    return plain_unpack((const words[]){all, all, all, all >> 1});
}

/* It subtracts p at most once. */
static void pack(words w[4], struct sum a)
{
    const struct sum reduced = carried(a);
    LIMBS(i, 0) assert_true(reduced.limb[i][1] <= DSDN_ED25519_LIMB_MAX);
    plain_pack(w, a);
}

/* ---- the back end ---- */

static words swap_bytes(words w)
{
    return (words){__builtin_bswap64(w[0]), __builtin_bswap64(w[1])};
}

static void load_rows(words out[4], const void *const rows[LANES])
{
    for (size_t i = 0; i < 4; i++)
        for (size_t lane = 0; lane < LANES; lane++)
            out[i][lane] = dsdn_load64((const uint8_t *)rows[lane] + 8 * i);
}

#include "log/ed25519/karatsuba.h"
#include "log/ed25519/point.h"
#include "log/ed25519/scalar.h"
#include "log/ed25519/verify.h"
#include "log/ed25519/table.h"

static void assert_is_coordinate(struct sum a)
{
    const struct sum widened = hull(a, coordinate);
    assert_memory_equal(&widened, &coordinate, sizeof widened);
}

static void assert_has_coordinates(const struct point *p)
{
    assert_is_coordinate(p->x);
    assert_is_coordinate(p->y);
    assert_is_coordinate(p->z);
    assert_is_coordinate(p->t);
}

static int find_coordinate(void **)
{
    const struct factor any = small(number(zero));
    coordinate = hull(hull(multiply(any, any), square(any)), unpack((const words[4]){}));
    return 0;
}

static void test_points_keep_their_bounds(void **)
{
    struct point p = identity(), lowest;
    struct addend doubles[KEY_TEETH - 1];
    assert_has_coordinates(&p);
    (void)decode(&p, (const words[4]){});
    assert_has_coordinates(&p);
    p = comb_start(p, KEY_TEETH, KEY_COLUMNS, &lowest, doubles);
    assert_has_coordinates(&p);
    assert_has_coordinates(&lowest);
    twice_often(&p, 2);
    assert_has_coordinates(&p);
    add_point(&p, &doubles[0]);
    assert_has_coordinates(&p);
}

/* The first group of signatures has wide combs, and the second has not. */
static void test_nothing_wraps_around(void **)
{
    static struct dsdn_ed25519_key keys[2];
    static const uint8_t bytes[64];
    struct dsdn_ed25519_item items[2 * LANES];
    bool verdicts[2 * LANES];
    uint64_t out[3][4];
    make_keys((struct dsdn_ed25519_key *[]){&keys[0], &keys[1]}, 2, verdicts);
    keys[0].wide = &dsdn_ed25519_wide_base;
    for (size_t i = 0; i < 2 * LANES; i++)
        items[i] = (struct dsdn_ed25519_item){&keys[i / LANES], bytes, bytes, false};
    verify(items, 2 * LANES, verdicts);
    products(one, one, out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_points_keep_their_bounds),
                                       cmocka_unit_test(test_nothing_wraps_around)};
    return cmocka_run_group_tests(tests, find_coordinate, NULL);
}
