/* compute_run.c: `dsdn-node compute FOLDER`: runs one workload in a process of its own.  Its files are all
 * that it has: it reads no key, opens no socket, and has bounds for memory and files, so whatever a module
 * does costs the node nothing but time that others do not want. */
#include "products/compute/node/compute.h"

#include "products/compute/node/gpu_memory.h"
#include "products/compute/node/image_task.h"
#include "products/network/node/node.h"
#include "roles/duties/game.h"
#include "roles/work/queries.h"
#include "products/compute/runtimes/matrix/matrix.h"
#include "products/compute/runtimes/program.h"
#include "sinks/node/results.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#ifndef __has_feature /* clang's way to name its sanitizers */
#define __has_feature(name) 0
#endif
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__) || __has_feature(address_sanitizer) ||     \
    __has_feature(thread_sanitizer)
#define ROOM RLIM_INFINITY /* a sanitizer reserves terabytes */
#else
#define ROOM ((rlim_t)4 << 30)
#endif

enum { FILE_ROOM = 128 << 20, NICE = 10 };

/* A Linux program has limits of its own, and this process only watches it. */
static int confine(const struct compute_order *order, struct dsdn_error *error)
{
    /* An OpenCL driver reserves far more address space than it uses, and opens many devices. */
    bool has_driver = order->kernel == DSDN_KERNEL_OPENCL || order->gpu.rounds;
    const struct {
        int what;
        rlim_t most;
    } limits[] = {{has_driver ? RLIMIT_DATA : RLIMIT_AS, ROOM}, {RLIMIT_FSIZE, FILE_ROOM}, {RLIMIT_CORE, 0}, {RLIMIT_NOFILE, has_driver ? 256 : 32}};
    for (size_t i = 0; i < sizeof limits / sizeof *limits && (order->kind == DSDN_WORK_WASM || compute_is_matrix(order->kind)); i++) {
        struct rlimit now;
        if (getrlimit(limits[i].what, &now) != 0)
            return dsdn_fail_errno(error, errno, "setting a resource limit");
        rlim_t most = limits[i].most < now.rlim_max ? limits[i].most : now.rlim_max;
        if (setrlimit(limits[i].what, &(struct rlimit){most, most}) != 0)
            return dsdn_fail_errno(error, errno, "setting a resource limit");
    }
    if (order->kind != COMPUTE_BENCHMARK) (void)setpriority(PRIO_PROCESS, 0, NICE);
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0)
        return dsdn_fail_errno(error, errno, "sandboxing this process");
    return DSDN_OK;
}

/* Without a file it is empty. */
static int read_part(const char *folder, uint8_t kind, enum compute_part part, uint8_t **bytes,
                     struct dsdn_view *out, struct dsdn_error *error)
{
    char path[4096];
    compute_path(folder, compute_files[part], path);
    if (access(path, F_OK) != 0) return DSDN_OK;
    int rc = dsdn_io_read_file(&dsdn_io_system, path, compute_most(kind, part), bytes, &out->len, error);
    out->bytes = *bytes;
    return rc;
}

static int keep(const char *folder, const char *name, struct dsdn_view head, struct dsdn_view body,
                struct dsdn_error *error)
{
    char path[4096];
    compute_path(folder, name, path);
    return dsdn_result_write(path, head, body, error);
}

int compute_write_results(const char *folder, const struct dsdn_answer *answer, struct dsdn_view store, struct dsdn_error *error)
{
    static uint8_t head[DSDN_ANSWER_HEAD];
    dsdn_answer_head(answer, head);
    int rc = keep(folder, "answer", (struct dsdn_view){head, sizeof head}, answer->output, error);
    return rc || !store.len ? rc : keep(folder, "after", (struct dsdn_view){NULL, 0}, store, error);
}

/* Who stands by a result has to run it again when he is asked, also after a loss of power. */
static int sync_parts(const char *folder, struct dsdn_error *error)
{
    char path[4096];
    int rc = DSDN_OK;
    for (int i = 0; i < COMPUTE_PARTS && !rc; i++) {
        compute_path(folder, compute_files[i], path);
        int fd = open(path, O_RDONLY | O_CLOEXEC);
        if (fd < 0 ? errno != ENOENT : fsync(fd) != 0) rc = dsdn_fail_errno(error, errno, "syncing %s", path);
        if (fd >= 0) close(fd);
    }
    return rc;
}

