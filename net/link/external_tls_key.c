/* An external key (log/external_key.h) as OpenSSL's EVP_PKEY.  OpenSSL 3 takes foreign keys only from a provider, so this is the
 * smallest one that can sign a handshake.  It has a library context of its own, so that it is never chosen for other Ed25519 keys. */
#include "net/link/private.h"

#include "log/external_key.h"

#include <openssl/core_names.h>
#include <openssl/provider.h>

#define PROVIDER    "dsdn"
#define SIGNATURE   "DSDN-EXTERNAL" /* no other provider has it, so OpenSSL does not try to hand the key to one */
#define KEY_PARAM   "dsdn-sign-key"
#define ENTRY(id, function) {OSSL_FUNC_##id, (void (*)(void))(function)}

/* ---- the key; a signing context is a copy of it ---- */

static void *key_new(void *provider)
{
    (void)provider;
    return OPENSSL_zalloc(sizeof(struct dsdn_sign_key));
}

static void key_free(void *key)
{
    OPENSSL_clear_free(key, sizeof(struct dsdn_sign_key));
}

static int key_has(const void *key, int selection)
{
    (void)selection;
    return key != NULL;
}

static int key_import(void *key, int selection, const OSSL_PARAM params[])
{
    const OSSL_PARAM *param = OSSL_PARAM_locate_const(params, KEY_PARAM);
    (void)selection;
    return param && OSSL_PARAM_get_octet_string(param, &key, sizeof(struct dsdn_sign_key), NULL);
}

/* OpenSSL compares the public key with the certificate's. */
static int key_export(void *self, int selection, OSSL_CALLBACK *receive, void *receiver)
{
    struct dsdn_sign_key *key = self;
    const OSSL_PARAM params[] = {OSSL_PARAM_octet_string(OSSL_PKEY_PARAM_PUB_KEY, key->public_key, DSDN_KEY_LEN), OSSL_PARAM_END};
    (void)selection;
    return receive(params, receiver);
}

static const OSSL_PARAM *key_types(int selection)
{
    static const OSSL_PARAM types[] = {OSSL_PARAM_octet_string(KEY_PARAM, NULL, 0), OSSL_PARAM_octet_string(OSSL_PKEY_PARAM_PUB_KEY, NULL, 0),
                                       OSSL_PARAM_END};
    (void)selection;
    return types;
}

static bool set_int(OSSL_PARAM params[], const char *name, int value)
{
    OSSL_PARAM *param = OSSL_PARAM_locate(params, name);
    return !param || OSSL_PARAM_set_int(param, value);
}

static int key_get_params(void *key, OSSL_PARAM params[])
{
    (void)key;
    return set_int(params, OSSL_PKEY_PARAM_BITS, 256) && set_int(params, OSSL_PKEY_PARAM_SECURITY_BITS, 128) &&
           set_int(params, OSSL_PKEY_PARAM_MAX_SIZE, DSDN_SIGNATURE_LEN);
}

static const OSSL_PARAM *key_gettable_params(void *provider)
{
    static const OSSL_PARAM params[] = {OSSL_PARAM_int(OSSL_PKEY_PARAM_BITS, NULL), OSSL_PARAM_int(OSSL_PKEY_PARAM_SECURITY_BITS, NULL),
                                        OSSL_PARAM_int(OSSL_PKEY_PARAM_MAX_SIZE, NULL), OSSL_PARAM_END};
    (void)provider;
    return params;
}

static const char *key_operation_name(int operation)
{
    return operation == OSSL_OP_SIGNATURE ? SIGNATURE : NULL;
}

/* ---- signing ---- */

static void *signing_new(void *provider, const char *properties)
{
    (void)properties;
    return key_new(provider);
}

static int signing_init(void *context, const char *digest, void *key, const OSSL_PARAM params[])
{
    (void)digest, (void)params;
    if (key) memcpy(context, key, sizeof(struct dsdn_sign_key));
    return 1;
}

