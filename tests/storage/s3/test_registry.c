/* The OCI registry, through HTTP, on a network in memory.  S3 writes to the same bucket. */
#include "tests/support/s3_rig.h"

#include "products/storage/s3/registry.h"
#include "products/storage/formats/oci/manifest.h"
#include "products/storage/formats/oci/request.h"

#include <sodium.h>

#define IMAGE "application/vnd.oci.image.manifest.v1+json"
#define HELLO "sha256:2cf24dba5fb0a30e26e83b2ac5b9e29e1b161e5c1fa7425e73043362938b9824"
#define TEAM  "TEAM00000000000000000"
#define GUEST "GUEST0000000000000000"
#define OTHER "OTHER0000000000000000"
enum { MIB = 1 << 20, CAP = 512 };

static uint8_t noise[4 * MIB + 1];
static char authorization[8192];

static bool on_begin(void *self, struct dsdn_request *r)
{
    return strncmp(dsdn_request_head(r)->target, "/v2", 3) ? s3_api_routes[0].begin(self, r) : registry_begin(self, "registry", r);
}

static void serve_both(void)
{
    static struct dsdn_route routes[2];
    routes[0] = s3_api_routes[0];
    routes[0].begin = on_begin;
    dsdn_server_free(gw.server);
    const struct dsdn_server_options options = {.loop = &gw.loop.uv, .host = "127.0.0.1", .routes = routes, .self = gw.api, .bulk = true};
    RIG_OK(dsdn_server_new(&options, &gw.server, &rig.error));
}

static void log_in_with(const char *id, const char *password)
{
    char pair[4096];
    size_t len = (size_t)snprintf(pair, sizeof pair, "%s:%s", id, password), at = (size_t)sprintf(authorization, "\nauthorization:Basic ");
    sodium_bin2base64(authorization + at, sizeof authorization - at, (uint8_t *)pair, len, sodium_base64_VARIANT_ORIGINAL);
    gw.as = NULL;
}

static void log_in(const char *id)
{
    log_in_with(id, id);
}

static int setup(void **state)
{
    gw_setup(state);
    serve_both();
    gw_add_key(TEAM, (struct s3_scope){"registry", "team/", true, false});
    gw_add_key(GUEST, (struct s3_scope){"*", "", false, false});
    gw_add_key(OTHER, (struct s3_scope){"photos", "", true, false});
    log_in(GW_OWNER);
    return 0;
}

#define OCI_VIEW(status, text, body, format, ...) SEND_VIEW(status, text, body, format "%s", ##__VA_ARGS__, authorization)
#define OCI_SEND(status, text, body, ...)         OCI_VIEW(status, text, bucket_key_of(body), __VA_ARGS__)
#define OCI(status, text, ...)                    OCI_SEND(status, text, "", __VA_ARGS__)

struct text {
    char s[CAP];
};

static struct text digest_of(struct dsdn_view bytes)
{
    struct text t = {"sha256:"};
    uint8_t hash[32];
    crypto_hash_sha256(hash, bytes.bytes, bytes.len);
    dsdn_hex_encode(hash, 32, t.s + 7);
    return t;
}

static struct text header(const char *before, const char *after)
{
    struct text t;
    assert_true(gw_between(NULL, before, after, t.s, sizeof t.s));
    return t;
}

static struct text open_upload(const char *name)
{
    OCI(202, "Range: 0-0", "POST /v2/%s/blobs/uploads/", name);
    return header("Location: ", "\r");
}

/* An image whose configuration is "hello".  `more` has further members. */
static const char *image(const char *more)
{
    static char text[80000];
    snprintf(text, sizeof text, "{ \"schemaVersion\":2, \"config\":{\"mediaType\":\"a/b+json\",\"digest\":\"" HELLO "\",\"size\":5}%s}\n", more);
    return text;
}

static struct text push(const char *name, const char *tag, const char *more)
{
    struct text digest = digest_of(bucket_key_of(image(more)));
    OCI_SEND(201, HELLO, "hello", "POST /v2/%s/blobs/uploads/?digest=" HELLO, name);
    OCI_SEND(201, digest.s, image(more), "PUT /v2/%s/manifests/%s\ncontent-type:" IMAGE, name, tag ? tag : digest.s);
    return digest;
}

static void conditions_and_parameters_are_obeyed_or_refused(void **state)
{
    (void)state;
    const struct text first = push("a", "v1", ""), second = push("a", NULL, " ");
    OCI_SEND(412, "", image(" "), "PUT /v2/a/manifests/v1\nif-none-match:*\ncontent-type:" IMAGE);
    OCI_SEND(412, "", image(" "), "PUT /v2/a/manifests/v2\nif-match:*\ncontent-type:" IMAGE);
    OCI(412, "", "DELETE /v2/a/manifests/v1\nif-match:\"%s\"", second.s);
    OCI(412, "", "DELETE /v2/a/blobs/" HELLO "\nif-none-match:*");
    OCI(400, "--tolerate dry-run", "DELETE /v2/a/manifests/v1?dry-run=true");
    OCI(400, "UNSUPPORTED", "DELETE /v2/a/manifests/v1\nif-unmodified-since:Sat, 01 Jan 2000 00:00:00 GMT");
    OCI(304, first.s, "GET /v2/a/manifests/v1\nif-none-match:\"%s\"", first.s);
    OCI_SEND(201, "", image(" "), "PUT /v2/a/manifests/v1?ns=here\nif-match:\"%s\"\ncontent-type:" IMAGE, first.s);
    OCI(412, "", "GET /v2/a/manifests/v1\nif-match:\"%s\"", first.s);
    OCI_SEND(201, "OCI-Tag: v2", image(""), "PUT /v2/a/manifests/%s?tag=v2\ncontent-type:" IMAGE, first.s);
    OCI(200, first.s, "GET /v2/a/manifests/v2");
}

