#include "products/storage/formats/s3/sigv4.h"

#include "log/hash.h"
#include "log/text/number.h"
#include "products/storage/formats/s3/dates.h"
#include "products/storage/formats/s3/hmac.h"

#include <openssl/hmac.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

#define ALGORITHM "AWS4-HMAC-SHA256"

enum { TEXT_MAX = 1 << 20 };

static void put(struct dsdn_text *t, const char *text)
{
    dsdn_text_put(t, text, strlen(text));
}

static void put_encoded(struct dsdn_text *t, const char *text)
{
    s3_url_encode(t, text, strlen(text), false);
}

/* ---- signing ---- */

static void derive_key(const char *secret, const char *scope, uint8_t key[32])
{
    char first[4 + S3_SECRET_CAP];
    size_t len = strcspn(scope, "/");
    s3_hmac(first, (size_t)snprintf(first, sizeof first, "AWS4%s", secret), scope, len, key);
    sodium_memzero(first, sizeof first);
    while (scope[len]) {
        scope += len + 1;
        len = strcspn(scope, "/");
        s3_hmac(key, 32, scope, len, key);
    }
}

/* Signs a hash.  `kind` follows the algorithm's name, and `before` precedes the hash. */
static void sign(const struct s3_chain *chain, const char *kind, const char *before, const uint8_t sha256[32], uint8_t signature[32])
{
    char text[512], hash[65];
    dsdn_hex_encode(sha256, 32, hash);
    int len = snprintf(text, sizeof text, ALGORITHM "%s\n%s\n%s\n%s%s", kind, chain->time, chain->scope, before, hash);
    s3_hmac(chain->key, 32, text, (size_t)len, signature);
}

static bool signature_is(const char *hex, const uint8_t expected[32])
{
    uint8_t given[32];
    return strlen(hex) == 64 && dsdn_hex_decode(hex, 32, given) && sodium_memcmp(given, expected, 32) == 0;
}

static bool advance(struct s3_chain *chain, const char *kind, const char *between, const uint8_t sha256[32], const char *signature)
{
    char before[160];
    dsdn_hex_encode(chain->signature, 32, before);
    snprintf(before + 64, sizeof before - 64, "\n%s", between);
    sign(chain, kind, before, sha256, chain->signature);
    return chain->present && signature_is(signature, chain->signature);
}

bool s3_chain_chunk(struct s3_chain *chain, const uint8_t sha256[32], const char *signature)
{
    return advance(chain, "-PAYLOAD", S3_EMPTY_SHA256 "\n", sha256, signature);
}

bool s3_chain_trailer(struct s3_chain *chain, const uint8_t sha256[32], const char *signature)
{
    return advance(chain, "-TRAILER", "", sha256, signature);
}

void s3_presign(struct dsdn_text *out, const struct s3_key *key, const char *method, const char *host, const char *path,
                uint64_t now_seconds, uint32_t seconds)
{
    struct s3_chain chain = {0};
    struct dsdn_text canonical;
    char time[S3_DATE_CAP], hex[65];
    uint8_t hash[32];
    s3_date_compact(now_seconds * 1000, time);
    memcpy(chain.time, time, sizeof chain.time);
    snprintf(chain.scope, sizeof chain.scope, "%.8s/us-east-1/s3/aws4_request", time);
    derive_key(key->secret, chain.scope, chain.key);

    size_t path_at = out->len;
    s3_url_encode(out, path, strlen(path), true);
    size_t query_at = out->len + 1;
    put(out, "?X-Amz-Algorithm=" ALGORITHM "&X-Amz-Credential=");
    put_encoded(out, key->id);
    put(out, "%2F");
    put_encoded(out, chain.scope);
    dsdn_text_format(out, "&X-Amz-Date=%s&X-Amz-Expires=%u&X-Amz-SignedHeaders=host", time, seconds);
    if (out->failed) return;

    dsdn_text_init(&canonical, TEXT_MAX, 0);
    dsdn_text_format(&canonical, "%s\n%.*s\n%s\nhost:%s\n\nhost\n" S3_UNSIGNED_PAYLOAD, method, (int)(query_at - 1 - path_at),
                     out->bytes + path_at, out->bytes + query_at, host);
    out->failed = canonical.failed;
    dsdn_sha256(canonical.bytes, canonical.len, hash);
    dsdn_text_free(&canonical);
    sign(&chain, "", "", hash, chain.signature);
    dsdn_hex_encode(chain.signature, 32, hex);
    dsdn_text_format(out, "&X-Amz-Signature=%s", hex);
}

