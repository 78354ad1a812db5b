/* The S3 protocol (products/storage/formats/s3), with the examples of AWS's documentation and with requests recorded from real clients. */
#include "tests/support/scratch.h"

#include "products/storage/formats/s3/dates.h"
#include "products/storage/formats/s3/xml.h"
#include "tests/support/s3_text.h"

enum { EXAMPLE_AT = 1369353600 };
#define HOST  "\nHost:examplebucket.s3.amazonaws.com\n"
#define DATED "x-amz-date:20130524T000000Z\nx-amz-content-sha256:"
#define SIGNED(headers, signature)                                                                                              \
    "\nAuthorization:AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request,SignedHeaders=" headers \
    ",Signature=" signature "\n\n"
#define USUAL "x-amz-content-sha256;x-amz-date"
#define PRESIGNED                                                                                                               \
    "/test.txt?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=AKIAIOSFODNN7EXAMPLE%2F20130524%2Fus-east-1%2Fs3%2Faws4_request" \
    "&X-Amz-Date=20130524T000000Z&X-Amz-Expires=86400&X-Amz-SignedHeaders=host"                                                 \
    "&X-Amz-Signature=aeeed9bbccd4d02ee5c0109b86d86835f995330da4c265957d157751f604d404"
#define AWS_KEY "a+b //../\xc3\xa9%2F&=~*.txt"

static const char get[] = "GET /test.txt" HOST "Range:bytes=0-9\n" DATED S3_EMPTY_SHA256 SIGNED(
    "host;range;" USUAL, "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41");
static const char put[] = "PUT /test$file.text" HOST "Date:Fri, 24 May 2013 00:00:00 GMT\nContent-Length:21\n"
                          "x-amz-storage-class:REDUCED_REDUNDANCY\n" DATED
                          "44ce7dd67c959e0d3524ffac1771dfbba87d2b6b4b4e99e42034a8b803f8b072" SIGNED(
                              "date;host;" USUAL ";x-amz-storage-class",
                              "98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd") "Welcome to Amazon S3.";

static struct received got;

static int at(const char *text, uint64_t now)
{
    return receive(&got, text, strlen(text), now, 7);
}

/* The request, with the first `from` replaced. */
static int changed_at(const char *text, const char *from, const char *to, uint64_t now)
{
    const char *place = strstr(text, from);
    char *other;
    assert_non_null(place);
    assert_true(asprintf(&other, "%.*s%s%s", (int)(place - text), text, to, place + strlen(from)) > 0);
    int rc = at(other, now);
    free(other);
    return rc;
}

static int changed(const char *text, const char *from, const char *to)
{
    return changed_at(text, from, to, EXAMPLE_AT);
}

