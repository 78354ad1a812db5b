/* stream.h: a command's output as a stdio stream.  A file gets its name only when it is complete and synced. */
#ifndef DSDN_APPS_CLI_STREAM_H
#define DSDN_APPS_CLI_STREAM_H

#include "sinks/output/output.h"

#include <stdio.h>

struct stream {
    FILE *file;
    const char *path;
    bool to_file; /* not standard output */
    struct dsdn_output output;
};

/* Call stream_close whatever this returns.  An existing file is replaced. */
int stream_open(struct stream *s, const char *path, struct dsdn_error *error);

/* Completes the output if rc is 0, and discards it otherwise.  Returns rc or the failure. */
int stream_close(struct stream *s, int rc, struct dsdn_error *error);

#endif
