/* finding.h: what a validator concludes from running a challenged Linux program again (docs/reference/validators.md).
 *
 * A vote against a result slashes the worker.  So whatever an honest worker could also have seen, such as a time limit that is
 * reached on one machine and not on another, leads to an abstention. */
#ifndef DSDN_SINKS_VALIDATOR_FINDING_H
#define DSDN_SINKS_VALIDATOR_FINDING_H

#include "log/base.h"

enum dsdn_finding {
    DSDN_FINDING_RUN_AGAIN, /* a second run is needed */
    DSDN_FINDING_RIGHT,
    DSDN_FINDING_WRONG,
    DSDN_FINDING_TOO_SLOW,  /* the rest are abstentions */
    DSDN_FINDING_NEAR_LIMIT,
    DSDN_FINDING_FAILED,
    DSDN_FINDING_UNSTABLE
};

struct dsdn_rerun_output {
    uint8_t hash[32];
    uint64_t bytes;
};

struct dsdn_rerun_claim {
    struct dsdn_rerun_output output; /* what the worker committed to */
    uint64_t limit_ns;               /* the workload's time limit; 0: none */
    uint64_t allowed_ns;             /* the limit of the validator's runs, which may be lower */
};

struct dsdn_rerun {
    struct dsdn_rerun_output output;
    uint64_t run_ns;
    bool failed; /* it did not exit with status 0; a worker with a cgroup may have given it more memory */
};

/* cnt is 1 or 2.  Two runs never give RUN_AGAIN. */
enum dsdn_finding dsdn_finding_of(const struct dsdn_rerun_claim *claim, const struct dsdn_rerun *runs, uint32_t cnt);

const char *dsdn_finding_reason(enum dsdn_finding finding);

/* The output of a program that has reached its time limit. */
struct dsdn_rerun_output dsdn_rerun_timed_out(void);

#endif
