#include "products/compute/node/image_workload.h"

#include "roles/dsdn.h"
#include "products/compute/node/image_task.h"
#include "products/compute/node/images.h"
#include "products/compute/node/memory_fetch.h"
#include "products/network/node/private.h"
#include "products/compute/images/sealing.h"

#include <stdlib.h>

struct image_workload {
    struct node_service *program;
    size_t stage;
    uint8_t objects[COMPUTE_PARTS][32];
    struct memory_fetch parts[COMPUTE_PARTS];
    struct layer_set *machine, *layers;
    uint32_t layer_cnt;
    uint8_t contract[32]; /* zeros: it does not run in a rented slot */
    uint64_t host_mb;
    struct image_task task;
    struct image_process *process;
};

/* Each stage returns AGAIN until it has ended. */

static int check_memory(struct image_workload *w, struct dsdn_error *error)
{
    uint64_t left = images_workload_memory_mb(w->program);
    if (w->host_mb <= left) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "it needs %llu MiB of memory, and %llu are left for workloads",
                     (unsigned long long)w->host_mb, (unsigned long long)left);
}

static int choose_machine(struct image_workload *w, struct dsdn_error *error)
{
    struct node_service *p = w->program;
    struct task_run *run = &w->task.run;
    struct dsdn_catalog_machine machine;
    int rc = images_status(p, error);
    if (rc) return rc;
    if (dsdn_zero32(run->order.program)) {
        const char *path = images_fast_machine(p);
        run->mode = images_fast_mode(p);
        w->host_mb = dsdn_run_host_mb(run->mode, run->order.memory_mb, false);
        (void)snprintf(run->machine.file, sizeof run->machine.file, "%s", path ? path : "");
        return DSDN_OK;
    }
    run->mode = DSDN_RUN_EXACT;
    memcpy(run->machine.hash, run->order.program, 32);
    rc = images_find_machine(p, run->order.program, &machine, error);
    if (rc) return rc;
    w->host_mb = dsdn_run_host_mb(run->mode, machine.memory_mib, false);
    return layers_acquire(p, NULL, &machine.file, 1, LAYERS_UNCHECKED, &w->machine, error);
}

static int fetch_parts(struct image_workload *w, struct dsdn_error *error)
{
    static const uint64_t limits[COMPUTE_PARTS] = {
        DSDN_IMAGE_MANIFEST_MAX, DSDN_GUEST_INPUT_MAX + DSDN_PRIVATE_HEADER, DSDN_GUEST_STORE_MAX};
    int rc = DSDN_OK;
    for (int i = 0; i < COMPUTE_PARTS && !rc; i++) {
        struct memory_fetch *part = &w->parts[i];
        if (!part->program)
            rc = memory_fetch_open(part, w->program, w->objects[i], compute_files[i], limits[i], error);
        if (!rc) rc = memory_fetch_step(part, error);
        if (rc == DSDN_E_NOT_FOUND && part->is_unusable)
            rc = dsdn_fail(error, DSDN_E_AUTHORITY, "it is private, and not for this node");
        w->task.run.is_private |= part->is_private;
    }
    return rc;
}

static int acquire_layers(struct image_workload *w, struct dsdn_error *error)
{
    const struct task_run *run = &w->task.run;
    struct dsdn_view module = w->parts[COMPUTE_MODULE].bytes, input = w->parts[COMPUTE_INPUT].bytes;
    struct dsdn_image_manifest manifest;
    uint8_t secret[32];
    int rc =
        run->is_private ? dsdn_private_header_read(&input, run->workload, module, secret, error) : DSDN_OK;
    if (!rc) rc = dsdn_image_manifest_read(module, &manifest, error);
    if (rc) return rc;
    const struct dsdn_state *s = host_state(&w->program->host);
    uint32_t row = dsdn_workload_find(s, run->workload);
    if (row == DSDN_NO_ROW) return dsdn_fail(error, DSDN_E_NOT_FOUND, "the log no longer has it");
    w->layer_cnt = manifest.layer_cnt;
    memcpy(w->contract, dsdn_workload_at(s, row)->contract, 32);
    return layers_acquire(w->program, dsdn_workload_at(s, row)->submitter, manifest.layers, manifest.layer_cnt,
                          run->mode == DSDN_RUN_SANDBOX ? LAYERS_EXTRACTED : LAYERS_FILES, &w->layers, error);
}

