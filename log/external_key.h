/* Signing keys whose secret is outside the process, such as in a hardware security module.
 *
 * An external key is a struct dsdn_sign_key like any other, and can be copied.  The first 32 bytes of its `secret` are not the seed
 * but a local secret: it can make choices unpredictable, but cannot sign or decrypt. */
#ifndef DSDN_LOG_EXTERNAL_KEY_H
#define DSDN_LOG_EXTERNAL_KEY_H

#include "log/sign.h"

/* It must outlive its keys.  `sign` is called from any thread, and returns only signatures that it has verified. */
struct dsdn_external_signer {
    int (*sign)(struct dsdn_external_signer *signer, const uint8_t public_key[32], struct dsdn_view message, uint8_t signature[64],
                struct dsdn_error *error);
};

void dsdn_external_key_init(struct dsdn_sign_key *key, const uint8_t public_key[32], const uint8_t local_secret[32],
                            struct dsdn_external_signer *signer);

/* Returns USAGE for an external key.  Call it before any use of the seed; `purpose` completes "it cannot ...". */
int dsdn_key_require_seed(const struct dsdn_sign_key *key, const char *purpose, struct dsdn_error *error);

/* Signs a message of any length.  Only an external key can fail; the signature is then zero, which never verifies. */
int dsdn_sign_message(const struct dsdn_sign_key *key, const void *message, size_t len, uint8_t signature[64], struct dsdn_error *error);

/* dsdn_sign cannot report a failure, and peers ban the sender of a bad signature.  So a program sets a handler that ends the process,
 * before it starts any thread.  The handler is called for every failure, on the thread that signs. */
void dsdn_sign_on_failure(void (*handler)(const struct dsdn_error *error));

#endif
