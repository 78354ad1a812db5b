/* workloads.c: `run`, `wait`, `cancel`, `deploy` and `status`. */
#include "sdks/c/private.h"

#include "client/workloads.h"
#include "roles/dsdn.h"
#include "roles/work/queries.h"

#include <stdlib.h>

int sdk_run(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    const struct sdk_options *o = &call->options;
    const struct dsdn_run_options run = {.struct_size = sizeof run,
                                         .program = o->program,
                                         .input = o->input_path,
                                         .steps = o->steps,
                                         .seconds = (uint32_t)o->seconds,
                                         .processes = (uint32_t)o->processes,
                                         .memory_mb = (uint32_t)o->memory,
                                         .nodes = (uint32_t)o->nodes,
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
                                         .start_s = o->time};
    uint8_t workload[32];
    char hex[65];
    sdk_stage(call, "submitting", 0, 50);
    int rc = dsdn_run_workload(client, &run, workload, error);
    dsdn_hex_encode(workload, 32, hex);
    if (rc && !dsdn_zero32(workload)) agent_warn(client, "workload %s may have been submitted, and may still run", hex);
    if (!rc) (void)describe_workload(&call->json, client, workload);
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
    describe_id(&call->json, "id", workload);
    describe_result(&call->json, r);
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
    if (!rc) (void)describe_workload(&call->json, client, workload);
    return agent_end(client, rc);
}

/* ---- deploy ---- */

int sdk_deploy(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    (void)call, (void)client;
    return dsdn_fail(error, DSDN_E_USAGE, "this build of the library cannot deploy");
}

/* ---- status ---- */

static void write_workloads(struct dsdn_text *t, const struct dsdn *client)
{
    const struct dsdn_state *s = follower_state(&client->follower);
    struct dsdn_walk walk;
    dsdn_text_key(t, "workloads");
    dsdn_text_open(t, '[');
    dsdn_work_of_submitter(&walk, s, dsdn_public_key(client));
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;) {
        dsdn_text_open(t, '{');
        (void)describe_workload(t, client, dsdn_workload_at(s, row)->workload);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

int sdk_status(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    const struct sdk_options *o = &call->options;
    uint8_t workload[32];
    if (o->file) return sdk_file_status(call, client, error);
    int rc = agent_begin(client, AGENT_READS, error);
    if (rc) return rc;
    if (!o->workload)
        write_workloads(&call->json, client);
    else if (!(rc = client_workloads_find(client, o->workload, workload, error)))
        (void)describe_workload(&call->json, client, workload);
    return agent_end(client, rc);
}
