/* workloads.h: workloads that the log has, as their submitter sees them: which one is meant, and how far it
 * is. */
#ifndef DSDN_CLIENT_WORKLOADS_H
#define DSDN_CLIENT_WORKLOADS_H

#include "client/agent.h"
#include "products/compute/workload/answer.h"

/* client_workloads_find reads what the user calls a workload: its number, or of one of ours the first digits.
 * NOT_FOUND; USAGE: several begin so. */
int client_workloads_find(const struct dsdn *a, const char *text, uint8_t workload[32], struct dsdn_error *error);

/* client_workloads_receipt finds the receipt of such a workload, or a receipt or contract of the user by its first eight or more digits, as an
 * invoice shows them.  A run in a slot stands for its own receipt.  NOT_FOUND, which leaves `error` as it was; INCOMPLETE: the workload has none; USAGE: several begin so. */
int client_workloads_receipt(const struct dsdn *a, const char *text, uint8_t receipt[32], struct dsdn_error *error);

/* client_workloads_report describes a workload that the log has; client_workloads_report_all each of ours, the newest last. */
int client_workloads_report(const struct dsdn *a, const struct report *r, const uint8_t workload[32], struct dsdn_error *error);
int client_workloads_report_all(const struct dsdn *a, const struct report *r, struct dsdn_error *error);

/* client_workloads_wait turns until one has a result.  INCOMPLETE: nobody computes it any more, or --timeout is
 * over. */
int client_workloads_wait(struct dsdn *a, const uint8_t workload[32], struct dsdn_error *error);

#endif
