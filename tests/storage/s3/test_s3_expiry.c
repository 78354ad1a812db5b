/* Lifecycle rules: what is accepted, what the headers announce, and what upkeep deletes. */
#include "tests/support/s3_versions.h"

#include "products/storage/buckets/lifecycle.h"
#include "products/storage/buckets/upkeep.h"

#define RULE(filter, actions) "<Rule><Filter>" filter "</Filter><Status>Enabled</Status>" actions "</Rule>"
#define NAMED(id, rest)       "<Rule><ID>" id "</ID>" rest "</Rule>"
#define ALL_OBJECTS           "<Prefix></Prefix><Status>Enabled</Status>"
#define PREFIX(text)          "<Prefix>" text "</Prefix>"
#define DAYS(n)               "<Expiration><Days>" #n "</Days></Expiration>"
#define DATE(text)            "<Expiration><Date>" text "</Date></Expiration>"
#define MARKERS               "<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>"
#define OLD(n, more)                                                                                         \
    "<NoncurrentVersionExpiration><NoncurrentDays>" #n "</NoncurrentDays>" more                              \
    "</NoncurrentVersionExpiration>"
#define KEEP(n) "<NewerNoncurrentVersions>" #n "</NewerNoncurrentVersions>"
#define UPLOADS(n)                                                                                           \
    "<AbortIncompleteMultipartUpload><DaysAfterInitiation>" #n                                               \
    "</DaysAfterInitiation></AbortIncompleteMultipartUpload>"
#define SIZES(above, below)                                                                                  \
    "<ObjectSizeGreaterThan>" #above "</ObjectSizeGreaterThan><ObjectSizeLessThan>" #below                   \
    "</ObjectSizeLessThan>"
#define PUT_RULES(status, text, rules)                                                                       \
    SEND(status, text, "<LifecycleConfiguration>" rules "</LifecycleConfiguration>", "PUT /ver?lifecycle")

static void upkeep_after(uint64_t hours)
{
    struct upkeep_report report;
    pass_hours(hours);
    RIG_OK(space_upkeep(gw.options.space, "ver", UPKEEP_COMPACT, &report, &rig.error));
}

static void rules_are_returned_as_they_were_given(void **state)
{
#define GIVEN                                                                                                \
    NAMED("a &quot;\\&#x1;", ALL_OBJECTS MARKERS OLD(2, KEEP(3)) UPLOADS(4))                                 \
    NAMED("b", "<Filter></Filter><Status>Disabled</Status>" DATE("2100-01-01T00:00:00.000Z"))                \
    NAMED("c", "<Filter><And>" PREFIX("é/") TAG("z", "a&amp;b+ c") TAG("a", "")                              \
                   SIZES(0, 9) "</And></Filter><Status>Enabled</Status>" DAYS(1))
    (void)state;
    PUT_RULES(200, "", GIVEN);
    side_flush(&rig.sides[0]);
    gw_stop();
    gw_start();
    ASK(200, GIVEN, "GET /ver?lifecycle");
    ASK(204, "", "DELETE /ver?lifecycle");
    ASK(404, "NoSuchLifecycleConfiguration", "GET /ver?lifecycle");
}

