/* The conditions, limits and refusals of the S3 operations, each on both sides of its boundary. */
#include "tests/support/s3_rig.h"

#include "products/storage/buckets/history.h"

#define ETAG_HELLO "\"5d41402abc4b2a76b9719d911017c592\""
#define MD5_EMPTY  "d41d8cd98f00b204e9800998ecf8427e"
#define LONG_AGO   "Sun, 06 Nov 1994 08:49:37 GMT"
#define COUNT(a)   (sizeof(a) / sizeof *(a))

static char document[32768];

__attribute__((format(printf, 1, 2))) static void append(const char *format, ...)
{
    size_t len = strlen(document);
    va_list args;
    va_start(args, format);
    assert_true((size_t)vsnprintf(document + len, sizeof document - len, format, args) < sizeof document - len);
    va_end(args);
}

/* Valid until the next call. */
static const char *repeated(const char *piece, size_t times)
{
    static char text[9000];
    size_t len = strlen(piece);
    for (size_t i = 0; i < times; i++) memcpy(text + i * len, piece, len);
    text[times * len] = 0;
    return text;
}

/* Stores "hello" as test/k. */
static void put_hello(char modified[GW_CAP])
{
    SEND(200, ETAG_HELLO, "hello", "PUT /test/k");
    ASK(200, "", "HEAD /test/k");
    assert_true(gw_between(NULL, "Last-Modified: ", "\r", modified, GW_CAP));
}

/* ---- access ---- */

static void expect_access(const char *key, bool allowed, const char *const *requests, size_t cnt)
{
    gw.as = key;
    for (size_t i = 0; i < cnt; i++)
        if ((gw_close(gw_open(requests[i], 0)) != 403) != allowed) fail_msg("%s as %s: %.500s", requests[i], key, gw.got.bytes);
}

static void every_operation_needs_its_permission(void **state)
{
    static const char *const sees[] = {"HEAD /test", "GET /test?location", "GET /test?versioning", "GET /test?acl", "GET /test?tagging", "GET /test?cors"};
    static const char *const reads[] = {"GET /test/a/k",      "HEAD /test/a/k",      "GET /test/a/k?acl",           "GET /test/a/k?tagging",      "GET /test/a/k?attributes",
                                        "GET /test?prefix=a/", "GET /test?list-type=2&prefix=a/", "GET /test?versions&prefix=a/", "GET /test?uploads&prefix=a/"};
    static const char *const writes[] = {"PUT /test/a/k", "PUT /test/a/k?acl", "PUT /test/a/k?tagging", "DELETE /test/a/k?tagging", "DELETE /test/a/k",
                                         "PUT /test/a/k\nx-amz-copy-source:test/a/j", "POST /test/a/k?uploads", "GET /test/a/k?uploadId=1",
                                         "PUT /test/a/k?uploadId=1&partNumber=1", "PUT /test/a/k?uploadId=1&partNumber=1\nx-amz-copy-source:test/a/j",
                                         "POST /test/a/k?uploadId=1", "DELETE /test/a/k?uploadId=1"};
    static const char *const manages[] = {"PUT /test?acl", "PUT /test?tagging", "PUT /test?cors", "DELETE /test?tagging", "DELETE /test?cors", "DELETE /test"};
    static const struct {
        const char *id;
        struct s3_scope scope;
        int rights; /* of seeing, reading, writing and managing, in this order */
    } keys[] = {{"ELSEWHERE00000000000", {"tes,tests", "", true, false}, 0}, {"NEIGHBOUR00000000000", {"test", "b/", true, false}, 1},
                {"READER00000000000000", {"test", "", false, false}, 2},     {"WRITER00000000000000", {"test", "a/", true, false}, 3},
                {"MANAGER0000000000000", {"other,test", "", true, false}, 4}};
    (void)state;
    for (size_t i = 0; i < COUNT(keys); i++) {
        gw_add_key(keys[i].id, keys[i].scope);
        expect_access(keys[i].id, keys[i].rights >= 1, sees, COUNT(sees));
        expect_access(keys[i].id, keys[i].rights >= 2, reads, COUNT(reads));
        expect_access(keys[i].id, keys[i].rights >= 3, writes, COUNT(writes));
        expect_access(keys[i].id, keys[i].rights >= 4, manages, COUNT(manages));
    }
}

/* ---- CORS ---- */

#define CORS(rules)       "<CORSConfiguration>" rules "</CORSConfiguration>"
#define RULE(origin, more) "<CORSRule><AllowedOrigin>" origin "</AllowedOrigin><AllowedMethod>GET</AllowedMethod>" more "</CORSRule>"
#define PREFLIGHT         "OPTIONS /test/k\naccess-control-request-method:%s\norigin:%s"

static void an_origin_must_match_as_a_whole(void **state)
{
    static const char *const allowed[] = {"https://app.test", "https://APP.test", "https://a.b.test", "https://a.x.b.test"};
    static const char *const refused[] = {"https://app.test.example", "https://app.test:8443", "https://app.tes", "http://app.test",
                                          "https://a.b.test.example", "https://ab.test",       "https://a.test",  "null"};
    (void)state;
    SEND(200, "", CORS(RULE("https://app.test", "<AllowedHeader>range</AllowedHeader>") RULE("https://a*.b.test", "") RULE("https://a.*.test", "")),
         "PUT /test?cors");
    for (size_t i = 0; i < COUNT(allowed); i++) ASK(200, "Access-Control-Allow-Credentials: true", PREFLIGHT, "GET", allowed[i]);
    for (size_t i = 0; i < COUNT(refused); i++) {
        ASK(403, "AccessForbidden", PREFLIGHT, "GET", refused[i]);
        ASK(404, "NoSuchKey", "GET /test/k\norigin:%s", refused[i]);
        assert_false(gw_has("Access-Control-"));
    }
    ASK(403, "AccessForbidden", PREFLIGHT, "PUT", *allowed);
    ASK(200, "Access-Control-Allow-Headers: Range", PREFLIGHT "\naccess-control-request-headers:Range", "GET", *allowed);
    ASK(403, "AccessForbidden", PREFLIGHT "\naccess-control-request-headers:ranges", "GET", *allowed);
    ASK(400, "BadRequest", "OPTIONS /test/k\norigin:%s", *allowed);
}

