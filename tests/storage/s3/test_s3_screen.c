/* Every part of a request is obeyed or refused, and the manual lists what each operation handles. */
#include "tests/support/s3_rig.h"

#include "log/io.h"
#include "products/storage/s3/call.h"

#include <openssl/hmac.h>
#include <sodium.h>

#define COUNT(array)     (sizeof(array) / sizeof *(array))
#define PAST             "Sat, 01 Jan 2000 00:00:00 GMT"
#define FUTURE           "Fri, 01 Jan 2100 00:00:00 GMT"
#define TAG(value)       "<Tag><Key>team</Key><Value>" value "</Value></Tag>"
#define CREATION(fields) "<CreateBucketConfiguration>" fields "</CreateBucketConfiguration>"
#define ENCRYPT          "\nx-amz-server-side-encryption:AES256"
#define ENCRYPTED        "x-amz-server-side-encryption: AES256"
#define HELLO_PART(more)                                                                                     \
    "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>5d41402abc4b2a76b9719d911017c592</"      \
    "ETag>" more "</Part></CompleteMultipartUpload>"
#define HELLO_SHA512                                                                                         \
    "m3HSJL1i83hdltRq0+o9czGb+8KJDKra4t/3JRlnPKcjI8PZm6XBHXx6zG4UuMXaDEZjR1wuXDre9G9zvN7AQw=="

static int setup(void **state)
{
    gw_setup(state);
    RIG_OK(space_create(gw.options.space, &(struct bucket_settings){.name = "public", .copies = 3}, NULL,
                        NULL, &rig.error));
    ASK(200, "", "PUT /test");
    SEND(200, "", "original", "PUT /test/k");
    return 0;
}

/* ---- the table ---- */

static void put_cell(struct dsdn_text *row, const char *list)
{
    size_t len = list ? strlen(list) : 0;
    while (len && list[len - 1] == ' ') len--;
    if (len) dsdn_text_format(row, " `%.*s`", (int)len, list);
    dsdn_text_format(row, " |");
}

static void the_manual_has_the_table(void **state)
{
    struct dsdn_text table;
    uint8_t *page;
    size_t len;
    (void)state;
    dsdn_text_init(&table, 1 << 20, 0);
    dsdn_text_format(&table, "| All | | `%s` | |\n", s3_common_headers);
    for (const struct operation *op = s3_operations; op->name; op++) {
        dsdn_text_format(&table, "| %s |", op->name);
        put_cell(&table, op->params);
        put_cell(&table, op->headers);
        put_cell(&table, op->elements);
        dsdn_text_format(&table, "\n");
    }
    RIG_OK(dsdn_io_read_file(&dsdn_io_system, DSDN_SOURCE_DIR "/docs/reference/s3-requests.md", 1 << 20,
                             &page, &len, &rig.error));
    if (len < table.len || memcmp(page + len - table.len, table.bytes, table.len) != 0) {
        fputs(table.bytes, stdout);
        fail_msg("docs/reference/s3-requests.md must end with the rows above");
    }
    free(page);
    dsdn_text_free(&table);
}

static void every_operation_checks_its_headers(void **state)
{
    static const char *const paths[] = {[ON_SERVICE] = "/", [ON_BUCKET] = "/test", [ON_OBJECT] = "/test/k"};
    static const char *const unknown[] = {"x-amz-future", "x-minio-force-delete", "if-schedule-tag-match",
                                          "x-amz-mfa"};
    (void)state;
    for (const struct operation *op = s3_operations; op->name; op++) {
        char line[128], request[256];
        const char *source = op->copies ? "\nx-amz-copy-source:test/k" : "";
        bool reads = !strcmp(op->method, "GET") || !strcmp(op->method, "HEAD");
        snprintf(line, sizeof line, "%s %s?%s", op->method, paths[op->target],
                 op->subresource ? op->subresource : "");
        ASK(403, "", "%s%s\nx-amz-expected-bucket-owner:4567", line, source);
        ASK(403, "", "%s&X-Amz-Expected-Bucket-Owner=4567%s", line, source);
        for (size_t i = 0; i < COUNT(unknown); i++) {
            snprintf(request, sizeof request, "%s%s\n%s:1", line, source, unknown[i]);
            assert_int_equal(gw_close(gw_open(request, 0)) == 501, !reads);
            assert_true(gw_has(reads ? "x-dsdn-ignored: " : "--tolerate ") && gw_has(unknown[i]));
        }
    }
    ASK(200, "original",
        "GET "
        "/test/k\nx-amz-expected-bucket-owner:0123\nx-amz-request-payer:requester\nx-forwarded-proto:https");
    assert_false(gw_has("x-dsdn-ignored"));
}

/* ---- objects ---- */

