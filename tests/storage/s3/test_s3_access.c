/* ACLs, bucket policies and requests without a signature. */
#include "tests/support/s3_rig.h"

#include "products/storage/s3/call.h"

#include <sodium.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define PUBLIC       "\nx-amz-acl:public-read"
#define MANAGER      "manager-key"
#define TENANT       "tenant-key"
#define STRANGER     "stranger-key"
#define BLOCK(name)                                                                                          \
    "<PublicAccessBlockConfiguration><" name ">true</" name "></PublicAccessBlockConfiguration>"
#define TAGS(value) "<Tagging><TagSet><Tag><Key>t</Key><Value>" value "</Value></Tag></TagSet></Tagging>"

#define USER(name) "{'AWS':'arn:aws:iam:::user/" name "'}"
#define RULE(effect, who, action, path, more)                                                                \
    "{'Effect':'" effect "','Principal':" who ",'Action':'" action "','Resource':'arn:aws:s3:::test" path    \
    "'" more "}"
#define ALLOW(action, path, more) RULE("Allow", "'*'", action, path, more)
#define DENY(action, path, more)  RULE("Deny", "'*'", action, path, more)
#define WHEN(how, key, value)     ",'Condition':{'" how "':{'" key "':" value "}}"

#define AS(key, request) (gw.as = (key), request, gw.as = GW_OWNER)

static int setup(void **state)
{
    gw_setup(state);
    struct bucket_settings old = gw.options.defaults;
    strcpy(old.name, "old");
    RIG_OK(space_create(gw.options.space, &old, NULL, NULL, &rig.error));
    side_flush(&rig.sides[0]);
    gw_stop();
    side_make_format_1(side_start(0), "old");
    side_stop(&rig.sides[0]);
    gw_start();
    SEND(200, "", "secret", "PUT /test/k");
    SEND(200, "", "hello", "PUT /test/a/k\ncontent-type:text/html\nx-amz-tagging:s=1&t=open%%20door");
    gw_add_key(MANAGER, (struct s3_scope){.buckets = "test", .write = true});
    gw_add_key(TENANT, (struct s3_scope){.buckets = "test", .prefix = "a/", .write = true});
    gw_add_key(STRANGER, (struct s3_scope){.buckets = "old", .write = true, .admin = true});
    return 0;
}

static void put_policy(int status, const char *text, const char *statements)
{
    char policy[2048];
    snprintf(policy, sizeof policy, "{'Version':'2012-10-17','Statement':[%s]}", statements);
    for (char *at = policy; (at = strchr(at, '\''));) *at = '"';
    SEND(status, text, policy, "PUT /test?policy");
    if (status == 204) ASK(200, policy, "GET /test?policy");
}

static void restart(void)
{
    side_flush(&rig.sides[0]);
    gw_stop();
    gw_start();
}

/* ---- ACLs ---- */

static void an_acl_opens_only_its_object(void **state)
{
    static const char *const closed[] = {"/test/k",   "/test/none", "/test",         "/none/k",
                                         "/old/k",    "/",          "/test/a/k?acl", "/test/a/k?tagging",
                                         "/test/copy"};
    (void)state;
    AS(NULL, ASK(403, "", "GET /test/a/k"));
    ASK(200, "", "PUT /test/a/k?acl" PUBLIC);
    ASK(200, "", "PUT /test/copy\nx-amz-copy-source:test/a/k");
    restart();
    ASK(200, "AllUsers", "GET /test/a/k?acl");
    AS(NULL, ASK(200, "Content-Security-Policy: sandbox", "GET /test/a/k?123"));
    expect_body(bucket_key_of("hello"));
    AS(NULL, ASK(400, "signed", "GET /test/a/k?response-content-type=a/b"));
    for (size_t i = 0; i < COUNT(closed); i++) AS(NULL, ASK(403, ">Access Denied<", "GET %s", closed[i]));
    AS(NULL, ASK(403, "", "DELETE /test/a/k"));
    ASK(200, "", "PUT /test/a/k?acl\nx-amz-acl:authenticated-read");
    AS(NULL, ASK(403, "", "GET /test/a/k"));
    AS(STRANGER, ASK(200, "hello", "GET /test/a/k"));
    ASK(200, "", "PUT /test/a/k?acl\nx-amz-acl:private");
    AS(STRANGER, ASK(403, "", "GET /test/a/k"));
}

