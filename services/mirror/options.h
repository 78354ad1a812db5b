/* options.h: what a mirror can be told. */
#ifndef DSDN_SERVICES_MIRROR_OPTIONS_H
#define DSDN_SERVICES_MIRROR_OPTIONS_H

#include "apps/cli/cli.h"

struct options {
    const char *to;         /* connection string; "": what the environment says */
    const char *schema;     /* of the tables */
    const char *log;        /* log directory or archive; NULL: the primary is followed */
    const char *data;       /* directory: log and state, which can be read again */
    const char *genesis;    /* file */
    const char *da;         /* URL of a node of the primary */
    const char *token_file; /* for it */
    const char *fallback;   /* layers to read from while it is away */
    const char *coordinator; /* URLs to get a checkpoint from; NULL: none */
    const char *trusted;    /* ROOT:FILE: the state to begin behind; NULL: genesis */
    const char *listen;     /* HOST:PORT */
    const char *log_format;
    uint64_t poll_ms;
    uint64_t pin_height; /* 0: the genesis' */
    uint8_t pin_hash[32];
    bool events, once, verbose, quiet;
};

int command_run(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);

#endif
