/* access.c: scopes, the set of access keys, and temporary credentials. */
#include "products/storage/formats/s3/access.h"

#include "products/storage/buckets/names.h"
#include "products/storage/formats/s3/hmac.h"

#include <sodium.h>
#include <stdlib.h>

/* ---- scopes ---- */

static bool has_bucket(const char *list, const char *bucket)
{
    size_t bucket_len = strlen(bucket);
    if (strcmp(list, "*") == 0) return true;
    for (size_t len; *list; list += len + (list[len] == ',')) {
        len = strcspn(list, ",");
        if (len == bucket_len && memcmp(list, bucket, len) == 0) return true;
    }
    return false;
}

bool s3_scope_allows(const struct s3_scope *scope, enum s3_action action, const char *bucket, const char *key)
{
    if (!bucket || !has_bucket(scope->buckets, bucket)) return false;
    bool within = strncmp(key ? key : "", scope->prefix, strlen(scope->prefix)) == 0;
    switch (action) {
    case S3_MAY_SEE: return true;
    case S3_MAY_LIST:
    case S3_MAY_READ: return within;
    case S3_MAY_WRITE: return within && scope->write;
    case S3_MAY_MANAGE: return !*scope->prefix && scope->write;
    }
    return false;
}

/* ---- keys ---- */

/* UTF-8 without control characters, ended within `cap` bytes. */
static bool is_text(const char *text, size_t cap)
{
    size_t len = strnlen(text, cap);
    for (size_t i = 0; i < len; i++)
        if ((uint8_t)text[i] < ' ' || text[i] == 0x7f) return false;
    return len < cap && dsdn_utf8_valid((const uint8_t *)text, len);
}

static int check_buckets(const char list[S3_BUCKETS_CAP], struct dsdn_error *error)
{
    char copy[S3_BUCKETS_CAP], *rest = memcpy(copy, list, sizeof copy);
    int rc = DSDN_OK;
    if (!is_text(list, S3_BUCKETS_CAP)) return dsdn_fail(error, DSDN_E_USAGE, "the list of buckets is too long, or is not text");
    if (strcmp(list, "*") == 0) return DSDN_OK;
    while (rest && !rc) rc = bucket_name_check(strsep(&rest, ","), error);
    return rc;
}

static int check_key(const struct s3_key *key, struct dsdn_error *error)
{
    static const char id_characters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._";
    if (!is_text(key->id, sizeof key->id) || !*key->id || key->id[strspn(key->id, id_characters)])
        return dsdn_fail(error, DSDN_E_USAGE, "an access key ID has 1 to %d letters, digits, '-', '.' or '_'", S3_ID_CAP - 1);
    if (!is_text(key->secret, sizeof key->secret) || strlen(key->secret) < 8)
        return dsdn_fail(error, DSDN_E_USAGE, "a secret key has 8 to %d bytes of text", S3_SECRET_CAP - 1);
    if (!is_text(key->name, sizeof key->name) || !*key->name)
        return dsdn_fail(error, DSDN_E_USAGE, "the name of an access key has 1 to %d bytes of text", S3_NAME_CAP - 1);
    if (!is_text(key->scope.prefix, sizeof key->scope.prefix))
        return dsdn_fail(error, DSDN_E_USAGE, "a prefix has at most %d bytes of text", S3_KEY_MAX);
    if (key->expires > INT64_MAX) return dsdn_fail(error, DSDN_E_USAGE, "the expiry time of an access key is out of range");
    if (key->scope.admin && !key->scope.write) return dsdn_fail(error, DSDN_E_USAGE, "a read-only access key cannot have the admin right");
    return check_buckets(key->scope.buckets, error);
}

/* 40 characters that need no quoting, and of which none looks like the start of an option. */
static void set_secret(struct s3_key *key, const uint8_t bytes[20])
{
    memset(key->secret, 0, sizeof key->secret);
    dsdn_hex_encode(bytes, 20, key->secret);
}