static void chunks_resume_after_a_restart(void **state)
{
    (void)state;
    const struct dsdn_view whole = {noise, MIB + 100}, first = {noise, 77}, second = {noise + 77, MIB}, third = {noise + 77 + MIB, 23};
    const struct text digest = digest_of(whole);
    OCI(404, "BLOB_UNKNOWN", "GET /v2/a/blobs/%s", digest.s);
    const struct text at = open_upload("a");
    OCI_VIEW(202, "Range: 0-76", first, "PATCH %s\ncontent-range:0-76", at.s);
    OCI_VIEW(416, "Range: 0-76", first, "PATCH %s\ncontent-range:0-76", at.s);
    OCI_VIEW(400, "SIZE_INVALID", first, "PATCH %s\ncontent-range:77-78", at.s);
    gw_stop();
    gw_start();
    serve_both();
    OCI(204, "Range: 0-76", "GET %s", at.s);

    char request[2 * CAP + sizeof authorization]; /* of two chunks at once, the one that ends later is refused */
    snprintf(request, sizeof request, "PATCH %s%s", at.s, authorization);
    int slow = gw_open(request, 2);
    GW_UNTIL(s3_api_stats(gw.api).active == 1);
    OCI_VIEW(202, "Range: 0-1048652", second, "PATCH %s", at.s);
    gw_send(slow, bucket_key_of("xy"));
    assert_int_equal(gw_close(slow), 416);

    OCI(400, "DIGEST_INVALID", "PUT %s?digest=%s", at.s, digest.s);
    OCI(400, "DIGEST_INVALID", "PUT %s", at.s);
    OCI_VIEW(201, digest.s, third, "PUT %s?digest=%s", at.s, digest.s);
    OCI(404, "BLOB_UPLOAD_UNKNOWN", "GET %s", at.s);
    side_flush(&rig.sides[0]);
    OCI(200, "Content-Length: 1048676", "HEAD /v2/a/blobs/%s", digest.s);
    OCI(200, digest.s, "GET /v2/a/blobs/%s", digest.s);
    assert_true(gw.len == whole.len && !memcmp(gw.body, noise, gw.len));
    OCI(206, "Content-Range: bytes 70-89/1048676", "GET /v2/a/blobs/%s\nrange:bytes=70-89", digest.s);
    assert_true(gw.len == 20 && !memcmp(gw.body, noise + 70, 20));
    OCI(416, "bytes */1048676", "GET /v2/a/blobs/%s\nrange:bytes=2000000-", digest.s);
    OCI(202, "", "DELETE /v2/a/blobs/%s", digest.s);
    OCI(404, "BLOB_UNKNOWN", "DELETE /v2/a/blobs/%s", digest.s);

    const struct text empty = digest_of(bucket_key_of("")), ended = open_upload("a"), cancelled = open_upload("a");
    OCI(201, "", "PUT %s?digest=%s", ended.s, empty.s);
    OCI(200, "Content-Length: 0", "GET /v2/a/blobs/%s", empty.s);
    OCI(204, "", "DELETE %s", cancelled.s);
    OCI_SEND(404, "BLOB_UPLOAD_UNKNOWN", "hello", "PUT %s?digest=" HELLO, cancelled.s);
    OCI_SEND(400, "DIGEST_INVALID", "hallo", "POST /v2/a/blobs/uploads/?digest=" HELLO);
    OCI(404, "", "HEAD /v2/a/blobs/" HELLO);
}

static void manifests_are_checked_and_kept_exactly(void **state)
{
    (void)state;
    char index[2 * CAP];
    OCI_SEND(400, "MANIFEST_BLOB_UNKNOWN", image(""), "PUT /v2/a/manifests/v1\ncontent-type:" IMAGE);
    OCI(404, "NAME_UNKNOWN", "GET /v2/a/tags/list");
    const struct text digest = push("a", "v1", "");
    push("a", "v2", "");
    push("a", "v3", ",\"layers\":[]");
    OCI(200, "Content-Type: " IMAGE, "GET /v2/a/manifests/v1");
    assert_string_equal(gw.body, image(""));
    assert_true(gw_has(digest.s));
    OCI_SEND(400, "DIGEST_INVALID", image(""), "PUT /v2/a/manifests/" HELLO "\ncontent-type:" IMAGE);
    OCI_SEND(400, "MANIFEST_INVALID", image(""), "PUT /v2/a/manifests/v1\ncontent-type:text/html");
    OCI_SEND(400, "MANIFEST_INVALID", image(""), "PUT /v2/a/manifests/.v1\ncontent-type:" IMAGE);
    static const char *const wrong[] = {",", ",\"manifests\":[]", ",\"mediaType\":\"" OCI_INDEX_TYPE "\"", ",\"layers\":[{}]", ",\"schemaVersion\":2",
                                        ",\"layers\":[{\"digest\":\"" HELLO "\",\"size\":6}]"};
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        OCI_SEND(400, "MANIFEST_INVALID", image(wrong[i]), "PUT /v2/a/manifests/v1\ncontent-type:" IMAGE);
    OCI_VIEW(413, "MANIFEST_INVALID", ((struct dsdn_view){noise, sizeof noise}), "PUT /v2/a/manifests/v1\ncontent-type:" IMAGE);
    OCI(400, "MANIFEST_INVALID", "PUT /v2/a/manifests/v1");

    snprintf(index, sizeof index, "{\"schemaVersion\":2,\"manifests\":[{\"digest\":\"%s\",\"size\":%zu}]}", digest.s, strlen(image("")));
    OCI_SEND(400, "MANIFEST_BLOB_UNKNOWN", index, "PUT /v2/b/manifests/all\ncontent-type:" OCI_INDEX_TYPE);
    OCI_SEND(201, "", index, "PUT /v2/a/manifests/all\ncontent-type:" OCI_INDEX_TYPE "; charset=utf-8");
    OCI(200, "Content-Type: " OCI_INDEX_TYPE "\r", "HEAD /v2/a/manifests/all");
    OCI(202, "", "DELETE /v2/a/manifests/all");
    OCI(200, index, "GET /v2/a/manifests/%s", digest_of(bucket_key_of(index)).s);
    OCI(202, "", "DELETE /v2/a/manifests/%s", digest.s);
    OCI(404, "MANIFEST_UNKNOWN", "GET /v2/a/manifests/v2");
    OCI(200, "{\"name\":\"a\",\"tags\":[\"v3\"]}", "GET /v2/a/tags/list");
    OCI(400, "NAME_INVALID", "GET /v2/a/_blobs/manifests/v3");
    OCI(405, "UNSUPPORTED", "POST /v2/a/manifests/v3");
}