static void a_rule_for_everyone_allows_no_credentials(void **state)
{
    (void)state;
    SEND(200, "", CORS(RULE("*", "<MaxAgeSeconds>60</MaxAgeSeconds>")), "PUT /test?cors");
    ASK(200, "Access-Control-Allow-Origin: *\r", PREFLIGHT, "GET", "https://app.test");
    assert_true(!gw_has("Credentials") && gw_has("Access-Control-Max-Age: 60\r") && gw_has("Vary: Origin"));
    gw.as = NULL;
    ASK(403, "AccessDenied", "GET /test/k\norigin:https://app.test");
    gw.as = GW_OWNER;
    ASK(204, "", "DELETE /test?cors");
    ASK(404, "NoSuchCORSConfiguration", "GET /test?cors");
    ASK(403, "AccessForbidden", PREFLIGHT, "GET", "https://app.test");
}

static void invalid_rules_leave_the_old_ones(void **state)
{
    static const char *const invalid[] = {CORS(""),
                                          CORS(RULE("https://*.*.test", "")),
                                          CORS(RULE("*", "<AllowedMethod>PATCH</AllowedMethod>")),
                                          CORS(RULE("*", "<MaxAgeSeconds>soon</MaxAgeSeconds>")),
                                          CORS(RULE("*", "<Other>1</Other>")),
                                          CORS("<CORSRule><AllowedOrigin>*</AllowedOrigin></CORSRule>"),
                                          CORS("<CORSRule><AllowedMethod>GET</AllowedMethod></CORSRule>")};
    (void)state;
    for (int cnt = 100; cnt <= 101; cnt++) {
        *document = 0;
        append("<CORSConfiguration>");
        for (int i = 1; i <= cnt; i++) append(RULE("https://%d.test", ""), i);
        append("</CORSConfiguration>");
        SEND(cnt == 100 ? 200 : 400, "", document, "PUT /test?cors");
    }
    for (size_t i = 0; i < COUNT(invalid); i++) SEND(400, "", invalid[i], "PUT /test?cors");
    ASK(200, "", PREFLIGHT, "GET", "https://100.test");
    ASK(403, "", PREFLIGHT, "GET", "https://101.test");
}

/* ---- tags and headers ---- */

static void put_tag(int status, const char *key, const char *value)
{
    *document = 0;
    append("<Tagging><TagSet><Tag><Key>%s</Key><Value>%s</Value></Tag></TagSet></Tagging>", key, value);
    SEND(status, status == 200 ? "" : "InvalidTag", document, "PUT /test/k?tagging");
}

static void put_tags(int status, const char *target, int cnt)
{
    *document = 0;
    append("<Tagging><TagSet>");
    for (int i = 0; i < cnt; i++) append("<Tag><Key>k%d</Key><Value>a=b</Value></Tag>", i);
    append("</TagSet></Tagging>");
    SEND(status, status == 400 ? "InvalidTag" : "", document, "PUT %s?tagging", target);
}

static void tags_are_limited_in_characters_and_number(void **state)
{
    (void)state;
    SEND(200, "", "hello", "PUT /test/k\nx-amz-meta-a:b");
    put_tag(200, repeated("\xc3\xa9", 128), "");
    put_tag(400, repeated("e", 129), "");
    put_tag(200, "k", repeated("\xe2\x82\xac", 256));
    put_tag(400, "k", repeated("e", 257));
    put_tag(400, "", "v");
    put_tags(200, "/test/k", 10);
    put_tags(400, "/test/k", 11);
    SEND(400, "InvalidTag", "other", "PUT /test/k\nx-amz-tagging:a=1&b=2&a=3");
    ASK(200, "x-amz-tagging-count: 10\r", "GET /test/k");
    ASK(204, "", "DELETE /test/k?tagging");
    ASK(200, "\r\n\r\nhello", "GET /test/k");
    assert_true(gw_has("x-amz-meta-a: b") && gw_has(ETAG_HELLO) && !gw_has("tagging-count"));

    put_tags(204, "/test", 50);
    put_tags(400, "/test", 51);
    ASK(200, "<Key>k49</Key><Value>a=b<", "GET /test?tagging");
    ASK(204, "", "DELETE /test?tagging");
    ASK(404, "NoSuchTagSet", "GET /test?tagging");
}

static void not_modified_has_only_the_headers_for_caches(void **state)
{
    (void)state;
    SEND(200, "", "hello", "PUT /test/k\ncache-control:max-age=7\nexpires:" LONG_AGO "\ncontent-language:id\nx-amz-meta-a:b");
    ASK(304, "Cache-Control: max-age=7\r", "GET /test/k\nif-none-match:" ETAG_HELLO);
    assert_true(gw_has("Expires: " LONG_AGO) && !gw_has("Content-Language") && !gw_has("x-amz-meta-a"));
    ASK(200, "Cache-Control: no-store\r", "GET /test/k?response-cache-control=no-store");
    assert_true(gw_has("Content-Language: id\r") && gw_has("Content-Type: binary/octet-stream\r"));
}

static void metadata_has_a_limit(void **state)
{
    const size_t room = 8192 - strlen("x-amz-meta-a");
    (void)state;
    SEND(200, "", "hello", "PUT /test/k\nx-amz-meta-a:%s", repeated("v", room));
    SEND(400, "MetadataTooLarge", "other", "PUT /test/k\nx-amz-meta-a:%s", repeated("v", room + 1));
    ASK(200, repeated("v", room), "GET /test/k");
    expect_body(bucket_key_of("hello"));
}

/* ---- conditions ---- */