void s3_key_generate(struct s3_key *key)
{
    uint8_t random[36];
    randombytes_buf(random, sizeof random);
    memset(key->id, 0, sizeof key->id);
    memcpy(key->id, "DSDN", 4);
    for (size_t i = 0; i < 16; i++) key->id[4 + i] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567"[random[i] % 32];
    set_secret(key, random + 16);
    sodium_memzero(random, sizeof random);
}

static int by_id(const void *id, const void *key)
{
    return strcmp(id, ((const struct s3_key *)key)->id);
}

const struct s3_key *s3_keys_find(const struct s3_keys *keys, const char *id)
{
    return keys->cnt ? bsearch(id, keys->keys, keys->cnt, sizeof *keys->keys, by_id) : NULL;
}

static struct s3_key *find_by_name_or_id(const struct s3_keys *keys, const char *name)
{
    for (size_t i = 0; i < keys->cnt; i++)
        if (strcmp(keys->keys[i].name, name) == 0 || strcmp(keys->keys[i].id, name) == 0) return &keys->keys[i];
    return NULL;
}

int s3_keys_add(struct s3_keys *keys, const struct s3_key *key, struct dsdn_error *error)
{
    int rc = check_key(key, error);
    if (rc) return rc;
    const char *taken = find_by_name_or_id(keys, key->name) ? key->name : find_by_name_or_id(keys, key->id) ? key->id : NULL;
    if (taken) return dsdn_fail(error, DSDN_E_EXISTS, "the access key \"%s\" exists already", taken);
    if (keys->cnt == S3_KEYS_MAX) return dsdn_fail(error, DSDN_E_TOO_LARGE, "a gateway has at most %d access keys", S3_KEYS_MAX);
    /* The room for all is taken at once, because a move would leave copies of the secrets in freed memory. */
    if (!keys->keys && !(keys->keys = calloc(S3_KEYS_MAX, sizeof *keys->keys)))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for an access key");
    size_t at = keys->cnt++;
    for (; at && by_id(key->id, &keys->keys[at - 1]) < 0; at--) keys->keys[at] = keys->keys[at - 1];
    keys->keys[at] = *key;
    return DSDN_OK;
}

int s3_keys_remove(struct s3_keys *keys, const char *name, struct dsdn_error *error)
{
    struct s3_key *key = find_by_name_or_id(keys, name);
    if (!key) return dsdn_fail(error, DSDN_E_NOT_FOUND, "there is no access key \"%.128s\"", name);
    struct s3_key *last = &keys->keys[--keys->cnt];
    memmove(key, key + 1, (size_t)(last - key) * sizeof *key);
    sodium_memzero(last, sizeof *last);
    return DSDN_OK;
}

void s3_keys_free(struct s3_keys *keys)
{
    if (keys->cnt) sodium_memzero(keys->keys, keys->cnt * sizeof *keys->keys);
    free(keys->keys);
    sodium_memzero(keys, sizeof *keys);
}

/* ---- temporary credentials (docs/formats/s3-keys.md) ---- */

enum { TOKEN_VERSION = 1, TOKEN_STRINGS_AT = 10, TOKEN_MAX = (S3_TOKEN_CAP - 1) / 4 * 3 };
enum { TOKEN_WRITE = 1, TOKEN_ADMIN = 2 };
_Static_assert(TOKEN_STRINGS_AT + sizeof "DSDN0123456789abcdef" + S3_NAME_CAP + S3_BUCKETS_CAP + S3_KEY_MAX + 1 + 32 <= TOKEN_MAX,
               "every scope fits into a token");

static void token_mac(const struct s3_keys *keys, const char *purpose, const uint8_t *claims, size_t len, uint8_t out[32])
{
    s3_hmac(keys->token_key, 32, purpose, strlen(purpose), out);
    s3_hmac(out, 32, claims, len, out);
}

static void derive_secret(const struct s3_keys *keys, const uint8_t *claims, size_t len, struct s3_key *key)
{
    uint8_t mac[32];
    token_mac(keys, "secret", claims, len, mac);
    set_secret(key, mac);
    sodium_memzero(mac, sizeof mac);
}

