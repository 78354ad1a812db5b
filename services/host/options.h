/* options.h: the settings that all daemons share.  It is the first member of each daemon's own options. */
#ifndef DSDN_SERVICES_HOST_OPTIONS_H
#define DSDN_SERVICES_HOST_OPTIONS_H

#include "services/host/keep_log.h"

#include <stdbool.h>
#include <stdint.h>

struct host_options {
    const char *data;        /* data directory; created if its parent exists */
    const char *genesis;     /* file */
    const char *da;          /* URL of a Celestia node */
    const char *token_file;  /* NULL: the token is in DA_AUTH_TOKEN */
    const char *fallback;    /* fallback layers; NULL: those that a coordinator reports */
    const char *coordinator; /* URLs, separated by commas; NULL: none */
    const char *trusted;     /* ROOT:FILE: a checkpoint to start from; NULL: the genesis */
    uint64_t pin_height;     /* a trusted Celestia header; 0: the one in the genesis */
    uint8_t pin_hash[32];
    uint64_t poll_ms;       /* between requests for Celestia's newest block */
    uint64_t keep_log_days; /* for a service that prunes; 0: keep everything; KEEP_LOG_UNSET: see keep_log.h */
    const char *log_format; /* "text" or "json" */
    bool verbose, quiet;
    /* Called once the daemon listens, with one line of JSON; may be NULL. */
    void (*announce)(const char *line);
};

#endif