static void signatures(void **state)
{
    static const char presigned[] = "GET " PRESIGNED HOST "\n";
    struct dsdn_text url;
    (void)state;
    assert_int_equal(at(get, EXAMPLE_AT + 900), S3_OK);
    assert_true(got.caller.key.scope.write && !*got.caller.key.secret);
    assert_int_equal(at(put, EXAMPLE_AT), S3_OK);
    assert_int_equal(at("GET /?prefix=J&max-keys=2" HOST DATED S3_EMPTY_SHA256 SIGNED(
                            "host;" USUAL, "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"), EXAMPLE_AT), S3_OK);
    assert_int_equal(at(get, EXAMPLE_AT + 901), S3_TIME_TOO_SKEWED);
    assert_int_equal(at(get, EXAMPLE_AT - 901), S3_TIME_TOO_SKEWED);
    assert_int_equal(changed(get, "GET", "DELETE"), S3_SIGNATURE_MISMATCH);
    assert_false(s3_scope_allows(&got.caller.key.scope, S3_MAY_SEE, "examplebucket", NULL));
    assert_int_equal(changed(get, ".txt", ".txt?acl"), S3_SIGNATURE_MISMATCH);
    assert_int_equal(changed(get, "examplebucket", "other"), S3_SIGNATURE_MISMATCH);
    assert_int_equal(changed(get, "Range:", "X-Amz-Copy-Source:a/b\nRange:"), S3_ACCESS_DENIED);
    assert_int_equal(changed(get, "=host;", "="), S3_AUTHORIZATION_HEADER_MALFORMED);
    assert_int_equal(changed(get, "/s3/", "/sts/"), S3_AUTHORIZATION_HEADER_MALFORMED);
    assert_int_equal(changed(get, "/20130524", "/20130523"), S3_AUTHORIZATION_HEADER_MALFORMED);
    assert_int_equal(changed(get, "AKIA", "BKIA"), S3_INVALID_ACCESS_KEY);
    assert_int_equal(changed(put, "S3.", "S4."), S3_CONTENT_SHA256_MISMATCH);
    assert_int_equal(changed(put, "S3.", "S3"), S3_INCOMPLETE_BODY);
    example_key.secret[0] ^= 1; /* the cache has the signing key of the old secret */
    assert_int_equal(at(get, EXAMPLE_AT), S3_SIGNATURE_MISMATCH);
    example_key.secret[0] ^= 1;

    assert_int_equal(at(presigned, EXAMPLE_AT + 86399), S3_OK);
    assert_int_equal(at(presigned, EXAMPLE_AT + 86400), S3_ACCESS_DENIED);
    assert_int_equal(at(presigned, EXAMPLE_AT - 901), S3_ACCESS_DENIED);
    assert_int_equal(changed(presigned, "86400", "86401"), S3_SIGNATURE_MISMATCH);
    assert_int_equal(changed(presigned, "Host", "x-amz-acl:public-read\nHost"), S3_ACCESS_DENIED);
    dsdn_text_init(&url, 4096, 0);
    s3_presign(&url, &example_key, "GET", "examplebucket.s3.amazonaws.com", "/test.txt", EXAMPLE_AT, 86400);
    assert_string_equal(url.bytes, PRESIGNED);
    dsdn_text_free(&url);
}

static char *chunked(const char *head, const char *first, const char *second, const char *end)
{
    static char letters[65537];
    char *text;
    memset(letters, 'a', 65536);
    assert_true(asprintf(&text, "PUT /examplebucket/chunkObject.txt\nHost:s3.amazonaws.com\nContent-Encoding:aws-chunked\n"
                         "x-amz-storage-class:REDUCED_REDUNDANCY\nx-amz-decoded-content-length:66560\n%s10000;chunk-signature=%s\r\n%s\r\n"
                         "400;chunk-signature=%s\r\n%.1024s\r\n0;chunk-signature=%s", head, first, letters, second, letters, end) > 0);
    return text;
}

static void signed_chunks(void **state)
{
    (void)state;
    char *text = chunked("Content-Length:66824\n" DATED "STREAMING-AWS4-HMAC-SHA256-PAYLOAD" SIGNED(
                             "content-encoding;content-length;host;" USUAL ";x-amz-decoded-content-length;x-amz-storage-class",
                             "4f232c4386841ef735655705268965c44a0e4690baa4adea153f7db9fa80a0a9"),
                         "ad80c730a21e5b8d04586a2213dd63b9a0e99e0e2307b0ade35a65485a288648",
                         "0055627c9e194cb4542bae2aa5492e3c1575bbb81b612b7d234b86a503ef5497",
                         "b6c6ea8a5354eaf15b3cb7646744f4275b71ea724fed81ceb9323e279d449df9\r\n\r\n");
    assert_int_equal(at(text, EXAMPLE_AT), S3_OK);
    assert_int_equal(strspn((char *)got.payload, "a"), 66560);
    assert_int_equal(changed(text, "aaaaa", "aabaa"), S3_SIGNATURE_MISMATCH);
    assert_int_equal(changed(text, "b6c6", "b6c7"), S3_SIGNATURE_MISMATCH);
    assert_int_equal(changed(text, "df9\r\n", "df9\r\nx-amz-checksum-crc32:AAAAAA=="), S3_MALFORMED_TRAILER);
    strstr(text, "\n0;chunk")[1] = 0;
    assert_int_equal(at(text, EXAMPLE_AT), S3_INCOMPLETE_BODY);
    free(text);
    text = chunked("x-amz-trailer:x-amz-checksum-crc32c\n" DATED "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER" SIGNED(
                       "content-encoding;host;" USUAL ";x-amz-decoded-content-length;x-amz-storage-class;x-amz-trailer",
                       "106e2a8a18243abcf37539882f36619c00e2dfc72633413f02d3b74544bfeb8e"),
                   "b474d8862b1487a5145d686f57f013e54db672cee1c953b3010fb58501ef5aa2",
                   "1c1344b170168f8e65b41376b44b20fe354e373826ccbbe2c1d40a8cae51e5c7",
                   "2ca2aba2005185cf7159c6277faf83795951dd77a3a99e6e65d5c9f85863f992\r\nx-amz-checksum-crc32c:sOO8/Q==\r\n"
                   "x-amz-trailer-signature:d81f82fc3505edab99d459891051a732e8730629a2e4a59689829ca17fe2e435\r\n\r\n");
    assert_int_equal(at(text, EXAMPLE_AT), S3_OK);
    assert_int_equal(changed(text, "Q==\r\n", "Q==\n\r\n"), S3_OK);
    assert_int_equal(changed(text, "sOO8", "sOO9"), S3_SIGNATURE_MISMATCH);
    *strstr(text, "x-amz-trailer-signature") = 0;
    assert_int_equal(at(text, EXAMPLE_AT), S3_MALFORMED_TRAILER);
    free(text);
}

