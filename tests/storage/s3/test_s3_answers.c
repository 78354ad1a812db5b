/* link: --wrap=clock_time */
/* The complete answer of each S3 operation, and the name under which it is counted. */
#include "tests/support/s3_rig.h"

#include "tests/support/fail_call.h"

#include <fnmatch.h>

/* Of "hello", of "ell", and of an object whose only part is "hello". */
#define MD5        "5d41402abc4b2a76b9719d911017c592"
#define CRC        "NhCmhg=="
#define ELL_MD5    "3123059c1c816471780539f6b6b738dc"
#define ELL_CRC    "PBHZAQ=="
#define JOINED_MD5 "62109206880d38a4010a98e11243924a-1"
#define JOINED_CRC "FKTmaw==-1"
#define SHA1       "qvTGHdzF6KLavt4PO0gs2a6pQ00="
#define SHA256     "LPJNul+wow4m6DsqxbninhsWHlwfp0JecwQzYpOLmCQ="

#define TIME      "2001-09-09T01:46:40.000Z"
#define MODIFIED  "Last-Modified: Sun, 09 Sep 2001 01:46:40 GMT|"
#define SPOOL     "x-dsdn-durability: spool|"
#define NODES     "x-dsdn-durability: nodes|"
#define LOG       "x-dsdn-durability: log|"
#define XML       "Content-Type: application/xml|"
#define ACCOUNT   "(ID(0123)DisplayName(dsdn))"
#define ETAG(md5) "ETag(&quot;" md5 "&quot;)"
#define STANDARD  "StorageClass(STANDARD)"
#define OBJECT                                                                                               \
    "Key(a%20b)LastModified(" TIME ")" ETAG(MD5) "ChecksumAlgorithm(CRC32)ChecksumType(FULL_OBJECT)Size(5)"
#define UPLOAD "Initiator" ACCOUNT "Owner" ACCOUNT STANDARD "ChecksumAlgorithm(CRC32)ChecksumType(COMPOSITE)"
#define ID     "00e8d4a51000????????????????????"
#define ACL                                                                                                  \
    "AccessControlPolicy(Owner" ACCOUNT "AccessControlList(Grant(Grantee" ACCOUNT                            \
    "Permission(FULL_CONTROL))))"
#define TAGS "<Tagging><TagSet><Tag><Key>k=</Key><Value>v&amp;</Value></Tag></TagSet></Tagging>"
#define COMPLETED                                                                                            \
    "CompleteMultipartUploadResult(Location(http://s3.test/new/m%20n)Bucket(new)Key(m n)" ETAG(              \
        JOINED_MD5) "ChecksumCRC32(" JOINED_CRC ")ChecksumType(COMPOSITE))"

INSTEAD(uint64_t, clock_time, (void))
{
    return 1000000000000;
}

/* A write is never dated before the log. */
static int setup_in_the_past(void **state)
{
    gw_setup(state);
    rig.net->time_ms = clock_time() - 86400000;
    rig_turn();
    return 0;
}