static void lists_have_pages(void **state)
{
    (void)state;
    OCI(200, "{\"repositories\":[]}", "GET /v2/_catalog");
    static const char *const names[] = {"a/0", "a-b", "a", "b", "a/blobs"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) push(names[i], "t0", "");
    const struct text digest = digest_of(bucket_key_of(image("")));
    OCI(202, "", "DELETE /v2/b/manifests/%s", digest.s);
    OCI(200, "[\"a\",\"a-b\",\"a/0\"]", "GET /v2/_catalog?n=3");
    OCI(200, "[\"a/blobs\"]", "GET %s", header("Link: <", ">").s);
    assert_false(gw_has("Link:"));

    for (int i = 1; i < 2100; i++) { /* more than are scanned without a pause */
        char key[32];
        snprintf(key, sizeof key, "a/_tags/t%04d", i);
        const struct bucket_entry tag = {.key = bucket_key_of(key), .kind = BUCKET_OBJECT, .attribute_cnt = 1,
                                         .attributes = &(struct bucket_attribute){"x-amz-meta-digest", i % 1000 ? HELLO : digest.s}};
        struct bucket *b;
        RIG_OK(space_find(gw.options.space, "registry", &b, &rig.error));
        RIG_OK(bucket_write(b, &(struct bucket_change){.entry = &tag}, 1, 0, NULL, &rig.error));
        bucket_release(b);
    }
    OCI(200, "[\"t0\",\"t0001\"]", "GET /v2/a/tags/list?n=2");
    OCI(200, "[\"t0002\",\"t0003\"]", "GET %s", header("Link: <", ">").s);
    OCI(200, "\"tags\":[]", "GET /v2/a/tags/list?n=0");
    assert_false(gw_has("Link:"));
    push("a", "u", ",\"layers\":[]");
    OCI(202, "", "DELETE /v2/a/manifests/%s", digest.s);
    OCI(200, "\"t1999\",\"t2001\"", "GET /v2/a/tags/list");
    assert_true(gw_has("[\"t0001\"") && gw_has("\"t2099\",\"u\"]"));
}

static void referrers_follow_their_manifests(void **state)
{
    (void)state;
    static char more[70000];
#define SUBJECT ",\"subject\":{\"digest\":\"" HELLO "\",\"size\":1}"
    OCI(200, "\"manifests\":[]", "GET /v2/a/referrers/" HELLO);
    OCI(400, "DIGEST_INVALID", "GET /v2/a/referrers/v1");
    const struct text plain = push("a", NULL, SUBJECT);
    assert_true(gw_has("OCI-Subject: " HELLO));
    const struct text typed = push("a", NULL, SUBJECT ",\"artifactType\":\"c/d\",\"annotations\":{\"k\":\"\\\"\"}");
    OCI(200, "\"artifactType\":\"c/d\",\"annotations\":{\"k\":\"\\\"\"}}", "GET /v2/a/referrers/" HELLO);
    assert_true(gw_has(plain.s) && gw_has("},{") && gw_has("Content-Type: " OCI_INDEX_TYPE));
    OCI(200, "OCI-Filters-Applied: artifactType", "GET /v2/a/referrers/" HELLO "?artifactType=a/b+json");
    assert_true(gw_has(plain.s) && !gw_has(typed.s));
    OCI(202, "", "DELETE /v2/a/manifests/%s", plain.s);
    OCI(200, typed.s, "GET /v2/a/referrers/" HELLO);
    assert_false(gw_has(plain.s));

    snprintf(more, sizeof more, SUBJECT ",\"annotations\":{\"k\":\"%060000d\"}", 0);
    OCI_SEND(413, "MANIFEST_INVALID", image(more), "PUT /v2/b/manifests/v1\ncontent-type:" IMAGE);
    for (int i = 0; i < 72; i++) { /* 70 fill a page */
        snprintf(more, sizeof more, SUBJECT ",\"annotations\":{\"k\":\"%059000d\"}", i);
        push("b", NULL, more);
    }
    OCI(200, "Link: ", "GET /v2/b/referrers/" HELLO "?artifactType=a%%2Fb%%2Bjson");
    assert_true(gw.len <= OCI_MANIFEST_MAX && gw.len / 59000 == 70);
    OCI(200, "OCI-Filters-Applied", "GET %s", header("Link: <", ">").s);
    assert_true(!gw_has("Link: ") && gw.len / 59000 == 2);
}

