/* packs.h: the packs of buckets, on the local disk and on nodes.
 *
 *     open      DIR/spool/   bytes are appended
 *     sealed    DIR/spool/   it is synced and hashed by a job, declared by the publisher, and given to a node
 *     stored    DIR/spool/   the log shows all its copies; a rollback makes it sealed again
 *     settled   DIR/cache/   no rollback can undo that: it may be evicted, like the leaves that were fetched
 *
 * Every step follows from the state of the log, so no progress is recorded.  Packs that are found at the start are sealed as they are.
 * Each run of a program takes new containers with random numbers, so that writers and copies of a directory never share a slot.
 *
 * One thread, except for packs_sync_run.  AGAIN: call again after packs_step has returned true. */
#ifndef DSDN_STORAGE_BUCKETS_PACKS_H
#define DSDN_STORAGE_BUCKETS_PACKS_H

#include "log/io.h"
#include "net/workers.h"
#include "products/storage/buckets/entry.h"
#include "products/storage/buckets/remote.h"

#include <sys/queue.h>

struct packs_options {
    const struct dsdn_io *io;
    const char *dir;      /* copied; NULL: no disk, only reads, and a cache in memory */
    bool read_only;       /* another process may be writing to dir: its packs are read, and nothing there is changed */
    const uint8_t *owner; /* 32 bytes, copied: of the packs that are written; NULL without dir */
    const struct bucket_remote *remote;
    struct workers *jobs; /* NULL: slow work is done in packs_step.  They have ended before packs_close */
    uint64_t cache_max;   /* bytes in DIR/cache */
    size_t memory_max;    /* bytes of fetched leaves in memory */
};

struct packs;
int packs_open(const struct packs_options *options, struct packs **packs, struct dsdn_error *error);
void packs_close(struct packs *packs);
/* packs_step returns true if something has happened that a caller may be waiting for. */
bool packs_step(struct packs *packs, uint64_t now_ms);

/* Where a pack lies in a volume. */
struct pack_place {
    uint64_t volume; /* 0: it is loose */
    uint64_t offset;
    uint32_t len;
    uint32_t group; /* as in packs_lane */
};

/* ---- reading loose packs; bucket_read also finds those in volumes ---- */

/* packs_read copies a span from the disk or from memory, or fetches what is missing and returns AGAIN.  It also starts to fetch up to
 * `ahead` bytes behind the span.  What was fetched stays until it has been read at least once or for some seconds, so that every reader
 * makes progress.  A failed fetch is reported to all who ask within a second, and then tried again.  IO; TRUNCATED: the span is outside
 * the pack; INCOMPLETE: neither the disk nor the log has the pack. */
int packs_read(struct packs *packs, const struct bucket_id *bucket, struct bucket_span span, uint32_t ahead, uint8_t *out,
               struct dsdn_error *error);
/* packs_prefetch starts to fetch a span if there is room. */
void packs_prefetch(struct packs *packs, const struct bucket_id *bucket, struct bucket_span span);
/* False: neither the disk nor the log has the pack. */
bool packs_size(struct packs *packs, const struct bucket_id *bucket, uint64_t id, uint32_t *size);

/* ---- writing ---- */

/* Keeps the appends of one long stream together: it has an open pack to itself, which others continue once it is released.  Starts
 * zeroed, holds no memory, and may be sealed between two appends.  A NULL lane is the pack that a bucket's small writes share. */
struct packs_lane {
    uint64_t pack;
    bool fresh; /* it continues no pack that others have begun */
    bool shared; /* it holds no pack: its appends go to the one that the small writes of its group share */
    /* 0, or the day since 1970 on which a lock ends.  Such a group has packs and volumes of its own, and its packs are never loose. */
    uint32_t group;
};
enum { PACKS_GROUP_MAX = (1 << 17) - 1 };
void packs_release(struct packs *packs, const struct bucket_id *bucket, struct packs_lane *lane);

enum packs_how {
    PACKS_SPLIT, /* fill the pack: span->len may be less than bytes.len */
    PACKS_WHOLE, /* all bytes in one pack */
    PACKS_LAST,  /* likewise, and they end it */
};
/* packs_append writes to the disk without a sync.  The caller enforces the limit of the spool.  NO_SPACE, IO. */
int packs_append(struct packs *packs, const struct bucket_id *bucket, struct packs_lane *lane, struct dsdn_view bytes, enum packs_how how,
                 struct bucket_span *span, struct dsdn_error *error);
