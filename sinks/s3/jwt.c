#include "sinks/s3/jwt.h"

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <sodium.h>
#include <stdlib.h>

enum { RSA_BITS_MIN = 2048, RSA_BYTES_MAX = 1024, EXPONENT_BYTES_MAX = 8 };

struct bytes {
    uint8_t at[RSA_BYTES_MAX + 1];
    size_t len;
};

struct algorithm {
    const char *name, *type, *curve; /* alg, kty and crv */
    EVP_PKEY *(*load)(const json_t *jwk);
    bool (*verify)(EVP_PKEY *key, struct dsdn_view text, const struct bytes *signature);
};

struct jwt_keys {
    size_t cnt;
    struct jwt_key {
        const struct algorithm *algorithm;
        char *id; /* NULL: it has none */
        EVP_PKEY *key;
    } keys[JWT_KEYS_MAX];
};

static const char *member(const json_t *object, const char *name)
{
    return json_string_value(json_object_get(object, name));
}

static bool member_is(const json_t *object, const char *name, const char *value)
{
    const char *text = member(object, name);
    return text && !strcmp(text, value);
}

static bool decode(const char *text, size_t text_len, uint8_t *out, size_t cap, size_t *len)
{
    return sodium_base642bin(out, cap, text, text_len, NULL, len, NULL, sodium_base64_VARIANT_URLSAFE_NO_PADDING) == 0;
}

/* Some issuers pad the numbers of their keys. */
static bool decode_member(const json_t *jwk, const char *name, struct bytes *out)
{
    const char *text = member(jwk, name);
    return text && decode(text, strcspn(text, "="), out->at, sizeof out->at, &out->len);
}

/* ---- algorithms ---- */

static EVP_PKEY *key_from(const char *type, OSSL_PARAM *params)
{
    EVP_PKEY *key = NULL;
    EVP_PKEY_CTX *context = params ? EVP_PKEY_CTX_new_from_name(NULL, type, NULL) : NULL;
    if (context && EVP_PKEY_fromdata_init(context) == 1) (void)EVP_PKEY_fromdata(context, &key, EVP_PKEY_PUBLIC_KEY, params);
    EVP_PKEY_CTX_free(context);
    return key;
}

static EVP_PKEY *load_rsa(const json_t *jwk)
{
    struct bytes modulus, exponent;
    if (!decode_member(jwk, "n", &modulus) || !decode_member(jwk, "e", &exponent) || exponent.len > EXPONENT_BYTES_MAX) return NULL;
    BIGNUM *n = BN_bin2bn(modulus.at, (int)modulus.len, NULL), *e = BN_bin2bn(exponent.at, (int)exponent.len, NULL);
    OSSL_PARAM_BLD *build = OSSL_PARAM_BLD_new();
    bool is_usable = n && e && build && BN_num_bits(n) >= RSA_BITS_MIN && BN_is_odd(e) && !BN_is_one(e) &&
                     OSSL_PARAM_BLD_push_BN(build, OSSL_PKEY_PARAM_RSA_N, n) && OSSL_PARAM_BLD_push_BN(build, OSSL_PKEY_PARAM_RSA_E, e);
    OSSL_PARAM *params = is_usable ? OSSL_PARAM_BLD_to_param(build) : NULL;
    EVP_PKEY *key = key_from("RSA", params);
    OSSL_PARAM_free(params);
    OSSL_PARAM_BLD_free(build);
    BN_free(n);
    BN_free(e);
    return key;
}

/* OpenSSL refuses a point that is not on the curve. */
static EVP_PKEY *load_p256(const json_t *jwk)
{
    struct bytes x, y;
    char group[] = "P-256";
    uint8_t point[65] = {POINT_CONVERSION_UNCOMPRESSED};
    if (!decode_member(jwk, "x", &x) || !decode_member(jwk, "y", &y) || x.len > 32 || y.len > 32) return NULL;
    memcpy(point + 33 - x.len, x.at, x.len);
    memcpy(point + 65 - y.len, y.at, y.len);
    OSSL_PARAM params[] = {OSSL_PARAM_construct_utf8_string(OSSL_PKEY_PARAM_GROUP_NAME, group, 0),
                           OSSL_PARAM_construct_octet_string(OSSL_PKEY_PARAM_PUB_KEY, point, sizeof point), OSSL_PARAM_construct_end()};
    return key_from("EC", params);
}

