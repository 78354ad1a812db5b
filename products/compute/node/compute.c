/* compute.c: workloads of this node: their parts are fetched, a process runs them, and what it wrote down is
 * told (sinks/node/compute.c decides what and when). */
#include "products/compute/node/compute.h"

#include "log/private_dir.h"
#include "roles/rules.h"
#include "products/compute/node/image_workload.h"
#include "products/compute/node/images.h"
#include "products/compute/node/matrix_fetch.h"
#include "products/network/node/private.h"
#include "roles/attestation/bench.h"
#include "roles/attestation/queries.h"
#include "roles/dsdn.h"
#include "roles/work/queries.h"
#include "sinks/wasm/wasm.h"
#include "products/storage/files/object_fetch.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum {
    TIDY_MS = 10000,
    PATIENCE_LEAST_MS = 5000,
    KEEPER_PATIENCE_PARTS = 64, /* of answer_ms: a keeper confirms without a factor, and checks later */
    WATCHER_PATIENCE_PARTS = 8,
    ROOM_BYTES = 256 << 20, /* for the parts and results of a workload or two */
    PLACES =
        DSDN_NODE_COMPUTES_MAX + 12 /* runs for games, checks, benchmarks, and processes that are ending, have some of their own */
};

#define KEPT_BYTES ((uint64_t)8 << 30)

struct computing {
    bool used, runs;
    bool fetches; /* a matrix */
    uint8_t workload[32];
    char folder[4096];
    struct compute_order order;
    struct dsdn_node_question question; /* hi 0: it is run as a whole */
    bool ours;                          /* this node commits to it, or was drawn to seal it */
    bool withheld;                      /* other nodes are to compute it independently */
    bool served;                        /* somebody may ask for what came of it */
    bool at_hand;                       /* its parts are those that were kept */
    uint8_t objects[COMPUTE_PARTS][32]; /* zeros: none */
    int part;
    uint64_t patience_ms; /* how long each input of another node's result may take to arrive; 0: no limit */
    uint64_t asked_ms;    /* when the current part was asked for */
    struct dsdn_object_fetch object;
    struct matrix_fetch matrix;
    struct image_workload *image;
    uv_process_t process;
    struct node_service *program;
};

struct computer {
    struct compute_keep keep;
    const char *full; /* why there is no room for workloads; NULL: there is */
    uint64_t tidy_ms;
    struct computing list[PLACES];
};

bool compute_take(struct node_service *p, const struct dsdn_client_out *out)
{
    for (struct computing *c = p->computer->list; c < p->computer->list + PLACES; c++) {
        if (c->image && image_workload_take(c->image, out)) return true;
        if (out->user == &c->object)
            dsdn_object_fetch_take(&c->object, out);
        else if (out->user != c)
            continue;
        else if (c->fetches)
            c->fetches = !matrix_fetch_take(&c->matrix, out);
        return true;
    }
    return images_take(p, out);
}

/* ---- the process ---- */

/* Can there be a game about it in which this node has to speak? */
static bool may_play(const struct computing *c)
{
    const struct dsdn_state *s = host_state(&c->program->host);
    struct dsdn_node_computed said;
    uint32_t x = dsdn_execution_find(s, c->workload);
    if (c->question.hi) return true;
    if (c->order.kind != DSDN_WORK_WASM || compute_said(c->folder, &said, NULL) || said.failed) return false;
    return c->ours || (x != DSDN_NO_ROW && dsdn_node_doubts(&said, dsdn_execution_at(s, x)));
}

static void stop_matrix_fetch(struct computing *c)
{
    if (c->fetches) dsdn_client_stop(c->program->exchange.client, c->matrix.transfer);
    matrix_fetch_abandon(&c->matrix);
    c->fetches = false;
}

/* `failed`: then parts that were kept are fetched again the next time, over them. */
static void over(struct computing *c, bool failed)
{
    static const char *const results[] = {"answer", "after", "trace"};
    stop_matrix_fetch(c);
    dsdn_object_fetch_close(&c->object);
    image_workload_free(c->image);
    c->image = NULL;
    c->used = false;
    if (!may_play(c)) compute_remove_parts(c->folder);
    if (!c->served) compute_remove(c->folder, results, sizeof results / sizeof *results);
    compute_keep_give(&c->program->computer->keep, c->workload, failed && c->at_hand);
}

