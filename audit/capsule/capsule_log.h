/* capsule_log.h: the archive in a capsule.  It has the batches that an audit has read, and their Celestia
 * proofs if those fit. */
#ifndef DSDN_AUDIT_CAPSULE_LOG_H
#define DSDN_AUDIT_CAPSULE_LOG_H

#include "audit/check/run.h"

struct capsule_log {
    size_t max;     /* bytes */
    uint8_t *bytes; /* NULL: there is no archive yet */
    size_t len;
    char to[64];       /* the --to that repeats the audit on this archive; "": none */
    char omitted[200]; /* why it lacks the source's proofs; "": it does not */
};

/* Both fail with TOO_LARGE.  The first takes a file as it is.  The second copies the run's source, through a
 * file in `dir`. */
int capsule_log_load(struct capsule_log *log, const char *path, struct dsdn_error *error);
int capsule_log_copy(struct capsule_log *log, const struct run *run, const char *dir,
                     struct dsdn_error *error);

/* capsule.c: audit_capsule with another limit for the archive. */
int capsule_within(const struct audit_options *options, size_t archive_max, struct dsdn_error *error);

#endif
