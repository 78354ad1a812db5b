/* job_module.h: runs a WebAssembly job on this machine.  It starts no process, so the client library may use
 * it. */
#ifndef DSDN_COMPUTE_CLIENT_WORK_JOB_MODULE_H
#define DSDN_COMPUTE_CLIENT_WORK_JOB_MODULE_H

#include "products/compute/client/work/job.h"

/* As client_job_run, for a module. */
int client_job_run_module(struct job *j, struct dsdn_result **result, struct dsdn_error *error);

#endif