static void abandon(struct computing *c, const struct dsdn_error *error)
{
    char hex[65];
    struct node_service *p = c->program;
    dsdn_hex_encode(c->workload, 32, hex);
    dsdn_line(&p->host.lines, DSDN_WARN, "compute", "workload %.16s: %s", hex, error->message);
    over(c, true);
}

/* The node tries again a few times. */
static void fail(struct computing *c, enum dsdn_node_failed why, const struct dsdn_error *error)
{
    abandon(c, error);
    dsdn_node_not_computed(c->program->node, c->workload, why, clock_ticks());
}

/* The node reports the failure at once. */
static void decline(struct computing *c, enum dsdn_node_failed why, const struct dsdn_error *error)
{
    struct dsdn_node_computed result = {.failed = (uint16_t)why};
    memcpy(result.workload, c->workload, 32);
    abandon(c, error);
    dsdn_node_computed(c->program->node, &result, clock_ticks());
}

static bool answered(struct computing *c)
{
    struct dsdn_node_states states;
    uint8_t *bytes;
    memcpy(states.workload, c->workload, 32);
    int rc = compute_states(c->folder, &c->question, &states, &bytes, NULL);
    if (!rc) {
        over(c, false);
        dsdn_node_replayed(c->program->node, &states, clock_ticks());
    }
    free(bytes);
    return !rc;
}

static bool has_parts(const struct computing *c)
{
    char path[4096];
    for (int i = 0; i < COMPUTE_PARTS; i++) {
        compute_path(c->folder, compute_files[i], path);
        if (!dsdn_zero32(c->objects[i]) && access(path, F_OK) != 0) return false;
    }
    return true;
}

static void hand_over_proof(struct computing *c)
{
    char path[4096], hex[65];
    uint8_t *bytes;
    size_t len;
    compute_path(c->folder, COMPUTE_PROOF, path);
    if (dsdn_io_read_file(&dsdn_io_system, path, DSDN_BENCH_OPENING_MAX, &bytes, &len, NULL)) return;
    dsdn_hex_encode(c->workload, 32, hex);
    if (c->order.kind == COMPUTE_CHECK && len > 8)
        dsdn_line(&c->program->host.lines, DSDN_WARN, "compute", "workload %.16s: the entry in row %u, column %u is wrong; refuting it", hex,
                  dsdn_load32(bytes), dsdn_load32(bytes + 4));
    if (len) dsdn_node_proved(c->program->node, c->workload, (struct dsdn_view){bytes, len});
    free(bytes);
}

/* Is there a word already?  Then nothing is run again. */
static bool told(struct computing *c)
{
    struct dsdn_node_computed result;
    if (c->question.hi) return answered(c);
    memcpy(result.workload, c->workload, 32);
    if (compute_said(c->folder, &result, NULL)) return false;
    if (c->ours && !result.failed && !compute_size(c->folder, "answer"))
        return false; /* it ran for others, who ask for nothing */
    if (may_play(c) && !has_parts(c)) return false; /* they went when no game was in sight */
    if (c->order.kind == COMPUTE_CHECK && result.failed) compute_remove(c->folder, (const char *const[]){"said"}, 1); /* it is tried again */
    if (compute_is_matrix(c->order.kind)) hand_over_proof(c);
    over(c, false);
    dsdn_node_computed(c->program->node, &result, clock_ticks());
    return true;
}

static void on_closed(uv_handle_t *handle)
{
    struct computing *c = handle->data;
    c->runs = false; /* its place is free only now */
}

static void on_exit_of(uv_process_t *process, int64_t status, int signal)
{
    struct computing *c = process->data;
    struct dsdn_error error = DSDN_ERROR_INIT;
    uv_close((uv_handle_t *)process, on_closed);
    if (!c->used || told(c)) return; /* not wanted any more */
    dsdn_fail(&error, DSDN_E_IO, "its process ended with status %d, signal %d", (int)status, signal);
    fail(c, DSDN_NODE_BROKEN, &error);
}