/* ---- checking version 4 ---- */

struct check {
    const struct s3_request *request;
    const struct s3_keys *keys;
    struct s3_key_cache *cache;
    uint64_t now;
    struct s3_caller *caller;
    struct s3_failure *failure;
    const char *credential, *signed_headers, *signature, *payload;
    struct dsdn_text authorization, path, query, rest; /* `rest`: the canonical request after its query */
};

static int malformed(const struct check *c, const char *why)
{
    return s3_fail_with(c->failure, c->caller->presigned ? S3_AUTHORIZATION_QUERY_MALFORMED : S3_AUTHORIZATION_HEADER_MALFORMED, "%s", why);
}

static const char *sent_header(const struct check *c, const char *name)
{
    return s3_pair_find(c->request->headers, c->request->header_cnt, name);
}

static bool is_signed(const struct check *c, const char *name)
{
    size_t name_len = strlen(name), len;
    for (const char *list = c->signed_headers; *list; list += len + (list[len] == ';')) {
        len = strcspn(list, ";");
        if (len == name_len && memcmp(list, name, len) == 0) return true;
    }
    return false;
}

static void set_time(struct check *c, uint64_t seconds)
{
    char time[S3_DATE_CAP];
    s3_date_compact(seconds * 1000, time);
    memcpy(c->caller->chain.time, time, sizeof c->caller->chain.time);
}

static int read_header(struct check *c, const char *header)
{
    const char *date = sent_header(c, "x-amz-date"), *length = sent_header(c, "content-length");
    uint64_t time;
    if (strncmp(header, ALGORITHM " ", sizeof ALGORITHM) != 0)
        return s3_fail_with(c->failure, S3_INVALID_REQUEST, "This authorization mechanism is not supported. Please use " ALGORITHM ".");
    put(&c->authorization, header + sizeof ALGORITHM);
    for (char *rest = c->authorization.bytes; rest;) {
        char *value = strsep(&rest, ", "), *name = strsep(&value, "=");
        if (strcmp(name, "Credential") == 0) c->credential = value;
        if (strcmp(name, "SignedHeaders") == 0) c->signed_headers = value;
        if (strcmp(name, "Signature") == 0) c->signature = value;
    }
    if (!c->credential || !c->signed_headers || !c->signature)
        return malformed(c, "The Authorization header needs Credential, SignedHeaders and Signature.");
    if (!date) date = sent_header(c, "date");
    if (!date || !s3_date_parse(date, &time))
        return s3_fail_with(c->failure, S3_ACCESS_DENIED, "Authentication requires a valid Date or x-amz-date header.");
    bool is_skewed = time > c->now + S3_SKEW_SECONDS || c->now > time + S3_SKEW_SECONDS;
    if (is_skewed && !c->keys->are_brief) return s3_fail(c->failure, S3_TIME_TOO_SKEWED);
    set_time(c, time);
    c->payload = sent_header(c, "x-amz-content-sha256");
    if (!c->payload && (sent_header(c, "transfer-encoding") || (length && strcmp(length, "0") != 0)))
        return s3_fail_with(c->failure, S3_INVALID_REQUEST, "A request with a body needs the header x-amz-content-sha256.");
    if (!c->payload) c->payload = S3_EMPTY_SHA256;
    return S3_OK;
}

