/* descriptor.h: pipes, devices and the descriptors that a shell passes, as sources and destinations. */
#ifndef DSDN_SINKS_OUTPUT_DESCRIPTOR_H
#define DSDN_SINKS_OUTPUT_DESCRIPTOR_H

#include "log/io.h"

/* `check` is called several times a second while the other end of a pipe is idle, and its failure ends the
 * wait.  It may be NULL. */
struct dsdn_waiter {
    int (*check)(void *self, struct dsdn_error *error);
    void *self;
};

/* dsdn_descriptor_named returns the inherited descriptor that a path such as /dev/stdin or /dev/fd/3 stands
 * for, or -1. */
int dsdn_descriptor_named(const char *path);

/* dsdn_descriptor_open opens a path with O_RDONLY or O_WRONLY.  An inherited descriptor is duplicated, which
 * keeps its offset and `>>`.  *fd may be non-blocking, and is -1 after a failure. */
int dsdn_descriptor_open(const char *path, int access_mode, struct dsdn_waiter waiter, int *fd,
                         struct dsdn_error *error);

/* dsdn_descriptor_read reads up to *len bytes.  *len is 0 at the end.  `name` is for messages. */
int dsdn_descriptor_read(int fd, void *bytes, size_t *len, const char *name, struct dsdn_waiter waiter,
                         struct dsdn_error *error);
int dsdn_descriptor_write(int fd, struct dsdn_view bytes, const char *name, struct dsdn_waiter waiter,
                          struct dsdn_error *error);

/* dsdn_descriptor_sync makes the written bytes durable if the descriptor is a file or a disk. */
int dsdn_descriptor_sync(int fd, const char *name, struct dsdn_error *error);

/* dsdn_descriptor_scratch creates a private file without a name in a directory.  It returns -1 and sets errno
 * on failure. */
int dsdn_descriptor_scratch(const char *directory);

/* dsdn_is_refusal: this errno means that the file system does not offer or permit a call, not that it failed.
 */
bool dsdn_is_refusal(int number);

/* dsdn_is_kernel_file: the file is in /proc, /sys or the like, where its size says nothing about its content. */
bool dsdn_is_kernel_file(const char *path);

#endif
