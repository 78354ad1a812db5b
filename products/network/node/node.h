/* node.h: the storage node service (dsdn-node): stores, serves and repairs the chunks that the log assigns to it, and runs
 * workloads.  Also the operator's commands. */
#ifndef DSDN_NETWORK_NODE_NODE_H
#define DSDN_NETWORK_NODE_NODE_H

#include "log/error.h"
#include "services/host/options.h"

enum { NODE_FREE_MBIT = 10 };
enum { NODE_POST_BUDGET = 400 }; /* its half for any transaction covers the free allowance of a public network */

struct node_options {
    struct host_options host; /* genesis NULL: DATA/genesis.json; coordinator NULL: transactions go to Celestia */
    const char *listen;       /* HOST:PORT for chunks; NULL: the peer port, or without one 127.0.0.1:45840 */
    const char *http;         /* HOST:PORT for health; NULL: the peer port on loopback, or 127.0.0.1:45841 */
    const char *mode;         /* "storage-compute" or "bootstrap"; NULL: the role in dsdn.toml, or the former */
    uint64_t quota_gb;        /* 0: the registered capacity */
    uint64_t threads;
    uint64_t post_budget;          /* units of forced inclusion a day (services/host/budget.h), if there is a coordinator */
    uint64_t free_mbit;            /* for unpaid reads; 0: NODE_FREE_MBIT */
    const char *denied; /* file of objects and owners to refuse; may be NULL */
    bool follows_blocklist, erases_denied;
    bool by_hand;                  /* the operator claims receipts */
    uint64_t collect_s;            /* between rent collections; 0: on request; UINT64_MAX: the network's default */
    uint64_t computes, compute_mb; /* concurrent workloads, and the memory limit of each */
    uint64_t compute_disk_mb;      /* the most for the /data of one service; 0: the default */
    bool programs;                 /* workloads may be Linux programs */
    const char *cgroup;            /* parent cgroup for Linux programs; may be NULL */
    bool images;                   /* workloads may also be images, and slots may run services */
    const char *image_publisher;   /* the account whose machines it loads; NULL: the network's default */
    const char *isolation;         /* of fast runs and services; NULL: "auto" */
    const char *service_outbound;  /* hosts that services may call; NULL: none */
    uint64_t layer_cache_gb;       /* 0: the default */
    const char *offer_price;       /* NUSA for a slot and an hour in the order book; NULL: nothing is offered */
    const char *offer_tier;        /* NULL: bronze */
    uint64_t offer_slots, offer_hours; /* 0: all slots; 24 hours */
    bool offer_programs, offer_images;
    uint64_t bid_percent;  /* its price in auctions, as a share of the tariff; 0: it does not bid */
    const char *bid_bonds; /* NUSA; NULL: the default */
    bool bid_programs;
    const char *kernel;            /* for matrix products; NULL: "cpu" */
    bool attests;                  /* take benchmarks even if the network does not ask for them */
    uint64_t watches;              /* one in so many results of other nodes is re-executed; 0: none; UINT64_MAX: the default */

    const char *invitation; /* services/host/invitation.h; NULL: none */
    /* node_init; a node that has joined also uses zone, label, capacity_gb and datacenter (enrol.h) */
    const char *genesis_hash; /* the expected hash of the genesis; may be NULL */
    const char *operator_key, *operator_id, *zone, *address, *label, *output;
    uint64_t capacity_gb, nonce;
    bool post, datacenter;
};

/* node_run returns when the node is stopped or fails. */
int node_run(const struct node_options *options, struct dsdn_error *error);

struct node_registration {
    uint8_t node[32], genesis[32];
    char path[4096]; /* where the registration was written */
    bool is_signed;
    bool is_queued; /* the node submits it, because there is no coordinator's URL */
};

/* node_init creates the key and an empty chunk store, and writes the registration; with options->post it submits it too. */
int node_init(const struct node_options *options, struct node_registration *out, struct dsdn_error *error);

/* node_request posts to a route of the node that runs in the data directory.  The caller frees *response. */
int node_request(const struct node_options *options, const char *route, char **response, struct dsdn_error *error);

/* node_compute runs the workload in `folder` after it has limited the resources of the calling process.  range: NULL, or the
 * first step, the last step and the stride of the states that a dispute asks for. */
int node_compute(const struct node_options *options, const char *folder, const uint64_t range[3], struct dsdn_error *error);

#endif