static int read_query(struct check *c)
{
    const struct s3_request *r = c->request;
    const char *algorithm = s3_param(r, "X-Amz-Algorithm"), *date = s3_param(r, "X-Amz-Date"), *expires = s3_param(r, "X-Amz-Expires");
    uint64_t time, seconds;
    c->credential = s3_param(r, "X-Amz-Credential");
    c->signed_headers = s3_param(r, "X-Amz-SignedHeaders");
    c->signature = s3_param(r, "X-Amz-Signature");
    if (!algorithm || !date || !expires || !c->credential || !c->signed_headers || !c->signature)
        return malformed(c, "A presigned URL needs X-Amz-Algorithm, -Credential, -Date, -Expires, -SignedHeaders and -Signature.");
    if (strcmp(algorithm, ALGORITHM) != 0) return malformed(c, "X-Amz-Algorithm must be " ALGORITHM ".");
    if (!s3_date_parse(date, &time)) return malformed(c, "X-Amz-Date must have the form 20130524T000000Z.");
    if (!text_number(expires, &seconds) || seconds > S3_PRESIGNED_SECONDS)
        return s3_fail_with(c->failure, S3_ACCESS_DENIED, "X-Amz-Expires must be at most %d seconds.", S3_PRESIGNED_SECONDS);
    if (time > c->now + S3_SKEW_SECONDS) return s3_fail_with(c->failure, S3_ACCESS_DENIED, "Request is not valid yet");
    if (c->now >= time + seconds) return s3_fail_with(c->failure, S3_ACCESS_DENIED, "Request has expired");
    set_time(c, time);
    c->payload = s3_header(r, "x-amz-content-sha256");
    bool in_header = c->payload == sent_header(c, "x-amz-content-sha256");
    if (!c->payload || (in_header && !is_signed(c, "x-amz-content-sha256"))) c->payload = S3_UNSIGNED_PAYLOAD;
    return S3_OK;
}

/* ID/DATE/REGION/s3/aws4_request */
static int read_credential(struct check *c)
{
    struct s3_chain *chain = &c->caller->chain;
    char id[S3_ID_CAP] = "";
    size_t id_len = strcspn(c->credential, "/");
    const char *scope = c->credential + id_len + (c->credential[id_len] == '/');
    if (strncmp(scope, chain->time, 8) != 0 || scope[8] != '/') return malformed(c, "The date of the credential is not that of the request.");
    if (strcmp(scope + 9 + strcspn(scope + 9, "/"), "/s3/aws4_request") != 0 || !memccpy(chain->scope, scope, 0, sizeof chain->scope))
        return malformed(c, "The credential must have the form ID/DATE/REGION/s3/aws4_request.");
    if (id_len >= sizeof id) return s3_fail(c->failure, S3_INVALID_ACCESS_KEY);
    memcpy(id, c->credential, id_len);
    return s3_keys_resolve(c->keys, id, s3_header(c->request, "x-amz-security-token"), c->now, &c->caller->key, c->failure);
}

/* A run of blanks counts as one space. */
static void put_value(struct dsdn_text *t, const char *value)
{
    while (*value) {
        size_t word = strcspn(value, " \t"), gap = strspn(value + word, " \t");
        dsdn_text_put(t, value, word);
        if (gap) put(t, " ");
        value += word + gap;
    }
}

/* The list of signed headers is sorted like the request's, so one pass pairs them. */
static int canonical_headers(struct check *c)
{
    const char *list = c->signed_headers, *not_signed = NULL;
    if (!is_signed(c, "host")) return malformed(c, "The Host header must be signed.");
    for (const struct dsdn_pair *h = c->request->headers; h < c->request->headers + c->request->header_cnt; h++) {
        size_t len = strlen(h->name);
        if (strncmp(list, h->name, len) == 0 && (!list[len] || list[len] == ';')) {
            list += len + (list[len] == ';');
            put(&c->rest, h->name);
            put(&c->rest, ":");
            put_value(&c->rest, h->value);
            put(&c->rest, "\n");
        } else if (strncmp(h->name, "x-amz-", 6) == 0 && strcmp(h->name, "x-amz-content-sha256") != 0) {
            not_signed = h->name;
        }
    }
    if (*list) return s3_fail_with(c->failure, S3_SIGNATURE_MISMATCH, "A header in SignedHeaders is missing, or the list is not sorted.");
    if (not_signed) return s3_fail_with(c->failure, S3_ACCESS_DENIED, "The header %.100s is not signed.", not_signed);
    dsdn_text_format(&c->rest, "\n%s\n%s", c->signed_headers, c->payload);
    return S3_OK;
}

/* Compares "name=value" by name. */
static int by_encoded_name(const void *a, const void *b)
{
    const char *x = *(const char *const *)a, *y = *(const char *const *)b;
    while (*x == *y && *x != '=') x++, y++;
    return (*x == '=' ? 0 : *x) - (*y == '=' ? 0 : *y);
}

