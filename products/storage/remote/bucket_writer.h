/* bucket_writer.h: the file DIR/writer, which names a machine to the buckets that it writes: 32 hex digits, a space and a name. */
#ifndef DSDN_STORAGE_REMOTE_BUCKET_WRITER_H
#define DSDN_STORAGE_REMOTE_BUCKET_WRITER_H

#include "products/storage/buckets/commit.h"

bool bucket_writer_parse(const char *line, size_t len, struct bucket_writer *writer);
/* bucket_writer_load makes a missing file, with a random id and the host name.  MALFORMED. */
int bucket_writer_load(const char *dir, struct bucket_writer *writer, struct dsdn_error *error);
/* bucket_writer_save replaces the file. */
int bucket_writer_save(const char *dir, const struct bucket_writer *writer, struct dsdn_error *error);

#endif
