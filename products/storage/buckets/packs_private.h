/* packs_private.h: what the files behind packs.h share.
 *
 *     packs.c         the table of packs, the names of their files, start and end
 *     packs_spool.c   appends and syncs
 *     packs_ship.c    from sealed to settled
 *     packs_fill.c    which packs go into which volume
 *     packs_volumes.c a volume, from its first pack until it is settled
 *     packs_cache.c   pieces and their files
 *     packs_read.c    reads, fetches, and the memory for them */
#ifndef DSDN_STORAGE_BUCKETS_PACKS_PRIVATE_H
#define DSDN_STORAGE_BUCKETS_PACKS_PRIVATE_H

#include "log/chunk_tree.h"
#include "log/hash_table.h"
#include "products/storage/buckets/packs_volumes.h"
#include "sinks/transfer/midstate_file.h"

#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/queue.h>

enum { PACK_FDS = 32, PACK_PUSHES = 8, PACK_SEEN_LEAVES = 1 << 15 };

/* A pack that something refers to. */
struct pack {
    struct bucket_id bucket;
    uint64_t id;
    uint32_t refs;
    struct pack_place place; /* from which it is fetched, as the last reader gave it */
    bool bulk; /* a download is streaming through it */
    LIST_HEAD(, pack_piece) pieces;
    LIST_HEAD(, pack_demand) demands;
    struct spooled *spooled;
};

enum pack_file {
    PACK_NO_FILE,
    PACK_SPOOLED, /* spool/OWNER-HEAD-ID */
    PACK_SETTLED, /* cache/OWNER-HEAD-ID: it was synced in the spool */
    PACK_FETCHED, /* cache/OWNER-HEAD-ID.OFFSET-CRC: fetched, or from a volume of the spool; checked before its first use */
};

/* Bytes of a pack, from the start of a leaf: in a file, in memory, in both, or on their way.  Pieces may overlap. */
struct pack_piece {
    LIST_ENTRY(pack_piece) of_pack;
    struct pack *pack;
    uint32_t offset, len;

    enum pack_file file;
    TAILQ_ENTRY(pack_piece) on_disk;
    bool evictable; /* it is in packs.disk */
    bool unchecked;
    uint64_t compare_ms; /* PACK_SETTLED: when a read next compares the file with the log */
    uint32_t crc;
    int fd;
    uint64_t fd_used, touch_ms; /* touch_ms: when a read next updates the time of the file */
    struct pack_spill *spill;   /* the job that writes the file */

    TAILQ_ENTRY(pack_piece) in_memory;
    uint8_t *bytes;
    size_t charge; /* against memory_max */
    bool ahead;    /* it was fetched ahead, and has not been read to its end */

    TAILQ_ENTRY(pack_piece) in_transit;
    struct remote_fetch *fetch; /* under way, or failed */
    bool failed;
    uint64_t until_ms; /* the end of `failed` or `ahead` */
};

/* What a bucket has in the spool. */
struct pack_shelf {
    struct bucket_id bucket;
    uint64_t next_id;           /* slot 0: a new container */
    TAILQ_HEAD(, spooled) all;  /* oldest first */
    TAILQ_HEAD(, spooled) open; /* likewise */
    struct packs_status status;
    uint32_t undeclared_cnt;
    uint64_t waiting_bytes, filled_bytes, appended_ms;
    bool has_news, has_needs;
};

enum spooled_route {
    ROUTE_UNDECIDED, /* it is open, or has just been found */
    ROUTE_LOOSE,
    ROUTE_WAITING,
    ROUTE_FILLING, /* in a volume that takes more packs */
    ROUTE_VOLUME,
};

enum spooled_state {
    SPOOLED_OPEN,
    SPOOLED_SEALED,     /* not yet hashed */
    SPOOLED_UNDECLARED, /* the log lacks it */
    SPOOLED_DELETED,    /* it can be declared again once its row has gone */
    SPOOLED_DECLARED,
    SPOOLED_STORED,
    SPOOLED_CLASHED, /* a copy of this directory has declared other bytes in its slot */
};

TAILQ_HEAD(spooled_queue, spooled);

struct spooled_volume {
    TAILQ_ENTRY(spooled_volume) link;
    struct pack_shelf *shelf;
    struct spooled_queue members; /* in the order of their offsets */
    struct volume_writer *writer; /* NULL: the spool has only some of its packs */
    struct volume_code code;
    enum spooled_state state; /* SEALED, DECLARED or STORED */
    uint64_t id, size, full, serial;
    uint64_t stored_at, hashed, sent, progress_ms;
    uint32_t cnt, group;
    bool closed, recorded, mostly_stored;
};