/* The text stays valid until the next call. */
static const char *recorded(const char *name)
{
    static char text[4096];
    snprintf(text, sizeof text, DSDN_SOURCE_DIR "/tests/storage/s3_requests/%s", name);
    FILE *file = fopen(text, "rb");
    assert_non_null(file);
    size_t len = fread(text, 1, sizeof text - 1, file);
    fclose(file);
    text[len] = 0;
    if (receive(&got, text, len, RECORDED_AT, 1)) fail_msg("%s: %s", name, got.failure.message);
    assert_string_equal(got.caller.key.name, "example");
    assert_string_equal(got.request->bucket, "photos");
    return text;
}

static void real_clients(void **state)
{
    struct s3_xml *document;
    (void)state;
    const char *text = recorded("aws-put");
    assert_string_equal(got.request->key, AWS_KEY);
    assert_string_equal(s3_header(got.request, "x-amz-meta-empty"), "");
    assert_int_equal(changed_at(text, "a%2Bb", "a+b", RECORDED_AT), S3_OK);
    assert_int_equal(changed_at(recorded("rclone-put"), "hello", "jello", RECORDED_AT), S3_BAD_DIGEST);
    recorded("restic-list");
    assert_null(got.request->key);
    recorded("restic-put");
    assert_int_equal(got.len, 155);
    recorded("s3cmd-put");
    recorded("curl-list");
    recorded("boto3-list");
    assert_string_equal(s3_param(got.request, "prefix"), "a b+/");
    recorded("boto3-presigned");
    assert_string_equal(got.request->key, AWS_KEY);
    recorded("boto3-delete");
    assert_int_equal(s3_xml_parse(got.payload, got.len, "Delete", &document, &got.failure), S3_OK);
    assert_string_equal(s3_xml_child_text(s3_xml_child(document, "Object"), "Key"), "a\1<b>");
    free(document);

    text = recorded("boto3-trailer");
    assert_string_equal((char *)got.payload, "hello, bucket\n");
    assert_int_equal(changed_at(text, "=\r\n\r\n", "=", RECORDED_AT), S3_OK);
    assert_int_equal(changed_at(text, "hello", "jello", RECORDED_AT), S3_BAD_DIGEST);
    assert_int_equal(changed_at(text, "\r\nx-amz-checksum-sha1", "\r\nx-amz-checksum-crc32", RECORDED_AT), S3_MALFORMED_TRAILER);
    assert_int_equal(receive(&got, text, (size_t)(strstr(text, "\r\n0\r\n") + 5 - text), RECORDED_AT, 1), S3_MALFORMED_TRAILER);

    text = recorded("s3cmd-signurl");
    assert_int_equal(at(text, RECORDED_AT + 700), S3_ACCESS_DENIED);
    assert_int_equal(changed_at(text, "GET", "PUT", RECORDED_AT), S3_SIGNATURE_MISMATCH);
    assert_int_equal(changed_at(text, "?", "?tagging&", RECORDED_AT), S3_ACCESS_DENIED);
    assert_int_equal(changed_at(text, "?", "?response-content-type=text/html&", RECORDED_AT), S3_SIGNATURE_MISMATCH);
}

