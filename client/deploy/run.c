/* run.c: runs the program of a deployment, from what its bucket has: on nodes if it is public or they are named, and otherwise on this machine. */
#include "client/deploy/private.h"

#include "client/deploy/priority.h"
#include "client/catalog/run.h"
#include "client/deploy/outgoing.h"
#include "client/deploy/size.h"
#include "client/deploy/tool.h"
#include "client/local.h"
#include "client/work/job.h"
#include "log/typed.h"
#include "roles/wasm/machine.h"
#include "roles/work/queries.h"
#include "sinks/exec/qemu/machine.h"
#include "sinks/exec/wasi/link.h"
#include "sinks/files/output.h"
#include "sinks/handler/handlers.h"

#include <stdlib.h>

/* What a workload of WebAssembly asks of a node. */
static const struct dsdn_row_workload ASKS = {.kind = DSDN_WORK_WASM, .cpu = 1, .memory_mb = 256};

struct running {
    struct dsdn *client;
    const struct deploy_options *options;
    struct deployment *deployment;
    bool announces; /* the stages */
    struct dsdn_run_options run;
    char name[DEPLOY_NAME_CAP + sizeof ".wasm"];
    uint8_t *program, *input;
    char folder[AGENT_PATH_LEN]; /* a copy of the input folder; "": none */
    const char *folders[1];

    /* Of an image, which is built from a copy of the deployed sources. */
    char sources[AGENT_PATH_LEN];
    struct image_source source;
    struct local_image image;
    struct image_run image_run;
    bool measured, stays_here; /* in this call; it has exceeded every limit, so no node gets it */
};

/* ---- fetching the files ---- */

static int copy_file(struct store *s, const char *key, const char *name, struct folder_tree *tree, struct dsdn_error *error)
{
    const char *fault = folder_path_fault(name), *leaf;
    char path[AGENT_PATH_LEN];
    uint8_t *bytes = NULL;
    size_t len;
    int rc = fault ? dsdn_fail(error, DSDN_E_MALFORMED, "%.200s: %s", key, fault) : folder_tree_enter(tree, name, true, &leaf, error);
    if (!rc) rc = client_path(tree->path, name, path, error);
    if (!rc) rc = store_read(s, s->bucket, key, PROJECT_FILE_MAX, &bytes, &len, error);
    if (!rc) rc = dsdn_output_replace(path, bytes, len, error);
    free(bytes);
    return rc;
}

/* `folder` stays "" if no key has the prefix. */
static int copy_folder(struct store *s, const char *prefix, char folder[AGENT_PATH_LEN], struct dsdn_error *error)
{
    struct bucket_cursor *cursor = bucket_cursor_new(s->bucket);
    struct folder_tree tree = {.path = folder, .fd = -1};
    struct bucket_entry *entry = NULL;
    int rc;
    if (cursor) bucket_cursor_seek(cursor, bucket_key_of(prefix));
    while (!(rc = store_next(s, cursor, &entry, error)) && entry && !strncmp((const char *)entry->key.bytes, prefix, strlen(prefix))) {
        const char *key = (const char *)entry->key.bytes;
        if (!*folder) rc = scratch_make(folder, error);
        if (rc || (rc = copy_file(s, key, key + strlen(prefix), &tree, error))) break;
        free(entry);
    }
    free(entry);
    folder_tree_close(&tree);
    bucket_cursor_free(cursor);
    return rc;
}

int deploy_check_nodes(const struct deploy_options *options, struct intent_spec spec, struct dsdn_error *error)
{
    return options->privacy && (spec.site || !spec.encrypted) ? dsdn_fail(error, DSDN_E_USAGE, "--on is for a service, or for a private program that runs once") : DSDN_OK;
}

