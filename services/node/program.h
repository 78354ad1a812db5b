/* program.h: what dsdn-node joins: the log, the node's decisions (sinks/node/), its chunk store, transfers,
 * and threads for what takes long.
 *
 *     loop thread    log, decisions, sockets                    workers    disk, hashes, signatures of
 * answers
 *
 * Workers read the state through the door, which is shut while the log is applied. */
#ifndef DSDN_SERVICES_NODE_PROGRAM_H
#define DSDN_SERVICES_NODE_PROGRAM_H

#include "net/clock.h"
#include "services/host/follower.h"
#include "services/host/full.h"
#include "net/loop.h"
#include "services/node/health.h"
#include "services/node/options.h"
#include "services/host/post.h"
#include "services/node/reach.h"
#include "net/workers.h"
#include "net/server.h"
#include "sinks/node/door.h"
#include "sinks/node/node.h"
#include "sinks/node/results.h"
#include "sinks/transfer/exchange.h"

#include <pthread.h>

struct program;
struct computer; /* compute.c */

/* A request of somebody else, by the carrier's slot. */
struct request {
    struct work_item item;
    struct program *program;
    struct dsdn_carry_in in;
    struct dsdn_job job;
    uint8_t *room;
    uint32_t len;
};

/* A chunk that this node fetches. */
struct transfer {
    bool used;
    dsdn_transfer_id id;
    uint8_t chunk[32];
};

/* What a worker has to tell the loop: a content is lost, a chunk was brought, or would be if there was room. */
enum note_about { NOTE_LOST, NOTE_STORED, NOTE_FULL };
struct note {
    struct note *next;
    enum note_about about;
    uint8_t hash[32];
    char why[256];
};

/* What is done now and then. */
struct upkeep {
    uint64_t next_ms, last_ms; /* a step of scrubbing, and cleaning up */
    uint64_t orphans_ms;       /* when to look for them */
    bool busy;
    bool all;        /* read everything: somebody asked */
    uint64_t all_ms; /* of the log: what was read before is read again */
    bool sweep;      /* look for orphans, also young ones: likewise */
    uint64_t read_cnt, read_bytes, lost_cnt, orphan_cnt;
    struct dsdn_trouble orphans, disk;
    uint64_t look_ms;         /* when to look at the disk again */
    bool looking;
    struct dsdn_error failed; /* the newest step of scrubbing; code 0: it did not */
};

struct program {
    const struct options *options;
    struct dsdn_lines lines;
    struct loop loop;
    uint64_t watchdog_ms, watched_ms;

    struct dsdn_sign_key key;
    struct follower follower;
    struct dsdn_trouble reading, unpaid, unwatched;
    struct dsdn_chunks *store;
    struct dsdn_door *door;
    struct dsdn_node *node;
    struct workers *workers;
    struct post post;
    struct reach reach;
    struct health health;
    struct dsdn_server *server;
    uint64_t looked_next, looked_settled, looked_rollbacks, look_ms; /* state and time of the newest look */
    bool open;                                                       /* the door */
    bool caught_up;                                                  /* the state was that of the head once */

    struct dsdn_carry *carrier;
    struct dsdn_carry_in *taken; /* the answer that leaves are read from now */
    struct dsdn_serve *serve;
    struct dsdn_exchange exchange;
    uint16_t port;
    struct request requests[DSDN_CARRY_REQUESTS];
    struct transfer transfers[DSDN_NODE_FETCHES_MAX];

    pthread_mutex_t noting;
    struct note *notes;
    struct upkeep upkeep;
    struct full full;
    struct computer *computer;
    struct dsdn_error lacks; /* what this machine has not that Linux programs need; code 0: nothing, or nobody asked */
    struct dsdn_results *results;
    struct dsdn_row_worker told; /* what the operator heard last of program_worker */
};

struct dsdn_node_view program_view(const struct program *p);
/* What the log has that this node computes; zeros: nothing. */
struct dsdn_row_worker program_worker(const struct program *p);
/* Any thread: the loop gets the note. */
void program_note(struct program *p, enum note_about about, const uint8_t hash[32], const char *why);

/* transfer.c: sockets for chunks, and what the node wants done. */
int transfer_open(struct program *p, struct dsdn_error *error);
void transfer_close(struct program *p);
void transfer_step(struct program *p);

/* upkeep.c */
void upkeep_step(struct program *p);
void upkeep_all(struct program *p);

/* compute.c: workloads.  _begin and _cease do what the node decided; _take is for what comes of a transfer: false, it was another's.
 * After _close the loop is closed, and then p->computer can be freed. */
int compute_open(struct program *p, struct dsdn_error *error);
void compute_close(struct program *p);
void compute_step(struct program *p);
void compute_begin(struct program *p, const struct dsdn_node_out *out);
void compute_cease(struct program *p, const uint8_t workload[32]);
bool compute_take(struct program *p, const struct dsdn_client_out *out);
/* Where results lie (sinks/node/results.h). */
const char *compute_dir(const struct program *p);
const char *compute_full(const struct program *p); /* why it takes no workloads for now; NULL: it does */

/* recall.c: dsdn_node_options.recall. */
bool program_recall(void *self, uint64_t ordinal, uint8_t *payload, size_t cap, uint32_t *len);

/* pay.c: says once why receipts are not paid, and what to do. */
void pay_tell(struct program *p);
/* pay_every is dsdn_node_options.collect_ms. */
uint64_t pay_every(const struct options *o);

/* answer.c: HTTP. */
int answer_open(struct program *p, struct dsdn_error *error);

#endif
