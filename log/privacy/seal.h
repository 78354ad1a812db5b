/* seal.h: deterministic encryption with XChaCha20-Poly1305:
 *
 *     clear[clear_len]    nonce[24]    ciphertext    tag[16]
 *
 * The clear bytes are the associated data.  The nonce is a keyed hash of the plain bytes, and the reader
 * checks it.  So equal bytes are sealed alike, and others never share a nonce. */
#ifndef DSDN_LOG_PRIVACY_SEAL_H
#define DSDN_LOG_PRIVACY_SEAL_H

#include "log/base.h"

enum { SEAL_NONCE = 24, SEAL_TAG = 16, SEAL_OVERHEAD = SEAL_NONCE + SEAL_TAG };

struct seal_keys {
    uint8_t cipher[32], nonce[32];
    size_t hashed_max; /* the nonce takes only so many plain bytes, which must commit to the rest */
};

/* The scope is public, and keeps ledgers with the same secret apart. */
struct seal_keys dsdn_seal_keys(const uint8_t scope[32], const uint8_t secret[32], size_t hashed_max);

/* `out` begins with the clear bytes, and has room for SEAL_OVERHEAD + plain.len more. */
void dsdn_seal(struct seal_keys keys, struct dsdn_view plain, uint8_t *out, size_t clear_len);

/* `sealed` has at least clear_len + SEAL_OVERHEAD bytes, and `plain` has room for the rest. */
bool dsdn_unseal(struct seal_keys keys, struct dsdn_view sealed, size_t clear_len, uint8_t *plain);

#endif