static int fetch(struct running *r, struct deployment *d, struct dsdn_error *error)
{
    struct store s;
    int rc = store_find(&s, r->client, r->options, false, d, error);
    if (!rc && d->spec.runs == INTENT_RUNS_NOTHING) rc = dsdn_fail(error, DSDN_E_USAGE, "%s is a static site, and has no program", d->name);
    if (!rc && d->intent.type == INTENT_SERVICE) rc = dsdn_fail(error, DSDN_E_USAGE, "%s is a service", d->name);
    if (!rc) rc = deploy_check_nodes(r->options, d->spec, error);
    if (!rc && d->is_image) rc = copy_folder(&s, DEPLOY_SOURCES "/", r->sources, error);
    if (!rc && !d->is_image) rc = store_read(&s, s.bucket, d->spec.site ? HANDLER_KEY : DEPLOY_PROGRAM, DSDN_WASI_PROGRAM_MAX, &r->program, &r->run.program_len, error);
    if (!rc && !r->run.input && (rc = store_read(&s, s.bucket, DEPLOY_INPUT, DSDN_WASM_INPUT_MAX, &r->input, &r->run.input_len, error)) == DSDN_E_NOT_FOUND)
        rc = DSDN_OK;
    if (!rc) rc = copy_folder(&s, DEPLOY_INPUT "/", r->folder, error);
    r->folders[0] = r->folder;
    r->run.folders = r->folders;
    r->run.folder_cnt = *r->folder != 0;
    r->run.program_bytes = r->program;
    r->run.input_bytes = r->input;
    return store_close(&s, rc);
}

/* ---- images ---- */

static bool is_on_nodes(const struct running *r)
{
    return r->deployment->spec.runs == INTENT_RUNS_ON_NODES || r->options->privacy;
}

/* Emulation serves only to make nodes agree. */
static int build_image(struct running *r, struct dsdn_error *error)
{
    struct server_needs needs;
    struct project p;
    int rc = project_open(&p, r->client, r->sources, error);
    if (!rc && p.other_type) rc = recipe_keep_type(&p, r->deployment->intent.type, error);
    if (!rc && !p.is_image) rc = dsdn_fail(error, DSDN_E_USAGE, "the deployed files lack the program or " INTENT_FILE "; check " EXCLUSIONS_FILE);
    if (!rc) rc = recipe_image(&p, &r->source.builder, &r->image, &needs, error);
    r->run.memory_mb = (uint32_t)p.settings.numbers[SETTING_MEMORY];
    r->image_run.image = &r->image;
    if (!is_on_nodes(r) || r->deployment->intent.type == INTENT_AI) r->image_run.mode = DSDN_IMAGE_PREFERS_FAST;
    project_close(&p);
    return rc;
}

/* Nodes run a private module in an image too. */
static int open_images(struct running *r, struct dsdn_error *error)
{
    const struct image_settings settings = {.refresh = r->options->refresh};
    r->image_run.source = &r->source;
    int rc = image_source_open(&r->source, &settings, &r->client->options, r->client, error);
    return rc || !r->deployment->is_image ? rc : build_image(r, error);
}

/* Only the run that was just measured gets no more than its size.  Others may have other code or input. */
static void apply_size(struct running *r)
{
    const struct deploy_size *size = &r->deployment->size;
    if (!r->run.memory_mb && size->memory_mb > DSDN_MACHINE_SMALL_MIB) r->run.memory_mb = size->memory_mb;
    if (r->measured) r->run.seconds = size->seconds;
    if (!is_on_nodes(r) && size->seconds > JOB_FAST_SECONDS) r->run.seconds = size->seconds;
}

/* *result is set if this run is the deployment's: it is private, or no limit suffices. */
static int measure(struct running *r, struct dsdn_result **result, struct dsdn_error *error)
{
    struct deploy_size *size = &r->deployment->size;
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (is_on_nodes(r)) agent_info(r->client, "%s", TR(r->client, "measuring the program on this machine, to set its limits"));
    int rc = deploy_measure(&r->image_run, &r->run, size, result, &why);
    if (rc && (rc == DSDN_E_INTERRUPTED || !is_on_nodes(r))) return client_fail(error, &why);
    if (rc) agent_info(r->client, TR(r->client, "it gets the default limits, because it cannot be measured here: %s"), why.message);
    r->measured = !rc;
    r->stays_here = !rc && is_on_nodes(r) && !size->seconds;
    if (rc || r->stays_here || !is_on_nodes(r)) return DSDN_OK;
    agent_info(r->client, TR(r->client, "it gets %s and %u MiB"), TR_COUNTED(r->client, size->seconds, "second", "seconds"), size->memory_mb);
    dsdn_free_result(*result);
    *result = NULL;
    return DSDN_OK;
}

