/* Uploads by POST form. */
#include "tests/support/s3_rig.h"

#include "products/storage/formats/s3/form.h"

#include <openssl/hmac.h>
#include <sodium.h>

#define TYPE "multipart/form-data; boundary=\"edge\""
#define FILE_HEAD                                                                                            \
    "--edge\r\nContent-Disposition: form-data; filename=\"C:\\a; b\\my cat.txt\"; name=\"file\"\r\n\r\n"
#define END        "\r\n--edge\r\nContent-Disposition: form-data; name=submit\r\n\r\nGo\r\n--edge--\r\n"
#define ANY(field) ",['starts-with','$" field "','']"
#define CUSTOMER   "x-amz-server-side-encryption-customer-"
#define SSE_C                                                                                                \
    CUSTOMER "algorithm:AES256\n" CUSTOMER "key:YWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWE=\n" CUSTOMER     \
             "key-md5:Xsqb0+sHwAbNQ65I395/0w=="

static struct sender {
    const char *id, *secret, *year, *end, *target;
    bool version_2;
    struct dsdn_view file;
    bool omits_bucket;
} sender;

static int setup(void **state)
{
    gw_setup(state);
    ASK(200, "", "PUT /test");
    sender = (struct sender){GW_OWNER, GW_OWNER, "2999", END, "/test", false, bucket_key_of("hello"), false};
    return 0;
}

static void put_field(struct dsdn_text *body, const char *name, const char *value)
{
    dsdn_text_format(body, "--edge\r\nContent-Disposition: form-data; name=\"%s\"\r\n\r\n%s\r\n", name,
                     value);
}

static void sign(struct dsdn_text *body, const char *policy)
{
    const char *const steps[] = {"here", "s3", "aws4_request", policy};
    char text[128];
    uint8_t mac[32];
    if (sender.version_2) {
        HMAC(EVP_sha1(), sender.secret, (int)strlen(sender.secret), (const uint8_t *)policy, strlen(policy),
             mac, NULL);
        put_field(body, "AWSAccessKeyId", sender.id);
        put_field(body, "signature",
                  sodium_bin2base64(text, sizeof text, mac, 20, sodium_base64_VARIANT_ORIGINAL));
        return;
    }
    s3_hmac(text, (size_t)snprintf(text, sizeof text, "AWS4%s", sender.secret), "20200101", 8, mac);
    for (size_t i = 0; i < 4; i++) s3_hmac(mac, 32, steps[i], strlen(steps[i]), mac);
    put_field(body, "X-Amz-Signature", sodium_bin2hex(text, sizeof text, mac, 32));
    snprintf(text, sizeof text, "%s/20200101/here/s3/aws4_request", sender.id);
    put_field(body, "X-Amz-Credential", text);
    put_field(body, "X-Amz-Algorithm", "AWS4-HMAC-SHA256");
    put_field(body, "X-Amz-Date", "20200101T000000Z");
}

/* `fields` are lines of NAME:VALUE. */
static void post(int line, int status, const char *text, const char *conditions, const char *fields)
{
    char policy[1024], encoded[2048], *copy = strdup(fields), *rest = copy;
    struct dsdn_text body;
    snprintf(policy, sizeof policy,
             "{'expiration':'%s-01-01T00:00:00.000Z','conditions':[%s" ANY("x-amz-credential")
                 ANY("x-amz-algorithm") ANY("x-amz-date") "%s]}",
             sender.year, sender.omits_bucket ? "{'key':'k'}" : "{'bucket':'test'}", conditions);
    for (char *at = policy; (at = strchr(at, '\''));) *at = '"';
    sodium_bin2base64(encoded, sizeof encoded, (uint8_t *)policy, strlen(policy),
                      sodium_base64_VARIANT_ORIGINAL);
    dsdn_text_init(&body, 8 << 20, 0);
    for (char *value; (value = strsep(&rest, "\n"));) {
        const char *name = strsep(&value, ":");
        put_field(&body, name, value);
    }
    put_field(&body, "policy", encoded);
    if (sender.id) sign(&body, encoded);
    dsdn_text_format(&body, FILE_HEAD);
    dsdn_text_put(&body, sender.file.bytes, sender.file.len);
    dsdn_text_format(&body, "%s", sender.end);
    gw.as = NULL;
    gw_ask(line, status, text, (struct dsdn_view){(uint8_t *)body.bytes, body.len},
           "POST %s\ncontent-type:" TYPE, sender.target);
    gw.as = GW_OWNER;
    dsdn_text_free(&body);
    free(copy);
}
#define POST(...) post(__LINE__, __VA_ARGS__)

