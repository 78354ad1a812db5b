/* node.h: the daemon.  One thread runs a replica for each shard that the node follows, the duties of its seat, the links to other
 * nodes and the HTTP routes (docs/reference/phantom-node.md). */
#ifndef PHANTOM_NODE_NODE_H
#define PHANTOM_NODE_NODE_H

#include "net/loop.h"
#include "net/rate.h"
#include "net/server/server.h"
#include "products/phantom/duties/duties.h"
#include "products/phantom/duties/links.h"
#include "products/phantom/node/download.h"
#include "products/phantom/node/home.h"
#include "products/phantom/node/peers.h"
#include "products/phantom/node/remote.h"
#include "products/phantom/node/replica.h"
#include "services/host/openapi.h"

enum { PHANTOM_CLIENT_GROUPS = 1024 };

/* The time of SYNC and CHECKPOINTS is also part of PEERS and SHARDS. */
enum phantom_stage {
    PHANTOM_STAGE_PEERS,
    PHANTOM_STAGE_DUTIES,
    PHANTOM_STAGE_SHARDS,
    PHANTOM_STAGE_DOWNLOADS,
    PHANTOM_STAGE_SYNC,
    PHANTOM_STAGE_CHECKPOINTS,
    PHANTOM_STAGE_CNT
};

struct phantom_node_options {
    const char *dir;
    const char *http, *listen; /* HOST:PORT of the routes, and for peers */
    const char *address;       /* at which others reach `listen`; NULL: the same */
    const char *join;          /* addresses of nodes, separated by commas; may be NULL */
    const char *signer;        /* socket of the seat's signer; NULL: as the directory says */
    bool light, keep_vertices;
    uint32_t witness_ms; /* 0: 1000 in the hub and 250 in other shards */
    uint64_t checkpoint_every;
    uint32_t header_cache, payload_cache;
    struct dsdn_lines lines;
};

struct phantom_node {
    const struct phantom_node_options *options;
    struct dsdn_genesis genesis; /* of the hub */
    struct phantom_home_keys keys;
    struct phantom_remote *remote; /* NULL: the keys are files */
    char address[PHANTOM_HOST_CAP];
    struct loop loop;
    struct phantom_peers *peers;
    struct checkpoint_exchange exchange;
    struct phantom_downloads *downloads;
    struct phantom_duties *duties;
    struct phantom_links *links;
    struct dsdn_server *server;
    struct openapi openapi;

    struct phantom_replica *replicas[PHANTOM_SHARDS_MAX]; /* NULL: it does not follow that shard */
    uint64_t asked_shards;                                /* bits of those that a duty needs */
    uint64_t awaited_shards;                              /* bits of those that wait for a checkpoint */

    struct phantom_waiter *waiters;           /* requests that wait for an outcome */
    struct rate waste[PHANTOM_CLIENT_GROUPS]; /* time that clients have spent on invalid events, by address */

    uint64_t events, anchors, stage_ns[PHANTOM_STAGE_CNT];
    struct phantom_histogram finality;
    struct phantom_vertices_stats reads;
};

/* Runs until a signal stops it.  `announce` gets the URL once the node listens. */
int phantom_node_run(const struct phantom_node_options *options, void (*announce)(const char *url), struct dsdn_error *error);

static inline const struct dsdn_state *phantom_node_hub(const struct phantom_node *node)
{
    return phantom_replica_state(node->replicas[PHANTOM_HUB]);
}

/* Counts the time since start_ns, and returns the present time. */
static inline uint64_t phantom_node_spend(struct phantom_node *node, enum phantom_stage stage, uint64_t start_ns)
{
    uint64_t now_ns = phantom_clock_ns();
    node->stage_ns[stage] += now_ns - start_ns;
    return now_ns;
}

#endif