/* ---- nodes ---- */

/* True also if no node computes at all, which the submission then reports. */
static bool has_free_processor(const struct dsdn_state *state)
{
    const struct dsdn_table *table = &state->tables[dsdn_TABLE_worker];
    bool any = false;
    for (uint32_t row = 0; row < table->row_end; row++) {
        const struct dsdn_row_worker *w = dsdn_worker_at(state, row);
        if (!dsdn_table_live(table, row) || !w->on_ring || !dsdn_worker_fits(w, &ASKS)) continue;
        if (w->busy < w->slots) return true;
        any = true;
    }
    return !any;
}

static int await_free_processor(struct dsdn *a, struct dsdn_error *error)
{
    uint64_t begun = clock_ticks();
    int rc = DSDN_OK;
    for (bool told = false; !rc && !has_free_processor(follower_state(&a->follower)); told = true) {
        if (clock_ticks() - begun > a->timeout_ms)
            return dsdn_fail(error, DSDN_E_INCOMPLETE, "no processor became free, and the priority is low; try again, or raise --timeout");
        if (!told) agent_info(a, "%s", TR(a, "the priority is low: waiting until a processor is free"));
        rc = agent_turn(a, 1000, error);
    }
    return rc;
}

int deploy_schedule(struct dsdn *client, struct intent_spec *spec, struct dsdn_error *error)
{
    struct job job = {.asks = ASKS};
    int rc = agent_begin(client, AGENT_PLANS, error);
    if (rc) return rc;
    job.asks.replicas = spec->nodes;
    if (spec->nodes > 1 && client_job_taken(&job, client, NULL)) {
        agent_warn(client, "%s", TR(client, "warning: the network has no second operator to check the result; one node runs it"));
        spec->nodes = 1;
    }
    return agent_end(client, spec->patient ? await_free_processor(client, error) : DSDN_OK);
}

static int submit(const struct running *r, uint8_t workload[32], struct dsdn_error *error)
{
    const struct deployment *d = r->deployment;
    const struct work_terms terms = {.privacy = r->options->privacy, .ceiling = d->max_cost, .keeps_steps = d->spec.heavy, .least_seconds = d->size.seconds};
    if (r->image_run.source) return image_run_submit(&r->image_run, &r->run, &terms, workload, error);
    return terms.ceiling ? client_run_on_terms(r->client, &r->run, &terms, workload, error)
                         : client_run_workload(r->client, &r->run, !terms.keeps_steps, workload, error);
}

/* The deployment has checked its own files.  A pipe can be read only once, so its bytes are kept. */
static int check_given(struct running *r, struct dsdn_error *error)
{
    const char *path = client_input_path(r->run.input);
    struct dsdn_run_options given = {
        .input = r->run.input, .arguments = r->run.arguments, .argument_cnt = r->run.argument_cnt};
    if (path && client_is_stream(path)) {
        const int rc = client_read_input(&r->client->options, path, DSDN_WASM_INPUT_MAX, &r->input, &given.input_len, error);
        if (rc) return rc;
        r->run.input = given.input = NULL;
        r->run.input_bytes = given.input_bytes = r->input;
        r->run.input_len = given.input_len;
    }
    return outgoing_check_run(r->client, &(struct outgoing_run){&given, .force = r->options->force}, error);
}

