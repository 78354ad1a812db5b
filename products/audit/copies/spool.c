#include "products/audit/copies/spool.h"

#include "products/audit/derive/celestia.h"
#include "views/output.h"

#include <unistd.h>

int spool_open(struct spool *spool, FILE *standard, const char *target, struct dsdn_error *error)
{
    spool->target = NULL;
    if (output_is_standard(target) && isatty(fileno(standard)))
        return dsdn_fail(error, DSDN_E_USAGE, "the output is binary: redirect it to a file or a pipe");
    int rc = temporary_directory(spool->dir, sizeof spool->dir, error);
    if (rc) return rc;
    snprintf(spool->file, sizeof spool->file, "%s/output", spool->dir);
    spool->standard = standard;
    spool->target = target;
    return DSDN_OK;
}

int spool_close(struct spool *spool, int rc, struct dsdn_error *error)
{
    if (!spool->target) return rc;
    if (!rc) rc = output_copy(spool->file, spool->standard, spool->target, error);
    temporary_remove(spool->dir);
    spool->target = NULL;
    return rc;
}
