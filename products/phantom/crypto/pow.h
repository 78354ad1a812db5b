/* pow.h: the hash functions for proof of work.  All functions are thread-safe.
 *
 * Preparing a RandomX key takes about a second and 256 MiB.  The process keeps PHANTOM_POW_KEYS of them. */
#ifndef PHANTOM_CRYPTO_POW_H
#define PHANTOM_CRYPTO_POW_H

#include "log/base.h"
#include "log/error.h"

enum phantom_pow { PHANTOM_POW_RANDOMX = 0, PHANTOM_POW_BLAKE3 = 1 };

#define PHANTOM_POW_KEYS 2u

/* Computes RandomX(key, input) or BLAKE3(key || input).  `key` has at most 32 bytes.
 * Errors: NO_MEMORY; AGAIN if phantom_pow_restrict excludes the key.  Neither says anything about the input. */
int phantom_pow_hash(enum phantom_pow pow, struct dsdn_view key, struct dsdn_view input, uint8_t out[32],
                     struct dsdn_error *error);

/* From now on RandomX accepts only these `cnt` keys of 32 bytes (at most PHANTOM_POW_KEYS).  A process that verifies
 * input from the network calls this first, so that a peer cannot make it prepare other keys. */
void phantom_pow_restrict(const uint8_t *keys, uint32_t cnt);

/* Frees the prepared keys and lifts the restriction.  No hash may be in progress. */
void phantom_pow_reset(void);

/* True if difficulty times the first 8 bytes of the hash (little-endian) is below 2^64. */
static inline bool phantom_pow_meets(const uint8_t hash[32], uint64_t difficulty)
{
    uint64_t product;
    return !__builtin_mul_overflow(dsdn_load64(hash), difficulty, &product);
}

#endif
