/* digest.c: only OpenSSL's low-level interface exposes the state of a hash. */
#define OPENSSL_SUPPRESS_DEPRECATED
#include "products/storage/formats/oci/digest.h"

#include <openssl/sha.h>

#define ALGORITHM "sha256:"
enum { NAME_LEN = sizeof ALGORITHM - 1, WORDS = 8, BLOCK = 64 };
_Static_assert(sizeof(SHA256_CTX) <= sizeof(struct oci_hasher), "the context must fit");

bool oci_digest_valid(const char *text)
{
    return text && !strncmp(text, ALGORITHM, NAME_LEN) && strspn(text + NAME_LEN, "0123456789abcdef") == 64 && !text[NAME_LEN + 64];
}

static SHA256_CTX context_of(const struct oci_hasher *hasher)
{
    SHA256_CTX context;
    memcpy(&context, hasher, sizeof context);
    return context;
}

void oci_hasher_init(struct oci_hasher *hasher)
{
    SHA256_CTX context;
    SHA256_Init(&context);
    memcpy(hasher, &context, sizeof context);
}

void oci_hasher_update(struct oci_hasher *hasher, const void *bytes, size_t len)
{
    SHA256_CTX context = context_of(hasher);
    SHA256_Update(&context, bytes, len);
    memcpy(hasher, &context, sizeof context);
}

void oci_hasher_digest(const struct oci_hasher *hasher, char out[OCI_DIGEST_CAP])
{
    SHA256_CTX context = context_of(hasher);
    uint8_t hash[32];
    SHA256_Final(hash, &context);
    memcpy(out, ALGORITHM, NAME_LEN);
    dsdn_hex_encode(hash, sizeof hash, out + NAME_LEN);
}

void oci_hasher_save(const struct oci_hasher *hasher, char out[OCI_STATE_CAP])
{
    const SHA256_CTX context = context_of(hasher);
    uint8_t bytes[4 * WORDS + BLOCK];
    for (unsigned i = 0; i < 4 * WORDS; i++) bytes[i] = (uint8_t)(context.h[i / 4] >> (24 - 8 * (i % 4)));
    memcpy(bytes + 4 * WORDS, context.data, context.num);
    dsdn_hex_encode(bytes, 4 * WORDS + context.num, out);
}

bool oci_hasher_load(struct oci_hasher *hasher, const char *state, uint64_t size)
{
    SHA256_CTX context;
    uint8_t bytes[4 * WORDS + BLOCK];
    size_t tail = size % BLOCK;
    if (!state || strlen(state) != 2 * (4 * WORDS + tail) || !dsdn_hex_decode(state, 4 * WORDS + tail, bytes)) return false;
    SHA256_Init(&context);
    for (unsigned i = 0; i < 4 * WORDS; i++) context.h[i / 4] = context.h[i / 4] << 8 | bytes[i];
    context.Nl = (SHA_LONG)((size - tail) << 3);
    context.Nh = (SHA_LONG)(size >> 29);
    SHA256_Update(&context, bytes + 4 * WORDS, tail);
    memcpy(hasher, &context, sizeof context);
    return true;
}
