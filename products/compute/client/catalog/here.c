/* here.c: runs an image on this machine, for its result or to check that of the log. */
#include "products/compute/client/catalog/run.h"

#include "products/compute/client/images/cache.h"
#include "products/compute/client/work/result.h"
#include "log/store/system/remove_tree.h"
#include "roles/wasm/machine.h"
#include "roles/work/queries.h"
#include "products/compute/runtimes/image/request.h"
#include "products/compute/runtimes/qemu/machine.h"

#include <stdlib.h>

struct local_run {
    struct image_source *source;
    report_words *words;
    struct dsdn_run_request request;
    struct dsdn_machine *machine;
    struct local_layer layers[DSDN_IMAGE_LAYERS_MAX];
    char trees[DSDN_IMAGE_LAYERS_MAX][PATH_MAX + sizeof LOCAL_TREE_SUFFIX];
    char inputs[DSDN_IMAGE_LAYERS_MAX][PATH_MAX]; /* the files of each layer that is a listing; otherwise "" */
    struct dsdn_vm_commitment commitment;
};

/* ---- running ---- */

static int fetch_input(struct local_run *l, size_t index, struct dsdn_run_spec *spec, struct dsdn_error *error)
{
    char folder[PATH_MAX], *path = l->inputs[index];
    const bool is_tree = spec->mode == DSDN_RUN_SANDBOX;
    if (!l->source->client) return dsdn_fail(error, DSDN_E_USAGE, "a run needs the network to read a bucket");
    int rc = build_cache_scratch(&l->source->builder, folder, error);
    if (!rc) rc = client_path(folder, "input", path, error);
    if (!rc) rc = client_input_fetch(l->source->client, l->layers[index].path, is_tree, path, error);
    spec->layers[index] = is_tree ? (struct dsdn_run_layer){.folder = path} : (struct dsdn_run_layer){.file = path};
    return rc;
}

static int find_layers(struct local_run *l, struct dsdn_run_spec *spec, struct dsdn_error *error)
{
    for (size_t i = 0; i < spec->layer_cnt; i++) {
        int rc = *l->layers[i].path
                     ? DSDN_OK
                     : image_source_fetch(l->source, &l->request.manifest->layers[i], &l->layers[i], error);
        if (rc) return rc;
        (void)snprintf(l->trees[i], sizeof l->trees[i], "%.*s" LOCAL_TREE_SUFFIX, PATH_MAX - 1,
                       l->layers[i].path);
        spec->layers[i] = (struct dsdn_run_layer){l->layers[i].path, l->trees[i]};
        if (listing_is_at(l->layers[i].path) && (rc = fetch_input(l, i, spec, error))) return rc;
    }
    return DSDN_OK;
}

static int keep_result(const struct local_run *l, const struct dsdn_run_result *end,
                       struct dsdn_result **result, struct dsdn_error *error)
{
    struct work_result *r = calloc(1, sizeof *r);
    if (!r) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a result");
    r->answer = end->answer;
    r->has_store = r->is_image = true;
    r->is_exact = l->request.mode == DSDN_RUN_EXACT;
    r->steps = end->instructions;
    r->steps_max = l->request.steps_max;
    r->run_ms = end->run_ms;
    r->peak_bytes = end->memory_bytes;
    memcpy(r->store_before, l->commitment.state_root_before, 32);
    int rc = client_result_keep(r, end->store, error);
    if (rc) dsdn_free_result(&r->result);
    *result = rc ? NULL : &r->result;
    return rc;
}

static void tell_where(const struct local_run *l, const struct dsdn_run_result *end)
{
    const struct dsdn_options *o = l->source->builder.options;
    if (l->request.mode == DSDN_RUN_EXACT)
        client_notice(o, DSDN_NOTICE_INFO,
                      TR(l, "ran on this machine (exact, nothing uploaded): %llu instructions"),
                      (unsigned long long)end->instructions);
    else
        client_notice(o, DSDN_NOTICE_INFO,
                      TR(l, "ran on this machine (fast, nothing uploaded): %llu ms of CPU time"),
                      (unsigned long long)end->processor_ns / 1000000);
}

