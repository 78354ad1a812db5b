/* result_bucket.h: --output with a folder of a bucket (products/compute/client/deploy/run_output.h). */
#ifndef DSDN_APPS_DSDN_RESULT_BUCKET_H
#define DSDN_APPS_DSDN_RESULT_BUCKET_H

#include "apps/dsdn/session.h"
#include "products/compute/client/deploy/run_output.h"

/* --output for `run` and `result`. */
extern const struct cli_option result_output_option[];

bool output_is_bucket(const struct options *o);
/* For a run that the options make public or not. */
struct run_output bucket_output_of(const struct options *o, struct dsdn *client);

/* These do nothing unless the output is a bucket.  `client` is NULL for a run on this machine, which has
 * none. */

/* Fails now if the output could not be committed. */
int check_bucket_output(const struct options *o, struct dsdn *client, struct dsdn_error *error);
/* Commits the output of a program that has succeeded.  Only the first call counts, so a caller that has a
 * client comes before write_result.  Without a client, `workload` is NULL too. */
int write_bucket_output(const struct options *o, struct dsdn *client, const uint8_t *workload,
                        const struct dsdn_result *result, struct dsdn_error *error);

#endif
