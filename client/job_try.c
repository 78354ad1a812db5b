/* job_try.c: runs a module on this machine for a limited time. */
#include "client/job.h"

enum { SLICE = 1u << 22 }; /* steps between two looks at the clock */

int client_job_advance(struct job *j, uint64_t steps, uint64_t ms, struct dsdn_wasm_image *now, struct dsdn_error *error)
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

const char *client_job_trapped_in(const struct job *j, const struct dsdn_wasm_image *now)
{
    return now->status == DSDN_WASM_TRAPPED ? dsdn_wasi_function_name(&j->linked, dsdn_wasm_function_now(j->workload.run)) : NULL;
}

int client_job_try(struct job *j, uint64_t steps, uint64_t ms, struct dsdn_error *error)
{
    struct dsdn_wasm_image now;
    int rc = client_job_advance(j, steps, ms, &now, error);
    if (rc) return rc;
    if (now.status != DSDN_WASM_RUNNING && now.step < j->asks.steps_max) j->asks.steps_max = now.step;
    j->used_up = now.status == DSDN_WASM_USED_UP;
    const char *function = client_job_trapped_in(j, &now);
    if (function)
        client_notice(j->client, DSDN_NOTICE_WARNING, TR(j, "warning: in a local trial, the program trapped in the function %s"), function);
    return DSDN_OK;
}