static void run(struct computing *c)
{
    /* The link opens the running program even after an upgrade has replaced its file. */
    static char exe[] = "/proc/self/exe", name[] = "dsdn-node", command[] = "compute", option[] = "--compute-cgroup", cgroup[4096];
    struct dsdn_error error = DSDN_ERROR_INIT;
    char question[3][24], *environment[] = {NULL};
    const uint64_t numbers[3] = {c->question.lo, c->question.hi, c->question.part};
    for (int i = 0; i < 3; i++) snprintf(question[i], sizeof question[i], "%" PRIu64, numbers[i]);
    char *arguments[8] = {name, command}, **next = arguments + 2;
    if (c->program->options->cgroup) {
        snprintf(cgroup, sizeof cgroup, "%s", c->program->options->cgroup);
        *next++ = option;
        *next++ = cgroup;
    }
    *next++ = c->folder;
    for (int i = 0; i < 3 && c->question.hi; i++) *next++ = question[i];
    uv_stdio_container_t stdio[3] = {
        {.flags = UV_IGNORE}, {.flags = UV_IGNORE}, {.flags = UV_INHERIT_FD, .data.fd = 2}};
    const uv_process_options_t options = {.exit_cb = on_exit_of,
                                          .file = exe,
                                          .args = arguments,
                                          .env = environment,
                                          .stdio = stdio,
                                          .stdio_count = 3};
    c->process.data = c;
    int rc = uv_spawn(&c->program->host.loop.uv, &c->process, &options);
    c->runs = true;
    if (!rc) return;
    uv_close((uv_handle_t *)&c->process, on_closed);
    dsdn_fail(&error, DSDN_E_IO, "cannot start its process: %s", uv_strerror(rc));
    fail(c, DSDN_NODE_BROKEN, &error);
}

/* ---- from the log to the process ---- */

static uint64_t patience(const struct dsdn_state *s, uint64_t parts)
{
    return PATIENCE_LEAST_MS + (uint64_t)DSDN_SETTING(s, answer_ms) / parts;
}

static bool is_overdue(const struct computing *c)
{
    return c->patience_ms && clock_ticks() - c->asked_ms > c->patience_ms;
}

static int open_part(struct computing *c, struct dsdn_error *error)
{
    char path[4096];
    compute_path(c->folder, compute_files[c->part], path);
    const struct dsdn_object_fetch_options options = {.client = c->program->exchange.client,
                                                      .object = c->objects[c->part],
                                                      .self = c->program->key.public_key,
                                                      .name = compute_files[c->part],
                                                      .path = path,
                                                      .most = compute_most(c->order.kind, (enum compute_part)c->part)};
    c->asked_ms = clock_ticks();
    return dsdn_object_fetch_open(&c->object, &options, error);
}

/* A check fetches the product first, and goes on without a factor: a keeper must hold the product in any case. */
static void step_matrix(struct computing *c)
{
    static const enum compute_part sequence[COMPUTE_PARTS] = {COMPUTE_STORE, COMPUTE_MODULE, COMPUTE_INPUT};
    struct dsdn_error error = c->matrix.error;
    bool checks = c->order.kind == COMPUTE_CHECK;
    if (!checks && !c->part) c->part = c->order.kind == COMPUTE_BENCHMARK ? COMPUTE_PARTS : 1;
    while (!c->fetches) {
        if (error.code && (!checks || c->part == 1)) {
            fail(c, DSDN_NODE_UNREADABLE, &error);
            return;
        }
        if (c->part == COMPUTE_PARTS) {
            run(c);
            return;
        }
        error = (struct dsdn_error)DSDN_ERROR_INIT;
        c->asked_ms = clock_ticks();
        c->fetches = !matrix_fetch_begin(&c->matrix, c->program, c->workload, c->folder, sequence[c->part++], c, &error);
    }
}

static void step_image(struct computing *c)
{
    struct image_failure failure = {.why = DSDN_NODE_BROKEN, .error = DSDN_ERROR_INIT};
    if (!c->image) c->image = image_workload_new(c->program, c->workload, c->folder, &c->order, c->objects);
    int rc = c->image ? image_workload_step(c->image, &failure) : dsdn_fail(&failure.error, DSDN_E_NO_MEMORY, "out of memory");
    if (!rc && !told(c)) rc = dsdn_fail(&failure.error, DSDN_E_IO, "its result cannot be read");
    if (rc && rc != DSDN_E_AGAIN) (failure.is_final ? decline : fail)(c, failure.why, &failure.error);
}

