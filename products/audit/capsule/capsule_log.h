/* capsule_log.h: the archive in a capsule: the batches and the Celestia proofs that an audit has read. */
#ifndef DSDN_AUDIT_CAPSULE_LOG_H
#define DSDN_AUDIT_CAPSULE_LOG_H

#include "products/audit/check/run.h"

struct capsule_log {
    size_t max;     /* bytes */
    uint8_t *bytes; /* NULL: there is no archive yet */
    size_t len;
};

/* The last height that the verdict rests on. */
static inline uint64_t capsule_last_height(const struct da_facts *da)
{
    return da->closed_height ? da->closed_height : da->complete;
}

/* Fails with TOO_LARGE.  A whole archive is taken as it is, even if it is damaged. */
int capsule_log_copy(struct capsule_log *log, const struct run *run, struct dsdn_error *error);

/* capsule.c: audit_capsule with another limit for the archive. */
int capsule_within(const struct audit_options *options, size_t archive_max, struct dsdn_error *error);

#endif