static void a_scope_reaches_nothing_else(void **state)
{
    (void)state;
    push("team2", "v1", "");
    const struct text foreign = open_upload("team2");
    log_in(TEAM);
    OCI(403, "DENIED", "GET /v2/team2/blobs/" HELLO);
    OCI(403, "DENIED", "GET /v2/team2/tags/list");
    OCI(403, "DENIED", "GET /v2/team2/referrers/" HELLO);
    OCI(400, "NAME_INVALID", "GET /v2/team/..%%2Fteam2/manifests/v1");
    OCI(404, "BLOB_UPLOAD_UNKNOWN", "DELETE /v2/team/blobs/uploads/%s", strrchr(foreign.s, '/') + 1);
    OCI(202, "", "POST /v2/team/blobs/uploads/?mount=" HELLO "&from=team2");
    OCI(202, "", "POST /v2/team/blobs/uploads/?mount=" HELLO);
    OCI_SEND(400, "MANIFEST_BLOB_UNKNOWN", image(""), "PUT /v2/team/manifests/v1\ncontent-type:" IMAGE);
    push("team", "v1", "");
    push("team/a", "v1", "");
    OCI(201, "Location: /v2/team/b/blobs/" HELLO, "POST /v2/team/b/blobs/uploads/?mount=" HELLO "&from=team");
    OCI(202, "", "DELETE /v2/team/blobs/" HELLO);
    OCI(200, "\r\n\r\nhello", "GET /v2/team/b/blobs/" HELLO);
    OCI(200, "[\"team\",\"team/a\"]", "GET /v2/_catalog?last=a");
    OCI(200, "[\"team/a\"]", "GET /v2/_catalog?last=team");
    OCI(200, "[]", "GET /v2/_catalog?last=u");

    log_in(GUEST);
    OCI(200, "", "GET /v2/team2/manifests/v1");
    OCI(403, "DENIED", "DELETE /v2/team2/manifests/v1");
    OCI(403, "DENIED", "POST /v2/team2/blobs/uploads/");
    log_in(OTHER);
    OCI(403, "DENIED", "GET /v2/_catalog");
    log_in_with(TEAM, GUEST);
    OCI(401, "UNAUTHORIZED", "GET /v2/");
    log_in_with("nobody", "");
    OCI(401, "UNAUTHORIZED", "GET /v2/");
    ASK(401, "WWW-Authenticate: Basic", "GET /v2/team2/manifests/v1");

    char token[S3_TOKEN_CAP], password[S3_SECRET_CAP + S3_TOKEN_CAP];
    randombytes_buf(gw.keys.token_key, 32);
    for (int expired = 0; expired < 2; expired++) {
        struct s3_key key = {.name = "ci", .scope = {"registry", "team/", false, false}, .expires = expired ? 1 : clock_time() / 1000 + 3600};
        RIG_OK(s3_keys_issue(&gw.keys, &key, token, &rig.error));
        snprintf(password, sizeof password, "%s:%s", key.secret, token);
        log_in_with(key.id, password);
        OCI(expired ? 401 : 200, "", "GET /v2/team/manifests/v1");
        OCI(expired ? 401 : 403, "", "GET /v2/team2/manifests/v1");
    }
}

static void s3_cannot_forge_content(void **state)
{
    (void)state;
    const struct text digest = push("team", "v1", ""), other = digest_of(bucket_key_of("other")), secret = push("team2", "v1", ",\"layers\":[]");
    open_upload("team");
    gw.as = TEAM;
    ASK(200, "\r\n\r\nhello", "GET /registry/team/_blobs/sha256%%3A%s", &HELLO[7]);
    ASK(200, "", "PUT /registry/team/_blobs/sha256%%3A%s\nx-amz-copy-source:registry/team/_blobs/" HELLO, other.s + 7);
    SEND(200, "", "evil!", "PUT /registry/team/_blobs/sha256%%3A%s", &HELLO[7]);
    SEND(200, "", "{}", "PUT /registry/team/_manifests/sha256%%3A%s\ncontent-type:" IMAGE, digest.s + 7);
    ASK(200, "", "PUT /registry/team/_tags/theirs\nx-amz-meta-digest:%s", secret.s);
    ASK(200, "", "PUT /registry/team/_tags/odd\nx-amz-meta-digest:../../team2/_tags/v1");
    ASK(200, "", "GET /registry?prefix=team/&uploads");
    assert_false(gw_has("<Upload>"));
    log_in(TEAM);
    OCI(404, "BLOB_UNKNOWN", "GET /v2/team/blobs/" HELLO);
    OCI(404, "BLOB_UNKNOWN", "GET /v2/team/blobs/%s", other.s);
    OCI(202, "", "POST /v2/team/a/blobs/uploads/?mount=" HELLO "&from=team");
    OCI(404, "MANIFEST_UNKNOWN", "GET /v2/team/manifests/v1");
    OCI(404, "MANIFEST_UNKNOWN", "GET /v2/team/manifests/theirs");
    OCI(404, "MANIFEST_UNKNOWN", "GET /v2/team/manifests/odd");
    push("team", "v1", "");
    OCI(200, "\r\n\r\nhello", "GET /v2/team/blobs/" HELLO);
}

/* For free(); NULL: the registry's bucket has no such key. */
static struct bucket_entry *stored(const char *key)
{
    struct bucket_entry *entry = NULL;
    struct bucket *b;
    RIG_OK(space_find(gw.options.space, "registry", &b, &rig.error));
    int rc = bucket_get(b, bucket_key_of(key), &entry, &rig.error);
    assert_true(!rc || rc == DSDN_E_NOT_FOUND);
    bucket_release(b);
    return entry;
}

/* `value` NULL: the entry or the attribute is missing. */
static void expect_attribute(const char *prefix, const char *rest, const char *name, const char *value)
{
    char key[2 * CAP];
    (void)snprintf(key, sizeof key, "%s%s", prefix, rest);
    struct bucket_entry *entry = stored(key);
    const char *found = entry ? bucket_entry_attribute(entry, name) : NULL;
    assert_string_equal(found ? found : "(none)", value ? value : "(none)");
    free(entry);
}

