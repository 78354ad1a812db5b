/* remote.h: what buckets need from the network.  services/host/bucket_remote.h is the real one, and tests/support/fake_remote.h one
 * in memory.  Answers come from the newest state, and stay the same until the caller returns to its loop.  No function calls back. */
#ifndef DSDN_SINKS_BUCKETS_REMOTE_H
#define DSDN_SINKS_BUCKETS_REMOTE_H

#include "sinks/buckets/names.h"

struct remote_log {
    bool live;         /* the state is the newest one, so a transaction may be signed on it */
    bool fallback;     /* the newest batch is not on the primary DA layer yet */
    bool has_locks;    /* the network runs protocol 6.0.0 or later, so new buckets have format 2 */
    uint64_t stamp;    /* changes whenever any answer may have changed */
    uint64_t sequence; /* of the newest batch */
    uint64_t settled;  /* of the newest batch that cannot be rolled back */
    uint64_t time_ms;  /* of the newest batch */
    uint64_t nonce;    /* the highest that the log has of our key: it changes when any head of ours does */
};

/* A rollback is likeliest during an outage, so the spool then keeps everything that is not settled. */
static inline bool remote_has_outage(const struct remote_log *log)
{
    return !log->live || log->fallback;
}

struct remote_head {
    uint8_t root[32];
    uint64_t moved_ms; /* the log's time when it got this root */
};

struct remote_pack {
    uint64_t id;
    uint32_t size;
    uint8_t leaf_root[32];
    uint8_t copies, live; /* that it should have, and has */
    uint8_t held;         /* nodes that have it in any state */
    bool deleted;         /* its row is still there because nodes have not removed it yet */
    uint64_t declared_ms;
};

/* Reads leaves of DSDN_LEAF_BYTES, checked against the log.  The caller owns it, and keeps it until `code` is no longer AGAIN or it
 * has been cancelled. */
struct remote_fetch {
    struct bucket_id bucket;
    uint64_t pack;
    uint32_t first, leaf_cnt;
    uint8_t *bytes; /* room for those leaves */
    int code;       /* AGAIN while it is under way; then 0, NOT_FOUND if the log has no such pack, or IO */
    struct dsdn_error error;
    void *transfer; /* the remote's */
};

/* Gives a pack of ours, which is declared, to a node that is assigned to it, trying others and again as needed.  Nodes make the
 * other copies.  Owned like a fetch. */
struct remote_push {
    struct bucket_id bucket;
    uint64_t pack;
    struct dsdn_view bytes;
    const uint8_t *hashes; /* of its leaves */
    int code;              /* AGAIN while it is under way; then 0 if a node has confirmed it, or one has it and none waits; or IO */
    struct dsdn_error error;
    void *transfer;
};

enum remote_action {
    REMOTE_DECLARE, /* a pack, and its container if the log lacks it */
    REMOTE_MOVE,    /* a head */
    REMOTE_DELETE,  /* a pack, and its container with its last pack unless `keep_container` */
};

struct remote_change {
    enum remote_action action;
    struct bucket_id bucket;
    uint64_t pack;                      /* DECLARE, DELETE */
    uint32_t size;                      /* DECLARE */
    uint8_t content[32], leaf_root[32]; /* DECLARE */
    uint8_t copies;                     /* DECLARE: of a new container */
    uint8_t enc;                        /* DECLARE, MOVE */
    uint8_t root[32];                   /* MOVE */
    bool keep_container;                /* DELETE */
};

enum { REMOTE_CHANGES_MAX = 64 };

struct bucket_remote {
    void *self;
    void (*log)(void *self, struct remote_log *log);
    /* The log's time at the newest settled batch, or an earlier one.  It may read the disk. */
    uint64_t (*settled_ms)(void *self);
    /* False: the log has none, or the owner's rent has run out. */
    bool (*head)(void *self, const struct bucket_id *bucket, struct remote_head *head);
    bool (*pack)(void *self, const struct bucket_id *bucket, uint64_t id, struct remote_pack *pack);
    /* These two scan a table. */
    void (*heads)(void *self, const uint8_t owner[32], void (*each)(void *user, const struct bucket_id *bucket), void *user);
    void (*packs)(void *self, const struct bucket_id *bucket, void (*each)(void *user, const struct remote_pack *pack), void *user);

    void (*fetch)(void *self, struct remote_fetch *fetch);
    void (*cancel_fetch)(void *self, struct remote_fetch *fetch);
    void (*push)(void *self, struct remote_push *push);
    void (*cancel_push)(void *self, struct remote_push *push);

    /* submit signs one transaction with the nonce that follows the current state's, so it takes effect on exactly that state of our
     * buckets or not at all.  It pays the rent that the changes need in the same transaction.  INCOMPLETE: the balance is too low. */
    int (*submit)(void *self, const struct remote_change *changes, uint32_t cnt, struct dsdn_error *error);
    /* AGAIN, with what it waits for, until the last transaction is in the state or can no longer get there.  Then 0, also if another
     * writer had the nonce, or why it was refused or rejected.  Nothing is submitted meanwhile. */
    int (*submitted)(void *self, struct dsdn_error *error);
    /* INCOMPLETE: the balance and the lease would not pay for so many more bytes, with their copies. */
    int (*afford)(void *self, uint64_t bytes, uint8_t copies, struct dsdn_error *error);
    /* Rent for a pack of this size and the fees for writing one, in base units. */
    void (*prices)(void *self, uint32_t size, uint8_t copies, uint64_t *rent_per_day, uint64_t *fees);
    /* How many operators have a node that takes new chunks. */
    unsigned (*operators)(void *self);
};

#endif