/* A request that ends with "=" gets the upload's ID.  `answer` is a pattern, with A(x) for <A>x</A>. */
static const struct step {
    const char *operation, *request, *body;
    int status;
    const char *headers, *answer;
} steps[] = {
    {"CreateBucket", "PUT /new",
     "<CreateBucketConfiguration><LocationConstraint>eu</LocationConstraint></CreateBucketConfiguration>",
     200, LOG "Location: /new|", ""},
    {"HeadBucket", "HEAD /new", "", 200, "", ""},
    {"ListBuckets", "GET /?prefix=n", "", 200, XML,
     "ListAllMyBucketsResult(Owner" ACCOUNT "Buckets(Bucket(Name(new)CreationDate(2*Z)))Prefix(n))"},
    {"GetBucketLocation", "GET /new?location", "", 200, XML, "LocationConstraint(eu)"},
    {"GetBucketVersioning", "GET /new?versioning", "", 200, XML, "VersioningConfiguration()"},
    {"PutBucketAcl", "PUT /new?acl\nx-amz-acl:bucket-owner-read", "", 200, LOG, ""},
    {"GetBucketAcl", "GET /new?acl", "", 200, XML, ACL},
    {"PutBucketTagging", "PUT /new?tagging", TAGS, 204, NODES, ""},
    {"GetBucketTagging", "GET /new?tagging", "", 200, XML, "Tagging(TagSet(Tag(Key(k=)Value(v&amp;))))"},
    {"DeleteBucketTagging", "DELETE /new?tagging", "", 204, NODES, ""},
    {"PutBucketCors", "PUT /new?cors",
     "<CORSConfiguration><CORSRule><ID>i</ID><AllowedOrigin>a*z</AllowedOrigin>"
     "<AllowedMethod>HEAD</AllowedMethod><AllowedMethod>DELETE</AllowedMethod>"
     "<AllowedHeader>h</AllowedHeader><ExposeHeader>e</ExposeHeader>"
     "<MaxAgeSeconds>7</MaxAgeSeconds></CORSRule></CORSConfiguration>",
     200, NODES, ""},
    {"GetBucketCors", "GET /new?cors", "", 200, XML,
     "CORSConfiguration(CORSRule(ID(i)AllowedOrigin(a\\*z)AllowedMethod(HEAD)AllowedMethod(DELETE)"
     "AllowedHeader(h)ExposeHeader(e)MaxAgeSeconds(7)))"},
    {"",
     "OPTIONS /new\norigin:AmZ\naccess-control-request-method:DELETE\n"
     "access-control-request-headers:H",
     "", 200,
     "Access-Control-Allow-Origin: AmZ|Access-Control-Allow-Credentials: true|"
     "Access-Control-Allow-Headers: H|Access-Control-Allow-Methods: HEAD, DELETE|"
     "Access-Control-Expose-Headers: e|Access-Control-Max-Age: 7|"
     "Vary: Origin, Access-Control-Request-Headers, Access-Control-Request-Method|",
     ""},
    {"DeleteBucketCors", "DELETE /new?cors", "", 204, NODES, ""},
    {"PutObject",
     "PUT /new/a%20b\nx-amz-meta-m:1\nx-amz-server-side-encryption:AES256\n"
     "x-amz-bucket-object-lock-enabled:False\nx-amz-checksum-crc32:" CRC,
     "hello", 200,
     NODES "ETag: \"" MD5 "\"|x-amz-checksum-crc32: " CRC
           "|x-amz-checksum-type: FULL_OBJECT|x-amz-server-side-encryption: AES256|",
     ""},
    {"PutObjectTagging", "PUT /new/a%20b?tagging&versionId=null", TAGS, 200, NODES, ""},
    {"GetObject", "GET /new/a%20b\nx-amz-checksum-mode:ENABLED", "", 200,
     MODIFIED "ETag: \"" MD5 "\"|Content-Type: binary/octet-stream|x-amz-meta-m: 1|Accept-Ranges: bytes|"
              "x-amz-server-side-encryption: AES256|"
              "x-amz-tagging-count: 1|x-amz-checksum-type: FULL_OBJECT|x-amz-checksum-crc32: " CRC "|",
     "hello"},
    {"DeleteObjectTagging", "DELETE /new/a%20b?tagging&versionId=null", "", 204, NODES, ""},
    {"GetObjectTagging", "GET /new/a%20b?tagging", "", 200, XML, "Tagging(TagSet())"},
    {"PutObjectAcl", "PUT /new/a%20b?acl&versionId=null\nx-amz-acl:bucket-owner-full-control", "", 200, NODES,
     ""},
    {"GetObjectAcl", "GET /new/a%20b?acl", "", 200, XML, ACL},
    {"CopyObject", "PUT /new/a%20c/1\nx-amz-copy-source:new/a%20b\nx-amz-checksum-algorithm:sha1", "", 200,
     NODES XML,
     "CopyObjectResult(LastModified(" TIME ")" ETAG(MD5) "ChecksumSHA1(" SHA1 ")ChecksumType(FULL_OBJECT))"},
    {"CopyObject", "PUT /new/a%20d\nx-amz-copy-source:new/a%20b\nx-amz-checksum-algorithm:SHA256", "", 200,
     NODES XML,
     "CopyObjectResult(LastModified(" TIME ")" ETAG(MD5) "ChecksumSHA256(" SHA256
                                                         ")ChecksumType(FULL_OBJECT))"},
    {"ListObjects", "GET /new?prefix=a%20&delimiter=/&max-keys=2&encoding-type=url&marker=a%20a", "", 200,
     XML,
     "ListBucketResult(Name(new)Prefix(a )Delimiter(/)MaxKeys(2)EncodingType(url)Marker(a%20a)"
     "Contents(" OBJECT "Owner" ACCOUNT STANDARD
     ")CommonPrefixes(Prefix(a%20c/))IsTruncated(true)NextMarker(a%20c/))"},
    {"ListObjectsV2",
     "GET /new?list-type=2&prefix=a%20&max-keys=1&encoding-type=url&start-after=z%20"
     "&continuation-token=61&fetch-owner=false",
     "", 200, XML,
     "ListBucketResult(Name(new)Prefix(a%20)MaxKeys(1)EncodingType(url)ContinuationToken(61)"
     "StartAfter(z%20)Contents(" OBJECT STANDARD
     ")IsTruncated(true)KeyCount(1)NextContinuationToken(612062))"},
    {"ListObjectVersions",
     "GET /new?versions&prefix=a%20&max-keys=1&encoding-type=url&key-marker=a&version-id-marker=v", "", 200,
     XML,
     "ListVersionsResult(Name(new)Prefix(a%20)MaxKeys(1)EncodingType(url)KeyMarker(a)VersionIdMarker(v)"
     "Version(" OBJECT "Owner" ACCOUNT STANDARD
     "VersionId(null)IsLatest(true))IsTruncated(true)NextKeyMarker(a%20b)NextVersionIdMarker(null))"},
    {"CreateMultipartUpload",
     "POST /new/m%20n?uploads\nx-amz-checksum-algorithm:CRC32\nx-amz-checksum-type:composite\n"
     "content-type:a/b\nx-amz-tagging:a=1&b=2",
     "", 200, NODES XML "x-amz-checksum-algorithm: CRC32|x-amz-checksum-type: COMPOSITE|",
     "InitiateMultipartUploadResult(Bucket(new)Key(m n)UploadId(" ID "))"},
    {"UploadPart", "PUT /new/m%20n?partNumber=258&uploadId=", "hello", 200,
     SPOOL "ETag: \"" MD5 "\"|x-amz-checksum-crc32: " CRC "|", ""},
    {"UploadPartCopy",
     "PUT /new/m%20n?partNumber=4&uploadId=\nx-amz-copy-source:new/a%20b\n"
     "x-amz-copy-source-range:bytes=1-3",
     "", 200, SPOOL XML, "CopyPartResult(LastModified(" TIME ")" ETAG(ELL_MD5) "ChecksumCRC32(" ELL_CRC "))"},
    {"ListParts", "GET /new/m%20n?max-parts=1&part-number-marker=2&uploadId=", "", 200, XML,
     "ListPartsResult(Bucket(new)Key(m n)UploadId(" ID ")" UPLOAD "Part(PartNumber(4)LastModified(" TIME
     ")" ETAG(ELL_MD5) "Size(3)ChecksumCRC32(" ELL_CRC
                       "))PartNumberMarker(2)NextPartNumberMarker(4)MaxParts(1)IsTruncated(true))"},
    {"ListMultipartUploads",
     "GET /new?uploads&prefix=m%20&max-uploads=3&encoding-type=url&key-marker=k&upload-id-marker=u", "", 200,
     XML,
     "ListMultipartUploadsResult(Bucket(new)Prefix(m%20)MaxUploads(3)EncodingType(url)KeyMarker(k)"
     "UploadIdMarker(u)Upload(Key(m%20n)UploadId(" ID ")Initiated(" TIME ")" UPLOAD
     ")IsTruncated(false)NextKeyMarker(m%20n)NextUploadIdMarker(" ID "))"},
    {"CompleteMultipartUpload", "POST /new/m%20n?uploadId=\nx-amz-checksum-type:Composite",
     "<CompleteMultipartUpload><Part><PartNumber>258</PartNumber><ETag>" MD5
     "</ETag></Part></CompleteMultipartUpload>",
     200, NODES XML, COMPLETED},
    {"CompleteMultipartUpload", "POST /new/m%20n?uploadId=", "", 200, NODES XML, COMPLETED},
    {"HeadObject", "HEAD /new/m%20n?partNumber=1\nx-amz-checksum-mode:ENABLED", "", 206,
     MODIFIED "ETag: \"" JOINED_MD5
              "\"|Content-Type: a/b|Accept-Ranges: bytes|x-amz-tagging-count: 2|x-amz-mp-parts-count: 1|"
              "Content-Range: bytes 0-4/5|x-amz-checksum-type: COMPOSITE|x-amz-checksum-crc32: " CRC "|",
     ""},
    {"GetObjectAttributes",
     "GET /new/m%20n?attributes\nx-amz-max-parts:1001\n"
     "x-amz-object-attributes:ETag,Checksum,ObjectParts,StorageClass,ObjectSize",
     "", 200, MODIFIED XML,
     "GetObjectAttributesResponse(ETag(" JOINED_MD5 ")Checksum(ChecksumCRC32(" JOINED_CRC
     ")ChecksumType(COMPOSITE))ObjectParts(PartsCount(1)PartNumberMarker(0)NextPartNumberMarker(1)"
     "MaxParts(1000)IsTruncated(false)Part(PartNumber(1)Size(5)ChecksumCRC32(" CRC ")))" STANDARD
     "ObjectSize(5))"},
    {"GetObjectAttributes", "GET /new/m%20n?attributes\nx-amz-object-attributes:None", "", 200, MODIFIED XML,
     "GetObjectAttributesResponse()"},
    {"CopyObject", "PUT /new/m%20n\nx-amz-copy-source:new/m%20n\nx-amz-storage-class:STANDARD", "", 200,
     NODES XML,
     "CopyObjectResult(LastModified(" TIME ")" ETAG(JOINED_MD5) "ChecksumCRC32(" JOINED_CRC
                                                                ")ChecksumType(COMPOSITE))"},
    {"CompleteMultipartUpload", "POST /new/m%20n?uploadId=", "", 404, XML,
     "Error(Code(NoSuchUpload)Message(?*)Resource(/new/m%20n)RequestId(?*))"},
    {"CreateMultipartUpload", "POST /new/o?uploads", "", 200, NODES XML,
     "InitiateMultipartUploadResult(Bucket(new)Key(o)UploadId(" ID "))"},
    {"UploadPartCopy", "PUT /new/o?partNumber=1&uploadId=\nx-amz-copy-source:new/a%20b", "", 200, SPOOL XML,
     "CopyPartResult(LastModified(" TIME ")" ETAG(MD5) ")"},
    {"AbortMultipartUpload", "DELETE /new/o?uploadId=", "", 204, NODES, ""},
    {"DeleteObjects", "POST /new?delete",
     "<Delete><Object><Key>a b</Key><VersionId>null</VersionId></Object>"
     "<Object><Key>a d</Key><VersionId>1</VersionId></Object><Object><Key>m n</Key></Object>"
     "<Object><Key>a c/1</Key></Object></Delete>",
     200, NODES XML,
     "DeleteResult(Deleted(Key(a b)VersionId(null))Error(Key(a d)VersionId(1)Code(NoSuchVersion)"
     "Message(*version*))Deleted(Key(m n))Deleted(Key(a c/1)))"},
    {"DeleteObject", "DELETE /new/a%20d?versionId=null&X-Amz-User-Agent=1", "", 204, NODES, ""},
    {"DeleteBucket", "DELETE /new", "", 204, LOG, ""},
};