static void a_bucket_acl_opens_only_the_listing(void **state)
{
    (void)state;
    ASK(400, "", "PUT /test?acl\nx-amz-acl:public-read-write");
    ASK(409, "PutBucketAcl", "PUT /test" PUBLIC);
    ASK(200, "", "PUT /test?acl\nx-amz-grant-read:uri=\"http://acs.amazonaws.com/groups/global/AllUsers\"");
    ASK(200, "<IsPublic>true", "GET /test?policyStatus");
    AS(NULL, ASK(200, "<Key>k<", "GET /test?list-type=2"));
    AS(NULL, ASK(403, "", "GET /test/k"));
    AS(NULL, ASK(404, "NoSuchKey", "GET /test/none"));

    ASK(200, "", "PUT /new" PUBLIC);
    AS(NULL, ASK(200, "", "HEAD /new"));
    ASK(204, "", "DELETE /new");
    AS(NULL, ASK(404, "NoSuchBucket", "GET /new"));
    ASK(200, "", "PUT /new");
    AS(NULL, ASK(403, "", "GET /new"));
}

static void an_object_that_turns_private_meanwhile_is_not_served(void **state)
{
    (void)state;
    SEND(200, "", "open", "PUT /test/k" PUBLIC);
    GW_UNTIL(!s3_api_stats(gw.api).active);
    int fd;
    AS(NULL, fd = gw_open("GET /test/k", 1));
    GW_UNTIL(s3_api_stats(gw.api).active);
    SEND(200, "", "secret", "PUT /test/k");
    gw_send(fd, bucket_key_of("x"));
    assert_int_equal(gw_close(fd), 403);
}

static void what_was_private_does_not_turn_public(void **state)
{
    (void)state;
    ASK(400, "put-public-access-block", "PUT /old/k" PUBLIC);
    ASK(200, "", "PUT /old/converts");
    side_flush(&rig.sides[0]);
    ASK(400, "put-public-access-block", "PUT /old/k" PUBLIC);
    restart();
    ASK(400, "put-public-access-block", "PUT /old/k" PUBLIC);
    SEND(200, "", "<PublicAccessBlockConfiguration/>", "PUT /old?publicAccessBlock");
    ASK(200, "", "PUT /old/k" PUBLIC);
    AS(NULL, ASK(200, "", "GET /old/k"));
    gw.options.tolerated = "x-amz-acl";
    restart();
    ASK(200, "x-dsdn-ignored: x-amz-acl", "PUT /test/k" PUBLIC);
    AS(NULL, ASK(403, "", "GET /test/k"));
}

static void the_block_and_the_ownership_close_a_bucket(void **state)
{
    static const char enforced[] =
        "<OwnershipControls><Rule><ObjectOwnership>BucketOwnerEnforced</ObjectOwnership></Rule></OwnershipControls>";
    (void)state;
    ASK(200, "", "PUT /test/k?acl" PUBLIC);
    SEND(200, "", BLOCK("BlockPublicAcls"), "PUT /test?publicAccessBlock");
    ASK(200, "<BlockPublicAcls>true</BlockPublicAcls><IgnorePublicAcls>false", "GET /test?publicAccessBlock");
    ASK(403, "BlockPublicAcls", "POST /test/j?uploads" PUBLIC);
    AS(NULL, ASK(200, "", "GET /test/k"));
    SEND(200, "", BLOCK("IgnorePublicAcls"), "PUT /test?publicAccessBlock");
    AS(NULL, ASK(403, "", "GET /test/k"));

    SEND(200, "", BLOCK("BlockPublicPolicy"), "PUT /test?publicAccessBlock");
    put_policy(403, "BlockPublicPolicy", ALLOW("s3:GetObject", "/a/*", ""));
    put_policy(403, "", ALLOW("s3:GetObject", "/a/*", WHEN("IpAddress", "aws:SourceIp", "'128.0.0.0/1'")));
    put_policy(204, "", ALLOW("s3:GetObject", "/a/*", WHEN("IpAddress", "aws:SourceIp", "'127.0.0.0/8'")));
    SEND(200, "", BLOCK("RestrictPublicBuckets"), "PUT /test?publicAccessBlock");
    AS(NULL, ASK(200, "", "GET /test/a/k"));
    put_policy(204, "", ALLOW("s3:GetObject", "/a/*", ""));
    AS(NULL, ASK(403, "", "GET /test/a/k"));
    ASK(204, "", "DELETE /test?publicAccessBlock");
    AS(NULL, ASK(200, "", "GET /test/a/k"));

    SEND(200, "", enforced, "PUT /test?ownershipControls");
    AS(NULL, ASK(403, "", "GET /test/k"));
    ASK(400, "AccessControlListNotSupported", "PUT /test?acl" PUBLIC);
    ASK(204, "", "DELETE /test?ownershipControls");
    ASK(200, "", "PUT /test?acl" PUBLIC);
    SEND(400, "InvalidBucketAclWithObjectOwnership", enforced, "PUT /test?ownershipControls");
}