static int run_on_nodes(struct running *r, uint8_t workload[32], struct dsdn_result **result, struct dsdn_error *error)
{
    const struct intent_spec *spec = &r->deployment->spec;
    char hex[65];
    struct intent_spec on_nodes = intent_compile((struct intent){r->deployment->intent.type, r->deployment->intent.priority, INTENT_PUBLIC});
    int rc = r->announces || r->options->privacy ? DSDN_OK : check_given(r, error);
    if (!rc) rc = deploy_schedule(r->client, &on_nodes, error);
    r->deployment->spec.nodes = on_nodes.nodes;
    r->run.nodes = r->options->privacy && r->deployment->intent.type != INTENT_AI ? 0 : spec->nodes; /* 0: as --on implies */
    r->run.copies = spec->copies;
    r->run.days = r->announces ? 0 : r->options->days; /* the days of a deployment are for its bucket */
    if (!rc) rc = submit(r, workload, error);
    if (rc) return rc;
    dsdn_hex_encode(workload, 32, hex);
    agent_info(r->client, TR(r->client, "workload %s"), hex);
    if (r->announces) deploy_stage(r->client, r->options, DEPLOY_WAITING);
    return dsdn_get_result(r->client, workload, false, result, error);
}

/* ---- one run ---- */

static uint8_t *copy_of(const uint8_t *bytes, size_t len)
{
    uint8_t *copy = malloc(len + 1);
    return copy && len ? memcpy(copy, bytes, len) : copy;
}

static int keep_result(const struct dsdn_result *result, struct deploy_run *run, struct dsdn_error *error)
{
    run->output = copy_of(result->output, run->output_len = result->output_len);
    run->log = copy_of(result->log, run->log_len = result->log_len);
    run->exit_code = result->exited && result->failure.code != DSDN_E_PROOF ? (int64_t)result->exit_code : -1;
    run->steps = result->steps;
    run->failure = result->failure;
    run->ended = run->output && run->log;
    return run->ended ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a result");
}

static void say_where(const struct running *r)
{
    const struct intent_spec *spec = &r->deployment->spec;
    if (r->options->privacy && !r->stays_here) return; /* the result has named its nodes */
    if (r->stays_here)
        agent_info(r->client, "%s", TR(r->client, "The program reached a limit on this machine, so it was not sent to nodes."));
    else if (spec->runs == INTENT_RUNS_HERE)
        agent_info(r->client, "%s", TR(r->client, "The program ran on this machine: it is private, and nodes see what they compute."));
    else if (spec->runs == INTENT_RUNS_AT_GATEWAY)
        agent_info(r->client, "%s", TR(r->client, "The handler ran on this machine, not at a gateway."));
    else if (spec->nodes == 1)
        agent_info(r->client, "%s", TR(r->client, "The program ran on a node of the network."));
    else
        agent_info(r->client, TR(r->client, "The program ran on %u nodes of the network."), spec->nodes);
}

static int run_fetched(struct running *r, struct deploy_run *run, struct dsdn_error *error)
{
    struct dsdn_result *result = NULL;
    r->run.struct_size = sizeof r->run;
    (void)snprintf(r->name, sizeof r->name, "%s%s", r->deployment->name, r->deployment->is_image ? "" : ".wasm");
    r->run.program = r->name;
    bool uses_image = r->deployment->is_image || r->options->privacy;
    r->run.steps = uses_image ? 0 : r->deployment->spec.steps;
    int rc = uses_image ? open_images(r, error) : DSDN_OK;
    bool is_sized = r->deployment->size.seconds && r->deployment->outcome != DEPLOY_FAILED;
    if (!rc && r->announces && r->deployment->is_image && !is_sized) rc = measure(r, &result, error);
    if (r->deployment->is_image) apply_size(r);
    if (!rc && !result)
        rc = is_on_nodes(r) ? run_on_nodes(r, run->workload, &result, error)
             : uses_image   ? image_run_here(&r->image_run, &r->run, &result, error)
                            : dsdn_run_local(&r->client->options, &r->run, &result, error);
    if (!rc) rc = keep_result(result, run, error);
    if (!rc && (result->exited || result->steps || uses_image)) say_where(r);
    if (!rc && r->announces && r->deployment->is_image && is_sized && deploy_reached_limit(result))
        agent_warn(r->client, "%s", TR(r->client, "warning: the limits were measured for an earlier version; deploy again to measure this one"));
    if (!rc && !uses_image && !result->exited && result->failure.code == DSDN_E_INCOMPLETE && result->steps >= r->run.steps) /* a deployment has no --steps */
        dsdn_fail(&run->failure, DSDN_E_INCOMPLETE, "the program used up its steps: type %s allows %llu",
                  intent_value_name(INTENT_TYPE, r->deployment->intent.type), (unsigned long long)r->run.steps);
    dsdn_free_result(result);
    return rc;
}

