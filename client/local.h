/* local.h: connects a client to local inputs and outputs, as scripts supply them
 * (docs/reference/files.md#sources). */
#ifndef DSDN_CLIENT_LOCAL_H
#define DSDN_CLIENT_LOCAL_H

#include "client/agent.h"
#include "sinks/output/descriptor.h"

#include <limits.h>

/* client_waiter ends a wait when the client's call is cancelled.  `client` may be NULL. */
struct dsdn_waiter client_waiter(const struct dsdn_options *client);

/* client_warn_of_output passes on the warnings of sinks/output/output.h. */
void client_warn_of_output(const struct dsdn *client, const char *path, unsigned warnings);

/* client_is_stream: the path cannot be opened again for the same bytes, or does not tell their number.  That
 * is true of pipes, devices, inherited descriptors, and the files of /proc and /sys. */
bool client_is_stream(const char *path);

/* client_input_path turns "-" into /dev/stdin, unless a file has that name.  `path` may be NULL. */
const char *client_input_path(const char *path);

/* client_read_input reads a file or a stream of at most `max` bytes.  *bytes is for free().  `client` may be
 * NULL. */
int client_read_input(const struct dsdn_options *client, const char *path, size_t max, uint8_t **bytes,
                      size_t *len, struct dsdn_error *error);

struct client_source {
    int fd;
    const char *path;
    char name[3 * NAME_MAX + 1]; /* if the file's own is not UTF-8 */
};

/* client_source_open makes put->path fit for an upload, which reads it several times.  For a stream it sets
 * put->read instead: a disk is read where it is, and anything else is copied to a file without a name in the
 * home, except in a dry run.  Close it after a failure too. */
int client_source_open(struct client_source *source, const struct dsdn_options *client,
                       struct dsdn_put_options *put, bool dry_run, struct dsdn_error *error);
void client_source_close(struct client_source *source);

#endif
