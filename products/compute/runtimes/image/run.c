#include "products/compute/runtimes/image/job.h"

#include "roles/wasm/machine.h"
#include "products/compute/runtimes/qemu/machine.h"
#include "products/compute/workload/workload.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

enum { GUEST_BYTES = 48 << 20 }; /* dsdn-guest with its buffers, standard input and output */

struct dsdn_run {
    const struct dsdn_run_backend *backend;
    void *self; /* the backend's */
    struct dsdn_guest_window *window;
    int window_fd, channel;
    struct dsdn_guest_job job;
    struct dsdn_view store;
};

static const struct dsdn_run_backend *backend_of(enum dsdn_run_mode mode)
{
    return mode == DSDN_RUN_SANDBOX ? &dsdn_sandbox_backend : &dsdn_qemu_backend;
}

static struct dsdn_run_spec with_defaults(struct dsdn_run_spec spec)
{
    if (!spec.disk_bytes) spec.disk_bytes = spec.memory_bytes / 2;
    if (!spec.tasks) spec.tasks = DSDN_RUN_TASKS;
    if (!spec.processors) spec.processors = 1;
    if (spec.service) spec.deadline_ms = 0;
    return spec;
}

/* The size is sealed, because a guest that cut the file could crash its reader. */
static int open_window(struct dsdn_run *run, struct dsdn_error *error)
{
    int fd = run->window_fd = memfd_create("dsdn-window", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    void *window = MAP_FAILED;
    if (fd >= 0 && ftruncate(fd, DSDN_GUEST_WINDOW_BYTES) == 0 &&
        fcntl(fd, F_ADD_SEALS, F_SEAL_SHRINK | F_SEAL_GROW) == 0)
        window = mmap(NULL, DSDN_GUEST_WINDOW_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (window == MAP_FAILED)
        return dsdn_fail_errno(error, errno, "creating the memory that is shared with dsdn-guest");
    run->window = window;
    return DSDN_OK;
}

static int measure_layers(const struct dsdn_run_spec *spec, struct dsdn_guest_job *job,
                          struct dsdn_error *error)
{
    for (size_t i = 0; i < spec->layer_cnt; i++) {
        struct stat st;
        if (stat(spec->layers[i].file, &st) != 0)
            return dsdn_fail_errno(error, errno, "opening the layer %.300s", spec->layers[i].file);
        if (i < DSDN_GUEST_FIRST_LAYERS)
            job->layer_bytes[i] = (uint64_t)st.st_size;
        else
            job->more_layer_bytes[i - DSDN_GUEST_FIRST_LAYERS] = (uint64_t)st.st_size;
    }
    return DSDN_OK;
}

/* The guest copies /data: once to save that of a service if it is in memory, and twice to pack a store. */
static uint64_t memory_with_guest(const struct dsdn_guest_job *job)
{
    uint64_t bytes = job->memory_bytes + GUEST_BYTES;
    if (job->flags & DSDN_GUEST_SERVICE) return bytes + job->disk_bytes;
    return job->flags & DSDN_GUEST_WITH_DATA ? bytes + DSDN_GUEST_STORE_MAX : bytes;
}

uint64_t dsdn_run_host_mb(enum dsdn_run_mode mode, uint64_t memory_mb, bool service)
{
    const struct dsdn_run_spec spec = with_defaults((struct dsdn_run_spec){.memory_bytes = memory_mb << 20});
    const struct dsdn_guest_job job = {.flags = service ? DSDN_GUEST_SERVICE : DSDN_GUEST_WITH_DATA,
                                       .memory_bytes = spec.memory_bytes,
                                       .disk_bytes = spec.disk_bytes};
    uint64_t bytes = mode == DSDN_RUN_EXACT ? job.memory_bytes : memory_with_guest(&job);
    return (mode == DSDN_RUN_SANDBOX ? bytes : dsdn_machine_host_bytes(bytes)) >> 20;
}

static int launch(struct dsdn_run *run, const struct dsdn_run_spec *spec, struct dsdn_error *error)
{
    int pair[2] = {-1, -1};
    if (spec->service && spec->channel <= 0 &&
        socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair) != 0)
        return dsdn_fail_errno(error, errno, "creating the channel of a service");
    run->channel = pair[0];
    run->job = run->window->job;
    const struct dsdn_run_launch how = {.options = spec,
                                        .window = run->window,
                                        .window_fd = run->window_fd,
                                        .channel = spec->channel > 0 ? spec->channel : pair[1],
                                        .memory_bytes = memory_with_guest(&run->job)};
    int rc = run->backend->start(&how, &run->self, error);
    if (pair[1] >= 0) close(pair[1]);
    return rc;
}

int dsdn_run_start(const struct dsdn_run_spec *options, struct dsdn_run **out, struct dsdn_error *error)
{
    const struct dsdn_run_spec spec = with_defaults(*options);
    *out = NULL;
    struct dsdn_run *run = malloc(sizeof *run);
    if (!run) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to run an image");
    *run = (struct dsdn_run){.backend = backend_of(spec.mode), .channel = -1, .store = spec.store};
    int rc = open_window(run, error);
    if (!rc) rc = dsdn_job_write(&spec, run->window, error);
    if (!rc && spec.mode != DSDN_RUN_SANDBOX) rc = measure_layers(&spec, &run->window->job, error);
    if (!rc) rc = launch(run, &spec, error);
    if (rc)
        dsdn_run_end(run);
    else
        *out = run;
    return rc;
}

int dsdn_run_channel(const struct dsdn_run *run)
{
    return run->channel;
}

int dsdn_run_wait(struct dsdn_run *run, struct dsdn_run_result *out, struct dsdn_error *error)
{
    struct dsdn_run_outcome outcome = {0};
    int rc = run->backend->wait(run->self, &outcome, error);
    return rc ? rc : dsdn_job_read(run->window, &run->job, run->store, &outcome, out, error);
}

void dsdn_run_stop(struct dsdn_run *run)
{
    run->backend->stop(run->self);
}

void dsdn_run_end(struct dsdn_run *run)
{
    if (!run) return;
    if (run->self) run->backend->end(run->self);
    if (run->window) munmap(run->window, DSDN_GUEST_WINDOW_BYTES);
    if (run->window_fd >= 0) close(run->window_fd);
    if (run->channel >= 0) close(run->channel);
    free(run);
}

void dsdn_run_commit(struct dsdn_view input, struct dsdn_view store_before,
                     const struct dsdn_run_result *result, struct dsdn_vm_commitment *out)
{
    const struct dsdn_answer *answer = &result->answer;
    struct dsdn_wasm_extent output = {.len = answer->output.len};
    *out = (struct dsdn_vm_commitment){.output_bytes = output.len};
    dsdn_workload_hash(input, out->input_hash);
    dsdn_workload_hash(store_before, out->state_root_before);
    dsdn_workload_hash(result->store, out->state_root_after);
    dsdn_wasm_area_root(answer->output.bytes, answer->output.len, output.root);
    dsdn_wasm_output_hash(answer->status, answer->code, &output, out->output_hash);
}

int dsdn_run_able(const char *cgroup, struct dsdn_error *error)
{
    /* The guest learns last that the command is missing. */
    const struct dsdn_run_spec spec = {.command = (const char *[]){"/missing"},
                                       .command_cnt = 1,
                                       .memory_bytes = 64 << 20,
                                       .cgroup = cgroup};
    struct dsdn_run_result result = {0};
    struct dsdn_run *run;
    char word[DSDN_ANSWER_WORD];
    int rc = dsdn_run_start(&spec, &run, error);
    if (run) rc = dsdn_run_wait(run, &result, error);
    if (!rc && result.answer.code != DSDN_ANSWER_NOT_FOUND)
        rc = dsdn_fail(error, DSDN_E_IO, "cannot sandbox images: a trial run %s",
                       dsdn_answer_word(result.answer.status, result.answer.code, word));
    dsdn_run_end(run);
    return rc;
}