static void store(struct bucket_entry entry)
{
    struct bucket *b;
    entry.kind = BUCKET_OBJECT;
    RIG_OK(space_find(gw.options.space, "registry", &b, &rig.error));
    RIG_OK(bucket_write(b, &(struct bucket_change){.entry = &entry}, 1, 0, NULL, &rig.error));
    bucket_release(b);
}

static void entries_have_the_documented_format(void **state)
{
    (void)state;
    const struct text signature = push("a", "v1", SUBJECT), plain = push("a", NULL, "");
    assert_true(gw_has("Location: /v2/a/manifests/sha256:") && !gw_has("OCI-Subject"));
    assert_string_equal(header("Docker-Content-Digest: ", "\r").s, plain.s);
    expect_attribute("a/_blobs/", HELLO, ":oci-digest", HELLO);
    expect_attribute("a/_manifests/", plain.s, "content-type", IMAGE);
    expect_attribute("a/_manifests/", plain.s, ":oci-type", IMAGE);
    expect_attribute("a/_manifests/", plain.s, ":oci-subject", NULL);
    expect_attribute("a/_manifests/", signature.s, ":oci-subject", HELLO);
    expect_attribute("a/_tags/", "v1", "x-amz-meta-digest", signature.s);
    expect_attribute("a/_tags/", plain.s, "x-amz-meta-digest", NULL);
    expect_attribute("a/_referrers/" HELLO "/", signature.s, ":oci-type", "a/b+json");
    struct bucket_entry *listed = stored("\377coci/a");
    assert_non_null(listed);
    free(listed);
    OCI(202, "x-dsdn-durability: nodes", "DELETE /v2/a/manifests/%s", signature.s);
    expect_attribute("a/_referrers/" HELLO "/", signature.s, ":oci-type", NULL);
}

static void s3_sees_chunks_as_parts(void **state)
{
    (void)state;
    push("a", "v1", "");
    const struct text at = open_upload("b"), empty = digest_of(bucket_key_of(""));
    assert_string_equal(header("Docker-Upload-UUID: ", "\r").s, strrchr(at.s, '/') + 1);
    OCI_SEND(202, "Range: 0-1\r", "he", "PATCH %s", at.s);
    OCI(202, "Range: 0-1\r", "PATCH %s", at.s);
    OCI_SEND(416, "Range: 0-1\r", "llo", "PATCH %s\ncontent-range:3-5", at.s);
    OCI_SEND(416, "Range: 0-1\r", "llo", "PATCH %s\ncontent-range:2-", at.s);
    OCI_SEND(400, "SIZE_INVALID", "llo", "PATCH %s\ncontent-range:2-5", at.s);
    OCI(404, "BLOB_UPLOAD_UNKNOWN", "GET %s0", at.s);
    OCI_SEND(202, "Range: 0-4\r", "llo", "PATCH %s\ncontent-range:2-4", at.s);
    OCI(201, "Docker-Content-Digest: " HELLO, "PUT %s?digest=" HELLO, at.s);
    OCI(201, "", "POST /v2/b/blobs/uploads/?digest=%s", empty.s);
    gw.as = GW_OWNER;
    ASK(206, "\"69550038a8792ffbdd7e8621f07de912-2\"", "GET /registry/b/_blobs/" HELLO "?partNumber=2");
    expect_body(bucket_key_of("llo"));
    ASK(200, "\"5d41402abc4b2a76b9719d911017c592\"", "HEAD /registry/a/_blobs/" HELLO);
    ASK(200, "\"d41d8cd98f00b204e9800998ecf8427e\"", "HEAD /registry/a/_tags/v1");
    ASK(200, "\"d41d8cd98f00b204e9800998ecf8427e\"", "HEAD /registry/b/_blobs/%s", empty.s);
}

static void each_request_has_its_status_and_headers(void **state)
{
    static const struct {
        int status;
        const char *text, *request;
    } cases[] = {
        {200, "\r\n\r\n{}", "GET /v2/"},
        {200, "Docker-Distribution-API-Version: registry/2.0", "HEAD /v2/"},
        {404, "{\"errors\":[{\"code\":\"UNSUPPORTED\",\"message\":\"", "GET /v2/a"},
        {400, "UNSUPPORTED", "GET /v2/a/tags/list?n=%zz"},
        {400, "UNSUPPORTED", "GET /v2/a/tags/list?n=-1"},
        {400, "UNSUPPORTED", "GET /v2/_catalog?n=x"},
        {200, "[\"v1\"]", "GET /v2/a/tags/list?n=1"},
        {200, "[]", "GET /v2/_catalog?n=0"},
        {404, "NAME_UNKNOWN", "GET /v2/0/tags/list"},
        {200, "{\"schemaVersion\":2,\"mediaType\":\"" OCI_INDEX_TYPE "\",", "GET /v2/a/referrers/" HELLO},
        {200, "X-Content-Type-Options: nosniff", "GET /v2/a/blobs/" HELLO},
        {200, "Content-Type: application/octet-stream", "GET /v2/a/blobs/" HELLO},
        {200, "Docker-Content-Digest: " HELLO, "HEAD /v2/a/blobs/" HELLO},
        {200, "ETag: \"" HELLO "\"", "HEAD /v2/a/blobs/" HELLO},
        {200, "Accept-Ranges: bytes", "HEAD /v2/a/blobs/" HELLO},
        {206, "\r\n\r\nllo", "GET /v2/a/blobs/" HELLO "\nrange:bytes=2-\nif-range:\"" HELLO "\""},
        {200, "\r\n\r\nhello", "GET /v2/a/blobs/" HELLO "\nrange:bytes=2-\nif-range:\"other\""},
        {400, "DIGEST_INVALID", "GET /v2/a/blobs/" HELLO "0"},
        {400, "DIGEST_INVALID", "GET /v2/a/manifests/sha256:0"},
        {400, "DIGEST_INVALID", "PUT /v2/a/manifests/sha256:0"},
        {400, "DIGEST_INVALID", "POST /v2/a/blobs/uploads/?digest=sha256:0"},
        {202, "Range: 0-0", "POST /v2/b/blobs/uploads/?mount=sha256:0&from=a"},
        {404, "MANIFEST_UNKNOWN", "DELETE /v2/a/manifests/v2"},
        {404, "MANIFEST_UNKNOWN", "DELETE /v2/a/manifests/" HELLO},
    };
    struct bucket *b;
    (void)state;
    OCI(404, "NAME_UNKNOWN", "GET /v2/a/tags/list");
    assert_int_equal(space_find(gw.options.space, "registry", &b, &rig.error), DSDN_E_NOT_FOUND);
    push("a", "v1", "");
    RIG_OK(space_find(gw.options.space, "registry", &b, &rig.error));
    assert_true(bucket_settings(b)->enc == DSDN_FILE_XCHACHA && bucket_settings(b)->copies == 3);
    bucket_release(b);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        OCI(cases[i].status, cases[i].text, "%s", cases[i].request);
        assert_false(gw_has("Link:") || gw_has("Retry-After") || gw_has("OCI-Filters-Applied"));
    }
    assert_int_equal(gw.failures, 0);
}

