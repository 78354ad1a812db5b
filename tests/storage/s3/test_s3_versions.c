/* Versions, object lock and the admin right, through S3 requests. */
#include "tests/support/s3_versions.h"

#define UNKNOWN_ID      "0123456789abcdef0123456789abcdef"
#define BYPASS          "\nx-amz-bypass-governance-retention:true"
#define DEFAULT(fields) LOCK_RULE("<Rule><DefaultRetention>" fields "</DefaultRetention></Rule>")
#define RETENTION(mode, date)                                                                                \
    "<Retention><Mode>" mode "</Mode><RetainUntilDate>" date "T00:00:00Z</RetainUntilDate></Retention>"
#define HOLD(status) "<LegalHold><Status>" status "</Status></LegalHold>"
#define OBJECT       "<Object><Key>k</Key><VersionId>%s</VersionId></Object>"

static void versioning_is_configured(void **state)
{
    (void)state;
    SEND(400, "MalformedXML", VERSIONING("enabled"), "PUT /ver?versioning");
    SEND(
        501, "MFA",
        "<VersioningConfiguration><Status>Enabled</Status><MfaDelete>Enabled</MfaDelete></VersioningConfiguration>",
        "PUT /ver?versioning");
    ASK(200, "\"></VersioningConfiguration>", "GET /ver?versioning");
    enable_versioning();
    ASK(200, "<Status>Enabled<", "GET /ver?versioning");
    put_version("k", "1");
    SEND(200, "", VERSIONING("Suspended"), "PUT /ver?versioning");
    ASK(200, "<Status>Suspended<", "GET /ver?versioning");
    SEND(200, "", "22", "PUT /ver/k");
    assert_false(gw_has("x-amz-version-id"));
    SEND(200, "", "333", "PUT /ver/k");
    ASK(200, "x-amz-version-id: null", "GET /ver/k");
    EXPECT_VERSIONS("*k:3 k:1 ");
    assert_string_equal(put_marker("k").text, "null");
    EXPECT_VERSIONS("*k:- k:1 ");
}

static void a_marker_hides_the_versions(void **state)
{
    (void)state;
    enable_versioning();
    const struct id first = put_version("k", "first"), marker = put_marker("k");
    ASK(404, "NoSuchKey", "GET /ver/k");
    assert_true(gw_has("x-amz-delete-marker: true") && gw_has(marker.text));
    ASK(405, "x-amz-delete-marker: true", "HEAD /ver/k?versionId=%s", marker.text);
    assert_true(gw_has("Last-Modified: Sun, 01 Jan 2096"));
    SEND(405, "", TAGGING(""), "PUT /ver/k?tagging&versionId=%s", marker.text);
    ASK(206, "\r\n\r\nirs", "GET /ver/k?versionId=%s\nrange:bytes=1-3", first.text);
    ASK(404, "NoSuchVersion", "GET /ver/k?versionId=" UNKNOWN_ID);
    ASK(404, "NoSuchVersion", "GET /ver/other?versionId=%s", first.text);
    ASK(400, "InvalidArgument", "GET /ver/k?versionId=1");
    ASK(400, "InvalidArgument", "DELETE /ver/k?versionId=");
    ASK(404, "NoSuchKey", "PUT /ver/copy\nx-amz-copy-source:ver/k");
    ASK(400, "InvalidRequest", "PUT /ver/copy\nx-amz-copy-source:ver/k?versionId=%s", marker.text);
    ASK(412, "", "DELETE /ver/k\nif-match:other");
    ASK(409, "BucketNotEmpty", "DELETE /ver");
    ASK(204, "x-amz-delete-marker: true", "DELETE /ver/k?versionId=%s", marker.text);
    ASK(200, first.text, "GET /ver/k");
    ASK(412, "", "DELETE /ver/k?versionId=%s\nx-amz-if-match-size:4", first.text);
    ASK(204, first.text, "DELETE /ver/k?versionId=%s\nx-amz-if-match-size:5", first.text);
    ASK(204, "", "DELETE /ver/k?versionId=%s", first.text);
    ASK(204, "", "DELETE /ver");
}

