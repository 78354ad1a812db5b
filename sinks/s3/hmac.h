/* hmac.h: HMAC-SHA256 (RFC 2104) without the allocations of OpenSSL's, which cost more than the hashing of a short message. */
#ifndef DSDN_SINKS_S3_HMAC_H
#define DSDN_SINKS_S3_HMAC_H

#include "log/hash.h"

/* `out` may be the key. */
static inline void s3_hmac(const void *key, size_t key_len, const void *bytes, size_t len, uint8_t out[32])
{
    uint8_t pad[64] = {0};
    struct dsdn_sha256 sha;
    if (key_len > sizeof pad)
        dsdn_sha256(key, key_len, pad);
    else
        memcpy(pad, key, key_len);
    for (int outer = 0; outer < 2; outer++) {
        for (size_t i = 0; i < sizeof pad; i++) pad[i] ^= outer ? 0x36 ^ 0x5c : 0x36;
        dsdn_sha256_init(&sha);
        dsdn_sha256_update(&sha, pad, sizeof pad);
        dsdn_sha256_update(&sha, outer ? out : bytes, outer ? 32 : len);
        dsdn_sha256_final(&sha, out);
    }
}

#endif
