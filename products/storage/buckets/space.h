/* space.h: the buckets of one key, as the commands, the S3 gateway and the ingress use them (docs/explanation/buckets.md).
 *
 * A write goes into the spool, where this process sees it at once.  It is then synced, and later published in a commit.  A read looks
 * at the spool and at the head's index, whose blocks come from the disk or from nodes.
 *
 * One thread, and nothing blocks on the network.  A call that returns AGAIN has changed nothing, and is repeated after space_step has
 * returned true; its error says what it waits for.
 *
 *     while ((rc = bucket_get(b, key, &entry, &error)) == DSDN_E_AGAIN) { turn the loop; space_step(space, ...); } */
#ifndef DSDN_STORAGE_BUCKETS_SPACE_H
#define DSDN_STORAGE_BUCKETS_SPACE_H

#include "products/storage/buckets/commit.h"
#include "products/storage/buckets/packs.h"

#define BUCKET_CONFLICTS ".dsdn/conflicts/" /* then the write's origin and serial, a slash, and its key */

/* How long a new bucket keeps its history.  space_create replaces the first with the default of the network. */
#define BUCKET_KEEP_DEFAULT        UINT64_MAX
#define BUCKET_KEEP_DEVELOPMENT_MS UINT64_C(86400000)
#define BUCKET_KEEP_PUBLIC_MS      (30 * BUCKET_KEEP_DEVELOPMENT_MS)

struct mirror_options;

struct space_options {
    const struct dsdn_io *io;
    const struct bucket_remote *remote;
    struct workers *jobs;               /* NULL: slow work is done in space_step.  They have ended before space_close */
    const uint8_t *genesis;             /* 32 bytes */
    const struct dsdn_sign_key *key;    /* of the space; NULL: it only reads the buckets of others */
    const struct dsdn_sign_key *reader; /* opens buckets that others have shared; NULL: only public ones */
    const char *dir;                    /* for the journal, the spool and the cache; NULL: it only reads, and uses no disk */
    const struct mirror_options *mirror; /* of release 0.5.0 or earlier, to recover (mirror.h); NULL: none */
    bool read_only;                     /* it shows what `dir` holds now, takes no lock, and writes nothing */
    bool nodes_only;                    /* with read_only: no pack is read from `dir` */
    bool with_deleted;                  /* our deleted buckets are found and listed while they have a history */
    bool public_network;                /* it is not a development network */
    struct bucket_writer writer;        /* who we are: a bucket that names another writer is not written to */
    bool claims;                        /* a bucket that is written to and names no writer gets our name */
    bool exclusive;                     /* our writes lose if the bucket has another writer by the time of their commit */
    bool is_guest;                      /* it writes entries whoever the writer is, and leaves seals and upkeep to that one */
    bool accepts_loss;                  /* a takeover goes on even if too few nodes have the previous writer's tail (tails.h) */
    bool flushes;                       /* the caller asks for BUCKET_LOG when it is done, so commits wait for full volumes */
    uint64_t spool_max;                 /* bytes; 0: 12 GiB, or less on a small disk */
    uint64_t cache_max;                 /* bytes on disk; 0: 1 GiB */
    size_t memory_max;                  /* bytes for cached leaves and blocks; 0: 64 MiB */
    uint32_t entry_max;                 /* a longer block of an index is not read, and its key fails with TOO_LARGE; 0: no limit */
    uint64_t commit_every_ms;           /* the usual time between two commits of a bucket that nobody waits for; 0: a minute */
    uint64_t upkeep_every_ms;           /* it compacts each bucket that it may write so often (upkeep.h); 0: only when asked */
    uint64_t lock_max_ms;               /* the longest lock in COMPLIANCE mode; 0: a year */
    bool seals;                         /* it makes seals when they are due, and not only when asked (seal.h) */
};

struct space;
struct bucket;

/* What the options point to outlives the space.  LOCKED: another process writes to `dir`. */
int space_open(const struct space_options *options, struct space **space, struct dsdn_error *error);
/* Cursors, uploads and downloads are freed first.  What is not published stays in the spool for the next run. */
void space_close(struct space *space);

/* space_step syncs, publishes and follows the heads.  Call it after a write, whenever the loop wakes, and every 100 ms.  now_ms never
 * steps back; time_ms is the time of day.  It returns true if an AGAIN may be over, or if it should be called again at once. */
bool space_step(struct space *space, uint64_t now_ms, uint64_t time_ms);

/* ---- buckets ---- */

/* Each of these gives a handle, which stays valid until bucket_release. */
void bucket_release(struct bucket *bucket);

