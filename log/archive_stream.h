/* archive_stream.h: for a reader that learns from a stream's header that it needs a file. */
#ifndef DSDN_LOG_ARCHIVE_STREAM_H
#define DSDN_LOG_ARCHIVE_STREAM_H

#include "log/archive.h"

/* Appends the bytes that dsdn_archive_open_stream has taken from its descriptor.  NO_MEMORY. */
int dsdn_archive_stream_taken(const struct dsdn_source *stream, struct dsdn_buffer *out,
                              struct dsdn_error *error);

#endif
