/* workloads.c: `run`, `wait`, `cancel`, `deploy` and `status`. */
#include "sdks/c/private.h"

#include "client/catalog/run.h"
#include "client/deploy/deploy.h"
#include "client/deploy/outgoing.h"
#include "client/deploy/priority.h"
#include "client/work/privacy.h"
#include "client/work/workloads.h"
#include "roles/dsdn.h"
#include "roles/work/queries.h"

#include <stdlib.h>

static int apply_priority(struct dsdn *client, const char *name, struct intent_spec *spec, struct dsdn_error *error)
{
    enum intent_priority priority = (enum intent_priority)intent_value_of(INTENT_PRIORITY, name);
    if (!priority) return dsdn_fail(error, DSDN_E_USAGE, "the option \"priority\" must be low, normal or high");
    if (priority == INTENT_NORMAL) return DSDN_OK;
    *spec = intent_compile((struct intent){INTENT_BATCH, priority, INTENT_PUBLIC});
    int rc = deploy_schedule(client, spec, error);
    if (priority == INTENT_LOW) spec->nodes = 0; /* a Linux program still needs two */
    return rc;
}

static int check_image_options(const struct sdk_options *o, enum program_form form, struct dsdn_error *error)
{
    const char *unused = o->mode ? "mode" : o->base ? "base" : o->image_publisher ? "image_publisher" : NULL;
    if (unused && form == PROGRAM_OTHER) return dsdn_fail(error, DSDN_E_USAGE, "the option \"%s\" is for scripts and images", unused);
    if (o->requirements && form != PROGRAM_PYTHON) return dsdn_fail(error, DSDN_E_USAGE, "the option \"requirements\" is for Python scripts");
    if (o->mode && strcmp(o->mode, "exact") != 0 && strcmp(o->mode, "fast") != 0)
        return dsdn_fail(error, DSDN_E_USAGE, "the option \"mode\" must be exact or fast");
    return DSDN_OK;
}

static int submit_image(struct dsdn_sdk_call *call, struct dsdn *client, const struct dsdn_run_options *options, uint8_t workload[32],
                        struct dsdn_error *error)
{
    const struct sdk_options *o = &call->options;
    struct local_image image = {.layer_cnt = 0};
    struct image_source source;
    struct image_run run = {.source = &source};
    if (o->mode) run.mode = strcmp(o->mode, "fast") == 0 ? DSDN_IMAGE_PREFERS_FAST : DSDN_IMAGE_PREFERS_EXACT;
    sdk_stage(call, "building", 0, 0);
    int rc = image_source_open(&source, &(struct image_settings){.publisher = o->image_publisher, .base = o->base}, &client->options, client, error);
    if (!rc) rc = image_run_build(&run, o->program, o->requirements, &image, error);
    if (!rc) rc = outgoing_check_run(client, &(struct outgoing_run){options, &image, .force = o->allow_secrets, .is_of_library = true}, error);
    if (!rc) sdk_stage(call, "submitting", 0, 50);
    if (!rc) rc = image_run_submit(&run, options, &(struct work_terms){.auction = false}, workload, error);
    local_image_free(&image);
    image_source_close(&source);
    return rc;
}

int sdk_run(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    const struct sdk_options *o = &call->options;
    struct intent_spec spec = {.nodes = 0};
    enum program_form form = image_run_form(o->program);
    int rc = check_image_options(o, form, error);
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
                                         .allow_secrets = o->allow_secrets};
    uint8_t workload[32] = {0};
    char hex[65];
    if (form == PROGRAM_OTHER) sdk_stage(call, "submitting", 0, 50);
    rc = form == PROGRAM_OTHER ? dsdn_run_workload(client, &run, workload, error) : submit_image(call, client, &run, workload, error);
    dsdn_hex_encode(workload, 32, hex);
    if (rc && !dsdn_zero32(workload)) agent_warn(client, "workload %s may have been submitted, and may still run", hex);
    if (!rc) (void)client_describe_workload(&call->json, client, workload);
    return rc;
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
static int take_result(struct dsdn_sdk_call *call, struct dsdn *client, const uint8_t workload[32], struct dsdn_error *error)
{
    sdk_stage(call, "downloading", 90, 99);
    int rc = dsdn_get_result(client, workload, false, &call->result, error);
    if (rc) return rc;
    const struct dsdn_result *r = call->result;
    sdk_give(call, "output", r->output, r->output_len, NULL);
    sdk_give(call, "log", r->log, r->log_len, NULL);
    if (r->failure.code && (call->options.check || r->failure.code != DSDN_E_INCOMPLETE)) return client_fail(error, &r->failure);
    client_describe_id(&call->json, "id", workload);
    client_describe_result(&call->json, r);
    return DSDN_OK;
}

int sdk_wait(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    uint8_t workload[32];
    int rc = agent_begin(client, AGENT_READS, error);
    if (rc) return rc;
    rc = client_workloads_find(client, call->options.workload, workload, error);
    if (!rc) rc = check_ended(call, client, workload, error);
    return agent_end(client, rc ? rc : take_result(call, client, workload, error));
}

int sdk_cancel(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    uint8_t workload[32];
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
    struct deploy_run run = {.output = NULL};
    int rc = deploy_project(client, call->options.path, &options, &deployment, &run, error);
    if (!rc) deploy_describe(&deployment, &call->json);
    sdk_give(call, "output", run.output, run.output_len, run.output);
    sdk_give(call, "log", run.log, run.log_len, run.log);
    run.output = run.log = NULL;
    deploy_run_free(&run);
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
    if (o->file) return sdk_file_status(call, client, error);
    if (o->deployment) return write_deployment(call, client, error);
    int rc = o->workload ? DSDN_OK : write_deployments(call, client, error);
    if (rc || (rc = agent_begin(client, AGENT_READS, error))) return rc;
    if (!o->workload)
        write_workloads(&call->json, client);
    else if (!(rc = client_workloads_find(client, o->workload, workload, error)))
        (void)client_describe_workload(&call->json, client, workload);
    return agent_end(client, rc);
}