static void heads(void **state)
{
    struct s3_source source;
    struct s3_request *r;
    uint64_t from, len;
    char text[64];
    (void)state;
    assert_int_equal(at("GET //a/?x=1+2\nHost:My.Bucket.eu.s3.test:80\nB: 1 \nb:2\n\n", 0), S3_OK);
    assert_true(got.caller.anonymous && !s3_scope_allows(&got.caller.key.scope, S3_MAY_READ, "", ""));
    assert_string_equal(got.request->bucket, "my.bucket");
    assert_string_equal(got.request->key, "/a/");
    assert_string_equal(s3_header(got.request, "b"), "1,2");
    assert_string_equal(s3_param(got.request, "x"), "1 2");
    assert_int_equal(at("GET /\nHost:eu.s3.test\n\n", 0), S3_OK);
    assert_null(got.request->bucket);
    assert_int_equal(at("GET /b/a%00b", 0), S3_INVALID_URI);
    assert_int_equal(at("GET /b/%ff", 0), S3_INVALID_URI);
    assert_int_equal(at("GET /b/%2", 0), S3_INVALID_URI);
    assert_int_equal(at("GET /b?prefix=a&prefix=b", 0), S3_INVALID_ARGUMENT);
    assert_int_equal(at("PUT /b/k\nContent-MD5:\n\n", 0), S3_INVALID_DIGEST);
    assert_int_equal(at("PUT /b/k\nx-amz-checksum-xxhash3:AAAAAAAAAAA=\n\n", 0), S3_INVALID_REQUEST);
    for (int empty = 0; empty < 2; empty++) {
        snprintf(text, sizeof text, "/b/k?X-Amz-Signature=0&x-amz-checksum-crc32=%s", empty ? "AAAAAA%3D%3D" : "AAAAAQ%3D%3D");
        assert_int_equal(s3_request_parse(&(struct dsdn_http_head){"PUT", text, NULL, 0}, NULL, &r, &got.failure), S3_OK);
        assert_int_equal(s3_header(r, "x-amz-checksum-crc32") == NULL, empty);
        free(r);
    }
    assert_int_equal(s3_source_parse("/b/a+%3F?versionId=null", &source, &got.failure), S3_OK);
    assert_string_equal(source.key, "a+?");
    assert_int_equal(s3_source_parse("b/", &source, &got.failure), S3_INVALID_ARGUMENT);
    assert_true(!s3_copy_range("bytes=2-9", 10, &from, &len, &got.failure) && from == 2 && len == 8);
    assert_int_equal(s3_copy_range("bytes=2-10", 10, &from, &len, &got.failure), S3_INVALID_RANGE);
    assert_true(s3_content_encoding("aws-chunked, gzip, br", text) && !strcmp(text, "gzip, br"));
    assert_false(s3_content_encoding("aws-chunked", text));
    s3_date_http(784111777000, text);
    assert_string_equal(text, "Sun, 06 Nov 1994 08:49:37 GMT");
    assert_true(s3_date_parse("Sunday, 06-Nov-94 08:49:37 GMT", &from) && from == 784111777);
    assert_true(s3_date_parse("Sun Nov  6 08:49:37 1994", &from) && from == 784111777);
    assert_false(s3_date_parse("20130230T000000Z", &from));
}

static struct s3_checksum checksum_of(enum s3_algorithm algorithm, const void *bytes, size_t len)
{
    struct s3_hasher hasher;
    struct s3_checksum checksum;
    s3_hasher_init(&hasher, algorithm);
    s3_hasher_update(&hasher, bytes, len);
    s3_hasher_final(&hasher, &checksum);
    return checksum;
}

