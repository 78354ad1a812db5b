/* link: --wrap=randombytes_buf */
/* The limits and refusals of the S3 protocol (products/storage/formats/s3), each beside the nearest input that is accepted. */
#include "tests/support/scratch.h"

#include "products/storage/formats/s3/dates.h"
#include "products/storage/formats/s3/hmac.h"
#include "products/storage/formats/s3/xml.h"
#include "tests/support/s3_text.h"
#include "tests/support/fail_call.h"

#include <openssl/hmac.h>
#include <sodium.h>

#define COUNT(a) (sizeof(a) / sizeof *(a))

enum { NOW = 1369353600 }; /* 20130524T000000Z */

struct request_case {
    enum s3_code code;
    const char *text;
};

static struct received got;

/* Valid until the next call. */
__attribute__((format(printf, 1, 2))) static char *text_of(const char *format, ...)
{
    static char text[8192];
    va_list args;
    va_start(args, format);
    assert_true(vsnprintf(text, sizeof text, format, args) < (int)sizeof text);
    va_end(args);
    return text;
}

static void expect(enum s3_code code, const char *text)
{
    for (size_t step = 1; step <= 1000; step *= 1000) {
        enum s3_code found = (enum s3_code)receive(&got, text, strlen(text), NOW, step);
        if (found != code)
            fail_msg("%s instead of %s for\n%.400s", s3_code_name(found), s3_code_name(code), text);
    }
}

#define PUT     "PUT /b/k\n"
#define CHUNKED PUT "x-amz-content-sha256:STREAMING-UNSIGNED-PAYLOAD-TRAILER\n"
#define CRC     "x-amz-checksum-crc32:y/Q5Jg==\n" /* of 123456789 */
#define TRAILER "x-amz-trailer:X-Amz-Checksum-CRC32\n"
#define DIGITS  "\n9\r\n123456789\r\n0\r\n"

static void bodies(void **state)
{
    static const struct request_case cases[] = {
        {S3_OK, PUT "content-length:9\n" CRC "\n123456789"},
        {S3_OK, PUT "transfer-encoding:chunked\n\nabc"},
        {S3_INCOMPLETE_BODY, PUT "\nabc"},
        {S3_INCOMPLETE_BODY, PUT "content-length:2\n\nabc"},
        {S3_INVALID_ARGUMENT, PUT "content-length:x"},
        {S3_INVALID_ARGUMENT, PUT "content-length:18446744073709551615"},
        {S3_INVALID_ARGUMENT, PUT "x-amz-content-sha256:" S3_EMPTY_SHA256 "0"},
        {S3_INVALID_REQUEST, PUT "x-amz-content-sha256:STREAMING-AWS4-HMAC-SHA256-PAYLOAD"},
        {S3_OK, PUT "content-md5:1B2M2Y8AsgTpgAmY7PhCfg=="},
        {S3_BAD_DIGEST, PUT "content-md5:1B2M2Y8AsgTpgAmY7PhCfw=="},
        {S3_INVALID_DIGEST, PUT "content-md5:1B2M2Y8AsgTpgAmY7PhC"},
        {S3_OK, PUT "x-amz-checksum-crc32:AAAAAA==\nx-amz-checksum-mode:a\nx-amz-checksum-type:b"},
        {S3_BAD_DIGEST, PUT "x-amz-checksum-crc32:AAAAAQ=="},
        {S3_BAD_DIGEST, PUT "x-amz-checksum-crc32:AAAA"},
        {S3_BAD_DIGEST, PUT "x-amz-checksum-crc32:AAAAAAA="},
        {S3_BAD_DIGEST, PUT "x-amz-checksum-crc32:AAAAAA==-1"},
        {S3_INVALID_REQUEST, PUT CRC "x-amz-checksum-crc32c:AAAAAA=="},
        {S3_OK, PUT "x-amz-sdk-checksum-algorithm:sha256"},
        {S3_INVALID_REQUEST, PUT "x-amz-sdk-checksum-algorithm:MD4"},
        {S3_OK, PUT "x-amz-checksum-algorithm:CRC32"},
        {S3_INVALID_DIGEST, PUT "content-md5:1B2M2Y8AsgTpgAmY7PhCfg==!"},
        {S3_MALFORMED_TRAILER, CHUNKED DIGITS ":value"},
        {S3_INVALID_REQUEST, PUT TRAILER},
        {S3_INVALID_REQUEST, CHUNKED "x-amz-trailer:x-amz-meta-a"},
        {S3_INVALID_REQUEST, CHUNKED TRAILER CRC},
        {S3_OK, CHUNKED TRAILER DIGITS "X-Amz-Checksum-CRC32: \ty/Q5Jg=="},
        {S3_MALFORMED_TRAILER, CHUNKED TRAILER DIGITS CRC CRC},
        {S3_MALFORMED_TRAILER, CHUNKED TRAILER DIGITS CRC "x-amz-trailer-signature:0"},
        {S3_MALFORMED_TRAILER, CHUNKED TRAILER DIGITS "x-amz-checksum-crc32"},
        {S3_MALFORMED_TRAILER, CHUNKED "x-amz-sdk-checksum-algorithm:CRC32\n" DIGITS CRC},
        {S3_OK, CHUNKED "x-amz-decoded-content-length:9\n" DIGITS},
        {S3_INCOMPLETE_BODY, CHUNKED "x-amz-decoded-content-length:8\n" DIGITS},
        {S3_INCOMPLETE_BODY, CHUNKED "x-amz-decoded-content-length:10\n" DIGITS},
        {S3_OK, CHUNKED "\n000000000000000A;x=y\r\n0123456789\r\n0\r\n"},
        {S3_INCOMPLETE_BODY, CHUNKED "\n00000000000000001\r\na\r\n0\r\n"},
        {S3_INCOMPLETE_BODY, CHUNKED "\n1x\r\na\r\n0\r\n"},
        {S3_INCOMPLETE_BODY, CHUNKED "\n1\r\nab\r\n0\r\n"},
        {S3_INCOMPLETE_BODY, CHUNKED "\n1\r\na\r\n\r\n"},
        {S3_INCOMPLETE_BODY, CHUNKED "\n1\r\na\r\n"},
    };
    char empty_lines[514] = "";
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) expect(cases[i].code, cases[i].text);
    expect(S3_INVALID_ARGUMENT, text_of(PUT "x-amz-content-sha256:%063dx", 0));
    assert_int_equal(receive(&got, CHUNKED "\n0\0\r\n", sizeof CHUNKED + 4, NOW, 1), S3_INCOMPLETE_BODY);
    memset(empty_lines, '\n', 513);
    for (int over = 0; over < 2; over++) {
        expect(over ? S3_MALFORMED_TRAILER : S3_OK, text_of(CHUNKED DIGITS "%.*s", 512 + over, empty_lines));
        expect(over ? S3_INCOMPLETE_BODY : S3_OK, text_of(CHUNKED "\n0;%0*d\n", 156 + over, 0));
    }
}

