/* archive_stored.h: a blob of an archive as the file has it, for passing it on without unpacking it. */
#ifndef DSDN_LOG_ARCHIVE_STORED_H
#define DSDN_LOG_ARCHIVE_STORED_H

#include "log/archive.h"

/* Reads the blob section at `offset`, and checks its checksum.  blob->bytes is one Zstandard frame that
 * unpacks to *content_len bytes.  It lives until the source is read again.  USAGE for a stream, else the
 * errors of a damaged file. */
int dsdn_archive_blob_stored(struct dsdn_source *source, uint64_t offset, struct dsdn_archive_blob *blob,
                             uint32_t *content_len, struct dsdn_error *error);

#endif