/* packs_seal ends a pack if it is still open. */
void packs_seal(struct packs *packs, const struct bucket_id *bucket, uint64_t id);
/* packs_make_room is for a caller that waits because the spool is full.  It moves stored packs to the cache before they are settled,
 * except during an outage.  If it moves none it seals the largest open pack, unless others are on their way out: sealing early makes small
 * packs, which cost fees. */
void packs_make_room(struct packs *packs, uint64_t spool_max);
/* packs_shrink_cache is for a caller that has found the disk full. */
void packs_shrink_cache(struct packs *packs);
/* packs_new_container makes the bucket's next packs begin a container, because its number of copies has changed. */
void packs_new_container(struct packs *packs, const struct bucket_id *bucket);
/* True if packs may still be added to the container of this one. */
bool packs_container_in_use(const struct packs *packs, const struct bucket_id *bucket, uint64_t id);

/* Makes everything durable that was appended before packs_sync_begin.  One at a time.  packs_sync_run may be called on any thread.
 * After it has failed, so does every append and sync: what the disk holds is not known.  The exception is a file that could
 * not be opened: the next sync covers it. */
struct packs_sync;
int packs_sync_begin(struct packs *packs, struct packs_sync **sync, struct dsdn_error *error);
int packs_sync_run(struct packs_sync *sync, struct dsdn_error *error);
void packs_sync_end(struct packs *packs, struct packs_sync *sync);

/* ---- publishing ---- */

/* packs_undeclared lists a bucket's hashed packs that the log lacks, oldest first, and returns how many.  It leaves `copies` and `enc` 0. */
uint32_t packs_undeclared(struct packs *packs, const struct bucket_id *bucket, struct remote_change *changes, uint32_t cap);
/* packs_stored: 0 if a head may name the pack: it is stored, or it is not in the spool and the log has it.  AGAIN, with what it waits
 * for.  INCOMPLETE: it is gone. */
int packs_stored(struct packs *packs, const struct bucket_id *bucket, uint64_t id, struct dsdn_error *error);
/* True if the spool has the pack, and the log shows all its copies.  Unlike packs_stored, it hurries nothing. */
bool packs_is_stored(const struct packs *packs, const struct bucket_id *bucket, uint64_t id);
/* True if the spool has the pack, and the log shows more than half of its copies but not all. */
bool packs_mostly_stored(const struct packs *packs, const struct bucket_id *bucket, uint64_t id);
/* packs_discard removes a pack from the disk, whatever its state. */
void packs_discard(struct packs *packs, const struct bucket_id *bucket, uint64_t id);
/* packs_each_spooled lists the packs in DIR/spool.  `each` may call packs_discard for the pack that it is given. */
void packs_each_spooled(struct packs *packs, void (*each)(void *self, const struct bucket_id *bucket, uint64_t id, bool open), void *self);

/* ---- upkeep ---- */

/* Tells upkeep that a transfer uses the packs of these extents.  Its owner keeps it in place, and the extents valid, until packs_unhold. */
struct packs_hold {
    const struct bucket_id *bucket;
    const struct bucket_extent *extents;
    uint32_t extent_cnt;
    LIST_ENTRY(packs_hold) link;
};
void packs_hold(struct packs *packs, struct packs_hold *hold);
void packs_unhold(struct packs_hold *hold);
void packs_each_held(const struct packs *packs, const struct bucket_id *bucket, void (*each)(void *self, uint64_t id), void *self);

enum packs_place {
    PACKS_ELSEWHERE,
    PACKS_IN_SPOOL,
    PACKS_FROM_SPOOL, /* it was written here, and is in the cache */
};
enum packs_place packs_place(const struct packs *packs, const struct bucket_id *bucket, uint64_t id);
/* packs_discard_deleted removes from the cache and from memory what the log no longer has of a bucket.  A pack in a volume stays only if
 * its place is known from a read or a write. */
void packs_discard_deleted(struct packs *packs, const struct bucket_id *bucket);

struct packs_status {
    uint64_t spool_bytes;    /* in DIR/spool */
    uint64_t unstored_bytes; /* of those: in packs that are open or sealed */
    uint64_t undeclared_bytes;
    uint64_t cache_bytes;
    uint64_t fetched_bytes, stored_bytes; /* since the start */
};
/* packs_charge counts other files as part of the spool, or with a negative number no longer. */
void packs_charge(struct packs *packs, int64_t bytes);
/* bucket NULL: of all.  cache_bytes and fetched_bytes are always of all.  It takes constant time. */
void packs_status(const struct packs *packs, const struct bucket_id *bucket, struct packs_status *status);

#endif