#define CREDENTIAL "Credential=AKIAIOSFODNN7EXAMPLE/20130524/r/s3/aws4_request"
#define V4         "GET /b/k\nhost:h\nauthorization:AWS4-HMAC-SHA256 "
#define UNDATED    V4 CREDENTIAL ", SignedHeaders=host, Signature=0\n"
#define DATE       "date:20130524T000000Z\n"
#define QUERY      "GET /b/k?X-Amz-" CREDENTIAL "&X-Amz-SignedHeaders=host&X-Amz-Signature=0&X-Amz-Algorithm="
#define V2         "?AWSAccessKeyId=AKIAIOSFODNN7EXAMPLE&Signature=0&Expires="

/* A mismatch shows that all other checks have passed. */
static void signatures(void **state)
{
    static const struct request_case cases[] = {
        {S3_OK, "GET /b/k\nauthorization:"},
        {S3_INVALID_REQUEST, "GET /b/k\nauthorization:AWS a:b"},
        {S3_SIGNATURE_MISMATCH, UNDATED DATE "content-length:0"},
        {S3_INVALID_REQUEST, UNDATED DATE "content-length:1"},
        {S3_INVALID_REQUEST, UNDATED DATE "transfer-encoding:chunked"},
        {S3_SIGNATURE_MISMATCH, UNDATED DATE "content-length:1\nx-amz-content-sha256:UNSIGNED-PAYLOAD"},
        {S3_SIGNATURE_MISMATCH, UNDATED "date:20130524T001500Z"},
        {S3_TIME_TOO_SKEWED, UNDATED DATE "x-amz-date:20130524T001501Z"},
        {S3_ACCESS_DENIED, UNDATED},
        {S3_ACCESS_DENIED, UNDATED "date:today"},
        {S3_AUTHORIZATION_HEADER_MALFORMED, V4 "SignedHeaders=host,Signature=0\n" DATE},
        {S3_AUTHORIZATION_HEADER_MALFORMED, V4 CREDENTIAL ",Signature=0\n" DATE},
        {S3_AUTHORIZATION_HEADER_MALFORMED, V4 CREDENTIAL ",SignedHeaders=host\n" DATE},
        {S3_AUTHORIZATION_HEADER_MALFORMED, V4 CREDENTIAL ",SignedHeaders=hosts,Signature=0\n" DATE},
        {S3_AUTHORIZATION_QUERY_MALFORMED, "GET /b/k?X-Amz-Algorithm=AWS4-HMAC-SHA256"},
        {S3_AUTHORIZATION_QUERY_MALFORMED, "GET /b/k?X-Amz-Signature=0"},
        {S3_AUTHORIZATION_QUERY_MALFORMED, QUERY "other&X-Amz-Date=20130524T000000Z&X-Amz-Expires=1"},
        {S3_AUTHORIZATION_QUERY_MALFORMED, QUERY "AWS4-HMAC-SHA256&X-Amz-Date=today&X-Amz-Expires=1"},
        {S3_SIGNATURE_MISMATCH, QUERY "AWS4-HMAC-SHA256&X-Amz-Date=20130524T001500Z&X-Amz-Expires=604800"},
        {S3_ACCESS_DENIED, QUERY "AWS4-HMAC-SHA256&X-Amz-Date=20130524T000000Z&X-Amz-Expires=604801"},
        {S3_INVALID_ARGUMENT, "GET /b/k?X-Amz-Signature=0&x-amz-acl=a&X-Amz-Acl=b"},
        {S3_INVALID_ARGUMENT, "GET /b/k?X-Amz-Signature=0\nauthorization:a"},
        {S3_INVALID_ARGUMENT, "GET /b/k" V2 "1&X-Amz-Signature=0"},
        {S3_SIGNATURE_MISMATCH, "HEAD /b/k" V2 "1369353601"},
        {S3_ACCESS_DENIED, "GET /b/k" V2 "1369353600"},
        {S3_SIGNATURE_MISMATCH, "GET /b/k" V2 "1369353601\nx-amz-acl:private"},
        {S3_ACCESS_DENIED, "GET /b/k?AWSAccessKeyId=a&Expires=1369353601"},
        {S3_ACCESS_DENIED, "GET /b/k?AWSAccessKeyId=a&Signature=0"},
        {S3_ACCESS_DENIED, "GET /b/k" V2 "1369353601x"},
        {S3_ACCESS_DENIED, QUERY "AWS4-HMAC-SHA256&X-Amz-Date=20130524T000000Z&X-Amz-Expires=9x"},
        {S3_SIGNATURE_MISMATCH, "GET /b/k" V2 "1369353601&x-amz-security-token="},
        {S3_INVALID_REQUEST, "GET /b" V2 "1369353601"},
        {S3_INVALID_TOKEN, "GET /b/k" V2 "1369353601&x-amz-security-token=AAAA"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) expect(cases[i].code, cases[i].text);
}

/* `out` may be the key. */
static void hmac(const void *key, size_t key_len, const void *bytes, size_t len, uint8_t out[32])
{
    uint8_t mac[32];
    assert_non_null(HMAC(EVP_sha256(), key, (int)key_len, bytes, len, mac, NULL));
    memcpy(out, mac, 32);
}

static void the_canonical_request_sorts_by_name_and_joins_blanks(void **state)
{
    static const char canonical[] =
        "GET\n/b/~%20\na=2&a-b=1&b=\nhost:h\nx-amz-meta-a:1 2,3\n\nhost;x-amz-meta-a\n" S3_EMPTY_SHA256;
    uint8_t hash[32], key[32];
    char hex[65];
    (void)state;
    dsdn_sha256(canonical, strlen(canonical), hash);
    dsdn_hex_encode(hash, 32, hex);
    hmac(text_of("AWS4%s", example_key.secret), 44, "20130524", 8, key);
    const char *steps[] = {
        "r", "s3", "aws4_request",
        text_of("AWS4-HMAC-SHA256\n20130524T000000Z\n20130524/r/s3/aws4_request\n%s", hex)};
    for (size_t i = 0; i < COUNT(steps); i++) hmac(key, 32, steps[i], strlen(steps[i]), key);
    for (int variant = 0; variant < 3; variant++) { /* right, too long, and wrong in its last bit */
        key[31] ^= variant == 2;
        dsdn_hex_encode(key, 32, hex);
        expect(variant ? S3_SIGNATURE_MISMATCH : S3_OK,
               text_of("GET /b/%%7e%%20?b&a-b=1&&a=2\nX-Amz-Meta-A:\t1 \t 2\t\nhost:h\nx-amz-meta-a:3\n" DATE
                       "authorization:AWS4-HMAC-SHA256 " CREDENTIAL
                       ",SignedHeaders=host;x-amz-meta-a,Signature=%s%s",
                       hex, variant == 1 ? "0" : ""));
    }
    for (size_t len = 63; len <= 65; len++) {
        hmac(canonical, len, "text", 4, hash);
        s3_hmac(canonical, len, "text", 4, key);
        assert_memory_equal(hash, key, 32);
    }
}

static void targets(void **state)
{
    static const char *const hosts[][2] = {
        {"a.S3.TEST", "a"}, {"as3.test", "path"}, {"a.s3.test.other", "path"}, {"s3.test:1", "path"}};
    static const char *const sources[] = {"",    "b",           "//k",
                                          "b/%", "b/k?other=1", "b/k?versionId=1&versionId=2"};
    static const char *const ranges[] = {"items=0-1", "bytes=1",   "bytes=1-",
                                         "bytes=-1",  "bytes=2-1", "bytes=0-1,2-3"};
    char query[512] = "";
    struct s3_source source;
    uint64_t from, len;
    (void)state;
    for (size_t i = 0; i < COUNT(hosts); i++) {
        expect(S3_OK, text_of("GET /path/k?x-amz-acl=private\nhost:%s", hosts[i][0]));
        assert_string_equal(got.request->bucket, hosts[i][1]);
        assert_null(s3_header(got.request, "x-amz-acl"));
    }
    expect(S3_AUTHORIZATION_QUERY_MALFORMED,
           "GET /b?X-Amz-Signature=0&X-Amz-Acl=query\nx-amz-acl:header\na:1");
    assert_int_equal(got.request->field_cnt, 3);
    assert_string_equal(s3_header(got.request, "x-amz-acl"), "query");
    assert_string_equal(s3_header(got.request, "a"), "1");
    expect(S3_INVALID_URI, "GET b/k");
    expect(S3_INVALID_URI, "GET /b?a=%0");
    expect(S3_INVALID_BUCKET_NAME, "GET //k");
    for (int i = 0; i < 64; i++) (void)snprintf(strchr(query, 0), 16, "%d&", i);
    for (int over = 0; over < 2; over++) {
        expect(over ? S3_INVALID_URI : S3_OK, text_of("GET /b?%s%.*s", query, over, "x"));
        expect(over ? S3_KEY_TOO_LONG : S3_OK, text_of("GET /b/%0*d", 1024 + over, 0));
        assert_int_equal(s3_source_parse(text_of("b/%0*d", 1024 + over, 0), &source, &got.failure),
                         over ? S3_KEY_TOO_LONG : S3_OK);
        assert_int_equal(s3_source_parse(text_of("%0*d/k", 63 + over, 0), &source, &got.failure),
                         over ? S3_INVALID_ARGUMENT : S3_OK);
    }
    for (size_t i = 0; i < COUNT(sources); i++)
        assert_int_equal(s3_source_parse(sources[i], &source, &got.failure), S3_INVALID_ARGUMENT);
    for (size_t i = 0; i < COUNT(ranges); i++)
        assert_int_equal(s3_copy_range(ranges[i], 9, &from, &len, &got.failure), S3_INVALID_ARGUMENT);
    assert_true(!s3_copy_range("bytes=8-8", 9, &from, &len, &got.failure) && from == 8 && len == 1);
    assert_true(s3_content_encoding("aws-chunker, ", query) && !strcmp(query, "aws-chunker"));
    assert_true(s3_content_encoding("aws, AWS-Chunked, br", query) && !strcmp(query, "aws, br"));
}

static void dates(void **state)
{
    static const struct {
        const char *text;
        uint64_t seconds;
    } valid[] = {{"Sun, 6 Nov 1994 08:49:37 GMT", 784111777},
                 {"Sun, 06 Nov 1994 08:49:37 UTC", 784111777},
                 {"Sun, 06 Nov 1994 08:49:37 +0000", 784111777},
                 {"Sun, 06 Nov 1994 08:49:37 -0000", 784111777},
                 {"Wed Nov 16 08:49:37 1994", 784975777},
                 {"Thursday, 01-Jan-70 00:00:01 GMT", 1},
                 {"Tuesday, 31-Dec-69 23:59:59 GMT", 3155759999},
                 {"19691231T235958Z", 0},
                 {"20000229T000000Z", 951782400}};
    static const char *const invalid[] = {"",
                                          "20131301T000000Z",
                                          "20130100T000000Z",
                                          "20130101T240000Z",
                                          "20130101T006000Z",
                                          "20130101T000060Z",
                                          "20130101T00000:Z",
                                          "20130101T000000Zx",
                                          "2013011T000000Z",
                                          " 20130101T000000Z",
                                          "Sun, 31 Feb 1994 08:49:37 GMT",
                                          "Sun, 06 nov 1994 08:49:37 GMT",
                                          "Sun, 06 Nov 1994 8:49:37 GMT",
                                          "Sun,06 Nov 1994 08:49:37 GMT",
                                          "Sun, 06 Nov 1994",
                                          "Su, 06 Nov 1994 08:49:37 GMT",
                                          "Sun, 06 Now 1994 08:49:37 GMT",
                                          "Sun, 06 Nov 1994 08:49:37 +0100"};
    char text[S3_DATE_CAP];
    uint64_t seconds;
    (void)state;
    for (size_t i = 0; i < COUNT(valid); i++)
        if (!s3_date_parse(valid[i].text, &seconds) || seconds != valid[i].seconds)
            fail_msg("%s", valid[i].text);
    for (size_t i = 0; i < COUNT(invalid); i++)
        if (s3_date_parse(invalid[i], &seconds)) fail_msg("%s", invalid[i]);
    s3_date_iso(784111777999, text);
    assert_string_equal(text, "1994-11-06T08:49:37.000Z");
    s3_date_http(UINT64_MAX, text);
    assert_string_equal(text, "Fri, 31 Dec 9999 23:59:59 GMT");
}

static void xml(void **state)
{
    static const char *const texts[][2] = {{"&#31;&#x1F;\x1f", "\x1f\x1f\x1f"},
                                           {"&#xfffe;\xef\xbf\xbd", "\xef\xbf\xbe\xef\xbf\xbd"},
                                           {"x<?c 65?><?d 1?>y", "xy"},
                                           {"x<b>y</b>z", ""},
                                           {"<![CDATA[<]]>&#1;", "<\1"}};
    struct s3_xml *document;
    struct dsdn_text t;
    (void)state;
    for (size_t i = 0; i < COUNT(texts); i++) {
        const char *text = text_of("<a>%s</a>", texts[i][0]);
        assert_int_equal(s3_xml_parse(text, strlen(text), NULL, &document, &got.failure), S3_OK);
        assert_string_equal(document->text, texts[i][1]);
        free(document);
    }
    dsdn_text_init(&t, 1 << 20, 0);
    for (int over = 0; over < 2; over++, dsdn_text_clear(&t)) {
        for (int i = 0; i < 15; i++) s3_xml_open(&t, "a");
        for (int i = 15; i < 100000 + over; i++) dsdn_text_put(&t, "<b/>", 4);
        for (int i = 0; i < 15; i++) s3_xml_close(&t, "a");
        assert_int_equal(s3_xml_parse(t.bytes, t.len, "a", &document, &got.failure),
                         over ? S3_MALFORMED_XML : S3_OK);
        free(document);
    }
    s3_xml_key(&t, "a", (struct dsdn_view){(const uint8_t *)"\xff\0\xe0\xa0\x80\xf0\x90\x80\x80\xc3\xa9", 10},
               false);
    s3_xml_number(&t, "b", UINT64_MAX);
    s3_xml_key(&t, "c", (struct dsdn_view){(const uint8_t *)"@AZ[`az{09:-._~", 15}, true);
    assert_string_equal(t.bytes, "<a>\ufffd\ufffd\u0800\U00010000\ufffd</a><b>18446744073709551615</"
                                 "b><c>%40AZ%5B%60az%7B09%3A-._~</c>");
    dsdn_text_free(&t);
}

/* ---- access keys (docs/formats/s3-keys.md) ---- */

/* Parses a file of two keys, with the first `from` replaced.  Single quotes stand for double ones. */
static int parse_keys(const char *from, const char *to)
{
    static const char file[] = "{'version':1,'token_key':'" S3_EMPTY_SHA256 "','keys':["
                               "{'id':'ID','secret':'12345678','name':'NAME','buckets':'*','prefix':'PREFIX',"
                               "'write':true,'expires':0},"
                               "{'id':'two','secret':'12345678','name':'second','buckets':'*','prefix':'','"
                               "write':false,'expires':1}]}";
    const char *at = strstr(file, from);
    struct s3_keys keys;
    char *text = text_of("%.*s%s%s", (int)(at - file), file, to, at + strlen(from));
    for (char *c = text; (c = strchr(c, '\''));) *c = '"';
    int rc = s3_keys_parse(text, strlen(text), &keys, NULL);
    assert_int_equal(keys.cnt, rc ? 0 : 2);
    s3_keys_free(&keys);
    return rc;
}

static void a_file_of_keys_is_refused_for_one_wrong_member(void **state)
{
    static const char *const wrong[][2] = {{"ID", ""},
                                           {"ID", "a/b"},
                                           {"ID", "two"},
                                           {"ID", "second"},
                                           {"NAME", "two"},
                                           {"NAME", "second"},
                                           {"NAME", ""},
                                           {"NAME", "\\u001f"},
                                           {"PREFIX", "\\u007f"},
                                           {"12345678", "1234567"},
                                           {"*", ""},
                                           {"*", "one,"},
                                           {"*", "one,*"},
                                           {"*", "One,two"},
                                           {"true", "1"},
                                           {":0}", ":-1}"},
                                           {":0}", ":0,'x':0}"},
                                           {"prefix", "prefixes"},
                                           {"]}", "],'x':0}"},
                                           {"e3b0", "e3"}};
    static const struct {
        const char *value;
        int max;
    } limits[] = {{"ID", 128}, {"12345678", 128}, {"NAME", 128}, {"PREFIX", 1024}};
    char value[1100];
    (void)state;
    assert_int_equal(parse_keys("ID", "a-Z.0_"), DSDN_OK);
    assert_int_equal(parse_keys("NAME", "a b~"), DSDN_OK);
    assert_int_equal(parse_keys(":1,", ":2,"), DSDN_E_FORMAT);
    for (size_t i = 0; i < COUNT(wrong); i++)
        if (parse_keys(wrong[i][0], wrong[i][1]) != DSDN_E_MALFORMED)
            fail_msg("%s as %s", wrong[i][0], wrong[i][1]);
    for (size_t i = 0; i < 2 * COUNT(limits); i++) {
        (void)snprintf(value, sizeof value, "%0*d", limits[i / 2].max + (int)(i % 2), 0);
        assert_int_equal(parse_keys(limits[i / 2].value, value), i % 2 ? DSDN_E_MALFORMED : DSDN_OK);
    }
}

static void keys_stay_sorted(void **state)
{
    struct s3_keys keys = {.cnt = 0};
    (void)state;
    for (const char *id = "cadb"; *id; id++)
        assert_int_equal(
            s3_keys_add(
                &keys,
                &(struct s3_key){.id = {*id}, .secret = "12345678", .name = {*id, '!'}, .scope.buckets = "*"},
                NULL),
            DSDN_OK);
    assert_int_equal(s3_keys_remove(&keys, "b", NULL), DSDN_OK);
    assert_int_equal(s3_keys_remove(&keys, "b!", NULL), DSDN_E_NOT_FOUND);
    assert_true(keys.cnt == 3 && s3_keys_find(&keys, "a") && s3_keys_find(&keys, "c") &&
                s3_keys_find(&keys, "d"));
    s3_keys_free(&keys);
}

static void session_tokens_have_the_documented_form(void **state)
{
    static const char claims[] = "\1\1\2\1\0\0\0\0\0\0ID\0ana\0one\0home/";
    uint8_t bytes[sizeof claims + 32], mac[32];
    char token[S3_TOKEN_CAP], secret[41];
    struct s3_key key;
    (void)state;
    memcpy(bytes, claims, sizeof claims);
    for (int variant = 2; variant >= 0; variant--) { /* another version, no token key, and right */
        const struct s3_keys keys = {.token_key = {variant != 1}};
        bytes[0] = variant == 2 ? 2 : 1;
        hmac(keys.token_key, 32, "token", 5, mac);
        hmac(mac, 32, bytes, sizeof claims, bytes + sizeof claims);
        sodium_bin2base64(token, sizeof token, bytes, sizeof bytes, sodium_base64_VARIANT_URLSAFE_NO_PADDING);
        assert_int_equal(s3_keys_resolve(&keys, "ID", token, 257, &key, &got.failure),
                         variant ? S3_INVALID_TOKEN : S3_OK);
    }
    hmac(example_keys.token_key, 32, "secret", 6, mac);
    hmac(mac, 32, claims, sizeof claims, mac);
    dsdn_hex_encode(mac, 20, secret);
    assert_string_equal(key.secret, secret);
    assert_string_equal(
        text_of("%s %s %s %d", key.name, key.scope.buckets, key.scope.prefix, key.scope.write),
        "ana one home/ 1");
    assert_int_equal(s3_keys_issue(&(struct s3_keys){.cnt = 0}, &key, token, NULL), DSDN_E_USAGE);
    key.expires = 0;
    assert_int_equal(s3_keys_issue(&example_keys, &key, token, NULL), DSDN_E_USAGE);
    assert_int_equal(s3_keys_resolve(&example_keys, "ID", token, 258, &key, &got.failure), S3_EXPIRED_TOKEN);
    assert_false(*key.secret || *key.scope.buckets);
}

#define SCOPE "/20130524/r/s3/aws4_request"

static void a_credential_has_limits(void **state)
{
    (void)state;
#define WITH(credential) V4 "Credential=" credential ",SignedHeaders=host,Signature=0\n" DATE
    expect(S3_AUTHORIZATION_HEADER_MALFORMED, WITH("id"));
    expect(S3_AUTHORIZATION_HEADER_MALFORMED, WITH("id/201305240/s3/aws4_request"));
    expect(S3_AUTHORIZATION_HEADER_MALFORMED, text_of(WITH("id/20130524/%0500d/s3/aws4_request"), 0));
    expect(S3_INVALID_ACCESS_KEY, text_of(WITH("%0129d" SCOPE), 0));
    expect(S3_INVALID_ACCESS_KEY, text_of(WITH("%0999d" SCOPE), 0));
}

static void a_presigned_url_needs_each_parameter(void **state)
{
    (void)state;
    static const char *const names[] = {"Algorithm", "Credential",    "Date",
                                        "Expires",   "SignedHeaders", "Signature"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        char *text = text_of(QUERY "AWS4-HMAC-SHA256&X-Amz-Date=20130524T000000Z&X-Amz-Expires=1");
        *strstr(text, names[i]) = '_';
        expect(S3_AUTHORIZATION_QUERY_MALFORMED, text);
    }
    expect(S3_AUTHORIZATION_QUERY_MALFORMED,
           "PUT /b/k?X-Amz-Signature=0&x-amz-checksum-crc32=AAAAAA==&x-amz-sdk-checksum-algorithm=CRC32");
    assert_int_equal(got.request->field_cnt, 1);
}

static void a_presigned_url_covers_the_payload_only_if_it_signs_the_hash(void **state)
{
    (void)state;
#define HASH_HEADER "x-amz-content-sha256:" S3_EMPTY_SHA256 "\n"
    static const struct {
        const char *parameter, *names, *sent, *canonical;
    } cases[] = {
        {"", "host", HASH_HEADER, "\nhost\nUNSIGNED-PAYLOAD"},
        {"", "host%3Bx-amz-content-sha256", HASH_HEADER,
         HASH_HEADER "\nhost;x-amz-content-sha256\n" S3_EMPTY_SHA256},
        {"&X-Amz-Content-Sha256=" S3_EMPTY_SHA256, "host", "hos:unsigned\n", "\nhost\n" S3_EMPTY_SHA256}};
    char query[512], hex[65];
    uint8_t key[32];
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        (void)snprintf(
            query, sizeof query,
            "X-Amz-Algorithm=AWS4-HMAC-SHA256%s&X-Amz-Credential=%s%%2F20130524%%2Fr%%2Fs3%%2Faws4_request"
            "&X-Amz-Date=20130524T000000Z&X-Amz-Expires=1&X-Amz-SignedHeaders=%s&a=&a-b=",
            cases[i].parameter, example_key.id, cases[i].names);
        const char *canonical = text_of("GET\n/b/k\n%s\nhost:h\n%s", query, cases[i].canonical);
        dsdn_sha256(canonical, strlen(canonical), key);
        dsdn_hex_encode(key, 32, hex);
        hmac(text_of("AWS4%s", example_key.secret), 44, "20130524", 8, key);
        const char *steps[] = {
            "r", "s3", "aws4_request",
            text_of("AWS4-HMAC-SHA256\n20130524T000000Z\n20130524/r/s3/aws4_request\n%s", hex)};
        for (size_t k = 0; k < COUNT(steps); k++) hmac(key, 32, steps[k], strlen(steps[k]), key);
        dsdn_hex_encode(key, 32, hex);
        expect(S3_OK, text_of("GET /b/k?%s&X-Amz-Signature=%s\nhost:h\n%s", query, hex, cases[i].sent));
        assert_int_equal(s3_authenticate(got.request, &example_keys, NULL, NOW, &got.caller, &got.failure),
                         S3_OK);
    }
}

