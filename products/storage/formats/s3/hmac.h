/* hmac.h: libsodium's HMAC-SHA256 in one call, for a key of any length.  OpenSSL's is no faster for messages
 * as short as those of a signature, because it allocates. */
#ifndef DSDN_STORAGE_FORMATS_S3_HMAC_H
#define DSDN_STORAGE_FORMATS_S3_HMAC_H

#include <sodium.h>

/* `out` may be the key. */
static inline void s3_hmac(const void *key, size_t key_len, const void *bytes, size_t len, uint8_t out[32])
{
    crypto_auth_hmacsha256_state state;
    (void)crypto_auth_hmacsha256_init(&state, key, key_len); /* these never fail */
    (void)crypto_auth_hmacsha256_update(&state, bytes, len);
    (void)crypto_auth_hmacsha256_final(&state, out);
}

#endif