static void the_fields_describe_the_object(void **state)
{
    (void)state;
    SEND(200, "", "<PublicAccessBlockConfiguration/>", "PUT /test?publicAccessBlock");
    POST(
        204, "Location: http://s3.test/test/%24/my%20cat.txt\r",
        ",['starts-with','$key','\\$/'],{'acl':'public-read'},['eq','$Content-Type','a/b']" ANY("tagging")
            ANY("x-amz-meta-m"),
        "Key:$/${filename}\nacl:public-read\nContent-Type:a/b\nx-amz-meta-m:1\nx-ignore-me:1\nx-amz-checksum-crc32:NhCmhg==\n"
        "tagging:<Tagging><TagSet><Tag><Key>a b</Key><Value>c</Value></Tag></TagSet></Tagging>");
    ASK(200, "<Key>a b<", "GET /test/$/my%%20cat.txt?tagging");
    gw.as = NULL;
    ASK(200, "NhCmhg==", "GET /test/$/my%%20cat.txt\nx-amz-checksum-mode:ENABLED");
    assert_true(gw_has("Content-Type: a/b") && gw_has("x-amz-meta-m: 1"));
    expect_body(sender.file);
    POST(204, "", ANY("key") ANY(CUSTOMER "algorithm") ANY(CUSTOMER "key") ANY(CUSTOMER "key-MD5"),
         "key:k\n" SSE_C);
    ASK(400, "", "GET /test/k");
    ASK(200, "hello", "GET /test/k\n" SSE_C);
}

static void the_form_chooses_its_answer(void **state)
{
    static const char any[] = ANY("key") ANY("success_action_status") ANY("success_action_redirect");
    (void)state;
    sender.target = "/\nhost:test.s3.test";
    POST(200, "ETag: ", any, "key:k\nsuccess_action_status:200");
    POST(201, "<Location>http://test.s3.test/k</Location><Bucket>test</Bucket><Key>k<", any,
         "key:k\nsuccess_action_status:201");
    POST(204, "", any, "key:k\nsuccess_action_status:404\nsuccess_action_redirect:javascript:1");
    POST(
        303,
        "Location: https://a.test/?a=1&bucket=test&key=a%26b&etag=%225d41402abc4b2a76b9719d911017c592%22#end\r",
        any, "key:a&b\nsuccess_action_redirect:https://a.test/?a=1#end");
}

static void a_form_stores_only_what_its_policy_allows(void **state)
{
    static char large[S3_FORM_HEAD_MAX] = "key:";
    (void)state;
    POST(403, "failed: key", ",{'key':'k'}", "key:k2");
    POST(403, "failed: key", ",['starts-with','$key','a/']", "key:k");
    POST(403, "failed: acl", ANY("key") ",{'acl':'private'}", "key:k");
    POST(403, "failed: content-type", ANY("key") ",['starts-with','$content-type','image/']",
         "key:k\ncontent-type:image/png, text/html");
    POST(403, "Extra input fields: acl", ANY("key"), "key:k\nacl:public-read");
    POST(400, "repeats", ANY("key"), "key:k\nKEY:j");
    POST(400, "named key", "", "a:b");
    POST(400, "InvalidPolicyDocument", ",['ends-with','$key','k']", "key:k");
    POST(400, "EntityTooLarge", ANY("key") ",['content-length-range',0,4]", "key:k");
    POST(400, "EntityTooSmall", ANY("key") ",['content-length-range',6,9]", "key:k");
    POST(400, "BadDigest", ANY("key"), "key:k\nx-amz-checksum-crc32:AAAAAA==");
    POST(400, "cannot copy", ANY("key") ANY("x-amz-copy-source"), "key:k\nx-amz-copy-source:test/j");
    POST(501, "x-amz-future", ANY("key") ANY("x-amz-future"), "key:k\nx-amz-future:1");
    memset(large + 4, 'k', sizeof large - 5);
    POST(400, "MaxPostPreData", ANY("key"), large);
    sender.end = "\r\n--edg";
    POST(400, "MalformedPOSTRequest", ANY("key"), "key:k");
    sender.end = "\r\n--edges" END;
    POST(400, "MalformedPOSTRequest", ANY("key"), "key:k");
    ASK(200, "<KeyCount>0<", "GET /test?list-type=2");
    sender.end = END;
    POST(204, "", ANY("key") ",['content-length-range',5,'5']", "key:k");
    sender.omits_bucket = true;
    POST(403, "failed: bucket", "", "key:k");
    sender.omits_bucket = false;
    sender.target = "/other";
    POST(403, "failed: bucket", ANY("key"), "key:k\nbucket:test");
    sender.year = "2020";
    POST(403, "expired", ANY("key"), "key:k");
}