static void an_old_version_is_tagged_and_copied(void **state)
{
    (void)state;
    enable_versioning();
    const struct id first = put_version("k", "1");
    put_version("k", "22");
    SEND(200, first.text, TAGGING(TAG("a", "b")), "PUT /ver/k?tagging&versionId=%s", first.text);
    ASK(200, "<TagSet></TagSet>", "GET /ver/k?tagging");
    ASK(200, "<ObjectSize>1<", "GET /ver/k?attributes&versionId=%s\nx-amz-object-attributes:ObjectSize",
        first.text);
    ASK(400, "onto itself", "PUT /ver/k\nx-amz-copy-source:ver/k");
    ASK(200, first.text, "PUT /ver/k\nx-amz-copy-source:ver/k?versionId=%s", first.text);
    assert_string_not_equal(answered_id().text, first.text);
    ASK(200, TAG("a", "b"), "GET /ver/k?tagging");
    EXPECT_VERSIONS("*k:1 k:2 k:1 ");
    ASK(200, "", "PUT /test/k\nx-amz-copy-source:ver/k?versionId=%s", first.text);
    ASK(200, "<VersionId>null</VersionId><IsLatest>true", "GET /test?versions");
}

static void pages_of_any_size_list_each_version_once(void **state)
{
    (void)state;
    SEND(200, "", "1", "PUT /ver/a");
    SEND(200, "", "1", "PUT /ver/ab");
    enable_versioning();
    const struct id second = put_version("a", "22");
    put_version("d/x", "1");
    side_flush(&rig.sides[0]);
    put_marker("a");
    put_marker("d/x");
    put_marker("d/y/z");
    put_version("e", "");
    for (unsigned page = 1; page <= 9; page++)
        assert_string_equal(listed("", page), "*a:- a:2 a:1 *ab:1 *d/x:- d/x:1 *d/y/z:- *e:0 ");
    assert_string_equal(listed("&delimiter=/", 1), "*a:- a:2 a:1 *ab:1 d/ *e:0 ");
    assert_string_equal(listed("&delimiter=/&prefix=d/", 1), "*d/x:- d/x:1 d/y/ ");
    ASK(200, "<NextKeyMarker>ab<", "GET /ver?versions&key-marker=a&max-keys=1");
    ASK(400, "key-marker", "GET /ver?versions&version-id-marker=null");
    ASK(400, "InvalidArgument", "GET /ver?versions&key-marker=a&version-id-marker=x");
    ASK(204, "", "DELETE /ver/a?versionId=%s", second.text);
    ASK(200, "<NextKeyMarker>a</NextKeyMarker><NextVersionIdMarker>null<",
        "GET /ver?versions&key-marker=a&version-id-marker=%s&max-keys=1", second.text);
}

static void one_request_removes_all_but_the_locked_versions(void **state)
{
    char body[1024];
    (void)state;
    enable_lock();
    const struct id locked = put_version("k" LOCKED("GOVERNANCE", "2097-01-01"), "1"),
                    second = put_version("k", "22"), marker = put_marker("k");
    snprintf(body, sizeof body, "<Delete>" OBJECT OBJECT OBJECT OBJECT "</Delete>", marker.text, locked.text,
             second.text, UNKNOWN_ID);
    SEND(200, "<DeleteMarker>true</DeleteMarker><DeleteMarkerVersionId>", body, "POST /ver?delete");
    assert_true(gw_has("AccessDenied") && gw_has(UNKNOWN_ID "</VersionId></Deleted>"));
    EXPECT_VERSIONS("*k:1 ");
    SEND(200, "", body, "POST /ver?delete" BYPASS);
    EXPECT_VERSIONS("");
}

