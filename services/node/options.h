/* options.h: what a node can be told, and its commands. */
#ifndef DSDN_SERVICES_NODE_OPTIONS_H
#define DSDN_SERVICES_NODE_OPTIONS_H

#include "apps/cli/cli.h"

#include <stdint.h>

struct options {
    const char *data;        /* directory of the node */
    const char *genesis;     /* file; NULL: DATA/genesis.json */
    const char *da;          /* URL of a node of the primary */
    const char *token_file;  /* for it */
    const char *fallback;    /* layers to read from while it is away */
    const char *coordinator; /* URL; NULL: bundles go to the primary */
    const char *listen;      /* HOST:PORT for chunks */
    const char *http;        /* HOST:PORT for health */
    const char *log_format;
    uint64_t quota_gb, poll_ms, threads;
    bool by_hand;       /* the operator claims receipts himself */
    uint64_t collect_s; /* between collections of what owners owe; 0: when asked; UINT64_MAX: as the network has it */
    uint64_t computes, compute_mb; /* workloads at the same time, and memory of each */
    bool programs;                 /* workloads may be Linux programs */
    const char *cgroup;            /* a folder for theirs; NULL: none */
    uint64_t watches;              /* of so many results of others one is run again; 0: none */
    uint64_t pin_height; /* 0: the genesis' */
    uint8_t pin_hash[32];
    const char *trusted;      /* ROOT:FILE: a checkpoint to continue from; NULL: none */
    const char *genesis_hash; /* init: what the genesis must hash to; NULL: anything */
    bool verbose, quiet;
    /* init */
    const char *operator_key, *operator_id, *zone, *address, *label, *output;
    uint64_t capacity_gb, nonce;
    bool post, datacenter;
    /* errors, scrub */
    bool retry, now;
};

/* options_path writes DATA/name.  USAGE: it is too long. */
int options_path(const struct options *o, const char *name, char out[4096], struct dsdn_error *error);
/* options_genesis is the path of the genesis file, in `out` when it is that of the data directory. */
const char *options_genesis(const struct options *o, char out[4096]);
/* options_da is the URL without the celestia: and ?namespace= that the coordinator's --da has.  false: too
 * long. */
bool options_da(const struct options *o, char *out, size_t cap);

int command_init(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
int command_run(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
int command_errors(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
int command_collect(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
/* compute_run.c */
int command_compute(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
int command_scrub(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);

#endif
