/* jwt.c: libjose loads the keys of RS256 and ES256, and verifies their signatures.  It lacks EdDSA, which is
 * libsodium's.  It would also take weak keys, symmetric ones, and a key for whichever algorithm a token
 * names. So the key is chosen here, and libjose sees only that key's public numbers. */
#include "products/storage/formats/s3/jwt.h"

#include <jose/jws.h>
#include <jose/openssl.h>
#include <openssl/err.h>
#include <sodium.h>
#include <stdlib.h>

enum { RSA_BITS_MIN = 2048, RSA_BYTES_MAX = 1024, EXPONENT_BYTES_MAX = 8, P256_BYTES = 32 };

struct bytes {
    uint8_t at[RSA_BYTES_MAX + 1];
    size_t len;
};

struct token {
    const char *text, *payload, *signature; /* where its parts begin */
    struct bytes signature_bytes;
};

struct algorithm {
    const char *name, *type, *curve; /* alg, kty and crv */
    struct {
        const char *name;
        size_t bytes_max;
    } numbers[2];
    bool (*is_sound)(const json_t *jwk);
    bool (*verify)(const json_t *jwk, const struct token *token);
};

struct jwt_keys {
    size_t cnt;
    struct jwt_key {
        const struct algorithm *algorithm;
        json_t *jwk;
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
    return sodium_base642bin(out, cap, text, text_len, NULL, len, NULL,
                             sodium_base64_VARIANT_URLSAFE_NO_PADDING) == 0;
}

/* Some issuers pad the numbers of their keys. */
static bool decode_member(const json_t *jwk, const char *name, struct bytes *out)
{
    const char *text = member(jwk, name);
    return text && decode(text, strcspn(text, "="), out->at, sizeof out->at, &out->len);
}

/* ---- algorithms ---- */

/* Returns 0 if libjose cannot load the key, as with a point that is not on the curve. */
static int key_bits(const json_t *jwk)
{
    EVP_PKEY *key = jose_openssl_jwk_to_EVP_PKEY(NULL, jwk);
    const int bits = key ? EVP_PKEY_get_bits(key) : 0;
    EVP_PKEY_free(key);
    ERR_clear_error();
    return bits;
}

static bool is_sound_rsa(const json_t *jwk)
{
    struct bytes e;
    return decode_member(jwk, "e", &e) && e.len && e.at[e.len - 1] % 2 &&
           (e.at[e.len - 1] > 1 || !sodium_is_zero(e.at, e.len - 1)) && key_bits(jwk) >= RSA_BITS_MIN;
}

static bool is_sound_p256(const json_t *jwk)
{
    return key_bits(jwk) > 0;
}

/* With a point of small order, anyone could sign. */
static bool is_sound_ed25519(const json_t *jwk)
{
    struct bytes x;
    return decode_member(jwk, "x", &x) && x.len == crypto_sign_PUBLICKEYBYTES &&
           crypto_core_ed25519_is_valid_point(x.at);
}

static bool verify_with_jose(const json_t *jwk, const struct token *t)
{
    json_t *jws =
        json_pack("{s:s%, s:s%, s:s}", "protected", t->text, (size_t)(t->payload - 1 - t->text), "payload",
                  t->payload, (size_t)(t->signature - 1 - t->payload), "signature", t->signature);
    const bool is_valid = jws && jose_jws_ver(NULL, jws, jws, jwk, true);
    json_decref(jws);
    ERR_clear_error();
    return is_valid;
}

static bool verify_ed25519(const json_t *jwk, const struct token *t)
{
    struct bytes x;
    return decode_member(jwk, "x", &x) && t->signature_bytes.len == crypto_sign_BYTES &&
           crypto_sign_verify_detached(t->signature_bytes.at, (const uint8_t *)t->text,
                                       (size_t)(t->signature - 1 - t->text), x.at) == 0;
}

static const struct algorithm algorithms[] = {
    {"RS256",
     "RSA",
     NULL,
     {{"n", RSA_BYTES_MAX + 1}, {"e", EXPONENT_BYTES_MAX}},
     is_sound_rsa,
     verify_with_jose},
    {"ES256", "EC", "P-256", {{"x", P256_BYTES}, {"y", P256_BYTES}}, is_sound_p256, verify_with_jose},
    {"EdDSA", "OKP", "Ed25519", {{"x", crypto_sign_PUBLICKEYBYTES}}, is_sound_ed25519, verify_ed25519},
    {.name = NULL}};

/* ---- keys ---- */

static bool is_key_for(const json_t *jwk, const struct algorithm *a)
{
    return member_is(jwk, "kty", a->type) && (!a->curve || member_is(jwk, "crv", a->curve)) &&
           (!json_object_get(jwk, "alg") || member_is(jwk, "alg", a->name)) &&
           (!json_object_get(jwk, "use") || member_is(jwk, "use", "sig"));
}

/* Copies the ID and the public numbers.  NULL: a number is missing, malformed or too long. */
static json_t *public_part(const json_t *jwk, const struct algorithm *a)
{
    json_t *key = json_pack("{s:s, s:s*}", "kty", a->type, "crv", a->curve);
    const char *id = member(jwk, "kid");
    bool is_whole = key && (!id || json_object_set_new(key, "kid", json_string(id)) == 0);
    for (size_t i = 0; is_whole && i < sizeof a->numbers / sizeof *a->numbers && a->numbers[i].name; i++) {
        const char *name = a->numbers[i].name, *text = member(jwk, name);
        struct bytes number;
        is_whole = decode_member(jwk, name, &number) && number.len <= a->numbers[i].bytes_max &&
                   json_object_set_new(key, name, json_stringn(text, strcspn(text, "="))) == 0;
    }
    if (is_whole) return key;
    json_decref(key);
    return NULL;
}

static void add_key(struct jwt_keys *keys, const json_t *jwk)
{
    const struct algorithm *a = algorithms;
    while (a->name && !is_key_for(jwk, a)) a++;
    json_t *key = a->name ? public_part(jwk, a) : NULL;
    if (key && a->is_sound(key))
        keys->keys[keys->cnt++] = (struct jwt_key){a, key};
    else
        json_decref(key);
}

int jwt_keys_parse(struct dsdn_view text, struct jwt_keys **keys, struct dsdn_error *error)
{
    struct dsdn_json_document document;
    *keys = NULL;
    if (text.len > JWT_DOCUMENT_MAX)
        return dsdn_fail(error, DSDN_E_MALFORMED, "a key set has at most %d bytes", JWT_DOCUMENT_MAX);
    int rc = dsdn_json_load(&document, text.bytes, text.len, error);
    if (rc) return rc;
    const json_t *list = json_object_get(document.root, "keys");
    if (!json_is_array(list))
        rc = dsdn_fail(error, DSDN_E_MALFORMED, "the key set has no array \"keys\"");
    else if (!(*keys = calloc(1, sizeof **keys)))
        rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a key set");
    for (size_t i = 0; *keys && i < json_array_size(list) && (*keys)->cnt < JWT_KEYS_MAX; i++)
        add_key(*keys, json_array_get(list, i));
    dsdn_json_unload(&document);
    return rc;
}

void jwt_keys_free(struct jwt_keys *keys)
{
    for (size_t i = 0; keys && i < keys->cnt; i++) json_decref(keys->keys[i].jwk);
    free(keys);
}

/* A token costs one verification, so without an ID the algorithm must have only one key. */
static const json_t *find_key(const struct jwt_keys *keys, const struct algorithm *a, const char *id)
{
    const json_t *found = NULL;
    size_t cnt = 0;
    for (size_t i = 0; keys && i < keys->cnt; i++) {
        const struct jwt_key *k = &keys->keys[i];
        if (k->algorithm != a) continue;
        if (id && member_is(k->jwk, "kid", id)) return k->jwk;
        found = k->jwk;
        cnt++;
    }
    return !id && cnt == 1 ? found : NULL;
}

/* ---- tokens ---- */

static int load_part(const char *text, size_t text_len, const char *what, struct dsdn_json_document *document,
                     struct dsdn_error *error)
{
    uint8_t bytes[JWT_MAX];
    size_t len;
    if (decode(text, text_len, bytes, sizeof bytes, &len) && !dsdn_json_load(document, bytes, len, NULL))
        return DSDN_OK;
    (void)dsdn_fail(error, DSDN_E_MALFORMED, "the token's %s is not JSON in base64url", what);
    return DSDN_E_MALFORMED;
}

/* Keys and URLs in the header (jwk, jku, x5c) are never used. */
static int check_signature(const struct jwt_keys *keys, const json_t *header, struct token *t,
                           struct dsdn_error *error)
{
    const struct algorithm *a = algorithms;
    struct bytes *signature = &t->signature_bytes;
    while (a->name && !member_is(header, "alg", a->name)) a++;
    if (!a->name)
        return dsdn_fail(error, DSDN_E_SIGNATURE, "the token must be signed with RS256, ES256 or EdDSA");
    if (json_object_get(header, "crit"))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the token needs extensions that are not supported");
    if (!decode(t->signature, strlen(t->signature), signature->at, sizeof signature->at, &signature->len))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the token's signature is not base64url");
    const json_t *key = find_key(keys, a, member(header, "kid"));
    if (!key) return dsdn_fail(error, DSDN_E_NOT_FOUND, "the issuer does not publish the token's key");
    if (a->verify(key, t)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_SIGNATURE, "the token's signature is not valid");
}

static int check_claims(const json_t *claims, const char *issuer, uint64_t now, struct dsdn_error *error)
{
    const json_t *expires = json_object_get(claims, "exp"), *begins = json_object_get(claims, "nbf");
    const char *subject = member(claims, "sub");
    if (!member_is(claims, "iss", issuer))
        return dsdn_fail(error, DSDN_E_SIGNATURE, "the token is from another issuer");
    if (!subject || !*subject || !json_is_number(expires) || (begins && !json_is_number(begins)))
        return dsdn_fail(error, DSDN_E_MALFORMED,
                         "the token needs a string in `sub`, and numbers in `exp` and `nbf`");
    if (json_number_value(expires) + JWT_SKEW_SECONDS <= (double)now)
        return dsdn_fail(error, DSDN_E_TIME, "the token has expired");
    if (json_number_value(begins) - JWT_SKEW_SECONDS > (double)now)
        return dsdn_fail(error, DSDN_E_SIGNATURE, "the token is not valid yet");
    return DSDN_OK;
}

int jwt_verify(const struct jwt_keys *keys, const char *token, const char *issuer, uint64_t now_seconds,
               struct dsdn_json_document *claims, struct dsdn_error *error)
{
    struct dsdn_json_document header;
    const char *first = strchr(token, '.'), *second = first ? strchr(first + 1, '.') : NULL;
    if (!second || strlen(token) > JWT_MAX)
        return dsdn_fail(error, DSDN_E_MALFORMED, "a token has three parts, and at most %d bytes", JWT_MAX);
    int rc = load_part(token, (size_t)(first - token), "header", &header, error);
    if (rc) return rc;
    rc =
        check_signature(keys, header.root,
                        &(struct token){.text = token, .payload = first + 1, .signature = second + 1}, error);
    dsdn_json_unload(&header);
    if (rc || (rc = load_part(first + 1, (size_t)(second - first - 1), "payload", claims, error))) return rc;
    rc = check_claims(claims->root, issuer, now_seconds, error);
    if (rc) dsdn_json_unload(claims);
    return rc;
}