static void version_2_signs_headers_token_bucket_and_parameters(void **state)
{
    (void)state;
    struct s3_key key = {.name = "ana", .scope.buckets = "*", .expires = NOW + 1};
    char token[S3_TOKEN_CAP], signature[29];
    uint8_t mac[20];
    struct dsdn_text encoded;
    assert_int_equal(s3_keys_issue(&example_keys, &key, token, NULL), 0);
    const char *text = text_of("GET\n1B2M2Y8AsgTpgAmY7PhCfg==\na/b\n1369353601\nx-amz-security-token:%s\n"
                               "/z/k?partNumber=1&versionId=null",
                               token);
    assert_non_null(HMAC(EVP_sha1(), key.secret, 40, (const uint8_t *)text, strlen(text), mac, NULL));
    dsdn_text_init(&encoded, 100, 0);
    s3_url_encode(&encoded, sodium_bin2base64(signature, 29, mac, 20, sodium_base64_VARIANT_ORIGINAL), 28,
                  false);
    expect(S3_OK,
           text_of("GET /k?versionId=null&partNumber=1&AWSAccessKeyId=%s&Expires=1369353601&Signature=%s"
                   "&x-amz-security-token=%s\nhost:Z.s3.test\ncontent-type:a/b\n"
                   "content-md5:1B2M2Y8AsgTpgAmY7PhCfg==",
                   key.id, encoded.bytes, token));
    dsdn_text_free(&encoded);
}