/* One piece of work for each turn: others wait for this thread. */
static void step(struct computing *c)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    bool done = false;
    int rc = DSDN_OK;
    while (!c->object.download && c->part < COMPUTE_PARTS && dsdn_zero32(c->objects[c->part])) c->part++;
    if (c->part == COMPUTE_PARTS) {
        run(c);
        return;
    }
    if (!c->object.download) rc = open_part(c, &error);
    if (!rc) rc = dsdn_object_fetch_step(&c->object, host_state(&c->program->host), clock_ticks(), &done, &error);
    if (!rc && !done && is_overdue(c)) rc = dsdn_fail(&error, DSDN_E_IO, "its %s arrives too slowly", compute_files[c->part]);
    if (rc) {
        fail(c, DSDN_NODE_UNREADABLE, &error);
    } else if (done) {
        dsdn_object_fetch_close(&c->object);
        c->part++;
    }
}

void compute_cease(struct node_service *p, const uint8_t workload[32])
{
    for (uint32_t i = 0; i < PLACES; i++) {
        struct computing *c = &p->computer->list[i];
        if (!c->used || !dsdn_equal32(c->workload, workload)) continue;
        if (c->runs) uv_process_kill(&c->process, SIGKILL);
        over(c, false);
    }
}

/* ---- in the loop ---- */

/* A submitter may give the name of a workload that has ended to another one. */
static void forget_another(const struct computing *c)
{
    struct compute_order was;
    const struct compute_order *o = &c->order;
    if (compute_order_read(c->folder, &was, NULL)) return;
    if (was.kind != o->kind || was.steps_max != o->steps_max || was.processes != o->processes ||
        memcmp(&was.sides, &o->sides, sizeof was.sides) != 0 || was.memory_mb != o->memory_mb || !dsdn_equal32(was.program, o->program) ||
        !dsdn_equal32(was.input_hash, o->input_hash) || !dsdn_equal32(was.state_root, o->state_root))
        compute_remove_folder(c->folder);
}

/* A stored result that differs from the log's may come from a passing fault of this machine, and a challenge risks the bond. */
static bool forget_doubt(const struct computing *c)
{
    if (c->question.hi || c->ours || !may_play(c)) return false;
    compute_remove(c->folder, (const char *const[]){"said"}, 1);
    return has_parts(c);
}

/* With `kept`, the parts from an earlier run are used: their owner may have deleted them since. */
static int prepare(struct computing *c, bool kept, struct dsdn_error *error)
{
    c->at_hand = kept && compute_size(c->folder, compute_files[COMPUTE_MODULE]);
    if (c->at_hand) {
        c->part = COMPUTE_PARTS;
        return DSDN_OK;
    }
    if (mkdir(c->folder, 0700) != 0 && errno != EEXIST)
        return dsdn_fail_errno(error, errno, "making %s", c->folder);
    int rc = c->withheld ? compute_withhold(c->folder, error) : DSDN_OK;
    return rc ? rc : compute_order_write(c->folder, &c->order, error);
}

static void order_program(struct computing *c, const struct dsdn_state *s, const struct dsdn_row_workload *w)
{
    const struct node_service *p = c->program;
    c->order = (struct compute_order){.kind = w->kind,
                                      .steps_max = w->steps_max,
                                      .processes = w->cpu,
                                      .processors = (uint32_t)p->options->computes,
                                      .memory_mb = w->memory_mb};
    /* Until the judge accepts the steps of a large module, its result could be neither defended nor challenged. */
    if (w->kind == DSDN_WORK_WASM && w->memory_mb >= DSDN_WASM_LARGE_MB && !dsdn_state_rule(s, modules_are_large))
        c->order.memory_mb = DSDN_WASM_LARGE_MB - 1;
    c->ours = dsdn_equal32(w->node, p->key.public_key);
    c->withheld = dsdn_work_drawn(s, w) && w->state == DSDN_WORK_ASSIGNED;
    c->ours |= dsdn_work_awaits(w, p->key.public_key);
    bool watches = !c->ours && !c->question.hi && w->state != DSDN_WORK_ASSIGNED;
    if (watches) c->patience_ms = patience(s, WATCHER_PATIENCE_PARTS);
    c->served = c->ours || w->replicas > 1;
    memcpy(c->order.program, w->program, 32);
    memcpy(c->order.input_hash, w->input_hash, 32);
    memcpy(c->order.state_root, w->state_root_before, 32);
    memcpy(c->objects[COMPUTE_MODULE], w->module, 32);
    memcpy(c->objects[COMPUTE_INPUT], w->input, 32);
    memcpy(c->objects[COMPUTE_STORE], w->store, 32);
}

