/* job.h: writes a job into the guest's window, and reads the report from it.  No I/O. */
#ifndef DSDN_COMPUTE_RUNTIMES_IMAGE_JOB_H
#define DSDN_COMPUTE_RUNTIMES_IMAGE_JOB_H

#include "products/compute/runtimes/image/backend.h"

/* dsdn_job_write fills a window of zeros, except for layer_bytes.  Errors: those of a workload in run.h. */
int dsdn_job_write(const struct dsdn_run_spec *spec, struct dsdn_guest_window *window,
                   struct dsdn_error *error);

/* dsdn_job_read turns the report into a result.  `job` is the host's own copy, and `store` the store before.
 */
int dsdn_job_read(const struct dsdn_guest_window *window, const struct dsdn_guest_job *job,
                  struct dsdn_view store, const struct dsdn_run_outcome *outcome, struct dsdn_run_result *out,
                  struct dsdn_error *error);

#endif
