/* link: dsdn_compute */
/* Manifests, layers, the run that a workload means, and the encryption of private runs
 * (docs/formats/image.md). */
#include "tests/support/scratch.h"

#include "log/hash.h"
#include "products/compute/runtimes/image/request.h"
#include "products/compute/wasi/envelope.h"
#include "products/compute/images/sealing.h"

#define TEXT(literal) ((struct dsdn_view){(const uint8_t *)(literal), sizeof(literal) - 1})

static const struct dsdn_image_manifest sample = {
    .entrypoint = {"python3", ""},
    .arguments = {"main.py"},
    .environment = {"A=1", "B="},
    .folder = "/app",
    .layers = {{.object = {1}, .hash = {2}, .size = DSDN_LAYER_BYTES_MAX},
               {.object = {3}, .hash = {4}, .size = 4096, .key = {5}}},
    .layer_cnt = 2,
    .secret = {6},
    .defaults = {DSDN_IMAGE_PREFERS_FAST, 3, 7, 8, 9}};

/* The sample, written out from the manual. */
static const struct {
    uint8_t head[62], layers[2][104];
    char strings[29];
} encoded = {{'D', 'S', 'D',      'N',      'I',      'M',      'A', 'G', 1, 2, 2,
              3,   7,   [16] = 8, [20] = 9, [24] = 6, [56] = 2, 0,   1,   0, 2},
             {{1, [32] = 2, [100] = 1}, {3, [32] = 4, [64] = 5, [97] = 16}},
             "/app\0python3\0\0main.py\0A=1\0B="};

static void assert_view(struct dsdn_view got, struct dsdn_view wanted)
{
    assert_int_equal(got.len, wanted.len);
    assert_memory_equal(got.bytes, wanted.bytes, wanted.len);
}

static void assert_encodes_as(const struct dsdn_image_manifest *m, struct dsdn_view wanted)
{
    uint8_t *bytes;
    size_t len;
    assert_int_equal(dsdn_image_manifest_write(m, &bytes, &len, NULL), 0);
    assert_view((struct dsdn_view){bytes, len}, wanted);
    free(bytes);
}

static void a_manifest_has_one_encoding(void **unused)
{
    (void)unused;
    struct dsdn_image_manifest m;
    uint8_t bytes[sizeof encoded + 1] = {0};
    const struct dsdn_view whole = {memcpy(bytes, &encoded, sizeof encoded), sizeof encoded};
    assert_encodes_as(&sample, whole);
    for (size_t len = 0; len <= sizeof bytes; len++)
        assert_int_equal(dsdn_image_manifest_read((struct dsdn_view){bytes, len}, &m, NULL) == 0,
                         len == whole.len);
    for (size_t bit = 0; bit < 8 * whole.len; bit++) {
        bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
        if (!dsdn_image_manifest_read(whole, &m, NULL)) assert_encodes_as(&m, whole);
        bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
    }
}

