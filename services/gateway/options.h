/* options.h: what a gateway can be told. */
#ifndef DSDN_SERVICES_GATEWAY_OPTIONS_H
#define DSDN_SERVICES_GATEWAY_OPTIONS_H

#include "apps/cli/cli.h"

struct options {
    const char *data;       /* directory: log and state, which can be read again */
    const char *genesis;    /* file */
    const char *da;         /* URL of a node of the primary */
    const char *token_file; /* for it */
    const char *fallback;   /* layers to read from while it is away */
    const char *trusted;    /* ROOT:FILE: the state to begin behind; NULL: genesis */
    const char *coordinator; /* URL: who takes claims; NULL: nobody */
    const char *listen;     /* HOST:PORT */
    const char *zone;       /* where the gateway stands; NULL: nowhere */
    const char *denied;     /* file; NULL: everything is served */
    const char *log_format;
    uint64_t rate, memory_mib, poll_ms;
    uint64_t pin_height; /* 0: the genesis' */
    uint8_t pin_hash[32];
    bool proxy, verbose, quiet;
};

int command_run(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);

#endif
