/* The two ciphers of format.h.  OpenSSL does the work of both, several times as fast as libsodium:
 * XChaCha20-Poly1305 is ChaCha20-Poly1305 under a key that HChaCha20 makes from the first 16 bytes of the
 * nonce.  These are the same for all segments of a chunk, so that key is made once a chunk. */
#include "products/storage/files/cipher.h"

#include <openssl/evp.h>
#include <sodium.h>
#include <stdlib.h>

struct dsdn_file_cipher {
    uint8_t enc, key[32], object[32];
    EVP_CIPHER *kind;
    struct side {
        EVP_CIPHER_CTX *ctx;
        uint64_t chunk; /* whose key it has; UINT64_MAX: none */
    } side[2];          /* opens, seals */
};

struct dsdn_file_cipher *dsdn_file_cipher_new(uint8_t enc, const uint8_t key[32], const uint8_t object[32])
{
    if (enc != DSDN_FILE_XCHACHA && enc != DSDN_FILE_AES) return NULL;
    struct dsdn_file_cipher *c = calloc(1, sizeof *c);
    if (!c) return NULL;
    c->enc = enc;
    memcpy(c->key, key, 32);
    memcpy(c->object, object, 32);
    c->kind = EVP_CIPHER_fetch(NULL, enc == DSDN_FILE_AES ? "AES-256-GCM" : "ChaCha20-Poly1305", NULL);
    for (int i = 0; i < 2; i++) c->side[i] = (struct side){EVP_CIPHER_CTX_new(), UINT64_MAX};
    if (c->kind && c->side[0].ctx && c->side[1].ctx) return c;
    dsdn_file_cipher_free(c);
    return NULL;
}

void dsdn_file_cipher_free(struct dsdn_file_cipher *c)
{
    if (!c) return;
    for (int i = 0; i < 2; i++) EVP_CIPHER_CTX_free(c->side[i].ctx);
    EVP_CIPHER_free(c->kind);
    sodium_memzero(c, sizeof *c);
    free(c);
}

static void chunk_key(const struct dsdn_file_cipher *c, uint32_t chunk, uint8_t key[32])
{
    if (c->enc == DSDN_FILE_XCHACHA) {
        uint8_t nonce[16] = {0};
        dsdn_store32(nonce, chunk);
        crypto_core_hchacha20(key, nonce, c->key, NULL);
        return;
    }
    uint8_t text[12 + 32 + 4];
    memcpy(text, "DSDN-file-v1", 12);
    memcpy(text + 12, c->object, 32);
    dsdn_store32(text + 44, chunk);
    crypto_generichash(key, 32, text, sizeof text, c->key, 32);
}

static void segment_nonce(uint8_t enc, uint32_t segment, bool last, uint8_t nonce[12])
{
    memset(nonce, 0, 12);
    if (enc == DSDN_FILE_AES) {
        dsdn_store32_be(nonce + 7, segment);
        nonce[11] = last;
    } else {
        dsdn_store32(nonce + 4, segment);
        nonce[8] = last;
    }
}

/* Makes the context ready for a segment.  Bytes that were to be encrypted and are not must never go on:
 * nobody can react to a cipher that fails here, so the process ends. */
static EVP_CIPHER_CTX *begin(struct dsdn_file_cipher *c, int seal, uint32_t chunk, uint32_t segment,
                             bool last)
{
    struct side *s = &c->side[seal];
    uint8_t nonce[12], key[32];
    int len, good = 1;
    if (s->chunk != chunk) {
        chunk_key(c, chunk, key);
        good = EVP_CipherInit_ex2(s->ctx, c->kind, key, NULL, seal, NULL);
        sodium_memzero(key, sizeof key);
        s->chunk = chunk;
    }
    segment_nonce(c->enc, segment, last, nonce);
    if (good != 1 || EVP_CipherInit_ex2(s->ctx, NULL, NULL, nonce, seal, NULL) != 1 ||
        EVP_CipherUpdate(s->ctx, NULL, &len, c->object, 32) != 1)
        abort();
    return s->ctx;
}

/* ChaCha20-Poly1305 of OpenSSL 3.0 takes a third longer for a call whose length is no multiple of this: a
 * text goes in two. */
enum { EVEN = 512 };

static bool update(EVP_CIPHER_CTX *ctx, const uint8_t *in, uint32_t len, uint8_t *out)
{
    uint32_t even = len / EVEN * EVEN;
    int done;
    return (!even || EVP_CipherUpdate(ctx, out, &done, in, (int)even) == 1) &&
           (even == len || EVP_CipherUpdate(ctx, out + even, &done, in + even, (int)(len - even)) == 1);
}

/* OpenSSL's AVX-512 code leaves the upper halves of the vector registers in use, and SHA-256 by SSE
 * instructions, which comes next for these bytes, then takes 2.4 times as long. */
#if defined(__x86_64__)
__attribute__((target("avx"))) static void upper_clear(void)
{
    __builtin_ia32_vzeroupper();
}
static void registers_clear(void)
{
    if (__builtin_cpu_supports("avx")) upper_clear();
}
#else
static void registers_clear(void) {}
#endif

void dsdn_file_seal(struct dsdn_file_cipher *c, uint32_t chunk, uint32_t segment, bool last,
                    const uint8_t *text, uint32_t len, uint8_t *out)
{
    EVP_CIPHER_CTX *ctx = begin(c, 1, chunk, segment, last);
    int rest;
    if (!update(ctx, text, len, out) || EVP_CipherFinal_ex(ctx, out + len, &rest) != 1 ||
        EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_AEAD_GET_TAG, DSDN_FILE_TAG, out + len) != 1)
        abort();
    registers_clear();
}

bool dsdn_file_open(struct dsdn_file_cipher *c, uint32_t chunk, uint32_t segment, bool last, uint8_t *bytes,
                    uint32_t len)
{
    return dsdn_file_open_into(c, chunk, segment, last, (struct dsdn_view){bytes, len}, bytes);
}

bool dsdn_file_open_into(struct dsdn_file_cipher *c, uint32_t chunk, uint32_t segment, bool last,
                         struct dsdn_view sealed, uint8_t *out)
{
    if (sealed.len <= DSDN_FILE_TAG || sealed.len > DSDN_FILE_SEGMENT) return false;
    EVP_CIPHER_CTX *ctx = begin(c, 0, chunk, segment, last);
    const uint32_t len = (uint32_t)sealed.len - DSDN_FILE_TAG;
    uint8_t tag[DSDN_FILE_TAG];
    int rest;
    memcpy(tag, sealed.bytes + len, sizeof tag);
    bool good = EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_AEAD_SET_TAG, DSDN_FILE_TAG, tag) == 1 &&
                update(ctx, sealed.bytes, len, out) && EVP_CipherFinal_ex(ctx, out + len, &rest) == 1;
    registers_clear();
    if (!good) memset(out, 0, len);
    return good;
}
