/* Manifests, digests and credentials of the OCI registry. */
#include "tests/support/scratch.h"

#include "products/storage/formats/oci/manifest.h"
#include "products/storage/formats/oci/request.h"

#include <sodium.h>

#define HEX63            "cf24dba5fb0a30e26e83b2ac5b9e29e1b161e5c1fa7425e73043362938b9824"
#define DIGEST           "sha256:2" HEX63
#define IMAGE            "application/vnd.oci.image.manifest.v1+json"
#define DOCKER           "application/vnd.docker.distribution.manifest."
#define BLOB(type, size) "{\"mediaType\":\"" type "\",\"digest\":\"" DIGEST "\",\"size\":" #size "}"
#define FOREIGN          BLOB("application/vnd.docker.image.rootfs.foreign.diff.tar.gzip", 8)
#define RESTRICTED       BLOB("application/vnd.oci.image.layer.nondistributable.v1.tar", 9)
#define V2               "\"schemaVersion\":2"
#define CONFIG           ",\"config\":" BLOB("a/b", 1)
#define SUBJECT          ",\"subject\":" BLOB("c/d", 2)

static struct oci_manifest manifest;

/* The result stays in `manifest` until the next call. */
static int parse(const char *type, const char *members)
{
    static char text[70000];
    size_t len = (size_t)snprintf(text, sizeof text, "{%s}", members);
    oci_manifest_free(&manifest);
    return oci_manifest_parse((struct dsdn_view){(uint8_t *)text, len}, type, &manifest, NULL);
}

static void a_manifest_lists_what_must_exist(void **state)
{
    static const struct {
        const char *type, *members;
        bool is_index;
        const char *sizes; /* one digit for each reference */
    } cases[] = {
        {IMAGE, V2 CONFIG ",\"layers\":null,\"manifests\":null,\"subject\":null", false, "1"},
        {NULL, V2 CONFIG SUBJECT ",\"mediaType\":\"" IMAGE "\"", false, "1"},
        {IMAGE " ; a=b", V2 CONFIG ",\"layers\":[" RESTRICTED "," BLOB("", 0) "]", false, "10"},
        {DOCKER "v2+json", V2 CONFIG ",\"layers\":[" BLOB("", 3) "," FOREIGN "]", false, "13"},
        {DOCKER "list.v2+json", V2 ",\"manifests\":[" FOREIGN "," BLOB("", 4) "]", true, "84"},
        {OCI_INDEX_TYPE, V2, true, ""},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_int_equal(parse(cases[i].type, cases[i].members), DSDN_OK);
        assert_int_equal(manifest.is_index, cases[i].is_index);
        assert_int_equal(manifest.reference_cnt, strlen(cases[i].sizes));
        for (size_t k = 0; k < manifest.reference_cnt; k++)
            assert_int_equal(manifest.references[k].size, cases[i].sizes[k] - '0');
    }
}

