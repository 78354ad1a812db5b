/* workloads.c: `run`, `wait`, `cancel`, `deploy` and `status`. */
#include "sdks/c/private.h"

#include "products/compute/client/deploy/deploy.h"
#include "products/compute/client/deploy/priority.h"
#include "products/compute/client/deploy/program.h"
#include "products/compute/client/deploy/run_output.h"
#include "products/compute/client/work/endings.h"
#include "products/compute/client/work/privacy.h"
#include "products/compute/client/work/workloads.h"
#include "roles/dsdn.h"
#include "roles/work/queries.h"

#include <stdlib.h>

/* ---- run ---- */

enum audience { AUDIENCE_PUBLIC, AUDIENCE_PRIVATE, AUDIENCE_LOCAL, AUDIENCE_CNT };

static int read_audience(const struct sdk_options *o, enum audience *audience, struct dsdn_error *error)
{
    static const char *const names[AUDIENCE_CNT] = {"public", "private", "local"};
    static const char *const for_nodes[] = {"priority", "nodes", "copies", "days", "max_fee", "allow_secrets"};
    for (*audience = 0; *audience < AUDIENCE_CNT && !(o->audience && strcmp(o->audience, names[*audience]) == 0);) ++*audience;
    if (*audience == AUDIENCE_CNT)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "the option \"audience\" must say who may read the run: public (anybody, for good), private (the operators of "
                         "its nodes) or local (it stays on this machine)");
    if (o->on.cnt && *audience != AUDIENCE_PRIVATE) return dsdn_fail(error, DSDN_E_USAGE, "the option \"on\" is for private runs");
    for (size_t i = 0; *audience == AUDIENCE_LOCAL && i < sizeof for_nodes / sizeof *for_nodes; i++)
        if (sdk_options_has(o, for_nodes[i])) return dsdn_fail(error, DSDN_E_USAGE, "the option \"%s\" is for runs on nodes", for_nodes[i]);
    return DSDN_OK;
}

static int apply_priority(struct dsdn *client, const char *name, struct intent_spec *spec, struct dsdn_error *error)
{
    enum intent_priority priority = (enum intent_priority)intent_value_of(INTENT_PRIORITY, name);
    if (!priority) return dsdn_fail(error, DSDN_E_USAGE, "the option \"priority\" must be low, normal or high");
    if (priority == INTENT_NORMAL) return DSDN_OK;
    *spec = intent_compile((struct intent){INTENT_BATCH, priority, INTENT_PUBLIC});
    int rc = deploy_schedule(client, spec, error);
    if (spec->nodes < 2) spec->nodes = 0; /* a program that no trial checks still needs two */
    return rc;
}

/* A given option that a module or a Linux binary cannot use.  A private run puts these into an image, on a published base. */
static const char *image_option_of(const struct sdk_options *o, bool is_private)
{
    return o->mode ? "mode" : o->base ? "base" : o->image_publisher && !is_private ? "image_publisher" : NULL;
}

static int check_image_options(const struct sdk_options *o, enum audience audience, struct dsdn_error *error)
{
    const enum program_form form = image_run_form(o->program);
    const char *unused = image_option_of(o, audience == AUDIENCE_PRIVATE);
    if (unused && form == PROGRAM_OTHER && !program_is_project(o->program)) return program_refuse_image_option(unused, true, error);
    if (o->requirements && form != PROGRAM_PYTHON) return dsdn_fail(error, DSDN_E_USAGE, "the option \"requirements\" is for Python scripts");
    if (o->mode && strcmp(o->mode, "exact") != 0 && strcmp(o->mode, "fast") != 0)
        return dsdn_fail(error, DSDN_E_USAGE, "the option \"mode\" must be exact or fast");
    return DSDN_OK;
}