static int signing_sign(void *context, uint8_t *signature, size_t *signature_len, size_t cap, const uint8_t *message, size_t len)
{
    *signature_len = DSDN_SIGNATURE_LEN;
    return !signature || (cap >= DSDN_SIGNATURE_LEN && dsdn_sign_message(context, message, len, signature, NULL) == DSDN_OK);
}

/* ---- the provider ---- */

static const OSSL_ALGORITHM *query(void *provider, int operation, int *no_cache)
{
    static const OSSL_DISPATCH key_functions[] = {ENTRY(KEYMGMT_NEW, key_new),
                                                  ENTRY(KEYMGMT_FREE, key_free),
                                                  ENTRY(KEYMGMT_HAS, key_has),
                                                  ENTRY(KEYMGMT_IMPORT, key_import),
                                                  ENTRY(KEYMGMT_IMPORT_TYPES, key_types),
                                                  ENTRY(KEYMGMT_EXPORT, key_export),
                                                  ENTRY(KEYMGMT_EXPORT_TYPES, key_types),
                                                  ENTRY(KEYMGMT_GET_PARAMS, key_get_params),
                                                  ENTRY(KEYMGMT_GETTABLE_PARAMS, key_gettable_params),
                                                  ENTRY(KEYMGMT_QUERY_OPERATION_NAME, key_operation_name),
                                                  {0, NULL}};
    static const OSSL_DISPATCH signing_functions[] = {ENTRY(SIGNATURE_NEWCTX, signing_new),
                                                      ENTRY(SIGNATURE_FREECTX, key_free),
                                                      ENTRY(SIGNATURE_DIGEST_SIGN_INIT, signing_init),
                                                      ENTRY(SIGNATURE_DIGEST_SIGN, signing_sign),
                                                      {0, NULL}};
    static const OSSL_ALGORITHM keys[2] = {{"ED25519", "provider=" PROVIDER, key_functions, NULL}};
    static const OSSL_ALGORITHM signatures[2] = {{SIGNATURE, "provider=" PROVIDER, signing_functions, NULL}};
    (void)provider;
    *no_cache = 0;
    return operation == OSSL_OP_KEYMGMT ? keys : operation == OSSL_OP_SIGNATURE ? signatures : NULL;
}

static int provider_init(const OSSL_CORE_HANDLE *core, const OSSL_DISPATCH *in, const OSSL_DISPATCH **out, void **provider)
{
    static const OSSL_DISPATCH functions[] = {ENTRY(PROVIDER_QUERY_OPERATION, query), {0, NULL}};
    (void)core, (void)in;
    *out = functions;
    *provider = NULL;
    return 1;
}

static OSSL_LIB_CTX *library;

static void start_up(void)
{
    library = OSSL_LIB_CTX_new();
    if (library && OSSL_PROVIDER_add_builtin(library, PROVIDER, provider_init)) (void)OSSL_PROVIDER_load(library, PROVIDER);
}

EVP_PKEY *external_tls_key(const struct dsdn_sign_key *key)
{
    static CRYPTO_ONCE once = CRYPTO_ONCE_STATIC_INIT;
    (void)CRYPTO_THREAD_run_once(&once, start_up);
    OSSL_PARAM params[] = {OSSL_PARAM_octet_string(KEY_PARAM, (void *)(uintptr_t)key, sizeof *key), OSSL_PARAM_END};
    EVP_PKEY *made = NULL;
    EVP_PKEY_CTX *context = library ? EVP_PKEY_CTX_new_from_name(library, "ED25519", "provider=" PROVIDER) : NULL;
    if (context && EVP_PKEY_fromdata_init(context) > 0) (void)EVP_PKEY_fromdata(context, &made, EVP_PKEY_KEYPAIR, params);
    EVP_PKEY_CTX_free(context);
    return made;
}