static void one_wrong_member_refuses_a_manifest(void **state)
{
    static const struct {
        const char *type, *members;
    } cases[] = {
        {NULL, V2 CONFIG},
        {"application/vnd.oci.image.manifest.v1", V2 CONFIG},
        {"application/vnd.oci.image.manifest.v2+json", V2 CONFIG},
        {IMAGE "l", V2 CONFIG},
        {IMAGE, "\"schemaVersion\":1" CONFIG},
        {IMAGE, "\"schemaVersion\":3" CONFIG},
        {IMAGE, V2 ",\"layers\":[" BLOB("", 1) "]"},
        {IMAGE, V2 CONFIG ",\"mediaType\":1"},
        {IMAGE, V2 CONFIG ",\"layers\":{}"},
        {IMAGE, V2 CONFIG ",\"layers\":[" BLOB("", -1) "," BLOB("", 1) "]"},
        {IMAGE, V2 CONFIG ",\"layers\":[{\"digest\":\"sha256:0\",\"size\":1}]"},
        {IMAGE, V2 CONFIG ",\"subject\":{}"},
        {IMAGE, V2 CONFIG SUBJECT ",\"annotations\":[]"},
        {IMAGE, V2 CONFIG SUBJECT ",\"annotations\":{\"k\":1}"},
        {OCI_INDEX_TYPE, V2 CONFIG},
        {OCI_INDEX_TYPE, V2 ",\"layers\":[]"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        if (parse(cases[i].type, cases[i].members) != DSDN_E_MALFORMED) fail_msg("%s", cases[i].members);
}

static void a_referrer_describes_itself(void **state)
{
    char text[1024];
    (void)state;
    assert_int_equal(parse(OCI_INDEX_TYPE, V2 SUBJECT), DSDN_OK);
    (void)snprintf(text, sizeof text, "{\"mediaType\":\"" OCI_INDEX_TYPE "\",\"digest\":\"%s\",\"size\":%zu}",
                   manifest.digest, strlen("{" V2 SUBJECT "}"));
    assert_string_equal(manifest.descriptor.bytes, text);
    assert_int_equal(parse(IMAGE, V2 CONFIG SUBJECT ",\"artifactType\":\"\""), DSDN_OK);
    assert_string_equal(manifest.artifact_type, "a/b");
    for (int len = 255; len <= 256; len++) {
        (void)snprintf(text, sizeof text, V2 SUBJECT ",\"artifactType\":\"%0*d\"", len, 0);
        assert_int_equal(parse(OCI_INDEX_TYPE, text), len == 255 ? DSDN_OK : DSDN_E_MALFORMED);
    }
}

static void braces_and_brackets_are_counted_before_parsing(void **state)
{
    static char text[66000] = V2 ",\"a\":\"";
    char *value = text + strlen(text);
    (void)state;
    for (size_t cnt = 65535; cnt <= 65536; cnt++) {
        memset(value, '[', cnt);
        value[cnt] = '"';
        assert_int_equal(parse(OCI_INDEX_TYPE, text), cnt == 65535 ? DSDN_OK : DSDN_E_TOO_LARGE);
    }
}

static void a_digest_has_one_spelling(void **state)
{
    (void)state;
    assert_true(oci_digest_valid(DIGEST));
    assert_false(oci_digest_valid(NULL));
    assert_false(oci_digest_valid(DIGEST "/"));
    assert_false(oci_digest_valid("sha256:" HEX63));
    assert_false(oci_digest_valid("sha256:A" HEX63));
    assert_false(oci_digest_valid("sha256-2" HEX63));
}

static void a_path_may_have_the_longest_name(void **state)
{
    char text[300];
    struct oci_path path;
    (void)state;
    for (int len = 255; len <= 256; len++) {
        (void)snprintf(text, sizeof text, "/v2/%0*d/tags/list", len, 0);
        oci_path_parse(text, &path);
        assert_int_equal(strlen(path.name), len == 255 ? 255 : 0);
    }
}

static void only_the_whole_secret_logs_in(void **state)
{
    static const struct {
        const char *scheme, *pair;
        size_t len;
        uint64_t now;
        bool valid;
    } cases[] = {{"Basic", "id:pass:word", 12, 99, true},
                 {"basic ", "id:pass:word", 12, 0, true},
                 {"Basic", "id:pass:word", 12, 100, false},
                 {"Token", "id:pass:word", 12, 0, false},
                 {"Basic", "id:pass:wor", 11, 0, false},
                 {"Basic", "id:pass:work", 12, 0, false},
                 {"Basic", "id:pass:words", 13, 0, false},
                 {"Basic", "id:pass:word\0", 13, 0, false},
                 {"Basic", "id:", 3, 0, false},
                 {"Basic", "id", 2, 0, false}};
    struct s3_key stored = {.id = "id", .secret = "pass:word", .scope.write = true, .expires = 100}, key;
    const struct s3_keys keys = {.cnt = 1, .keys = &stored};
    char header[64];
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        size_t at = (size_t)snprintf(header, sizeof header, "%s ", cases[i].scheme);
        sodium_bin2base64(header + at, sizeof header - at, (const uint8_t *)cases[i].pair, cases[i].len,
                          sodium_base64_VARIANT_ORIGINAL);
        assert_int_equal(oci_authenticate(header, &keys, cases[i].now, &key), cases[i].valid);
        assert_true(key.scope.write == cases[i].valid && !*key.secret);
    }
}

static void a_saved_hash_must_be_hexadecimal(void **state)
{
    (void)state;
    struct oci_hasher hasher;
    assert_true(oci_hasher_load(&hasher, HEX63 "0", 64));
    assert_false(oci_hasher_load(&hasher, HEX63 "x", 64) || oci_hasher_load(&hasher, NULL, 64));
}

static void a_login_is_base64_to_its_end_after_a_scheme_in_any_case(void **state)
{
    (void)state;
    struct s3_key stored = {.id = "abc", .secret = "12345678"}, key;
    const struct s3_keys keys = {.cnt = 1, .keys = &stored};
    assert_true(oci_authenticate("bASIC  YWJjOjEyMzQ1Njc4", &keys, 0, &key) && !*key.secret);
    assert_false(oci_authenticate("Basic YWJjOjEyMzQ1Njc4!", &keys, 0, &key));
}

static void a_manifest_over_four_mebibytes_is_not_parsed(void **state)
{
    (void)state;
    static uint8_t zeros[(4 << 20) + 1];
    oci_manifest_free(&manifest);
    assert_int_equal(oci_manifest_parse((struct dsdn_view){zeros, sizeof zeros}, IMAGE, &manifest, NULL),
                     DSDN_E_TOO_LARGE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_manifest_lists_what_must_exist),
        cmocka_unit_test(one_wrong_member_refuses_a_manifest),
        cmocka_unit_test(a_referrer_describes_itself),
        cmocka_unit_test(braces_and_brackets_are_counted_before_parsing),
        cmocka_unit_test(a_digest_has_one_spelling),
        cmocka_unit_test(a_path_may_have_the_longest_name),
        cmocka_unit_test(only_the_whole_secret_logs_in),
        cmocka_unit_test(a_saved_hash_must_be_hexadecimal),
        cmocka_unit_test(a_login_is_base64_to_its_end_after_a_scheme_in_any_case),
        cmocka_unit_test(a_manifest_over_four_mebibytes_is_not_parsed),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    oci_manifest_free(&manifest);
    return failed;
}