/* As `dsdn run --local` does, a local run reads the network only for what is published there. */
static int open_program(struct program *p, struct dsdn_sdk_call *call, struct dsdn *client, const struct dsdn_run_options *options, bool is_local,
                        struct dsdn_error *error)
{
    const struct sdk_options *o = &call->options;
    const bool is_offline = is_local && !client_input_count(options) && !o->image_publisher && (!o->base || image_source_can_build(o->base));
    const bool is_private = !is_local && !options->is_public;
    struct program_request request = {.space = call->sdk->space,
                                      .run = *options,
                                      .images = {.publisher = o->image_publisher, .base = o->base},
                                      .requirements = o->requirements,
                                      .image_option = image_option_of(o, is_private),
                                      .is_local = is_local,
                                      .is_private = is_private,
                                      .force = o->allow_secrets,
                                      .is_of_library = true};
    if (o->mode) request.mode = strcmp(o->mode, "fast") == 0 ? DSDN_IMAGE_PREFERS_FAST : DSDN_IMAGE_PREFERS_EXACT;
    if (image_run_form(o->program) != PROGRAM_OTHER || program_is_project(o->program)) sdk_stage(call, "building", 0, 0);
    return program_open(p, &request, &client->options, is_offline ? NULL : client, error);
}

static int run_here(struct dsdn_sdk_call *call, struct dsdn *client, const struct dsdn_run_options *options, uint8_t id[32], struct dsdn_error *error)
{
    struct dsdn_result *result = NULL;
    struct program p;
    int rc = open_program(&p, call, client, options, true, error);
    if (!rc) sdk_stage(call, "running", 40, 40);
    if (!rc) rc = program_run_here(&p, &p.options, &result, error);
    return program_close(&p, rc) ? rc : sdk_local_keep(call, result, id, error);
}

static int submit(struct dsdn_sdk_call *call, struct dsdn *client, const struct dsdn_run_options *options, uint8_t workload[32], struct dsdn_error *error)
{
    const struct sdk_options *o = &call->options;
    struct privacy privacy = {.on = (const char *const *)o->on.items, .on_cnt = o->on.cnt};
    struct program p;
    char hex[65];
    int rc = open_program(&p, call, client, options, false, error);
    if (!rc) sdk_stage(call, "submitting", 0, 50);
    if (!rc) rc = program_submit(&p, &p.options, &(struct work_terms){.privacy = options->is_public ? NULL : &privacy}, workload, error);
    if (!rc) client_privacy_describe(&call->json, &privacy);
    dsdn_hex_encode(workload, 32, hex);
    if (rc && !dsdn_zero32(workload)) agent_warn(client, "workload %s may have been submitted, and may still run", hex);
    if (!rc) (void)client_describe_workload(&call->json, client, workload);
    return program_close(&p, rc);
}

int sdk_run(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    const struct sdk_options *o = &call->options;
    struct intent_spec spec = {.nodes = 0};
    enum audience audience;
    int rc = read_audience(o, &audience, error);
    if (!rc) rc = check_image_options(o, audience, error);
    if (!rc) rc = sdk_output_check(call, client, audience == AUDIENCE_PUBLIC, error);
    if (!rc && o->priority) rc = apply_priority(client, o->priority, &spec, error);
    if (rc) return rc;
    const struct dsdn_run_options run = {.struct_size = sizeof run,
                                         .program = o->program,
                                         .input = o->input_path,
                                         .steps = o->steps,
                                         .seconds = (uint32_t)o->seconds,
                                         .processes = (uint32_t)o->processes,
                                         .memory_mb = (uint32_t)o->memory,
                                         .nodes = o->nodes ? (uint32_t)o->nodes : spec.nodes,
                                         .max_fee = o->max_fee,
                                         .store_wanted = o->output != NULL,
                                         .copies = (uint32_t)o->copies,
                                         .days = (uint32_t)o->days,
                                         .input_bytes = call->input.len ? call->input.bytes : NULL,
                                         .input_len = call->input.len,
                                         .arguments = (const char *const *)o->args.items,
                                         .argument_cnt = o->args.cnt,
                                         .environment = (const char *const *)o->env.items,
                                         .environment_cnt = o->env.cnt,
                                         .folders = (const char *const *)o->dirs.items,
                                         .folder_cnt = o->dirs.cnt,
                                         .seed = o->seed,
                                         .start_s = o->time,
                                         .allow_secrets = o->allow_secrets,
                                         .is_public = audience == AUDIENCE_PUBLIC};
    uint8_t id[32] = {0};
    rc = (audience == AUDIENCE_LOCAL ? run_here : submit)(call, client, &run, id, error);
    return rc ? rc : sdk_output_keep(call, id, error);
}

