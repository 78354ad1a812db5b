#include "audit/copies/spool.h"

#include "audit/derive/celestia.h"
#include "log/archive_stream.h"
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

static int copy_stream(const struct input *in, int fd, int file, struct dsdn_error *error)
{
    uint8_t piece[64 << 10];
    struct dsdn_buffer taken = {0};
    int rc = dsdn_archive_stream_taken(in->source, &taken, error);
    if (!rc) rc = dsdn_io_write_at(&dsdn_io_system, file, taken.bytes, taken.len, 0, in->dir, error);
    uint64_t offset = taken.len;
    dsdn_buffer_free(&taken);
    for (ssize_t n; !rc && (n = read(fd, piece, sizeof piece)) != 0;) {
        if (options_stopped(in->options)) {
            rc = dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted; run the command again");
        } else if (n > 0) {
            rc = dsdn_io_write_at(&dsdn_io_system, file, piece, (size_t)n, offset, in->dir, error);
            offset += (uint64_t)n;
        } else if (errno != EINTR) {
            rc = dsdn_fail_errno(error, errno, "cannot read the archive stream");
        }
    }
    return rc;
}

/* Every name stands for the copy in the directory `self`. */
static int open_copy(void *self, const char *name, int flags, mode_t mode)
{
    char path[INPUT_DIR_MAX + 8];
    (void)name;
    snprintf(path, sizeof path, "%s/" SPOOL_INPUT, (const char *)self);
    return dsdn_io_system.open(dsdn_io_system.self, path, flags, mode);
}

int spool_input(struct input *in, int fd, const char *name, struct dsdn_error *error)
{
    int file, rc = temporary_directory(in->dir, sizeof in->dir, error);
    if (rc) return rc;
    in->temporary = true;
    in->spooled = dsdn_io_system;
    in->spooled.open = open_copy;
    in->spooled.self = in->dir;
    rc = dsdn_io_open(&in->spooled, in->dir, O_WRONLY | O_CREAT | O_EXCL, 0600, &file, error);
    if (rc) return rc;
    rc = copy_stream(in, fd, file, error);
    close(file);
    dsdn_source_close(in->source);
    in->source = NULL;
    return rc ? rc : dsdn_archive_open(&in->spooled, name, in->options->verify ? DSDN_ARCHIVE_CHECKED : 0, &in->source, error);
}
