/* sandbox.c: runs dsdn-guest on the host's kernel, in the namespaces of vm.h. */
#include "sinks/sandbox/helper_program.h"
#include "products/compute/runtimes/image/backend.h"
#include "products/compute/runtimes/image/disk.h"
#include "products/compute/runtimes/image/extract.h"
#include "products/compute/runtimes/vm/identity.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/utsname.h>
#include <unistd.h>

enum { GRACE_MS = 10000, TMP_BYTES = 1 << 20 };

struct sandbox {
    struct dsdn_vm *vm;
    const struct dsdn_guest_report *report;
};

int dsdn_run_find_guest(char *path, size_t cap, struct dsdn_error *error)
{
    return find_helper_program("dsdn-guest", path, cap, error);
}

/* Before Linux 6.14, pid_max is one setting for the whole machine. */
static bool has_own_pid_max(void)
{
    struct utsname system;
    return uname(&system) == 0 && strverscmp(system.release, "6.14") >= 0;
}

static int choose_limits(const char *cgroup, struct dsdn_guest_job *job, struct dsdn_error *error)
{
    if (cgroup) job->flags |= DSDN_GUEST_CGROUP;
    if (cgroup || !dsdn_vm_stays_root()) return DSDN_OK;
    job->flags |= DSDN_GUEST_PID_MAX;
    if (has_own_pid_max()) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_IO,
        "cannot limit the processes of an image, because root is the only user in this user namespace; "
        "run without `unshare -r`, as an ordinary user, or on Linux 6.14 or later");
}

static int start_guest(struct sandbox *s, const struct dsdn_run_spec *spec, const struct dsdn_vm_tool *tool,
                       uint64_t memory_bytes, struct dsdn_error *error)
{
    /* The guest keeps the deadline itself, so that it can collect the time that its processes took. */
    bool timed = spec->deadline_ms && spec->deadline_ms < DSDN_VM_NO_DEADLINE - GRACE_MS;
    const struct dsdn_vm_options options = {.tool = tool,
                                            .memory_bytes = memory_bytes,
                                            .disk_bytes = TMP_BYTES,
                                            .output_bytes_max = DSDN_VM_LOG_MAX,
                                            .processes = spec->tasks,
                                            .processors = UINT32_MAX, /* the guest binds its command */
                                            .deadline_ms =
                                                timed ? spec->deadline_ms + GRACE_MS : DSDN_VM_NO_DEADLINE,
                                            .cgroup = spec->cgroup};
    return dsdn_vm_start(&options, &s->vm, error);
}

/* Without /dev/fuse, the guest reports that it has no disk. */
static int add_disk(const struct dsdn_run_launch *launch, char path[PATH_MAX], struct dsdn_vm_tool *tool,
                    struct dsdn_error *error)
{
    int fuse = open("/dev/fuse", O_RDWR | O_CLOEXEC);
    if (fuse < 0) return DSDN_OK;
    close(fuse);
    launch->window->job.flags |= DSDN_GUEST_DISK;
    tool->device = "/dev/fuse";
    tool->files[tool->file_cnt++] = (struct dsdn_vm_file){path, DSDN_GUEST_STORE, true};
    return dsdn_disk_folder(launch->options, path, error);
}

static int start(const struct dsdn_run_launch *launch, void **self, struct dsdn_error *error)
{
    static const char *const devices[] = {"/dev/zero", "/dev/full", "/dev/random", "/dev/tty"};
    char layers[DSDN_GUEST_LAYERS_MAX][sizeof DSDN_GUEST_LAYERS + 2];
    const struct dsdn_run_spec *spec = launch->options;
    char program[PATH_MAX], disk[PATH_MAX], folders[DSDN_GUEST_LAYERS_MAX][PATH_MAX];
    struct dsdn_vm_tool tool = {.arguments = (const char *[]){program, DSDN_GUEST_SANDBOX, NULL},
                                .descriptors = {launch->window_fd, launch->channel},
                                .descriptor_cnt = launch->channel < 0 ? 1 : 2,
                                .is_guest = true};
    struct sandbox *s = *self = calloc(1, sizeof *s);
    if (!s) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a sandbox");
    s->report = &launch->window->report;
    for (size_t i = 0; i < sizeof devices / sizeof *devices; i++)
        tool.files[tool.file_cnt++] = (struct dsdn_vm_file){devices[i], devices[i], false};
    int rc = dsdn_run_find_guest(program, sizeof program, error);
    if (!rc) rc = choose_limits(spec->cgroup, &launch->window->job, error);
    if (!rc && spec->disk) rc = add_disk(launch, disk, &tool, error);
    for (size_t i = 0; !rc && i < spec->layer_cnt; i++) {
        (void)snprintf(layers[i], sizeof layers[i], DSDN_GUEST_LAYERS "/%c", (char)('0' + i));
        rc = dsdn_extracted_layer(&spec->layers[i], spec->cgroup, folders[i], error);
        tool.files[tool.file_cnt++] = (struct dsdn_vm_file){folders[i], layers[i], false};
    }
    return rc ? rc : start_guest(s, spec, &tool, launch->memory_bytes, error);
}

static int await_end(void *self, struct dsdn_run_outcome *out, struct dsdn_error *error)
{
    const struct sandbox *s = self;
    struct dsdn_vm_result result;
    int rc = dsdn_vm_wait(s->vm, &result, error);
    if (rc) return rc;
    *out = (struct dsdn_run_outcome){.processor_ns = result.processor_ns, .run_ms = result.run_ms};
    /* A SIGKILL may come from a machine that is short of memory, which says nothing about the command. */
    bool killed = s->report->ending == DSDN_GUEST_KILLED && s->report->code == SIGKILL;
    if (result.out_of_memory)
        out->ending = DSDN_GUEST_NO_MEMORY;
    else if (result.status == DSDN_VM_LATE)
        out->ending = DSDN_GUEST_LATE;
    else if (killed || result.status == DSDN_VM_STOPPED || result.code == SIGKILL)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the program was stopped externally, so there is no result");
    return DSDN_OK;
}

static void stop(void *self)
{
    dsdn_vm_stop(((struct sandbox *)self)->vm);
}

static void end(void *self)
{
    dsdn_vm_end(((struct sandbox *)self)->vm);
    free(self);
}

const struct dsdn_run_backend dsdn_sandbox_backend = {start, await_end, stop, end};