/* Results first, then the word that stands for them. */
static int finish(const char *folder, struct dsdn_workload *w, struct dsdn_node_computed *said,
                  struct dsdn_error *error)
{
    struct dsdn_answer answer;
    struct dsdn_view store;
    struct dsdn_wasm_commitment c;
    const uint8_t *roots;
    uint32_t root_cnt;
    char path[4096];
    int rc = dsdn_workload_run(w, &answer, &store, error);
    if (!rc) rc = dsdn_wasm_commit(w->run, &c, &roots, &root_cnt, error);
    if (rc) return rc;
    rc = sync_parts(folder, error);
    if (!rc) rc = compute_write_results(folder, &answer, store, error);
    compute_path(folder, "trace", path);
    if (!rc) rc = dsdn_io_write_file(&dsdn_io_system, path, roots, 32 * (size_t)root_cnt, error);
    memcpy(said->input_hash, c.input_hash, 32);
    memcpy(said->output_hash, c.output_hash, 32);
    memcpy(said->store_before, c.store_before, 32);
    memcpy(said->store_after, c.store_after, 32);
    memcpy(said->trace_root, c.trace_root, 32);
    said->output_bytes = c.output_bytes;
    said->steps = c.steps;
    return rc;
}

/* ---- for a game ---- */

static int find_states(const char *folder, struct dsdn_workload *w, const struct dsdn_node_question *q,
                       struct dsdn_error *error)
{
    static uint8_t roots[DSDN_GAME_ROOTS_MAX][32], witness[DSDN_WASM_WITNESS_MAX];
    struct dsdn_node_states states = {.question = *q, .roots = roots[0]};
    struct dsdn_wasm_image now;
    int rc = DSDN_OK;
    for (uint64_t step = q->lo; !rc; step = q->hi - step > q->part ? step + q->part : q->hi) {
        if (states.root_cnt == DSDN_GAME_ROOTS_MAX)
            return dsdn_fail(error, DSDN_E_TOO_LARGE, "more than %u states", states.root_cnt);
        rc = dsdn_wasm_go(w->run, step, error);
        if (!rc) rc = dsdn_wasm_state_now(w->run, roots[states.root_cnt++], error);
        if (!rc && step == q->lo && q->hi == q->lo + 1) {
            dsdn_wasm_look(w->run, &now);
            states.witness =
                (struct dsdn_view){witness, dsdn_wasm_witness(&now, dsdn_wasm_run_node, w->run, witness)};
        }
        if (step == q->hi) break;
    }
    return rc ? rc : compute_states_write(folder, &states, error);
}

/* The first list of a game is the trace, and needs no run. */
static bool from_trace(const char *folder, const struct dsdn_node_question *q)
{
    struct dsdn_node_states states = {.question = *q};
    struct dsdn_node_computed said;
    char path[4096];
    uint8_t *bytes, hash[32];
    size_t len;
    compute_path(folder, "trace", path);
    if (q->lo || q->part != DSDN_WASM_INTERVAL || compute_said(folder, &said, NULL) || said.steps != q->hi ||
        dsdn_io_read_file(&dsdn_io_system, path, 32 * (size_t)DSDN_GAME_ROOTS_MAX, &bytes, &len, NULL))
        return false;
    struct dsdn_wasm_extent trace = {.len = len};
    dsdn_wasm_area_root(bytes, len, trace.root);
    dsdn_wasm_trace_hash(&trace, hash);
    states.roots = bytes;
    states.root_cnt = (uint32_t)(len / 32);
    bool good = dsdn_equal32(hash, said.trace_root) && !compute_states_write(folder, &states, NULL);
    free(bytes);
    return good;
}

static bool is_same(const struct compute_order *order, const struct dsdn_workload_ids *ids)
{
    return dsdn_equal32(ids->program, order->program) && dsdn_equal32(ids->input_hash, order->input_hash) &&
           dsdn_equal32(ids->state_root, order->state_root);
}

/* ---- Linux programs ---- */

struct dsdn_node_computed compute_said_of(const struct dsdn_vm_commitment *c)
{
    struct dsdn_node_computed said = {.failed = 0};
    memcpy(said.input_hash, c->input_hash, 32);
    memcpy(said.output_hash, c->output_hash, 32);
    memcpy(said.store_before, c->state_root_before, 32);
    memcpy(said.store_after, c->state_root_after, 32);
    memcpy(said.trace_root, c->trace_root, 32);
    said.output_bytes = c->output_bytes;
    return said;
}