static void canonical_query(struct check *c)
{
    const char *pairs[S3_PARAMS_MAX];
    struct dsdn_text encoded;
    size_t cnt = 0;
    dsdn_text_init(&encoded, TEXT_MAX, 0);
    for (const struct dsdn_pair *p = c->request->params; p < c->request->params + c->request->param_cnt; p++) {
        if (strcmp(p->name, "X-Amz-Signature") == 0) continue;
        put_encoded(&encoded, p->name);
        put(&encoded, "=");
        put_encoded(&encoded, p->value);
        dsdn_text_put(&encoded, "", 1);
    }
    c->query.failed = encoded.failed;
    for (size_t at = 0; !encoded.failed && at < encoded.len; at += strlen(encoded.bytes + at) + 1) pairs[cnt++] = encoded.bytes + at;
    qsort(pairs, cnt, sizeof *pairs, by_encoded_name);
    put(&c->query, "");
    for (size_t i = 0; i < cnt; i++) {
        if (i) put(&c->query, "&");
        put(&c->query, pairs[i]);
    }
    dsdn_text_free(&encoded);
}

static bool matches(struct check *c, const char *path, const char *query)
{
    const char *lines[] = {c->request->method, path, query};
    struct dsdn_sha256 sha;
    uint8_t hash[32];
    dsdn_sha256_init(&sha);
    for (size_t i = 0; i < 3; i++) {
        dsdn_sha256_update(&sha, lines[i], strlen(lines[i]));
        dsdn_sha256_update(&sha, "\n", 1);
    }
    dsdn_sha256_update(&sha, c->rest.bytes, c->rest.len);
    dsdn_sha256_final(&sha, hash);
    sign(&c->caller->chain, "", "", hash, c->caller->chain.signature);
    return signature_is(c->signature, c->caller->chain.signature);
}

/* Some clients sign the target as they send it, such as curl 7.88.  Both spellings decode to the same request. */
static bool matches_any_spelling(struct check *c)
{
    const struct s3_request *r = c->request;
    return matches(c, c->path.bytes, c->query.bytes) || matches(c, r->raw_path, c->query.bytes) ||
           (!c->caller->presigned && matches(c, r->raw_path, r->raw_query));
}

static int check_v4(struct check *c)
{
    struct s3_chain *chain = &c->caller->chain;
    const struct s3_key *key = &c->caller->key;
    int rc = read_credential(c);
    if (!rc) rc = canonical_headers(c);
    if (rc) return rc;
    s3_url_encode(&c->path, c->request->path, strlen(c->request->path), true);
    canonical_query(c);
    if (c->path.failed || c->query.failed || c->rest.failed) return s3_fail(c->failure, S3_SLOW_DOWN);

    size_t slots = sizeof c->cache->slots / sizeof *c->cache->slots;
    struct s3_cached_key *slot = c->cache ? &c->cache->slots[dsdn_crc32c(0, c->credential, strlen(c->credential)) % slots] : NULL;
    bool cached = slot && strcmp(slot->scope, chain->scope) == 0 && sodium_memcmp(slot->secret, key->secret, sizeof slot->secret) == 0;
    if (cached)
        memcpy(chain->key, slot->key, 32);
    else
        derive_key(key->secret, chain->scope, chain->key);
    if (!matches_any_spelling(c)) return s3_fail(c->failure, S3_SIGNATURE_MISMATCH);
    if (slot && !cached) {
        memcpy(slot->secret, key->secret, sizeof slot->secret);
        memcpy(slot->scope, chain->scope, sizeof slot->scope);
        memcpy(slot->key, chain->key, 32);
    }
    chain->present = true;
    return S3_OK;
}

/* ---- checking version 2 ---- */

/* A line break or a colon in the wrong place would let two headers pass for one. */
static int v2_put_headers(struct check *c)
{
    for (const struct dsdn_pair *h = c->request->fields; h < c->request->fields + c->request->field_cnt; h++) {
        if (strncmp(h->name, "x-amz-", 6) != 0) continue;
        if (strpbrk(h->name, ":\n") || strchr(h->value, '\n'))
            return s3_fail_with(c->failure, S3_ACCESS_DENIED, "An x-amz- parameter of the URL is not a valid header.");
        dsdn_text_format(&c->rest, "%s:%s\n", h->name, h->value);
    }
    return S3_OK;
}

