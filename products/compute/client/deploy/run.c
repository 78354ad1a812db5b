/* run.c: runs the program of a deployment: on nodes if it is public or they are asked for, and otherwise on this machine. */
#include "products/compute/client/deploy/private.h"

#include "products/compute/client/deploy/size.h"
#include "client/tool.h"
#include "products/storage/client/folders/address.h"
#include "products/compute/client/images/project.h"
#include "products/compute/client/work/audience.h"
#include "products/compute/client/work/privacy.h"
#include "log/typed.h"
#include "roles/wasm/machine.h"
#include "roles/work/queries.h"
#include "products/compute/runtimes/qemu/machine.h"
#include "products/compute/wasi/link.h"
#include "sinks/output/output.h"
#include "products/compute/handler/handlers.h"

#include <stdlib.h>

/* ---- any run ---- */

int deploy_check_nodes(const struct deploy_options *options, struct intent_spec spec, struct dsdn_error *error)
{
    const bool names_nodes = options->privacy && options->privacy->on_cnt;
    return names_nodes && (spec.site || !spec.encrypted) ? dsdn_fail(error, DSDN_E_USAGE, "--on is for a service, or for a private program that runs once") : DSDN_OK;
}

static const struct deploy_running *running_of(const struct deploy_options *o)
{
    static const struct deploy_running defaults;
    return o->running ? o->running : &defaults;
}

static int make_request(const struct deploy_options *o, const struct deployment *d, struct program_request *r, struct dsdn_error *error)
{
    *r = running_of(o)->request;
    r->images.refresh |= o->refresh;
    r->force = o->force;
    r->is_private = o->privacy && !r->is_local;
    r->is_local |= !o->privacy && d->spec.runs != INTENT_RUNS_ON_NODES;
    if (!r->run.copies) r->run.copies = d->spec.copies;
    if (d->spec.site && !r->is_local) return dsdn_fail(error, DSDN_E_USAGE, "%s is a web app, whose handler runs only on this machine; leave out --private", d->name);
    if (!r->is_local || !running_of(o)->node_option) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "--%s has no effect: %s runs on this machine, unless you pass --private or --on", running_of(o)->node_option, d->name);
}

/* Only the run that was just measured gets no more than its size.  Others may have other code or input. */
static void apply_size(struct program *p, struct deploy_size size, bool is_local, bool was_measured)
{
    struct dsdn_run_options *o = &p->options;
    if (!o->memory_mb && size.memory_mb > DSDN_MACHINE_SMALL_MIB) o->memory_mb = size.memory_mb;
    if (o->seconds || o->steps) return;
    if (was_measured || (is_local && size.seconds > JOB_FAST_SECONDS)) o->seconds = size.seconds;
    p->least_seconds = size.seconds;
}

static int submit(const struct program *p, const struct deploy_options *o, struct deploy_run *run, struct dsdn_error *error)
{
    struct work_terms terms = running_of(o)->terms;
    char hex[65];
    terms.privacy = o->privacy;
    terms.crash = o->force ? NULL : &run->result;
    int rc = program_submit(p, &p->options, &terms, run->workload, error);
    dsdn_hex_encode(run->workload, 32, hex);
    if (!rc && !running_of(o)->no_wait) agent_info(p->source.client, TR(p->source.client, "workload %s"), hex);
    return rc;
}

static int await(const struct program *p, struct deploy_run *run, struct dsdn_error *error)
{
    return dsdn_get_result(p->source.client, run->workload, p->options.store_wanted || p->options.data, &run->result, error);
}

static uint8_t count_nodes(const struct program *p, const uint8_t workload[32])
{
    const struct dsdn_state *s = p->source.client->connected ? follower_state(&p->source.client->follower) : NULL;
    const uint32_t row = s ? dsdn_workload_find(s, workload) : DSDN_NO_ROW;
    const uint32_t cnt = row == DSDN_NO_ROW ? p->options.nodes : dsdn_workload_at(s, row)->replicas;
    return cnt ? (uint8_t)cnt : 1;
}

