/* options.h: the settings that all daemons share.  It is the first member of each daemon's own options. */
#ifndef DSDN_SERVICES_HOST_OPTIONS_H
#define DSDN_SERVICES_HOST_OPTIONS_H

#include "log/error.h"
#include "services/host/keep_log.h"

#include <stdbool.h>
#include <stdint.h>

/* The peer network (p2p/peering.h).  NULL or 0: as in DATA/dsdn.toml, or else the default. */
struct peering_options {
    const char *join;      /* a ticket, the name of a network, or a peer */
    const char *listen;    /* HOST:PORT */
    const char *address;   /* HOST[:PORT] at which others reach it */
    const char *mdns, *port_mapping; /* auto, on or off */
    const char *network;   /* the name that the network must have */
    uint32_t history_days; /* UINT32_MAX: all */
    uint32_t serve_mbit, relay_mbit, strangers_kib;
    bool datacenter; /* a node's class */
};
struct control_calls;

struct host_options {
    const char *data;        /* data directory; created if its parent exists */
    const char *state_dir;   /* scratch files for the state; NULL: it is in memory */
    const char *genesis;     /* file */
    const char *reading_key; /* file, for a private ledger (log/reading_key.h); NULL: none */
    const char *da;          /* URL of a Celestia node */
    const char *token_file;  /* NULL: the token is in DA_AUTH_TOKEN */
    bool without_token;      /* `da` is a public endpoint, which is sent none */
    const char *fallback;    /* fallback layers; NULL: those that a coordinator reports */
    const char *coordinator; /* URLs, separated by commas; NULL: none */
    const char *trusted;     /* ROOT:FILE: a checkpoint to start from; NULL: the genesis */
    const char *history_from; /* a copy of the history (adapters/days/keep/copy.h); NULL: none */
    uint64_t pin_height;     /* a trusted Celestia header; 0: the one in the genesis */
    uint8_t pin_hash[32];
    uint64_t poll_ms;       /* between requests for Celestia's newest block */
    uint64_t keep_log_days; /* 0: keep everything; KEEP_LOG_UNSET: see keep_log.h */
    struct peering_options peering;
    const char *tls_cert, *tls_key; /* PEM files for HTTPS; NULL: plain HTTP */
    const char *admin_from;         /* dsdn_server_options.admin_from */
    bool full;                      /* follow the log, even if rows could be read by proof (light.h) */
    const char *log_format; /* "text" or "json" */
    bool verbose, quiet;
    const struct control_calls *control; /* control/control.h; NULL: no control socket and no feed */
    const char *feed;                    /* URL at which the feed is also published; NULL: none */
    /* Called once the daemon listens, with one line of JSON; may be NULL. */
    void (*announce)(const char *line);
    /* Tells options of the command line from those of variables and files (cli_first_typed); may be NULL. */
    const char *(*first_typed)(const char *options);
};

/* USAGE if one of these options was typed.  A variable or a file may serve other commands too, so it may set them. */
static inline int host_refuse_unused(const struct host_options *o, const char *options, const char *circumstance, struct dsdn_error *refusal)
{
    const char *unused = o->first_typed ? o->first_typed(options) : NULL;
    return unused ? dsdn_fail(refusal, DSDN_E_USAGE, "--%s has no effect %s; leave it out", unused, circumstance) : DSDN_OK;
}

#endif
