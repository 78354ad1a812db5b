/* output.h: writes a file on the user's disk without damaging or exposing anything.
 *
 * The bytes go to a temporary file that belongs to this one output: an unnamed one where the file system has them, so that not
 * even `kill -9` leaves anything behind.  It gets its name when it is complete and synced.
 *
 *                 new file          replaced file
 *     private     0600              the owner's permissions of the old file
 *     others      0666 less umask   the permissions of the old file */
#ifndef DSDN_SINKS_FILES_OUTPUT_H
#define DSDN_SINKS_FILES_OUTPUT_H

#include "log/io.h"

#include <limits.h>

enum {
    DSDN_OUTPUT_REPLACE = 1, /* an existing regular file may be replaced; otherwise EXISTS */
    DSDN_OUTPUT_FOLLOW = 2   /* ... also through a symbolic link of this user or of root.  Only for paths that the user typed */
};

struct dsdn_output {
    const struct dsdn_io *io;
    unsigned flags;
    bool is_open, is_published;
    int fd;
    char path[PATH_MAX];
    char temporary[PATH_MAX]; /* "" while it has no name */
};

/* dsdn_output_prepare checks that the path may be written, and creates nothing. */
int dsdn_output_prepare(struct dsdn_output *out, const struct dsdn_io *io, const char *path, unsigned flags,
                        struct dsdn_error *error);

/* dsdn_output_open creates the temporary file.  The caller writes to out->fd. */
int dsdn_output_open(struct dsdn_output *out, bool is_private, struct dsdn_error *error);

/* dsdn_output_commit syncs the file and gives it its name.  EXISTS if a file appeared there and may not be
 * replaced. It can be repeated after a failure, but keeps failing once the sync of the file has failed. */
int dsdn_output_commit(struct dsdn_output *out, struct dsdn_error *error);

/* dsdn_output_close discards whatever was not committed.  A zeroed output is fine. */
void dsdn_output_close(struct dsdn_output *out);

/* dsdn_output_replace does all of the above for a whole file.  It follows a link, and replaces what is there. */
int dsdn_output_replace(const char *path, const void *bytes, size_t len, struct dsdn_error *error);

/* dsdn_output_is_stdout: the path is NULL, "-", or another name of the file that standard output goes to. */
bool dsdn_output_is_stdout(const char *path);

/* dsdn_output_write_file is dsdn_output_replace for a path that the user typed.  Standard output, a device
 * or a pipe is written to directly. */
int dsdn_output_write_file(const char *path, const void *bytes, size_t len, struct dsdn_error *error);

#endif