static void an_etag_takes_precedence_over_a_date(void **state)
{
    char modified[GW_CAP];
    (void)state;
    put_hello(modified);
    ASK(304, "", "GET /test/k\nif-modified-since:%s", modified);
    ASK(200, "", "GET /test/k\nif-modified-since:" LONG_AGO);
    ASK(200, "", "GET /test/k\nif-modified-since:%s\nif-none-match:\"other\"", modified);
    ASK(200, "", "GET /test/k\nif-unmodified-since:%s", modified);
    ASK(412, "", "GET /test/k\nif-unmodified-since:" LONG_AGO);
    ASK(200, "", "GET /test/k\nif-unmodified-since:" LONG_AGO "\nif-match:" ETAG_HELLO);
    ASK(412, "", "GET /test/k\nif-match:\"5d41402a\"");
    ASK(206, "", "GET /test/k\nrange:bytes=1-2\nif-range:%s", modified);
    ASK(200, "", "GET /test/k\nrange:bytes=1-2\nif-range:" LONG_AGO);
}

static void a_failed_condition_writes_nothing(void **state)
{
    static const char *const failing[] = {"if-match:\"other\"", "if-none-match:" ETAG_HELLO, "if-unmodified-since:" LONG_AGO};
    char modified[GW_CAP];
    (void)state;
    put_hello(modified);
    SEND(404, "NoSuchKey", "other", "PUT /test/new\nif-match:*");
    for (size_t i = 0; i < COUNT(failing); i++) ASK(412, "", "PUT /test/new\nx-amz-copy-source:test/k\nx-amz-copy-source-%s", failing[i]);
    ASK(404, "NoSuchVersion", "PUT /test/new\nx-amz-copy-source:test/k?versionId=3");
    ASK(400, "InvalidArgument", "PUT /test/new\nx-amz-copy-source:test/k\nx-amz-metadata-directive:MERGE");
    ASK(404, "NoSuchKey", "GET /test/new");

    SEND(200, "", "other", "PUT /test/source");
    ASK(412, "", "PUT /test/k\nx-amz-copy-source:test/source\nif-none-match:*");
    SEND(412, "", "other", "PUT /test/k\nif-match:W/" ETAG_HELLO);
    ASK(200, "\r\n\r\nhello", "GET /test/k");
}

static void a_deletion_needs_all_of_its_conditions(void **state)
{
    static const char *const failing[] = {"<ETag>other</ETag>", "<Size>4</Size>", "<Size>five</Size>", "<ETag>*</ETag><Size>6</Size>",
                                          "<LastModifiedTime>1994-11-06T08:49:37.000Z</LastModifiedTime>", "<VersionId>3</VersionId>"};
    char modified[GW_CAP];
    (void)state;
    put_hello(modified);
    ASK(412, "", "DELETE /test/k\nif-match:\"other\"");
    ASK(412, "", "DELETE /test/k\nx-amz-if-match-size:6");
    ASK(412, "", "DELETE /test/k\nx-amz-if-match-last-modified-time:" LONG_AGO);
    ASK(501, "", "DELETE /test/k\nif-none-match:*");
    for (size_t i = 0; i < COUNT(failing); i++) {
        *document = 0;
        append("<Delete><Quiet>true</Quiet><Object><Key>k</Key>%s</Object><Object><Key>other</Key></Object></Delete>", failing[i]);
        SEND(200, "<Error><Key>k</Key>", document, "POST /test?delete");
        assert_false(gw_has("<Deleted>"));
    }
    SEND(400, "MalformedXML", "<Delete><Object><Key>k</Key></Object><Object></Object></Delete>", "POST /test?delete");
    ASK(200, "\r\n\r\nhello", "GET /test/k");
    ASK(204, "", "DELETE /test/k\nif-match:" ETAG_HELLO "\nx-amz-if-match-size:5\nx-amz-if-match-last-modified-time:%s", modified);
    ASK(404, "NoSuchKey", "GET /test/k");
}

/* ---- multipart uploads and buckets ---- */

#define PARTS(parts)       "<CompleteMultipartUpload>" parts "</CompleteMultipartUpload>"
#define PART(number, etag) "<Part><PartNumber>" #number "</PartNumber><ETag>" etag "</ETag></Part>"

static void only_the_listed_bytes_complete_an_upload(void **state)
{
    static const char right[] = PARTS(PART(10000, ETAG_HELLO));
    static const struct {
        const char *code, *list;
    } wrong[] = {{">MalformedXML<", PARTS("")},
                 {">InvalidPart<", PARTS(PART(9999, ETAG_HELLO))},
                 {">InvalidPart<", PARTS(PART(10000, "other"))},
                 {">InvalidPart<", PARTS(PART(10000, "*"))},
                 {">InvalidPartOrder<", PARTS(PART(10000, ETAG_HELLO) PART(10000, ETAG_HELLO))}};
    char id[GW_CAP];
    (void)state;
    start_upload("k", "", id);
    SEND(400, "InvalidArgument", "hello", "PUT /test/k?uploadId=%s&partNumber=0", id);
    SEND(400, "InvalidArgument", "hello", "PUT /test/k?uploadId=%s&partNumber=10001", id);
    SEND(200, "", "hello", "PUT /test/k?uploadId=%s&partNumber=10000", id);
    for (size_t i = 0; i < COUNT(wrong); i++) SEND(400, wrong[i].code, wrong[i].list, "POST /test/k?uploadId=%s", id);
    SEND(400, "InvalidRequest", right, "POST /test/k?uploadId=%s\nx-amz-mp-object-size:4", id);
    ASK(404, "NoSuchKey", "GET /test/k");
    SEND(200, "-1", right, "POST /test/k?uploadId=%s\nx-amz-mp-object-size:5", id);
    ASK(206, "\r\n\r\nhello", "GET /test/k?partNumber=1");
    ASK(400, "InvalidPart", "GET /test/k?partNumber=2");
    SEND(200, "", "newer", "PUT /test/k");
    SEND(404, "NoSuchUpload", right, "POST /test/k?uploadId=%s", id);
}

