/* playground.h: a web page on which a developer edits a program and runs it on the development network (docs/reference/devnet.md).
 *
 * Whoever can use the page can run the local compilers, which read the user's files.  So the server listens on the loopback interface
 * only, refuses other host names and origins, and wants the token of its URL for everything but the page's own files. */
#ifndef DSDN_COMPUTE_CLIENT_PLAYGROUND_PLAYGROUND_H
#define DSDN_COMPUTE_CLIENT_PLAYGROUND_PLAYGROUND_H

#include "log/error.h"

struct playground_options {
    const char *home; /* of the user who pays for workloads */
    const char *data; /* a directory for builds, created if necessary */
    const char *log;  /* the log directory that the page verifies */
    const char *bin;  /* the directory of dsdn-replay; the verifier is found from there */
    uint16_t port;    /* 0: a free one */
    void (*ready)(const char *url); /* the URL contains the token */
};

/* playground_serve returns after SIGINT, SIGTERM or SIGHUP.  The process must have no other threads, because it forks. */
int playground_serve(const struct playground_options *options, struct dsdn_error *error);

#endif
