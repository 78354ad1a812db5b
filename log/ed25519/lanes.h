/* lanes.h: numbers modulo p = 2^255 - 19 in LANES lanes, as far as all back ends agree.  Each back end
 * includes it once and defines LANES, BIAS (see subtract) and TIMES_19(x) for an x below 2^32 before.
 *
 * A number is five limbs of 51 bits.  Two types keep apart how large limbs may be, so that the compiler finds
 * a carry that is missing: what multiplications take (struct factor, of the back end: see there) and what
 * they and additions give (struct sum: limbs below 2^63). */
#include "log/ed25519/ed25519.h"

/* Everything is inlined into a few large loops.  Sanitizers would make them enormous: there, calls stay
 * calls. */
#ifdef DSDN_ED25519_CALLS
#define INLINE static inline
#else
#define INLINE static inline __attribute__((always_inline))
#endif
#define OUTLINE static __attribute__((noinline))

#if LANES == 1
typedef uint64_t words;
#define MASK(condition) (0 - (uint64_t)(condition))
#else
typedef uint64_t words __attribute__((vector_size(8 * LANES)));
#define MASK(condition) ((words)(condition))
#endif
#define ALL(x) ((words){0} + (uint64_t)(x))

/* Unrolled at every level of optimization: limbs then stay in registers.  Otherwise the compiler copies them in pieces that are
 * narrower than the vectors, and each load waits for those stores. */
#define LIMBS(i, first) _Pragma("GCC unroll 5") for (int i = first; i < 5; i++)

#define LIMB (((uint64_t)1 << 51) - 1)
/* Limb i of p. */
#define PRIME(i) ((i) ? LIMB : LIMB - 18)

struct sum {
    words limb[5];
};

INLINE words choose(words mask, words yes, words no)
{
    return (yes & mask) | (no & ~mask);
}

static const uint64_t zero[5] = {0}, one[5] = {1};

INLINE struct sum number(const uint64_t limbs[5])
{
    struct sum r;
    LIMBS(i, 0) r.limb[i] = ALL(limbs[i]);
    return r;
}

INLINE struct sum add(struct sum a, struct sum b)
{
    LIMBS(i, 0) a.limb[i] += b.limb[i];
    return a;
}

/* BIAS (of the back end) is the multiple of p that keeps the limbs of a difference positive; those of b must
 * be below those of it. */
INLINE struct sum subtract(struct sum a, struct sum b)
{
    LIMBS(i, 0) a.limb[i] += ALL(BIAS * PRIME(i)) - b.limb[i];
    return a;
}

INLINE struct sum negative(struct sum a)
{
    return subtract(number(zero), a);
}

INLINE struct sum choose_sum(words mask, struct sum yes, struct sum no)
{
    LIMBS(i, 0) yes.limb[i] = choose(mask, yes.limb[i], no.limb[i]);
    return yes;
}

/* All limbs hand on at once what they have above 51 bits: at most 2^12 * 19, so they end below 2^51 + 2^17.
 */
INLINE struct sum carried(struct sum a)
{
    struct sum r;
    words top = a.limb[4] >> 51;
    r.limb[0] = (a.limb[0] & LIMB) + TIMES_19(top);
    LIMBS(i, 1) r.limb[i] = (a.limb[i] & LIMB) + (a.limb[i - 1] >> 51);
    return r;
}

/* The number of four little-endian words; bit 255 must be clear. */
INLINE struct sum unpack(const words w[4])
{
    return (struct sum){{w[0] & LIMB, (w[0] >> 51 | w[1] << 13) & LIMB, (w[1] >> 38 | w[2] << 26) & LIMB,
                         (w[2] >> 25 | w[3] << 39) & LIMB, w[3] >> 12}};
}

/* The canonical words, below p, of any number. */
INLINE void pack(words w[4], struct sum a)
{
    a = carried(a);
    words over = ALL(19);
    LIMBS(i, 0) over = (a.limb[i] + over) >> 51;
    over = (0 - over) & 19; /* it is 1 where a >= p, and a - p = a + 19 - 2^255 */
    LIMBS(i, 0) {
        over += a.limb[i];
        a.limb[i] = over & LIMB;
        over >>= 51;
    }
    w[0] = a.limb[0] | a.limb[1] << 51;
    w[1] = a.limb[1] >> 13 | a.limb[2] << 38;
    w[2] = a.limb[2] >> 26 | a.limb[3] << 25;
    w[3] = a.limb[3] >> 39 | a.limb[4] << 12;
}

INLINE words equal(const words a[4], const words b[4])
{
    words same = MASK(a[0] == b[0]);
    for (int i = 1; i < 4; i++) same &= MASK(a[i] == b[i]);
    return same;
}
