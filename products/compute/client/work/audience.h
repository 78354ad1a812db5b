/* audience.h: who may read a run, and what it may therefore take and leave.
 *
 * A run is public, private or local, and none of the three is a default.  A public run cannot be taken back.
 * A private one shows the data to operators, gives up disputes and costs more.  A local one uses no network.
 * So only the user can choose:
 *
 *     public     dsdn_run_options.is_public
 *     private    work_terms.privacy (privacy.h)
 *     local      neither, and the job is never submitted
 *
 * Data never moves to a wider audience by way of a run.  No option overrides that: a user who wants to
 * publish a file uploads it to a public bucket.  Each function here fails with USAGE, and comes before any
 * payment. */
#ifndef DSDN_COMPUTE_CLIENT_WORK_AUDIENCE_H
#define DSDN_COMPUTE_CLIENT_WORK_AUDIENCE_H

#include "client/dsdn.h"

struct work_terms;

/* A run that goes to nodes is either public or private.  Every submission passes this check. */
int client_audience_check(const struct dsdn_run_options *options, const struct work_terms *terms,
                          struct dsdn_error *error);

/* A public run takes no file of a private bucket. */
int client_audience_may_read(const struct dsdn_run_options *options, const char *bucket, bool is_encrypted,
                             struct dsdn_error *error);
/* Only a public run leaves its output in a public bucket. */
int client_audience_may_write(const struct dsdn_run_options *options, const char *bucket, bool is_encrypted,
                              struct dsdn_error *error);

#endif