/* ---- policies ---- */

static void every_operation_has_an_action(void **state)
{
    char buffer[ACTION_CAP];
    (void)state;
    for (const struct operation *op = s3_operations; op->name; op++)
        if (!op->without_bucket && !s3_policy_knows_action(operation_action(op, buffer)))
            fail_msg("%s", op->name);
}

static void a_policy_that_would_not_be_obeyed_is_refused(void **state)
{
    static const struct dsdn_pair cases[] = {
        {"no Statement", ""},
        {"not valid JSON", "{"},
        {"Effect", RULE("deny", "'*'", "s3:*", "", "")},
        {"Conditions", DENY("s3:*", "", ",'Conditions':{}")},
        {"NotAction", DENY("s3:*", "", ",'NotAction':'s3:*'")},
        {"s3:GetObjects", DENY("s3:GetObjects", "/*", "")},
        {"not within", DENY("s3:GetObject", "2/*", "")},
        {"applies", DENY("s3:GetObject", "", "")},
        {"variables", DENY("s3:GetObject", "/${aws:username}/*", "")},
        {"only an access key", ALLOW("s3:DeleteObjectVersion", "/*", "")},
        {"nobody", RULE("Deny", USER("nobody"), "s3:*", "", "")},
        {"principal", RULE("Deny", "{'AWS':'arn:aws:iam::99:root'}", "s3:*", "", "")},
        {"Service", RULE("Allow", "{'Service':'a'}", "s3:*", "", "")},
        {"aws:SourceVpc", DENY("s3:*", "", WHEN("StringEquals", "aws:SourceVpc", "'a'"))},
        {"operator", DENY("s3:*", "", WHEN("ForAnyValue:StringLike", "s3:prefix", "'a'"))},
        {"cannot compare", DENY("s3:*", "", WHEN("StringEquals", "aws:SourceIp", "'a'"))},
        {"does not suit", DENY("s3:*", "", WHEN("IpAddress", "aws:SourceIp", "'10.0.0.0/33'"))},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) put_policy(400, cases[i].name, cases[i].value);
    ASK(404, "NoSuchBucketPolicy", "GET /test?policy");
}

