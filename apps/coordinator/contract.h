/* contract.h: the command line of dsdn-coordinator: commands that run a coordinator, that make a network for
 * it, and that speak to a running one.  options.c has the tables. */
#ifndef DSDN_APPS_COORDINATOR_CONTRACT_H
#define DSDN_APPS_COORDINATOR_CONTRACT_H

#include "apps/cli/cli.h"
#include "services/coordinator/options.h"

struct contract {
    const char *url; /* of the running coordinator */
    const char *env_file;
    struct options run;
    /* serve */
    const char *da_url, *da_namespace, *da_token, *da_network;
    uint64_t da_timeout_ms;
    bool mock;
    const char *host;
    uint64_t port;
    bool fallback, reconcile_parallel;
    const char *fallback_type, *quorum_validators, *emergency_url;
    uint64_t reconcile_batch, reconcile_retries, reconcile_delay_ms;
    /* the others */
    const char *key, *id, *zone, *address, *hash, *node_id;
    uint64_t capacity_gb, copies, cpu, memory_gb, disk_gb;
    uint64_t size; /* UINT64_MAX: unsaid */
};

extern const struct cli coordinator_cli;

/* ---- main.c ---- */

int command_run(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);

/* ---- serving.c, manage.c ---- */

int command_serve(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);

int command_node(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
int command_object(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
int command_replica(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
int command_schedule(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
int command_health(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
int command_ready(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
int command_fallback(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);

/* ---- proof_file.c ---- */

int proof_file_fetch(const struct contract *c, struct dsdn_error *error);

#endif
