/* spool.h: lets an archive or a checkpoint go to standard output, a device or a pipe.  Their writers seek, so
 * the result is built in a temporary directory and copied once it is complete. */
#ifndef DSDN_AUDIT_SPOOL_H
#define DSDN_AUDIT_SPOOL_H

#include "products/audit/options.h"

#include <limits.h>
#include <stdio.h>

struct spool {
    FILE *standard;
    const char *target; /* NULL: not in use */
    char dir[PATH_MAX - 16];
    char file[PATH_MAX]; /* the caller writes this */
};

/* `target` must outlive the spool.  USAGE if it is a terminal. */
int spool_open(struct spool *spool, FILE *standard, const char *target, struct dsdn_error *error);

/* Copies the file to the target if rc is 0, and removes it.  Returns rc or the failure. */
int spool_close(struct spool *spool, int rc, struct dsdn_error *error);

#endif
