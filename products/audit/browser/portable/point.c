/* Points of edwards25519 as libsodium reads them, for the votes that only ZIP 215 accepts.  log/curve.h does
 * the arithmetic. */
#include "products/audit/browser/portable/crypto.h"

#include "log/curve.h"

enum { PRIME_LOW = 0xed }; /* the lowest byte of 2^255 - 19; all its higher bits are set */

/* dsdn_curve_sum refuses a y that is not reduced, and the two points whose x is 0.  Those are multiples of a
 * point of order 4. */
static struct dsdn_curve_term term_of(const uint8_t point[32], uint8_t reduced[32])
{
    static const uint8_t zero[32], one[32] = {1}, two[32] = {2}, of_order_four[32];
    memcpy(reduced, point, 32);
    reduced[31] &= 0x7f;
    bool is_near_prime = reduced[31] == 0x7f;
    for (size_t i = 1; i < 31; i++) is_near_prime &= reduced[i] == 0xff;
    if (is_near_prime && point[0] == PRIME_LOW - 1) return (struct dsdn_curve_term){two, of_order_four};
    if (is_near_prime && point[0] >= PRIME_LOW) {
        memset(reduced, 0, 32);
        reduced[0] = (uint8_t)(point[0] - PRIME_LOW);
    }
    if (dsdn_equal32(reduced, dsdn_curve_identity)) return (struct dsdn_curve_term){zero, of_order_four};
    reduced[31] |= point[31] & 0x80;
    return (struct dsdn_curve_term){one, reduced};
}

int portable_point_add(uint8_t out[32], const uint8_t a[32], const uint8_t b[32])
{
    uint8_t reduced[2][32];
    const struct dsdn_curve_term terms[] = {term_of(a, reduced[0]), term_of(b, reduced[1])};
    return dsdn_curve_sum(terms, 2, out) ? 0 : -1;
}

int portable_point_multiply(uint8_t out[32], const uint8_t scalar[32], const uint8_t point[32])
{
    uint8_t wide[64] = {0};
    memcpy(wide, scalar, 32);
    wide[31] &= 0x7f;
    portable_scalar_reduce(wide, wide);
    const bool good = dsdn_curve_sum(&(struct dsdn_curve_term){wide, point}, 1, out);
    return good && !dsdn_equal32(out, dsdn_curve_identity) ? 0 : -1;
}
