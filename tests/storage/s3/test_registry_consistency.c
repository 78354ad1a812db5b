/* link: --wrap=dsdn_request_after */
/* The registry's lists stay consistent with its manifests while other requests change the bucket. */
#include "tests/support/s3_rig.h"

#include "products/storage/s3/registry.h"
#include "products/storage/formats/oci/manifest.h"
#include "tests/support/fail_call.h"

#include <sodium.h>

#define SUBJECT "sha256:1111111111111111111111111111111111111111111111111111111111111111"
#define OTHER   "sha256:2222222222222222222222222222222222222222222222222222222222222222"
#define INDEX   "{\"schemaVersion\":2,\"manifests\":[]"
#define SIGNED                                                                                               \
    INDEX                                                                                                    \
    ",\"subject\":{\"digest\":\"" SUBJECT "\",\"size\":1}}"

static char login[GW_CAP], digest[GW_CAP];
static struct {
    bool wanted;
    struct dsdn_request *request;
    void (*resume)(struct dsdn_request *r);
} held;

/* A long scan pauses for a millisecond.  This extends the pause until the test ends it. */
INSTEAD(void, dsdn_request_after,
        (struct dsdn_request * r, uint64_t ms, void (*then)(struct dsdn_request *r)))
{
    if (held.wanted && ms == 1) {
        held.wanted = false;
        held.request = r;
        held.resume = then;
    } else {
        __real_dsdn_request_after(r, ms, then);
    }
}

static bool on_begin(void *self, struct dsdn_request *r)
{
    return gw.as ? s3_api_routes[0].begin(self, r) : registry_begin(self, "registry", r);
}

static int setup(void **state)
{
    static const uint8_t pair[] = GW_OWNER ":" GW_OWNER;
    static struct dsdn_route routes[2];
    gw_setup(state);
    routes[0] = s3_api_routes[0];
    routes[0].begin = on_begin;
    dsdn_server_free(gw.server);
    const struct dsdn_server_options options = {
        .loop = &gw.loop.uv, .host = "127.0.0.1", .routes = routes, .self = gw.api, .bulk = true};
    RIG_OK(dsdn_server_new(&options, &gw.server, &rig.error));
    size_t at = (size_t)sprintf(login, "\nauthorization:Basic ");
    sodium_bin2base64(login + at, sizeof login - at, pair, sizeof pair - 1, sodium_base64_VARIANT_ORIGINAL);
    gw.as = NULL;
    return 0;
}

static void push(const char *tag, const char *manifest)
{
    SEND(201, "", manifest, "PUT /v2/a/manifests/%s\ncontent-type:" OCI_INDEX_TYPE "%s", tag, login);
    assert_true(gw_between(NULL, "Docker-Content-Digest: ", "\r", digest, sizeof digest));
}

/* Adds the tags t00001 and so on, for the manifest that was pushed last. */
static void add_tags(int cnt)
{
    const struct bucket_attribute target = {"x-amz-meta-digest", digest};
    struct bucket *b;
    char key[32];
    RIG_OK(space_find(gw.options.space, "registry", &b, &rig.error));
    for (int i = 1; i <= cnt; i++) {
        (void)snprintf(key, sizeof key, "a/_tags/t%05d", i);
        const struct bucket_entry tag = {
            .key = bucket_key_of(key), .kind = BUCKET_OBJECT, .attribute_cnt = 1, .attributes = &target};
        RIG_OK(bucket_write(b, &(struct bucket_change){.entry = &tag}, 1, 0, NULL, &rig.error));
    }
    bucket_release(b);
}

static void a_tag_pushed_during_a_deletion_does_not_outlive_its_manifest(void **state)
{
    char request[3 * GW_CAP];
    (void)state;
    push("other", INDEX "}");
    add_tags(2100);
    push("first", SIGNED);
    (void)snprintf(request, sizeof request, "DELETE /v2/a/manifests/%s%s", digest, login);
    held.wanted = true;
    int deletion = gw_open(request, 0);
    GW_UNTIL(held.request);
    push("late", SIGNED);
    __real_dsdn_request_after(held.request, 1, held.resume);
    assert_int_equal(gw_close(deletion), 202);
    ASK(404, "MANIFEST_UNKNOWN", "GET /v2/a/manifests/late%s", login);
    ASK(200, "[\"other\"]", "GET /v2/a/tags/list?n=1%s", login);
}

static void a_referrer_is_listed_only_under_its_own_subject(void **state)
{
    (void)state;
    push("signature", SIGNED);
    gw.as = GW_OWNER;
    ASK(200, "",
        "PUT /registry/a/_referrers/" OTHER "/%s\nx-amz-copy-source:registry/a/_referrers/" SUBJECT "/%s",
        digest, digest);
    gw.as = NULL;
    ASK(200, digest, "GET /v2/a/referrers/" SUBJECT "%s", login);
    ASK(200, "\"manifests\":[]", "GET /v2/a/referrers/" OTHER "%s", login);
}

static void a_page_has_at_most_ten_thousand_tags(void **state)
{
    (void)state;
    push("v1", INDEX "}");
    add_tags(10000);
    ASK(200, "list?n=10000&last=t10000>", "GET /v2/a/tags/list%s", login);
    ASK(200, "\"t10000\"]", "GET /v2/a/tags/list?n=10001%s", login);
}

static void an_annotation_does_not_stand_in_for_the_digest_of_a_referrer(void **state)
{
    char named[GW_CAP], manifest[3 * GW_CAP];
    (void)state;
    push("named", SIGNED);
    memcpy(named, digest, sizeof named);
    (void)snprintf(manifest, sizeof manifest, "{\"annotations\":{\"digest\":\"%s\"},%s", named, &SIGNED[1]);
    push("annotated", manifest);
    gw.as = GW_OWNER;
    ASK(200, "",
        "PUT /registry/a/_referrers/" SUBJECT "/%s\nx-amz-copy-source:registry/a/_referrers/" SUBJECT "/%s",
        named, digest);
    gw.as = NULL;
    ASK(202, "", "DELETE /v2/a/manifests/%s%s", digest, login);
    ASK(200, "\"manifests\":[]", "GET /v2/a/referrers/" SUBJECT "%s", login);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, gw_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_tag_pushed_during_a_deletion_does_not_outlive_its_manifest),
        TEST(a_referrer_is_listed_only_under_its_own_subject),
        TEST(a_page_has_at_most_ten_thousand_tags),
        TEST(an_annotation_does_not_stand_in_for_the_digest_of_a_referrer),
    };
    return sodium_init() < 0 || cmocka_run_group_tests(tests, NULL, NULL);
}