static int execute(struct local_run *l, struct dsdn_result **result, struct dsdn_error *error)
{
    struct dsdn_run_spec spec = dsdn_run_request_spec(&l->request);
    struct dsdn_run_result end;
    struct dsdn_run *run = NULL;
    spec.machine = l->machine;
    int rc = find_layers(l, &spec, error);
    if (!rc) rc = dsdn_run_start(&spec, &run, error);
    if (!rc) rc = dsdn_run_wait(run, &end, error);
    if (!rc) {
        dsdn_run_commit(spec.input, spec.store, &end, &l->commitment);
        tell_where(l, &end);
        rc = keep_result(l, &end, result, error);
    }
    dsdn_run_end(run);
    for (size_t i = 0; i < spec.layer_cnt; i++) (void)dsdn_remove_tree(l->inputs[i], NULL);
    return rc;
}

/* ---- a job ---- */

static int open_machine(struct local_run *l, uint32_t memory_mib, struct dsdn_error *error)
{
    struct local_layer file;
    int rc = image_source_machine(l->source, memory_mib, &file, error);
    if (!rc && !*file.path) rc = local_layer_fetch(&l->source->builder, &file, error);
    return rc ? rc : dsdn_machine_open(file.path, file.hash, &l->machine, error);
}

static int choose_fast_mode(struct local_run *l, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    enum dsdn_isolation setting;
    char memo[PATH_MAX];
    int rc = dsdn_isolation_parse(getenv("DSDN_ISOLATION"), &setting, error);
    if (rc || (rc = build_cache_path(&l->source->builder, "isolation", memo, error))) return rc;
    if (dsdn_isolation_wants_machine(setting)) rc = open_machine(l, DSDN_MACHINE_SMALL_MIB, &why);
    if (!rc || (setting == DSDN_ISOLATION_AUTO && rc != DSDN_E_INTERRUPTED))
        rc = dsdn_isolation_choose(setting, l->machine, NULL, memo, &l->request.mode, &why);
    return rc ? client_fail(error, &why) : DSDN_OK;
}

int image_run_job(struct image_source *source, const struct job *j, struct dsdn_result **result,
                  struct dsdn_error *error)
{
    struct local_run l = {.source = source,
                          .words = j->words,
                          .request = {.manifest = &j->image->manifest,
                                      .input = j->parts[JOB_INPUT].bytes,
                                      .store = j->parts[JOB_STORE].bytes,
                                      .mode = DSDN_RUN_EXACT,
                                      .steps_max = j->asks.steps_max,
                                      .memory_mb = j->asks.memory_mb,
                                      .cpu = j->asks.cpu}};
    *result = NULL;
    for (uint32_t i = 0; i < DSDN_IMAGE_LAYERS_MAX; i++)
        if (j->image->files[i])
            (void)snprintf(l.layers[i].path, sizeof l.layers[i].path, "%s", j->image->files[i]);
    int rc = j->image->exact ? open_machine(&l, dsdn_machine_fit((uint64_t)j->asks.memory_mb << 20), error)
                             : choose_fast_mode(&l, error);
    if (!rc) rc = execute(&l, result, error);
    dsdn_machine_close(l.machine);
    return rc;
}

int image_run_here(const struct image_run *run, const struct dsdn_run_options *options,
                   struct dsdn_result **result, struct dsdn_error *error)
{
    struct job j;
    *result = NULL;
    int rc = image_run_load(run, options, true, &j, error);
    if (!rc) rc = j.image ? image_run_job(run->source, &j, result, error) : client_job_run(&j, result, error);
    client_job_close(&j);
    return rc;
}

/* ---- a workload of the log ---- */

static int download_parts(struct dsdn *a, const struct dsdn_row_workload *w,
                          struct dsdn_buffer parts[JOB_PARTS], struct dsdn_error *error)
{
    int rc = client_object_read(a, w->module, DSDN_IMAGE_MANIFEST_MAX, "the workload's manifest",
                                &parts[JOB_PROGRAM], error);
    if (!rc && !dsdn_zero32(w->input))
        rc = client_object_read(a, w->input, DSDN_WASM_INPUT_MAX, "the workload's input", &parts[JOB_INPUT],
                                error);
    if (!rc && !dsdn_zero32(w->store))
        rc = client_object_read(a, w->store, DSDN_WASM_STORE_MAX, "the workload's store", &parts[JOB_STORE],
                                error);
    return rc;
}

