/* image_process.c: starts the process of an image task, and collects its result. */
#include "products/compute/node/image_task.h"
#include "products/network/node/private.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

struct image_process {
    uv_process_t handle; /* first */
    int shared_fd;
    bool ended, abandoned;
    struct image_task task;
};

static void on_closed(uv_handle_t *handle)
{
    struct image_process *process = (struct image_process *)handle;
    if (process->shared_fd >= 0) close(process->shared_fd);
    free(process);
}

static void on_ended(uv_process_t *handle, int64_t status, int signal)
{
    struct image_process *process = (struct image_process *)handle;
    struct image_task *task = &process->task;
    process->ended = true;
    if (pread(process->shared_fd, task, sizeof *task, 0) != (ssize_t)sizeof *task || !task->finished)
        dsdn_fail(&task->error, DSDN_E_IO, "its process ended with status %d, signal %d", (int)status,
                  signal);
    if (process->abandoned) uv_close((uv_handle_t *)handle, on_closed);
}

static int share_task(struct image_process *process, const struct node_options *o, struct dsdn_error *error)
{
    struct image_task *task = &process->task;
    (void)snprintf(task->cgroup, sizeof task->cgroup, "%s", o->cgroup ? o->cgroup : "");
    process->shared_fd = memfd_create("image-task", MFD_CLOEXEC);
    if (process->shared_fd < 0) return dsdn_fail_errno(error, errno, "cannot create a file in memory");
    int rc = node_path(o, "self-tests", task->self_tests, error);
    return rc ? rc
              : dsdn_io_write_at(&dsdn_io_system, process->shared_fd, task, sizeof *task, 0, "memory", error);
}

/* Returns a libuv status. */
static int spawn(struct image_process *process, uv_loop_t *loop, const int *parts)
{
    /* The link opens the running program even after an upgrade has replaced its file. */
    static char exe[] = "/proc/self/exe", name[] = "dsdn-node", command[] = "compute",
                argument[] = IMAGE_TASK_ARGUMENT;
    char *environment[2] = {NULL};
    for (char **variable = environ; *variable; variable++)
        if (strncmp(*variable, "PATH=", 5) == 0) environment[0] = *variable;
    uv_stdio_container_t stdio[IMAGE_TASK_FIRST_PART_FD + COMPUTE_PARTS] = {
        [STDERR_FILENO] = {.flags = UV_INHERIT_FD, .data.fd = STDERR_FILENO},
        [IMAGE_TASK_FD] = {.flags = UV_INHERIT_FD, .data.fd = process->shared_fd}};
    for (int i = 0; parts && i < COMPUTE_PARTS; i++)
        stdio[IMAGE_TASK_FIRST_PART_FD + i] =
            (uv_stdio_container_t){.flags = UV_INHERIT_FD, .data.fd = parts[i]};
    const uv_process_options_t options = {.exit_cb = on_ended,
                                          .file = exe,
                                          .args = (char *[]){name, command, argument, NULL},
                                          .env = environment,
                                          .stdio = stdio,
                                          .stdio_count = sizeof stdio / sizeof *stdio};
    return uv_spawn(loop, &process->handle, &options);
}

int image_process_start(struct node_service *p, const struct image_task *task, const int *parts,
                        struct image_process **out, struct dsdn_error *error)
{
    struct image_process *process = malloc(sizeof *process);
    *out = NULL;
    if (!process) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a process");
    *process = (struct image_process){.task = *task};
    int rc = share_task(process, p->options, error);
    if (rc) {
        on_closed((uv_handle_t *)&process->handle);
        return rc;
    }
    int status = spawn(process, &p->host.loop.uv, parts);
    if (status) {
        uv_close((uv_handle_t *)&process->handle, on_closed);
        return dsdn_fail(error, DSDN_E_IO, "cannot start a process: %s", uv_strerror(status));
    }
    *out = process;
    return DSDN_OK;
}

const struct image_task *image_process_result(const struct image_process *process)
{
    return process->ended ? &process->task : NULL;
}

void image_process_free(struct image_process *process)
{
    if (!process) return;
    process->abandoned = true;
    if (process->ended)
        uv_close((uv_handle_t *)&process->handle, on_closed);
    else
        uv_process_kill(&process->handle, SIGKILL);
}