struct spooled {
    struct pack *pack;
    struct pack_shelf *shelf;
    struct pack_piece *piece; /* NULL with read_only */
    TAILQ_ENTRY(spooled) of_all, of_shelf, of_open, of_queue, of_dirty, of_volume;
    struct spooled_queue *queue; /* packs.open, to_hash, to_push, or NULL */
    enum spooled_state state;
    enum spooled_route route;
    struct spooled_volume *volume;
    struct pack_place place; /* in that volume */
    uint32_t size, written_back, group;
    uint32_t crc;      /* of its appends */
    bool needed;       /* it must not wait for a volume to fill */
    bool held;         /* by a lane */
    bool found;        /* at the start */
    bool ragged;       /* a failed append may have left bytes behind `size` */
    bool new_name;     /* its directory entry is not synced */
    bool outgrown;     /* the log has a longer version, from the directory of which this is an earlier copy */
    bool awaited;      /* by a node that is assigned to it */
    uint64_t dirty_in; /* the sync that has to cover it; 0: none */
    uint64_t appended_ms, retry_ms, stored_at;
    uint8_t live, copies, failures;
    uint8_t content[32], leaf_root[32], *hashes;
    struct midstate_list midstates;
    struct pack_job *job;       /* that hashes or pushes it */
    struct dsdn_error *trouble; /* of the last such job */
};

struct packs {
    struct midstate_file *midstates; /* of loose packs; may be NULL */
    struct packs_options options;
    char *dir;
    uint8_t owner[32], hash_key[16];
    bool writes, changed, stepped;
    uint64_t start_ms, now_ms; /* now_ms counts from the first step */
    struct packs_status status;
    struct dsdn_hash_table by_id; /* of struct pack */
    LIST_HEAD(, packs_hold) holds;

    struct dsdn_hash_table shelves; /* of struct pack_shelf, by bucket */
    struct spooled_queue all, dirty, open; /* open: the one with the oldest append first */
    uint32_t all_cnt, open_cnt, held_cnt;
    uint64_t room_ms; /* when a pack last left the spool, or was sealed to make room */
    uint64_t next_sync;
    pthread_mutex_t sync_lock; /* only one fsync reports a lost write, so the others must see `broken` before they answer */
    atomic_bool broken;
    struct dsdn_error failure; /* constant once `broken` is set */

    bool uses_volumes;
    TAILQ_HEAD(, spooled_volume) volumes; /* oldest first */
    uint64_t waiting_bytes, volume_work;

    struct spooled_queue to_hash[2], to_push[2]; /* small packs, large ones */
    struct pack_job *hashing, *pushing[PACK_PUSHES];
    struct remote_log log; /* as of the last survey */
    bool surveyed;
    uint64_t survey_ms; /* when a retry is due; 0: none is */
    uint64_t push_ms;   /* no push starts before it */

    TAILQ_HEAD(, pack_piece) disk, memory; /* least recently used first */
    uint64_t disk_cnt, fd_clock;
    struct pack_piece *fds[PACK_FDS];
    uint32_t spill_cnt;
    uint16_t seen[PACK_SEEN_LEAVES]; /* hashes of the leaves of recent bulk reads */

    TAILQ_HEAD(, pack_piece) transit;
    TAILQ_HEAD(, pack_demand) queued, admitted;
    uint32_t transit_cnt, demand_cnt;
    size_t memory_bytes, ahead_bytes;
    uint64_t expire_ms;
};

static inline int pack_no_memory(struct dsdn_error *error)
{
    dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a pack");
    return DSDN_E_NO_MEMORY;
}

/* ---- packs.c ---- */

/* A file in the spool or the cache. */
struct pack_found {
    struct bucket_id bucket;
    uint64_t id, time_ns;
    enum pack_file file;
    uint32_t offset, crc, size;
};

/* pack_name_parse is the inverse of pack_path.  It does not set time_ns and size. */
bool pack_name_parse(const char *name, bool spool, struct pack_found *found);
uint64_t pack_hash(const struct packs *p, const struct bucket_id *bucket, uint64_t id);
struct pack *pack_find(const struct packs *p, const struct bucket_id *bucket, uint64_t id);
/* pack_ref adds the pack if need be.  NULL: no memory. */
struct pack *pack_ref(struct packs *p, const struct bucket_id *bucket, uint64_t id);
void pack_unref(struct packs *p, struct pack *pack);
/* offset and crc count for PACK_FETCHED only. */
void pack_path(const struct packs *p, const struct pack *pack, enum pack_file file, uint32_t offset, uint32_t crc, char path[PATH_MAX]);
/* pack_run runs a job on a worker, or at once. */
void pack_run(struct packs *p, struct work_item *item);

/* ---- packs_spool.c ---- */