/* ---- wait ---- */

/* Returns SDK_LATER while the workload is queued or running. */
static int check_ended(struct dsdn_sdk_call *call, const struct dsdn *client, const uint8_t workload[32], struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&client->follower);
    uint8_t state = dsdn_workload_at(s, dsdn_workload_find(s, workload))->state;
    bool queued = state == DSDN_WORK_QUEUED;
    const char *stage = queued ? "queued" : "running";
    if (state >= DSDN_WORK_DONE) return DSDN_OK;
    if (strcmp(call->progress.stage, stage) != 0) {
        sdk_stage(call, stage, queued ? 10 : 40, queued ? 10 : 40);
        call->since_ms = clock_ticks();
    }
    if (clock_ticks() - call->since_ms <= client->timeout_ms) return SDK_LATER;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "no result within the timeout; the workload is still %s, and can be awaited again", stage);
}

/* A result that is not confirmed is never returned as a success. */
static int judge_result(struct dsdn_sdk_call *call, struct dsdn *client, const uint8_t workload[32], bool is_local, const struct dsdn_result *r,
                        struct dsdn_error *error)
{
    const int rc = sdk_output_commit(call, client, workload, is_local, r, error);
    if (rc) return rc;
    if (r->failure.code && (call->options.check || r->failure.code != DSDN_E_INCOMPLETE)) return client_fail(error, &r->failure);
    client_describe_id(&call->json, "id", workload);
    client_describe_result(&call->json, r);
    return DSDN_OK;
}

static int take_result(struct dsdn_sdk_call *call, struct dsdn *client, const uint8_t workload[32], struct dsdn_error *error)
{
    sdk_stage(call, "downloading", 90, 99);
    int rc = dsdn_get_result(client, workload, sdk_output_of(call, workload) != NULL, &call->result, error);
    if (rc) return rc;
    const struct dsdn_result *r = call->result;
    sdk_give(call, "output", r->output, r->output_len, NULL);
    sdk_give(call, "log", r->log, r->log_len, NULL);
    return judge_result(call, client, workload, false, r, error);
}

static int take_local_result(struct dsdn_sdk_call *call, struct dsdn *client, struct sdk_local_run *run, struct dsdn_error *error)
{
    const struct dsdn_result *result;
    uint8_t id[32];
    const int rc = sdk_local_fetch(call, run, &result, id, error);
    return rc ? rc : judge_result(call, client, id, true, result, error);
}

int sdk_wait(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    struct sdk_local_run *local = sdk_local_find(call);
    uint8_t workload[32];
    int rc = call->options.output ? run_output_check_address(call->options.output, error) : DSDN_OK;
    if (rc || local) return rc ? rc : take_local_result(call, client, local, error);
    if ((rc = agent_begin(client, AGENT_READS, error))) return rc;
    rc = client_workloads_find(client, call->options.workload, workload, error);
    if (!rc) rc = check_ended(call, client, workload, error);
    rc = agent_end(client, rc);
    return rc ? rc : take_result(call, client, workload, error);
}

int sdk_cancel(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    uint8_t workload[32];
    if (sdk_local_find(call)) return dsdn_fail(error, DSDN_E_INCOMPLETE, "the run was on this machine, and has ended");
    sdk_stage(call, "submitting", 0, 0);
    int rc = agent_begin(client, AGENT_WRITES, error);
    if (rc) return rc;
    rc = client_workloads_find(client, call->options.workload, workload, error);
    if (!rc) rc = dsdn_cancel_workload(client, workload, error);
    if (!rc) (void)client_describe_workload(&call->json, client, workload);
    return agent_end(client, rc);
}