static void a_manifest_beyond_the_limits_is_refused(void **unused)
{
    (void)unused;
    static char huge[DSDN_IMAGE_MANIFEST_MAX];
    struct dsdn_image_manifest m;
    uint8_t *bytes;
    size_t len;
#define REFUSED(change, code)                                                                                \
    (m = sample, (change), assert_int_equal(dsdn_image_manifest_write(&m, &bytes, &len, NULL), DSDN_E_##code))
    REFUSED(m.layer_cnt = 0, MALFORMED);
    REFUSED(m.layer_cnt = DSDN_IMAGE_LAYERS_MAX + 1, TOO_LARGE);
    REFUSED(m.layers[0].size += 4096, TOO_LARGE);
    REFUSED(m.layers[1].size = 0, MALFORMED);
    REFUSED(m.layers[1].size++, MALFORMED);
    REFUSED(m.folder = "app", MALFORMED);
    REFUSED(m.environment[1] = "B", MALFORMED);
    REFUSED(m.environment[0] = "=1", MALFORMED);
    REFUSED(m.defaults.mode++, MALFORMED);
    REFUSED(m.arguments[0] = memset(huge, 'x', sizeof huge - 1), TOO_LARGE);
    for (uint32_t i = 1; i < DSDN_IMAGE_STRINGS_MAX; i++)
        assert_int_equal(dsdn_image_list_add(m.arguments, "x", NULL), 0);
    assert_int_equal(dsdn_image_list_add(m.arguments, "x", NULL), DSDN_E_TOO_LARGE);
}

static void a_layer_is_judged_by_its_superblock(void **unused)
{
    (void)unused;
    static const struct {
        size_t at;
        uint8_t value;
        int code;
    } changes[] = {{0, 0, DSDN_E_FORMAT},      {12, 9, DSDN_E_FORMAT}, {18, 16, DSDN_E_TOO_LARGE},
                   {36, 21, DSDN_E_MALFORMED}, {80, 2, DSDN_E_FORMAT}, {86, 1, DSDN_E_FORMAT},
                   {80, 5, DSDN_OK},           {18, 15, DSDN_OK}};
    const struct path dir = scratch_make(), file = sub(&dir, "layer");
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        uint8_t bytes[20 * 4096] = {[1024] = 0xe2, 0xe1, 0xf5, 0xe0, [1036] = 12, [1060] = 20}, hash[32];
        struct dsdn_layer layer;
        bytes[1024 + changes[i].at] = changes[i].value;
        assert_int_equal(dsdn_io_write_file(&dsdn_io_system, file.text, bytes, sizeof bytes, NULL), 0);
        assert_int_equal(dsdn_layer_check(file.text, NULL), changes[i].code);
        assert_int_equal(dsdn_layer_hash(file.text, &layer, NULL), 0);
        dsdn_sha256(bytes, layer.size, hash);
        assert_int_equal(layer.size, sizeof bytes);
        assert_memory_equal(layer.hash, hash, 32);
    }
    scratch_remove(&dir);
}

static void arguments_replace_the_default_ones(void **unused)
{
    (void)unused;
    for (size_t given = 0; given < 2; given++) {
        struct dsdn_run_request request = {.manifest = &sample,
                                           .mode = given ? DSDN_RUN_EXACT : DSDN_RUN_SANDBOX,
                                           .steps_max = 2000019,
                                           .memory_mb = 4096};
        const struct dsdn_wasi_call call = {.arguments = (const char *[]){"x"}, .argument_cnt = given};
        uint8_t *envelope;
        assert_int_equal(dsdn_wasi_envelope(&call, &envelope, &request.input.len, NULL), 0);
        request.input.bytes = envelope;
        const struct dsdn_run_spec spec = dsdn_run_request_spec(&request);
        assert_string_equal(spec.command[spec.command_cnt - 1], given ? "" : "main.py");
        assert_int_equal(spec.environment_cnt, 2);
        assert_int_equal(spec.memory_bytes, UINT64_C(1) << 32);
        assert_int_equal(spec.instructions_max, given ? 200001 : 0);
        assert_int_equal(spec.deadline_ms, given ? 0 : 3);
        free(envelope);
    }
}

/* ---- private runs ---- */

static const uint8_t secret[32] = {1}, other[32] = {2};

static void a_private_input_serves_one_workload_and_manifest(void **unused)
{
    (void)unused;
    uint8_t bytes[DSDN_PRIVATE_HEADER + 1] = {[DSDN_PRIVATE_HEADER] = 'x'}, workload[32] = {3}, found[32];
    struct dsdn_view input = {bytes, sizeof bytes}, cut = {bytes, DSDN_PRIVATE_HEADER - 1};
    dsdn_private_header_write(secret, workload, TEXT("mine"), bytes);
    assert_int_equal(dsdn_private_header_read(&input, other, TEXT("mine"), found, NULL), DSDN_E_MALFORMED);
    assert_int_equal(dsdn_private_header_read(&input, workload, TEXT("your"), found, NULL), DSDN_E_MALFORMED);
    assert_int_equal(dsdn_private_header_read(&cut, workload, TEXT("mine"), found, NULL), DSDN_E_MALFORMED);
    assert_int_equal(dsdn_private_header_read(&input, workload, TEXT("mine"), found, NULL), 0);
    assert_view(input, TEXT("x"));
    assert_memory_equal(found, secret, 32);
}

static struct dsdn_private_result sealed(uint32_t code, struct dsdn_view log)
{
    struct dsdn_private_result r = {
        .answer = {.status = 1, .code = code, .log = log, .output = TEXT("marker")},
        .store = TEXT("marker"),
        .store_before = {9}};
    assert_int_equal(dsdn_private_seal_result(secret, &r, NULL), 0);
    return r;
}

static void equal_results_agree_and_show_nothing(void **unused)
{
    (void)unused;
    static const uint8_t full_log[DSDN_ANSWER_LOG];
    struct dsdn_private_result a = sealed(7, TEXT("marker")),
                               b = sealed(7, (struct dsdn_view){full_log, sizeof full_log}),
                               c = sealed(8, TEXT(""));
    const struct dsdn_view parts[] = {a.answer.output, a.answer.log, a.store};
    assert_view(a.answer.output, b.answer.output);
    assert_view(a.store, b.store);
    assert_int_equal(b.answer.log.len, DSDN_ANSWER_LOG);
    assert_memory_not_equal(a.answer.output.bytes, c.answer.output.bytes, 24); /* the nonces */
    assert_memory_not_equal(a.answer.log.bytes, a.store.bytes, a.store.len);
    assert_true(a.answer.status == DSDN_ANSWER_PRIVATE && !a.answer.code &&
                a.answer.store_len == a.store.len);
    for (size_t i = 0; i < 3; i++) assert_null(memmem(parts[i].bytes, parts[i].len, "marker", 6));
    dsdn_private_result_free(&a);
    dsdn_private_result_free(&b);
    dsdn_private_result_free(&c);
}

static void only_an_intact_result_opens(void **unused)
{
    (void)unused;
    enum { INTACT, BAD_LOG, BAD_OUTPUT, BAD_STORE, BAD_SECRET, CASES };
    for (int fault = INTACT; fault < CASES; fault++) {
        struct dsdn_private_result stored = sealed(7, TEXT("log")),
                                   r = {.answer = stored.answer, .store = stored.store};
        stored.log_memory[0] ^= fault == BAD_LOG;
        stored.output_memory[25] ^= fault == BAD_OUTPUT;
        stored.store_memory[45] ^= fault == BAD_STORE;
        assert_int_equal(dsdn_private_open_result(fault == BAD_SECRET ? other : secret, &r, NULL),
                         fault > BAD_LOG ? DSDN_E_CHECKSUM : 0);
        if (fault <= BAD_LOG) {
            assert_true(r.answer.status == 1 && r.answer.code == 7 && r.answer.store_len == 6 &&
                        r.store_before[0] == 9);
            assert_view(r.answer.output, TEXT("marker"));
            assert_view(r.store, TEXT("marker"));
            assert_memory_equal(r.answer.log.bytes, fault ? "dsd" : "log", 3);
        }
        dsdn_private_result_free(&r);
        dsdn_private_result_free(&stored);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_manifest_has_one_encoding),
                                       cmocka_unit_test(a_manifest_beyond_the_limits_is_refused),
                                       cmocka_unit_test(a_layer_is_judged_by_its_superblock),
                                       cmocka_unit_test(arguments_replace_the_default_ones),
                                       cmocka_unit_test(a_private_input_serves_one_workload_and_manifest),
                                       cmocka_unit_test(equal_results_agree_and_show_nothing),
                                       cmocka_unit_test(only_an_intact_result_opens)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
