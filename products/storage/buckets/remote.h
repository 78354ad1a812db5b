/* remote.h: what buckets need from the network.  products/storage/remote/bucket_remote.h is the real one, and tests/support/fake_remote.h one
 * in memory.  Answers come from the newest state, and stay the same until the caller returns to its loop.  No function calls back,
 * except to list rows. */
#ifndef DSDN_STORAGE_BUCKETS_REMOTE_H
#define DSDN_STORAGE_BUCKETS_REMOTE_H

#include "products/storage/buckets/names.h"

struct remote_log {
    bool live;         /* the state is the newest one, so a transaction may be signed on it */
    bool fallback;     /* the newest batch is not on the primary DA layer yet */
    uint64_t protocol; /* the version that the network runs */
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
    bool unsent;          /* it has never had a live copy */
    bool in_seal;         /* its container is a seal */
    uint64_t declared_ms;
    uint64_t locked_ms; /* until when its seal is locked; 0: it is not */
};

enum { VOLUME_MIN = 64 << 20 };

/* How a volume is stored: as k data pieces and m parity pieces, or, if both are 0, as copies. */
struct volume_code {
    uint8_t k, m;
    uint8_t copies; /* of each chunk: 1 with pieces */
};

/* One of a volume's chunks, which all have the same size. */
struct volume_chunk {
    uint8_t content[32], leaf_root[32];
};

struct remote_volume {
    uint64_t id;             /* never 0 */
    uint64_t size;           /* with its padding, but without parity */
    struct volume_code code; /* k and m are 0 while none of its chunks is declared */
    uint8_t wanted, live;    /* copies or pieces that it should have, and has */
    bool declared;           /* all its chunks are */
    bool deleted;            /* its row is still there because nodes have not removed it yet */
    uint64_t declared_ms;
    uint64_t locked_ms; /* until when it is locked; 0: it is not */
    struct remote_volume_chunk {
        bool declared, unsent;
        uint8_t live, held; /* as for a pack */
        uint8_t leaf_root[32];
    } chunks[VOLUME_PIECES_MAX];
};

/* A container that has a root and only as many slots as packs.  Its packs are read and deleted like any others. */
struct remote_seal {
    uint64_t first_pack; /* the id of slot 0 */
    uint32_t slots;
    uint8_t root[32];
    uint64_t declared_ms, locked_ms;
};

struct remote_limits {
    uint32_t chunk_max;  /* the largest copy or piece that the nodes have room and time for, in whole leaves */
    uint32_t volume_min; /* VOLUME_MIN on a real network: new packs form a volume, and a volume is coded, from this size on */
};

/* Reads leaves of DSDN_LEAF_BYTES, checked against the log.  The caller owns it, and keeps it until `code` is no longer AGAIN or it
 * has been cancelled. */
struct remote_fetch {
    struct bucket_id bucket;
    uint64_t pack;
    uint32_t first, leaf_cnt;
    uint64_t volume; /* not 0: in place of leaves of a pack, it reads any range of this volume ... */
    uint64_t offset; /* ... from here.  Nodes send whole leaves, so aligned ranges are cheapest */
    uint32_t len;
    uint8_t *bytes; /* room for those leaves */
    int code;       /* AGAIN while it is under way; then 0, NOT_FOUND if the log has no such pack or volume, or IO */
    struct dsdn_error error;
    void *transfer; /* the remote's */
};

/* Gives a pack of ours, which is declared, to a node that is assigned to it, trying others and again as needed.  Nodes make the
 * other copies.  Owned like a fetch. */
struct remote_push {
    struct bucket_id bucket;
    uint64_t pack;
    struct dsdn_view bytes;
    uint64_t volume; /* not 0: in place of a pack, it gives ... */
    uint32_t index;  /* ... this chunk of the volume, of which `bytes` has only the length */
    /* With a volume: points *bytes at a leaf, until the next call.  AGAIN: the remote asks again at its next
     * turn. */
    int (*read)(struct remote_push *push, uint32_t leaf, const uint8_t **bytes);
    const uint8_t *hashes; /* of its leaves */
    const struct midstate_list *midstates; /* may be NULL */
    int code;              /* AGAIN while it is under way; then 0 if a node has confirmed it, or one has it and none waits; or IO */
    struct dsdn_error error;
    void *transfer;
};

/* Finds out whether a stored pack or volume can replace older chunks.  It challenges each holder.  If the sequencer may have chosen
 * the holders, it also gives spare copies to the nodes that were passed over, reading them from the holders.  Owned like a fetch. */
struct remote_check {
    struct bucket_id bucket;
    uint64_t pack;
    uint64_t volume; /* not 0: in place of the pack */
    int code;        /* AGAIN while it is under way; then 0, NOT_FOUND, or IO: it has not passed, but may later */
    struct dsdn_error error;
    void *transfer;
};

enum remote_action {
    REMOTE_DECLARE,        /* a pack, and its container if the log lacks it */
    REMOTE_MOVE,           /* a head */
    REMOTE_DELETE,         /* a pack, and its container with its last pack unless `keep_container` */
    REMOTE_DECLARE_VOLUME, /* whatever the log lacks of it; nothing if the transaction is full */
    REMOTE_DELETE_VOLUME,
    REMOTE_LOCK, /* a volume, or if `volume` is 0 the seal that has `pack`; or extends its lock.  Nothing if
                    it is locked that long */
};