/* ---- deploy ---- */

static void on_stage(void *self, enum deploy_stage stage, const char *line)
{
    static const struct {
        const char *name;
        unsigned from, to;
    } stages[] = {[DEPLOY_BUILDING] = {"building", 0, 0},
                  [DEPLOY_UPLOADING] = {"uploading", 20, 70},
                  [DEPLOY_SCHEDULING] = {"submitting", 70, 80},
                  [DEPLOY_WAITING] = {"running", 80, 80}};
    (void)line;
    sdk_stage(self, stages[stage].name, stages[stage].from, stages[stage].to);
}

static struct deploy_options options_for_deploy(struct dsdn_sdk_call *call, const char *name)
{
    return (struct deploy_options){.name = name,
                                   .gateway = call->sdk->gateway,
                                   .space = call->sdk->space,
                                   .force = call->options.force,
                                   .days = (uint32_t)call->options.days,
                                   .is_public = call->options.is_public,
                                   .self = call,
                                   .stage = on_stage};
}

int sdk_deploy(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    struct deploy_options options = options_for_deploy(call, call->options.name);
    struct privacy privacy = {.on = (const char *const *)call->options.on.items, .on_cnt = call->options.on.cnt};
    options.privacy = privacy.on_cnt ? &privacy : NULL;
    struct deployment deployment;
    struct deploy_run run = {.result = NULL};
    int rc = deploy_project(client, call->options.path, &options, &deployment, &run, error);
    if (!rc) deploy_describe(&deployment, &call->json);
    const struct dsdn_result *r = call->result = run.result;
    sdk_give(call, "output", r ? r->output : NULL, r ? r->output_len : 0, NULL);
    sdk_give(call, "log", r ? r->log : NULL, r ? r->log_len : 0, NULL);
    return rc;
}

/* ---- status ---- */

static int write_deployment(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    const struct deploy_options options = options_for_deploy(call, call->options.deployment);
    struct deployment deployment;
    int rc = deploy_find(client, &options, &deployment, error);
    if (!rc) deploy_describe(&deployment, &call->json);
    return rc;
}

static int write_deployments(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    const struct deploy_options options = options_for_deploy(call, NULL);
    struct dsdn_text *t = &call->json;
    struct deployment *list;
    size_t cnt;
    int rc = deploy_list(client, &options, &list, &cnt, error);
    if (rc) return rc;
    dsdn_text_key(t, "deployments");
    dsdn_text_open(t, '[');
    for (size_t i = 0; i < cnt; i++) {
        dsdn_text_open(t, '{');
        deploy_describe(&list[i], t);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    free(list);
    return DSDN_OK;
}

static void write_workloads(struct dsdn_text *t, const struct dsdn *client)
{
    const struct dsdn_state *s = follower_state(&client->follower);
    struct dsdn_walk walk;
    dsdn_text_key(t, "workloads");
    dsdn_text_open(t, '[');
    dsdn_work_of_submitter(&walk, s, dsdn_public_key(client));
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;) {
        dsdn_text_open(t, '{');
        (void)client_describe_workload(t, client, dsdn_workload_at(s, row)->workload);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

int sdk_status(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    const struct sdk_options *o = &call->options;
    uint8_t workload[32];
    const struct sdk_local_run *local = sdk_local_find(call);
    if (local) {
        sdk_local_describe(&call->json, local);
        return DSDN_OK;
    }
    if (o->file) return sdk_file_status(call, client, error);
    if (o->deployment) return write_deployment(call, client, error);
    int rc = o->workload ? DSDN_OK : write_deployments(call, client, error);
    if (rc || (rc = agent_begin(client, AGENT_READS, error))) return rc;
    if (o->workload) rc = client_workloads_find(client, o->workload, workload, error);
    if (!rc) rc = client_endings_learn(client, o->workload ? workload : NULL, error);
    if (!rc && !o->workload) write_workloads(&call->json, client);
    if (!rc && o->workload) (void)client_describe_workload(&call->json, client, workload);
    return agent_end(client, rc);
}
