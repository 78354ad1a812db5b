/* job_run.c: runs a job on this machine, as a trial or for its result. */
#include "client/job.h"

#include "client/result.h"
#include "roles/work/queries.h"

#include <stdlib.h>

enum { SLICE = 1u << 22 }; /* steps between two looks at the clock */

/* Runs a module until it ends, or for about `steps` and `ms`. */
static int advance(struct job *j, uint64_t steps, uint64_t ms, struct dsdn_wasm_image *now, struct dsdn_error *error)
{
    const struct dsdn_options *client = j->client;
    uint64_t begun = clock_ticks();
    *now = (struct dsdn_wasm_image){.status = DSDN_WASM_RUNNING};
    int rc = dsdn_workload_begin(&j->workload, false, error);
    while (!rc && now->status == DSDN_WASM_RUNNING && now->step < steps && clock_ticks() - begun < ms) {
        if (client->cancelled && client->cancelled(client->self)) return dsdn_fail(error, DSDN_E_INTERRUPTED, "stopped");
        rc = dsdn_wasm_go(j->workload.run, now->step + SLICE, error);
        dsdn_wasm_look(j->workload.run, now);
    }
    return rc;
}

/* NULL: it has not trapped, or the function has no name. */
static const char *trapped_in(const struct job *j, const struct dsdn_wasm_image *now)
{
    return now->status == DSDN_WASM_TRAPPED ? dsdn_wasi_function_name(&j->linked, dsdn_wasm_function_now(j->workload.run)) : NULL;
}

int client_job_try(struct job *j, uint64_t steps, uint64_t ms, struct dsdn_error *error)
{
    struct dsdn_wasm_image now;
    int rc = advance(j, steps, ms, &now, error);
    if (rc) return rc;
    if (now.status != DSDN_WASM_RUNNING && now.step < j->asks.steps_max) j->asks.steps_max = now.step;
    j->used_up = now.status == DSDN_WASM_USED_UP;
    const char *function = trapped_in(j, &now);
    if (function)
        client_notice(j->client, DSDN_NOTICE_WARNING, TR(j, "warning: in a local trial, the program trapped in the function %s"), function);
    return DSDN_OK;
}

/* Copies what the answer points to into the result. */
static int keep(struct work_result *r, struct dsdn_view store, struct dsdn_error *error)
{
    struct dsdn_view *log = &r->answer.log, *output = &r->answer.output;
    r->bytes = malloc(log->len + output->len + 1);
    r->store = store.len ? malloc(store.len) : NULL;
    if (!r->bytes || (store.len && !r->store)) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a result");
    if (log->len) memcpy(r->bytes, log->bytes, log->len);
    if (output->len) memcpy(r->bytes + log->len, output->bytes, output->len);
    if (store.len) memcpy(r->store, store.bytes, store.len);
    log->bytes = r->bytes;
    output->bytes = r->bytes + log->len;
    client_result_describe(r);
    return DSDN_OK;
}

static int run_module(struct job *j, struct work_result *r, struct dsdn_error *error)
{
    struct dsdn_wasm_image end;
    struct dsdn_view store;
    int rc = advance(j, UINT64_MAX, UINT64_MAX, &end, error);
    if (!rc) rc = dsdn_workload_run(&j->workload, &r->answer, &store, error);
    if (rc) return rc;
    r->steps = end.step;
    r->has_store = true;
    memcpy(r->store_before, j->ids.state_root, 32);
    rc = keep(r, store, error);
    const char *function = trapped_in(j, &end);
    char *message = r->result.failure.message;
    size_t len = strlen(message);
    if (function) snprintf(message + len, sizeof r->result.failure.message - len, ", in the function %s", function);
    return rc;
}

static int run_linux_program(const struct job *j, struct work_result *r, struct dsdn_error *error)
{
    struct dsdn_program p = {.image = j->workload.module,
                             .input = j->workload.input,
                             .processes = j->asks.cpu,
                             .processors = j->asks.cpu,
                             .memory_mb = j->asks.memory_mb,
                             .run_ns = j->asks.steps_max};
    struct dsdn_vm_commitment commitment;
    struct dsdn_program_use use;
    int rc = dsdn_program_run(&p, &commitment, &r->answer, &use, error);
    if (!rc) rc = keep(r, (struct dsdn_view){NULL, 0}, error);
    dsdn_program_end(&p);
    return rc;
}

int client_job_run(struct job *j, struct dsdn_result **result, struct dsdn_error *error)
{
    struct work_result *r = calloc(1, sizeof *r);
    *result = NULL;
    if (!r) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a result");
    r->steps_max = j->asks.steps_max;
    int rc = j->asks.kind == DSDN_WORK_WASM ? run_module(j, r, error) : run_linux_program(j, r, error);
    if (rc)
        dsdn_free_result(&r->result);
    else
        *result = &r->result;
    return rc;
}

int dsdn_run_local(const struct dsdn_options *client, const struct dsdn_run_options *options, struct dsdn_result **result,
                   struct dsdn_error *error)
{
    struct dsdn_options callbacks = {.struct_size = sizeof callbacks};
    struct job j;
    *result = NULL;
    int rc = client ? client_copy_in(&callbacks, sizeof callbacks, client, error) : DSDN_OK;
    if (rc) return rc;
    rc = client_job_load(&j, &callbacks, options, true, error);
    if (!rc) rc = client_job_run(&j, result, error);
    client_job_close(&j);
    return rc;
}
