/* private.h: the parts of the node service.  Its decisions are made in sinks/node/.
 *
 *     loop thread    log, decisions, sockets        jobs    disk, hashes, signatures of responses */
#ifndef DSDN_NETWORK_NODE_PRIVATE_H
#define DSDN_NETWORK_NODE_PRIVATE_H

#include "services/host/host.h"
#include "services/host/openapi.h"
#include "products/network/node/adoption.h"
#include "products/storage/node/denying.h"
#include "products/network/node/enrol.h"
#include "products/network/node/node.h"
#include "products/network/node/probed.h"
#include "products/storage/node/reads.h"
#include "products/storage/node/shed.h"
#include "products/storage/node/tails.h"
#include "services/host/relays.h"
#include "products/compute/runtimes/matrix/matrix.h"
#include "sinks/node/door.h"
#include "sinks/node/holdback.h"
#include "sinks/node/lock_watch.h"
#include "sinks/node/node.h"
#include "sinks/node/results.h"
#include "sinks/transfer/exchange.h"

struct node_service;
struct computer; /* compute.c */

/* A request of somebody else, by the carrier's slot. */
struct request {
    struct work_item item;
    struct node_service *program;
    struct dsdn_carry_in in;
    struct dsdn_job job;
    struct dsdn_door_visit visit;
    struct dsdn_results results;
    struct tail_request tail;
    uint8_t payer[32]; /* of a GET that is charged */
    uint8_t *room;
    uint32_t len;
};

/* A chunk that this node fetches. */
struct transfer {
    bool used;
    dsdn_transfer_id id;
    uint8_t chunk[32];
    bool large;
    struct dsdn_node *node;
};

/* What is done now and then. */
struct upkeep {
    uint64_t next_ms, last_ms; /* a step of scrubbing, and cleaning up */
    uint64_t orphans_ms;       /* when to look for them */
    bool busy;
    bool all;        /* read everything: somebody asked */
    uint64_t all_ms; /* of the log: what was read before is read again */
    bool sweep;      /* look for orphans, also young ones: likewise */
    bool releases;   /* end the pins of locked data: likewise */
    struct lock_watch locks;
    uint64_t read_cnt, read_bytes, lost_cnt;
    struct dsdn_trouble orphans, disk;
    struct dsdn_error failed; /* the newest step of scrubbing; code 0: it did not */
};

/* What the node knows about the disk of its chunk store.  The result for the operator is upkeep.disk. */
struct disk {
    uint64_t check_ms; /* when to check it again */
    bool checking;
    struct dsdn_error failure; /* of the latest read or write that failed; code 0: a check has passed since */
    uint64_t failure_ms;
    bool full;       /* the file system has no room for the largest chunk */
    bool over_quota; /* nor has --quota, although the registered capacity has */
    bool cramped;    /* one of these, or it cannot write: failed tasks are retried when this ends */
    enum dsdn_decline declines;
};

enum { BREACHES_TOLD_MAX = 64 };

struct told_breaches {
    uint64_t ids[BREACHES_TOLD_MAX]; /* the first bytes of each running contract that is in breach */
    uint32_t cnt;
};

struct node_service {
    struct host host;
    struct openapi openapi;
    const struct node_options *options;
    struct node_options resolved; /* what `options` points to: with the default addresses, and the paths below */
    char da[600], genesis[4096], cgroup[4096];

    struct dsdn_sign_key key;
    struct dsdn_trouble unpaid, unwatched, unrecoverable;
    enum { WATCH_UNTOLD, WATCH_TOLD_ON, WATCH_TOLD_OFF } watch_told;
    struct {
        uint32_t month;
        dsdn_outcome outcome;
    } subsidy_told; /* what was last logged about the subsidy */
    struct dsdn_chunks *store;
    struct dsdn_door *door;
    struct dsdn_holdback holdback;
    struct dsdn_node *node;
    struct enrol enrol;
    struct adoption adoption;
    struct probed probed;
    struct relays relays;
    struct {
        uint64_t next, settled, generation; /* of the log */
        uint64_t ms, took_ms;
    } looked; /* the last time that duties were derived from the state */

    struct dsdn_server *local; /* with HTTPS: plain HTTP on loopback, for the commands; otherwise NULL */
    struct dsdn_carry *carrier;
    struct dsdn_carry_in *taken; /* the answer that leaves are read from now */
    struct dsdn_serve *serve;
    struct dsdn_exchange exchange;
    uint16_t port;
    struct request requests[DSDN_CARRY_REQUESTS];
    struct transfer transfers[DSDN_NODE_FETCHES_MAX];

