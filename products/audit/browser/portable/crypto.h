/* crypto.h: the parts of OpenSSL and libsodium that verification needs, in plain C.  All but the cipher are for public data only:
 * their running time depends on their input.  tests/audit/browser/test_portable.c compares them with the libraries. */
#ifndef DSDN_AUDIT_BROWSER_PORTABLE_CRYPTO_H
#define DSDN_AUDIT_BROWSER_PORTABLE_CRYPTO_H

#include "log/base.h"

/* The members have OpenSSL's names, because log/hash/stream.c uses them. */
struct portable_sha256 {
    uint32_t h[8];
    uint32_t Nl, Nh; /* the length in bits */
    uint8_t block[64];
    uint32_t num; /* bytes in `block` */
};
void portable_sha256_init(struct portable_sha256 *s);
void portable_sha256_update(struct portable_sha256 *s, const uint8_t *bytes, size_t len);
void portable_sha256_final(struct portable_sha256 *s, uint8_t out[32]);

struct portable_sha512 {
    uint64_t h[8], len;
    uint8_t block[128];
};
void portable_sha512_init(struct portable_sha512 *s);
void portable_sha512_update(struct portable_sha512 *s, const uint8_t *bytes, size_t len);
void portable_sha512_final(struct portable_sha512 *s, uint8_t out[64]);

/* Little-endian numbers modulo the order L of Ed25519's base point.  The result may be one of the arguments. */
void portable_scalar_reduce(uint8_t out[32], const uint8_t wide[64]);
void portable_scalar_add(uint8_t out[32], const uint8_t a[32], const uint8_t b[32]);
void portable_scalar_sub(uint8_t out[32], const uint8_t a[32], const uint8_t b[32]);
void portable_scalar_negate(uint8_t out[32], const uint8_t a[32]);
void portable_scalar_mul(uint8_t out[32], const uint8_t a[32], const uint8_t b[32]);
int portable_scalar_invert(uint8_t out[32], const uint8_t a[32]); /* -1 for zero */

/* Encoded points.  Addition fails with -1 for what is not on the curve.  Multiplication is for points of order L; it ignores the
 * scalar's highest bit, and fails if the product is the identity. */
int portable_point_add(uint8_t out[32], const uint8_t a[32], const uint8_t b[32]);
int portable_point_multiply(uint8_t out[32], const uint8_t scalar[32], const uint8_t point[32]);

/* Decrypts XChaCha20-Poly1305.  `extra` is the associated data, and `out` may be `sealed`.  False if the tag is wrong. */
bool portable_aead_open(uint8_t *out, const uint8_t *sealed, size_t len, const uint8_t tag[16], const uint8_t *extra, size_t extra_len,
                        const uint8_t nonce[24], const uint8_t key[32]);

/* Base64 with the URL alphabet and without padding.  Encoding writes (4 * len + 2) / 3 digits and a zero byte.  Decoding returns
 * the number of bytes, or SIZE_MAX if the text is not canonical or has more than `cap` bytes. */
void portable_base64_encode(char *out, const uint8_t *bytes, size_t len);
size_t portable_base64_decode(uint8_t *out, size_t cap, const char *text, size_t len);

#endif
