/* pipe.c: a temporary copy of an archive that can be read only once (spool_input in source.h). */
#include "products/audit/derive/celestia.h"
#include "log/archive_stream.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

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
    (void)name;
    return dsdn_io_system.open(dsdn_io_system.self, DSDN_FILE_IN(self, SPOOL_INPUT), flags, mode);
}

int spool_input(struct input *in, int fd, const char *name, struct dsdn_error *error)
{
    int file, rc = log_directory(in, NULL, error);
    if (rc) return rc;
    in->spooled = dsdn_io_system;
    in->spooled.open = open_copy;
    in->spooled.self = in->dir;
    rc = dsdn_io_open(&in->spooled, in->dir, O_WRONLY | O_CREAT | O_EXCL, 0600, &file, error);
    if (rc) return rc;
    rc = copy_stream(in, fd, file, error);
    close(file);
    dsdn_source_close(in->source);
    in->source = NULL;
    return rc ? rc
              : dsdn_archive_open(&in->spooled, name, in->options->verify ? DSDN_ARCHIVE_CHECKED : 0,
                                  &in->source, error);
}