static void large_entries_are_deleted_in_several_transactions(void **state)
{
    static char large[3 << 20];
    struct bucket *b;
    (void)state;
    enable_versioning();
    memset(large, 'x', sizeof large - 1);
    RIG_OK(space_find(gw.options.space, "ver", &b, &rig.error));
    for (char key[] = "a"; *key <= 'c'; ++*key) {
        const struct bucket_entry e = {.key = bucket_key_of(key),
                                       .kind = BUCKET_OBJECT,
                                       .attribute_cnt = 1,
                                       .attributes = &(struct bucket_attribute){":large", large}};
        RIG_OK(bucket_write(b, &(struct bucket_change){.entry = &e}, 1, 0, NULL, &rig.error));
    }
    bucket_release(b);
    uint64_t serial = space_serial(gw.options.space);
    SEND(
        200, "<Key>c</Key><DeleteMarker>true",
        "<Delete><Object><Key>a</Key></Object><Object><Key>b</Key></Object><Object><Key>c</Key></Object></Delete>",
        "POST /ver?delete");
    assert_null(strstr(strstr(gw.got.bytes, "x-dsdn-durability") + 1, "x-dsdn-durability"));
    assert_int_equal(space_serial(gw.options.space), serial + 2);
    EXPECT_VERSIONS("*a:- a:0 *b:- b:0 *c:- c:0 ");
}

static void an_ordinary_key_destroys_nothing(void **state)
{
    char body[512];
    (void)state;
    enable_lock();
    gw.as = PLAIN_KEY;
    ASK(403, "--admin", "DELETE /ver");
    const struct id plain = put_version("k", "1");
    put_version("k" LOCKED("GOVERNANCE", "2097-01-01"), "22");
    SEND(200, "", HOLD("ON"), "PUT /ver/k?legal-hold");
    SEND(403, "--admin", HOLD("OFF"), "PUT /ver/k?legal-hold");
    SEND(200, "", RETENTION("GOVERNANCE", "2098-01-01"), "PUT /ver/k?retention");
    SEND(403, "--admin", "<Retention/>", "PUT /ver/k?retention" BYPASS);
    ASK(403, "--admin", "DELETE /ver/k?versionId=%s", plain.text);
    ASK(403, "--admin", "DELETE /ver/k?versionId=null");
    snprintf(body, sizeof body, "<Delete>" OBJECT "</Delete>", plain.text);
    SEND(200, "--admin", body, "POST /ver?delete" BYPASS);
    SEND(403, "--admin", VERSIONING("Suspended"), "PUT /ver?versioning");
    SEND(403, "--admin", LOCK_RULE(""), "PUT /ver?object-lock");
    SEND(403, "--admin", "<LifecycleConfiguration/>", "PUT /ver?lifecycle");
    ASK(403, "--admin", "DELETE /ver?lifecycle");
    ASK(403, "--admin", "PUT /new\nx-amz-bucket-object-lock-enabled:true");
    put_marker("k");
    EXPECT_VERSIONS("*k:- k:2 k:1 ");

    SEND(200, "", "1", "PUT /test/k");
    ASK(204, "", "DELETE /test/k?versionId=null");
    ASK(204, "", "DELETE /test");
}

