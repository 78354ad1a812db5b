/* options.h: what a running coordinator, and what makes a network for it, can be told. */
#ifndef DSDN_SERVICES_COORDINATOR_OPTIONS_H
#define DSDN_SERVICES_COORDINATOR_OPTIONS_H

#include "adapters/primary.h"
#include "services/coordinator/accounts.h"
#include "apps/coordinator/parameters.h"
#include "log/error.h"

#include <stdio.h>

enum { FOUNDERS_MAX = 64 };

/* celestia:URL?namespace=HEX */
struct da_address {
    char url[DSDN_PRIMARY_URL_MAX + 1];
    bool has_namespace;
    uint8_t ns[DSDN_NAMESPACE_LEN];
};

struct options {
    bool verbose, once, subscribe, quiet, log_json;
    const char *genesis, *key, *data, *token_file, *bundles, *output, *chain_id, *network;
    bool has_da, has_listen;
    bool proxy; /* dsdn_server_options.proxy */
    struct da_address da;
    char host[64];
    uint16_t port;
    const char *public_url; /* peers.h; NULL: made of host and port */
    uint32_t poll_ms, delay_ms, idle_ms, batch_events;
    uint32_t author_rate_kib; /* pool.h */
    uint64_t batch_bytes, gas_price_nano;
    uint64_t repost_fee; /* utia */
    uint64_t pin_height; /* 0: that of the genesis */
    uint8_t pin_hash[32];
    uint64_t protocol, level; /* init */
    struct accounts accounts; /* init */
    struct parameters parameters; /* init */
    uint64_t stake;               /* init: of each member of the committee, in base units */
    uint8_t founders[FOUNDERS_MAX][32];
    uint32_t founder_cnt;
    uint8_t validators[FOUNDERS_MAX][32], emergency[32];
    uint32_t validator_cnt, emergency_cnt;
    const char *trusted; /* checkpoint or archive to begin behind; NULL: none */
    uint8_t trusted_root[32];
    const char *coordinators; /* others to get a checkpoint from; NULL: none */
    const char *public_da;    /* Celestia endpoint that newcomers are told; NULL: none */
    uint64_t seed, events, per_bundle; /* sample */
    uint32_t timeout_ms;               /* of a call of the node; 0: the usual */
    const char *fallback;              /* layers for while the primary is away (adapters/fallback/layer.h); NULL: none */
    uint64_t warning_ms, fallback_s, emergency_s, look_ms; /* sinks/fallback/monitor.h; 0: its defaults */
    uint64_t quorum_threshold; /* percent */
    uint64_t drill_s; /* between drills; 0: none */
    const char *committee, *share, *passphrase, *seat; /* committee.h */
    const struct roster *members;                      /* ceremony: whom the command line names */
    uint64_t threshold;                                /* ... and how many of them sign; 0: the usual */
    const struct contract *contract;   /* `serve` (contract.h); NULL: a run without a command */
};

#endif