/* With a point of small order, anyone could sign. */
static EVP_PKEY *load_ed25519(const json_t *jwk)
{
    struct bytes x;
    if (!decode_member(jwk, "x", &x) || x.len != 32 || !crypto_core_ed25519_is_valid_point(x.at)) return NULL;
    return EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, NULL, x.at, x.len);
}

static bool verify_with(EVP_PKEY *key, const EVP_MD *hash, struct dsdn_view text, const uint8_t *signature, size_t len)
{
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    bool is_valid = context && EVP_DigestVerifyInit(context, NULL, hash, NULL, key) == 1 &&
                    EVP_DigestVerify(context, signature, len, text.bytes, text.len) == 1;
    EVP_MD_CTX_free(context);
    return is_valid;
}

static bool verify_rsa(EVP_PKEY *key, struct dsdn_view text, const struct bytes *signature)
{
    return verify_with(key, EVP_sha256(), text, signature->at, signature->len);
}

/* A token has r and s side by side, and OpenSSL takes DER. */
static bool verify_p256(EVP_PKEY *key, struct dsdn_view text, const struct bytes *signature)
{
    if (signature->len != 64) return false;
    ECDSA_SIG *pair = ECDSA_SIG_new();
    BIGNUM *r = BN_bin2bn(signature->at, 32, NULL), *s = BN_bin2bn(signature->at + 32, 32, NULL);
    uint8_t *der = NULL;
    int len = 0;
    if (pair && r && s && ECDSA_SIG_set0(pair, r, s)) {
        r = s = NULL; /* the pair owns them */
        len = i2d_ECDSA_SIG(pair, &der);
    }
    bool is_valid = len > 0 && verify_with(key, EVP_sha256(), text, der, (size_t)len);
    OPENSSL_free(der);
    ECDSA_SIG_free(pair);
    BN_free(r);
    BN_free(s);
    return is_valid;
}

static bool verify_ed25519(EVP_PKEY *key, struct dsdn_view text, const struct bytes *signature)
{
    return verify_with(key, NULL, text, signature->at, signature->len);
}

static const struct algorithm algorithms[] = {{"RS256", "RSA", NULL, load_rsa, verify_rsa},
                                              {"ES256", "EC", "P-256", load_p256, verify_p256},
                                              {"EdDSA", "OKP", "Ed25519", load_ed25519, verify_ed25519},
                                              {NULL, NULL, NULL, NULL, NULL}};

/* ---- keys ---- */

static bool is_key_for(const json_t *jwk, const struct algorithm *a)
{
    return member_is(jwk, "kty", a->type) && (!a->curve || member_is(jwk, "crv", a->curve)) &&
           (!json_object_get(jwk, "alg") || member_is(jwk, "alg", a->name)) && (!json_object_get(jwk, "use") || member_is(jwk, "use", "sig"));
}

static void add_key(struct jwt_keys *keys, const json_t *jwk)
{
    const struct algorithm *a = algorithms;
    const char *id = member(jwk, "kid");
    while (a->name && !is_key_for(jwk, a)) a++;
    struct jwt_key k = {a, id ? strdup(id) : NULL, a->name ? a->load(jwk) : NULL};
    if (k.key && (k.id || !id)) {
        keys->keys[keys->cnt++] = k;
        return;
    }
    free(k.id);
    EVP_PKEY_free(k.key);
    ERR_clear_error();
}

int jwt_keys_parse(struct dsdn_view text, struct jwt_keys **keys, struct dsdn_error *error)
{
    struct dsdn_json_document document;
    *keys = NULL;
    if (text.len > JWT_DOCUMENT_MAX) return dsdn_fail(error, DSDN_E_MALFORMED, "a key set has at most %d bytes", JWT_DOCUMENT_MAX);
    int rc = dsdn_json_load(&document, text.bytes, text.len, error);
    if (rc) return rc;
    const json_t *list = json_object_get(document.root, "keys");
    if (!json_is_array(list))
        rc = dsdn_fail(error, DSDN_E_MALFORMED, "the key set has no array \"keys\"");
    else if (!(*keys = calloc(1, sizeof **keys)))
        rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a key set");
    for (size_t i = 0; *keys && i < json_array_size(list) && (*keys)->cnt < JWT_KEYS_MAX; i++) add_key(*keys, json_array_get(list, i));
    dsdn_json_unload(&document);
    return rc;
}