static void conditions_and_wildcards_select_requests(void **state)
{
#define READ_IF(how, key, value) ALLOW("s3:GetObject", "/*", WHEN(how, key, value))
    static const struct {
        int status;
        const char *statements;
    } cases[] = {
        {200, ALLOW("S3:get*", "/?/*k", "")},
        {403, ALLOW("s3:GetObject", "/A/*", "")},
        {403, ALLOW("s3:GetObject", "/a/", "")},
        {403, ALLOW("*", "*", "") "," DENY("s3:GetObject", "/a/*", "")},
        {200, "{'Effect':'Allow','Principal':'*','NotAction':'s3:Put*','NotResource':'arn:aws:s3:::test/k'}"},
        {403, RULE("Allow", "{'AWS':'arn:aws:iam::0123:root'}", "s3:*", "/*", "")},
        {200, READ_IF("IpAddress", "aws:SourceIp", "['10.0.0.0/8','127.0.0.1']")},
        {403, READ_IF("NotIpAddress", "aws:sourceip", "['10.0.0.0/8','127.0.0.1']")},
        {200, READ_IF("Bool", "aws:SecureTransport", "false")},
        {403, READ_IF("Bool", "aws:SecureTransport", "'true'")},
        {200, READ_IF("StringLike", "aws:Referer", "'https://*.test/*'")},
        {403, READ_IF("StringEquals", "aws:Referer", "'https://A.test/'")},
        {200, READ_IF("StringEqualsIgnoreCase", "aws:Referer", "'https://A.test/'")},
        {403, READ_IF("StringLike", "aws:UserAgent", "'*'")},
        {200, READ_IF("StringLikeIfExists", "aws:UserAgent", "'x'")},
        {200, READ_IF("StringNotEquals", "aws:UserAgent", "'x'")},
        {403, READ_IF("Null", "aws:Referer", "true")},
        {200, READ_IF("DateGreaterThan", "aws:CurrentTime", "'2001-01-01'")},
        {200, READ_IF("DateGreaterThan", "aws:CurrentTime", "'2001-01-01T00:00Z'")},
        {403, READ_IF("DateLessThan", "aws:CurrentTime", "'2001-01-01T00:00:00Z'")},
        {200, READ_IF("StringEquals", "s3:ExistingObjectTag/t", "'open door'")},
        {403, READ_IF("StringEquals", "s3:ExistingObjectTag/s", "'open door'")},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        put_policy(204, "", cases[i].statements);
        AS(NULL, ASK(cases[i].status, "", "GET /test/a/k?case=%zu\nreferer:https://a.test/", i));
        AS(NULL, ASK(403, "", "GET /test/.dsdn/conflicts/1/k"));
    }
    put_policy(
        204, "",
        ALLOW("s3:ListBucket", "", ",'Condition':{'StringLike':{'s3:prefix':'a/*'},'NumericLessThanEqualsIfExists':{'s3:max-keys':5}}") "," ALLOW(
            "s3:GetObject", "/*", ""));
    gw.as = NULL;
    ASK(200, "a/k", "GET /test?prefix=a/&max-keys=5");
    ASK(403, "", "GET /test?prefix=a/&max-keys=6");
    ASK(403, "", "GET /test");
    ASK(404, "", "GET /test/a/none");
    ASK(403, "", "GET /test/none");
}

static void a_denial_covers_every_way_to_the_object(void **state)
{
    (void)state;
    put_policy(204, "", DENY("s3:GetObject", "/k", "") "," DENY("s3:DeleteObject", "/k", ""));
    restart();
    ASK(403, "policy denies s3:GetObject", "GET /test/k");
    ASK(403, "", "GET /test/k?versionId=null");
    ASK(403, "", "GET /test/k?attributes\nx-amz-object-attributes:ETag");
    ASK(403, "", "PUT /old/k\nx-amz-copy-source:test/k");
    ASK(403, "", "DELETE /test/k?versionId=null");
    SEND(200, "<Key>k</Key><Code>AccessDenied",
         "<Delete><Object><Key>k</Key></Object><Object><Key>a/k</Key></Object></Delete>",
         "POST /test?delete");
    ASK(404, "", "GET /test/a/k");

    put_policy(204, "", DENY("*", "*", ""));
    ASK(403, "", "GET /test");
    ASK(204, "", "DELETE /test?policy");
    ASK(200, "secret", "GET /test/k");
}

