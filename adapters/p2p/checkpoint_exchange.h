/* checkpoint_exchange.h: serves declared checkpoints to peers, and fetches them (docs/formats/peers.md).
 *
 * Only parts are verified here, against a manifest.  Whether a list, declarations or a manifest are true is the owner's business. */
#ifndef DSDN_ADAPTERS_P2P_CHECKPOINT_EXCHANGE_H
#define DSDN_ADAPTERS_P2P_CHECKPOINT_EXCHANGE_H

#include "adapters/p2p/swarm.h"
#include "log/batch.h"
#include "log/source.h"

enum {
    KIND_CHECKPOINTS = 0x31,
    KIND_DECLARATIONS = 0x32,
    KIND_MANIFEST = 0x33,
    KIND_PART = 0x34,
    CHECKPOINT_PART = 512 << 10,
    CHECKPOINT_LIST_MAX = 256,
    CHECKPOINT_SOURCES = 16,        /* peers in one survey, */
    CHECKPOINT_SOURCES_INBOUND = 4, /* and the places among them for peers that dialled us */
};

struct listed_checkpoint {
    uint64_t sequence;
    uint8_t root[32];
    uint64_t bytes, height, time_ms;
};

struct checkpoint_list {
    struct listed_checkpoint items[CHECKPOINT_LIST_MAX]; /* newest first */
    uint32_t cnt;
    bool has_batch;
    uint8_t batch[DSDN_BATCH_FIXED_LEN]; /* header and signature of the newest batch */
};

struct checkpoint_source {
    uint64_t id; /* of the peer */
    uint8_t key[32];
    struct ip_port address;
    bool outbound, answered;
    struct checkpoint_list list;
};

/* Dialled peers come first. */
struct checkpoint_survey {
    struct checkpoint_source sources[CHECKPOINT_SOURCES];
    uint32_t cnt;
};

/* One step of a fetch.  `kind` says which, and with it the fields that count; 0 bans `source`. */
struct checkpoint_task {
    uint8_t kind;
    struct checkpoint_survey *survey; /* CHECKPOINTS fills it in; PART asks all who list the checkpoint */
    const struct checkpoint_source *source;
    struct listed_checkpoint checkpoint;
    uint32_t timeout_ms;

    struct dsdn_buffer *bytes; /* DECLARATIONS and MANIFEST append to it; PART reads the manifest from it */
    size_t bytes_max;
    bool *have; /* PART: by index */
    int (*write)(void *self, uint64_t offset, struct dsdn_view part, struct dsdn_error *error);
    void *self;
    const char *why; /* of the ban */

    bool done;
    /* AGAIN: the time is over; NOT_FOUND; IO: no peer is left to ask; MALFORMED: the source was banned; or that of `write`. */
    struct dsdn_error error;
};

struct manifest;

/* Zeroed, with the first four set.  Add it with swarm_add(swarm, &checkpoint_protocol, ...). */
struct checkpoint_exchange {
    struct swarm *swarm;
    /* False: this peer does not know whether the network has checkpoints. */
    bool (*list)(void *self, struct checkpoint_list *out);
    /* Reads up to `len` bytes of a checkpoint or of its declarations, and returns the length of the whole; 0: there is none. */
    uint64_t (*read)(void *self, uint64_t sequence, bool declarations, uint64_t offset, uint8_t *out, size_t len);
    void *self;

    struct manifest *manifests;
    bool hashing;
    struct checkpoint_task *task;
    uint64_t task_cnt, deadline_ms;
    uint32_t total;   /* of the declarations or the manifest */
    uint32_t missing; /* the first part that is */
};

extern const struct swarm_protocol checkpoint_protocol;

static inline uint64_t checkpoint_part_cnt(uint64_t bytes)
{
    return bytes / CHECKPOINT_PART + (bytes % CHECKPOINT_PART != 0);
}

static inline size_t checkpoint_part_len(uint64_t bytes, uint64_t index)
{
    return bytes - index * CHECKPOINT_PART < CHECKPOINT_PART ? (size_t)(bytes - index * CHECKPOINT_PART) : CHECKPOINT_PART;
}

/* checkpoint_start replaces the present task; NULL: with none.  It is used until task->done is set. */
void checkpoint_start(struct checkpoint_exchange *x, struct checkpoint_task *task);
/* After swarm_remove. */
void checkpoint_exchange_free(struct checkpoint_exchange *x);

/* ---- checkpoint_serve.c, for the protocol ---- */

void checkpoint_serve(void *self, struct swarm_peer *peer, const struct swarm_message *m);
void checkpoint_hash_some(struct checkpoint_exchange *x);

enum { CHECKPOINT_ITEM_LEN = 64, CHECKPOINT_LIST_LEN = 2 + CHECKPOINT_LIST_MAX * CHECKPOINT_ITEM_LEN + DSDN_BATCH_FIXED_LEN };
enum { CHECKPOINT_PIECE_REQUEST = 12, CHECKPOINT_PART_REQUEST = 44, CHECKPOINT_PACKED_MAX = CHECKPOINT_PART + 4096 };

#endif