static void order_matrix(struct computing *c, const struct dsdn_state *s, const struct dsdn_row_workload *w,
                         const struct dsdn_row_matrix_task *task)
{
    const uint8_t *me = c->program->key.public_key;
    uint32_t x = dsdn_execution_find(s, w->workload);
    bool checks = x != DSDN_NO_ROW && !dsdn_equal32(w->node, me);
    c->order = (struct compute_order){.kind = checks ? COMPUTE_CHECK : DSDN_WORK_MATRIX,
                                      .kernel = checks ? DSDN_KERNEL_CPU : (uint8_t)c->program->kernel,
                                      .sides = dsdn_matrix_task_sides(task)};
    memcpy(c->order.program, task->a_root, 32);
    memcpy(c->order.input_hash, task->b_root, 32);
    if (checks) memcpy(c->order.state_root, dsdn_execution_at(s, x)->output_hash, 32);
    if (checks && dsdn_matrix_keeper_due(task, me)) c->patience_ms = patience(s, KEEPER_PATIENCE_PARTS);
    c->served = c->ours = !checks || dsdn_matrix_keeper_due(task, me) || dsdn_matrix_keeps(s, task, me);
}

/* A quarter of the time is left for starting, hashing and the delay of the log. */
static void order_benchmark(struct computing *c, const struct dsdn_state *s, const struct dsdn_row_device *a)
{
    bool opens = dsdn_equal32(a->draw, c->workload);
    uint64_t allowed_ms = MIN((uint64_t)DSDN_SETTING(s, bench_ms), dsdn_attestation_listed_ms(s, a));
    c->order = (struct compute_order){.kind = COMPUTE_BENCHMARK,
                                      .kernel = (uint8_t)c->program->kernel,
                                      .sides = {a->side, a->side, a->side},
                                      .gpu = {a->gpu_side, opens ? a->rounds : a->gpu_rounds, (uint32_t)(allowed_ms / 4 * 3)}};
    memcpy(c->order.program, a->seed, 32);
    if (opens) memcpy(c->order.state_root, a->draw, 32);
}

/* False: the log has no workload or benchmark with this key. */
static bool make_order(struct computing *c, const struct dsdn_state *s)
{
    const struct dsdn_row_matrix_task *task = dsdn_matrix_task_of(s, c->workload);
    const struct dsdn_row_device *a = dsdn_attestation_of(s, c->program->key.public_key);
    uint32_t row = dsdn_workload_find(s, c->workload);
    if (row != DSDN_NO_ROW && task) order_matrix(c, s, dsdn_workload_at(s, row), task);
    if (row != DSDN_NO_ROW && !task) order_program(c, s, dsdn_workload_at(s, row));
    if (row != DSDN_NO_ROW) return true;
    if (!a || (!dsdn_equal32(a->seed, c->workload) && !dsdn_equal32(a->draw, c->workload))) return false;
    order_benchmark(c, s, a);
    return true;
}

void compute_begin(struct node_service *p, const struct dsdn_node_out *out)
{
    const uint8_t *workload = out->workload;
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct computing *c = p->computer->list, *end = c + PLACES;
    while (c < end && (c->used || c->runs)) c++;
    if (c < end) {
        *c = (struct computing){.program = p, .question = out->question};
        memcpy(c->workload, workload, 32);
        c->used = make_order(c, host_state(&p->host));
    }
    if (c == end || !c->used) {
        dsdn_node_not_computed(p->node, workload, DSDN_NODE_BROKEN, clock_ticks());
        return;
    }
    compute_keep_folder(&p->computer->keep, workload, c->folder);
    bool suspect = compute_keep_take(&p->computer->keep, workload);
    forget_another(c);
    bool repeats = forget_doubt(c) || c->question.hi;
    if (!told(c) && prepare(c, repeats && !suspect, &error)) fail(c, DSDN_NODE_BROKEN, &error);
}