/* space_find: one of our own.  NOT_FOUND. */
int space_find(struct space *space, const char *name, struct bucket **bucket, struct dsdn_error *error);
/* space_visit: anyone's bucket, to read.  With root NULL it follows the head; otherwise it stays at that commit.  NOT_FOUND: there is
 * none, or it is not shared with us.  INCOMPLETE: the commit is no longer kept. */
int space_visit(struct space *space, const struct bucket_id *id, const uint8_t *root, struct bucket **bucket, struct dsdn_error *error);
/* space_list calls `each`, which must not change anything, for our buckets in the order of their names.  After AGAIN it has not been
 * called.  INCOMPLETE: it has been called for all but some whose commit cannot be read. */
int space_list(struct space *space, void (*each)(void *self, struct bucket *bucket), void *self, struct dsdn_error *error);
/* space_create reads name, enc, copies, keep_ms and features.
 * EXISTS; USAGE; and the errors of bucket_write.  bucket may be NULL.
 * While a deleted bucket of this name has a history, the new one continues it, and gets at least its keep_ms. */
int space_create(struct space *space, const struct bucket_settings *settings, struct bucket **bucket, uint64_t *serial,
                 struct dsdn_error *error);

/* These fail as space_create and bucket_configure would because of the features, so that nothing is paid in vain. */
int space_check_features(const struct space *space, const struct bucket_settings *settings, struct dsdn_error *error);
int bucket_check_features(const struct bucket *bucket, unsigned which, const struct bucket_features *features, struct dsdn_error *error);

/* space_give_up gives a bucket whose commit cannot be read as an empty one, so that it can be deleted. */
int space_give_up(struct space *space, const char *name, struct bucket **bucket, struct dsdn_error *error);

const struct bucket_id *bucket_id(const struct bucket *bucket);
/* With the changes that are in the spool.  Valid until the next step or write. */
const struct bucket_settings *bucket_settings(const struct bucket *bucket);

enum bucket_setting {
    BUCKET_SET_DELETED = 1, /* removes all entries and snapshots too; the history stays */
    BUCKET_SET_ENC = 2,     /* another cipher for new data */
    BUCKET_SET_COPIES = 4,
    BUCKET_SET_KEEP = 8,
    BUCKET_SET_WRITER = 16,     /* alone, it is allowed to anyone: a takeover, which first recovers the tail.  IO: it cannot */
    BUCKET_ADD_READERS = 32,    /* those of settings->readers */
    BUCKET_REMOVE_READERS = 64, /* likewise */
    BUCKET_SET_ERASURE = 1024,  /* this and the following read settings->features */
    BUCKET_SET_VOLUME_SIZE = 2048,
    BUCKET_SET_VERSIONING = 4096, /* on or suspended */
    BUCKET_SET_LOCK = 8192,       /* it turns versioning on */
    BUCKET_SET_TIER = 16384,
    BUCKET_SET_FEATURES = BUCKET_SET_ERASURE | BUCKET_SET_VOLUME_SIZE | BUCKET_SET_VERSIONING | BUCKET_SET_LOCK | BUCKET_SET_TIER,
};
/* bucket_configure changes the named settings, in a transaction like bucket_write's.  USAGE: the bucket or the network does not allow them. */
int bucket_configure(struct bucket *bucket, unsigned which, const struct bucket_settings *settings, uint64_t *serial, struct dsdn_error *error);

/* ---- reading ---- */

/* *entry is for free().  NOT_FOUND only for the key, or if the bucket has been deleted. */
int bucket_get(struct bucket *bucket, struct dsdn_view key, struct bucket_entry **entry, struct dsdn_error *error);

/* Lists entries in the order of their keys, internal ones included.  It may be kept across steps and writes, and then goes on behind
 * the last key in the bucket as it is.  NULL: no memory. */
struct bucket_cursor;
struct bucket_cursor *bucket_cursor_new(struct bucket *bucket);
void bucket_cursor_free(struct bucket_cursor *cursor);
/* The next entry is the first whose key is not less than this one. */
void bucket_cursor_seek(struct bucket_cursor *cursor, struct dsdn_view key);
/* *entry is for free().  NOT_FOUND: the end. */
int bucket_cursor_next(struct bucket_cursor *cursor, struct bucket_entry **entry, struct dsdn_error *error);

/* ---- writing ---- */

