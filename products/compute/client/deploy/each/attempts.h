/* attempts.h: finds the workloads of a job in the log, and names its next one.  Call these within a call.
 *
 * A name is a hash of the job's print, a period and a number.  The print is keyed, so nobody else can predict
 * a name, and with it the draw of nodes.  No name is submitted if the log has a variant of it
 * (products/compute/client/work/series.h), so two commands with the same job pay once.  The log forgets a
 * workload after claim_ms.  A period is that long, so no name, and no key of a private run, is ever used
 * twice. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_EACH_ATTEMPTS_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_EACH_ATTEMPTS_H

#include "client/agent.h"
#include "roles/tables.h"

struct each_attempts {
    uint8_t next_name[32];
    uint32_t cnt; /* that the log has */
    /* The newest that has a result or may yet get one, unless `is_lost` says so; NULL: none. */
    const struct dsdn_row_workload *usable;
};

struct each_attempts each_attempts_of(const struct dsdn *a, const uint8_t print[32],
                                      bool (*is_lost)(void *self, const struct dsdn_row_workload *w),
                                      void *self);

#endif