struct remote_change {
    enum remote_action action;
    struct bucket_id bucket;
    uint64_t pack;                      /* DECLARE, DELETE */
    uint32_t size;                      /* DECLARE */
    uint8_t content[32], leaf_root[32]; /* DECLARE */
    uint8_t copies;                     /* DECLARE: of a new container */
    uint8_t enc;                        /* DECLARE, MOVE */
    uint8_t root[32];                   /* MOVE; DECLARE with seal_slots */
    bool keep_container;                /* DELETE */
    uint16_t seal_slots;                /* DECLARE: not 0: a new container is a seal with so many slots, at most 256 / copies */
    uint64_t volume;                    /* DECLARE_VOLUME, DELETE_VOLUME, LOCK */
    struct volume_code code;            /* DECLARE_VOLUME, which also has `enc`, and the `size` of one chunk */
    const struct volume_chunk *chunks;  /* DECLARE_VOLUME: valid until submit returns */
    uint64_t until_ms;                  /* LOCK */
    uint8_t tier;                       /* MOVE: enum storage_tier */
};

enum { REMOTE_CHANGES_MAX = 64 };

struct bucket_settings;
struct tail_network;

struct bucket_remote {
    void *self;
    const struct tail_network *tails; /* for sinks/tails/tail.h; NULL if the remote has no key */
    void (*log)(void *self, struct remote_log *log);
    /* The log's time at the newest settled batch, or an earlier one.  It may read the disk. */
    uint64_t (*settled_ms)(void *self);
    /* False: the log has none, or the owner's rent has run out. */
    bool (*head)(void *self, const struct bucket_id *bucket, struct remote_head *head);
    bool (*pack)(void *self, const struct bucket_id *bucket, uint64_t id, struct remote_pack *pack);
    bool (*volume)(void *self, const struct bucket_id *bucket, uint64_t id, struct remote_volume *volume);
    /* Of the container that has this pack.  False: there is none, it is deleted, or it is not a seal. */
    bool (*seal)(void *self, const struct bucket_id *bucket, uint64_t pack, struct remote_seal *seal);
    /* These scan a table.  `holders` is the number of copies or pieces. */
    void (*limits)(void *self, uint32_t holders, struct remote_limits *limits);
    void (*volumes)(void *self, const struct bucket_id *bucket, void (*each)(void *user, const struct remote_volume *volume), void *user);
    void (*seals)(void *self, const struct bucket_id *bucket, void (*each)(void *user, const struct remote_seal *seal), void *user);
    /* Containers and seals that have no pack.  REMOTE_DELETE of `first_pack` deletes one. */
    void (*empty_containers)(void *self, const struct bucket_id *bucket, void (*each)(void *user, uint64_t first_pack), void *user);
    void (*heads)(void *self, const uint8_t owner[32], void (*each)(void *user, const struct bucket_id *bucket), void *user);
    void (*packs)(void *self, const struct bucket_id *bucket, void (*each)(void *user, const struct remote_pack *pack), void *user);

    void (*fetch)(void *self, struct remote_fetch *fetch);
    void (*cancel_fetch)(void *self, struct remote_fetch *fetch);
    void (*push)(void *self, struct remote_push *push);
    void (*cancel_push)(void *self, struct remote_push *push);
    void (*check)(void *self, struct remote_check *check);
    void (*cancel_check)(void *self, struct remote_check *check);

    /* submit signs one transaction with the nonce that follows the current state's, so it takes effect on exactly that state of our
     * buckets or not at all.  It pays the rent that the changes need in the same transaction.  INCOMPLETE: the balance is too low.
     * USAGE: the network is outdated (roles/protocol.h). */
    int (*submit)(void *self, const struct remote_change *changes, uint32_t cnt, struct dsdn_error *error);
    /* AGAIN, with what it waits for, until the last transaction is in the state or can no longer get there.  Then 0, also if another
     * writer had the nonce, or why it was refused or rejected.  Nothing is submitted meanwhile. */
    int (*submitted)(void *self, struct dsdn_error *error);
    /* INCOMPLETE: the balance and the lease would not pay for so many more bytes in such a bucket. */
    int (*afford)(void *self, uint64_t bytes, const struct bucket_settings *settings, struct dsdn_error *error);
    /* The rent for locking so many bytes, over all copies, that are locked until locked_ms already; 0: they are not. */
    uint64_t (*lock_price)(void *self, uint64_t bytes, uint64_t locked_ms, uint64_t until_ms);
    /* The most for locking a volume that the log has, with the fees. */
    uint64_t (*lock_volume_price)(void *self, const struct bucket_id *bucket, uint64_t volume, uint64_t until_ms);
    /* reserve sets the price of the locks that have been accepted and not yet paid.  Other payments leave it alone. */
    void (*reserve)(void *self, uint64_t units);
    /* INCOMPLETE: the balance would not pay for that and for so much more. */
    int (*afford_lock)(void *self, uint64_t units, struct dsdn_error *error);
    /* Rent for a pack of this size and the fees for writing one, in base units. */
    void (*prices)(void *self, uint32_t size, uint8_t copies, uint64_t *rent_per_day, uint64_t *fees);
    /* For downloading so many bytes. */
    uint64_t (*read_price)(void *self, uint32_t size);
    /* How many operators have a node that takes new chunks. */
    unsigned (*operators)(void *self);
    /* INCOMPLETE: the network cannot give this tier to data on so many nodes. */
    int (*offers_tier)(void *self, uint8_t tier, uint32_t holders, struct dsdn_error *error);
};

#endif
