/* ed25519.h: Ed25519 signatures, many at a time, under rule DSDN-Ed25519-v1 (log/sign.h).  Private to log/;
 * programs use log/sign.h.
 *
 * A signature (R, S) of the key A is good when S B + k (-A) encodes as R; k = SHA-512(R || A || message).
 * Both products are signed combs (Hamburg, "Fast and compact elliptic-curve cryptography", 2012,
 * section 3.3): the scalar's bits are read as teeth x columns, bit 1 says +1 and bit 0 says -1, each column
 * is one addition of a table entry, and there is one doubling a column for both.  The table of B is made once
 * per process, those of keys once per key, and whoever has a table of a key knows that the key is valid.
 *
 * Why own code: the same keys sign again and again, and no packaged library keeps tables of keys or fills
 * vectors with signatures.  Verifying has no secrets that timing could tell; signing has, and stays with
 * libsodium.  Why not one equation for many signatures, randomly combined: an R with a part of small order
 * must be refused, and two such parts can cancel in a sum.
 *
 * One signature takes one lane of a vector; all lanes do the same steps, so nothing branches on data.  All of
 * it is written once over LANES lanes (lanes.h, point.h, scalar.h, table.h, verify.h); a back end is a file
 * that adds its multiplication and includes them. */
#ifndef DSDN_LOG_ED25519_H
#define DSDN_LOG_ED25519_H

#include "log/base.h"

/* teeth x columns cover the 256 bits of a scalar; a table has 2^(teeth - 1) entries,
 * because the other half are their negatives. */
enum {
    KEY_TEETH = 6,
    KEY_COLUMNS = 43,
    BASE_TEETH = 10,
    BASE_COLUMNS = 26,
    KEY_ENTRIES = 1 << (KEY_TEETH - 1),
    BASE_ENTRIES = 1 << (BASE_TEETH - 1),
    WIDE_COMBS = 4, /* one for each word of a scalar */
    WIDE_TEETH = 8,
    WIDE_COLUMNS = 8,
    WIDE_ENTRIES = 1 << (WIDE_TEETH - 1)
};

/* A multiple of a point (x, y): y - x, y + x and 2dxy, each the canonical 255-bit number in little-endian
 * words. */
typedef uint64_t dsdn_ed25519_entry[12];

/* Combs of P, 2^64 P, 2^128 P and 2^192 P.  With them a signature takes 7 doublings instead of 42, and a quarter less time.  They take
 * 48 KiB, and as long to make as 300 signatures save. */
struct dsdn_ed25519_wide {
    _Alignas(64) dsdn_ed25519_entry combs[WIDE_COMBS][WIDE_ENTRIES];
};

/* A valid key with the comb of -A. */
struct dsdn_ed25519_key {
    _Alignas(32) uint8_t bytes[32];
    dsdn_ed25519_entry comb[KEY_ENTRIES];
    struct dsdn_ed25519_wide *wide; /* of -A, or NULL.  Atomic: it is set while others verify. */
};

/* A signature to check.  message: a digest of 32 bytes; or, when hashed is set, the 64 bytes
 * SHA-512(R || A || message) of a message that has another length. */
struct dsdn_ed25519_item {
    const struct dsdn_ed25519_key *key;
    const uint8_t *signature, *message;
    bool hashed;
};

/* Most items of one call of verify: they share one inversion, whose cost is gone at this number. */
enum { DSDN_ED25519_BATCH = 256, DSDN_ED25519_LANES_MAX = 8 };

struct dsdn_ed25519_backend {
    const char *name;
    /* From how many items on this back end is faster than those listed before it. */
    unsigned worth;
    /* verify writes one verdict an item, 1 <= n <= DSDN_ED25519_BATCH.  It uses wide combs where the keys of all lanes have
     * them, so such items should be side by side. */
    void (*verify)(const struct dsdn_ed25519_item *items, size_t n, bool *verdicts);
    /* make_keys fills keys[i]->comb for keys[i]->bytes and says whether these 32 bytes are a valid key (rule
     * 1); the comb of an invalid one is good for nothing.  It clears `wide`.  n >= 1. */
    void (*make_keys)(struct dsdn_ed25519_key *const *keys, size_t n, bool *valid);
    /* For tests, because signatures hardly ever reach a carry at its limit: canonical words of a b, a^2 and
     * (ab - a^2)(2a^2 - ab) modulo p, for two numbers of limbs up to DSDN_ED25519_LIMB_MAX. */
    void (*products)(const uint64_t a[5], const uint64_t b[5], uint64_t out[3][4]);
};

/* Numbers of five limbs, limb i weighing 2^(51 i), may have limbs up to this when they are multiplied. */
#define DSDN_ED25519_LIMB_MAX (((uint64_t)1 << 51) + (1 << 17) - 1)

extern const struct dsdn_ed25519_backend dsdn_ed25519_portable, dsdn_ed25519_avx2, dsdn_ed25519_avx512f,
    dsdn_ed25519_avx512, dsdn_ed25519_neon, dsdn_ed25519_simd128, dsdn_ed25519_relaxed;

/* Whether the relaxed back end can be used. */
bool dsdn_ed25519_relaxed_is_fused(void);

/* Makes the wide combs of a valid key. */
void dsdn_ed25519_make_wide(const uint8_t key[32], struct dsdn_ed25519_wide *out);

/* The combs of the base point B, and who makes them (in the portable back end; once, before anything else). */
extern dsdn_ed25519_entry dsdn_ed25519_base[BASE_ENTRIES];
extern struct dsdn_ed25519_wide dsdn_ed25519_wide_base;
void dsdn_ed25519_make_base(void);

/* dsdn_ed25519_backends lists what this processor can run and DSDN_CPU allows, slowest first; returns how
 * many. */
enum { DSDN_ED25519_BACKENDS = 4 };
unsigned dsdn_ed25519_backends(const struct dsdn_ed25519_backend *found[DSDN_ED25519_BACKENDS]);

/* dsdn_ed25519_disagrees runs n signatures through every back end that dsdn_verify_many may use.  Returns the
 * name of the first whose verdict on item *which is not want[*which], or NULL if all agree.  The last item, whose key must be valid,
 * is also tried with wide combs. */
struct dsdn_signature;
const char *dsdn_ed25519_disagrees(const struct dsdn_signature *items, const bool *want, size_t n, size_t *which);

#endif