static int await_layers(struct image_workload *w, struct dsdn_error *error)
{
    struct task_run *run = &w->task.run;
    int rc = layers_status(w->layers, error);
    if (rc != DSDN_E_AGAIN) layers_keep(w->layers, w->contract);
    if (!rc && w->machine) rc = layers_status(w->machine, error);
    if (rc) return rc;
    for (uint32_t i = 0; i < w->layer_cnt; i++)
        (void)snprintf(run->layers[i], sizeof run->layers[i], "%s", layers_path(w->layers, i));
    if (w->machine)
        (void)snprintf(run->machine.file, sizeof run->machine.file, "%s", layers_path(w->machine, 0));
    return DSDN_OK;
}

/* Other workloads end soon, so it waits for their memory, but not for that of services. */
static int await_memory(struct image_workload *w, struct dsdn_error *error)
{
    int rc = check_memory(w, error);
    uint64_t needed = compute_memory_mb(w->program) + w->host_mb;
    return !rc && needed > images_workload_memory_mb(w->program) ? DSDN_E_AGAIN : rc;
}

static int start_process(struct image_workload *w, struct dsdn_error *error)
{
    int descriptors[COMPUTE_PARTS];
    for (int i = 0; i < COMPUTE_PARTS; i++) descriptors[i] = w->parts[i].fd;
    return image_process_start(w->program, &w->task, descriptors, &w->process, error);
}

static int await_process(struct image_workload *w, struct dsdn_error *error)
{
    const struct image_task *task = image_process_result(w->process);
    if (!task) return DSDN_E_AGAIN;
    int rc = task->error.code == DSDN_E_AGAIN ? DSDN_E_IO : task->error.code;
    if (!rc) return DSDN_OK;
    if (!image_is_at_fault(rc)) images_recheck(w->program);
    /* The message may quote the workload, and goes into the node's log. */
    if (task->run.is_private) return dsdn_fail(error, rc, "the private run failed: %s", dsdn_error_text(rc));
    return dsdn_fail(error, rc, "%s", task->error.message);
}

static const struct {
    int (*step)(struct image_workload *w, struct dsdn_error *error);
    enum dsdn_node_failed failure; /* unless the error says more */
} stages[] = {
    {choose_machine, DSDN_NODE_NOT_TAKEN}, {check_memory, DSDN_NODE_NOT_TAKEN},
    {fetch_parts, DSDN_NODE_UNREADABLE},   {acquire_layers, DSDN_NODE_NOT_TAKEN},
    {await_layers, DSDN_NODE_UNREADABLE},  {await_memory, DSDN_NODE_NOT_TAKEN},
    {start_process, DSDN_NODE_BROKEN},     {await_process, DSDN_NODE_BROKEN},
};

int image_workload_step(struct image_workload *w, struct image_failure *failure)
{
    for (; w->stage < sizeof stages / sizeof *stages; w->stage++) {
        int rc = stages[w->stage].step(w, &failure->error);
        if (!rc) continue;
        failure->why = stages[w->stage].failure;
        if (rc == DSDN_E_AUTHORITY || rc == DSDN_E_NO_SPACE) failure->why = DSDN_NODE_NOT_TAKEN;
        if (image_is_at_fault(rc)) failure->why = DSDN_NODE_ROOT_DIFFERS;
        /* A run that has begun is not repeated: a guest that breaks its machine would get three times its
         * limit. */
        failure->is_final =
            failure->why == DSDN_NODE_NOT_TAKEN || failure->why == DSDN_NODE_ROOT_DIFFERS || w->process;
        return rc;
    }
    return DSDN_OK;
}

struct image_workload *image_workload_new(struct node_service *p, const uint8_t workload[32],
                                          const char *folder, const struct compute_order *order,
                                          const void *objects)
{
    struct image_workload *w = calloc(1, sizeof *w);
    if (!w) return NULL;
    w->program = p;
    w->task.kind = IMAGE_TASK_RUN;
    w->task.run.order = *order;
    memcpy(w->objects, objects, sizeof w->objects);
    memcpy(w->task.run.workload, workload, 32);
    (void)snprintf(w->task.run.folder, sizeof w->task.run.folder, "%s", folder);
    return w;
}

bool image_workload_take(struct image_workload *w, const struct dsdn_client_out *out)
{
    for (int i = 0; i < COMPUTE_PARTS; i++)
        if (memory_fetch_take(&w->parts[i], out)) return true;
    return false;
}

uint64_t image_workload_memory_mb(const struct image_workload *w)
{
    return w->process ? w->host_mb : 0;
}

void image_workload_free(struct image_workload *w)
{
    if (!w) return;
    image_process_free(w->process);
    layers_release(w->layers);
    layers_release(w->machine);
    for (int i = 0; i < COMPUTE_PARTS; i++) memory_fetch_close(&w->parts[i]);
    free(w);
}
