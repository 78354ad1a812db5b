/* sim.h: a deterministic network of real seats, engines and reducers in one thread.  Only time, the network and the disks are
 * simulated.  A seat that stops, or two logs that differ, abort the program. */
#ifndef TESTS_PHANTOM_SIM_SIM_H
#define TESTS_PHANTOM_SIM_SIM_H

#include "products/phantom/seat/seat.h"
#include "tests/phantom/sim/disk.h"

enum { SIM_TICK_MS = 10, SIM_SLOTS = 64, SIM_SHARDS_MAX = 64 };

struct sim_shard;

/* One process's seat in one shard.  Its place in the shard is its peer number. */
struct sim_node {
    struct sim_shard *shard;
    uint32_t number;
    struct dsdn_sign_key key;
    struct phantom_seat_options options;
    struct sim_disk disk;
    uint64_t log_start, log_len; /* its log is this part of the shard's */
    struct dsdn_engine *engine;
    struct phantom_seat *seat; /* NULL while it is down */
    uint64_t puts_left;        /* if not 0, the node crashes in that many writes or syncs */
    bool crashed;
    uint32_t fork_reports, batch_reports, invalid_reports, vote_reports, ordered;
    void *user;
};

struct sim_entry {
    struct dsdn_view batch, certificate;
};

struct sim_shard {
    struct sim *sim;
    struct dsdn_genesis genesis;
    struct sim_node *nodes[PHANTOM_PEERS_MAX];
    uint32_t node_cnt;
    struct sim_entry *log; /* the longest log of any node */
    uint64_t log_len;
    struct sim_disk log_disk;
};

struct sim_message;

struct sim {
    uint64_t now_ms, random;
    uint32_t loss_pct, delay_least_ms, delay_most_ms;
    size_t disk_bytes; /* a disk forgets what is older than this much data */
    size_t log_bytes;  /* likewise the log of a new shard, which no node can then replay */
    struct phantom_seat_options options; /* for new nodes */
    bool tolerant;                       /* a refused message does not abort */
    /* Optional.  `passes` returns false to drop a message. */
    bool (*passes)(struct sim_node *from, struct sim_node *to, const uint8_t *message, size_t len);
    void (*applied)(struct sim_node *node, const struct dsdn_prepared *batch);
    void (*equivocated)(struct sim_node *node, const struct phantom_equivocation *evidence);
    bool (*admit)(void *node, const struct dsdn_frame *event); /* for nodes that start later */
    void *user;

    struct sim_shard *shards[SIM_SHARDS_MAX];
    uint32_t shard_cnt;
    struct sim_message *slots[SIM_SLOTS]; /* messages in flight, by the tick of their arrival */
    uint64_t messages, message_bytes;
};

/* Delays of 10 to 100 ms, no loss, and 250 ms between witnesses. */
struct sim *sim_new(uint64_t seed);
void sim_free(struct sim *sim);
uint64_t sim_below(struct sim *sim, uint64_t n);

/* Takes over the genesis. */
struct sim_shard *sim_add_shard(struct sim *sim, struct dsdn_genesis genesis);
/* Appends a batch that was made elsewhere, as history for nodes that start later. */
void sim_append(struct sim_shard *shard, struct dsdn_view batch, struct dsdn_view certificate);
/* The node is down.  key NULL: a follower. */
struct sim_node *sim_add_node(struct sim_shard *shard, const struct dsdn_sign_key *key);
/* Replays the node's log into a new engine and connects it to all running nodes. */
void sim_start(struct sim_node *node);
/* Like kill -9: the disk keeps what was synced, and a random part of the rest. */
void sim_kill(struct sim_node *node);

void sim_tick(struct sim *sim);
void sim_run(struct sim *sim, uint64_t ms);
struct phantom_seat_status sim_status(const struct sim_node *node);

/* Replays the shard's log into a new engine.  With `verify`, checks every certificate and event. */
struct dsdn_engine *sim_replay(const struct sim_shard *shard, uint64_t len, bool verify);
/* Derives batches from the node's stored vertices alone, and compares them with the log.  Returns the error that ended it. */
int sim_audit(struct sim_node *node, uint64_t *batches, struct dsdn_error *error);

#endif
