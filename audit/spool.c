#include "audit/spool.h"

#include "audit/celestia.h"
#include "audit/output.h"

#include <unistd.h>

bool spool_needed(const char *path)
{
    return output_is_standard(path) || dsdn_io_special(path);
}

int spool_open(struct spool *spool, const char *target, struct dsdn_error *error)
{
    spool->target = NULL;
    if (output_is_standard(target) && isatty(STDOUT_FILENO))
        return dsdn_fail(error, DSDN_E_USAGE, "the output is binary: redirect it to a file or a pipe");
    int rc = temporary_directory(spool->dir, sizeof spool->dir, error);
    if (rc) return rc;
    snprintf(spool->file, sizeof spool->file, "%s/output", spool->dir);
    spool->target = target;
    return DSDN_OK;
}

int spool_close(struct spool *spool, int rc, struct dsdn_error *error)
{
    if (!spool->target) return rc;
    if (!rc) rc = output_copy(spool->file, spool->target, error);
    temporary_remove(spool->dir);
    spool->target = NULL;
    return rc;
}