static void heads_and_documents_have_a_largest_size(void **state)
{
    (void)state;
    static struct dsdn_pair fields[1025];
    static char text[S3_XML_MAX + 2];
    struct s3_request *request;
    struct s3_xml *document;
    struct s3_source source;
    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++) fields[i] = (struct dsdn_pair){"a", ""};
    for (int over = 0; over < 2; over++) {
        const struct dsdn_http_head heads[] = {
            {.method = "GET", .target = "/", .fields = fields, .field_cnt = over ? 1025 : 1024},
            {.method = "GET", .target = text}};
        (void)sprintf(text, "/?%0*d", 65536 - 9 + over, 0);
        for (size_t i = 0; i < sizeof heads / sizeof *heads; i++) {
            assert_int_equal(s3_request_parse(&heads[i], NULL, &request, &got.failure),
                             over ? S3_MESSAGE_TOO_LONG : S3_OK);
            free(request);
        }
        size_t len = (size_t)sprintf(text, "%*s", S3_XML_MAX + over, "<a/>");
        assert_int_equal(s3_xml_parse(text, len, "a", &document, &got.failure),
                         over ? S3_MESSAGE_TOO_LONG : S3_OK);
        free(document);
    }
    assert_int_equal(s3_source_parse(text_of("b/k?versionId=%05000d", 0), &source, &got.failure),
                     S3_KEY_TOO_LONG);
    assert_int_equal(s3_source_parse(text_of("b/k?versionId=%02000d", 0), &source, &got.failure),
                     S3_INVALID_ARGUMENT);
}