/* Who would fail at every workload takes none: they go to others, and lose no try here. */
static void look_at_room(struct node_service *p)
{
    struct computer *all = p->computer;
    struct statvfs disk;
    const char *why = NULL;
    if (!p->options->computes) return;
    if (statvfs(all->keep.dir, &disk) == 0 && (uint64_t)disk.f_bavail * disk.f_frsize < ROOM_BYTES)
        why = "less than 256 MiB is free in DATA/work";
    else if (all->keep.parts >= all->keep.most)
        why = "8 GiB are kept in DATA/work for results that can still be challenged";
    if (why && !all->full) dsdn_line(&p->host.lines, DSDN_WARN, "compute", "not accepting workloads: %s", why);
    if (!why && all->full) dsdn_line(&p->host.lines, DSDN_INFO, "compute", "accepting workloads again");
    all->full = why;
    dsdn_node_rests(p->node, why != NULL);
}

const char *compute_full(const struct node_service *p)
{
    return p->computer->full;
}

uint64_t compute_memory_mb(const struct node_service *p)
{
    uint64_t sum = 0;
    for (const struct computing *c = p->computer->list; c < p->computer->list + PLACES; c++)
        sum += c->image ? image_workload_memory_mb(c->image) : c->runs ? c->order.memory_mb : 0;
    return sum;
}

void compute_step(struct node_service *p)
{
    struct computer *all = p->computer;
    images_step(p);
    for (uint32_t i = 0; i < PLACES; i++) {
        struct computing *c = &all->list[i];
        bool fetches_factor = c->fetches && c->part > 1;
        if (fetches_factor && is_overdue(c)) stop_matrix_fetch(c);
        if (!c->used || c->runs || c->fetches) continue;
        if (c->order.kind == DSDN_WORK_IMAGE)
            step_image(c);
        else
            (compute_is_matrix(c->order.kind) ? step_matrix : step)(c);
    }
    if (!p->host.has_state) return;
    compute_keep_release(&all->keep, host_state(&p->host));
    if (clock_ticks() < all->tidy_ms) return;
    all->tidy_ms = clock_ticks() + TIDY_MS;
    compute_keep_tidy(&all->keep, host_state(&p->host), clock_ticks());
    look_at_room(p);
}

int compute_open(struct node_service *p, struct dsdn_error *error)
{
    p->computer = calloc(1, sizeof *p->computer);
    if (!p->computer) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for workloads");
    struct compute_keep *keep = &p->computer->keep;
    keep->most = KEPT_BYTES;
    int rc = node_path(p->options, "work", keep->dir, error);
    if (!rc && strlen(keep->dir) > 3900) rc = dsdn_fail(error, DSDN_E_USAGE, "the path of --data is too long");
    if (!rc) rc = dsdn_private_dir_make(keep->dir, error);
    if (!rc) rc = images_open(p, error);
    return rc ? rc : compute_keep_open(keep, error);
}

const char *compute_dir(const struct node_service *p)
{
    return p->computer->keep.dir;
}

void compute_close(struct node_service *p)
{
    for (uint32_t i = 0; p->computer && i < PLACES; i++) {
        struct computing *c = &p->computer->list[i];
        /* A closing handle has no process.  If it never had one, its id is 0, which means this node's whole process group. */
        if (c->runs && !uv_is_closing((uv_handle_t *)&c->process)) {
            uv_process_kill(&c->process, SIGKILL);
            uv_close((uv_handle_t *)&c->process, NULL);
        }
        if (c->used) {
            matrix_fetch_abandon(&c->matrix);
            dsdn_object_fetch_close(&c->object);
            image_workload_free(c->image);
        }
    }
    images_close(p);
    if (p->computer) free(p->computer->keep.list);
}