/* The result of a private run has named its nodes. */
static void say_where(const struct program *p, const struct deployment *d, const struct deploy_run *run)
{
    const struct dsdn *a = p->source.client;
    const bool was_here = dsdn_zero32(run->workload);
    if (!p->run.image && !run->result->exited && !run->result->steps) return;
    if (was_here && d->spec.runs == INTENT_RUNS_HERE)
        agent_info(a, "%s", TR(a, "The program ran on this machine: it is private, and nodes see what they compute."));
    else if (was_here && d->spec.runs == INTENT_RUNS_AT_GATEWAY)
        agent_info(a, "%s", TR(a, "The handler ran on this machine, not at a gateway."));
    else if (was_here || !p->options.is_public)
        return;
    else if (count_nodes(p, run->workload) == 1)
        agent_info(a, "%s", TR(a, "The program ran on a node of the network."));
    else
        agent_info(a, TR(a, "The program ran on %u nodes of the network."), count_nodes(p, run->workload));
}

/* An exit code that is in doubt must not pass for the program's. */
static void conclude(const struct program *p, const struct deployment *d, struct deploy_run *run)
{
    say_where(p, d, run);
    if (run->result->failure.code == DSDN_E_PROOF) run->result->exited = false;
}

void deploy_run_free(struct deploy_run *run)
{
    if (run->result) dsdn_free_result(run->result);
    run->result = NULL;
}

/* ---- a stored deployment ---- */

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

/* `folder` stays "" if no key has the prefix.  Unless `data_cnt` is NULL, large data is only counted. */
static int copy_folder(struct store *s, const char *prefix, char folder[AGENT_PATH_LEN], size_t *data_cnt, struct dsdn_error *error)
{
    struct bucket_cursor *cursor = bucket_cursor_new(s->bucket);
    struct folder_tree tree = {.path = folder, .fd = -1};
    struct bucket_entry *entry = NULL;
    int rc;
    if (cursor) bucket_cursor_seek(cursor, bucket_key_of(prefix));
    while (!(rc = store_next(s, cursor, &entry, error)) && entry && !strncmp((const char *)entry->key.bytes, prefix, strlen(prefix))) {
        const char *key = (const char *)entry->key.bytes;
        if (!*folder) rc = scratch_make(folder, error);
        if (data_cnt && local_project_is_large_data(key + strlen(prefix), entry->size))
            ++*data_cnt;
        else if (!rc)
            rc = copy_file(s, key, key + strlen(prefix), &tree, error);
        if (rc) break;
        free(entry);
    }
    free(entry);
    folder_tree_close(&tree);
    bucket_cursor_free(cursor);
    return rc;
}

static int check_current(const struct deployment *ours, const struct deployment *found, struct dsdn_error *error)
{
    return found->time_ms == ours->time_ms ? DSDN_OK : dsdn_fail(error, DSDN_E_EXISTS, "%s has been replaced by another deployment meanwhile", ours->name);
}

static int copy_data(void *self, struct dsdn_error *error)
{
    struct deployed_program *x = self;
    struct deployment found;
    struct store s;
    int rc = store_find(&s, x->program.source.client, &x->options, false, &found, error);
    if (!rc) rc = check_current(&x->deployment, &found, error);
    return store_close(&s, rc ? rc : copy_folder(&s, DEPLOY_SOURCES "/", x->sources, NULL, error));
}

static int open_data(void *self, const struct input_choice **data, struct dsdn_error *error)
{
    struct deployed_program *x = self;
    struct dsdn *client = x->program.source.client;
    char address[INPUT_ADDRESS_CAP];
    const struct input_request request = {
        .address = address, .space = x->options.space, .audience = x->request.is_private ? INPUT_PRIVATE : INPUT_PUBLIC, .days = x->request.run.days};
    struct bucket_input *input;
    struct deployment found;
    (void)snprintf(address, sizeof address, FOLDER_SCHEME "%s/" DEPLOY_SOURCES "/", x->deployment.name);
    int rc = client_input_open(client, &request, &input, error);
    if (rc) return rc;
    size_t *files = calloc(input->file_cnt, sizeof *files);
    x->data = (struct input_choice){.input = input, .files = files, .target = LOCAL_APP_FOLDER};
    *data = &x->data;
    if (!files) return folder_no_memory(error);
    for (size_t i = 0; i < input->file_cnt; i++)
        if (local_project_is_large_data(input->files[i].path, input->files[i].size)) files[x->data.cnt++] = i;
    rc = deploy_find(client, &x->options, &found, error);
    if (!rc) rc = check_current(&x->deployment, &found, error);
    if (rc || x->data.cnt == x->data_cnt) return rc;
    return dsdn_fail(error, DSDN_E_EXISTS, "the files of %s have changed meanwhile; run the command again", x->deployment.name);
}