static void every_operation_needs_its_permission(void **state)
{
    static const struct {
        const char *request;
        bool writes;
    } cases[] = {{"GET /v2/a/tags/list", false},      {"GET /v2/a/referrers/x", false},
                 {"GET /v2/a/blobs/x", false},        {"HEAD /v2/a/manifests/x", false},
                 {"DELETE /v2/a/blobs/x", true},      {"POST /v2/a/blobs/uploads/", true},
                 {"GET /v2/a/blobs/uploads/x", true}, {"PATCH /v2/a/blobs/uploads/x", true},
                 {"PUT /v2/a/blobs/uploads/x", true}, {"DELETE /v2/a/blobs/uploads/x", true},
                 {"PUT /v2/a/manifests/x", true},     {"DELETE /v2/a/manifests/x", true}};
    char request[CAP + sizeof authorization];
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        log_in(TEAM);
        OCI(403, "", "%s", cases[i].request);
        log_in(GUEST);
        (void)snprintf(request, sizeof request, "%s%s", cases[i].request, authorization);
        assert_int_equal(gw_close(gw_open(request, 0)) == 403, cases[i].writes);
    }
}

static void lists_leave_out_what_s3_has_changed(void **state)
{
    (void)state;
    const struct text plain = push("a", "v1", ""), gone = push("a", NULL, SUBJECT);
    gw.as = GW_OWNER;
    ASK(200, "", "PUT /registry/a/_tags/.hidden\nx-amz-meta-digest:%s", plain.s);
    ASK(200, "", "PUT /registry/a/_tags/empty");
    ASK(200, "", "PUT /registry/a/_referrers/" HELLO "/" HELLO);
    ASK(200, "",
        "PUT /registry/a/_referrers/" HELLO "/%s\nx-amz-copy-source:registry/a/_referrers/" HELLO "/%s",
        plain.s, gone.s);
    ASK(200, "", "PUT /registry/a/_manifests/" HELLO "\nx-amz-copy-source:registry/a/_blobs/" HELLO);
    ASK(204, "", "DELETE /registry/a/_manifests/%s", gone.s);
    log_in(GW_OWNER);
    OCI(200, "\"tags\":[\"v1\"]", "GET /v2/a/tags/list");
    OCI(200, "\"manifests\":[]", "GET /v2/a/referrers/" HELLO);
    OCI(404, "MANIFEST_UNKNOWN", "GET /v2/a/manifests/" HELLO);
    OCI(404, "MANIFEST_UNKNOWN", "GET /v2/a/manifests/.hidden");
    OCI(202, "", "DELETE /v2/a/manifests/%s", plain.s);
    expect_attribute("a/_tags/", ".hidden", "x-amz-meta-digest", plain.s);
}

static void an_upload_has_at_most_ten_thousand_chunks(void **state)
{
#define UPLOAD_ID "0123456789abcdef0123456789abcdef"
    static const uint8_t key[] = "\377up" UPLOAD_ID "\0";
    static struct bucket_extent empty[9999];
    struct bucket_attribute attributes[] = {{":oci-name", "a"}, {":oci-state", "damaged"}};
    const struct bucket_entry upload = {.key = {key, sizeof key},
                                        .attribute_cnt = 2,
                                        .attributes = attributes,
                                        .extent_cnt = 9999,
                                        .extents = empty};
    (void)state;
    open_upload("a");
    store(upload);
    OCI_SEND(400, "BLOB_UPLOAD_INVALID", "hello", "PATCH /v2/a/blobs/uploads/" UPLOAD_ID);
    attributes[1].value = "6a09e667bb67ae853c6ef372a54ff53a510e527f9b05688c1f83d9ab5be0cd19"; /* FIPS 180-4 */
    store(upload);
    OCI_SEND(202, "Range: 0-4", "hello", "PATCH /v2/a/blobs/uploads/" UPLOAD_ID);
    OCI_SEND(400, "BLOB_UPLOAD_INVALID", "!", "PATCH /v2/a/blobs/uploads/" UPLOAD_ID);
    OCI(201, "", "PUT /v2/a/blobs/uploads/" UPLOAD_ID "?digest=" HELLO);
}