static void wrong_rules_are_refused(void **state)
{
    (void)state;
    gw_stop();
    gw.options.tolerated = "Prefx";
    gw_start();
    PUT_RULES(400, "It is Prefx", RULE("<Prefx>a</Prefx>", DAYS(1)));
    PUT_RULES(400, "1 to 1000 rules", "");
    PUT_RULES(400, "one action", RULE("", ""));
    PUT_RULES(400, "Filter or Prefix", NAMED("a", "<Status>Enabled</Status>" DAYS(1)));
    PUT_RULES(400, "Filter or Prefix", RULE("", PREFIX("a") DAYS(1)));
    PUT_RULES(400, "MalformedXML", RULE("logs/", DAYS(1)));
    PUT_RULES(400, "MalformedXML", RULE("<Suffix>a</Suffix>", DAYS(1)));
    PUT_RULES(400, "exclude", RULE(PREFIX("a") "<And>" PREFIX("b") "</And>", DAYS(1)));
    PUT_RULES(400, "same ID", NAMED("a", ALL_OBJECTS DAYS(1)) NAMED("a", ALL_OBJECTS DAYS(2)));
    PUT_RULES(400, "same key", RULE("<And>" TAG("a", "1") TAG("a", "2") "</And>", DAYS(1)));
    PUT_RULES(400, "InvalidArgument", RULE("", DAYS(0)));
    PUT_RULES(400, "InvalidArgument", RULE("", DAYS(-1)));
    PUT_RULES(400, "InvalidArgument", RULE("", DAYS(2147483648)));
    PUT_RULES(400, "InvalidArgument", RULE("", OLD(1, KEEP(101))));
    PUT_RULES(400, "InvalidArgument", RULE(SIZES(5, 5), DAYS(1)));
    PUT_RULES(400, "midnight", RULE("", DATE("2100-01-01T00:00:00+01:00")));
    PUT_RULES(400, "one of Days", RULE("", "<Expiration/>"));
    PUT_RULES(400, "InvalidRequest", RULE(TAG("a", "b"), MARKERS));
    PUT_RULES(400, "InvalidRequest", RULE(SIZES(1, 5), UPLOADS(1)));
    PUT_RULES(501, "Transitions", RULE("", DAYS(9) "<Transition><Days>1</Days></Transition>"));
    ASK(404, "", "GET /ver?lifecycle");
}

static void a_stored_rule_with_an_unknown_condition_is_not_applied(void **state)
{
    struct lifecycle rules;
    (void)state;
    assert_int_equal(
        lifecycle_parse("[{\"id\":\"a\",\"enabled\":1,\"days\":1,\"suffix\":\"x\"}]", &rules, NULL),
        DSDN_E_MALFORMED);
    assert_int_equal(rules.cnt, 0);
}

static void an_object_expires_at_the_announced_time(void **state)
{
    static const char header[] =
        "x-amz-expiration: expiry-date=\"Wed, 04 Jan 2096 00:00:00 GMT\", rule-id=\"two%20days\"";
    (void)state;
    PUT_RULES(200, "", RULE("", DAYS(5)) NAMED("two days", ALL_OBJECTS DAYS(2)));
    SEND(200, header, "1", "PUT /ver/k");
    ASK(200, header, "PUT /ver/copy\nx-amz-copy-source:ver/k");
    upkeep_after(59);
    ASK(200, header, "HEAD /ver/k");
    SEND(200, "", "22", "PUT /ver/copy");
    upkeep_after(1);
    EXPECT_VERSIONS("*copy:2 ");
}

static void filters_select_the_objects(void **state)
{
    static const char *const keys[] = {"a",
                                       "b/1",
                                       "b/c/1",
                                       "b/d",
                                       "date",
                                       "later",
                                       "off",
                                       "t1\nx-amz-tagging:x=1&y=a+b&z=",
                                       "t2\nx-amz-tagging:x=1",
                                       "t3\nx-amz-tagging:x=11&y=a+b",
                                       "z"};
    (void)state;
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) SEND(200, "", "", "PUT /ver/%s", keys[i]);
    for (int i = 1; i <= 3; i++) SEND(200, "", &"333"[3 - i], "PUT /ver/s%d", i);
    PUT_RULES(200, "",
              RULE("<And>" PREFIX("t") TAG("y", "a b") TAG("x", "1") "</And>", DAYS(1))
                  RULE(PREFIX("b/"), DAYS(9)) RULE(PREFIX("b/c/"), DAYS(1))
                      RULE("<And>" PREFIX("s") SIZES(1, 3) "</And>", DAYS(1))
                          RULE(PREFIX("date"), DATE("2096-01-03T00:00:00Z"))
                              RULE(PREFIX("later"), DATE("2096-01-04T00:00:00Z"))
                                  NAMED("off", PREFIX("off") "<Status>Disabled</Status>" DAYS(1)));
    upkeep_after(48);
    EXPECT_VERSIONS("*a:0 *b/1:0 *b/d:0 *later:0 *off:0 *s1:1 *s3:3 *t2:0 *t3:0 *z:0 ");
}

static void a_version_ages_from_its_replacement(void **state)
{
    (void)state;
    enable_versioning();
    PUT_RULES(200, "", RULE("", DAYS(5) OLD(1, "")));
    const struct id id = put_version("k", "1");
    upkeep_after(6 * 24);
    upkeep_after(24);
    EXPECT_VERSIONS("*k:- k:1 ");
    ASK(200, "", "HEAD /ver/k?versionId=%s", id.text);
    assert_false(gw_has("x-amz-expiration"));
    upkeep_after(24);
    EXPECT_VERSIONS("*k:- ");
    upkeep_after(4 * 24);
    EXPECT_VERSIONS("");
}