static void unfinished_xml_is_malformed(void **state)
{
    (void)state;
    static const char *const texts[] = {"<a>&#1 </a>", "<a><![CDATA[</a>", "<a>&#"};
    struct s3_xml *document;
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        assert_int_equal(s3_xml_parse(texts[i], strlen(texts[i]), "a", &document, &got.failure),
                         S3_MALFORMED_XML);
}

static void a_composite_checksum_counts_its_parts(void **state)
{
    (void)state;
    static const char *const wrong[] = {"AAAAAA==-0", "AAAAAA==-1x", "AAAAAA==-65536", "AAAAAA==!"};
    struct s3_checksum a, b = {.algorithm = S3_CRC32C};
    unsigned parts;
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        assert_false(s3_checksum_parse(S3_CRC32, wrong[i], &a, &parts));
    assert_true(s3_checksum_parse(S3_CRC32, "AAAAAA==-65535", &a, &parts) && parts == 65535);
    assert_false(s3_checksum_equal(&a, &b) || s3_checksum_equal(&b, &a));
}

static void a_key_is_checked_before_it_is_added(void **state)
{
    (void)state;
    struct s3_key wrong[] = {example_key, example_key, example_key, example_key, example_key};
    struct s3_keys keys = {.cnt = 0};
    memset(wrong[0].name, 'a', sizeof wrong[0].name);
    *wrong[1].name = '\xff';
    *wrong[2].secret = '\n';
    wrong[3].expires = UINT64_C(1) << 63;
    memset(wrong[4].id, 'a', sizeof wrong[4].id);
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        assert_int_equal(s3_keys_add(&keys, &wrong[i], NULL), DSDN_E_USAGE);
    wrong[3].expires--;
    keys.keys = calloc(S3_KEYS_MAX, sizeof *keys.keys); /* a set that has keys has room for all */
    keys.cnt = S3_KEYS_MAX - 1;
    assert_int_equal(s3_keys_add(&keys, &wrong[3], NULL), DSDN_OK);
    *wrong[3].name = *wrong[3].id = 'x';
    assert_int_equal(s3_keys_add(&keys, &wrong[3], NULL), DSDN_E_TOO_LARGE);
    s3_keys_free(&keys);
    assert_false(s3_scope_allows(&(struct s3_scope){"*", "", false, false}, S3_MAY_MANAGE, "b", NULL));
    assert_false(s3_scope_allows(&example_key.scope, S3_MAY_SEE, NULL, NULL));
}

