#include "products/storage/formats/s3/wrapping.h"

#include <openssl/evp.h>
#include <sodium.h>

enum { INPUT_LEN = 16, KEY_LEN = 32 };

/* `input` is NULL or INPUT_LEN bytes, and may be `out`. */
static void derive(const uint8_t key[KEY_LEN], const char *purpose, const uint8_t *input, uint8_t *out,
                   size_t len)
{
    crypto_generichash_state state;
    crypto_generichash_init(&state, key, KEY_LEN, len);
    crypto_generichash_update(&state, (const uint8_t *)purpose, strlen(purpose) + 1);
    if (input) crypto_generichash_update(&state, input, INPUT_LEN);
    crypto_generichash_final(&state, out, len);
}

static void start(struct s3_wrapping *w, const uint8_t key[KEY_LEN], const uint8_t salt[INPUT_LEN])
{
    uint8_t label[2 * INPUT_LEN];
    memcpy(label, salt, INPUT_LEN);
    derive(key, "DSDN-sse-c-v1", salt, w->secret, sizeof w->secret);
    derive(w->secret, "check", NULL, label + INPUT_LEN, INPUT_LEN);
    dsdn_hex_encode(label, sizeof label, w->label);
}

void s3_wrapping_new(struct s3_wrapping *w, const uint8_t key[S3_CUSTOMER_KEY_LEN])
{
    uint8_t salt[INPUT_LEN];
    randombytes_buf(salt, sizeof salt);
    start(w, key, salt);
}

bool s3_wrapping_open(struct s3_wrapping *w, const uint8_t key[S3_CUSTOMER_KEY_LEN], const char *label)
{
    uint8_t salt[INPUT_LEN];
    if (strlen(label) != sizeof w->label - 1 || !dsdn_hex_decode(label, sizeof salt, salt)) return false;
    start(w, key, salt);
    return sodium_memcmp(w->label, label, sizeof w->label) == 0;
}

/* An extent has no room for a nonce or a tag.  Its key is random, so no block repeats, and the tags of its
 * segments show whether it was unwrapped correctly. */
static bool permute(const struct s3_wrapping *w, uint8_t extent_key[KEY_LEN], bool forward)
{
    uint8_t key[KEY_LEN];
    int len = 0;
    derive(w->secret, "wrap", NULL, key, sizeof key);
    EVP_CIPHER_CTX *aes = EVP_CIPHER_CTX_new();
    bool done = aes && EVP_CipherInit_ex(aes, EVP_aes_256_ecb(), NULL, key, NULL, forward) &&
                EVP_CIPHER_CTX_set_padding(aes, 0) &&
                EVP_CipherUpdate(aes, extent_key, &len, extent_key, KEY_LEN);
    EVP_CIPHER_CTX_free(aes);
    sodium_memzero(key, sizeof key);
    return done && len == KEY_LEN;
}

bool s3_wrap_key(const struct s3_wrapping *w, uint8_t extent_key[32])
{
    return permute(w, extent_key, true);
}

bool s3_unwrap_key(const struct s3_wrapping *w, uint8_t extent_key[32])
{
    return permute(w, extent_key, false);
}

void s3_hide_md5(const struct s3_wrapping *w, uint8_t md5[16])
{
    derive(w->secret, "etag", md5, md5, INPUT_LEN);
}

void s3_mask_checksum(const struct s3_wrapping *w, const uint8_t *part_md5, struct s3_checksum *checksum)
{
    uint8_t mask[sizeof checksum->bytes];
    if (!checksum->algorithm) return;
    derive(w->secret, s3_algorithms[checksum->algorithm].name, part_md5, mask, sizeof mask);
    for (size_t i = 0; i < s3_algorithms[checksum->algorithm].len; i++) checksum->bytes[i] ^= mask[i];
}