/* Writes A(x) for <A>x</A>, up to the end tag of the enclosing element, which it returns. */
static const char *abbreviate(const char *xml, char **out)
{
    while (*xml && strncmp(xml, "</", 2) != 0) {
        if (*xml != '<') {
            *(*out)++ = *xml++;
            continue;
        }
        const char *name = xml + 1;
        size_t len = strcspn(name, " >");
        xml = name + strcspn(name, ">") + 1;
        if (*name == '?') {
            xml += *xml == '\n';
            continue;
        }
        *out += sprintf(*out, "%.*s(", (int)len, name);
        xml = abbreviate(xml, out);
        assert_true(*xml && !strncmp(xml + 2, name, len) && xml[2 + len] == '>');
        xml += len + 3;
        *(*out)++ = ')';
    }
    return xml;
}

static bool has_exactly(const char *headers)
{
    static const char common[] = "Date:Connection:Content-Length:x-amz-request-id:X-Content-Type-Options:";
    char line[256], name[64], entry[260];
    size_t len = 0;
    for (const char *at = gw.got.bytes; gw_between(&at, "\r\n", "\r\n", line, sizeof line) && *line;) {
        (void)snprintf(name, sizeof name, "%.*s:", (int)strcspn(line, ":"), line);
        if (strstr(common, name)) continue;
        len += (size_t)snprintf(entry, sizeof entry, "%s|", line);
        if (!strstr(headers, entry)) return false;
    }
    return len == strlen(headers);
}