static void a_signed_chunk_needs_a_whole_signature(void **state)
{
    (void)state;
    struct s3_body body;
    expect(S3_INVALID_REQUEST, PUT "x-amz-content-sha256:STREAMING-AWS4-HMAC-SHA256-PAYLOAD");
    got.caller.chain.present = true;
    for (int digits = 63; digits <= 65; digits++) {
        char *line = text_of("1;chunk-signature=%0*d\r\n", digits, 0);
        size_t len = strlen(line);
        assert_int_equal(s3_body_init(&body, got.request, &got.caller, 0, &got.failure), S3_OK);
        assert_int_equal(s3_body_decode(&body, (uint8_t *)line, &len, &got.failure),
                         digits == 64 ? S3_OK : S3_INCOMPLETE_BODY);
    }
}

static void hosts_encodings_and_trailers_have_no_case(void **state)
{
    (void)state;
    char encoding[32];
    expect(S3_OK, "GET /k\nhost:AZ.S3.Test:9\nx: \ta\t \nX:b");
    assert_string_equal(got.request->bucket, "az");
    assert_string_equal(s3_header(got.request, "x"), "a,b");
    assert_true(s3_content_encoding("AWS-Chunked,\tbr, gzip", encoding) && !strcmp(encoding, "br, gzip"));
    expect(S3_OK, CHUNKED TRAILER DIGITS "X-AMZ-CHECKSUM-CRC32:\ty/Q5Jg==");
    expect(S3_OK, CHUNKED "\nA\r\n0123456789\r\n0\r\n");
}