static int finish_program(const char *folder, const struct compute_order *order, struct dsdn_program *p,
                          struct dsdn_node_computed *said, struct dsdn_error *error)
{
    struct dsdn_workload_ids ids;
    struct dsdn_vm_commitment c;
    struct dsdn_answer answer;
    struct dsdn_program_use use;
    int rc = dsdn_program_load(p->image, p->input, &ids, error);
    if (!rc) rc = is_same(order, &ids) ? dsdn_program_run(p, &c, &answer, &use, error) : DSDN_E_FORMAT;
    if (rc == DSDN_E_FORMAT || rc == DSDN_E_MALFORMED || rc == DSDN_E_TOO_LARGE) {
        said->failed = DSDN_NODE_ROOT_DIFFERS;
        return DSDN_OK;
    }
    if (!rc) rc = compute_write_results(folder, &answer, (struct dsdn_view){NULL, 0}, error);
    if (rc) return rc;
    *said = compute_said_of(&c);
    said->steps = use.cycles;
    said->memory_byte_s = use.memory_byte_s;
    return DSDN_OK;
}

/* ---- all of it ---- */

/* A module that cannot be loaded is none that the log named, either. */
static bool is_ordered(const struct compute_order *order, struct dsdn_workload *w, struct dsdn_error *error,
                       int *rc)
{
    struct dsdn_workload_ids ids;
    *rc = dsdn_workload_load(w, &ids, error);
    bool broken = *rc == DSDN_E_NO_MEMORY || *rc == DSDN_E_IO;
    bool same = !*rc && is_same(order, &ids);
    if (!broken) *rc = DSDN_OK;
    return same;
}

static int run_module(const char *folder, const struct compute_order *order, struct dsdn_workload *w,
                      const struct dsdn_node_question *question, struct dsdn_node_computed *said,
                      struct dsdn_error *error)
{
    int rc;
    w->only_small = order->memory_mb < DSDN_WASM_LARGE_MB;
    w->disputed = question->hi != 0;
    if (!is_ordered(order, w, error, &rc)) {
        said->failed = DSDN_NODE_ROOT_DIFFERS;
        return rc;
    }
    w->steps_max = order->steps_max;
    rc = dsdn_workload_begin(w, !question->hi, error);
    if (rc) return rc;
    return question->hi ? find_states(folder, w, question, error) : finish(folder, w, said, error);
}

int node_compute(const struct node_options *options, const char *folder, const uint64_t range[3], struct dsdn_error *error)
{
    struct compute_order order;
    struct dsdn_workload w = {.steps_max = 0};
    struct dsdn_program program = {.cgroup = options->cgroup};
    struct dsdn_node_computed said = {.failed = 0};
    uint8_t *bytes[COMPUTE_PARTS] = {NULL};
    struct dsdn_view *const parts[COMPUTE_PARTS] = {&w.module, &w.input, &w.store};
    struct dsdn_node_question question = {.hi = 0};
    if (strcmp(folder, IMAGE_TASK_ARGUMENT) == 0) return image_task_main(error);
    if (strcmp(folder, GPU_MEMORY_ARGUMENT) == 0) return gpu_memory_main(error);
    if (range) question = (struct dsdn_node_question){.lo = range[0], .hi = range[1], .part = range[2]};
    int rc = compute_order_read(folder, &order, error);
    if (!rc && order.kind == DSDN_WORK_IMAGE) rc = dsdn_fail(error, DSDN_E_USAGE, "an image cannot be run from its folder");
    if (!rc) rc = confine(&order, error);
    if (!rc && from_trace(folder, &question)) return DSDN_OK;
    for (int i = 0; i < COMPUTE_PARTS && !rc; i++)
        rc = read_part(folder, order.kind, (enum compute_part)i, &bytes[i], parts[i], error);
    if (!rc && order.kind == DSDN_WORK_WASM) {
        rc = run_module(folder, &order, &w, &question, &said, error);
    } else if (!rc && compute_is_matrix(order.kind)) {
        rc = compute_matrix(folder, &order, (const struct dsdn_view[]){w.module, w.input, w.store}, &said, error);
    } else if (!rc) {
        program.image = w.module;
        program.input = w.input;
        program.processes = order.processes;
        program.processors = order.processors;
        program.memory_mb = order.memory_mb;
        program.run_ns = order.steps_max;
        rc = finish_program(folder, &order, &program, &said, error);
    }
    /* The folder itself is new.  A benchmark is timed, and can be computed again from its seed. */
    if (!rc && !question.hi && order.kind != COMPUTE_BENCHMARK)
        rc = dsdn_io_sync_parent(&dsdn_io_system, folder, error);
    if (!rc && !question.hi) rc = compute_say(folder, &said, error);
    dsdn_program_end(&program);
    dsdn_workload_end(&w);
    for (int i = 0; i < COMPUTE_PARTS; i++) free(bytes[i]);
    return rc;
}