static void an_empty_part_completes_an_upload(void **state)
{
    char id[GW_CAP];
    (void)state;
    ASK(200, "", "PUT /other");
    ASK(200, "", "PUT /other/empty");
    ASK(200, "", "PUT /test/empty");
    static const char *const sources[] = {"", "\nx-amz-copy-source:test/empty", "\nx-amz-copy-source:other/empty"};
    for (size_t i = 0; i < COUNT(sources); i++) {
        start_upload("k", "", id);
        ASK(200, MD5_EMPTY, "PUT /test/k?uploadId=%s&partNumber=1%s", id, sources[i]);
        ASK(200, "<Size>0<", "GET /test/k?uploadId=%s", id);
        SEND(200, "59adb24ef3cdbe0297f05b395827453f-1", PARTS(PART(1, MD5_EMPTY)), "POST /test/k?uploadId=%s", id);
        side_flush(&rig.sides[0]);
        ASK(200, "Content-Length: 0\r", "GET /test/k");
    }
}

static void a_checksum_type_must_suit_its_algorithm(void **state)
{
    static const struct {
        const char *algorithm, *usual;
        int composite, full; /* the status with each type */
    } cases[] = {{"CRC32", "COMPOSITE", 200, 200}, {"CRC32C", "COMPOSITE", 200, 200}, {"CRC64NVME", "FULL_OBJECT", 400, 200},
                 {"SHA1", "COMPOSITE", 200, 400},  {"SHA256", "COMPOSITE", 200, 400}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        ASK(200, cases[i].usual, "POST /test/k?uploads\nx-amz-checksum-algorithm:%s", cases[i].algorithm);
        ASK(cases[i].composite, "", "POST /test/k?uploads\nx-amz-checksum-algorithm:%s\nx-amz-checksum-type:COMPOSITE", cases[i].algorithm);
        ASK(cases[i].full, "", "POST /test/k?uploads\nx-amz-checksum-algorithm:%s\nx-amz-checksum-type:FULL_OBJECT", cases[i].algorithm);
    }
    ASK(400, "InvalidRequest", "POST /test/k?uploads\nx-amz-checksum-algorithm:CRC32\nx-amz-checksum-type:OTHER");
    ASK(400, "InvalidRequest", "POST /test/k?uploads\nx-amz-checksum-algorithm:MD4");
    ASK(400, "InvalidRequest", "POST /test/k?uploads\nx-amz-checksum-type:COMPOSITE");
}

#define ETAG_DIGITS  "25f9e794323b453885f5181f1b624d0b" /* of "123456789" */
#define CRC32_DIGITS "y/Q5Jg=="

static void an_upload_keeps_to_its_checksum(void **state)
{
    static const char right[] = PARTS(PART(7, ETAG_DIGITS));
    char id[GW_CAP];
    (void)state;
    start_upload("k", "\nx-amz-checksum-algorithm:CRC32\nx-amz-checksum-type:FULL_OBJECT", id);
    SEND(400, "InvalidRequest", "123456789", "PUT /test/k?uploadId=%s&partNumber=7\nx-amz-checksum-crc32c:4waSgw==", id);
    SEND(200, "", "123456789", "PUT /test/source");
    ASK(200, CRC32_DIGITS, "PUT /test/k?uploadId=%s&partNumber=7\nx-amz-copy-source:test/source", id);
    SEND(400, "InvalidPart", PARTS("<Part><PartNumber>7</PartNumber><ETag>" ETAG_DIGITS "</ETag><ChecksumCRC32>AAAAAA==</ChecksumCRC32></Part>"),
         "POST /test/k?uploadId=%s", id);
    SEND(400, "InvalidRequest", right, "POST /test/k?uploadId=%s\nx-amz-checksum-crc32c:4waSgw==", id);
    SEND(400, "BadDigest", right, "POST /test/k?uploadId=%s\nx-amz-checksum-type:COMPOSITE", id);
    SEND(200, ">" CRC32_DIGITS "<", right, "POST /test/k?uploadId=%s\nx-amz-checksum-crc32:" CRC32_DIGITS, id);
    ASK(200, "x-amz-checksum-type: FULL_OBJECT", "HEAD /test/k\nx-amz-checksum-mode:ENABLED");

    ASK(200, "<PartNumber>1</PartNumber><Size>9</Size><ChecksumCRC32>" CRC32_DIGITS, "GET /test/k?attributes\nx-amz-object-attributes:ObjectParts");
    assert_true(gw_has("<IsTruncated>false") && !gw_has("<ObjectSize>") && !gw_has("<ETag>"));
    ASK(200, "<ObjectSize>9<", "GET /test/k?attributes\nx-amz-object-attributes:ObjectParts,ObjectSize\nx-amz-part-number-marker:1");
    assert_false(gw_has("<Part>"));
    ASK(400, "InvalidRequest", "GET /test/k?attributes");
    ASK(400, "InvalidRequest", "GET /test/k?partNumber=1\nrange:bytes=0-1");
}

static void a_copy_chooses_tags_and_metadata_separately(void **state)
{
    (void)state;
    SEND(200, "", "hello", "PUT /test/k\nx-amz-meta-a:old\nx-amz-tagging:old=1");
    ASK(200, "", "PUT /test/copy\nx-amz-copy-source:test/k\nx-amz-meta-a:new\nx-amz-tagging:new=1");
    ASK(200, "<Key>old<", "GET /test/copy?tagging");
    ASK(200, "", "PUT /test/copy\nx-amz-copy-source:test/k\nx-amz-meta-a:new\nx-amz-tagging:new=1\nx-amz-tagging-directive:REPLACE");
    ASK(200, "<TagSet><Tag><Key>new</Key><Value>1</Value></Tag></TagSet>", "GET /test/copy?tagging");
    ASK(200, "x-amz-meta-a: old", "HEAD /test/copy");
    ASK(200, "", "PUT /test/copy\nx-amz-copy-source:test/copy\nx-amz-tagging-directive:REPLACE");
    ASK(200, "<TagSet></TagSet>", "GET /test/copy?tagging");
    ASK(400, "InvalidArgument", "PUT /test/copy\nx-amz-copy-source:test/k\nx-amz-copy-source-range:bytes=0-1");
}

static void a_location_is_set_only_by_the_creation(void **state)
{
    static const char format[] = "<CreateBucketConfiguration><LocationConstraint>%s</LocationConstraint></CreateBucketConfiguration>";
    (void)state;
    for (size_t len = 65; len >= 63; len--) {
        (void)snprintf(document, sizeof document, format, repeated("x", len));
        SEND(len > 64 ? 400 : 200, "", document, "PUT /other");
    }
    ASK(200, repeated("x", 64), "GET /other?location");
    ASK(200, "\"></LocationConstraint>", "GET /test?location");
}