static int fetch(struct deployed_program *x, struct dsdn *client, const struct deploy_options *o, struct program_stored *stored, struct dsdn_error *error)
{
    struct deployment *d = &x->deployment;
    struct store s;
    int rc = store_find(&s, client, o, false, d, error);
    if (!rc && d->spec.runs == INTENT_RUNS_NOTHING) rc = dsdn_fail(error, DSDN_E_USAGE, "%s is a static site, and has no program", d->name);
    if (!rc && d->intent.type == INTENT_SERVICE) rc = dsdn_fail(error, DSDN_E_USAGE, "%s is a service", d->name);
    if (!rc && d->spec.site) rc = deploy_check_nodes(o, d->spec, error);
    if (!rc) rc = make_request(o, d, &x->request, error);
    if (!rc && d->is_image) rc = copy_folder(&s, DEPLOY_SOURCES "/", x->sources, x->request.is_local ? NULL : &x->data_cnt, error);
    if (!rc && !d->is_image) rc = store_read(&s, s.bucket, d->spec.site ? HANDLER_KEY : DEPLOY_PROGRAM, DSDN_WASI_PROGRAM_MAX, &x->module, &stored->module.len, error);
    if (!rc && !x->request.run.input && (rc = store_read(&s, s.bucket, DEPLOY_INPUT, DSDN_WASM_INPUT_MAX, &x->input, &stored->input.len, error)) == DSDN_E_NOT_FOUND)
        rc = DSDN_OK;
    if (!rc) rc = copy_folder(&s, DEPLOY_INPUT "/", x->input_folder, NULL, error);
    *stored = (struct program_stored){.name = d->name,
                                      .intent = d->intent,
                                      .max_cost = d->max_cost,
                                      .sources = d->is_image ? x->sources : NULL,
                                      .module = {x->module, stored->module.len},
                                      .input = {x->input, stored->input.len},
                                      .input_folder = *x->input_folder ? x->input_folder : NULL,
                                      .copy_data = x->data_cnt ? copy_data : NULL,
                                      .open_data = x->data_cnt ? open_data : NULL,
                                      .self = x};
    return store_close(&s, rc);
}

int deployed_program_open(struct deployed_program *x, struct dsdn *client, const struct deploy_options *options, struct dsdn_error *error)
{
    struct program_stored stored = {.name = NULL};
    *x = (struct deployed_program){.options = *options};
    int rc = fetch(x, client, options, &stored, error);
    if (!rc) rc = program_open_stored(&x->program, &x->request, client, &stored, error);
    if (!rc && x->deployment.is_image) apply_size(&x->program, x->deployment.size, x->request.is_local, false);
    return rc;
}

int deployed_program_close(struct deployed_program *x, int rc)
{
    (void)program_close(&x->program, rc);
    client_input_close((struct bucket_input *)x->data.input);
    free((void *)x->data.files);
    scratch_remove(x->sources);
    scratch_remove(x->input_folder);
    free(x->module);
    free(x->input);
    return rc;
}

int deploy_exec(struct dsdn *client, const struct deploy_options *options, struct deploy_run *run, struct dsdn_error *error)
{
    struct deployed_program x;
    const struct program *p = &x.program;
    *run = (struct deploy_run){.result = NULL};
    int rc = deployed_program_open(&x, client, options, error);
    run->is_service = x.deployment.intent.type == INTENT_SERVICE;
    if (!rc) rc = x.request.is_local ? program_run_here(p, &p->options, &run->result, error) : submit(p, options, run, error);
    if (!rc && !x.request.is_local && !running_of(options)->no_wait) rc = await(p, run, error);
    if (!rc && run->result) conclude(p, &x.deployment, run);
    return deployed_program_close(&x, rc);
}

/* ---- a new deployment: before its upload ---- */

/* The limits of a run that has succeeded serve the next version too. */
static int inherit_size(struct dsdn *client, const struct deploy_options *o, struct deployment *d, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct deployment current;
    int rc = deploy_find(client, o, &current, &why);
    if (!rc && current.outcome == DEPLOY_SUCCEEDED && publish_has_same_intent(&current, d)) d->size = current.size;
    return !rc || rc == DSDN_E_NOT_FOUND ? DSDN_OK : client_fail(error, &why);
}

