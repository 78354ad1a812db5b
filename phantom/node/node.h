/* node.h: the daemon.  One thread runs a replica for each shard that the node follows, the duties of its seat, the links to other
 * nodes and the HTTP routes (docs/reference/phantom-node.md). */
#ifndef PHANTOM_NODE_NODE_H
#define PHANTOM_NODE_NODE_H

#include "net/loop.h"
#include "net/rate.h"
#include "net/server.h"
#include "phantom/duties/duties.h"
#include "phantom/duties/links.h"
#include "phantom/node/home.h"
#include "phantom/node/peers.h"
#include "phantom/node/replica.h"

enum { PHANTOM_CLIENT_GROUPS = 1024 };

struct phantom_node_options {
    const char *dir;
    const char *http, *listen; /* HOST:PORT of the routes, and for peers */
    const char *address;       /* at which others reach `listen`; NULL: the same */
    const char *join;          /* addresses of nodes, separated by commas; may be NULL */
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
    char address[PHANTOM_HOST_CAP];
    struct loop loop;
    struct phantom_peers *peers;
    struct phantom_duties *duties;
    struct phantom_links *links;
    struct dsdn_server *server;

    struct phantom_replica *replicas[PHANTOM_SHARDS_MAX]; /* NULL: it does not follow that shard */
    uint64_t asked_shards;                                /* bits of those that a duty needs */

    struct phantom_waiter *waiters;           /* requests that wait for an outcome */
    struct rate waste[PHANTOM_CLIENT_GROUPS]; /* time that clients have spent on invalid events, by address */

    uint64_t events, anchors;
    struct phantom_histogram finality;
    struct phantom_vertices_stats reads;
};

/* Runs until a signal stops it.  `announce` gets the URL once the node listens. */
int phantom_node_run(const struct phantom_node_options *options, void (*announce)(const char *url), struct dsdn_error *error);

static inline const struct dsdn_state *phantom_node_hub(const struct phantom_node *node)
{
    return phantom_replica_state(node->replicas[PHANTOM_HUB]);
}

#endif
