/* s3_versions.h: s3_rig.h with the bucket "ver", and a key without the admin right.  The log's
 * time is far ahead of the clock, so it alone dates the writes. */
#ifndef DSDN_TESTS_SUPPORT_S3_VERSIONS_H
#define DSDN_TESTS_SUPPORT_S3_VERSIONS_H

#include "tests/support/s3_rig.h"

#define START_MS           UINT64_C(3976257600000) /* 2096-01-01T12:00:00Z */
#define HOUR_MS            UINT64_C(3600000)
#define PLAIN_KEY          "PLAIN000000000000000"
#define VERSIONING(status) "<VersioningConfiguration><Status>" status "</Status></VersioningConfiguration>"
#define LOCK_RULE(rule)                                                                                      \
    "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>" rule                           \
    "</ObjectLockConfiguration>"
#define LOCKED(mode, date)                                                                                   \
    "\nx-amz-object-lock-mode:" mode "\nx-amz-object-lock-retain-until-date:" date "T00:00:00Z"
#define TAG(key, value) "<Tag><Key>" key "</Key><Value>" value "</Value></Tag>"
#define TAGGING(tags)   "<Tagging><TagSet>" tags "</TagSet></Tagging>"

struct id {
    char text[GW_CAP];
};

static inline int versions_setup(void **state)
{
    gw_setup(state);
    rig.net->time_ms = START_MS;
    rig_turn();
    gw_add_key(PLAIN_KEY, (struct s3_scope){.buckets = "*", .write = true});
    ASK(200, "", "PUT /ver");
    return 0;
}

#define VERSIONS_TEST(name) cmocka_unit_test_setup_teardown(name, versions_setup, gw_teardown)

static inline void enable_versioning(void)
{
    SEND(200, "", VERSIONING("Enabled"), "PUT /ver?versioning");
}

static inline void enable_lock(void)
{
    enable_versioning();
    SEND(200, "", LOCK_RULE(""), "PUT /ver?object-lock");
}

static inline struct id answered_id(void)
{
    struct id id;
    assert_true(gw_between(NULL, "x-amz-version-id: ", "\r", id.text, sizeof id.text));
    return id;
}

/* Headers may follow the key. */
static inline struct id put_version(const char *key, const char *body)
{
    SEND(200, "", body, "PUT /ver/%s", key);
    return answered_id();
}

static inline struct id put_marker(const char *key)
{
    ASK(204, "x-amz-delete-marker: true", "DELETE /ver/%s", key);
    return answered_id();
}

/* Appends the items of the last listing: "KEY:SIZE " or for a marker "KEY:- ", with * before the latest. */
static inline void describe_page(char *out)
{
    char item[1024], key[GW_CAP], size[GW_CAP];
    for (const char *at = gw.body; gw_between(&at, "<Key>", "</IsLatest>", item, sizeof item);) {
        assert_true(gw_between(&(const char *){item}, "", "<", key, sizeof key));
        bool has_size = gw_between(&(const char *){item}, "<Size>", "<", size, sizeof size);
        sprintf(out + strlen(out), "%s%s:%s ", strstr(item, "<IsLatest>true") ? "*" : "", key,
                has_size ? size : "-");
    }
    for (const char *at = gw.body; gw_between(&at, "<CommonPrefixes><Prefix>", "<", key, sizeof key);)
        sprintf(out + strlen(out), "%s ", key);
}

/* All pages of a listing. */
static inline const char *listed(const char *query, unsigned page)
{
    static char all[4096];
    char key[GW_CAP] = "", id[GW_CAP] = "";
    *all = 0;
    do {
        ASK(200, "", "GET /ver?versions&max-keys=%u&key-marker=%s&version-id-marker=%s%s", page, key, id,
            query);
        describe_page(all);
        assert_true(strlen(all) < sizeof all / 2);
    } while (gw_between(NULL, "<NextKeyMarker>", "<", key, sizeof key) &&
             gw_between(NULL, "<NextVersionIdMarker>", "<", id, sizeof id));
    assert_true(gw_has("<IsTruncated>false"));
    return all;
}

#define EXPECT_VERSIONS(text) assert_string_equal(listed("", 1000), text)

static inline void pass_hours(uint64_t hours)
{
    side_flush(&rig.sides[0]);
    rig.net->time_ms += hours * HOUR_MS;
    rig_turn();
}

#endif