static void each_checksum_has_its_header(void **state)
{
    (void)state;
    static const char *const sums[] = {
        "crc32c:4waSgw==", "crc64nvme:rosUhgp5mIg=", "sha1:98O8HYCOBHMq32eZZczDTKeuNEE=",
        "sha256:FeKw08M4keuw8e9gnsQZQgwg4yDOlMZfvIwzEkSOsiU="};
    for (size_t i = 0; i < COUNT(sums); i++) {
        expect(S3_OK, text_of(PUT "content-length:9\nx-amz-checksum-%s\n\n123456789", sums[i]));
        expect(S3_BAD_DIGEST, text_of(PUT "content-length:9\nx-amz-checksum-%s\n\n123456780", sums[i]));
    }
}

static void a_body_keeps_its_checksum_and_its_first_failure(void **state)
{
    (void)state;
    struct s3_body body;
    expect(S3_OK, PUT "x-amz-checksum-crc32:AAAAAA==\ncontent-md5:1B2M2Y8AsgTpgAmY7PhCfg==");
    assert_int_equal(s3_body_init(&body, got.request, &got.caller, 0, &got.failure), S3_OK);
    assert_true(!s3_body_use(&body, S3_NO_CHECKSUM, &got.failure) && body.algorithm == S3_CRC32);
    assert_int_equal(s3_body_finish(&body, NULL, &got.failure), S3_BAD_DIGEST);
    assert_int_equal(s3_body_decode(&body, &(uint8_t){0}, &(size_t){1}, &got.failure), S3_BAD_DIGEST);

    expect(S3_OK, CHUNKED TRAILER DIGITS CRC);
    assert_int_equal(s3_body_init(&body, got.request, &got.caller, 0, &got.failure), S3_OK);
    body.trailer_signed = true; /* nothing may follow the signature */
    char *late = text_of("0\r\n" CRC);
    assert_int_equal(s3_body_decode(&body, (uint8_t *)late, &(size_t){strlen(late)}, &got.failure),
                     S3_MALFORMED_TRAILER);
}