/* boto3 repeats the signed headers in the query.  Counts those parameters. */
static int v2_count_headers(struct check *c, size_t *cnt)
{
    for (const struct dsdn_pair *p = c->request->params; p < c->request->params + c->request->param_cnt; p++) {
        bool standard = strcmp(p->name, "content-type") == 0 || strcmp(p->name, "content-md5") == 0;
        const char *sent = sent_header(c, p->name);
        if (standard && (!sent || strcmp(sent, p->value) != 0))
            return s3_fail_with(c->failure, S3_SIGNATURE_MISMATCH, "The request needs the header %s, with the value that is in the URL.", p->name);
        *cnt += standard || strncmp(p->name, "x-amz-", 6) == 0;
    }
    return S3_OK;
}

/* Version 2 signs only some parameters.  All others are refused, or the holder of a URL could turn it into another request. */
static int v2_string_to_sign(struct check *c, const char *expires)
{
    static const char *const signed_params[] = {
        "partNumber",       "response-cache-control", "response-content-disposition", "response-content-encoding", "response-content-language",
        "response-content-type", "response-expires",  "uploadId", "versionId"};
    const struct s3_request *r = c->request;
    const char *md5 = sent_header(c, "content-md5"), *type = sent_header(c, "content-type");
    size_t cnt = 0, headers = 0;
    dsdn_text_format(&c->rest, "%s\n%s\n%s\n%s\n", r->method, md5 ? md5 : "", type ? type : "", expires);
    int rc = v2_put_headers(c);
    if (rc || (rc = v2_count_headers(c, &headers))) return rc;
    if (r->virtual_host) {
        put(&c->rest, "/");
        put_encoded(&c->rest, r->bucket);
    }
    put(&c->rest, r->raw_path);
    for (size_t i = 0; i < sizeof signed_params / sizeof *signed_params; i++) {
        const char *value = s3_param(r, signed_params[i]);
        if (value) dsdn_text_format(&c->rest, "%c%s=%s", cnt++ ? '&' : '?', signed_params[i], value);
    }
    if (r->param_cnt != cnt + 3 + headers)
        return s3_fail_with(c->failure, S3_ACCESS_DENIED, "The URL has a parameter that needs signature version 4.");
    return c->rest.failed ? s3_fail(c->failure, S3_SLOW_DOWN) : S3_OK;
}

static int v2_compare(const struct check *c, const char *text, const char *signature)
{
    const char *secret = c->caller->key.secret;
    uint8_t mac[20];
    char expected[29];
    if (!HMAC(EVP_sha1(), secret, (int)strlen(secret), (const uint8_t *)text, strlen(text), mac, NULL))
        return s3_fail(c->failure, S3_INTERNAL_ERROR);
    sodium_bin2base64(expected, sizeof expected, mac, sizeof mac, sodium_base64_VARIANT_ORIGINAL);
    if (strlen(signature) != 28 || sodium_memcmp(signature, expected, 28) != 0) return s3_fail(c->failure, S3_SIGNATURE_MISMATCH);
    return S3_OK;
}

static int check_v2(struct check *c)
{
    const struct s3_request *r = c->request;
    const char *id = s3_param(r, "AWSAccessKeyId"), *expires = s3_param(r, "Expires"), *signature = s3_param(r, "Signature");
    const char *token = s3_param(r, "x-amz-security-token");
    uint64_t until;
    if (!r->key)
        return s3_fail_with(c->failure, S3_INVALID_REQUEST, "Signature version 2 works only for objects. Please use " ALGORITHM ".");
    if (!expires || !signature || !text_number(expires, &until))
        return s3_fail_with(c->failure, S3_ACCESS_DENIED, "A presigned URL needs AWSAccessKeyId, Expires and Signature.");
    if (c->now >= until) return s3_fail_with(c->failure, S3_ACCESS_DENIED, "Request has expired");
    int rc = s3_keys_resolve(c->keys, id, token, c->now, &c->caller->key, c->failure);
    if (!rc) rc = v2_string_to_sign(c, expires);
    return rc ? rc : v2_compare(c, c->rest.bytes, signature);
}

/* ---- either ---- */

