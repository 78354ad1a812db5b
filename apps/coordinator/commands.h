/* commands.h: the command line of dsdn-coordinator.  options.c has the tables. */
#ifndef DSDN_APPS_COORDINATOR_COMMANDS_H
#define DSDN_APPS_COORDINATOR_COMMANDS_H

#include "adapters/primary.h"
#include "apps/cli/cli.h"
#include "products/network/coordinator/entries.h"
#include "products/network/coordinator/genesis.h"
#include "products/network/coordinator/roster.h"
#include "products/network/coordinator/sample.h"
#include "products/network/coordinator/service.h"

enum { PRIORITY_KEYS_MAX = 64 };

struct settings {
    struct coordinator_options run; /* first, for apps/cli/daemon.h; other commands also find the key and the DA node here */
    char da_url[DSDN_PRIMARY_URL_MAX + 1];
    uint8_t ns[DSDN_NAMESPACE_LEN];
    uint8_t standby[32];
    uint8_t priority_keys[PRIORITY_KEYS_MAX * 32];
    struct cli_list trusted_approvers;
    bool once;
    const char *output;
    /* serve */
    struct coordinator_api api;
    const char *da_namespace, *da_token, *da_network, *host;
    uint64_t da_timeout_ms, port;
    bool log_json;
    bool is_implied; /* there were no arguments */
    /* init, sample, ceremony */
    struct genesis_options network;
    const char *description; /* --config */
    struct sample_options sample;
    bool da_is_avail;
    struct roster members;
    uint64_t threshold;
    const char *name, *balance; /* of a genesis entry */
    /* commands that send requests to a running coordinator */
    const char *url, *key, *id, *zone, *address, *hash, *node_id;
    uint64_t capacity_gb, copies, cpu, memory_gb, disk_gb;
    uint64_t size; /* UINT64_MAX: not given */
};

extern const struct cli coordinator_cli;

typedef int command_fn(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);

/* main.c */
struct genesis_options *network_options(struct settings *s); /* s->network, completed from the other settings */
command_fn command_run, command_serve, command_init, command_sample, command_ceremony, command_faults;
/* genesis.c */
command_fn command_profile, command_genesis;
/* rotate.c */
command_fn command_rotate_key;
/* estimate.c */
command_fn command_estimate;
/* manage.c */
command_fn command_node, command_object, command_replica, command_schedule, command_health, command_ready, command_fallback;

#endif
