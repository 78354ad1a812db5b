/* image_run.c: runs a workload of kind 5 in the process of its task, and writes what the node commits to. */
#include "products/compute/node/image_task.h"

#include "roles/wasm/machine.h"
#include "products/compute/runtimes/image/request.h"
#include "products/compute/workload/workload.h"
#include "products/compute/images/sealing.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>

struct image_run {
    const struct task_run *task;
    struct dsdn_view parts[COMPUTE_PARTS]; /* as the log's hashes cover them; mapped until the process ends */
    struct dsdn_image_manifest manifest;
    struct dsdn_run_request request;
    uint8_t secret[32];
    uint8_t *opened_store;
    struct dsdn_private_result sealed;
    struct dsdn_machine *machine;
    struct dsdn_run *run;
    struct dsdn_run_result result;
};

static int map_part(int fd, struct dsdn_view *part, struct dsdn_error *error)
{
    uint64_t size;
    int rc = dsdn_io_size(&dsdn_io_system, fd, &size, "memory", error);
    if (rc || !size) return rc;
    *part = (struct dsdn_view){mmap(NULL, size, PROT_READ, MAP_PRIVATE, fd, 0), size};
    return part->bytes == MAP_FAILED ? dsdn_fail_errno(error, errno, "cannot map a part of the workload")
                                     : DSDN_OK;
}

static int check_hash(const struct image_run *r, enum compute_part part, const uint8_t expected[32],
                      struct dsdn_error *error)
{
    uint8_t hash[32];
    dsdn_workload_hash(r->parts[part], hash);
    if (dsdn_equal32(hash, expected)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_CHECKSUM, "its %s does not have the hash that the log names",
                     compute_files[part]);
}

static int read_request(struct image_run *r, struct dsdn_error *error)
{
    const struct compute_order *order = &r->task->order;
    int rc = DSDN_OK;
    for (int i = 0; i < COMPUTE_PARTS && !rc; i++)
        rc = map_part(IMAGE_TASK_FIRST_PART_FD + i, &r->parts[i], error);
    if (!rc) rc = check_hash(r, COMPUTE_INPUT, order->input_hash, error);
    if (!rc) rc = check_hash(r, COMPUTE_STORE, order->state_root, error);
    if (!rc) rc = dsdn_image_manifest_read(r->parts[COMPUTE_MODULE], &r->manifest, error);
    r->request = (struct dsdn_run_request){.manifest = &r->manifest,
                                           .input = r->parts[COMPUTE_INPUT],
                                           .store = r->parts[COMPUTE_STORE],
                                           .mode = r->task->mode,
                                           .steps_max = order->steps_max,
                                           .memory_mb = order->memory_mb,
                                           .cpu = order->processes < order->processors ? order->processes
                                                                                       : order->processors};
    if (rc || !r->task->is_private) return rc;
    rc = dsdn_private_header_read(&r->request.input, r->task->workload, r->parts[COMPUTE_MODULE], r->secret,
                                  error);
    return rc ? rc
              : dsdn_private_open(r->secret, DSDN_PRIVATE_STORE_BEFORE, &r->request.store, &r->opened_store,
                                  error);
}

int image_task_complete_spec(const struct image_task *task, struct dsdn_run_spec *spec,
                             struct dsdn_machine **machine, struct dsdn_error *error)
{
    bool in_sandbox = spec->mode == DSDN_RUN_SANDBOX;
    /* A damaged machine is not the image's fault. */
    if (!in_sandbox && image_task_open_machine(task, &task->run.machine, machine, error)) return DSDN_E_IO;
    spec->machine = *machine;
    spec->cgroup = image_task_cgroup(task);
    for (size_t i = 0; i < spec->layer_cnt; i++) {
        const char *path = task->run.layers[i];
        spec->layers[i] =
            in_sandbox ? (struct dsdn_run_layer){.folder = path} : (struct dsdn_run_layer){.file = path};
    }
    return DSDN_OK;
}

static int execute(struct image_run *r, const struct image_task *task, struct dsdn_error *error)
{
    struct dsdn_run_spec spec = dsdn_run_request_spec(&r->request);
    int rc = image_task_complete_spec(task, &spec, &r->machine, error);
    if (!rc) rc = dsdn_run_start(&spec, &r->run, error);
    if (!rc) rc = dsdn_run_wait(r->run, &r->result, error);
    return rc == DSDN_E_USAGE ? DSDN_E_MALFORMED : rc;
}

static int seal(struct image_run *r, struct dsdn_error *error)
{
    struct dsdn_run_result *result = &r->result;
    if (result->store.len > DSDN_GUEST_STORE_MAX - DSDN_PRIVATE_OVERHEAD) {
        result->answer = (struct dsdn_answer){
            .status = DSDN_WASM_ABORTED, .code = DSDN_ANSWER_BAD_DATA, .log = result->answer.log};
        result->store = r->request.store;
    }
    r->sealed = (struct dsdn_private_result){.answer = result->answer, .store = result->store};
    dsdn_workload_hash(r->request.store, r->sealed.store_before);
    int rc = dsdn_private_seal_result(r->secret, &r->sealed, error);
    result->answer = r->sealed.answer;
    result->store = r->sealed.store;
    return rc;
}

static struct dsdn_node_computed commitment(const struct image_run *r)
{
    const struct dsdn_run_result *result = &r->result;
    struct dsdn_vm_commitment c;
    dsdn_run_commit(r->parts[COMPUTE_INPUT], r->parts[COMPUTE_STORE], result, &c);
    struct dsdn_node_computed said = compute_said_of(&c);
    memcpy(said.trace_root, r->task->order.program, 32);
    said.steps = r->task->mode == DSDN_RUN_EXACT ? result->instructions * DSDN_WORK_INSTRUCTION_CYCLES
                                                 : result->processor_ns;
    said.memory_byte_s = result->memory_bytes * result->run_ms / 1000;
    return said;
}

static int keep(const struct image_run *r, struct dsdn_error *error)
{
    const char *folder = r->task->folder;
    const struct dsdn_node_computed said = commitment(r);
    int rc = compute_write_results(folder, &r->result.answer, r->result.store, error);
    if (!rc) rc = dsdn_io_sync_parent(&dsdn_io_system, folder, error);
    return rc ? rc : compute_say(folder, &said, error);
}

int image_task_run(const struct image_task *task, struct dsdn_error *error)
{
    struct image_run r = {.task = &task->run};
    int rc = read_request(&r, error);
    if (!rc) rc = execute(&r, task, error);
    if (!rc && r.task->is_private) rc = seal(&r, error);
    if (!rc) rc = keep(&r, error);
    dsdn_run_end(r.run);
    dsdn_machine_close(r.machine);
    dsdn_private_result_free(&r.sealed);
    free(r.opened_store);
    return rc;
}