static void a_range_has_no_checksum(void **state)
{
    (void)state;
    SEND(200, "", "123456789", "PUT /test/k\nx-amz-checksum-crc32:y/Q5Jg==");
    ASK(200, "x-amz-checksum-crc32: y/Q5Jg==", "GET /test/k\nx-amz-checksum-mode:ENABLED");
    ASK(206, "", "GET /test/k\nx-amz-checksum-mode:ENABLED\nrange:bytes=0-7");
    assert_false(gw_has("x-amz-checksum"));
}

#define ACL(grants)           "<AccessControlPolicy><AccessControlList>" grants "</AccessControlList></AccessControlPolicy>"
#define GRANT(id, permission) "<Grant><Grantee><ID>" id "</ID></Grantee><Permission>" permission "</Permission></Grant>"

static void an_acl_that_would_not_be_enforced_is_refused(void **state)
{
    static const char *const refused[] = {ACL(""), ACL(GRANT("4567", "FULL_CONTROL")), ACL(GRANT("0123", "READ")),
                                          ACL(GRANT("0123", "FULL_CONTROL") GRANT("4567", "READ"))};
    (void)state;
    SEND(200, "", ACL(GRANT("0123", "FULL_CONTROL")), "PUT /test?acl");
    for (size_t i = 0; i < COUNT(refused); i++) SEND(400, "AccessControlListNotSupported", refused[i], "PUT /test?acl");
}

static void buckets_are_listed_in_pages(void **state)
{
    (void)state;
    ASK(200, "", "PUT /one");
    ASK(200, "", "PUT /other");
    ASK(200, "<ContinuationToken>other<", "GET /?max-buckets=2");
    assert_false(gw_has("<Name>test<"));
    ASK(200, "<Name>test<", "GET /?max-buckets=1&continuation-token=other");
    assert_false(gw_has("<Name>o") || gw_has("<ContinuationToken>"));
    ASK(200, "<Name>other<", "GET /?prefix=ot");
    assert_false(gw_has("<Name>one<") || gw_has("<Name>test<"));
    ASK(400, "InvalidArgument", "GET /?max-buckets=0");
}

static void parameters_and_headers_are_checked(void **state)
{
    static const struct {
        int status;
        const char *text, *request;
    } cases[] = {
        {200, "<MaxKeys>1000<", "GET /test?max-keys=1001"},
        {200, "<IsTruncated>false</IsTruncated><KeyCount>0<", "GET /test?list-type=2&max-keys=0"},
        {400, "InvalidArgument", "GET /test?max-keys=-1"},
        {400, "InvalidArgument", "GET /test?max-keys=1x"},
        {400, "InvalidArgument", "GET /test?list-type=1"},
        {400, "InvalidArgument", "GET /test?encoding-type=hex"},
        {400, "InvalidArgument", "GET /test?list-type=2&continuation-token=616"},
        {200, "<KeyCount>1<", "GET /test?list-type=2&continuation-token=61&start-after=z"},
        {200, "<Size>5</Size><StorageClass>", "GET /test?list-type=2&fetch-owner=false"},
        {200, "<Size>5</Size><Owner><ID>0123<", "GET /test?list-type=2&fetch-owner=true"},
        {200, "<Size>5</Size><Owner>", "GET /test"},
        {200, "<Prefix>a b<", "GET /test?encoding-type=url&prefix=a%20b"},
        {200, "<Prefix>a%20b<", "GET /test?list-type=2&encoding-type=url&prefix=a%20b"},
        {200, "<VersionId>null</VersionId><IsLatest>true<", "GET /test?versions"},
        {200, "<Name>test<", "GET /?max-buckets=10000"},
        {400, "InvalidArgument", "GET /?max-buckets=10001"},
        {400, "InvalidBucketName", "PUT /ab"},
        {405, "MethodNotAllowed", "DELETE /"},
        {200, "hello", "GET /test/k?versionId=null"},
        {206, "bytes 0-4/5", "GET /test/k?partNumber=1"},
        {400, "InvalidArgument", "GET /test/k?partNumber=0"},
        {400, "InvalidPart", "GET /test/k?partNumber=2"},
        {416, "Content-Range: bytes */5", "GET /test/k\nrange:bytes=5-"},
        {501, "NotImplemented", "DELETE /test/k?version=1"},
        {404, "NoSuchKey", "GET /test/none?acl"},
        {404, "NoSuchKey", "PUT /test/none?acl\nx-amz-acl:private"},
        {404, "NoSuchKey", "DELETE /test/none?tagging"},
        {404, "NoSuchKey", "PUT /test/new\nx-amz-copy-source:test/none"},
        {404, "NoSuchBucket", "PUT /test/new\nx-amz-copy-source:none/k"},
        {204, "", "DELETE /test/none\nif-match:*"},
        {400, "MalformedXML", "PUT /test/k?acl"},
        {200, "", "PUT /test/k?acl\nx-amz-acl:bucket-owner-full-control"},
        {400, "AccessControlListNotSupported", "PUT /test/new\nx-amz-acl:read"},
        {400, "AccessControlListNotSupported", "PUT /test/new\nx-amz-grant-read:id=1"},
        {400, "InvalidStorageClass", "PUT /test/new\nx-amz-storage-class:GLACIER"},
        {200, "", "PUT /test/k?x-id=CopyObject\nx-amz-copy-source:test/k\nx-amz-storage-class:STANDARD"},
        {200, "encryption: AES256", "PUT /test/new\nx-amz-server-side-encryption:AES256"},
        {400, "InvalidRequest", "PUT /public/new\nx-amz-server-side-encryption:AES256"},
        {200, "Location: /locked", "PUT /locked\nx-amz-bucket-object-lock-enabled:true"},
        {200, "Location: /other", "PUT /other\nx-amz-bucket-object-lock-enabled:False"},
    };
    (void)state;
    RIG_OK(space_create(gw.options.space, &(struct bucket_settings){.name = "public", .copies = 3}, NULL,
                        NULL, &rig.error));
    SEND(200, "", "hello", "PUT /test/k");
    for (size_t i = 0; i < COUNT(cases); i++) ASK(cases[i].status, cases[i].text, "%s", cases[i].request);
}

