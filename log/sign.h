/* sign.h: Ed25519 under one pinned acceptance rule, "DSDN-Ed25519-v1":
 *   1. the public key is a canonical encoding of a point of the prime-order subgroup, not the identity
 *      (libsodium's crypto_core_ed25519_is_valid_point);
 *   2. the signature is 64 bytes, S < L, R compared as bytes, cofactorless equation
 *      (crypto_sign_verify_detached of libsodium 1.0.16 .. 1.0.18);
 * so that every accepted signature is accepted by RFC 8032, OpenSSL and ZIP-215 verifiers as well.
 *
 * libsodium signs, and its verdict is the reference.  Verification itself is done by log/ed25519, which
 * judges the same and takes many signatures at once; the best of its back ends is chosen once per process.
 * dsdn_sign_self_test refuses to start when either judges otherwise, so neither a library upgrade nor a
 * processor can fork a replay. */
#ifndef DSDN_LOG_SIGN_H
#define DSDN_LOG_SIGN_H

#include "log/base.h"
#include "log/error.h"

#define DSDN_KEY_LEN       32u
#define DSDN_SIGNATURE_LEN 64u

struct dsdn_external_signer;

/* A signing key: 32-byte seed (RFC 8032) with its expanded form.  Wipe with dsdn_sign_wipe. */
struct dsdn_sign_key {
    uint8_t public_key[32];
    uint8_t secret[64]; /* seed || public key, libsodium's layout */
    struct dsdn_external_signer *signer; /* if not NULL, it holds the seed, and `secret` begins with a local secret */
};

/* dsdn_sign_self_test checks libsodium and the back ends in use against known verdicts (edge vectors, the P +
 * T2 key of CVE-2025-69277).  Must be called once per process before anything else here.  DSDN_OK or
 * DSDN_E_SIGNATURE. */
int dsdn_sign_self_test(struct dsdn_error *error);

void dsdn_sign_key_from_seed(struct dsdn_sign_key *key, const uint8_t seed[32]);
void dsdn_sign_wipe(struct dsdn_sign_key *key);

/* dsdn_sign signs the 32-byte digest. */
void dsdn_sign(const struct dsdn_sign_key *key, const uint8_t digest[32], uint8_t signature[64]);

/* dsdn_key_valid is rule 1 by libsodium, about 30 us.  Who verifies signatures need not call it. */
bool dsdn_key_valid(const uint8_t public_key[32]);

/* dsdn_keys_valid is the same for n keys, 32 bytes each, one behind the other: a sixth of the time a key
 * where the processor has wide vectors.  Returns the number of the first that is none, n when all are good.
 */
size_t dsdn_keys_valid(const uint8_t *public_keys, size_t n);

/* A bounded cache of checked keys.  A key that is in it is verified several times as fast as a new one: 3 KB
 * of multiples are kept with it.  One per thread, no locking. */
struct dsdn_key_cache;
/* capacity in keys, rounded up to a power of two; memory is used as keys come.  NULL: no memory. */
struct dsdn_key_cache *dsdn_key_cache_new(uint32_t capacity);
void dsdn_key_cache_free(struct dsdn_key_cache *cache);

/* A signature to verify.  All of it stays the caller's. */
struct dsdn_signature {
    const uint8_t *public_key; /* 32 bytes */
    const uint8_t *signature;  /* 64 bytes */
    const void *message;
    size_t len; /* 32, a digest, is the fastest */
};

/* dsdn_verify_many verifies n signatures side by side.  Returns the number of the first that is refused by
 * either rule, n when all are good.  verdicts: room for n, or NULL when only the first refused matters. cache
 * may be NULL, but a key that is in one saves most of the time.  Allocates nothing; needs 120 KiB of stack,
 * as the functions below do. */
size_t dsdn_verify_many(struct dsdn_key_cache *cache, const struct dsdn_signature *items, size_t n,
                        bool *verdicts);

/* dsdn_verify says whether signature is valid for digest under key by both rules.  cache may be NULL. */
bool dsdn_verify(struct dsdn_key_cache *cache, const uint8_t public_key[32], const uint8_t digest[32],
                 const uint8_t signature[64]);

/* dsdn_verify_message is the same rule for a message that is not a digest (test vectors, foreign
 * protocols). */
bool dsdn_verify_message(struct dsdn_key_cache *cache, const uint8_t public_key[32], const void *message,
                         size_t len, const uint8_t signature[64]);

/* dsdn_sign_force makes later calls verify with the back end "portable", "avx2", "avx512f", "avx512"
 * (with IFMA) or "neon", for tests and benchmarks; NULL undoes it.  Returns false, and changes nothing, when
 * this processor has no such back end or DSDN_CPU masks it.
 * Not thread safe: call it before threads start. */
bool dsdn_sign_force(const char *backend);

/* dsdn_sign_backend_name names the back end in use. */
const char *dsdn_sign_backend_name(void);

#endif