struct bucket_change {
    const struct bucket_entry *entry; /* copied; BUCKET_DELETED deletes its key.  Its extents are of this bucket.  time_ms 0: now */
    /* A conditional change holds only while the key has the version `expected`, of which origin and serial count; zeros: no entry.
     * The caller has just seen that with bucket_get. */
    bool conditional;
    struct bucket_version expected;
};

enum bucket_flag {
    BUCKET_NO_RESCUE = 1,    /* if it loses against another writer, its entries are not kept under BUCKET_CONFLICTS */
    BUCKET_KEEP_VERSION = 2, /* entries keep the version that they have: only the place of their bytes changes, once it is in the log */
    BUCKET_MERGE_ALL = 4,    /* its commit writes the whole index again, as one run.  It may have no changes */
    BUCKET_FORGET = 8,       /* with BUCKET_MERGE_ALL or a deletion: no earlier commit is kept, except by snapshots */
    BUCKET_SNAPSHOT = 16,    /* its entries are made to name the commit before theirs (history.h) */
    BUCKET_PART = 32,        /* it belongs to an upload that a later write completes, so the tail does not get it */
};

/* bucket_write makes all changes, to different keys, as one transaction.  *serial (which may be NULL) is for space_reached.
 * AGAIN: the spool is full.  LOCKED: the bucket has another writer, or is only open for reading.  INCOMPLETE: the rent cannot be paid;
 * deletions are still accepted.  NOT_FOUND: the bucket has been deleted, or replaced by a public one.  IO, NO_SPACE: the spool's disk has failed.
 * USAGE: the network is outdated (roles/protocol.h).
 *
 * If another process changes a key before ours is published, theirs stays.  Our change then loses, or the whole transaction if the change
 * is conditional. */
int bucket_write(struct bucket *bucket, const struct bucket_change *changes, uint32_t cnt, unsigned flags, uint64_t *serial,
                 struct dsdn_error *error);
/* bucket_writable fails as a write of so many bytes would now. */
int bucket_writable(struct bucket *bucket, uint64_t bytes, struct dsdn_error *error);

enum bucket_level {
    BUCKET_SPOOL, /* synced to the local disk */
    BUCKET_NODES, /* and on two nodes that the log names.  Only bucket_confirm (tails.h) tells it from BUCKET_LOG */
    BUCKET_LOG,   /* under a head in the log, with all copies stored.  Asking for it makes the commit due at once */
    BUCKET_SEALED, /* likewise, and the log holds all their locks in COMPLIANCE mode.  Asking for it makes the seal due */
};
/* space_reached: 0 once this transaction and all before it are that durable; serial 0 is, from the start.  With a bucket, only its own
 * transactions count.  AGAIN, with what it waits for.  EXISTS: a condition of this one has failed in the log.  INCOMPLETE: the balance
 * is too low, and the transaction stays in the spool.  USAGE: it stays there until the network has upgraded.  IO, NO_SPACE. */
int space_reached(struct space *space, struct bucket *bucket, uint64_t serial, enum bucket_level level, struct dsdn_error *error);
/* The serial of the latest transaction. */
uint64_t space_serial(const struct space *space);

/* ---- status ---- */

struct space_status {
    struct packs_status packs;
    uint64_t unpublished_cnt;    /* changes that only the spool has */
    uint64_t unpublished_age_ms; /* of the oldest */
    uint64_t commits, conflicts; /* since the start */
    uint64_t dropped;            /* of those conflicts: objects whose packs were gone, so that nothing of them is kept */
    uint64_t shown_cnt;          /* unpublished changes of the buckets that have been looked at */
    bool shown_headless;         /* the log does not have one of those buckets at all */
    uint64_t upkeep_work;        /* rises while upkeep or a survey makes progress */
    struct dsdn_error upkeep;    /* why the last round of upkeep failed; code 0: it did not */
    struct dsdn_error trouble;   /* what keeps it from syncing or publishing, or has delayed it for long; code 0: nothing */
    /* Of a bucket: its head, or zeros before the first commit. */
    uint64_t generation, moved_ms;
    uint8_t root[32];
};
/* bucket NULL: of all. */
void space_status(const struct space *space, const struct bucket *bucket, struct space_status *status);

/* The work that reading indexes has cost since the start: bytes of blocks that were not in the cache. */
uint64_t space_index_bytes(const struct space *space);

struct packs *bucket_packs(const struct bucket *bucket);
/* As packs_read and packs_prefetch, wherever the pack is now. */
int bucket_read(struct bucket *bucket, struct bucket_span span, uint32_t ahead, uint8_t *out, struct dsdn_error *error);
void bucket_prefetch(struct bucket *bucket, struct bucket_span span);

#endif
