/* each.h: runs one program over all files of a bucket's folder, in jobs (docs/reference/jobs.md).
 *
 * A job is an ordinary workload.  The command keeps no state of its own, so it can be killed at any time, and
 * be repeated in any home that has the key.  Two facts replace a journal:
 *
 *   - The output's bucket says which jobs are finished.  A job's record is in the transaction that has its
 *     files (plan.h).
 *   - The log says which others have been paid for.  A workload's name follows from its job, and the log
 * takes each name once (attempts.h).
 *
 * Jobs are planned a page at a time, and results are committed once they fill some megabytes, so memory does
 * not grow with the input. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_EACH_EACH_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_EACH_EACH_H

#include "products/compute/client/deploy/program.h"
#include "products/compute/client/deploy/run_output.h"

enum { EACH_GROUP_MAX = 10000 };

struct each_totals {
    uint64_t inputs, jobs;
    uint64_t finished; /* jobs whose output the bucket has */
    uint64_t earlier;  /* those of them that were finished before this command */
    uint64_t running;  /* submitted, and not yet committed */
    uint64_t failed;
    uint64_t limit, spent; /* base units: the most that this command may pay, and that it may have paid */
};

struct each_failure {
    const char *first;                /* input */
    const uint8_t *workload;          /* 32 bytes */
    const struct dsdn_result *result; /* NULL: there is none */
    const char *why;
};

struct each_request {
    struct program *program;
    const struct work_terms *terms; /* of each job */
    const char *address;            /* of the inputs */
    uint32_t group;                 /* the most inputs of a job */
    uint64_t limit;                 /* base units; 0: it follows from the limits of the jobs */
    struct run_output *output;      /* closed */

    void *self;
    void (*progress)(void *self, const struct each_totals *totals);
    void (*failed)(void *self, const struct each_failure *failure);
};

/* Succeeds only if the bucket has the output of every job.  INCOMPLETE: some have failed, or the limit of the
 * cost is reached.  Call it outside any other call.  *totals is set after a failure too. */
int each_run(const struct each_request *request, struct each_totals *totals, struct dsdn_error *error);

#endif