/* Without one the run would be refused, but only after the upload. */
static int find_machine(struct program *p, struct dsdn_error *error)
{
    struct local_layer machine;
    if (p->run.mode == DSDN_IMAGE_PREFERS_FAST) return DSDN_OK;
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = image_source_machine(&p->source, dsdn_machine_fit((uint64_t)p->options.memory_mb << 20), &machine, &why);
    if (rc != DSDN_E_NOT_FOUND || strstr(why.message, "--fast")) return rc ? client_fail(error, &why) : DSDN_OK;
    return dsdn_fail(error, rc, "%.300s, or add --fast, which needs no emulation", why.message);
}

/* *crash is set only if the program has failed. */
static int try_image(struct first_run *first, struct deployment *d, struct dsdn_result **crash, struct dsdn_error *error)
{
    struct program *p = &first->program;
    const struct dsdn *a = p->source.client;
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = find_machine(p, error);
    if (rc || d->size.seconds) return rc;
    agent_info(a, "%s", TR(a, "measuring the program on this machine, to set its limits"));
    rc = deploy_measure(&p->run, &p->options, &d->size, crash, &why);
    if (rc == DSDN_E_INTERRUPTED || rc == DSDN_E_USAGE) return client_fail(error, &why);
    if (rc) agent_info(a, TR(a, "it gets the default limits, because it cannot be measured here: %s"), why.message);
    if (rc || (*crash)->failure.code) return DSDN_OK;
    first->was_measured = true;
    agent_info(a, TR(a, "it gets %s and %u MiB"), TR_COUNTED(a, d->size.seconds, "second", "seconds"), d->size.memory_mb);
    dsdn_free_result(*crash);
    *crash = NULL;
    return DSDN_OK;
}

/* The submission makes such a trial too, but only after the upload. */
static int try_module(const struct program *p, struct dsdn_result **crash, struct dsdn_error *error)
{
    struct dsdn_wasm_image end;
    struct job j;
    int rc = client_job_load(&j, p->source.builder.options, &p->options, true, error);
    if (!rc) rc = client_job_advance(&j, DSDN_WORK_LIGHT_STEPS, JOB_TRY_MS, &end, error);
    client_job_close(&j);
    if (rc || end.status == DSDN_WASM_RUNNING || (end.status == DSDN_WASM_RETURNED && !end.code)) return rc;
    if ((rc = program_run_here(p, &p->options, crash, error)) || (*crash)->failure.code) return rc;
    dsdn_free_result(*crash); /* with another seed it has succeeded */
    *crash = NULL;
    return DSDN_OK;
}

/* The submission checks this too, but only after an upload that cannot be taken back. */
static int check_public_inputs(const struct program *p, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (size_t i = 0; !rc && i < p->options.folder_cnt; i++) {
        char address[INPUT_ADDRESS_CAP] = "";
        const struct input_request request = {.address = address, .space = p->run.space, .audience = INPUT_LOCAL, .most = 1};
        struct bucket_input *input = NULL;
        const char *target;
        if (!folder_is_address(p->options.folders[i])) continue;
        rc = client_input_split(p->options.folders[i], address, &target, error);
        if (!rc) rc = client_input_open(p->source.client, &request, &input, error);
        if (!rc) rc = client_audience_may_read(&p->options, input->name, input->is_private, error);
        client_input_close(input);
    }
    return rc;
}

int deploy_prepare_run(struct first_run *first, struct dsdn *client, const struct deploy_options *options, struct project *project,
                       struct deployment *d, struct deploy_run *run, struct dsdn_error *error)
{
    struct program *p = &first->program;
    int rc = make_request(options, d, &first->request, error);
    first->request.run.days = 0; /* those of a deployment are for its bucket */
    if (!rc) rc = program_open_built(p, &first->request, client, project, d->name, error);
    for (size_t i = 0; d->is_image && i < project->file_cnt; i++) {
        const struct source *file = project->files[i].source;
        first->has_large_data |= file && !project_is_input(file->name) && local_project_is_large_data(file->name, file->size);
    }
    if (!rc && p->options.is_public) rc = check_public_inputs(p, error);
    if (!rc && d->is_image) rc = inherit_size(client, options, d, error);
    if (rc || first->request.is_local) return rc;
    if (d->is_image)
        rc = try_image(first, d, &run->result, error);
    else if (p->options.is_public)
        rc = try_module(p, &run->result, error);
    if (rc || !run->result) return rc;
    if (options->force) {
        agent_warn(client, "%s", TR(client, "warning: the program failed in a trial on this machine, so it is deployed but not run on nodes"));
        return DSDN_OK;
    }
    agent_warn(client, "%s", TR(client, "The program failed in a trial on this machine, so nothing was uploaded; --force deploys it anyway."));
    return client_fail(error, &run->result->failure);
}

