/* curve.h: scalars and points of secp256k1, as MuSig2, BIP-32 and BIP-352 need them.
 *
 * libsecp256k1 refuses the scalar 0 and has no point at infinity; these functions accept both.  A scalar is
 * 32 big-endian bytes below the group order n.  A point is 33 bytes in compressed form, or 33 zero bytes for
 * infinity.  Every function that may get a secret runs in constant time.  Outputs may overlap inputs. */
#ifndef PHANTOM_CRYPTO_CURVE_H
#define PHANTOM_CRYPTO_CURVE_H

#include "log/base.h"

#include <secp256k1.h>

/* phantom_curve returns the library context of this process. */
const secp256k1_context *phantom_curve(void);

/* phantom_curve_blind randomizes the context against side channels.  Call it before starting threads. */
void phantom_curve_blind(const uint8_t random[32]);

/* phantom_tagged_hash is the tagged SHA-256 of BIP-340 over the concatenation of the parts. */
void phantom_tagged_hash(uint8_t hash[32], const char *tag, const struct dsdn_view *parts, size_t part_cnt);

bool phantom_scalar_valid(const uint8_t a[32]); /* a < n */
void phantom_scalar_reduce(uint8_t a[32]);      /* any 32 bytes modulo n */
void phantom_scalar_add(uint8_t sum[32], const uint8_t a[32], const uint8_t b[32]);
void phantom_scalar_multiply(uint8_t product[32], const uint8_t a[32], const uint8_t b[32]);
void phantom_scalar_negate_if(uint8_t a[32], bool negate);

/* phantom_point_of computes secret * G.  It returns false if the secret is 0 or not below n. */
bool phantom_point_of(uint8_t point[33], const uint8_t secret[32]);

/* phantom_point_even negates the secret if its point has an odd y, so that the point is 0x02 followed by the
 * x-only key of BIP-340.  It writes that point, and fails like phantom_point_of. */
bool phantom_point_even(uint8_t point[33], uint8_t secret[32]);

/* phantom_point_shared computes secret * other.  It returns false if either is invalid, 0 or infinity. */
bool phantom_point_shared(uint8_t point[33], const uint8_t secret[32], const uint8_t other[33]);

/* phantom_point_valid returns true for a point on the curve other than infinity. */
bool phantom_point_valid(const uint8_t point[33]);

/* phantom_point_tweak computes point + tweak * G.  It returns false for an invalid point or result. */
bool phantom_point_tweak(uint8_t tweaked[33], const uint8_t point[33], const uint8_t tweak[32]);

/* A running sum of public points; {0} is infinity.  Not constant-time. */
struct phantom_sum {
    bool finite;
    secp256k1_pubkey point;
};

/* phantom_sum_add adds factor * point, or the point itself if factor is NULL.  It returns false and leaves
 * the sum unchanged unless phantom_point_valid(point). */
bool phantom_sum_add(struct phantom_sum *sum, const uint8_t point[33], const uint8_t *factor);

/* phantom_sum_add_base adds factor * G; the multiplication is constant-time. */
void phantom_sum_add_base(struct phantom_sum *sum, const uint8_t factor[32]);

/* phantom_sum_get writes the sum and returns false if it is infinity. */
bool phantom_sum_get(const struct phantom_sum *sum, uint8_t point[33]);

#endif