static void check_count(void *done, const char *name, uint64_t cnt)
{
    for (size_t i = 0; i <= *(size_t *)done; i++) cnt -= !strcmp(steps[i].operation, name);
    if (cnt) fail_msg("%s is miscounted", name);
}

static void each_operation_has_its_headers_and_elements(void **state)
{
    (void)state;
    char upload[GW_CAP] = "", ids[2][GW_CAP] = {""};
    unsigned wrong = 0;
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        const struct step *s = &steps[i];
        char answer[2048] = "", *end = answer;
        int len = (int)strcspn(s->request, "\n");
        SEND(s->status, "", s->body, "%.*s%s%s", len, s->request, s->request[len - 1] == '=' ? upload : "",
             s->request + len);
        if (*abbreviate(gw.body, &end) || fnmatch(s->answer, answer, 0) != 0 || !has_exactly(s->headers)) {
            print_error("%s\n%.*s%s\n", s->request, (int)(gw.body - gw.got.bytes), gw.got.bytes, answer);
            wrong++;
        }
        gw_between(NULL, "<UploadId>", "<", upload, sizeof upload);
        assert_true(gw_between(NULL, "x-amz-request-id: ", "\r", ids[i % 2], GW_CAP));
        assert_string_not_equal(ids[0], ids[1]);
        s3_api_operations(gw.api, check_count, &i);
    }
    assert_int_equal(wrong, 0);
}