static int end_running(struct running *r, int rc)
{
    scratch_remove(r->folder);
    scratch_remove(r->sources);
    local_image_free(&r->image);
    image_source_close(&r->source);
    free(r->program);
    free(r->input);
    return rc;
}

void deploy_run_free(struct deploy_run *run)
{
    free(run->output);
    free(run->log);
    run->output = run->log = NULL;
}

int deploy_exec(struct dsdn *client, const struct deploy_options *options, const char *const *arguments, uint32_t argument_cnt, const char *input,
                struct deploy_run *run, struct dsdn_error *error)
{
    struct deployment d = {.time_ms = 0};
    struct running r = {client, options, &d, .run = {.input = input, .arguments = arguments, .argument_cnt = argument_cnt}};
    *run = (struct deploy_run){.exit_code = -1};
    int rc = fetch(&r, &d, error);
    run->is_service = d.intent.type == INTENT_SERVICE;
    return end_running(&r, rc ? rc : run_fetched(&r, run, error));
}

/* ---- the run of a new deployment ---- */

static int check_current(const struct deployment *ours, const struct deployment *found, struct dsdn_error *error)
{
    return found->time_ms == ours->time_ms ? DSDN_OK : dsdn_fail(error, DSDN_E_EXISTS, "%s has been replaced by another deployment meanwhile", ours->name);
}

static int store_result(const struct running *r, const struct deploy_run *run, struct dsdn_error *error)
{
    struct deployment *d = r->deployment, found;
    struct bucket_version replaced;
    struct store s;
    memcpy(d->workload, run->workload, 32);
    d->outcome = run->failure.code ? DEPLOY_FAILED : DEPLOY_SUCCEEDED;
    (void)snprintf(d->ending, sizeof d->ending, "%.*s", DEPLOY_ENDING_CAP - 1, run->failure.code ? run->failure.message : "");
    d->ending[dsdn_shown(d->ending, strlen(d->ending))] = 0;
    int rc = store_find(&s, r->client, r->options, true, &found, error);
    if (!rc) rc = check_current(d, &found, error);
    if (!rc) rc = store_version(&s, &replaced, error);
    if (!rc) rc = client_space_fund(s.space, &(struct space_need){run->output_len + run->log_len + DEPLOY_RECORD_MAX, 3, 0, NULL}, error);
    if (!rc) rc = store_put(&s, &(struct store_content){DEPLOY_OUTPUT, run->output_len, run->output, -1}, error);
    if (!rc) rc = store_put(&s, &(struct store_content){DEPLOY_LOG, run->log_len, run->log, -1}, error);
    if (!rc) rc = store_commit(&s, d, replaced, error);
    return store_close(&s, rc ? rc : store_flush(&s, error));
}

int deploy_first_run(struct dsdn *client, const struct deploy_options *options, struct deployment *d, struct deploy_run *run, struct dsdn_error *error)
{
    struct running r = {client, options, d, .announces = true};
    struct deployment found;
    deploy_stage(client, options, DEPLOY_SCHEDULING);
    int rc = fetch(&r, &found, error);
    if (!rc) rc = check_current(d, &found, error);
    if (!rc) rc = run_fetched(&r, run, error);
    if (!rc && dsdn_zero32(run->workload)) deploy_stage(client, options, DEPLOY_WAITING); /* for them to store the result */
    if (!rc) rc = store_result(&r, run, error);
    return end_running(&r, rc || !run->failure.code ? rc : client_fail(error, &run->failure));
}