/* Sends a body without announcing its length, and returns the status. */
static int send_chunked(const char *request, struct dsdn_view body)
{
    char head[CAP + sizeof authorization];
    int fd = gw_connect();
    (void)snprintf(head, sizeof head,
                   "%s HTTP/1.1\r%s\r\nHost: s3.test\r\nConnection: close\r\nContent-Type: " IMAGE "\r\n"
                   "Transfer-Encoding: chunked\r\n\r\n%zx\r\n",
                   request, authorization, body.len);
    gw_send(fd, bucket_key_of(head));
    gw_send(fd, body);
    gw_send(fd, bucket_key_of("\r\n0\r\n\r\n"));
    return gw_close(fd);
}

static void a_manifest_may_have_four_mebibytes(void **state)
{
    static uint8_t padded[4 * MIB + 1];
    (void)state;
    memset(padded, ' ', sizeof padded);
    memcpy(padded, image(""), strlen(image("")));
    assert_int_equal(send_chunked("POST /v2/a/blobs/uploads/?digest=" HELLO, bucket_key_of("hello")), 201);
    OCI_VIEW(201, "", ((struct dsdn_view){padded, sizeof padded - 1}),
             "PUT /v2/a/manifests/v1\ncontent-type:" IMAGE);
    assert_int_equal(send_chunked("PUT /v2/a/manifests/v1", (struct dsdn_view){padded, sizeof padded}), 413);
}

/* Sends the head of a request whose body will be "hello". */
static int begin_blob(const char *method, const char *path)
{
    char request[2 * CAP + sizeof authorization];
    (void)snprintf(request, sizeof request, "%s %s?digest=" HELLO "%s", method, path, authorization);
    GW_UNTIL(!s3_api_stats(gw.api).active);
    int fd = gw_open(request, 5);
    GW_UNTIL(s3_api_stats(gw.api).active);
    return fd;
}

static void a_chunk_outlives_neither_its_upload_nor_its_bucket(void **state)
{
    (void)state;
    const struct text at = open_upload("a");
    int fd = begin_blob("PUT", at.s);
    OCI(204, "", "DELETE %s", at.s);
    gw_send(fd, bucket_key_of("hello"));
    assert_int_equal(gw_close(fd), 404);

    fd = begin_blob("POST", "/v2/a/blobs/uploads/");
    gw.as = GW_OWNER;
    ASK(204, "", "DELETE /registry");
    rig_turn();
    ASK(200, "", "PUT /registry");
    gw_send(fd, bucket_key_of("hello"));
    assert_true(gw_close(fd) == 503 && gw_has("UNAVAILABLE") && gw_has("Retry-After: 5"));
    assert_true(gw.failures == 1 && !gw_has("may still take effect"));
    assert_null(stored("a/_blobs/" HELLO));
}

static void a_low_balance_and_another_writer_deny_a_push(void **state)
{
    struct bucket *b;
    (void)state;
    push("a", "v1", "");
    side_flush(&rig.sides[0]);
    rig.net->too_poor = true;
    OCI(403, "the balance is too low", "POST /v2/a/blobs/uploads/");
    OCI(202, "", "DELETE /v2/a/manifests/v1");
    rig.net->too_poor = false;
    RIG_OK(space_find(gw.options.space, "registry", &b, &rig.error));
    RIG_OK(bucket_configure(b, BUCKET_SET_WRITER,
                            &(struct bucket_settings){.writer = rig.sides[1].options.writer}, NULL,
                            &rig.error));
    bucket_release(b);
    OCI(403, "host-b", "DELETE /v2/a/blobs/" HELLO);
    assert_true(gw_has("DENIED") && !gw.failures && !s3_api_stats(gw.api).slowed);
    GW_UNTIL(!s3_api_stats(gw.api).active);
    assert_int_equal(s3_api_stats(gw.api).answers[4], 2);
}

static void names_follow_the_grammar(void **state)
{
    (void)state;
    static const char *const good[] = {"a", "a.b", "a__b", "a---b/0_1"}, *const bad[] = {"", "A", "a/", "/a", "a//b", "a..b", "a___b", "a-", "a/_b", "a._b"};
    for (size_t i = 0; i < sizeof good / sizeof *good; i++) assert_true(oci_name_valid(good[i]));
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) assert_false(oci_name_valid(bad[i]));
}

static void names_and_tags_have_limits(void **state)
{
    (void)state;
    static const char *const bad[] = {"", ".a", "-a", "a/b", "a:b"};
    char text[OCI_NAME_MAX + 2] = "";
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) assert_false(oci_tag_valid(bad[i]));
    assert_true(oci_tag_valid("_V1.0-rc"));
    for (size_t len = 1; len < sizeof text; len++) {
        text[len - 1] = 'a';
        assert_true(oci_tag_valid(text) == (len <= 128) && oci_name_valid(text) == (len <= 255));
    }
}

static void a_path_is_read_from_its_end(void **state)
{
    (void)state;
    static const struct {
        const char *path, *name, *reference;
        enum oci_resource resource;
    } cases[] = {
        {"/v2", "", "", OCI_PING},
        {"/v2/a/blobs/uploads", "a", "uploads", OCI_UPLOADS},
        {"/v2/a/blobs/uploads/", "a", "", OCI_UPLOADS},
        {"/v2/blobs/blobs/uploads/x", "blobs", "x", OCI_UPLOAD},
        {"/v2/a/blobs/uploads/blobs/x", "a/blobs/uploads", "x", OCI_BLOB},
        {"/v2/a/tags/manifests/list", "a/tags", "list", OCI_MANIFEST},
        {"/v2/a/manifests/tags/list", "a/manifests", "list", OCI_TAGS},
        {"/v2/A/referrers/x", "", "x", OCI_REFERRERS},
        {"/v2/a/manifests/", "", "", OCI_NOTHING},
        {"/v2/a/tags/lists", "", "", OCI_NOTHING},
        {"/v2/tags/list", "", "", OCI_NOTHING},
        {"/v22/a/tags/list", "", "", OCI_NOTHING},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct oci_path path;
        oci_path_parse(cases[i].path, &path);
        assert_int_equal(path.resource, cases[i].resource);
        assert_string_equal(path.name, cases[i].name);
        assert_string_equal(path.reference, cases[i].reference);
    }
}

