#include "audit/spool.h"

#include "audit/celestia.h"
#include "views/output.h"

#include <errno.h>
#include <fcntl.h>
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

int spool_input(int fd, const char *path, const struct audit_options *options, struct dsdn_error *error)
{
    uint8_t piece[64 << 10];
    int file;
    int rc = dsdn_io_open(&dsdn_io_system, path, O_WRONLY | O_CREAT | O_EXCL, 0600, &file, error);
    if (rc) return rc;
    uint64_t offset = 0;
    for (ssize_t n; !rc && (n = read(fd, piece, sizeof piece)) != 0;) {
        if (options_stopped(options)) {
            rc = dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted; run the command again");
        } else if (n > 0) {
            rc = dsdn_io_write_at(&dsdn_io_system, file, piece, (size_t)n, offset, path, error);
            offset += (uint64_t)n;
        } else if (errno != EINTR) {
            rc = dsdn_fail_errno(error, errno, "cannot read the archive stream");
        }
    }
    close(file);
    return rc;
}
