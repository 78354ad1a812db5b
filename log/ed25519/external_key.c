#include "log/external_key.h"

#include <sodium.h>
#include <string.h>

static void (*on_failure)(const struct dsdn_error *error);

void dsdn_external_key_init(struct dsdn_sign_key *key, const uint8_t public_key[32], const uint8_t local_secret[32],
                            struct dsdn_external_signer *signer)
{
    *key = (struct dsdn_sign_key){.signer = signer};
    memcpy(key->public_key, public_key, 32);
    memcpy(key->secret, local_secret, 32);
}

int dsdn_key_require_seed(const struct dsdn_sign_key *key, const char *purpose, struct dsdn_error *error)
{
    if (!key->signer) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "the key is held by an external signer, which only signs: it cannot %s", purpose);
}

int dsdn_sign_message(const struct dsdn_sign_key *key, const void *message, size_t len, uint8_t signature[64], struct dsdn_error *error)
{
    struct dsdn_external_signer *signer = key->signer;
    if (!signer) {
        (void)crypto_sign_detached(signature, NULL, message, len, key->secret);
        return DSDN_OK;
    }
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = signer->sign(signer, key->public_key, (struct dsdn_view){message, len}, signature, &why);
    if (!rc) return DSDN_OK;
    memset(signature, 0, DSDN_SIGNATURE_LEN);
    if (on_failure) on_failure(&why);
    if (error) *error = why;
    return rc;
}

void dsdn_sign_on_failure(void (*handler)(const struct dsdn_error *error))
{
    on_failure = handler;
}
