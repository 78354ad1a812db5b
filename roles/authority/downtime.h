/* downtime.h: for how long a node was out of service and failing on each of the last 30 days.  The log does
 * not record that, so a coordinator keeps it in a file.  Times are batch times. */
#ifndef DSDN_ROLES_AUTHORITY_DOWNTIME_H
#define DSDN_ROLES_AUTHORITY_DOWNTIME_H

#include "log/source.h"

enum { DSDN_DOWNTIME_DAYS = 30, DSDN_DOWNTIME_ALLOWED_MS = 72 * 3600000 };

struct dsdn_liveness;

struct dsdn_downtime {
    uint32_t day;                    /* of ms[0], since 1970 */
    uint32_t ms[DSDN_DOWNTIME_DAYS]; /* newest first */
};

void dsdn_downtime_add(struct dsdn_downtime *d, uint64_t time_ms, uint64_t ms);
uint64_t dsdn_downtime_total(const struct dsdn_downtime *d, uint64_t time_ms);

/* Writes the records of all nodes that had any downtime to an empty buffer.  NO_MEMORY. */
int dsdn_downtime_save(const struct dsdn_liveness *l, struct dsdn_buffer *out, struct dsdn_error *error);

/* Called before the first dsdn_liveness_step.  FORMAT, NO_MEMORY. */
int dsdn_downtime_load(struct dsdn_liveness *l, const uint8_t *bytes, size_t len, struct dsdn_error *error);

#endif
