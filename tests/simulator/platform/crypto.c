/* crypto.c: cheap and insecure stand-ins for Ed25519 signing and for the key exchange of transfer sessions.
 *
 * A stand-in signature is a checksum of key and message, followed by the key; its last bit is free.  Any other signature,
 * such as a committee's, is verified by the real code.  Keys, hashes and file encryption are real. */
#include "tests/simulator/platform/private.h"

#include "log/sign.h"
#include "products/storage/files/hash_thread.h"

#include <sodium.h>

bool sim_real_signatures;
static bool self_test_passed;

/* The self-test signs with the real code, once. */
WRAP(int, dsdn_sign_self_test, (struct dsdn_error *error))
{
    int rc = self_test_passed ? DSDN_OK : REAL(dsdn_sign_self_test)(error);
    self_test_passed = !rc;
    return rc;
}

/* These two depend on the processor, and a seed must give the same run on every machine. */
WRAP(bool, dsdn_midstates_are_faster, (void))
{
    return false;
}

WRAP(struct hash_thread *, hash_thread_new, (uint64_t file_bytes))
{
    (void)file_bytes;
    return NULL;
}

static void stamp(const uint8_t key[32], const uint8_t digest[32], uint8_t out[32])
{
    uint64_t sum = 0;
    for (size_t i = 0; i < 32; i += 8) sum = random_mix(sum ^ dsdn_load64(key + i)) + dsdn_load64(digest + i);
    for (size_t i = 0; i < 32; i += 8) dsdn_store64(out + i, random_mix(sum + i));
}

WRAP(void, dsdn_sign, (const struct dsdn_sign_key *key, const uint8_t digest[32], uint8_t signature[64]))
{
    if (!self_test_passed || sim_real_signatures) {
        REAL(dsdn_sign)(key, digest, signature);
        return;
    }
    stamp(key->public_key, digest, signature);
    memcpy(signature + 32, key->public_key, 32);
}

void sim_sign_again(uint8_t signature[64])
{
    signature[63] ^= 1;
}

static bool is_stand_in(const struct dsdn_signature *s)
{
    return s->len == 32 && memcmp(s->signature + 32, s->public_key, 31) == 0 && (s->signature[63] ^ s->public_key[31]) <= 1;
}

WRAP(size_t, dsdn_verify_many, (struct dsdn_key_cache *cache, const struct dsdn_signature *items, size_t n, bool *verdicts))
{
    size_t first_bad = n;
    for (size_t i = n; i-- > 0;) {
        uint8_t expected[32];
        bool stand_in = is_stand_in(&items[i]);
        if (stand_in) stamp(items[i].public_key, items[i].message, expected);
        bool good = stand_in ? dsdn_equal32(expected, items[i].signature) : REAL(dsdn_verify_many)(cache, &items[i], 1, NULL) == 1;
        if (verdicts) verdicts[i] = good;
        if (!good) first_bad = i;
    }
    return first_bad;
}

WRAP(bool, dsdn_verify, (struct dsdn_key_cache *cache, const uint8_t key[32], const uint8_t digest[32], const uint8_t signature[64]))
{
    return __wrap_dsdn_verify_many(cache, &(struct dsdn_signature){key, signature, digest, 32}, 1, NULL) == 1;
}

/* A public key equals its secret, and the shared secret is their sum. */
WRAP(int, crypto_scalarmult_base, (unsigned char *public_key, const unsigned char *secret))
{
    memcpy(public_key, secret, 32);
    return 0;
}

WRAP(int, crypto_scalarmult, (unsigned char *shared, const unsigned char *secret, const unsigned char *public_key))
{
    for (size_t i = 0; i < 32; i++) shared[i] = (unsigned char)(secret[i] + public_key[i]);
    return 0;
}
