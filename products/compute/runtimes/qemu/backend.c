/* Runs dsdn-guest in QEMU.  What happens inside an exact machine is a result, because it happens on every
 * node.  What happens to QEMU is an error. */
#include "products/compute/guest/machine.h"
#include "products/compute/runtimes/qemu/file.h"
#include "products/compute/runtimes/qemu/meter.h"
#include "products/compute/runtimes/qemu/snapshot.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/random.h>

enum {
    BOOT_MS = 30000, /* on top of a fast run's time limit, which the guest keeps */
    EMULATED_BOOT_MS = 600000,
    LISTEN_MS = 1000,
    BLOCK = 4096
};

struct run {
    struct dsdn_qemu qemu;
    const struct dsdn_machine *machine;
    struct dsdn_guest_window *window;
    uint64_t instructions_max;
    bool exact;
    _Atomic bool stopped;
};

static int check_launch(const struct dsdn_run_spec *spec, const struct dsdn_guest_job *job,
                        struct dsdn_error *error)
{
    if (!spec->machine) return dsdn_fail(error, DSDN_E_NOT_FOUND, "there is no virtual machine for this run");
    for (uint32_t i = 0; i < job->layer_cnt; i++) {
        uint64_t bytes = dsdn_guest_layer_bytes(job, i);
        if (!bytes || bytes % BLOCK)
            return dsdn_fail(error, DSDN_E_MALFORMED,
                             "layer %u has %" PRIu64 " bytes, but must consist of 4 KiB blocks", i + 1, bytes);
    }
    if (dsdn_guest_layer_offset(job, job->layer_cnt) > DSDN_GUEST_REGION_MAX)
        return dsdn_fail(error, DSDN_E_NO_SPACE, "a virtual machine has room for 16 GiB of layers and input");
    if (spec->mode != DSDN_RUN_EXACT) return DSDN_OK;
    if (spec->service) return dsdn_fail(error, DSDN_E_USAGE, "a service cannot be exact");
    if (!spec->instructions_max)
        return dsdn_fail(error, DSDN_E_USAGE, "an exact run needs an instruction limit");
    if (spec->memory_bytes > (uint64_t)spec->machine->info.memory_mib << 20)
        return dsdn_fail(error, DSDN_E_TOO_LARGE,
                         "the run asks for more memory than the %u MiB of its machine",
                         spec->machine->info.memory_mib);
    return DSDN_OK;
}

static int64_t due_ms(const struct dsdn_run_spec *spec)
{
    if (!spec->deadline_ms) return 0;
    int64_t due = dsdn_qmp_now_ms() + spec->deadline_ms;
    if (spec->mode == DSDN_RUN_EXACT) return due;
    return due + (spec->mode == DSDN_RUN_KVM ? BOOT_MS : EMULATED_BOOT_MS);
}

static int start(const struct dsdn_run_launch *launch, void **self, struct dsdn_error *error)
{
    const struct dsdn_run_spec *spec = launch->options;
    struct dsdn_guest_job *job = &launch->window->job;
    bool exact = spec->mode == DSDN_RUN_EXACT;
    int rc = check_launch(spec, job, error);
    if (rc) return rc;
    if (!exact && getrandom(job->seed, sizeof job->seed, 0) != sizeof job->seed)
        return dsdn_fail_errno(error, errno, "cannot get random bytes for a virtual machine");
    struct run *run = *self = malloc(sizeof *run);
    if (!run) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a virtual machine");
    *run = (struct run){.machine = spec->machine,
                        .window = launch->window,
                        .instructions_max = spec->instructions_max,
                        .exact = exact};
    rc = dsdn_qemu_start(&run->qemu, launch, error);
    if (!rc && !exact) rc = dsdn_qmp_execute(&run->qemu.qmp, "cont", "{}", -1, error);
    run->qemu.qmp.due_ms = due_ms(spec);
    return rc;
}

static int run_exact(struct run *run, struct dsdn_run_outcome *out, struct dsdn_error *error)
{
    int rc = dsdn_qemu_restore(&run->qemu, run->machine->parts[DSDN_MACHINE_SNAPSHOT], error);
    return rc ? rc : dsdn_qemu_meter(&run->qemu.qmp, run->instructions_max, out, error);
}

static int await_fast(struct run *run, struct dsdn_error *error)
{
    struct dsdn_qmp *qmp = &run->qemu.qmp;
    int rc = DSDN_OK;
    while (!rc && !qmp->guest_ended && !qmp->paused) rc = dsdn_qmp_listen(qmp, LISTEN_MS, error);
    if (!rc && (!qmp->guest_ended || run->window->report.ending == DSDN_GUEST_RUNNING))
        return dsdn_fail(error, DSDN_E_IO, "the virtual machine crashed");
    return rc;
}

static int await_end(void *self, struct dsdn_run_outcome *out, struct dsdn_error *error)
{
    struct run *run = self;
    int rc = run->exact ? run_exact(run, out, error) : await_fast(run, error);
    rc = dsdn_qemu_finish(&run->qemu, rc, out, error);
    if (rc && run->stopped)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the program was stopped externally, so there is no result");
    if (!rc && run->exact) dsdn_qemu_settle(run->window, run->instructions_max, out);
    return rc;
}

static void stop(void *self)
{
    struct run *run = self;
    run->stopped = true;
    dsdn_vm_stop(run->qemu.sandbox);
}

static void end(void *self)
{
    dsdn_qemu_end(&((struct run *)self)->qemu);
    free(self);
}

const struct dsdn_run_backend dsdn_qemu_backend = {start, await_end, stop, end};
