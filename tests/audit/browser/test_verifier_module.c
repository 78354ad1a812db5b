/* link: dsdn_audit dsdn_cli */
/* The browser verifier's check of files, compiled natively.  The test plays the host. */
#include "tests/support/scratch.h"

#pragma GCC diagnostic ignored "-Wattributes" /* those of host.h exist only for WebAssembly */
#include "products/audit/browser/audit.c"                   /* NOLINT(bugprone-suspicious-include) */
#include "products/storage/browser/file.c"                    /* NOLINT(bugprone-suspicious-include) */
#include "products/audit/browser/verifier.c"                /* NOLINT(bugprone-suspicious-include) */

static uint8_t input[DSDN_FILE_INSIDE + 1] = "abc";
static size_t input_len;
static char answered[2000];
static double progress[4];

double host_size(int file)
{
    assert_int_equal(file, HOST_INPUT);
    return (double)input_len;
}

int host_read(int file, void *bytes, size_t len, double offset)
{
    assert_int_equal(file, HOST_INPUT);
    const size_t at = (size_t)offset, cnt = len < input_len - at ? len : input_len - at;
    memcpy(bytes, input + at, cnt);
    return (int)cnt;
}

void host_note(const char *text, size_t len)
{
    (void)text, (void)len;
}

void host_answer(int status, const char *json, size_t len)
{
    assert_int_equal(status == 0, strncmp(json, "{\"ok\":true", 10) == 0);
    (void)snprintf(answered, sizeof answered, "%.*s", (int)len, json);
    for (char *at = answered; (at = strchr(at, '"'));) *at = '\'';
}

void host_progress(double done, double total, double events, bool of_heights)
{
    memcpy(progress, (const double[]){done, total, events, of_heights}, sizeof progress);
}

void verifier_use_simd(void) {}

static void assert_answer_has(const char *part)
{
    if (!strstr(answered, part)) fail_msg("no %s in %s", part, answered);
}

/* Makes the file the input, and returns its object in hex. */
static const char *object_of(struct dsdn_file file)
{
    static uint8_t manifest[DSDN_FILE_MANIFEST_MAX];
    static char hex[65];
    uint8_t head[DSDN_FILE_HEAD_MAX], hash[32];
    input_len = file.size;
    dsdn_sha256(input, input_len, file.hash);
    assert_int_equal(dsdn_file_cut(&file, NULL), DSDN_OK);
    const uint32_t head_len = dsdn_file_head(DSDN_FILE_PLAIN, NULL, NULL, NULL, 0, head);
    dsdn_file_head_set_erasure(head, file.erasure);
    dsdn_sha256(manifest, dsdn_file_manifest(&file, head, head_len, input, NULL, manifest), hash);
    dsdn_hex_encode(hash, 32, hex);
    return hex;
}

static void a_valid_file_is_described(void **state)
{
    const char *object = object_of((struct dsdn_file){.size = 3, .name = "a", .type = "text/x"});
    (void)state;
    verifier_file("a", "text/x", object);
    assert_answer_has("{'ok':true,'verdict':'valid: ");
    assert_answer_has("'name':'a','type':'text/x','size':3,'sha256':"
                      "'ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad','error':null}");
    verifier_file("a", "text/y", object);
    assert_answer_has("{'ok':false,'verdict':'FAILED: ");
    assert_null(strstr(answered, "sha256"));
    verifier_file("", "text/x", object);
    assert_answer_has("a file name must have");
}

static void every_erasure_code_is_tried_with_and_without_the_type(void **state)
{
    static const struct dsdn_file_erasure codes[] = {{0, 0}, {1, 1}, {1, 15}, {15, 1}};
    (void)state;
    for (size_t i = 0; i < 2 * sizeof codes / sizeof *codes; i++) {
        verifier_file(
            "a", "t",
            object_of((struct dsdn_file){
                .size = sizeof input, .erasure = codes[i / 2], .name = "a", .type = {i % 2 ? 't' : 0}}));
        assert_answer_has(i % 2 ? "'type':'t','size':1048577" : "'type':'','size':1048577");
        assert_true(progress[0] == sizeof input && progress[1] == sizeof input && progress[2] == 0);
    }
}

static void a_missing_or_malformed_hash_is_named(void **state)
{
    (void)state;
    verifier_file("a", "", "");
    assert_answer_has("the object hash");
    verifier_proof("a", "");
    assert_answer_has("the state root");
    assert_true(verifier_option("json", "") && verifier_option("genesis-hash", "ab") && !verifier_option("state", "a"));
    verifier_log("a");
    assert_answer_has("the genesis hash");
}

static void the_progress_of_a_log_has_heights_and_events(void **state)
{
    (void)state;
    on_progress(NULL, &(struct audit_step){.verb = "following", .done = 1, .total = 2, .events = 3});
    on_progress(NULL, NULL);
    assert_true(progress[0] == 1 && progress[1] == 2 && progress[2] == 3 && progress[3] == 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_valid_file_is_described),
        cmocka_unit_test(every_erasure_code_is_tried_with_and_without_the_type),
        cmocka_unit_test(a_missing_or_malformed_hash_is_named),
        cmocka_unit_test(the_progress_of_a_log_has_heights_and_events),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
