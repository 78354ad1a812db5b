#include "log/privacy/seal.h"

#include "log/hash.h"

#include <sodium.h>

static void hash_two(const char *tag, const uint8_t head[32], struct dsdn_view rest, uint8_t out[32])
{
    struct dsdn_sha256 hash;
    dsdn_tag_init(&hash, tag);
    dsdn_sha256_update(&hash, head, 32);
    dsdn_sha256_update(&hash, rest.bytes, rest.len);
    dsdn_sha256_final(&hash, out);
}

struct seal_keys dsdn_seal_keys(const uint8_t scope[32], const uint8_t secret[32], size_t hashed_max)
{
    struct seal_keys keys = {.hashed_max = hashed_max};
    hash_two("dsdn/reading-cipher/1", scope, (struct dsdn_view){secret, 32}, keys.cipher);
    hash_two("dsdn/reading-nonce-key/1", scope, (struct dsdn_view){secret, 32}, keys.nonce);
    return keys;
}

/* The hash is cut short, so nobody can extend it to longer bytes. */
static void make_nonce(const struct seal_keys *keys, struct dsdn_view plain, uint8_t nonce[SEAL_NONCE])
{
    uint8_t hash[32];
    if (plain.len > keys->hashed_max) plain.len = keys->hashed_max;
    hash_two("dsdn/reading-nonce/1", keys->nonce, plain, hash);
    memcpy(nonce, hash, SEAL_NONCE);
}

void dsdn_seal(struct seal_keys keys, struct dsdn_view plain, uint8_t *out, size_t clear_len)
{
    uint8_t *nonce = out + clear_len;
    make_nonce(&keys, plain, nonce);
    (void)crypto_aead_xchacha20poly1305_ietf_encrypt(nonce + SEAL_NONCE, nullptr, plain.bytes, plain.len, out,
                                                     clear_len, nullptr, nonce, keys.cipher);
}

bool dsdn_unseal(struct seal_keys keys, struct dsdn_view sealed, size_t clear_len, uint8_t *plain)
{
    const uint8_t *nonce = sealed.bytes + clear_len;
    const size_t len = sealed.len - clear_len - SEAL_OVERHEAD;
    uint8_t expected[SEAL_NONCE];
    if (crypto_aead_xchacha20poly1305_ietf_decrypt(plain, nullptr, nullptr, nonce + SEAL_NONCE,
                                                   len + SEAL_TAG, sealed.bytes, clear_len, nonce,
                                                   keys.cipher) != 0)
        return false;
    make_nonce(&keys, (struct dsdn_view){plain, len}, expected);
    return memcmp(nonce, expected, SEAL_NONCE) == 0;
}
