#include "products/compute/client/work/job_module.h"

#include "products/compute/client/work/result.h"
#include "roles/work/queries.h"

#include <assert.h>
#include <stdlib.h>

static int run_module(struct job *j, struct work_result *r, struct dsdn_error *error)
{
    struct dsdn_wasm_image end;
    struct dsdn_view store;
    int rc = DSDN_OK;
    if (j->trial.finished)
        dsdn_wasm_look(j->workload.run, &end);
    else
        rc = client_job_advance(j, UINT64_MAX, UINT64_MAX, &end, error);
    if (!rc) rc = dsdn_workload_run(&j->workload, &r->answer, &store, error);
    if (rc) return rc;
    r->steps = end.step;
    r->has_store = true;
    memcpy(r->store_before, j->ids.state_root, 32);
    rc = client_result_keep(r, store, error);
    const char *function = client_job_trapped_in(j, &end);
    char *message = r->result.failure.message;
    size_t len = strlen(message);
    if (function)
        (void)snprintf(message + len, sizeof r->result.failure.message - len, ", in the function %s",
                       function);
    return rc;
}

int client_job_run_module(struct job *j, struct dsdn_result **result, struct dsdn_error *error)
{
    assert(j->asks.kind == DSDN_WORK_WASM);
    struct work_result *r = calloc(1, sizeof *r);
    *result = NULL;
    if (!r) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a result");
    r->steps_max = j->asks.steps_max;
    const int rc = run_module(j, r, error);
    if (rc)
        dsdn_free_result(&r->result);
    else
        *result = &r->result;
    return rc;
}