static void a_token_carries_the_longest_scope(void **state)
{
    (void)state;
    struct s3_key key = {.scope = {.buckets = "*"}, .expires = NOW + 1}, opened;
    char token[S3_TOKEN_CAP];
    memset(key.name, 'n', sizeof key.name - 1);
    memset(key.scope.prefix, 'p', sizeof key.scope.prefix - 1);
    assert_int_equal(s3_keys_issue(&example_keys, &key, token, NULL), DSDN_OK);
    assert_int_equal(s3_keys_resolve(&example_keys, key.id, token, NOW, &opened, &got.failure), S3_OK);
    assert_true(!strcmp(opened.name, key.name) && !strcmp(opened.scope.prefix, key.scope.prefix));
    for (size_t i = 0; i < sizeof key.scope.buckets; i++) key.scope.buckets[i] = i % 10 == 9 ? ',' : 'b';
    assert_int_equal(s3_keys_issue(&example_keys, &key, token, NULL), DSDN_E_USAGE);
    assert_int_equal(parse_keys("'buckets'", "'bucket'"), DSDN_E_MALFORMED);
    assert_int_equal(parse_keys("'keys'", "'key'"), DSDN_E_MALFORMED);
}

static bool counts_up;

INSTEAD(void, randombytes_buf, (void *const bytes, const size_t len))
{
    __real_randombytes_buf(bytes, len);
    for (size_t i = 0; counts_up && i < len; i++) ((uint8_t *)bytes)[i] = (uint8_t)(48 + i);
}

static void the_id_of_a_key_shares_no_random_byte_with_its_secret(void **state)
{
    (void)state;
    struct s3_key key;
    counts_up = true;
    s3_key_generate(&key);
    counts_up = false;
    assert_string_equal(key.id, "DSDNQRSTUVWXYZ234567");
    assert_string_equal(key.secret, "404142434445464748494a4b4c4d4e4f50515253");
}

static void xml_keeps_spaces_and_replaces_stray_bytes(void **state)
{
    (void)state;
    static const char document[] = "<a><b>x&#32;y&#9;</b></a>";
    struct s3_xml *root;
    struct dsdn_text out;
    assert_int_equal(s3_xml_parse(document, strlen(document), "a", &root, &got.failure), S3_OK);
    assert_string_equal(s3_xml_child_text(root, "b"), "x y\t");
    free(root);
    dsdn_text_init(&out, 100, 0);
    s3_xml_string(&out, "a", "\x7f\x80");
    assert_string_equal(out.bytes, "<a>\x7f\xef\xbf\xbd</a>");
    dsdn_text_free(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(bodies),
        cmocka_unit_test(signatures),
        cmocka_unit_test(the_canonical_request_sorts_by_name_and_joins_blanks),
        cmocka_unit_test(targets),
        cmocka_unit_test(dates),
        cmocka_unit_test(xml),
        cmocka_unit_test(a_file_of_keys_is_refused_for_one_wrong_member),
        cmocka_unit_test(keys_stay_sorted),
        cmocka_unit_test(session_tokens_have_the_documented_form),
        cmocka_unit_test(a_credential_has_limits),
        cmocka_unit_test(a_presigned_url_needs_each_parameter),
        cmocka_unit_test(a_presigned_url_covers_the_payload_only_if_it_signs_the_hash),
        cmocka_unit_test(version_2_signs_headers_token_bucket_and_parameters),
        cmocka_unit_test(heads_and_documents_have_a_largest_size),
        cmocka_unit_test(unfinished_xml_is_malformed),
        cmocka_unit_test(a_composite_checksum_counts_its_parts),
        cmocka_unit_test(a_key_is_checked_before_it_is_added),
        cmocka_unit_test(a_signed_chunk_needs_a_whole_signature),
        cmocka_unit_test(hosts_encodings_and_trailers_have_no_case),
        cmocka_unit_test(each_checksum_has_its_header),
        cmocka_unit_test(a_body_keeps_its_checksum_and_its_first_failure),
        cmocka_unit_test(a_token_carries_the_longest_scope),
        cmocka_unit_test(the_id_of_a_key_shares_no_random_byte_with_its_secret),
        cmocka_unit_test(xml_keeps_spaces_and_replaces_stray_bytes),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    received_free(&got);
    return failed;
}