static void locked_and_newer_versions_stay(void **state)
{
    (void)state;
    enable_lock();
    for (int i = 0; i < 10; i++) put_version(i < 5 ? "kept1" : "kept2", &"4444"[i % 5]);
    put_version("x-free", "1");
    put_version("x-held\nx-amz-object-lock-legal-hold:ON", "1");
    put_version("x-locked" LOCKED("GOVERNANCE", "2096-01-05"), "1");
    put_version("x-locked", "22");
    put_marker("x-free");
    put_marker("x-held");
    put_marker("x-locked");
    PUT_RULES(200, "", RULE(PREFIX("kept"), OLD(1, KEEP(2))) RULE(PREFIX("x-"), MARKERS OLD(1, "")));
    upkeep_after(48);
    EXPECT_VERSIONS(
        "*kept1:0 kept1:1 kept1:2 *kept2:0 kept2:1 kept2:2 *x-held:- x-held:1 *x-locked:- x-locked:1 ");
    upkeep_after(48);
    assert_string_equal(listed("&prefix=x-", 9), "*x-held:- x-held:1 ");
}

static void an_ordinary_key_cannot_tag_an_old_version_away(void **state)
{
    (void)state;
    PUT_RULES(200, "", RULE(TAG("scratch", "1"), OLD(1, "")));
    gw.as = PLAIN_KEY;
    ASK(403, "--admin", "DELETE /ver");
    gw.as = GW_OWNER;
    enable_versioning();
    gw.as = PLAIN_KEY;
    const struct id id = put_version("k", "1");
    put_marker("k");
    SEND(200, "", TAGGING(TAG("other", "1")), "PUT /ver/k?tagging&versionId=%s", id.text);
    SEND(403, "--admin", TAGGING(TAG("scratch", "1")), "PUT /ver/k?tagging&versionId=%s", id.text);
}

static struct bucket *open_bucket(void)
{
    struct bucket *b;
    RIG_OK(space_find(gw.options.space, "ver", &b, &rig.error));
    return b;
}

static unsigned count_keys(const char *prefix)
{
    struct bucket *b = open_bucket();
    struct bucket_cursor *cursor = bucket_cursor_new(b);
    unsigned cnt = 0;
    for (int rc = DSDN_OK; !rc;) {
        struct bucket_entry *e = NULL;
        RIG_AWAIT(rc, bucket_cursor_next(cursor, &e, &rig.error));
        cnt += !rc && !strncmp((const char *)e->key.bytes, prefix, strlen(prefix));
        free(e);
    }
    bucket_cursor_free(cursor);
    bucket_release(b);
    return cnt;
}

static void uploads_are_aborted_with_their_parts(void **state)
{
    static const char *const keys[] = {"long", "short"}, *const dates[] = {"x-amz-abort-date: Thu, 12 Jan",
                                                                           "x-amz-abort-date: Tue, 03 Jan"};
    char id[GW_CAP];
    (void)state;
    PUT_RULES(200, "", RULE(PREFIX("short"), UPLOADS(1)) RULE(PREFIX("long"), UPLOADS(10)));
    for (int i = 0; i < 2; i++) {
        ASK(200, dates[i], "POST /ver/%s?uploads", keys[i]);
        assert_true(gw_between(NULL, "<UploadId>", "<", id, sizeof id));
        SEND(200, "", "part", "PUT /ver/%s?uploadId=%s&partNumber=1", keys[i], id);
        ASK(200, dates[i], "GET /ver/%s?uploadId=%s", keys[i], id);
    }
    upkeep_after(48);
    ASK(404, "NoSuchUpload", "GET /ver/short?uploadId=%s", id);
    assert_int_equal(count_keys("\377u"), 2);
    upkeep_after(8 * 24);
    assert_int_equal(count_keys("\377u"), 2);
    upkeep_after(24);
    assert_int_equal(count_keys("\377u"), 0);
}