static void one_request_deletes_at_most_a_thousand_keys(void **state)
{
    (void)state;
    SEND(200, "", "hello", "PUT /test/999");
    SEND(400, "MalformedXML", "<Delete></Delete>", "POST /test?delete");
    for (int cnt = 1001; cnt >= 1000; cnt--) {
        *document = 0;
        append("<Delete>");
        for (int i = 0; i < cnt; i++) append("<Object><Key>%d</Key></Object>", i);
        append("</Delete>");
        SEND(cnt > 1000 ? 400 : 200, "", document, "POST /test?delete");
        ASK(cnt > 1000 ? 200 : 404, "", "GET /test/999");
    }
}

static void a_snapshot_keeps_a_bucket_and_an_open_upload_does_not(void **state)
{
    char id[GW_CAP];
    (void)state;
    start_upload("k", "", id);
    side_flush(&rig.sides[0]);
    RIG_OK(bucket_snapshot_create(rig.sides[0].bucket, "kept", NULL, &rig.error));
    ASK(409, "has snapshots", "DELETE /test");
    RIG_OK(bucket_snapshot_delete(rig.sides[0].bucket, "kept", NULL, &rig.error));
    ASK(204, "", "DELETE /test");
}

/* The head moves without the last copy once that is overdue, but the level `log` promises all of them. */
static void a_repeated_completion_waits_for_the_last_copy(void **state)
{
    char id[GW_CAP], list[512] = "", request[256];
    struct bucket_entry *entry;
    (void)state;
    start_upload("k", "", id);
    SEND(200, "", "hello", "PUT /test/k?uploadId=%s&partNumber=1", id);
    list_part(list, 1);
    side_flush(&rig.sides[0]);
    rig.net->live_max = 2;
    SEND(200, "durability: nodes", list, "POST /test/k?uploadId=%s", id);
    rig.net->turn_ms = 60000;
    rig_turns(8);
    RIG_OK(bucket_get(rig.sides[0].bucket, bucket_key_of("k"), &entry, &rig.error));
    assert_true(entry->version.generation);
    free(entry);
    SEND(200, "durability: nodes", list, "POST /test/k?uploadId=%s", id);

    gw.turns = false;
    snprintf(request, sizeof request, "POST /test/k?uploadId=%s\nif-none-match:*", id);
    int fd = gw_open(request, strlen(list));
    gw_send(fd, bucket_key_of(list));
    dsdn_text_clear(&gw.got);
    GW_UNTIL(gw_receive_some(fd) || s3_api_stats(gw.api).waiting);
    assert_int_equal(gw.got.len, 0);
    rig.net->live_max = 0;
    rig.net->turn_ms = 1000;
    gw.turns = true;
    assert_true(gw_close(fd) == 200 && gw_has("durability: log"));

    gw_stop(); /* an empty spool has never reached the object's serial */
    rig.sides[0].options.dir = rig.sides[1].options.dir;
    gw_start();
    SEND(200, "durability: log", list, "%s", request);
}

static void every_kept_header_comes_back_and_can_be_overridden(void **state)
{
    static const char *const names[][2] = {{"content-type", "Content-Type"},
                                           {"cache-control", "Cache-Control"},
                                           {"content-disposition", "Content-Disposition"},
                                           {"content-encoding", "Content-Encoding"},
                                           {"content-language", "Content-Language"},
                                           {"expires", "Expires"}};
    char line[GW_CAP];
    (void)state;
    for (size_t i = 0; i < COUNT(names); i++) {
        ASK(200, "", "PUT /test/k\n%s:stored", names[i][0]);
        (void)snprintf(line, sizeof line, "\n%s: stored\r", names[i][1]);
        ASK(200, line, "HEAD /test/k");
        (void)snprintf(line, sizeof line, "\n%s: other\r", names[i][1]);
        ASK(200, line, "HEAD /test/k?response-%s=other", names[i][0]);
        assert_false(gw_has("Content-Security-Policy"));
    }
    ASK(200, "", "PUT /test/k\ncontent-encoding:aws-chunked,gzip\nx-amz-website-redirect-location:/l");
    ASK(200, "Content-Encoding: gzip\r", "HEAD /test/k");
    assert_true(gw_has("x-amz-website-redirect-location: /l\r") && gw_has("Accept-Ranges: bytes"));
    ASK(200, "", "PUT /test/k\ncontent-encoding:aws-chunked\ncontent-type:");
    ASK(200, "Content-Type: binary/octet-stream", "GET /test/k?partNumber=1");
    assert_false(gw_has("Content-Encoding") || gw_has("Content-Range"));
}

static void each_configuration_has_its_answer(void **state)
{
    static const struct {
        int status;
        const char *text, *request;
    } cases[] = {
        {404, "ServerSideEncryptionConfigurationNotFoundError", "GET /test?encryption"},
        {404, "NoSuchLifecycleConfiguration", "GET /test?lifecycle"},
        {404, "OwnershipControlsNotFoundError", "GET /test?ownershipControls"},
        {404, "ReplicationConfigurationNotFoundError", "GET /test?replication"},
        {404, "NoSuchWebsiteConfiguration", "GET /test?website"},
        {404, "ObjectLockConfigurationNotFoundError", "GET /test?object-lock"},
        {404, "NoSuchPublicAccessBlockConfiguration", "GET /test?publicAccessBlock"},
        {200, "\"></VersioningConfiguration>", "GET /test?versioning"},
        {200, "\"CanonicalUser\"><ID>0123<", "GET /test?acl"},
        {200, "\"></LocationConstraint>", "GET /other?location"},
        {501, "NotImplemented", "PUT /test/k\nx-amz-copy-source-server-side-encryption-customer-key:x"},
    };
    (void)state;
    SEND(200, "",
         "<CreateBucketConfiguration><LocationConstraint>us-east-1</LocationConstraint></"
         "CreateBucketConfiguration>",
         "PUT /other");
    for (size_t i = 0; i < COUNT(cases); i++) ASK(cases[i].status, cases[i].text, "%s", cases[i].request);
    gw_add_key(gw.as = "PREFIX00000000000000", (struct s3_scope){"*", "a/", true, false});
    ASK(403, "cannot create buckets", "PUT /third");
}

