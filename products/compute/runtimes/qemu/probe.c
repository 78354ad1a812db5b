#include "products/compute/runtimes/qemu/probe.h"

#include "products/compute/guest/machine.h"
#include "log/hash.h"
#include "roles/wasm/machine.h"
#include "products/compute/runtimes/qemu/file.h"
#include "products/compute/runtimes/qemu/process.h"
#include "products/compute/runtimes/vm/tool.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    MEMORY_BYTES = 128 << 20,
    INSTRUCTIONS_MAX = 2000000000,
    SLOW_MS = 300000,
    KVM_MS = 5000,
    OUTPUT_CAP = 1024
};

struct printed {
    uint8_t instructions[8];
    char text[OUTPUT_CAP]; /* padded with zeros */
};

static void keep_text(struct dsdn_view output, struct printed *out)
{
    memset(out, 0, sizeof *out);
    if (output.len) memcpy(out->text, output.bytes, output.len < OUTPUT_CAP ? output.len : OUTPUT_CAP - 1);
}

static int await_success(struct dsdn_run *run, struct printed *out, struct dsdn_error *error)
{
    struct dsdn_run_result result;
    const struct dsdn_answer *answer = &result.answer;
    char word[DSDN_ANSWER_WORD];
    int rc = dsdn_run_wait(run, &result, error);
    if (rc) return rc;
    bool succeeded = answer->status == DSDN_WASM_RETURNED && !answer->code;
    keep_text(succeeded ? answer->output : answer->log, out);
    dsdn_store64(out->instructions, result.instructions);
    if (succeeded) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_PROOF, "the machine's probe %s%s%.*s",
                     dsdn_answer_word(answer->status, answer->code, word), out->text[0] ? ": " : "",
                     (int)strcspn(out->text, "\n"), out->text);
}

/* In a fast mode the probe measures its speed. */
static int run_in_machine(const struct dsdn_machine *machine, enum dsdn_run_mode mode, const char *cgroup,
                          struct printed *out, struct dsdn_error *error)
{
    static const char *const command[] = {DSDN_MACHINE_PROBE_PATH, DSDN_GUEST_PROBE, DSDN_GUEST_PROBE_SPEED};
    char layer[32];
    const struct dsdn_run_spec spec = {.mode = mode,
                                       .machine = machine,
                                       .layers = {{.file = layer}},
                                       .layer_cnt = 1,
                                       .command = command,
                                       .command_cnt = mode == DSDN_RUN_EXACT ? 2 : 3,
                                       .memory_bytes = MEMORY_BYTES,
                                       .deadline_ms = mode == DSDN_RUN_KVM ? KVM_MS : SLOW_MS,
                                       .instructions_max = INSTRUCTIONS_MAX,
                                       .cgroup = cgroup};
    struct dsdn_run *run = NULL;
    int fd;
    int rc = dsdn_machine_copy_part(machine, DSDN_MACHINE_PROBE, &fd, error);
    snprintf(layer, sizeof layer, "/proc/self/fd/%d", fd);
    if (!rc) rc = dsdn_run_start(&spec, &run, error);
    if (!rc) rc = await_success(run, out, error);
    dsdn_run_end(run);
    if (fd >= 0) close(fd);
    return rc;
}

static int run_on_host(const char *cgroup, struct printed *out, struct dsdn_error *error)
{
    char guest[PATH_MAX];
    const struct dsdn_vm_tool tool = {
        .arguments = (const char *[]){guest, DSDN_GUEST_PROBE, DSDN_GUEST_PROBE_SPEED, NULL}};
    const struct dsdn_vm_options options = {.tool = &tool,
                                            .memory_bytes = MEMORY_BYTES,
                                            .disk_bytes = MEMORY_BYTES,
                                            .output_bytes_max = OUTPUT_CAP,
                                            .processes = 1,
                                            .processors = 1,
                                            .deadline_ms = SLOW_MS,
                                            .cgroup = cgroup};
    struct dsdn_vm *vm = NULL;
    struct dsdn_vm_result result;
    int rc = dsdn_run_find_guest(guest, sizeof guest, error);
    if (!rc) rc = dsdn_vm_start(&options, &vm, error);
    if (!rc) rc = dsdn_vm_wait(vm, &result, error);
    if (!rc) keep_text(result.output, out);
    dsdn_vm_end(vm);
    return rc;
}

int dsdn_machine_slowdown(const struct dsdn_machine *machine, enum dsdn_run_mode mode, const char *cgroup,
                          uint64_t *percent, struct dsdn_error *error)
{
    struct printed inside, native;
    int rc = run_in_machine(machine, mode, cgroup, &inside, error);
    if (!rc) rc = run_on_host(cgroup, &native, error);
    if (rc) return rc;
    uint64_t inside_ns = strtoull(inside.text, NULL, 10), native_ns = strtoull(native.text, NULL, 10);
    if (!inside_ns || !native_ns) return dsdn_fail(error, DSDN_E_IO, "the probe could not measure its speed");
    *percent = 100 * inside_ns / native_ns;
    return DSDN_OK;
}

int dsdn_machine_probe(const struct dsdn_machine *machine, const char *cgroup, uint8_t result[32],
                       struct dsdn_error *error)
{
    struct printed printed;
    int rc = run_in_machine(machine, DSDN_RUN_EXACT, cgroup, &printed, error);
    if (!rc) dsdn_sha256(&printed, sizeof printed, result);
    return rc;
}

int dsdn_machine_check(struct dsdn_machine *machine, const char *cgroup, struct dsdn_error *error)
{
    uint8_t result[DSDN_HASH_LEN];
    uint64_t qemu;
    int rc = dsdn_qemu_identity(&qemu, error);
    if (rc || machine->checked_with == qemu) return rc;
    rc = dsdn_machine_probe(machine, cgroup, result, error);
    if (rc) return rc;
    if (!dsdn_equal32(result, machine->info.known_result))
        return dsdn_fail(
            error, DSDN_E_PROOF,
            "the installed QEMU does not reproduce the machine's known result, so its exact runs "
            "would disagree with those of others; QEMU 7.2 and 10.0 are known to work");
    machine->checked_with = qemu;
    return DSDN_OK;
}
