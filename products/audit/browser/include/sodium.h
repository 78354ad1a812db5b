/* Replaces libsodium in the WebAssembly build, which verifies but never signs or encrypts. */
#ifndef DSDN_VERIFIER_SODIUM_H
#define DSDN_VERIFIER_SODIUM_H

#include "log/curve.h"
#include "log/sign.h"
#include "products/audit/browser/portable/crypto.h"

#define sodium_init()              0
#define sodium_memzero(bytes, len) memset(bytes, 0, len)

typedef struct portable_sha512 crypto_hash_sha512_state;
#define crypto_hash_sha512_BYTES  64
#define crypto_hash_sha512_init   portable_sha512_init
#define crypto_hash_sha512_update portable_sha512_update
#define crypto_hash_sha512_final  portable_sha512_final

static inline void crypto_hash_sha512(uint8_t out[64], const uint8_t *bytes, size_t len)
{
    struct portable_sha512 s;
    portable_sha512_init(&s);
    portable_sha512_update(&s, bytes, len);
    portable_sha512_final(&s, out);
}

/* Hash tables need only some keyed hash, and few keys pass through them here.  This one is not SipHash. */
#define crypto_shorthash_BYTES    8
#define crypto_shorthash_KEYBYTES 16

static inline int crypto_shorthash(uint8_t out[8], const uint8_t *bytes, size_t len, const uint8_t key[16])
{
    uint8_t hash[64];
    struct portable_sha512 s;
    portable_sha512_init(&s);
    portable_sha512_update(&s, key, crypto_shorthash_KEYBYTES);
    portable_sha512_update(&s, bytes, len);
    portable_sha512_final(&s, hash);
    memcpy(out, hash, crypto_shorthash_BYTES);
    return 0;
}

#define crypto_core_ed25519_is_valid_point(point) dsdn_keys_valid(point, 1)
#define crypto_core_ed25519_scalar_reduce         portable_scalar_reduce
#define crypto_core_ed25519_scalar_add            portable_scalar_add
#define crypto_core_ed25519_scalar_sub            portable_scalar_sub
#define crypto_core_ed25519_scalar_negate         portable_scalar_negate
#define crypto_core_ed25519_scalar_mul            portable_scalar_mul
#define crypto_core_ed25519_scalar_invert         portable_scalar_invert
#define crypto_core_ed25519_add                   portable_point_add
#define crypto_scalarmult_ed25519_noclamp         portable_point_multiply

#define crypto_scalarmult_ed25519_base_noclamp(out, scalar) portable_point_multiply(out, scalar, dsdn_curve_base)

static inline int crypto_aead_xchacha20poly1305_ietf_decrypt(uint8_t *out, const void *out_len, const void *unused, const uint8_t *sealed, size_t len,
                                                             const uint8_t *extra, size_t extra_len, const uint8_t *nonce, const uint8_t *key)
{
    enum { TAG_LEN = 16 };
    if (out_len || unused) __builtin_trap();
    return len >= TAG_LEN && portable_aead_open(out, sealed, len - TAG_LEN, sealed + len - TAG_LEN, extra, extra_len, nonce, key) ? 0 : -1;
}

/* The only variant of Base64 that is available. */
enum base64_variant { sodium_base64_VARIANT_URLSAFE_NO_PADDING };

static inline void sodium_bin2base64(char *out, size_t cap, const uint8_t *bytes, size_t len, enum base64_variant variant)
{
    (void)variant;
    if (cap <= (4 * len + 2) / 3) __builtin_trap();
    portable_base64_encode(out, bytes, len);
}

static inline int sodium_base642bin(uint8_t *out, size_t cap, const char *text, size_t len, const char *ignored, size_t *got,
                                    const char **end, enum base64_variant variant)
{
    (void)variant;
    if (ignored || end) __builtin_trap();
    *got = portable_base64_decode(out, cap, text, len);
    return *got == SIZE_MAX ? -1 : 0;
}

/* These are only declared, so that the files that use them compile.  A call that is linked must be listed in absent.txt. */
typedef struct portable_sha512 crypto_generichash_state;
#define crypto_box_SEALBYTES 48
int crypto_sign_seed_keypair(uint8_t *public_key, uint8_t *secret, const uint8_t *seed);
int crypto_sign_detached(uint8_t *signature, void *signature_len, const uint8_t *message, size_t len, const uint8_t *secret);
int crypto_sign_ed25519_pk_to_curve25519(uint8_t *out, const uint8_t *public_key);
int crypto_sign_ed25519_sk_to_curve25519(uint8_t *out, const uint8_t *secret);
int crypto_box_seal(uint8_t *out, const uint8_t *message, size_t len, const uint8_t *public_key);
int crypto_box_seal_open(uint8_t *out, const uint8_t *box, size_t len, const uint8_t *public_key, const uint8_t *secret);
int crypto_generichash_init(crypto_generichash_state *s, const uint8_t *key, size_t key_len, size_t out_len);
int crypto_generichash_update(crypto_generichash_state *s, const uint8_t *bytes, size_t len);
int crypto_generichash_final(crypto_generichash_state *s, uint8_t *out, size_t out_len);
int crypto_aead_xchacha20poly1305_ietf_encrypt(uint8_t *out, void *out_len, const uint8_t *plain, size_t len, const uint8_t *extra,
                                               size_t extra_len, const void *unused, const uint8_t *nonce, const uint8_t *key);
void randombytes_buf(void *out, size_t len);
int sodium_memcmp(const void *a, const void *b, size_t len);

#endif