static void a_range_includes_its_last_byte(void **state)
{
    (void)state;
    static const char *const bad[] = {"", "5", "5-", "-5", "5-4", "5-6x", "5-+6", "0-1000000000000000000"};
    uint64_t from, len;
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) assert_false(oci_range_parse(bad[i], &from, &len));
    assert_true(oci_range_parse("5-5", &from, &len) && from == 5 && len == 1);
    assert_true(oci_range_parse("0-999999999999999999", &from, &len) && from == 0 && len == 1000000000000000000);
}

static void a_hash_continues_from_any_saved_state(void **state)
{
    (void)state;
    enum { LEN = 130 };
    char saved[OCI_STATE_CAP], digest[OCI_DIGEST_CAP];
    struct oci_hasher before, after;
    for (size_t cut = 0; cut <= LEN; cut++) {
        oci_hasher_init(&before);
        oci_hasher_update(&before, noise, cut);
        oci_hasher_save(&before, saved);
        assert_false(oci_hasher_load(&after, saved, cut + 1));
        assert_true(oci_hasher_load(&after, saved, cut));
        oci_hasher_update(&after, noise + cut, LEN - cut);
        oci_hasher_digest(&after, digest);
        assert_string_equal(digest, digest_of((struct dsdn_view){noise, LEN}).s);
    }
}

/* The length in bits has two words, and the upper one is first needed at 512 MiB. */
static void a_saved_hash_keeps_a_length_of_many_gibibytes(void **state)
{
    (void)state;
    const uint64_t size = (UINT64_C(11) << 29) + 128;
    char saved[OCI_STATE_CAP], digest[OCI_DIGEST_CAP], expected[65];
    crypto_hash_sha256_state reference;
    struct oci_hasher hasher;
    uint8_t hash[32];
    crypto_hash_sha256_init(&reference);
    reference.count = 8 * size;
    crypto_hash_sha256_final(&reference, hash);
    dsdn_hex_encode(hash, 32, expected);
    oci_hasher_init(&hasher);
    oci_hasher_save(&hasher, saved);
    assert_true(oci_hasher_load(&hasher, saved, size));
    oci_hasher_digest(&hasher, digest);
    assert_string_equal(digest + strlen("sha256:"), expected);
}

#define OCI_TEST(name) cmocka_unit_test_setup_teardown(name, setup, gw_teardown)

static void a_manifest_may_not_understate_a_size(void **state)
{
    (void)state;
    push("a", "v1", "");
    OCI_SEND(400, "has 5 bytes, not 4", image(",\"layers\":[{\"digest\":\"" HELLO "\",\"size\":4}]"),
             "PUT /v2/a/manifests/v2\ncontent-type:" IMAGE);
    OCI(404, "MANIFEST_UNKNOWN", "GET /v2/a/manifests/v2");
}

static void the_catalog_has_only_valid_names_within_the_prefix(void **state)
{
    (void)state;
    push("ab", "v1", "");
    push("ac", "v1", "");
    store((struct bucket_entry){.key = bucket_key_of("\377coci/ab+c")});
    store((struct bucket_entry){.key = bucket_key_of("ab+c/_manifests/" HELLO)});
    gw_add_key("PREFIX00", (struct s3_scope){"registry", "ab", false, false});
    log_in("PREFIX00");
    OCI(200, "[\"ab\"]", "GET /v2/_catalog");
}

int main(void)
{
    static const uint8_t seed[randombytes_SEEDBYTES] = {4};
    const struct CMUnitTest tests[] = {
        OCI_TEST(chunks_resume_after_a_restart),
        OCI_TEST(manifests_are_checked_and_kept_exactly),
        OCI_TEST(lists_have_pages),
        OCI_TEST(referrers_follow_their_manifests),
        OCI_TEST(a_scope_reaches_nothing_else),
        OCI_TEST(s3_cannot_forge_content),
        cmocka_unit_test(names_follow_the_grammar),
        cmocka_unit_test(names_and_tags_have_limits),
        cmocka_unit_test(a_path_is_read_from_its_end),
        cmocka_unit_test(a_range_includes_its_last_byte),
        cmocka_unit_test(a_hash_continues_from_any_saved_state),
        cmocka_unit_test(a_saved_hash_keeps_a_length_of_many_gibibytes),
        OCI_TEST(entries_have_the_documented_format),
        OCI_TEST(conditions_and_parameters_are_obeyed_or_refused),
        OCI_TEST(s3_sees_chunks_as_parts),
        OCI_TEST(each_request_has_its_status_and_headers),
        OCI_TEST(every_operation_needs_its_permission),
        OCI_TEST(lists_leave_out_what_s3_has_changed),
        OCI_TEST(an_upload_has_at_most_ten_thousand_chunks),
        OCI_TEST(a_manifest_may_have_four_mebibytes),
        OCI_TEST(a_chunk_outlives_neither_its_upload_nor_its_bucket),
        OCI_TEST(a_low_balance_and_another_writer_deny_a_push),
        OCI_TEST(a_manifest_may_not_understate_a_size),
        OCI_TEST(the_catalog_has_only_valid_names_within_the_prefix),
    };
    if (sodium_init() < 0) return 1;
    randombytes_buf_deterministic(noise, sizeof noise, seed);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