static void a_refused_write_changes_nothing(void **state)
{
    static const struct {
        int status;
        const char *request, *body;
    } cases[] = {
        {412, "PUT /test/k\nif-unmodified-since:" PAST, "new"},
        {412, "PUT /test/k\nif-match:*\nif-modified-since:" FUTURE, "new"},
        {400, "PUT /test/k\nif-unmodified-since:yesterday", "new"},
        {501, "PUT /test/k\ncontent-range:bytes 0-2/8", "new"},
        {501, "PUT /test/k\nrange:bytes=0-2", "new"},
        {501, "PUT /test/k\nx-amz-meta-snowball-auto-extract:true", "new"},
        {501, "PUT /test/k\nx-amz-if-match-size:1", "new"},
        {501, "PUT /test/k?x-amz-write-offset-bytes=8", "new"},
        {400, "PUT /test/k\ncontent-encoding:aws-chunked\nx-amz-decoded-content-length:3",
         "3\r\nnew\r\n0\r\n\r\n"},
        {400, "PUT /test/k\nx-amz-checksum-sha512:" HELLO_SHA512, "new"},
        {400, "PUT /test/k\nx-amz-copy-source:test/other", "new"},
        {403, "PUT /test/k\nx-amz-copy-source:test/other\nx-amz-source-expected-bucket-owner:4567", ""},
        {412, "PUT /test/k\nx-amz-copy-source:test/other\nif-unmodified-since:" PAST, ""},
        {412, "PUT /test/k?tagging\nif-match:other", "<Tagging><TagSet>" TAG("a") "</TagSet></Tagging>"},
        {400, "PUT /test/k?tagging", "<Tagging><TagSet>" TAG("a") "<tag/></TagSet></Tagging>"},
        {412, "POST /test/k?uploads\nif-none-match:*", ""},
        {412, "DELETE /test/k\nif-unmodified-since:" PAST, ""},
        {501, "POST /test?delete\nif-match:other", "<Delete><Object><Key>k</Key></Object></Delete>"},
        {400, "POST /test?delete", "<Delete><Object><Key>k</Key><Etag>other</Etag></Object></Delete>"},
        {400, "POST /test?delete", "<Delete><Object><Key>k</Key><Key>other</Key></Object></Delete>"},
        {400, "POST /test?delete", "<Delete><DryRun/><Object><Key>k</Key></Object></Delete>"},
    };
    (void)state;
    SEND(200, "", "other", "PUT /test/other");
    for (size_t i = 0; i < COUNT(cases); i++)
        SEND(cases[i].status, "<Error>", cases[i].body, "%s", cases[i].request);
    ASK(200, "original", "GET /test/k");
    assert_false(gw_has("x-amz-tagging-count"));
    ASK(501, "", "GET /test/k\nx-minio-extract:true");
    gw.as = NULL;
    SEND(400, "no field named file", "--b--", "POST /test\ncontent-type:multipart/form-data; boundary=b");
}

static void what_holds_is_obeyed(void **state)
{
    (void)state;
    SEND(200, "durability: log", "new",
         "PUT /test/k?x-amz-meta-a=1\nif-unmodified-since:" FUTURE "\ncontent-range:bytes 0-2/3" ENCRYPT);
    ASK(200, ENCRYPTED, "HEAD /test/k");
    ASK(200, "x-dsdn-ignored: x-amz-meta-a",
        "PUT /test/copy\nx-amz-copy-source:test/k\nx-amz-website-redirect-location:/to\nx-amz-meta-a:2");
    ASK(200, "x-amz-website-redirect-location: /to", "GET /test/copy");
    assert_true(gw_has("x-amz-meta-a: 1") && !gw_has(ENCRYPTED));
    ASK(200, "x-dsdn-ignored: x-amz-tagging-count",
        "PUT /test/copy\nx-amz-copy-source:test/k\nx-amz-tagging-count:1");
    ASK(200, "x-dsdn-ignored: x-amz-metadata-directive",
        "POST /test/copy?uploads\nx-amz-metadata-directive:COPY");
    ASK(200, "x-dsdn-ignored: cache-control",
        "PUT /test/other\nx-amz-copy-source:test/copy\ncache-control:a");
    ASK(200, "x-dsdn-ignored: range", "GET /test/other\nrange:bytes=0-0,2-3");
    ASK(204, "x-dsdn-ignored: x-amz-meta-a", "DELETE /test/copy\nx-amz-meta-a:1");
    ASK(412, "", "GET /test/k?attributes\nx-amz-object-attributes:ETag\nif-match:other");
    ASK(204, "", "DELETE /test/k\nif-unmodified-since:" FUTURE);
    ASK(404, "", "GET /test/k");
    SEND(200, HELLO_SHA512, "hello", "PUT /test/k\nx-amz-checksum-algorithm:SHA512");
    ASK(200, HELLO_SHA512, "GET /test/k\nx-amz-checksum-mode:ENABLED");
}

