/* plan.h: divides the inputs into jobs, and records those that are finished (docs/formats/bucket.md#jobs).
 *
 * A job is a range of keys.  Its print is a hash of the command's identity and of each input's name and
 * version. Its files go into a folder that is named after its first input, so no job overwrites another's.
 *
 * A record has the range, the print and the number of files.  The job is finished while the range still gives
 * that print and the files are still there.  Only the other inputs are grouped, so a new or changed input
 * costs one job, and does not shift the groups behind it.  The transaction of a new job deletes the records
 * that it overlaps, with their files, so that no input has two outputs.
 *
 * Functions that take the output need it open. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_EACH_PLAN_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_EACH_PLAN_H

#include "products/compute/client/deploy/run_output.h"

enum { EACH_NAME_CAP = BUCKET_KEY_MAX + 1 };

/* Names are keys without the prefix. */
struct each_range {
    char before[EACH_NAME_CAP]; /* the input before it; "": none */
    char first[EACH_NAME_CAP], last[EACH_NAME_CAP];
    uint64_t inputs, bytes;
    uint8_t print[32];
    bool is_finished;
};

struct each_plan {
    struct bucket_id bucket;
    uint8_t root[32];
    const char *prefix; /* "", or it ends with a slash */
    uint8_t identity[32];
    uint32_t group;
};

/* USAGE: the output would become input, or the reverse. */
int each_plan_check(const struct each_plan *plan, const struct run_output *output, struct dsdn_error *error);

/* Reports the jobs behind the input `after` ("": all) in order, until `each` returns false. */
int each_plan_walk(const struct each_plan *plan, struct run_output *output, const char *after,
                   bool (*each)(void *self, const struct each_range *job), void *self,
                   struct dsdn_error *error);

/* Fails if the result cannot be that job's output. */
int each_plan_check_result(const struct run_output *output, const struct each_range *job,
                           const struct dsdn_result *result, struct dsdn_error *error);
/* Writes the transaction of a job that has succeeded. */
int each_plan_finish(const struct each_plan *plan, struct run_output *output, const struct each_range *job,
                     const struct dsdn_result *result, struct dsdn_error *error);

#endif
