/* service_process.c: the image task that runs a service's guest. */
#include "products/compute/node/service_instance.h"

#include "products/compute/runtimes/image/request.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

enum { MANIFEST_FD = IMAGE_TASK_FIRST_PART_FD, CHANNEL_FD };

/* ---- in the node ---- */

static int start_task(struct node_service *p, const struct version *v, const char *disk, int channel,
                      struct image_process **process, struct dsdn_error *error)
{
    struct image_task task = {.kind = IMAGE_TASK_SERVICE,
                              .run = {.mode = images_fast_mode(p), .order.memory_mb = v->body->memory_mb}};
    struct dsdn_image_manifest manifest;
    int rc = hosting_check_body(p, v->body, &manifest, error);
    if (rc) return rc;
    task.run.order.processors = (uint32_t)MIN(MAX(1u, v->body->processors), p->options->computes);
    task.run.data_mb = service_disk_mb(v->body->disk_mb, v->body->memory_mb);
    (void)snprintf(task.run.folder, sizeof task.run.folder, "%s", disk);
    if (images_fast_machine(p))
        (void)snprintf(task.run.machine.file, sizeof task.run.machine.file, "%s", images_fast_machine(p));
    for (uint32_t i = 0; i < manifest.layer_cnt; i++)
        (void)snprintf(task.run.layers[i], sizeof task.run.layers[i], "%s", layers_path(v->layers, i));
    int file = memfd_create("manifest", MFD_CLOEXEC);
    if (file < 0) return dsdn_fail_errno(error, errno, "cannot create a file in memory");
    rc = dsdn_io_write_at(&dsdn_io_system, file, v->body->manifest.bytes, v->body->manifest.len, 0, "memory",
                          error);
    if (!rc)
        rc = image_process_start(p, &task, (const int[COMPUTE_PARTS]){file, channel, file}, process, error);
    close(file);
    return rc;
}

int guest_process_start(struct node_service *p, const struct version *v, const char *disk,
                        struct image_process **process, int *channel, struct dsdn_error *error)
{
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) != 0)
        return dsdn_fail_errno(error, errno, "cannot create the channel to a guest");
    int rc = start_task(p, v, disk, ends[1], process, error);
    close(ends[1]);
    if (rc) close(ends[0]);
    *channel = ends[0];
    return rc;
}

/* ---- in the process ---- */

static int run_guest(const struct dsdn_run_spec *spec, struct dsdn_error *error)
{
    struct dsdn_run *run = NULL;
    struct dsdn_run_result result;
    char word[DSDN_ANSWER_WORD];
    int rc = dsdn_run_start(spec, &run, error);
    if (!rc) rc = dsdn_run_wait(run, &result, error);
    if (!rc)
        rc = dsdn_fail(error, DSDN_E_IO, "the guest has ended: %s",
                       dsdn_answer_word(result.answer.status, result.answer.code, word));
    dsdn_run_end(run);
    return rc;
}

int image_task_serve(const struct image_task *task, struct dsdn_error *error)
{
    uint8_t bytes[SERVICE_DESCRIPTION_MAX];
    struct dsdn_image_manifest manifest;
    struct dsdn_run_request request = {.manifest = &manifest,
                                       .mode = task->run.mode,
                                       .memory_mb = task->run.order.memory_mb,
                                       .cpu = task->run.order.processors};
    struct dsdn_machine *machine = NULL;
    (void)setsid(); /* Ctrl-C at the node's terminal must leave the guest for the last save */
    ssize_t len = pread(MANIFEST_FD, bytes, sizeof bytes, 0);
    if (len < 0) return dsdn_fail_errno(error, errno, "cannot read the manifest");
    int rc = dsdn_image_manifest_read((struct dsdn_view){bytes, (size_t)len}, &manifest, error);
    if (rc) return rc;
    struct dsdn_run_spec spec = dsdn_run_request_spec(&request);
    spec.service = true;
    spec.disk_bytes = service_data_max(request.memory_mb);
    spec.disk = *task->run.folder ? task->run.folder : NULL;
    spec.data_mb = task->run.data_mb;
    spec.channel = CHANNEL_FD;
    rc = image_task_complete_spec(task, &spec, &machine, error);
    if (!rc) rc = run_guest(&spec, error);
    dsdn_machine_close(machine);
    return rc;
}