static int check_any(struct check *c)
{
    const char *header = sent_header(c, "authorization");
    bool v4 = s3_param(c->request, "X-Amz-Signature") || s3_param(c->request, "X-Amz-Algorithm");
    bool v2 = s3_param(c->request, "AWSAccessKeyId") != NULL;
    if (header && !*header) header = NULL;
    if ((header != NULL) + v4 + v2 > 1) return s3_fail_with(c->failure, S3_INVALID_ARGUMENT, "The request has more than one signature.");
    c->caller->presigned = v4 || v2;
    c->caller->anonymous = !header && !c->caller->presigned;
    if (c->caller->anonymous) return S3_OK;
    if (v2) return check_v2(c);
    int rc = header ? read_header(c, header) : read_query(c);
    return rc ? rc : check_v4(c);
}

int s3_authenticate(const struct s3_request *request, const struct s3_keys *keys, struct s3_key_cache *cache, uint64_t now_seconds,
                    struct s3_caller *caller, struct s3_failure *failure)
{
    struct check c = {.request = request, .keys = keys, .cache = cache, .now = now_seconds, .caller = caller, .failure = failure};
    struct dsdn_text *texts[] = {&c.authorization, &c.path, &c.query, &c.rest};
    memset(caller, 0, sizeof *caller);
    for (size_t i = 0; i < 4; i++) dsdn_text_init(texts[i], TEXT_MAX, 0);
    int rc = check_any(&c);
    for (size_t i = 0; i < 4; i++) dsdn_text_free(texts[i]);
    sodium_memzero(caller->key.secret, sizeof caller->key.secret);
    if (rc) sodium_memzero(caller, sizeof *caller);
    return rc;
}

/* ---- POST forms ---- */

static int check_form_v4(struct check *c, const char *policy)
{
    const char *algorithm = s3_header(c->request, "x-amz-algorithm"), *date = s3_header(c->request, "x-amz-date");
    uint8_t mac[32];
    uint64_t time;
    if (!policy || !c->credential || !c->signature || !algorithm || strcmp(algorithm, ALGORITHM) != 0 || !date || !s3_date_parse(date, &time))
        return s3_fail_with(c->failure, S3_INVALID_ARGUMENT,
                            "The form needs policy, x-amz-algorithm (" ALGORITHM "), x-amz-credential, x-amz-date and x-amz-signature.");
    set_time(c, time);
    int rc = read_credential(c);
    if (rc) return rc;
    derive_key(c->caller->key.secret, c->caller->chain.scope, mac);
    s3_hmac(mac, sizeof mac, policy, strlen(policy), mac);
    return signature_is(c->signature, mac) ? S3_OK : s3_fail(c->failure, S3_SIGNATURE_MISMATCH);
}

static int check_form(struct check *c)
{
    const struct s3_request *r = c->request;
    const char *policy = s3_header(r, "policy"), *id = s3_header(r, "awsaccesskeyid"), *signature = s3_header(r, "signature");
    c->credential = s3_header(r, "x-amz-credential");
    c->signature = s3_header(r, "x-amz-signature");
    if (c->credential || c->signature) return check_form_v4(c, policy);
    if (!id && !signature) return s3_fail_with(c->failure, S3_ACCESS_DENIED, "A form needs a signed policy.");
    if (!id || !signature || !policy) return s3_fail_with(c->failure, S3_INVALID_ARGUMENT, "The form needs policy, AWSAccessKeyId and signature.");
    int rc = s3_keys_resolve(c->keys, id, s3_header(r, "x-amz-security-token"), c->now, &c->caller->key, c->failure);
    return rc ? rc : v2_compare(c, policy, signature);
}

int s3_authenticate_form(const struct dsdn_pair *fields, size_t cnt, const struct s3_keys *keys, uint64_t now_seconds,
                         struct s3_caller *caller, struct s3_failure *failure)
{
    const struct s3_request request = {.fields = fields, .field_cnt = cnt};
    struct check c = {.request = &request, .keys = keys, .now = now_seconds, .caller = caller, .failure = failure};
    *caller = (struct s3_caller){.presigned = true};
    int rc = check_form(&c);
    sodium_memzero(caller->key.secret, sizeof caller->key.secret);
    if (rc) sodium_memzero(caller, sizeof *caller);
    return rc;
}
