/* plan.h: which back end serves which call.  The plan is made once in a process, at the first use. */
#ifndef DSDN_LOG_HASH_PLAN_H
#define DSDN_LOG_HASH_PLAN_H

#include "log/hash/backend.h"

enum dsdn_hash_shape { DSDN_HASH_MANY, DSDN_HASH_NODES, DSDN_HASH_COUNTED, DSDN_HASH_SHAPES };

struct dsdn_hash_plan {
    const struct dsdn_sha256_backend *narrow, *wide;
    unsigned least[DSDN_HASH_SHAPES]; /* the wide back end is faster from this many messages on; 0: it is not used */
    bool crc;                         /* CRC32C may use the instructions of the processor */
};

/* dsdn_hash_plan returns the plan in use.  Thread safe. */
const struct dsdn_hash_plan *dsdn_hash_plan(void);

/* dsdn_hash_plan_make makes a plan from two candidates, of which either may be NULL.  It leaves out a candidate that fails
 * the self-test; OpenSSL replaces a missing narrow one.  If both remain, it times them, in less than a millisecond. */
struct dsdn_hash_plan dsdn_hash_plan_make(const struct dsdn_sha256_backend *narrow, const struct dsdn_sha256_backend *wide);

/* dsdn_hash_plan_use replaces the plan, for tests and benchmarks; NULL restores it.  Call it before threads start. */
void dsdn_hash_plan_use(const struct dsdn_hash_plan *plan);

#endif