static void an_xml_body_is_limited_and_verified(void **state)
{
    static char padded[65538];
    (void)state;
    (void)snprintf(padded, sizeof padded, "%-65536s", "<Tagging><TagSet/></Tagging>");
    SEND(204, "", padded, "PUT /test?tagging");
    padded[65536] = ' ';
    SEND(400, "MaxMessageLengthExceeded", padded, "PUT /test?tagging");
    (void)snprintf(padded, sizeof padded, "%-65537s",
                   "<Delete><Quiet>false</Quiet><Object><Key>k</Key></Object></Delete>");
    SEND(200, "<Deleted>", padded, "POST /test?delete");
    SEND(400, "BadDigest", padded, "POST /test?delete\ncontent-md5:XUFAKrxLKna5cZ2REBfFkg==");
    SEND(400, "MalformedXML", "<Tagging/>", "PUT /test?tagging");
    SEND(400, "MalformedXML", "<Tagging><TagSet><Tag><Key>k</Key></Tag></TagSet></Tagging>",
         "PUT /test?tagging");
    ASK(400, "InvalidTag", "PUT /test/k\nx-amz-tagging:a=%%ff");
    ASK(400, "InvalidTag", "PUT /test/k\nx-amz-tagging:a=%%z");
    for (size_t len = 1024; len <= 1025; len++) {
        *document = 0;
        append("<Delete><Object><Key>%s</Key><VersionId>null</VersionId></Object></Delete>",
               repeated("k", len));
        SEND(200, len == 1024 ? "<Deleted>" : "<Code>KeyTooLong", document, "POST /test?delete");
    }
}

static void tags_keep_the_time_of_an_object_and_a_copy_does_not(void **state)
{
    const struct bucket_entry old = {
        .key = bucket_key_of("k"), .kind = BUCKET_OBJECT, .time_ms = 784111777999};
    (void)state;
    RIG_OK(bucket_write(rig.sides[0].bucket, &(struct bucket_change){.entry = &old}, 1, 0, NULL, &rig.error));
    put_tag(200, "a", "b");
    ASK(200, "Last-Modified: " LONG_AGO, "GET /test/k?attributes\nx-amz-object-attributes:ETag");
    ASK(200, "", "PUT /test/l\nx-amz-copy-source:test/k?versionId=null\nx-amz-metadata-directive:COPY");
    ASK(200, "", "GET /test/l\nif-modified-since:" LONG_AGO);
    ASK(200, "<NextKeyMarker>k</NextKeyMarker><NextVersionIdMarker>null<", "GET /test?versions&max-keys=1");
    assert_true(gw_has("<LastModified>1994-11-06T08:49:37.000Z<"));
    ASK(412, "", "DELETE /test/k\nx-amz-if-match-last-modified-time:1994-11-06T08:49:38Z");
    ASK(412, "", "DELETE /test/k\nx-amz-if-match-last-modified-time:Sun, 06 Nov 1994 08:49:38 GMT");
    ASK(204, "durability: log", "DELETE /test/k\nx-amz-if-match-last-modified-time:1994-11-06T08:49:37Z");
}

static void malformed_requests_are_refused_and_malformed_dates_ignored(void **state)
{
    (void)state;
#define COPY "PUT /test/c\nx-amz-copy-source:test/k\n"
    static const struct {
        int status;
        const char *answer, *request;
    } cases[] = {
        {400, "InvalidDigest", "PUT /test/k\ncontent-md5:x"},
        {400, "InvalidArgument", "GET /?max-buckets=1x"},
        {400, "InvalidArgument", "GET /test/k?partNumber=1x"},
        {400, "InvalidArgument", "PUT /test/k?partNumber=1x&uploadId=1"},
        {400, "InvalidArgument", COPY "x-amz-tagging-directive:MOVE"},
        {400, "", COPY "x-amz-checksum-algorithm:MD4"},
        {400, "InvalidTag", "POST /test/k?uploads\nx-amz-tagging:a=1&a=2"},
        {404, "NoSuchKey", "GET /test/c?attributes\nx-amz-object-attributes:ETag"},
        {412, "", "GET /test/k\nif-match:x, \"\", \"5d41402abc4b2a76b9719d911017c592x"},
        {200, "hello", "GET /test/k\nif-unmodified-since:Sun, 32 Nov 1994 08:49:37 GMT"},
        {200, "hello", "GET /test/k\nif-modified-since:Sun, 32 Nov 2994 08:49:37 GMT"},
        {200, "hello", "GET /test/k\nrange:bytes=0-0\nif-range:Sun, 06 Nov 2994 08:49:37 GMT"},
        {200, MD5_EMPTY, "PUT /test/k\nif-none-match:\"other\""},
        {304, "", "GET /test/k\nif-none-match:" MD5_EMPTY},
        {200, "", "PUT /other\nx-amz-server-side-encryption:AES256"},
    };
    SEND(200, "", "hello", "PUT /test/k");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        ASK(cases[i].status, cases[i].answer, "%s", cases[i].request);
    ASK(400, "MetadataTooLarge", COPY "x-amz-metadata-directive:REPLACE\nx-amz-meta-a:%s",
        repeated("x", 8192));
    SEND(400, "MalformedXML", "<Tagging><TagSet><Tag><Value/></Tag></TagSet></Tagging>",
         "PUT /test/k?tagging");
    SEND(400, "AccessControlListNotSupported", ACL("<Grant><Grantee><ID>0123</ID></Grantee></Grant>"),
         "PUT /test/k?acl");
    put_tags(400, "/test", 60);
    ASK(200, "", "GET /test/k?attributes\nx-amz-object-attributes:Checksum,ObjectParts");
    assert_false(gw_has("Checksum") || gw_has("ObjectParts"));
}

