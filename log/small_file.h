/* small_file.h: a file that is read and replaced as a whole, and ends with a checksum of its content.
 *
 * A write is atomic and synced, so a crash leaves the old content or the new one.  Every reader follows one
 * policy:
 *
 *   missing   NOT_FOUND.  The caller decides whether that is a first start.
 *   damaged   CHECKSUM, with the path and what to do.  A wrong length or magic is damage too.  The caller
 * passes the error on.  Only if the file is a cache, which the caller rebuilds, may it go on after a warning.
 */
#ifndef DSDN_LOG_SMALL_FILE_H
#define DSDN_LOG_SMALL_FILE_H

#include "log/io.h"
#include "log/source.h"

enum dsdn_checksum {
    DSDN_CHECKSUM_CRC32C,     /* as u32 */
    DSDN_CHECKSUM_CRC32C_U64, /* the same as u64 */
    DSDN_CHECKSUM_SHA256
};

/* A kind of file.  Lengths are those of the content, which has the magic but not the checksum. */
struct dsdn_small_file {
    const char *what, *remedy; /* the error says "WHAT is damaged; REMEDY" */
    const char *magic;         /* the content's first characters; NULL: any */
    size_t len, len_max;       /* len_max 0: exactly len; otherwise len is the least */
    enum dsdn_checksum checksum;
    bool begins_empty; /* its owner creates it in order to lock it, so an empty one counts as missing */
};

/* The caller frees *content, which is empty after a failure. */
int dsdn_small_file_read(const struct dsdn_io *io, const struct dsdn_small_file *kind, const char *path,
                         struct dsdn_buffer *content, struct dsdn_error *error);

/* The same for a kind of one length.  After a failure `content` is unchanged. */
int dsdn_small_file_read_into(const struct dsdn_io *io, const struct dsdn_small_file *kind, const char *path,
                              void *content, struct dsdn_error *error);

int dsdn_small_file_write(const struct dsdn_io *io, const struct dsdn_small_file *kind, const char *path,
                          const void *content, size_t len, struct dsdn_error *error);

/* Overwrites an open file in place, for one that changes too often to wait for the disk.  This is neither
 * atomic nor synced, so a crash may damage the file.  The content must not become shorter. */
int dsdn_small_file_overwrite(const struct dsdn_io *io, const struct dsdn_small_file *kind, int fd,
                              const char *path, const void *content, size_t len, struct dsdn_error *error);

/* Fails as the reader does, for a content that has the right checksum but makes no sense. */
int dsdn_small_file_damaged(const struct dsdn_small_file *kind, const char *path, struct dsdn_error *error);

#endif