static void object_lock_is_configured(void **state)
{
    (void)state;
    ASK(404, "ObjectLockConfigurationNotFoundError", "GET /ver?object-lock");
    SEND(409, "InvalidBucketState", LOCK_RULE(""), "PUT /ver?object-lock");
    ASK(409, "without object lock", "PUT /ver\nx-amz-bucket-object-lock-enabled:true");
    SEND(400, "InvalidRequest", "1", "PUT /ver/k" LOCKED("GOVERNANCE", "2097-01-01"));
    ASK(200, "", "PUT /new\nx-amz-bucket-object-lock-enabled:True");
    SEND(409, "InvalidBucketState", VERSIONING("Suspended"), "PUT /new?versioning");
    SEND(400, "InvalidRetentionPeriod", DEFAULT("<Mode>GOVERNANCE</Mode><Days>65537</Days>"),
         "PUT /new?object-lock");
    SEND(400, "MalformedXML", DEFAULT("<Mode>GOVERNANCE</Mode><Days>1</Days><Years>1</Years>"),
         "PUT /new?object-lock");
    SEND(400, "--lock-max", DEFAULT("<Mode>COMPLIANCE</Mode><Years>2</Years>"), "PUT /new?object-lock");
    SEND(200, "", DEFAULT("<Mode>GOVERNANCE</Mode><Days>3</Days>"), "PUT /new?object-lock");
    ASK(200, "<Mode>GOVERNANCE</Mode><Days>3</Days>", "GET /new?object-lock");
    SEND(200, "x-dsdn-sealed: false", "1", "PUT /new/k");
    ASK(200, "retain-until-date: 2096-01-04T12:", "HEAD /new/k");
    SEND(200, "", LOCK_RULE(""), "PUT /new?object-lock");
    ASK(200, "", "PUT /new/copy\nx-amz-copy-source:new/k");
    ASK(404, "NoSuchObjectLockConfiguration", "GET /new/copy?retention");
}

static void a_lock_comes_with_any_kind_of_upload(void **state)
{
    char upload[GW_CAP], parts[512] = "";
    (void)state;
    enable_lock();
    SEND(400, "InvalidArgument", "1", "PUT /ver/k\nx-amz-object-lock-mode:GOVERNANCE");
    SEND(400, "future", "1", "PUT /ver/k" LOCKED("GOVERNANCE", "2095-01-01"));
    SEND(400, "InvalidArgument", "1", "PUT /ver/k" LOCKED("GOVERNANCE", "2097-02-30"));
    SEND(400, "--lock-max", "1", "PUT /ver/k" LOCKED("COMPLIANCE", "2098-01-01"));
    put_version(
        "k\nx-amz-object-lock-mode:GOVERNANCE\nx-amz-object-lock-retain-until-date:2097-01-01T07:00:00.25+07:00",
        "1");
    ASK(200, "<RetainUntilDate>2097-01-01T00:00:00.250Z<", "GET /ver/k?retention");
    put_version("copy\nx-amz-copy-source:ver/k\nx-amz-object-lock-legal-hold:ON", "");
    ASK(200, "x-amz-object-lock-legal-hold: ON", "HEAD /ver/copy");
    assert_false(gw_has("GOVERNANCE"));
    const struct id copy = answered_id();
    ASK(403, "legal hold", "DELETE /ver/copy?versionId=%s" BYPASS, copy.text);
    SEND(200, "", HOLD("OFF"), "PUT /ver/copy?legal-hold");
    ASK(204, "", "DELETE /ver/copy?versionId=%s", copy.text);

    ASK(200, "", "POST /ver/big?uploads" LOCKED("GOVERNANCE", "2099-01-01"));
    assert_true(gw_between(NULL, "<UploadId>", "<", upload, sizeof upload));
    SEND(200, "", "part", "PUT /ver/big?uploadId=%s&partNumber=1", upload);
    list_part(parts, 1);
    SEND(200, "", parts, "POST /ver/big?uploadId=%s", upload);
    const struct id big = answered_id();
    SEND(200, big.text, parts, "POST /ver/big?uploadId=%s", upload);
    ASK(403, "until 2099-01-01", "DELETE /ver/big?versionId=%s", big.text);
    SEND(200, "", "<Retention/>", "PUT /ver/big?retention" BYPASS);
    ASK(204, "", "DELETE /ver/big?versionId=%s", big.text);
}

