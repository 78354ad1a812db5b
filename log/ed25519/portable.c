/* portable.c: one signature at a time in plain C, for every 64-bit processor; the comb of B; and log/curve.h.
 *
 * What a back end gives, here and in the files for vectors:
 *   swap_bytes    reverses the bytes of each word
 *   load_rows     reads four words from each lane's address: out[i] holds word i of all lanes
 *   struct factor what multiply takes
 *   carry         makes a factor of any sum
 *   small         makes one of a number with limbs below 2^51, without a carry
 *   multiply, square */
#define LANES       1
#define BIAS        4
#define TIMES_19(x) ((x)*19)
#include "log/ed25519/lanes.h"

INLINE words swap_bytes(words w)
{
    return __builtin_bswap64(w);
}

INLINE void load_rows(words out[4], const void *const rows[LANES])
{
    memcpy(out, rows[0], 32);
}

/* Limbs below 2^54.  Products come out with limbs below 2^52, and what is added and subtracted between two
 * multiplications stays in bounds: nothing has to be carried. */
struct factor {
    words limb[5];
};

INLINE struct factor carry(struct sum a)
{
    return (struct factor){{a.limb[0], a.limb[1], a.limb[2], a.limb[3], a.limb[4]}};
}

INLINE struct factor small(struct sum a)
{
    return carry(a);
}

#if defined(__wasm__)
#include "log/ed25519/halves.h"
#else
__extension__ typedef unsigned __int128 wide;

/* Column i weighs 2^(51 i).  Columns are below 2^115, so that what each hands on fits 64 bits. */
INLINE struct sum folded(wide c0, wide c1, wide c2, wide c3, wide c4)
{
    c1 += (uint64_t)(c0 >> 51);
    c2 += (uint64_t)(c1 >> 51);
    c3 += (uint64_t)(c2 >> 51);
    c4 += (uint64_t)(c3 >> 51);
    uint64_t low = ((uint64_t)c0 & LIMB) + 19 * (uint64_t)(c4 >> 51);
    return (struct sum){{low & LIMB, ((uint64_t)c1 & LIMB) + (low >> 51), (uint64_t)c2 & LIMB,
                         (uint64_t)c3 & LIMB, (uint64_t)c4 & LIMB}};
}

INLINE struct sum multiply(struct factor a, struct factor b)
{
    const uint64_t *x = a.limb, *y = b.limb;
    uint64_t y1 = 19 * y[1], y2 = 19 * y[2], y3 = 19 * y[3], y4 = 19 * y[4];
    return folded(
        (wide)x[0] * y[0] + (wide)x[1] * y4 + (wide)x[2] * y3 + (wide)x[3] * y2 + (wide)x[4] * y1,
        (wide)x[0] * y[1] + (wide)x[1] * y[0] + (wide)x[2] * y4 + (wide)x[3] * y3 + (wide)x[4] * y2,
        (wide)x[0] * y[2] + (wide)x[1] * y[1] + (wide)x[2] * y[0] + (wide)x[3] * y4 + (wide)x[4] * y3,
        (wide)x[0] * y[3] + (wide)x[1] * y[2] + (wide)x[2] * y[1] + (wide)x[3] * y[0] + (wide)x[4] * y4,
        (wide)x[0] * y[4] + (wide)x[1] * y[3] + (wide)x[2] * y[2] + (wide)x[3] * y[1] + (wide)x[4] * y[0]);
}

INLINE struct sum square(struct factor a)
{
    const uint64_t *x = a.limb;
    uint64_t twice0 = 2 * x[0], twice1 = 2 * x[1], twice2 = 2 * x[2], twice3 = 2 * x[3];
    uint64_t x3 = 19 * x[3], x4 = 19 * x[4];
    return folded((wide)x[0] * x[0] + (wide)twice1 * x4 + (wide)twice2 * x3,
                  (wide)twice0 * x[1] + (wide)twice2 * x4 + (wide)x[3] * x3,
                  (wide)twice0 * x[2] + (wide)x[1] * x[1] + (wide)twice3 * x4,
                  (wide)twice0 * x[3] + (wide)twice1 * x[2] + (wide)x[4] * x4,
                  (wide)twice0 * x[4] + (wide)twice1 * x[3] + (wide)x[2] * x[2]);
}
#endif

#include "log/ed25519/point.h"
#include "log/ed25519/scalar.h"
#include "log/ed25519/verify.h"
#include "log/ed25519/table.h"
#include "log/ed25519/sum.h"
#include "log/ed25519/elligator.h"

const struct dsdn_ed25519_backend dsdn_ed25519_portable = {"portable", 1, verify, make_keys, products};

dsdn_ed25519_entry dsdn_ed25519_base[BASE_ENTRIES] __attribute__((aligned(64)));
struct dsdn_ed25519_wide dsdn_ed25519_wide_base;

/* A comb with more teeth than that of a key.  Returns the point of its top tooth. */
static struct point make_comb(struct point p, int teeth, int columns, dsdn_ed25519_entry *comb)
{
    struct point lowest;
    struct addend doubles[BASE_TEETH - 1];
    p = comb_start(p, teeth, columns, &lowest, doubles);
    for (int i = 0; i < 1 << (teeth - 1); i += KEY_ENTRIES) {
        struct point from = lowest;
        dsdn_ed25519_entry *out = &comb[i];
        for (int bit = KEY_TEETH - 1; bit < teeth - 1; bit++)
            if (i >> bit & 1) add_point(&from, &doubles[bit]);
        comb_entries(&from, doubles, &out);
    }
    return p;
}

static void make_wide(struct point p, struct dsdn_ed25519_wide *out)
{
    for (int i = 0; i < WIDE_COMBS; i++) {
        p = make_comb(p, WIDE_TEETH, WIDE_COLUMNS, out->combs[i]);
        twice_often(&p, WIDE_COLUMNS);
    }
}

void dsdn_ed25519_make_wide(const uint8_t key[32], struct dsdn_ed25519_wide *out)
{
    words w[4];
    struct point p;
    memcpy(w, key, 32);
    w[3] ^= (uint64_t)1 << 63; /* the other sign of x: -A */
    decode(&p, w);
    make_wide(p, out);
}

void dsdn_ed25519_make_base(void)
{
    static const uint64_t base[4] = {0x6666666666666658, 0x6666666666666666, 0x6666666666666666,
                                     0x6666666666666666}; /* y = 4/5, x even */
    struct point p;
    decode(&p, base);
    make_comb(p, BASE_TEETH, BASE_COLUMNS, dsdn_ed25519_base);
    make_wide(p, &dsdn_ed25519_wide_base);
}
