#include "products/storage/formats/arweave/wallet.h"

#include "log/typed.h"

#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>
#include <stdlib.h>

enum { PUBLIC_PARTS = 2, PRIVATE_PARTS = 3, ALL_PARTS = 8, MODULUS_MIN = 256 };

static const struct {
    const char *member, *parameter;
} PARTS[ALL_PARTS] = {{"n", OSSL_PKEY_PARAM_RSA_N},          {"e", OSSL_PKEY_PARAM_RSA_E},
                      {"d", OSSL_PKEY_PARAM_RSA_D},          {"p", OSSL_PKEY_PARAM_RSA_FACTOR1},
                      {"q", OSSL_PKEY_PARAM_RSA_FACTOR2},    {"dp", OSSL_PKEY_PARAM_RSA_EXPONENT1},
                      {"dq", OSSL_PKEY_PARAM_RSA_EXPONENT2}, {"qi", OSSL_PKEY_PARAM_RSA_COEFFICIENT1}};

static EVP_PKEY *make_key(const struct dsdn_view *parts, size_t cnt)
{
    BIGNUM *numbers[ALL_PARTS] = {NULL};
    OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, "RSA", NULL);
    EVP_PKEY *key = NULL;
    bool ok = builder && context;
    for (size_t i = 0; ok && i < cnt; i++) {
        numbers[i] = BN_secure_new();
        ok = numbers[i] && BN_bin2bn(parts[i].bytes, (int)parts[i].len, numbers[i]) &&
             OSSL_PARAM_BLD_push_BN(builder, PARTS[i].parameter, numbers[i]);
    }
    OSSL_PARAM *parameters = ok ? OSSL_PARAM_BLD_to_param(builder) : NULL;
    if (parameters && EVP_PKEY_fromdata_init(context) == 1) /* a failure leaves the key NULL */
        (void)EVP_PKEY_fromdata(context, &key, cnt == PUBLIC_PARTS ? EVP_PKEY_PUBLIC_KEY : EVP_PKEY_KEYPAIR,
                                parameters);
    OSSL_PARAM_free(parameters);
    OSSL_PARAM_BLD_free(builder);
    EVP_PKEY_CTX_free(context);
    for (size_t i = 0; i < cnt; i++) BN_clear_free(numbers[i]);
    return key;
}

static bool use_pss(EVP_PKEY_CTX *context, int salt_len)
{
    return EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_PSS_PADDING) > 0 &&
           EVP_PKEY_CTX_set_signature_md(context, EVP_sha256()) > 0 &&
           EVP_PKEY_CTX_set_rsa_pss_saltlen(context, salt_len) > 0;
}

bool arweave_rsa_verify(struct dsdn_view modulus, const uint8_t digest[32], struct dsdn_view signature)
{
    static const uint8_t exponent[] = {1, 0, 1};
    if (modulus.len < MODULUS_MIN || modulus.len != signature.len) return false;
    EVP_PKEY *key = make_key((struct dsdn_view[]){modulus, {exponent, sizeof exponent}}, PUBLIC_PARTS);
    EVP_PKEY_CTX *context = key ? EVP_PKEY_CTX_new(key, NULL) : NULL;
    bool valid = context && EVP_PKEY_verify_init(context) == 1 && use_pss(context, RSA_PSS_SALTLEN_AUTO) &&
                 EVP_PKEY_verify(context, signature.bytes, signature.len, digest, 32) == 1;
    EVP_PKEY_CTX_free(context);
    EVP_PKEY_free(key);
    ERR_clear_error(); /* TLS connections share the queue */
    return valid;
}

bool arweave_wallet_sign(const struct arweave_wallet *wallet, const uint8_t digest[32],
                         uint8_t signature[ARWEAVE_RSA_LEN])
{
    size_t len = ARWEAVE_RSA_LEN;
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new(wallet->key, NULL);
    bool ok = context && EVP_PKEY_sign_init(context) == 1 && use_pss(context, RSA_PSS_SALTLEN_DIGEST) &&
              EVP_PKEY_sign(context, signature, &len, digest, 32) == 1;
    EVP_PKEY_CTX_free(context);
    return ok && arweave_rsa_verify((struct dsdn_view){wallet->modulus, ARWEAVE_RSA_LEN}, digest,
                                    (struct dsdn_view){signature, len});
}

static void take_key(struct arweave_wallet *wallet, const json_t *jwk)
{
    uint8_t bytes[ALL_PARTS][ARWEAVE_RSA_LEN];
    struct dsdn_view parts[ALL_PARTS];
    size_t cnt = 0;
    for (; cnt < ALL_PARTS; cnt++) {
        struct dsdn_view text = arweave_member(jwk, PARTS[cnt].member);
        parts[cnt].bytes = bytes[cnt];
        if (!text.len || !arweave_decode(text, bytes[cnt], ARWEAVE_RSA_LEN, &parts[cnt].len)) break;
        explicit_bzero((void *)text.bytes, text.len);
    }
    if (cnt >= PRIVATE_PARTS && parts[0].len == ARWEAVE_RSA_LEN) {
        wallet->key = make_key(parts, cnt == ALL_PARTS ? ALL_PARTS : PRIVATE_PARTS);
        memcpy(wallet->modulus, bytes[0], ARWEAVE_RSA_LEN);
        arweave_id_of(parts[0], wallet->address);
    }
    explicit_bzero(bytes, sizeof bytes);
}

int arweave_wallet_read(struct arweave_wallet *wallet, const char *path, struct dsdn_error *error)
{
    struct dsdn_json_document document;
    uint8_t *text, digest[32] = {0}, trial[ARWEAVE_RSA_LEN];
    size_t len;
    *wallet = (struct arweave_wallet){.key = NULL};
    int rc = dsdn_typed_read(&dsdn_io_system, path, ARWEAVE_WALLET_FILE_MAX, &text, &len, error);
    if (rc) return rc;
    if (len && !dsdn_json_load(&document, text, len, NULL)) {
        take_key(wallet, document.root);
        dsdn_json_unload(&document);
    }
    if (len) explicit_bzero(text, len);
    free(text);
    if (wallet->key && arweave_wallet_sign(wallet, digest, trial)) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_FORMAT,
        "%.200s is not an Arweave wallet: expected a private RSA key of 4096 bits as a JSON Web Key", path);
}

void arweave_wallet_free(struct arweave_wallet *wallet)
{
    EVP_PKEY_free(wallet->key);
    wallet->key = NULL;
}
