/* job_run.c: runs a job on this machine for its result. */
#include "products/compute/client/work/job.h"

#include "products/compute/client/work/job_module.h"
#include "products/compute/client/work/result.h"
#include "roles/work/queries.h"

#include <stdlib.h>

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
    if (!rc) rc = client_result_keep(r, (struct dsdn_view){NULL, 0}, error);
    dsdn_program_end(&p);
    return rc;
}

int client_job_run(struct job *j, struct dsdn_result **result, struct dsdn_error *error)
{
    *result = NULL;
    if (j->image) return dsdn_fail(error, DSDN_E_FORMAT, JOB_NEEDS_COMMAND);
    if (j->asks.kind == DSDN_WORK_WASM) return client_job_run_module(j, result, error);
    struct work_result *r = calloc(1, sizeof *r);
    if (!r) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a result");
    r->steps_max = j->asks.steps_max;
    int rc = run_linux_program(j, r, error);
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