/* ---- a new deployment: after its upload ---- */

static int store_result(struct dsdn *client, const struct deploy_options *o, struct deployment *d, const struct deploy_run *run, struct dsdn_error *error)
{
    const struct dsdn_result *r = run->result;
    struct deployment found;
    struct bucket_version replaced;
    struct store s;
    memcpy(d->workload, run->workload, 32);
    d->outcome = r->failure.code ? DEPLOY_FAILED : DEPLOY_SUCCEEDED;
    (void)snprintf(d->ending, sizeof d->ending, "%.*s", DEPLOY_ENDING_CAP - 1, r->failure.code ? r->failure.message : "");
    d->ending[dsdn_shown(d->ending, strlen(d->ending))] = 0;
    int rc = store_find(&s, client, o, true, &found, error);
    if (!rc) rc = check_current(d, &found, error);
    if (!rc) rc = store_version(&s, &replaced, error);
    if (!rc) rc = client_space_fund(s.space, &(struct space_need){r->output_len + r->log_len + DEPLOY_RECORD_MAX, 3, 0, NULL}, error);
    if (!rc) rc = store_put(&s, &(struct store_content){DEPLOY_OUTPUT, r->output_len, r->output, -1}, error);
    if (!rc) rc = store_put(&s, &(struct store_content){DEPLOY_LOG, r->log_len, r->log, -1}, error);
    if (!rc) rc = store_commit(&s, d, replaced, error);
    return store_close(&s, rc ? rc : store_flush(&s, error));
}

/* As deploy_exec does, so that the large data is not stored again.  A pipe has been read already. */
static int submit_stored(const struct first_run *first, const struct deploy_options *o, const struct deployment *d, struct deploy_run *run,
                         struct dsdn_error *error)
{
    const struct dsdn_run_options *built = &first->program.options;
    struct deploy_running running = *running_of(o);
    struct deploy_options options = *o;
    struct deployed_program x;
    options.running = &running;
    options.refresh = running.request.images.refresh = false;
    running.request.run = *built;
    running.request.run.program = NULL;
    running.request.run.folders = first->request.run.folders;
    running.request.run.folder_cnt = first->request.run.folder_cnt;
    int rc = deployed_program_open(&x, first->program.source.client, &options, error);
    if (!rc) rc = check_current(d, &x.deployment, error);
    x.program.least_seconds = first->program.least_seconds;
    return deployed_program_close(&x, rc ? rc : submit(&x.program, o, run, error));
}

/* On this machine, the run that measures an image is the deployment's own. */
static int run_new(struct first_run *first, const struct deploy_options *o, struct deployment *d, struct deploy_run *run, struct dsdn_error *error)
{
    struct program *p = &first->program;
    if (first->request.is_local && d->is_image && !d->size.seconds) return deploy_measure(&p->run, &p->options, &d->size, &run->result, error);
    if (d->is_image) apply_size(p, d->size, first->request.is_local, first->was_measured);
    if (first->request.is_local) return program_run_here(p, &p->options, &run->result, error);
    int rc = first->has_large_data ? submit_stored(first, o, d, run, error) : submit(p, o, run, error);
    if (rc) return rc;
    if (p->options.is_public) d->spec.nodes = count_nodes(p, run->workload);
    deploy_stage(p->source.client, o, DEPLOY_WAITING);
    return await(p, run, error);
}

int deploy_first_run(struct first_run *first, const struct deploy_options *options, struct deployment *d, struct deploy_run *run, struct dsdn_error *error)
{
    struct dsdn *client = first->program.source.client;
    const bool has_inherited_size = d->size.seconds && !first->was_measured && !run->result;
    deploy_stage(client, options, DEPLOY_SCHEDULING);
    if (!run->result) {
        const int rc = run_new(first, options, d, run, error);
        if (rc) return rc;
        conclude(&first->program, d, run);
    }
    if (has_inherited_size && deploy_reached_limit(run->result))
        agent_warn(client, "%s", TR(client, "warning: the limits were measured for an earlier version; deploy again to measure this one"));
    if (dsdn_zero32(run->workload)) deploy_stage(client, options, DEPLOY_WAITING); /* for them to store the result */
    const int rc = store_result(client, options, d, run, error);
    return rc || !run->result->failure.code ? rc : client_fail(error, &run->result->failure);
}