static void removing_the_rules_stops_a_pass(void **state)
{
    enum { KEYS = 1500 };
    struct bucket *b = open_bucket();
    struct expiry *pass = NULL;
    uint64_t expired = 0;
    char key[16];
    (void)state;
    for (int i = 0; i < KEYS; i++) {
        snprintf(key, sizeof key, "k%d", i);
        const struct bucket_entry e = {.key = bucket_key_of(key), .kind = BUCKET_OBJECT};
        RIG_OK(bucket_write(b, &(struct bucket_change){.entry = &e}, 1, 0, NULL, &rig.error));
    }
    PUT_RULES(200, "", RULE("", DATE("2000-01-01T00:00:00Z")));
    assert_int_equal(expiry_step(b, &pass, &expired, &rig.error), DSDN_E_AGAIN);
    ASK(204, "", "DELETE /ver?lifecycle");
    RIG_OK(expiry_step(b, &pass, &expired, &rig.error));
    assert_in_range(expired, 1, KEYS - 1);
    assert_int_equal(count_keys("k"), KEYS - expired);
    expiry_free(pass);
    bucket_release(b);
}

static void an_object_that_is_replaced_while_a_pass_waits_stays(void **state)
{
    enum { BATCH = 1000, BATCHES = 50 }; /* so many changes make a pass wait for their commit */
    static struct bucket_change changes[BATCH];
    const struct bucket_entry filler = {.key = bucket_key_of("z"), .kind = BUCKET_DELETED};
    struct bucket *b = open_bucket();
    struct expiry *pass = NULL;
    uint64_t expired = 0;
    (void)state;
    PUT_RULES(200, "", RULE("", DAYS(1)));
    rig_put(b, "a", "old");
    rig_put(b, "b", "old");
    pass_hours(48);
    for (int i = 0; i < BATCH; i++) changes[i].entry = &filler;
    for (int i = 0; i < BATCHES; i++) RIG_OK(bucket_write(b, changes, BATCH, 0, NULL, &rig.error));
    assert_int_equal(expiry_step(b, &pass, &expired, &rig.error), DSDN_E_AGAIN);
    rig_put(b, "a", "new");
    RIG_OK(expiry_step(b, &pass, &expired, &rig.error));
    assert_int_equal(expired, 1);
    rig_expect(b, "a", "new");
    expiry_free(pass);
    bucket_release(b);
}

static void only_a_trial_counts_by_the_clock(void **state)
{
    struct bucket *b = open_bucket();
    struct expiry_trial trial = {.day_ms = 10000};
    struct expiry *pass = NULL;
    uint64_t expired = 0;
    (void)state;
    PUT_RULES(200, "", RULE(PREFIX("a"), DAYS(1)) RULE(PREFIX("b"), DAYS(2)));
    SEND(200, "", "", "PUT /ver/a");
    SEND(200, "", "", "PUT /ver/b");
    (void)space_step(gw.options.space, rig.now_ms, rig.net->time_ms + 1000 * HOUR_MS);
    assert_int_equal(expiry_step(b, &pass, &expired, &rig.error), DSDN_OK);
    assert_int_equal(expired, 0);
    for (int i = 0; !trial.next_ms && i < 100; i++) {
        (void)space_step(gw.options.space, rig.now_ms, rig.net->time_ms + 15000);
        expiry_trial_step(gw.options.space, &trial);
    }
    EXPECT_VERSIONS("*b:0 ");
    expiry_free(pass);
    bucket_release(b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        VERSIONS_TEST(rules_are_returned_as_they_were_given),
        VERSIONS_TEST(wrong_rules_are_refused),
        VERSIONS_TEST(a_stored_rule_with_an_unknown_condition_is_not_applied),
        VERSIONS_TEST(an_object_expires_at_the_announced_time),
        VERSIONS_TEST(filters_select_the_objects),
        VERSIONS_TEST(a_version_ages_from_its_replacement),
        VERSIONS_TEST(locked_and_newer_versions_stay),
        VERSIONS_TEST(an_ordinary_key_cannot_tag_an_old_version_away),
        VERSIONS_TEST(uploads_are_aborted_with_their_parts),
        VERSIONS_TEST(removing_the_rules_stops_a_pass),
        VERSIONS_TEST(an_object_that_is_replaced_while_a_pass_waits_stays),
        VERSIONS_TEST(only_a_trial_counts_by_the_clock),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
