/* Arithmetic modulo L = 2^252 + 27742317777372353535851937790883648493, in limbs of 16 bits. */
#include "products/audit/browser/portable/crypto.h"

enum { LIMBS = 16 };
static const uint16_t order[LIMBS + 1] = {0xd3ed, 0x5cf5, 0x631a, 0x5812, 0x9cd6, 0xa2f7, 0xf9de, 0x14de, [15] = 0x1000};

/* Adds times * L, and tells whether the sum is negative. */
static bool add_orders(uint16_t r[LIMBS + 1], int64_t times)
{
    int64_t carry = 0;
    for (int i = 0; i <= LIMBS; i++) {
        carry += r[i] + times * order[i];
        r[i] = (uint16_t)carry;
        carry >>= 16;
    }
    return carry < 0;
}

/* Long division.  L is so close to 2^252 that the bits from 252 on are the next digit of the quotient, or one more. */
void portable_scalar_reduce(uint8_t out[32], const uint8_t wide[64])
{
    uint16_t r[LIMBS + 1] = {0};
    for (size_t i = 2 * LIMBS; i--;) {
        memmove(r + 1, r, LIMBS * sizeof *r);
        r[0] = dsdn_load16(wide + 2 * i);
        if (add_orders(r, -(int64_t)(r[LIMBS] << 4 | r[LIMBS - 1] >> 12))) add_orders(r, 1);
    }
    for (size_t i = 0; i < LIMBS; i++) dsdn_store16(out + 2 * i, r[i]);
}

void portable_scalar_mul(uint8_t out[32], const uint8_t a[32], const uint8_t b[32])
{
    uint8_t wide[64];
    uint64_t column = 0;
    for (size_t k = 0; k < 2 * LIMBS; k++, column >>= 16) {
        for (size_t i = k < LIMBS ? 0 : k - LIMBS + 1; i <= k && i < LIMBS; i++)
            column += (uint64_t)dsdn_load16(a + 2 * i) * dsdn_load16(b + 2 * (k - i));
        dsdn_store16(wide + 2 * k, (uint16_t)column);
    }
    portable_scalar_reduce(out, wide);
}

/* Like libsodium 1.0.18, it drops a carry out of 256 bits.  Reduced arguments have none. */
void portable_scalar_add(uint8_t out[32], const uint8_t a[32], const uint8_t b[32])
{
    uint8_t wide[64] = {0};
    for (unsigned i = 0, sum = 0; i < 32; i++, sum >>= 8) wide[i] = (uint8_t)(sum += (unsigned)a[i] + b[i]);
    portable_scalar_reduce(out, wide);
}

static void order_less(uint8_t out[32], uint8_t small)
{
    for (size_t i = 0; i < LIMBS; i++) dsdn_store16(out + 2 * i, order[i]);
    out[0] = (uint8_t)(out[0] - small);
}

void portable_scalar_negate(uint8_t out[32], const uint8_t a[32])
{
    uint8_t minus_one[32];
    order_less(minus_one, 1);
    portable_scalar_mul(out, a, minus_one);
}

void portable_scalar_sub(uint8_t out[32], const uint8_t a[32], const uint8_t b[32])
{
    uint8_t negative[32];
    portable_scalar_negate(negative, b);
    portable_scalar_add(out, a, negative);
}

/* a^(L - 2), by Fermat's little theorem. */
int portable_scalar_invert(uint8_t out[32], const uint8_t a[32])
{
    uint8_t exponent[32], power[32] = {1};
    int result = dsdn_zero32(a) ? -1 : 0;
    order_less(exponent, 2);
    for (int bit = 252; bit >= 0; bit--) {
        portable_scalar_mul(power, power, power);
        if (exponent[bit / 8] >> bit % 8 & 1) portable_scalar_mul(power, power, a);
    }
    memcpy(out, power, 32);
    return result;
}