static void an_upload_in_parts_keeps_what_its_start_asked_for(void **state)
{
    char id[GW_CAP], initiated[GW_CAP];
    (void)state;
    start_upload("big", "\nx-amz-checksum-algorithm:SHA512\nx-amz-meta-a:1" ENCRYPT, id);
    ASK(412, "", "DELETE /test/big?uploadId=%s\nx-amz-if-match-initiated-time:" PAST, id);
    SEND(400, "x-amz-meta-a", "hello", "PUT /test/big?uploadId=%s&partNumber=1\nx-amz-meta-a:2", id);
    SEND(200, ENCRYPTED, "hello", "PUT /test/big?uploadId=%s&partNumber=1\nx-amz-meta-a:1", id);
    ASK(200, HELLO_SHA512, "GET /test/big?uploadId=%s", id);
    SEND(400, "InvalidPart", HELLO_PART("<ChecksumCRC32>AAAAAA==</ChecksumCRC32>"),
         "POST /test/big?uploadId=%s", id);
    SEND(400, "InvalidPart", HELLO_PART("<Size>6</Size>"), "POST /test/big?uploadId=%s", id);
    SEND(400, "x-amz-tagging", HELLO_PART(""), "POST /test/big?uploadId=%s\nx-amz-tagging:a=b", id);
    SEND(200, ENCRYPTED, HELLO_PART("<Size>5</Size><ChecksumSHA512>" HELLO_SHA512 "</ChecksumSHA512>"),
         "POST /test/big?uploadId=%s", id);
    ASK(200, ENCRYPTED, "GET /test/big\nx-amz-checksum-mode:ENABLED");
    assert_true(
        gw_has("sha512: "
               "BZKhBYT/q/llOfPXgNd2goxn2hq1sWnp6K7YOKrsye021J/xQjxV8BngUMZsYyT1NYi+iIlP703P/bdLmOKyAA==-1"));

    start_upload("big", "", id);
    ASK(200, id, "GET /test?uploads");
    assert_true(gw_between(NULL, "<Initiated>", "<", initiated, sizeof initiated));
    ASK(204, "", "DELETE /test/big?uploadId=%s\nx-amz-if-match-initiated-time:%s", id, initiated);
}

/* With only the headers that a browser or curl sends. */
static int put_presigned(const char *query, const char *headers, const char *string_to_sign)
{
    struct dsdn_text text;
    uint8_t mac[20];
    char signature[29];
    HMAC(EVP_sha1(), GW_OWNER, strlen(GW_OWNER), (const uint8_t *)string_to_sign, strlen(string_to_sign), mac,
         NULL);
    dsdn_text_init(&text, 4096, 0);
    dsdn_text_format(&text,
                     "PUT /test/k?%s&AWSAccessKeyId=" GW_OWNER "&Expires=9999999999&Signature=", query);
    s3_url_encode(
        &text,
        sodium_bin2base64(signature, sizeof signature, mac, sizeof mac, sodium_base64_VARIANT_ORIGINAL), 28,
        false);
    dsdn_text_format(
        &text, " HTTP/1.1\r\nHost: s3.test\r\nConnection: close\r\nContent-Length: 3\r\n%s\r\nnew", headers);
    int fd = gw_connect();
    gw_send(fd, bucket_key_of(text.bytes));
    dsdn_text_free(&text);
    return gw_close(fd);
}

static void a_url_of_version_2_uploads_only_as_signed(void **state)
{
    static const char text[] = "PUT\n\na/b\n9999999999\nx-amz-meta-a:1\nx-amz-meta-b:2\n/test/k",
                      type[] = "Content-Type: a/b\r\n";
    static const char *const altered[] = {"x-amz-meta-a=1", "x-amz-meta-a=1%0Ax-amz-meta-b:2",
                                          "x-amz-meta-a=1&x-amz-meta-b=2&tagging",
                                          "x-amz-meta-a=1&x-amz-meta-b=2&x-amz-copy-source=test/k",
                                          "x-amz-meta-a=1&x-amz-meta-b=2&content-type=c/d"};
    (void)state;
    for (size_t i = 0; i < COUNT(altered); i++) assert_int_equal(put_presigned(altered[i], type, text), 403);
    assert_int_equal(
        put_presigned("x-amz-meta-a=1&x-amz-meta-b=2", "Content-Type: a/b\r\nx-amz-tagging: a=b\r\n", text),
        403);
    assert_int_equal(put_presigned("x-amz-future=1", "", "PUT\n\n\n9999999999\nx-amz-future:1\n/test/k"),
                     501);
    ASK(200, "original", "GET /test/k");
    assert_int_equal(put_presigned("x-amz-meta-b=2&content-type=a%2Fb&x-amz-meta-a=1", type, text), 200);
    ASK(200, "x-amz-meta-b: 2", "GET /test/k");
    expect_body(bucket_key_of("new"));
}