/* The probe keeps a fault of this machine's QEMU from being blamed on the nodes. */
static int open_machine_of(struct local_run *l, const struct dsdn_row_workload *w, struct dsdn_error *error)
{
    struct local_layer file;
    uint8_t publisher[32];
    int rc = image_source_publisher(l->source, publisher, error);
    if (rc || (rc = image_source_read(l->source, publisher, error))) return rc;
    const struct dsdn_catalog_machine *entry = dsdn_catalog_machine(l->source->catalog, w->program);
    if (!entry)
        return dsdn_fail(
            error, DSDN_E_NOT_FOUND,
            "the workload's machine is not in the catalog; name its publisher with --image-publisher");
    rc = image_source_fetch(l->source, &entry->file, &file, error);
    if (!rc) rc = dsdn_machine_open(file.path, w->program, &l->machine, error);
    return rc ? rc : dsdn_machine_check(l->machine, NULL, error);
}

static void compare(const struct local_run *l, const struct dsdn_row_execution *x, struct dsdn_result *result)
{
    const struct dsdn_vm_commitment *c = &l->commitment;
    bool same = dsdn_equal32(c->output_hash, x->output_hash) &&
                dsdn_equal32(c->state_root_after, x->state_root_after);
    unsigned long long claimed = x->instructions / DSDN_WORK_INSTRUCTION_CYCLES;
    if (same && claimed == result->steps)
        agent_info(l->source->client, "%s", TR(l, "the result and the instruction count match the log"));
    else
        (void)dsdn_fail(
            &result->failure, DSDN_E_PROOF,
            "the run does not match the log: the result %s, and the nodes counted %llu instructions against %llu here",
            same ? "is the same" : "differs", claimed, (unsigned long long)result->steps);
}

static int repeat(struct image_source *source, const struct dsdn_row_workload *w,
                  const struct dsdn_row_execution *x, const struct dsdn_buffer parts[JOB_PARTS],
                  struct dsdn_result **result, struct dsdn_error *error)
{
    struct dsdn_image_manifest manifest;
    struct local_run l = {.source = source,
                          .words = source->client->words,
                          .request = {.manifest = &manifest,
                                      .input = {parts[JOB_INPUT].bytes, parts[JOB_INPUT].len},
                                      .store = {parts[JOB_STORE].bytes, parts[JOB_STORE].len},
                                      .mode = DSDN_RUN_EXACT,
                                      .steps_max = w->steps_max,
                                      .memory_mb = w->memory_mb,
                                      .cpu = w->cpu}};
    int rc = dsdn_image_manifest_read((struct dsdn_view){parts[JOB_PROGRAM].bytes, parts[JOB_PROGRAM].len},
                                      &manifest, error);
    if (!rc) rc = open_machine_of(&l, w, error);
    if (!rc) rc = execute(&l, result, error);
    if (*result) compare(&l, x, *result);
    dsdn_machine_close(l.machine);
    return rc;
}

int image_run_repeat(struct image_source *source, const uint8_t workload[32], struct dsdn_result **result,
                     struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&source->client->follower);
    uint32_t row = dsdn_workload_find(s, workload), done = dsdn_execution_find(s, workload);
    struct dsdn_buffer parts[JOB_PARTS] = {{0}};
    *result = NULL;
    if (row == DSDN_NO_ROW || !dsdn_work_exact(dsdn_workload_at(s, row)))
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "only an exact run of a script or image can be repeated; for WebAssembly, use `dsdn-replay --verify --reexecute`");
    const struct dsdn_row_workload w = *dsdn_workload_at(s, row); /* the state moves on below */
    if (done == DSDN_NO_ROW || w.state != DSDN_WORK_DONE)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the workload has no result to compare with; see `dsdn status`");
    uint32_t input = dsdn_object_find(s, w.input);
    if (input != DSDN_NO_ROW && dsdn_object_at(s, input)->enc)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "a private run cannot be repeated from the log; run its program with --local");
    const struct dsdn_row_execution x = *dsdn_execution_at(s, done);
    int rc = download_parts(source->client, &w, parts, error);
    if (!rc) rc = repeat(source, &w, &x, parts, result, error);
    for (int i = 0; i < JOB_PARTS; i++) dsdn_buffer_free(&parts[i]);
    return rc;
}