struct spooled *spooled_find(const struct packs *p, const struct bucket_id *bucket, uint64_t id);
struct pack_shelf *spooled_shelf(const struct packs *p, const struct bucket_id *bucket);
/* spooled_found adds a file of an earlier run. */
int spooled_found(struct packs *p, struct pack *pack, uint32_t size, struct dsdn_error *error);
/* spooled_set keeps the sums of packs_status. */
void spooled_set(struct packs *p, struct spooled *s, enum spooled_state state, uint32_t size);
/* queue NULL: it leaves the one that it is in. */
void spooled_enqueue(struct spooled *s, struct spooled_queue *queue);
void spooled_clean(struct packs *p, struct spooled *s);
/* spooled_free leaves its piece. */
void spooled_free(struct packs *p, struct spooled *s);
/* spooled_sync syncs a file, or with NULL the spool's directory, on any thread.  A file that has gone needs no sync. */
int spooled_sync(struct packs *p, const char *path, struct dsdn_error *error);
void spooled_step(struct packs *p);

/* ---- packs_ship.c ---- */

void pack_ship_sealed(struct packs *p, struct spooled *s);
void pack_ship_cancel(struct spooled *s);
/* pack_ship_release treats the oldest stored packs as settled until the spool is below its limit.  False: none is stored. */
bool pack_ship_release(struct packs *p, uint64_t spool_max);
void pack_ship_step(struct packs *p);
void pack_ship_close(struct packs *p);
/* pack_ship_enter gives it the state that the log shows. */
void pack_ship_enter(struct packs *p, struct spooled *s, enum spooled_state state);
/* pack_ship_settle takes it out of the spool. */
void pack_ship_settle(struct packs *p, struct spooled *s);

/* ---- packs_fill.c ---- */

/* spooled_route keeps the sums of waiting bytes. */
void spooled_route(struct packs *p, struct spooled *s, enum spooled_route route);
void spooled_choose_route(struct packs *p, struct spooled *s);
void spooled_need(struct packs *p, struct spooled *s);
/* pack_fill_make_room ends the wait of all packs, unless others are on their way out.  False: none waits. */
bool pack_fill_make_room(struct packs *p);

/* ---- packs_volumes.c ---- */

/* NULL: no memory. */
struct spooled_volume *spooled_volume_new(struct packs *p, struct pack_shelf *shelf, uint64_t id, struct volume_code code);
int spooled_volume_open_writer(struct packs *p, struct spooled_volume *v, uint8_t enc, struct dsdn_error *error);
int spooled_volume_add(struct packs *p, struct spooled_volume *v, struct spooled *s, const struct pack_place *place, struct dsdn_error *error);
void spooled_volume_close(struct packs *p, struct spooled_volume *v);
/* spooled_volume_dissolve frees it, and leaves its packs in the spool. */
void spooled_volume_dissolve(struct packs *p, struct spooled_volume *v);
/* spooled_volume_leave is for any pack that leaves the spool.  It may free the volume. */
void spooled_volume_leave(struct packs *p, struct spooled *s);
/* Returns AGAIN. */
int spooled_volume_waiting(const struct spooled_volume *v, struct dsdn_error *error);
void pack_volumes_follow(struct packs *p);
void pack_volumes_step(struct packs *p);

/* ---- packs_cache.c ---- */

struct pack_piece *pack_piece_new(struct pack *pack, uint32_t offset, uint32_t len);
/* pack_piece_free leaves its file, and pack_piece_remove does not. */
void pack_piece_free(struct packs *p, struct pack_piece *piece);
void pack_piece_remove(struct packs *p, struct pack_piece *piece);
/* pack_piece_unload frees its memory. */
void pack_piece_unload(struct packs *p, struct pack_piece *piece);
/* The descriptor is valid until the next call for another piece.  `flags` are added to open's. */
int pack_piece_open(struct packs *p, struct pack_piece *piece, int flags, char path[PATH_MAX], struct dsdn_error *error);
/* pack_piece_read copies from its memory or its file.  offset counts from the start of the pack. */
int pack_piece_read(struct packs *p, struct pack_piece *piece, uint32_t offset, uint32_t len, uint8_t *out, struct dsdn_error *error);
void pack_cache_add(struct packs *p, struct pack_piece *piece, enum pack_file file);
void pack_cache_trim(struct packs *p, uint64_t max);
/* pack_cache_settle moves the file of a spooled pack to the cache, and pack_cache_spill writes one for fetched leaves.  The leaves of a
 * bulk read are written only when they are fetched again, so that a restore does not evict what is in use. */
void pack_cache_settle(struct packs *p, struct pack_piece *piece, enum pack_file file);
void pack_cache_spill(struct packs *p, struct pack_piece *piece);
/* With read_only, pack_cache_probe looks for a file that the other process has written or extended. */
void pack_cache_probe(struct packs *p, struct pack *pack);

/* ---- packs_read.c ---- */

void pack_read_step(struct packs *p);
void pack_read_close(struct packs *p);

#endif
