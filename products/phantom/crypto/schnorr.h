/* schnorr.h: BIP-340 signatures with x-only keys.  Phantom signs only hashes.  All functions are thread-safe. */
#ifndef PHANTOM_CRYPTO_SCHNORR_H
#define PHANTOM_CRYPTO_SCHNORR_H

#include "log/base.h"

/* These two return false if `secret` is zero or not below the group order.  `aux` is fresh randomness, or NULL. */
bool phantom_schnorr_public(const uint8_t secret[32], uint8_t key[32]);
bool phantom_schnorr_sign_bytes(const uint8_t secret[32], struct dsdn_view message, const uint8_t *aux, uint8_t signature[64]);

/* True if `key` is the x coordinate of a point on the curve. */
bool phantom_schnorr_key_valid(const uint8_t key[32]);
bool phantom_schnorr_verify_bytes(const uint8_t key[32], struct dsdn_view message, const uint8_t signature[64]);

static inline bool phantom_schnorr_sign(const uint8_t secret[32], const uint8_t hash[32], const uint8_t *aux, uint8_t signature[64])
{
    return phantom_schnorr_sign_bytes(secret, (struct dsdn_view){hash, 32}, aux, signature);
}

static inline bool phantom_schnorr_verify(const uint8_t key[32], const uint8_t hash[32], const uint8_t signature[64])
{
    return phantom_schnorr_verify_bytes(key, (struct dsdn_view){hash, 32}, signature);
}

#endif
