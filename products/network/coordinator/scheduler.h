/* scheduler.h: the statistics that nodes report and the scheduler's weights.  The protocol has no event for
 * either, so each is a small JSON file in DATA/scheduler, and only POST /schedule depends on them. */
#ifndef DSDN_NETWORK_COORDINATOR_SCHEDULER_H
#define DSDN_NETWORK_COORDINATOR_SCHEDULER_H

#include "products/network/coordinator/api.h"

/* Returns whether the members of `body` other than "bundle" are a valid report; if not, it answers 400. */
bool scheduler_check_report(struct dsdn_request *r, json_t *body);

/* Durably replaces the node's report, unless the body has no values.  On failure it answers 503 and returns
 * false. */
bool scheduler_save_report(struct api *a, struct dsdn_request *r, const uint8_t node[32], json_t *body);

/* Writes the members "stats" and "stats_ms" into an open object. */
void scheduler_put_report(struct api *a, struct dsdn_text *t, const uint8_t node[32]);

/* Answer POST /schedule and POST /scheduler/config. */
void scheduler_answer(struct api *a, struct dsdn_request *r, const char *id, uint64_t cpu, uint64_t memory_gb,
                      uint64_t disk_gb);
void scheduler_configure(struct api *a, struct dsdn_request *r, json_t *body);

#endif
