/* sign_randomly.h: a valid signature whose nonce is not that of RFC 8032, as a committee makes them. */
#ifndef DSDN_TESTS_SUPPORT_SIGN_RANDOMLY_H
#define DSDN_TESTS_SUPPORT_SIGN_RANDOMLY_H

#include "log/batch.h"
#include "log/schnorr/scalar.h"

#include <sodium.h>

static inline void sign_randomly(const struct dsdn_sign_key *key, uint8_t signature[64],
                                 const uint8_t *message, size_t len)
{
    crypto_hash_sha512_state hash;
    uint8_t nonce[32], own[64], *s = signature + 32;
    crypto_core_ed25519_scalar_random(nonce);
    (void)crypto_scalarmult_ed25519_base_noclamp(signature, nonce);
    crypto_hash_sha512_init(&hash);
    crypto_hash_sha512_update(&hash, signature, 32);
    crypto_hash_sha512_update(&hash, key->public_key, 32);
    crypto_hash_sha512_update(&hash, message, len);
    scalar_of_hash(&hash, s);
    scalar_of_key(key, own);
    crypto_core_ed25519_scalar_mul(s, s, own);
    crypto_core_ed25519_scalar_add(s, s, nonce);
}

static inline void sign_batch_again(const struct dsdn_sign_key *key, uint8_t *batch)
{
    uint8_t digest[32];
    dsdn_batch_message(batch, digest);
    sign_randomly(key, batch + DSDN_HEADER_LEN, digest, sizeof digest);
}

#endif
