/* workloads.h: workloads that the log has, as their submitter sees them: which one is meant, and how far it
 * is. */
#ifndef DSDN_CLIENT_WORKLOADS_H
#define DSDN_CLIENT_WORKLOADS_H

#include "client/agent.h"

/* workloads_find reads what the user calls a workload: its number, or of one of ours the first digits.
 * NOT_FOUND; USAGE: several begin so. */
int workloads_find(const struct agent *a, const char *text, uint8_t workload[32], struct dsdn_error *error);

/* workloads_tell prints how far one is that the log has; workloads_list each of ours, the newest last. */
int workloads_tell(const struct agent *a, const uint8_t workload[32], struct dsdn_error *error);
int workloads_list(const struct agent *a, struct dsdn_error *error);

/* workloads_wait turns until one has a result.  INCOMPLETE: nobody computes it any more, or --patience is
 * over. */
int workloads_wait(struct agent *a, const uint8_t workload[32], struct dsdn_error *error);

#endif