static void checksums(void **state)
{
    static const char *const checks[] = {"", "y/Q5Jg==", "4waSgw==", "rosUhgp5mIg=", "98O8HYCOBHMq32eZZczDTKeuNEE=",
                                         "FeKw08M4keuw8e9gnsQZQgwg4yDOlMZfvIwzEkSOsiU=",
                                         "2eZ2LdHI6vbWGzxhkvxAjU1tXxF20MKRabwk5xw/J0rSf81YEbMT1oH35V7ALXPUmclUVba1u1A6z1dPuo/+hQ=="};
    uint8_t bytes[700];
    uint64_t bytewise = 0;
    (void)state;
    for (size_t i = 0; i < sizeof bytes; i++) {
        bytes[i] = (uint8_t)(i * i / 7);
        bytewise = s3_crc64nvme(bytewise, bytes + i, 1);
        assert_int_equal(s3_crc64nvme(s3_crc64nvme(0, bytes, 1), bytes + 1, i), bytewise);
    }
    for (enum s3_algorithm a = S3_CRC32; a < S3_ALGORITHMS; a++) {
        struct s3_checksum sum = checksum_of(a, "123456789", 9), parts[] = {checksum_of(a, bytes, 301), checksum_of(a, bytes + 301, 399)};
        struct s3_hasher full, composite;
        char text[S3_CHECKSUM_TEXT_CAP];
        uint8_t joined[2 * sizeof sum.bytes];
        s3_checksum_text(&sum, 0, text);
        assert_string_equal(text, checks[a]);
        s3_hasher_init(&full, a);
        s3_hasher_init(&composite, a);
        for (size_t i = 0; i < 2; i++) {
            s3_hasher_add_full(&full, &parts[i], i ? 399 : 301);
            s3_hasher_add_composite(&composite, &parts[i]);
            memcpy(joined + i * s3_algorithms[a].len, parts[i].bytes, s3_algorithms[a].len);
        }
        s3_hasher_final(&full, &sum);
        if (s3_algorithms[a].full_object) assert_memory_equal(sum.bytes, checksum_of(a, bytes, 700).bytes, 32);
        s3_hasher_final(&composite, &sum);
        assert_memory_equal(sum.bytes, checksum_of(a, joined, 2 * (size_t)s3_algorithms[a].len).bytes, sizeof sum.bytes);
    }
}

static void xml(void **state)
{
    static const char key[] = " a&<>\"\1\r\n\t]]>&#1;\xef\xbf\xbf ";
    static const char *const refused[] = {"<!DOCTYPE a [<!ENTITY b \"c\">]><a>&b;</a>", "<a>", "<a>&#0;</a>", "<b/>",
                                          ("<a><a><a><a><a><a><a><a><a><a><a><a><a><a><a><a><a/>"
                                           "</a></a></a></a></a></a></a></a></a></a></a></a></a></a></a></a>")};
    struct s3_xml *document;
    struct dsdn_text t;
    (void)state;
    dsdn_text_init(&t, 4096, 0);
    s3_xml_begin(&t, "a");
    s3_xml_string(&t, "Key", key);
    dsdn_text_format(&t, " <s3:Raw><![CDATA[&#1;]]></s3:Raw> ");
    s3_xml_key(&t, "Key", (struct dsdn_view){(const uint8_t *)"a+ /", 4}, true);
    s3_xml_close(&t, "a");
    assert_int_equal(s3_xml_parse(t.bytes, t.len, "a", &document, &got.failure), S3_OK);
    assert_string_equal(s3_xml_child_text(document, "Key"), key);
    assert_string_equal(s3_xml_child_text(document, "Raw"), "&#1;");
    assert_string_equal(s3_xml_next(document->child)->text, "a%2B%20/");
    free(document);
    dsdn_text_free(&t);
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++)
        assert_int_equal(s3_xml_parse(refused[i], strlen(refused[i]), "a", &document, &got.failure), S3_MALFORMED_XML);
}

static void the_admin_right_survives_the_file_and_a_token(void **state)
{
    struct path dir = scratch_make(), file = sub(&dir, "keys");
    char token[S3_TOKEN_CAP];
    (void)state;
    for (int admin = 0; admin < 2; admin++) {
        struct s3_keys keys = {.token_key = {1}};
        struct s3_key key = {.name = "k", .scope = {"*", "", true, admin}, .expires = 100}, found;
        s3_key_generate(&key);
        assert_true(!s3_keys_add(&keys, &key, NULL) && !s3_keys_save(file.text, &keys, NULL));
        s3_keys_free(&keys);
        assert_true(!s3_keys_load(file.text, &keys, NULL) && !s3_keys_issue(&keys, &key, token, NULL));
        assert_int_equal(s3_keys_resolve(&keys, key.id, token, 99, &found, &got.failure), S3_OK);
        assert_true(keys.keys->scope.admin == admin && found.scope.admin == admin && found.scope.write);
        s3_keys_free(&keys);
    }
    scratch_remove(&dir);
}