static void a_policy_does_not_carry_the_admin_right_beyond_its_scope(void **state)
{
    static const char *const outsiders[] = {"other-bucket", "other-prefix"};
    char deletion[2 * GW_CAP];
    (void)state;
    gw_add_key(outsiders[0], (struct s3_scope){.buckets = "test", .write = true, .admin = true});
    gw_add_key(outsiders[1],
               (struct s3_scope){.buckets = "ver", .prefix = "own/", .write = true, .admin = true});
    enable_lock();
    SEND(204, "",
         "{\"Statement\":[{\"Effect\":\"Allow\",\"Principal\":\"*\",\"Action\":\"*\","
         "\"Resource\":\"arn:aws:s3:::ver/*\"}]}",
         "PUT /ver?policy");
    put_version("held\nx-amz-object-lock-legal-hold:ON", "1");
    put_version("locked" LOCKED("GOVERNANCE", "2096-01-05"), "1");
    for (size_t i = 0; i < sizeof outsiders / sizeof *outsiders; i++) {
        gw.as = outsiders[i];
        const struct id id = put_version("k", "1");
        SEND(403, "", "<LegalHold><Status>OFF</Status></LegalHold>", "PUT /ver/held?legal-hold");
        SEND(403, "", "<Retention/>", "PUT /ver/locked?retention\nx-amz-bypass-governance-retention:true");
        ASK(403, "", "DELETE /ver/k?versionId=%s", id.text);
        (void)snprintf(deletion, sizeof deletion,
                       "<Delete><Object><Key>k</Key><VersionId>%.32s</VersionId></Object></Delete>", id.text);
        SEND(200, "AccessDenied", deletion, "POST /ver?delete");
    }
    const struct id own = put_version("own/k", "1");
    ASK(204, "", "DELETE /ver/own/k?versionId=%s", own.text);
    gw.as = GW_OWNER;
    EXPECT_VERSIONS("*held:1 *k:1 k:1 *locked:1 ");
}

static void compliance_binds_every_key_until_its_date(void **state)
{
    (void)state;
    enable_lock();
    const struct id id = put_version("k" LOCKED("COMPLIANCE", "2096-01-03"), "1");
    assert_true(gw_has("x-dsdn-sealed: false"));
    RIG_OK(space_reached(gw.options.space, NULL, space_serial(gw.options.space), BUCKET_SEALED, &rig.error));
    rig_turns(20);
    SEND(200, "", TAGGING(TAG("a", "b")), "PUT /ver/k?tagging");
    ASK(200, "x-dsdn-sealed: true", "HEAD /ver/k");
    SEND(403, "COMPLIANCE", RETENTION("COMPLIANCE", "2096-01-02"), "PUT /ver/k?retention" BYPASS);
    SEND(403, "COMPLIANCE", RETENTION("GOVERNANCE", "2096-01-09"), "PUT /ver/k?retention" BYPASS);
    SEND(200, "x-dsdn-sealed: false", RETENTION("COMPLIANCE", "2096-01-04"), "PUT /ver/k?retention");
    pass_hours(59);
    ASK(403, "COMPLIANCE", "DELETE /ver/k?versionId=%s" BYPASS, id.text);
    pass_hours(1);
    ASK(204, "", "DELETE /ver/k?versionId=%s", id.text);
    ASK(204, "", "DELETE /ver");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        VERSIONS_TEST(versioning_is_configured),
        VERSIONS_TEST(a_marker_hides_the_versions),
        VERSIONS_TEST(an_old_version_is_tagged_and_copied),
        VERSIONS_TEST(pages_of_any_size_list_each_version_once),
        VERSIONS_TEST(one_request_removes_all_but_the_locked_versions),
        VERSIONS_TEST(large_entries_are_deleted_in_several_transactions),
        VERSIONS_TEST(an_ordinary_key_destroys_nothing),
        VERSIONS_TEST(object_lock_is_configured),
        VERSIONS_TEST(a_lock_comes_with_any_kind_of_upload),
        VERSIONS_TEST(a_policy_does_not_carry_the_admin_right_beyond_its_scope),
        VERSIONS_TEST(compliance_binds_every_key_until_its_date),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
