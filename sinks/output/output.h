/* output.h: writes a file on the user's disk without damaging or exposing anything
 * (docs/reference/files.md#downloads).
 *
 * The bytes go to a temporary file that belongs to this one output: an unnamed one where the file system has
 * them, so that not even `kill -9` leaves anything behind.  It gets its name when it is complete and synced.
 * If the old file can be written but not replaced, the complete content is then copied into it.
 *
 * A replaced file keeps its owner, group and extended attributes.  Unless the caller gives a mode, that is:
 *
 *                 new file          replaced file
 *     private     0600              the owner's permissions of the old file
 *     others      0666 less umask   the permissions of the old file
 *
 * An attribute that cannot be set is a warning, never a failure. */
#ifndef DSDN_SINKS_OUTPUT_OUTPUT_H
#define DSDN_SINKS_OUTPUT_OUTPUT_H

#include "sinks/output/descriptor.h"

#include <limits.h>
#include <sys/stat.h>
#include <time.h>

enum {
    DSDN_OUTPUT_REPLACE = 1, /* an existing regular file may be replaced; otherwise EXISTS */
    DSDN_OUTPUT_FOLLOW = 2,  /* ... also through a symbolic link of this user or of root */
    DSDN_OUTPUT_STREAMS = 4, /* pipes, devices and inherited descriptors are written; a disk needs REPLACE */
    DSDN_OUTPUT_TYPED = DSDN_OUTPUT_FOLLOW | DSDN_OUTPUT_STREAMS /* only for paths that the user typed */
};

enum dsdn_output_warning {
    DSDN_OUTPUT_NO_TIME = 1 << 0,
    DSDN_OUTPUT_NO_MODE = 1 << 1,
    DSDN_OUTPUT_NO_OWNER = 1 << 2,
    DSDN_OUTPUT_NO_XATTRS = 1 << 3,
    DSDN_OUTPUT_NO_SYMLINK = 1 << 4,
    DSDN_OUTPUT_NO_SYNC = 1 << 5,
    DSDN_OUTPUT_MADE_PRIVATE = 1 << 6,
    DSDN_OUTPUT_HARD_LINKED = 1 << 7,
    DSDN_OUTPUT_OWNED_BY_ROOT = 1 << 8,
};

struct dsdn_output_attributes {
    bool has_mode, has_time;
    mode_t mode; /* the nine permission bits */
    struct timespec time;
};

struct dsdn_output {
    /* The caller may set these between prepare and open. */
    struct dsdn_output_attributes attributes;
    struct dsdn_waiter waiter;

    unsigned warnings; /* a set of dsdn_output_warning, for the caller to show */

    const struct dsdn_io *io;
    unsigned flags;
    bool is_private, is_open, is_published;
    bool is_stream;
    bool is_elsewhere; /* the directory is not writable, so the temporary file is in TMPDIR */
    int dir;           /* that the paths are relative to */
    int fd;
    uint64_t hole_end; /* the file's size if it ends with zeros that were not written; otherwise 0 */
    char path[PATH_MAX];
    char temporary[PATH_MAX]; /* "" while it has no name */
};

/* dsdn_output_prepare checks that the path may be written, and creates nothing. */
int dsdn_output_prepare(struct dsdn_output *out, const struct dsdn_io *io, const char *path, unsigned flags,
                        struct dsdn_error *error);

/* dsdn_output_open creates the temporary file. */
int dsdn_output_open(struct dsdn_output *out, bool is_private, struct dsdn_error *error);

/* dsdn_output_append adds bytes to the `offset` earlier ones.  Blocks of zeros become holes.  A caller may
 * instead write everything to out->fd. */
int dsdn_output_append(struct dsdn_output *out, struct dsdn_view bytes, uint64_t offset,
                       struct dsdn_error *error);

/* dsdn_output_commit syncs the file and gives it its name.  EXISTS if a file appeared there and may not be
 * replaced. It can be repeated after a failure, but keeps failing once the sync of the file has failed. */
int dsdn_output_commit(struct dsdn_output *out, struct dsdn_error *error);

/* dsdn_output_close discards whatever was not committed.  A zeroed output is fine. */
void dsdn_output_close(struct dsdn_output *out);

/* dsdn_output_whole does all of the above for a whole file, with REPLACE and `flags`.  It adds to *warnings, unless that is NULL. */
int dsdn_output_whole(const char *path, unsigned flags, struct dsdn_view bytes, unsigned *warnings, struct dsdn_error *error);
/* dsdn_output_replace is the same with FOLLOW. */
int dsdn_output_replace(const char *path, const void *bytes, size_t len, struct dsdn_error *error);

/* ---- many files with one sync ----
 *
 * For each file: prepare_at, open, append, set_aside.  Then sync_volume.  For each file: prepare_at, publish,
 * close.  Then sync_volume. */

/* Both names are in the directory `dir`.  With REPLACE, a symbolic link is replaced itself. */
void dsdn_output_prepare_at(struct dsdn_output *out, int dir, const char *name, const char *temporary,
                            unsigned flags);
/* dsdn_output_link makes the temporary file a symbolic link.  It takes the place of open, append and
 * set_aside. */
int dsdn_output_link(struct dsdn_output *out, const char *target, bool is_private, struct dsdn_error *error);
/* dsdn_output_set_aside completes and closes the temporary file, and leaves it on the disk. */
int dsdn_output_set_aside(struct dsdn_output *out, struct dsdn_error *error);
/* An output that is_elsewhere stays open instead.  dsdn_output_take_over moves its file, if it has one, to
 * the newly prepared output. */
void dsdn_output_take_over(struct dsdn_output *out, struct dsdn_output *earlier);
int dsdn_output_publish(struct dsdn_output *out, struct dsdn_error *error);
/* dsdn_output_sync_volume syncs the file system of a descriptor.  `name` is for messages. */
int dsdn_output_sync_volume(int fd, const char *name, struct dsdn_error *error);

/* ---- attributes ---- */

/* dsdn_output_set_attributes changes an open file or directory, and returns warnings. */
unsigned dsdn_output_set_attributes(int fd, const struct dsdn_output_attributes *attributes);

/* dsdn_output_copy_access gives an open file or directory the owner, group and extended attributes of `name`
 * in `dir`, whose status is `old`.  It returns the part of `mode` that then lets nobody else in. */
mode_t dsdn_output_copy_access(int fd, int dir, const char *name, const struct stat *old, mode_t mode);

/* dsdn_output_next_warning removes one warning from the set, and returns a sentence to follow the file's
 * name.  NULL: none is left. */
const char *dsdn_output_next_warning(unsigned *warnings);

/* ---- paths that the user typed ---- */

/* dsdn_output_is_stdout: the path is NULL, "-", or another name of the file that standard output goes to. */
bool dsdn_output_is_stdout(const char *path);

/* dsdn_output_flush_stdout also syncs standard output if it is a file. */
int dsdn_output_flush_stdout(struct dsdn_error *error);

/* dsdn_output_save is dsdn_output_replace, but standard output, a device or a pipe is written to directly. */
int dsdn_output_save(const char *path, struct dsdn_view bytes, unsigned *warnings, struct dsdn_error *error);

/* dsdn_output_write_file is dsdn_output_save without the warnings. */
int dsdn_output_write_file(const char *path, const void *bytes, size_t len, struct dsdn_error *error);

#endif