#define SUMMED(crc)                                                                                          \
    PARTS("<Part><PartNumber>1</PartNumber><ETag>" ETAG_DIGITS "</ETag><ChecksumCRC32>" crc                  \
          "</ChecksumCRC32></Part>")
#define CRC32_OF_CRC32 "7kxlUA=="

static void a_completion_is_compared_with_its_parts(void **state)
{
    (void)state;
#define WITH_CRC32 "\nx-amz-checksum-algorithm:CRC32"
#define CLAIM      "\nx-amz-checksum-crc32:"
    static const struct {
        const char *created, *list, *completed;
        int status;
        const char *answer;
    } cases[] = {
        {WITH_CRC32, SUMMED(CRC32_DIGITS), "\nx-amz-checksum-type:composite", 200, CRC32_OF_CRC32 "-1<"},
        {WITH_CRC32, SUMMED(CRC32_DIGITS "-1"), "", 400, "InvalidPart"},
        {"", SUMMED(""), CLAIM CRC32_OF_CRC32 "-1", 200, "COMPOSITE"},
        {"", SUMMED(""), CLAIM CRC32_DIGITS "!", 400, "BadDigest"},
        {"", SUMMED(""), "\nx-amz-mp-object-size:10", 400, "InvalidRequest"},
        {"", PARTS(PART(2, ETAG_DIGITS)), "", 400, "InvalidPart"},
        {"", PARTS(PART(1x, ETAG_DIGITS)), "", 400, "MalformedXML"},
        {"", SUMMED(""), "", 200, ""},
    };
    char id[GW_CAP];
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        start_upload("k", cases[i].created, id);
        SEND(200, "", "123456789", "PUT /test/k?partNumber=1&uploadId=%s" CLAIM CRC32_DIGITS, id);
        ASK(200, "<Part>", "GET /test/k?uploadId=%s", id);
        assert_int_equal(gw_has(CRC32_DIGITS), *cases[i].created != 0);
        SEND(cases[i].status, cases[i].answer, cases[i].list, "POST /test/k?uploadId=%s%s", id,
             cases[i].completed);
    }
    ASK(200, "<Size>9</Size></Part>", "GET /test/k?attributes\nx-amz-object-attributes:ObjectParts");
    ASK(200, "durability: log", "POST /test/k?uploadId=%s\nif-none-match:*", id);
    ASK(200, "", "GET /test?uploads&key-marker=k&upload-id-marker=");
    assert_false(gw_has("<Upload>"));
    for (int named = 0; named < 2; named++) {
        start_upload("k", named ? "\nx-amz-checksum-algorithm:CRC32C" : "", id);
        SEND(200, "", "123456789",
             "PUT /test/k?partNumber=1&uploadId=%s\nx-amz-checksum-crc32c:4waSgw==", id);
        SEND(400, named ? "has the checksum CRC32C" : "has no checksum CRC32", SUMMED(""),
             "POST /test/k?uploadId=%s" CLAIM CRC32_DIGITS, id);
    }
}

static void a_copy_keeps_or_recomputes_the_checksum(void **state)
{
    (void)state;
    char id[GW_CAP];
    SEND(200, "", "123456789", "PUT /test/k\nx-amz-checksum-crc32c:4waSgw==");
    ASK(200, CRC32_DIGITS, COPY "x-amz-checksum-algorithm:CRC32");
    ASK(200, "FULL_OBJECT", "GET /test/c?attributes\nx-amz-object-attributes:Checksum");
    ASK(200, "", "GET /test/c\nx-amz-checksum-mode:DISABLED");
    assert_false(gw_has(CRC32_DIGITS));
    start_upload("p", WITH_CRC32, id);
    for (const char *key = "ck"; *key; key++)
        ASK(200, CRC32_DIGITS, "PUT /test/p?partNumber=1&uploadId=%s\nx-amz-copy-source:test/%c", id, *key);
    ASK(400, "InvalidArgument",
        "PUT /test/p?partNumber=1&uploadId=%s\nx-amz-copy-source:test/k\nx-amz-copy-source-range:0", id);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        GW_TEST(every_operation_needs_its_permission),
        GW_TEST(an_origin_must_match_as_a_whole),
        GW_TEST(a_rule_for_everyone_allows_no_credentials),
        GW_TEST(invalid_rules_leave_the_old_ones),
        GW_TEST(tags_are_limited_in_characters_and_number),
        GW_TEST(not_modified_has_only_the_headers_for_caches),
        GW_TEST(metadata_has_a_limit),
        GW_TEST(an_etag_takes_precedence_over_a_date),
        GW_TEST(a_failed_condition_writes_nothing),
        GW_TEST(a_deletion_needs_all_of_its_conditions),
        GW_TEST(only_the_listed_bytes_complete_an_upload),
        GW_TEST(an_empty_part_completes_an_upload),
        GW_TEST(a_checksum_type_must_suit_its_algorithm),
        GW_TEST(an_upload_keeps_to_its_checksum),
        GW_TEST(a_copy_chooses_tags_and_metadata_separately),
        GW_TEST(a_location_is_set_only_by_the_creation),
        GW_TEST(a_range_has_no_checksum),
        GW_TEST(an_acl_that_would_not_be_enforced_is_refused),
        GW_TEST(buckets_are_listed_in_pages),
        GW_TEST(parameters_and_headers_are_checked),
        GW_TEST(one_request_deletes_at_most_a_thousand_keys),
        GW_TEST(a_snapshot_keeps_a_bucket_and_an_open_upload_does_not),
        GW_TEST(a_repeated_completion_waits_for_the_last_copy),
        GW_TEST(every_kept_header_comes_back_and_can_be_overridden),
        GW_TEST(each_configuration_has_its_answer),
        GW_TEST(an_xml_body_is_limited_and_verified),
        GW_TEST(tags_keep_the_time_of_an_object_and_a_copy_does_not),
        GW_TEST(malformed_requests_are_refused_and_malformed_dates_ignored),
        GW_TEST(a_completion_is_compared_with_its_parts),
        GW_TEST(a_copy_keeps_or_recomputes_the_checksum),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