void jwt_keys_free(struct jwt_keys *keys)
{
    for (size_t i = 0; keys && i < keys->cnt; i++) {
        free(keys->keys[i].id);
        EVP_PKEY_free(keys->keys[i].key);
    }
    free(keys);
}

/* A token costs one verification, so without an ID the algorithm must have only one key. */
static EVP_PKEY *find_key(const struct jwt_keys *keys, const struct algorithm *a, const char *id)
{
    EVP_PKEY *found = NULL;
    size_t cnt = 0;
    for (size_t i = 0; keys && i < keys->cnt; i++) {
        const struct jwt_key *k = &keys->keys[i];
        if (k->algorithm != a) continue;
        if (id && k->id && !strcmp(id, k->id)) return k->key;
        found = k->key;
        cnt++;
    }
    return !id && cnt == 1 ? found : NULL;
}

/* ---- tokens ---- */

static int load_part(const char *text, size_t text_len, const char *what, struct dsdn_json_document *document, struct dsdn_error *error)
{
    uint8_t bytes[JWT_MAX];
    size_t len;
    if (decode(text, text_len, bytes, sizeof bytes, &len) && !dsdn_json_load(document, bytes, len, NULL)) return DSDN_OK;
    (void)dsdn_fail(error, DSDN_E_MALFORMED, "the token's %s is not JSON in base64url", what);
    return DSDN_E_MALFORMED;
}

/* Keys and URLs in the header (jwk, jku, x5c) are never used. */
static int check_signature(const struct jwt_keys *keys, const json_t *header, struct dsdn_view text, const char *encoded, struct dsdn_error *error)
{
    const struct algorithm *a = algorithms;
    struct bytes signature;
    while (a->name && !member_is(header, "alg", a->name)) a++;
    if (!a->name) return dsdn_fail(error, DSDN_E_SIGNATURE, "the token must be signed with RS256, ES256 or EdDSA");
    if (json_object_get(header, "crit")) return dsdn_fail(error, DSDN_E_MALFORMED, "the token needs extensions that are not supported");
    if (!decode(encoded, strlen(encoded), signature.at, sizeof signature.at, &signature.len))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the token's signature is not base64url");
    EVP_PKEY *key = find_key(keys, a, member(header, "kid"));
    if (!key) return dsdn_fail(error, DSDN_E_NOT_FOUND, "the issuer does not publish the token's key");
    if (a->verify(key, text, &signature)) return DSDN_OK;
    ERR_clear_error();
    return dsdn_fail(error, DSDN_E_SIGNATURE, "the token's signature is not valid");
}

static int check_claims(const json_t *claims, const char *issuer, uint64_t now, struct dsdn_error *error)
{
    const json_t *expires = json_object_get(claims, "exp"), *begins = json_object_get(claims, "nbf");
    const char *subject = member(claims, "sub");
    if (!member_is(claims, "iss", issuer)) return dsdn_fail(error, DSDN_E_SIGNATURE, "the token is from another issuer");
    if (!subject || !*subject || !json_is_number(expires) || (begins && !json_is_number(begins)))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the token needs a string in `sub`, and numbers in `exp` and `nbf`");
    if (json_number_value(expires) + JWT_SKEW_SECONDS <= (double)now) return dsdn_fail(error, DSDN_E_TIME, "the token has expired");
    if (json_number_value(begins) - JWT_SKEW_SECONDS > (double)now) return dsdn_fail(error, DSDN_E_SIGNATURE, "the token is not valid yet");
    return DSDN_OK;
}

int jwt_verify(const struct jwt_keys *keys, const char *token, const char *issuer, uint64_t now_seconds, struct dsdn_json_document *claims,
               struct dsdn_error *error)
{
    struct dsdn_json_document header;
    const char *first = strchr(token, '.'), *second = first ? strchr(first + 1, '.') : NULL;
    if (!second || strlen(token) > JWT_MAX) return dsdn_fail(error, DSDN_E_MALFORMED, "a token has three parts, and at most %d bytes", JWT_MAX);
    int rc = load_part(token, (size_t)(first - token), "header", &header, error);
    if (rc) return rc;
    rc = check_signature(keys, header.root, (struct dsdn_view){(const uint8_t *)token, (size_t)(second - token)}, second + 1, error);
    dsdn_json_unload(&header);
    if (rc || (rc = load_part(first + 1, (size_t)(second - first - 1), "payload", claims, error))) return rc;
    rc = check_claims(claims->root, issuer, now_seconds, error);
    if (rc) dsdn_json_unload(claims);
    return rc;
}
