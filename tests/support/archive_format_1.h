/* archive_format_1.h: gives tests archives of format 1, which no program begins any more.  A resumed writer
 * keeps the format of its file, so it is enough to change the header of an archive that has no sections. */
#ifndef DSDN_TESTS_SUPPORT_ARCHIVE_FORMAT_1_H
#define DSDN_TESTS_SUPPORT_ARCHIVE_FORMAT_1_H

#include "log/archive/archive_format.h"

#include <fcntl.h>

/* Like dsdn_archive_create. */
static inline int archive_create_in_format(uint32_t format, const struct dsdn_io *io, const char *path,
                                           const struct dsdn_archive_options *options,
                                           struct dsdn_archive_writer **out, struct dsdn_error *error)
{
    enum { VERSION_AT = 8, CRC_AT = 92 };
    *out = nullptr;
    if (format == DSDN_ARCHIVE_VERSION) return dsdn_archive_create(io, path, options, out, error);
    struct dsdn_buffer header = {};
    int rc = dsdn_archive_header_encode(options, &header, error);
    if (rc) return rc;
    dsdn_store32(header.bytes + VERSION_AT, format);
    dsdn_store32(header.bytes + CRC_AT, dsdn_crc32c(dsdn_crc32c(0, header.bytes, CRC_AT),
                                                    options->genesis.bytes, options->genesis.len));
    int fd;
    rc = dsdn_io_open(io, path, O_RDWR | O_CREAT | O_EXCL, 0644, &fd, error);
    if (!rc) {
        rc = dsdn_io_write_at(io, fd, header.bytes, header.len, 0, path, error);
        io->close(io->self, fd);
    }
    dsdn_buffer_free(&header);
    return rc ? rc : dsdn_archive_resume(io, path, options->unchecked, out, nullptr, error);
}

#endif