int s3_keys_issue(const struct s3_keys *keys, struct s3_key *key, char token[S3_TOKEN_CAP], struct dsdn_error *error)
{
    const char *strings[] = {key->id, key->name, key->scope.buckets, key->scope.prefix};
    uint8_t rights = (key->scope.write ? TOKEN_WRITE : 0) | (key->scope.admin ? TOKEN_ADMIN : 0);
    uint8_t bytes[TOKEN_MAX] = {TOKEN_VERSION, rights}, *end = bytes + TOKEN_STRINGS_AT;
    if (dsdn_zero32(keys->token_key)) return dsdn_fail(error, DSDN_E_USAGE, "the access keys have no key for session tokens");
    if (!key->expires) return dsdn_fail(error, DSDN_E_USAGE, "temporary credentials need an expiry time");
    s3_key_generate(key);
    int rc = check_key(key, error);
    if (rc) return rc;
    dsdn_store64(bytes + 2, key->expires);
    for (size_t i = 0; i < 4; i++) end = mempcpy(end, strings[i], strlen(strings[i]) + 1);
    size_t len = (size_t)(end - bytes);
    derive_secret(keys, bytes, len, key);
    token_mac(keys, "token", bytes, len, end);
    sodium_bin2base64(token, S3_TOKEN_CAP, bytes, len + 32, sodium_base64_VARIANT_URLSAFE_NO_PADDING);
    return DSDN_OK;
}

static bool open_token(const struct s3_keys *keys, const char *token, struct s3_key *key)
{
    char *strings[] = {key->id, key->name, key->scope.buckets, key->scope.prefix};
    const size_t caps[] = {sizeof key->id, sizeof key->name, sizeof key->scope.buckets, sizeof key->scope.prefix};
    uint8_t bytes[TOKEN_MAX], mac[32];
    size_t len, at = TOKEN_STRINGS_AT;
    if (dsdn_zero32(keys->token_key) ||
        sodium_base642bin(bytes, sizeof bytes, token, strlen(token), NULL, &len, NULL, sodium_base64_VARIANT_URLSAFE_NO_PADDING) != 0 ||
        len < TOKEN_STRINGS_AT + 32)
        return false;
    len -= 32;
    token_mac(keys, "token", bytes, len, mac);
    if (sodium_memcmp(mac, bytes + len, 32) != 0 || bytes[0] != TOKEN_VERSION) return false;
    for (size_t i = 0; i < 4; i++) {
        if (!memccpy(strings[i], bytes + at, 0, len - at < caps[i] ? len - at : caps[i])) return false;
        at += strlen(strings[i]) + 1;
    }
    key->scope.write = bytes[1] & TOKEN_WRITE;
    key->scope.admin = bytes[1] & TOKEN_ADMIN;
    key->expires = dsdn_load64(bytes + 2);
    derive_secret(keys, bytes, len, key);
    return true;
}

int s3_keys_resolve(const struct s3_keys *keys, const char *id, const char *token, uint64_t now_seconds, struct s3_key *key,
                    struct s3_failure *failure)
{
    const struct s3_key *stored = s3_keys_find(keys, id);
    int rc = S3_OK;
    memset(key, 0, sizeof *key);
    if (token && *token) {
        if (!open_token(keys, token, key) || strcmp(key->id, id) != 0)
            rc = s3_fail(failure, S3_INVALID_TOKEN);
        else if (now_seconds >= key->expires)
            rc = s3_fail(failure, S3_EXPIRED_TOKEN);
    } else if (!stored) {
        rc = s3_fail(failure, S3_INVALID_ACCESS_KEY);
    } else if (stored->expires && now_seconds >= stored->expires) {
        rc = s3_fail_with(failure, S3_INVALID_ACCESS_KEY, "The access key has expired.");
    } else {
        *key = *stored;
    }
    if (rc) sodium_memzero(key, sizeof *key);
    return rc;
}