static void a_policy_can_require_encryption_and_tags(void **state)
{
    char id[GW_CAP], list[512] = "";
    (void)state;
    put_policy(204, "", DENY("s3:PutObject", "/*", WHEN("Null", "s3:x-amz-server-side-encryption", "true")));
    ASK(403, "", "PUT /test/j\nx-amz-server-side-encryption:");
    ASK(403, "", "POST /test/j?uploads");
    start_upload("j", "\nx-amz-server-side-encryption:AES256" PUBLIC, id);
    SEND(200, "", "part", "PUT /test/j?partNumber=1&uploadId=%s", id);
    list_part(list, 1);
    SEND(200, "", list, "POST /test/j?uploadId=%s", id);
    AS(NULL, ASK(200, "part", "GET /test/j"));

    put_policy(204, "",
               DENY("s3:PutObjectTagging", "/*", WHEN("StringNotEquals", "s3:RequestObjectTag/t", "'good'")));
    ASK(403, "", "PUT /test/j\nx-amz-tagging:t=bad");
    SEND(403, "", TAGS("bad"), "PUT /test/j?tagging");
    SEND(200, "", TAGS("good"), "PUT /test/j?tagging");
    AS(STRANGER, SEND(403, "", TAGS("good"), "PUT /test/j?tagging"));
}

static void a_limited_key_cannot_widen_its_rights(void **state)
{
    static const char *const lifts[] = {"PUT /test?policy", "DELETE /test?policy",
                                        "DELETE /test?publicAccessBlock", "DELETE /test?ownershipControls",
                                        "DELETE /test"};
    (void)state;
    AS(TENANT, ASK(403, "prefix", "PUT /test/a/j" PUBLIC));
    put_policy(204, "",
               RULE("Deny", USER(MANAGER), "s3:GetObject", "/k", "") "," RULE("Allow", USER(TENANT),
                                                                              "s3:PutObjectAcl", "/a/*", ""));
    AS(TENANT, ASK(200, "", "PUT /test/a/j" PUBLIC));
    ASK(200, "", "GET /test/k");
    gw.as = MANAGER;
    for (size_t i = 0; i < COUNT(lifts); i++) ASK(403, "--admin", "%s", lifts[i]);
    ASK(403, "", "PUT /test/k?acl" PUBLIC);
    ASK(200, "", "PUT /test/a/k?acl" PUBLIC);
}

static void a_key_that_expires_grants_nothing_that_outlasts_it(void **state)
{
    const struct s3_key key = {.id = "guest-key",
                               .secret = "guest-key",
                               .name = "guest",
                               .scope = {.buckets = "*", .write = true},
                               .expires = INT64_MAX};
    (void)state;
    RIG_OK(s3_keys_add(&gw.keys, &key, &rig.error));
    AS(key.id, ASK(200, "", "PUT /test/j"));
    AS(key.id, put_policy(403, "--admin", ALLOW("s3:GetObject", "/*", "")));
    AS(key.id, ASK(403, "expiry", "PUT /test/k?acl" PUBLIC));
    AS(key.id, ASK(403, "expiry", "PUT /test?acl" PUBLIC));
    AS(NULL, ASK(403, "", "GET /test/k"));
}

static void a_policy_grants_no_admin_right_and_no_unsigned_write(void **state)
{
    (void)state;
    gw_add_key("admin-key", (struct s3_scope){.buckets = "test", .write = true, .admin = true});
    AS("admin-key",
       SEND(200, "", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>",
            "PUT /test?versioning"));
    AS("admin-key", put_policy(204, "x-dsdn-ignored: anonymous-writes", ALLOW("*", "*", "")));
    AS(NULL, ASK(403, "needs a signature", "PUT /test/k"));
    AS(NULL, ASK(403, "", "GET /test?policy"));
    AS(MANAGER, ASK(403, "", "DELETE /test/k?versionId=null"));
    gw.as = STRANGER;
    SEND(200, "", "new", "PUT /test/k");
    ASK(403, "", "DELETE /test/k?versionId=null");
    SEND(200, "AccessDenied", "<Delete><Object><Key>k</Key><VersionId>null</VersionId></Object></Delete>",
         "POST /test?delete");
    ASK(403, "", "DELETE /test?lifecycle");
    ASK(403, "", "DELETE /test?policy");
    AS(NULL, ASK(200, "secret", "GET /test/k?versionId=null"));
    put_policy(204, "", ALLOW("s3:GetObject", "/*", ""));
    AS(NULL, ASK(403, "", "GET /test/k?versionId=null"));
    ASK(204, "", "DELETE /test/k");
    AS(NULL, ASK(403, "", "GET /test/k"));
    assert_false(gw_has("delete-marker"));
}

