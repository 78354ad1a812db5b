/* What the process of an image workload leaves on a node's disk and commits to, with the real sandbox. */
#include "products/compute/node/image_task.h"
#include "products/network/node/private.h"
#include "products/compute/wasi/envelope.h"
#include "products/compute/workload/workload.h"
#include "products/compute/images/sealing.h"
#include "tests/support/image_rig.h"
#include "tests/support/skip.h"

#include <sys/mman.h>

#define MARKER "the-user's-text"

static const uint8_t secret[32] = {7};
static struct image_task task;
static struct path folder;
static int parts[COMPUTE_PARTS];

static void set_part(enum compute_part part, struct dsdn_view bytes, uint8_t *hash)
{
    parts[part] = memfd_create("part", MFD_CLOEXEC);
    assert_int_equal(dsdn_io_write_at(&dsdn_io_system, parts[part], bytes.bytes, bytes.len, 0, "part", NULL),
                     0);
    if (hash) dsdn_workload_hash(bytes, hash);
}

/* The program writes the marker to its output, its log and /data. */
static void prepare(const char *name, bool is_private)
{
    static const struct dsdn_image_manifest manifest = {
        .entrypoint = {"do", "say", MARKER, "log", MARKER, "open", "/data/a", "write", MARKER},
        .layers = {{.size = DSDN_LAYER_BLOCK}},
        .layer_cnt = 1};
    uint8_t *module, *envelope, input[1024];
    size_t module_len, envelope_len, header_len = is_private ? DSDN_PRIVATE_HEADER : 0;
    if (unable) skip_without(THE_SANDBOX);
    folder = put(&scratch, name, NULL);
    task = (struct image_task){
        .kind = IMAGE_TASK_RUN,
        .run = {.workload = {1},
                .is_private = is_private,
                .mode = DSDN_RUN_SANDBOX,
                .order = {
                    .steps_max = UINT64_C(600000000000), .processes = 1, .processors = 1, .memory_mb = 64}}};
    (void)snprintf(task.run.folder, sizeof task.run.folder, "%.200s", folder.text);
    (void)snprintf(task.run.layers[0], sizeof task.run.layers[0], "%.200s", lower.text);
    assert_int_equal(dsdn_image_manifest_write(&manifest, &module, &module_len, NULL), 0);
    assert_int_equal(
        dsdn_wasi_envelope(&(struct dsdn_wasi_call){.with_data = true}, &envelope, &envelope_len, NULL), 0);
    dsdn_private_header_write(secret, task.run.workload, (struct dsdn_view){module, module_len}, input);
    memcpy(input + header_len, envelope, envelope_len);
    set_part(COMPUTE_MODULE, (struct dsdn_view){module, module_len}, NULL);
    set_part(COMPUTE_INPUT, (struct dsdn_view){input, header_len + envelope_len}, task.run.order.input_hash);
    set_part(COMPUTE_STORE, (struct dsdn_view){input, 0}, task.run.order.state_root);
    free(module);
    free(envelope);
}

static struct dsdn_node_computed perform(int expected)
{
    struct node_options options = {.host.data = scratch.text};
    struct node_service node = {.options = &options};
    struct dsdn_node_computed said = {0};
    struct image_process *process;
    assert_int_equal(uv_loop_init(&node.host.loop.uv), 0);
    assert_int_equal(image_process_start(&node, &task, parts, &process, NULL), 0);
    uv_run(&node.host.loop.uv, UV_RUN_DEFAULT);
    error = image_process_result(process)->error;
    image_process_free(process);
    uv_run(&node.host.loop.uv, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&node.host.loop.uv), 0);
    for (int i = 0; i < COMPUTE_PARTS; i++) close(parts[i]);
    if (error.code != expected) fail_msg("%s: %s", dsdn_error_name(error.code), error.message);
    assert_int_equal(compute_said(folder.text, &said, NULL), expected ? DSDN_E_NOT_FOUND : DSDN_OK);
    return said;
}

static bool has_marker(const char *name)
{
    size_t len;
    uint8_t *bytes = slurp(sub(&folder, name).text, &len);
    bool found = memmem(bytes, len, MARKER, strlen(MARKER));
    free(bytes);
    return found;
}

static void a_public_run_commits_to_its_result(void **unused)
{
    (void)unused;
    prepare("public", false);
    const struct dsdn_node_computed said = perform(DSDN_OK);
    assert_true(has_marker("answer") && has_marker("after"));
    assert_int_equal(said.output_bytes, strlen(MARKER ";"));
    assert_true(said.steps && dsdn_zero32(said.trace_root));
}

static void only_the_secret_opens_the_result_of_a_private_run(void **unused)
{
    struct dsdn_private_result result = {0};
    size_t len;
    (void)unused;
    prepare("private", true);
    const struct dsdn_node_computed said = perform(DSDN_OK);
    assert_false(has_marker("answer") || has_marker("after"));
    uint8_t *file = slurp(sub(&folder, "answer").text, &len);
    const size_t answer_len = DSDN_ANSWER_HEAD + said.output_bytes;
    assert_int_equal(
        dsdn_answer_read(file + len - answer_len, answer_len, said.output_hash, &result.answer, NULL), 0);
    assert_int_equal(dsdn_private_open_result(secret, &result, NULL), 0);
    assert_int_equal(result.answer.output.len, strlen(MARKER ";"));
    assert_memory_equal(result.answer.output.bytes, MARKER ";", result.answer.output.len);
    dsdn_private_result_free(&result);
    free(file);
}

static void the_parts_of_another_workload_do_not_run(void **unused)
{
    (void)unused;
    prepare("input", false);
    task.run.order.input_hash[0]++;
    (void)perform(DSDN_E_CHECKSUM);
    prepare("store", false);
    task.run.order.state_root[0]++;
    (void)perform(DSDN_E_CHECKSUM);
    prepare("workload", true);
    task.run.workload[0]++;
    (void)perform(DSDN_E_MALFORMED);
}

static void a_damaged_machine_is_not_the_fault_of_the_image(void **unused)
{
    (void)unused;
    prepare("exact", false);
    task.run.mode = DSDN_RUN_EXACT;
    (void)snprintf(task.run.machine.file, sizeof task.run.machine.file, "%.200s",
                   put(&scratch, "machine", "damaged").text);
    (void)perform(DSDN_E_IO);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_public_run_commits_to_its_result),
        cmocka_unit_test(only_the_secret_opens_the_result_of_a_private_run),
        cmocka_unit_test(the_parts_of_another_workload_do_not_run),
        cmocka_unit_test(a_damaged_machine_is_not_the_fault_of_the_image),
    };
    if (argc == 3 && strcmp(argv[2], IMAGE_TASK_ARGUMENT) == 0) return image_task_main(NULL) != DSDN_OK;
    return cmocka_run_group_tests(tests, make_layers, remove_layers);
}