/* ---- buckets ---- */

static void a_public_bucket_takes_nothing_private(void **state)
{
    static const char *const writes[] = {
        "PUT /public",       "PUT /public?acl",        "PUT /public/k",
        "PUT /public/k?acl", "POST /public/k?uploads", "PUT /public/k\nx-amz-copy-source:test/k"};
    char acl[1024];
    (void)state;
    for (size_t i = 0; i < COUNT(writes); i++)
        ASK(400, "--s3-acl public-read", "%s\nx-amz-acl:private", writes[i]);
    ASK(400, "is public", "PUT /public/k?x-amz-acl=bucket-owner-full-control");
    ASK(404, "", "GET /public/k");
    for (size_t i = 0; i < COUNT(writes); i++) ASK(200, "", "%s\nx-amz-acl:public-read", writes[i]);
    ASK(400, "", "PUT /new\nx-amz-acl:public-read-write");
    ASK(404, "", "HEAD /new");

    ASK(200, "AllUsers", "GET /public/k?acl");
    snprintf(acl, sizeof acl, "%s", gw.body);
    SEND(200, "", acl, "PUT /public/k?acl");
    gw_stop();
    side_make_format_1(side_start(0), "test");
    side_stop(&rig.sides[0]);
    gw_start();
    SEND(501, "only ACL is private", acl, "PUT /test/k?acl");
    ASK(200, "", "GET /test/k?acl");
    snprintf(acl, sizeof acl, "%s", gw.body);
    SEND(501, "is public", acl, "PUT /public/k?acl");
    ASK(204, "", "DELETE /public/k\nx-amz-acl:private");
}

static void a_new_bucket_keeps_its_settings(void **state)
{
    static const char creation[] =
        CREATION("<LocationConstraint>north</LocationConstraint><Tags>" TAG("a") "</Tags>");
    (void)state;
    SEND(400, "Bucket", CREATION("<Bucket><Type>Directory</Type></Bucket>"), "PUT /new");
    SEND(400, "InvalidTag", CREATION("<Tags>" TAG("a") TAG("b") "</Tags>"), "PUT /new");
    ASK(400, "", "PUT /new\nx-amz-object-ownership:Nobody");
    ASK(501, "", "PUT /new\nx-amz-bucket-namespace:account-regional");
    ASK(404, "", "HEAD /new");
    for (int i = 0; i < 2; i++)
        SEND(200, "", creation, "PUT /new\nx-amz-object-ownership:BucketOwnerEnforced");
    SEND(409, "other tags", CREATION("<Tags>" TAG("b") "</Tags>"), "PUT /new");
    SEND(200, "ignored: LocationConstraint", CREATION("<LocationConstraint>south</LocationConstraint>"),
         "PUT /new");
    side_flush(&rig.sides[0]);
    gw_stop();
    gw_start();
    ASK(200, "<Name>new<", "GET /?bucket-region=north&max-buckets=1");
    assert_false(gw_has("ContinuationToken"));
    ASK(200, "<Name>test<", "GET /?bucket-region=us-east-1");
    assert_false(gw_has("<Name>new<"));
    ASK(200, TAG("a"), "GET /new?tagging");
    ASK(200, ">BucketOwnerEnforced<", "GET /new?ownershipControls");
}

static void the_operator_can_tolerate_names(void **state)
{
    (void)state;
    gw_stop();
    gw.options.tolerated = "X-Amz-Acl,x-minio-*,Note";
    gw_start();
    ASK(200, "x-dsdn-ignored: x-amz-acl", "PUT /public/k\nx-amz-acl:private");
    ASK(200, "x-dsdn-ignored: x-minio-a", "PUT /test/k\nx-minio-a:1");
    SEND(200, "x-dsdn-ignored: Note", CREATION("<Note><Any/></Note>"), "PUT /new");
    ASK(501, "", "PUT /test/k\nx-minio-a:1\nx-rgw-a:1");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, gw_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_manual_has_the_table),
        TEST(every_operation_checks_its_headers),
        TEST(a_refused_write_changes_nothing),
        TEST(what_holds_is_obeyed),
        TEST(an_upload_in_parts_keeps_what_its_start_asked_for),
        TEST(a_url_of_version_2_uploads_only_as_signed),
        TEST(a_public_bucket_takes_nothing_private),
        TEST(a_new_bucket_keeps_its_settings),
        TEST(the_operator_can_tolerate_names),
    };
    return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