    struct reads reads;
    struct node_tails tails;
    struct upkeep upkeep;
    struct disk disk;
    struct denying *denying;
    struct shed *shed; /* NULL: it was never asked to */
    bool follows;         /* it keeps up with the log, as of the last health check */
    bool runs_twice;      /* likewise */
    uint64_t followed_ms; /* when it last kept up, or started */
    uint64_t fallback_responses, fallback_ms; /* of the fallback layers so far, and when the last one came */
    uint64_t declined_ms; /* when it last told a probe that it takes no chunks; 0: never */
    struct computer *computer;
    struct images *images; /* both are NULL without --compute-images */
    struct layers *layers;
    struct hosting *hosting; /* service.h; likewise */
    enum dsdn_kernel kernel;
    struct dsdn_error lacks; /* what this machine has not that Linux programs need; code 0: nothing, or nobody asked */
    struct dsdn_row_worker told; /* what the operator heard last of node_worker */
    struct dsdn_node_offer offer;
    struct dsdn_row_seller told_seller;
    struct told_breaches told_breaches;
    bool told_no_offer;
    uint64_t told_bar_ms;
    struct dsdn_node_bid_policy bid;
    uint64_t bid_quiet_ms[DSDN_BID_HOLDS]; /* until when each reason is not logged again */
};

struct dsdn_node_view node_view(const struct node_service *p);
/* What the log has that this node computes; zeros: nothing. */
struct dsdn_row_worker node_worker(const struct node_service *p);
/* node_path writes DATA/name.  USAGE: it is too long. */
int node_path(const struct node_options *o, const char *name, char out[4096], struct dsdn_error *error);

/* bootstrap.c */
int bootstrap_run(const struct node_options *o, struct dsdn_error *error);

/* transfer.c: sockets for chunks, and what the node wants done. */
int node_transfer_open(struct node_service *p, struct dsdn_error *error);
void node_transfer_close(struct node_service *p);
/* Hands an admitted request to a worker. */
void node_request_serve(struct request *r, enum work_kind kind);
int node_transfer_step(void *self, struct dsdn_error *error);

/* disk.c.  disk_note_failure takes a failure of the chunk store with IO or NO_SPACE; self is the node_service. */
void disk_step(struct node_service *p);
void disk_note_failure(void *self, const struct dsdn_error *why);

/* upkeep.c */
void upkeep_step(struct node_service *p);
void upkeep_all(struct node_service *p);

/* compute.c: workloads.  _begin and _cease do what the node decided; _take is for what comes of a transfer: false, it was another's.
 * After _close the loop is closed, and then p->computer can be freed. */
int compute_open(struct node_service *p, struct dsdn_error *error);
void compute_close(struct node_service *p);
void compute_step(struct node_service *p);
void compute_begin(struct node_service *p, const struct dsdn_node_out *out);
void compute_cease(struct node_service *p, const uint8_t workload[32]);
bool compute_take(struct node_service *p, const struct dsdn_client_out *out);
uint64_t compute_memory_mb(const struct node_service *p); /* that the running workloads may use */
/* Where results lie (sinks/node/results.h). */
const char *compute_dir(const struct node_service *p);
const char *compute_full(const struct node_service *p); /* why it takes no workloads for now; NULL: it does */

/* recall.c: dsdn_node_options.recall. */
bool node_recall(void *self, uint64_t ordinal, uint8_t *payload, size_t cap, uint32_t *len);
/* The oldest event that node_recall may be asked for in this state, or UINT64_MAX. */
uint64_t node_oldest_needed(const struct dsdn_state *s);

/* pay.c: says once why receipts are not paid, and what to do. */
void pay_tell(struct node_service *p);
/* pay_every is dsdn_node_options.collect_ms. */
uint64_t pay_every(const struct node_options *o);

/* offer.c.  offer_policy checks the --offer options: USAGE.  offer_tell logs changes, after a look. */
int offer_policy(const struct node_options *o, struct dsdn_node_offer *out, struct dsdn_error *error);
void offer_tell(struct node_service *p);

/* bid.c, likewise.  bid_write_status writes the member "not_bidding" into an open object. */
int bid_policy(const struct node_options *o, struct dsdn_node_bid_policy *out, struct dsdn_error *error);
void bid_tell(struct node_service *p);
void bid_write_status(const struct node_service *p, struct dsdn_text *t);

/* bar.c, likewise, with the member "barred_until_ms". */
void bar_tell(struct node_service *p);
void bar_write_status(const struct node_service *p, struct dsdn_text *t);

/* health.c */
void node_health(void *self, struct health *h, bool reading);
enum dsdn_decline node_declines(const struct node_service *p);

/* progress.c */
void node_route_restoration(void *self, struct dsdn_request *r);
void node_route_shed(void *self, struct dsdn_request *r);

/* answer.c: HTTP. */
uint32_t node_figures(const void *self, struct figure *out);
void node_vitals(const void *self, struct dsdn_text *t);
int node_listen(struct node_service *p, struct dsdn_error *error);

#endif