static void the_policy_of_another_writer_applies(void **state)
{
    const struct bucket_entry entry = {.key = bucket_key_of("\377cpolicy"),
                                       .kind = BUCKET_OBJECT,
                                       .attribute_cnt = 1,
                                       .attributes = &(struct bucket_attribute){":value", "{\"Future\":1}"}};
    struct bucket *bucket;
    (void)state;
    side_flush(&rig.sides[0]);
    ASK(200, "", "GET /test/k");
    struct space *other = gw_start_command()->space;
    RIG_OK(space_find(other, "test", &bucket, &rig.error));
    RIG_OK(bucket_write(bucket, &(struct bucket_change){.entry = &entry}, 1, 0, NULL, &rig.error));
    bucket_release(bucket);
    side_flush(&rig.sides[1]);
    ASK(403, "cannot obey", "GET /test/k");
    ASK(204, "", "DELETE /test?policy");
    ASK(200, "", "GET /test/k");
}

/* ---- costs ---- */

static void unsigned_requests_are_bounded(void **state)
{
    static const uint8_t zeros[1 << 20];
    int fds[ANONYMOUS_SHARE];
    (void)state;
    SEND_VIEW(200, "", ((struct dsdn_view){zeros, sizeof zeros}), "PUT /test/k" PUBLIC);
    gw.options.public_bytes = 3 * sizeof zeros;
    restart();
    for (size_t i = 0; i < COUNT(fds); i++) AS(NULL, fds[i] = gw_open("GET /test/k", 1));
    GW_UNTIL(s3_api_stats(gw.api).active == COUNT(fds) && !s3_api_stats(gw.api).waiting);
    AS(NULL, ASK(503, "in progress", "GET /test/k"));
    ASK(200, "", "HEAD /test/k");
    for (size_t i = 0; i < COUNT(fds); i++) close(fds[i]);
    GW_UNTIL(!s3_api_stats(gw.api).active);
    for (int i = 0; i < 2; i++) AS(NULL, ASK(200, "", "GET /test/k"));
    AS(NULL, ASK(503, "--public-limit", "GET /test/k"));
    assert_int_equal(gw.failures, 1);
    ASK(200, "", "GET /test/k");
    gw.options.public_bytes = 0;
    restart();
    AS(NULL, ASK(403, "", "GET /test/k"));
}

static void a_cache_keeps_answers_for_other_origins_apart(void **state)
{
    (void)state;
    ASK(200, "", "PUT /test/k?acl" PUBLIC);
    SEND(
        200, "",
        "<CORSConfiguration><CORSRule><AllowedOrigin>https://a.test</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>",
        "PUT /test?cors");
    AS(NULL, ASK(200, "Vary: Origin\r", "GET /test/k"));
    AS(NULL, ASK(200, "Access-Control-Allow-Origin: https://a.test", "GET /test/k\norigin:https://a.test"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, gw_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_acl_opens_only_its_object),
        TEST(a_bucket_acl_opens_only_the_listing),
        TEST(an_object_that_turns_private_meanwhile_is_not_served),
        TEST(what_was_private_does_not_turn_public),
        TEST(the_block_and_the_ownership_close_a_bucket),
        TEST(every_operation_has_an_action),
        TEST(a_policy_that_would_not_be_obeyed_is_refused),
        TEST(conditions_and_wildcards_select_requests),
        TEST(a_denial_covers_every_way_to_the_object),
        TEST(a_policy_can_require_encryption_and_tags),
        TEST(a_limited_key_cannot_widen_its_rights),
        TEST(a_key_that_expires_grants_nothing_that_outlasts_it),
        TEST(a_policy_grants_no_admin_right_and_no_unsigned_write),
        TEST(the_policy_of_another_writer_applies),
        TEST(unsigned_requests_are_bounded),
        TEST(a_cache_keeps_answers_for_other_origins_apart),
    };
    return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