static void uploads_of_the_same_millisecond_have_different_ids(void **state)
{
    (void)state;
    char ids[2][GW_CAP];
    for (int i = 0; i < 2; i++) start_upload("k", "", ids[i]);
    assert_string_not_equal(ids[0] + 20, ids[1] + 20);
}

static void lists_of_words_match_only_single_words(void **state)
{
    (void)state;
    ASK(400, "AccessControlListNotSupported", "PUT /test/k\nx-amz-acl:private bucket-owner-read");
    ASK(501, "NotImplemented", "GET /test/k\nx-amz-copy-source-server-side-encryption-customer-key:k");
    ASK(501, "NotImplemented", "DELETE /test/k?=1");
}

static void cors_rules_are_limited_in_their_stored_form(void **state)
{
    (void)state;
    static const char head[] = "<CORSConfiguration><CORSRule><AllowedOrigin>o</"
                               "AllowedOrigin><AllowedMethod>GET</AllowedMethod><ExposeHeader>",
                      tail[] = "</ExposeHeader></CORSRule></CORSConfiguration>";
    static char body[64 << 10], quotes[20001]; /* each is stored as six bytes */
    int zeros = 1;
    memset(quotes, '"', sizeof quotes - 1);
    for (int i = 0; i < 3; i++) {
        (void)snprintf(body, sizeof body, "%s%s%0*d%s", head, quotes, zeros, 0, tail);
        SEND(i < 2 ? 200 : 400, "", body, "PUT /test?cors");
        ASK(200, "Allow-Origin: o", "GET /test?cors\norigin:o");
        assert_false(gw_has("Expose-Headers"));
        zeros += (128 << 10) + i - (int)gw.len;
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(each_operation_has_its_headers_and_elements, setup_in_the_past, gw_teardown),
        GW_TEST(uploads_of_the_same_millisecond_have_different_ids),
        GW_TEST(lists_of_words_match_only_single_words),
        GW_TEST(cors_rules_are_limited_in_their_stored_form),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