static void access_keys(void **state)
{
    struct path dir = scratch_make();
    struct s3_key key = {.name = "backup", .scope = {"one,two", "home/", true, false}, .expires = 100}, found;
    struct s3_keys keys;
    char path[PATH_MAX + 8], token[S3_TOKEN_CAP];
    (void)state;
    assert_true(s3_scope_allows(&key.scope, S3_MAY_WRITE, "two", "home/a") && s3_scope_allows(&key.scope, S3_MAY_LIST, "one", "home/"));
    assert_false(s3_scope_allows(&key.scope, S3_MAY_LIST, "one", "home") || s3_scope_allows(&key.scope, S3_MAY_LIST, "one", NULL));
    assert_false(s3_scope_allows(&key.scope, S3_MAY_SEE, "on", NULL) || s3_scope_allows(&key.scope, S3_MAY_SEE, "one,two", NULL));
    assert_false(s3_scope_allows(&key.scope, S3_MAY_MANAGE, "one", "home/") || s3_scope_allows(&key.scope, S3_MAY_READ, "one", "a"));
    key.scope.write = false;
    assert_false(s3_scope_allows(&key.scope, S3_MAY_WRITE, "two", "home/a"));

    snprintf(path, sizeof path, "%s/keys", dir.text);
    s3_key_generate(&key);
    assert_int_equal(s3_keys_load(path, &keys, NULL), DSDN_OK);
    assert_int_equal(s3_keys_add(&keys, &key, NULL), DSDN_OK);
    assert_int_equal(s3_keys_add(&keys, &example_key, NULL), DSDN_OK);
    assert_int_equal(s3_keys_add(&keys, &key, NULL), DSDN_E_EXISTS);
    assert_int_equal(s3_keys_save(path, &keys, NULL), DSDN_OK);
    struct s3_key temporary = key;
    assert_int_equal(s3_keys_issue(&keys, &temporary, token, NULL), DSDN_OK);
    s3_keys_free(&keys);
    assert_int_equal(s3_keys_load(path, &keys, NULL), DSDN_OK);
    assert_int_equal(s3_keys_resolve(&keys, key.id, NULL, 99, &found, &got.failure), S3_OK);
    assert_memory_equal(&found.scope, &key.scope, sizeof key.scope);
    assert_int_equal(s3_keys_resolve(&keys, key.id, NULL, 100, &found, &got.failure), S3_INVALID_ACCESS_KEY);
    assert_int_equal(s3_keys_resolve(&keys, temporary.id, token, 99, &found, &got.failure), S3_OK);
    assert_string_equal(found.secret, temporary.secret);
    assert_memory_equal(&found.scope, &key.scope, sizeof key.scope);
    assert_int_equal(s3_keys_resolve(&keys, temporary.id, token, 100, &found, &got.failure), S3_EXPIRED_TOKEN);
    assert_int_equal(s3_keys_resolve(&keys, key.id, token, 99, &found, &got.failure), S3_INVALID_TOKEN);
    for (char *c = token; *c; c++) {
        *c ^= 1;
        assert_int_equal(s3_keys_resolve(&keys, temporary.id, token, 99, &found, &got.failure), S3_INVALID_TOKEN);
        *c ^= 1;
    }
    assert_int_equal(s3_keys_remove(&keys, "backup", NULL), DSDN_OK);
    assert_true(!s3_keys_find(&keys, key.id) && s3_keys_find(&keys, example_key.id));
    s3_keys_free(&keys);
    assert_int_equal(chmod(path, 0640), 0);
    assert_int_equal(s3_keys_load(path, &keys, NULL), DSDN_E_USAGE);
    scratch_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(signatures), cmocka_unit_test(signed_chunks), cmocka_unit_test(real_clients),
                                       cmocka_unit_test(heads),      cmocka_unit_test(checksums),     cmocka_unit_test(xml),
                                       cmocka_unit_test(access_keys),
        cmocka_unit_test(the_admin_right_survives_the_file_and_a_token)};
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    received_free(&got);
    return failed;
}
