#include "products/network/validator/rerun.h"

#include "log/io.h"
#include "net/clock.h"
#include "roles/wasm/machine.h"
#include "products/network/validator/validator.h"
#include "products/compute/runtimes/program.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/resource.h>

enum { NICE = 10 };

const char *const rerun_files[RERUN_FILES] = {"image", "input", "order", "finding"};

void rerun_path(const char *dir, enum rerun_file file, char out[4096])
{
    snprintf(out, 4096, "%.4050s/%s", dir, rerun_files[file]);
}

static int read_file(const char *dir, enum rerun_file file, size_t most, uint8_t **bytes, size_t *len, struct dsdn_error *error)
{
    char path[4096];
    rerun_path(dir, file, path);
    return dsdn_io_read_file(&dsdn_io_system, path, most, bytes, len, error);
}

int rerun_read(const char *dir, enum rerun_file file, void *out, size_t len, struct dsdn_error *error)
{
    uint8_t *bytes;
    size_t got;
    int rc = read_file(dir, file, len, &bytes, &got, error);
    if (rc) return rc;
    if (got == len) memcpy(out, bytes, len);
    free(bytes);
    return got == len ? DSDN_OK : dsdn_fail(error, DSDN_E_TRUNCATED, "%.200s/%s has %zu of %zu bytes", dir, rerun_files[file], got, len);
}

int rerun_write(const char *dir, enum rerun_file file, const void *bytes, size_t len, struct dsdn_error *error)
{
    char path[4096];
    rerun_path(dir, file, path);
    return dsdn_io_write_file(&dsdn_io_system, path, bytes, len, error);
}

static int run_once(struct dsdn_program *program, struct dsdn_rerun *run, struct dsdn_error *error)
{
    struct dsdn_vm_commitment commitment;
    struct dsdn_answer answer;
    struct dsdn_program_use use;
    uint64_t begun_ms = clock_ticks();
    int rc = dsdn_program_run(program, &commitment, &answer, &use, error);
    dsdn_program_end(program);
    if (rc) return rc;
    *run = (struct dsdn_rerun){.output.bytes = commitment.output_bytes, .run_ns = (clock_ticks() - begun_ms) * 1000000};
    run->failed = answer.status != DSDN_WASM_RETURNED || answer.code;
    memcpy(run->output.hash, commitment.output_hash, 32);
    return DSDN_OK;
}

static int judge(const struct rerun_order *order, struct dsdn_view image, struct dsdn_view input, enum dsdn_finding *found,
                 struct dsdn_error *error)
{
    struct dsdn_program program = {.image = image,
                                   .input = input,
                                   .processes = order->processes,
                                   .processors = 1,
                                   .memory_mb = order->memory_mb,
                                   .run_ns = order->claim.allowed_ns};
    struct dsdn_workload_ids ids;
    struct dsdn_rerun runs[2];
    int rc = dsdn_program_able(NULL, error);
    if (!rc) rc = dsdn_program_load(image, input, &ids, error);
    if (!rc && (!dsdn_equal32(ids.input_hash, order->input_hash) || !dsdn_equal32(ids.state_root, order->image_hash)))
        rc = dsdn_fail(error, DSDN_E_CHECKSUM, "its image or input is not the one that the log names");
    for (uint32_t i = 0; i < 2 && !rc && *found == DSDN_FINDING_RUN_AGAIN; i++)
        if (!(rc = run_once(&program, &runs[i], error))) *found = dsdn_finding_of(&order->claim, runs, i + 1);
    return rc;
}

int validator_rerun(const char *dir, struct dsdn_error *error)
{
    struct rerun_order order;
    struct rerun_finding finding = {.votes = false};
    struct dsdn_error why = DSDN_ERROR_INIT;
    enum dsdn_finding found = DSDN_FINDING_RUN_AGAIN;
    uint8_t *image = NULL, *input = NULL;
    size_t image_len = 0, input_len = 0;
    (void)setpriority(PRIO_PROCESS, 0, NICE);
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0) return dsdn_fail_errno(error, errno, "tying this process to the validator");
    int rc = rerun_read(dir, RERUN_ORDER, &order, sizeof order, error);
    if (rc) return rc;

    rc = read_file(dir, RERUN_IMAGE, DSDN_PROGRAM_IMAGE_MAX, &image, &image_len, &why);
    if (!rc && order.has_input) rc = read_file(dir, RERUN_INPUT, DSDN_PROGRAM_INPUT_MAX, &input, &input_len, &why);
    if (!rc) rc = judge(&order, (struct dsdn_view){image, image_len}, (struct dsdn_view){input, input_len}, &found, &why);
    free(image);
    free(input);
    finding.wrong = !rc && found == DSDN_FINDING_WRONG;
    finding.votes = finding.wrong || (!rc && found == DSDN_FINDING_RIGHT);
    snprintf(finding.why, sizeof finding.why, "%.380s", rc ? why.message : dsdn_finding_reason(found));
    return rerun_write(dir, RERUN_FINDING, &finding, sizeof finding, error);
}