static void a_form_has_the_rights_of_its_signer(void **state)
{
    (void)state;
    gw_add_key(sender.id = "tenant-key", (struct s3_scope){.buckets = "test", .prefix = "a/", .write = true});
    SEND(
        204, "",
        "{\"Statement\":{\"Effect\":\"Deny\",\"Principal\":\"*\",\"Action\":\"s3:PutObject\",\"Resource\":\"arn:aws:s3:::test/*.exe\"}}",
        "PUT /test?policy");
    for (int i = 0; i < 2; i++) {
        sender.version_2 = i;
        sender.secret = "another";
        POST(403, "SignatureDoesNotMatch", ANY("key"), "key:a/k");
        sender.secret = sender.id;
        POST(204, "", ANY("key"), "key:a/k");
        POST(403, "scope", ANY("key"), "key:k");
        POST(403, "policy denies", ANY("key"), "key:a/k.exe");
    }
    sender.id = NULL;
    POST(403, "signed policy", ANY("key"), "key:a/k");
}

/* With an empty cache the request waits for the rules, with the rest of the body unread. */
static void a_large_file_is_streamed(void **state)
{
    static uint8_t bytes[3 << 20];
    (void)state;
    for (size_t i = 0; i < sizeof bytes; i++) bytes[i] = (uint8_t) "\r\n--edg"[i % 7];
    side_flush(&rig.sides[0]);
    gw_stop();
    rig.sides[0].options.dir = rig.sides[1].options.dir;
    gw_start();
    for (size_t len = sizeof bytes;; len /= 90) {
        sender.file = (struct dsdn_view){bytes, len};
        POST(204, "", ANY("key"), "key:k");
        POST(403, "", "", "key:k");
        ASK(200, "", "GET /test/k");
        expect_body(sender.file);
        if (!len) break;
    }
}

static void the_body_may_be_cut_anywhere(void **state)
{
#define CONTENT "--edge\r\n--edg\r\r\n-\r\n"
    static const char rest[] = CONTENT END;
    static struct s3_form form;
    struct s3_failure failure;
    (void)state;
    for (size_t step = 1; step < sizeof rest; step++) {
        char file[sizeof rest + S3_FORM_DELIMITER_MAX];
        size_t got = 0;
        assert_int_equal(s3_form_read(&form, TYPE, bucket_key_of(FILE_HEAD), &failure), S3_OK);
        for (size_t at = 0; at < strlen(rest); at += step) {
            size_t len = strnlen(rest + at, step);
            assert_int_equal(s3_form_decode(&form, memcpy(file + got, rest + at, len), &len, &failure),
                             S3_OK);
            got += len;
        }
        file[got] = 0;
        assert_string_equal(file, CONTENT);
        assert_int_equal(s3_form_finish(&form, &failure), S3_OK);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, gw_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_fields_describe_the_object),
        TEST(the_form_chooses_its_answer),
        TEST(a_form_stores_only_what_its_policy_allows),
        TEST(a_form_has_the_rights_of_its_signer),
        TEST(a_large_file_is_streamed),
        TEST(the_body_may_be_cut_anywhere),
    };
    return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
