/* chunks.h: the chunk store of a storage node: files named by the hash of their content, one file a chunk
 * (docs/formats/chunk-store.md).
 *
 *     reserve -> leaves -> put put put ... -> commit -> read, scrub ... -> drop
 *     |---------------- staged ----------------|-------- stored --------|
 *
 * What is promised.  When dsdn_chunks_commit says 0, the chunk is on disk under its name and both its SHA-256
 * and its leaf root are those of the log: it is there after any kill or power loss.  Before that nothing is
 * taken for whole.  Bytes are checked whenever they are read; a chunk that turns out damaged or gone leaves
 * the store, and `lost` is told.  Stored bytes are never rewritten or moved to make room.
 *
 * Large chunks (log/chunk_sections.h).  A damaged leaf is a hole: the chunk stays stored, `damaged` is told,
 * and put and commit repair it in place.  A call that would have to read more than a section does a part of
 * the work, and returns AGAIN.
 *
 * The store knows no duties, no clock and no threads.  Callers say which chunks the log wants, what time it
 * is (milliseconds of the log's time; it may stand still, and a step back does no harm) and call from worker
 * threads: every function here may wait for the disk.
 *
 * Threads.  All functions but create, open and close may be called from any number of threads at once. Reads,
 * puts and the hashing and syncing of commits run in parallel, also for leaves of one chunk; what changes
 * names (the end of a commit, drop, expire) takes turns.  One process has a store open at a time.
 *
 * A chunk is named by the 32 bytes of its SHA-256.  It is cut into leaves of DSDN_LEAF_BYTES, the last one
 * shorter (log/chunk_tree.h).  Sizes are bytes.  `error` may be NULL.  Any function may fail with IO,
 * NO_SPACE or NO_MEMORY; after each the same call can be repeated. */
#ifndef DSDN_SINKS_CHUNKS_H
#define DSDN_SINKS_CHUNKS_H

#include "log/chunk_sections.h"
#include "log/error.h"
#include "log/io.h"

#define DSDN_CHUNKS_RESERVE_BYTES ((uint64_t)64 << 20) /* given up so that a full disk can be emptied */
#define DSDN_CHUNKS_STAGED_MS                                                                                \
    ((uint64_t)24 * 3600 * 1000) /* life of a staged chunk after its last reserve                            \
                                  */
#define DSDN_CHUNKS_TRASH_MS  ((uint64_t)7 * 24 * 3600 * 1000)  /* rest of what no user deleted */
#define DSDN_CHUNKS_SCRUB_MS  ((uint64_t)30 * 24 * 3600 * 1000) /* all chunks are read once in this time */
#define DSDN_CHUNKS_ORPHAN_MS ((uint64_t)24 * 3600 * 1000)      /* a chunk is no orphan before this age */

struct dsdn_chunks;

/* ---- the store ---- */

/* What an operating system says of the file system that a directory is on. */
struct dsdn_chunks_space {
    uint64_t total_bytes, free_bytes;   /* free: for this user */
    uint64_t total_inodes, free_inodes; /* total 0: the file system does not count them */
};

/* The two things that files need beyond log/io.h; tests put a full disk here. */
struct dsdn_chunks_disk {
    int (*allocate)(void *self, int fd, uint64_t len); /* room for len bytes, size unchanged; errno */
    int (*space)(void *self, const char *dir, struct dsdn_chunks_space *space);
    void *self;
};

struct dsdn_chunks_options {
    const uint8_t *node;                 /* 32 bytes: the node id that the store must belong to */
    const uint8_t *genesis;              /* 32 bytes: the network */
    const struct dsdn_io *io;            /* NULL: the operating system; outlives the store */
    const struct dsdn_chunks_disk *disk; /* NULL: the operating system; outlives the store */
    uint64_t
        quota_bytes; /* most that stored, staged, trash, bad and reserve may take; 0: only the disk's limit */
    uint64_t floor_bytes; /* free space that stays free; 0: the larger of 2 % and 1 GiB.  2 % of inodes too */
    uint64_t reserve_bytes; /* size of the reserve file; 0: DSDN_CHUNKS_RESERVE_BYTES */
    bool keeps_trash;       /* trash outlasts its time while there is room, until dsdn_chunks_empty_trash removes it */
    bool overdraws;         /* see dsdn_chunks_claim */

    /* Called when a stored chunk was found damaged (its file is in bad/ by then) or gone: the node reports
     * itself missing and fetches it anew.  `why` names file and reason and lives until it returns.  Runs in
     * the thread that found it, with no lock held; it may call the store.  A process that dies before it
     * acted on it finds the same by comparing duties with dsdn_chunks_have.  May be NULL. */
    void (*lost)(void *self, const uint8_t chunk[32], const char *why);
    /* The same for the first hole in a large chunk. */
    void (*damaged)(void *self, const uint8_t chunk[32], const char *why);
    void *self;
};

/* What opening found, for the user's eyes. */
struct dsdn_chunks_report {
    uint8_t store[32];      /* random id of this store: another one means another disk */
    uint64_t staged_cnt;    /* chunks whose transfer goes on */
    uint64_t removed_cnt;   /* files in staging/ that nothing can go on with, removed */
    bool unclean;           /* the process before did not close it; scrub steps look for what it left */
    bool index_rebuilt;     /* the index was missing or damaged: made again from names and sizes */
    char index_reason[256]; /* why it was rebuilt */
};

/* dsdn_chunks_create makes an empty store in dir (made when it is not there; its parent must be), durably.
 * Only options->node, genesis, io are used.  EXISTS when there is a store.  Call it when a user asks for a
 * new store, never because open did not find one: the disk may be missing. */
int dsdn_chunks_create(const char *dir, const struct dsdn_chunks_options *options, struct dsdn_error *error);

/* dsdn_chunks_open opens the store in dir.  report may be NULL.  NOT_FOUND when dir holds no store (the
 * message names the mount point it is on: is the disk mounted?), USAGE when the store is another node's,
 * WRONG_GENESIS when it is another network's, LOCKED when another process has it, CHECKSUM or FORMAT for a
 * damaged identity. Works on a full disk.  A missing or damaged index is never a reason to fail. */
int dsdn_chunks_open(const char *dir, const struct dsdn_chunks_options *options, struct dsdn_chunks **store,
                     struct dsdn_chunks_report *report, struct dsdn_error *error);

/* dsdn_chunks_close releases everything; NULL is fine.  Staged chunks of more than one leaf go on at the next
 * open. */
void dsdn_chunks_close(struct dsdn_chunks *store);

/* ---- a chunk comes in ---- */

enum dsdn_chunk_place { DSDN_CHUNK_ABSENT, DSDN_CHUNK_STAGED, DSDN_CHUNK_STORED };

/* What the store has of a chunk. */
struct dsdn_chunk_have {
    enum dsdn_chunk_place place;
    uint32_t size;                      /* bytes; 0 when absent */
    uint32_t leaf_cnt;                  /* of the whole chunk */
    uint32_t there_cnt;                 /* leaves that are there; leaf_cnt when stored, but for holes */
    bool leaves_known;                  /* the leaf hashes of section 0 are there */
    uint8_t there[DSDN_LARGE_LEAVES_MAX / 8]; /* for dsdn_leaf_bit */
    uint64_t since_ms;                  /* when it was stored or last reserved */
};

/* dsdn_chunks_reserve makes room for a chunk of size bytes (1 to DSDN_CHUNK_LARGE_MAX) whose leaf root the
 * log declares.  *place: STAGED, send leaves now, also when it was staged before (have says which are
 * missing; its life starts anew); STORED, nothing to do, also when it was taken back from the trash. NO_SPACE
 * when it does not fit the quota or the floor of free bytes or inodes: the message names the limit.  USAGE
 * when it is staged or stored with another size or root.  AGAIN: it was stored a moment ago, and is not any
 * more. */
int dsdn_chunks_reserve(struct dsdn_chunks *store, const uint8_t chunk[32], uint32_t size,
                        const uint8_t leaf_root[32], uint64_t time_ms, enum dsdn_chunk_place *place,
                        struct dsdn_error *error);

/* dsdn_chunks_expect does the same for a chunk that may never come: room is taken as its leaves do, and a put
 * can say NO_SPACE.  A reserve that follows takes the rest. */
int dsdn_chunks_expect(struct dsdn_chunks *store, const uint8_t chunk[32], uint32_t size,
                       const uint8_t leaf_root[32], uint64_t time_ms, enum dsdn_chunk_place *place,
                       struct dsdn_error *error);

/* dsdn_chunks_claim is dsdn_chunks_reserve for a chunk that the log has assigned, which cannot be revoked.  With
 * options.overdraws it may use three quarters of the floor, and evicts trash if that is not enough.  Its only quota is then
 * options.quota_bytes, without the reserve file: the log keeps to the capacity, but frees space before files can go. */
int dsdn_chunks_claim(struct dsdn_chunks *store, const uint8_t chunk[32], uint32_t size, const uint8_t leaf_root[32],
                      uint64_t time_ms, enum dsdn_chunk_place *place, struct dsdn_error *error);

/* dsdn_chunks_give_leaves gives the hashes of a small chunk, cnt times 32 bytes, before the first put.  PROOF
 * when they do not fold to the leaf root: whoever sent them is wrong.  Not needed for a chunk of one leaf,
 * and giving them again changes nothing.  NOT_FOUND when the chunk is not staged. */
int dsdn_chunks_give_leaves(struct dsdn_chunks *store, const uint8_t chunk[32], const uint8_t *hashes,
                            uint32_t cnt, struct dsdn_error *error);

/* dsdn_chunks_give_section does so for one section of any chunk, before the first put into that section. */
int dsdn_chunks_give_section(struct dsdn_chunks *store, const uint8_t chunk[32],
                             const struct dsdn_section *section, struct dsdn_error *error);

/* dsdn_chunks_put writes one leaf, in any order; one that is there already changes nothing.  hash: what the
 * caller has just found its bytes to have, which are not hashed again then; NULL: he does not know.  CHECKSUM
 * when the bytes are not those of the leaf: nothing was written.  USAGE before the leaf hashes, or with a
 * wrong number or length.  NOT_FOUND when the chunk is not staged (it may be stored: have tells). With
 * `hash`, a large chunk takes a leaf before its section, as for a piece that is decoded: the commit checks
 * it. */
int dsdn_chunks_put(struct dsdn_chunks *store, const uint8_t chunk[32], uint32_t leaf, const uint8_t *bytes,
                    size_t len, const uint8_t *hash, struct dsdn_error *error);

/* dsdn_chunks_commit stores cnt staged chunks, named one behind the other in `chunks`.  Many small ones in
 * one call, or in calls at the same time, share their syncs.  code[i] is the result of each (code may be
 * NULL); returns 0 when all are stored, else the first code that is not 0, which *error describes.
 *    0           durable: only now may it be announced.  Also when it was stored before
 *    INCOMPLETE  leaves are missing; have says which.  Also after a power loss took some
 *    MALFORMED   all leaves are right and the content hash is not: the log declares a leaf
 *                root that is not this chunk's.  Not staged any more; no holder can help
 *    AGAIN       a part of a large chunk was checked; repeat the call
 *    NOT_FOUND   not staged, or dropped meanwhile
 *    IO, NO_SPACE, NO_MEMORY
 *                repeat the call: what a failed sync left unknown is checked and written
 *                again.  When even the file is gone the next answer is NOT_FOUND */
int dsdn_chunks_commit(struct dsdn_chunks *store, const uint8_t *chunks, uint32_t cnt, uint64_t time_ms,
                       int *code, struct dsdn_error *error);

/* dsdn_chunks_abandon forgets a staged chunk and frees its room.  Not staged is fine. */
int dsdn_chunks_abandon(struct dsdn_chunks *store, const uint8_t chunk[32], struct dsdn_error *error);

/* ---- what is there ---- */

/* dsdn_chunks_have asks what there is of a chunk; cheap.  0 also when it is absent. */
int dsdn_chunks_have(struct dsdn_chunks *store, const uint8_t chunk[32], struct dsdn_chunk_have *have,
                     struct dsdn_error *error);

/* dsdn_chunks_read_unchecked reads a full leaf of a stored chunk, for a caller that hashes it anyway.  If
 * that fails or the leaf is wrong, dsdn_chunks_read records the damage. */
int dsdn_chunks_read_unchecked(struct dsdn_chunks *store, const uint8_t chunk[32], uint32_t leaf,
                               uint8_t *bytes);

/* dsdn_chunks_section copies one section of a stored chunk, or of a staged one that knows it, and tells the
 * chunk's size.  NOT_FOUND. */
int dsdn_chunks_section(struct dsdn_chunks *store, const uint8_t chunk[32], uint32_t number,
                        struct dsdn_section *section, uint32_t *size, struct dsdn_error *error);

/* dsdn_chunks_read reads one leaf into bytes (room for DSDN_LEAF_BYTES) and checks it.  Works for a staged
 * chunk too, so that a node can pass on what it still receives.  NOT_FOUND: no such chunk, or leaf not there
 * yet. CHECKSUM: the leaf is a hole, or the chunk is in bad/ now and `lost` has been told. */
int dsdn_chunks_read(struct dsdn_chunks *store, const uint8_t chunk[32], uint32_t leaf, uint8_t *bytes,
                     size_t *len, struct dsdn_error *error);

/* The same two for a chunk in the trash, which stays there, or for the intact leaves of a small one in bad/.  NOT_FOUND also for a
 * damaged leaf; `lost` is not told. */
int dsdn_chunks_trash_section(struct dsdn_chunks *store, const uint8_t chunk[32], uint32_t number,
                              struct dsdn_section *section, uint32_t *size, struct dsdn_error *error);
int dsdn_chunks_trash_read(struct dsdn_chunks *store, const uint8_t chunk[32], uint32_t leaf, uint8_t *bytes, size_t *len,
                           struct dsdn_error *error);

struct dsdn_chunk_entry {
    uint8_t chunk[32];
    uint32_t size;
    uint64_t stored_ms;  /* when it was committed; after a rebuild of the index 0 until it is checked */
    uint64_t checked_ms; /* when it was last read as a whole; 0: never */
};

/* dsdn_chunks_next copies up to cap stored chunks whose hash is above `after` (NULL: from the first), in the
 * order of hashes; *cnt 0 at the end.  What is stored or dropped during a walk may or may not be seen. */
int dsdn_chunks_next(struct dsdn_chunks *store, const uint8_t after[32], struct dsdn_chunk_entry *entries,
                     uint32_t cap, uint32_t *cnt, struct dsdn_error *error);

struct dsdn_chunks_usage {
    uint64_t stored_cnt, stored_bytes;
    uint64_t staged_cnt, staged_bytes; /* full size of each, written or not; of what is expected, what came */
    uint64_t trash_cnt, trash_bytes;
    uint64_t bad_cnt, bad_bytes;
    uint64_t pinned_bytes;  /* of the share for pins; their files are counted above too */
    uint64_t share_bytes;   /* the whole of that share */
    uint64_t reserve_bytes; /* 0 while the reserve is given up */
    uint64_t quota_bytes, floor_bytes;
    uint64_t room_bytes; /* what reserve would grant now; trash counts as taken until it is expired */
    struct dsdn_chunks_space disk;
    uint64_t oldest_check_ms; /* of all stored chunks; UINT64_MAX when there is none */
    bool inodes_short;        /* the floor of inodes is reached: room_bytes is 0 */
};

/* dsdn_chunks_usage tells who takes the space; it reads counters and asks the file system, never the files.
 */
int dsdn_chunks_usage(struct dsdn_chunks *store, struct dsdn_chunks_usage *usage, struct dsdn_error *error);

/* dsdn_chunks_reconcile forgets the stored chunks whose files are gone, without calling options.lost.  If a directory cannot
 * be listed, it does the others and fails. */
int dsdn_chunks_reconcile(struct dsdn_chunks *store, struct dsdn_error *error);

/* dsdn_chunks_set_quota changes options.quota_bytes, as when the log declares another capacity.  Less than
 * what is stored removes nothing; it only ends the taking in. */
void dsdn_chunks_set_quota(struct dsdn_chunks *store, uint64_t quota_bytes);

/* ---- a chunk goes ---- */

enum dsdn_chunk_drop {
    DSDN_DROP_PURGE, /* the user's wish: durably gone, from the trash, from bad/ and from staging too */
    DSDN_DROP_TRASH  /* surplus, left, orphan: rests DSDN_CHUNKS_TRASH_MS, and reserve can take it back */
};

/* dsdn_chunks_drop removes a chunk; that it is not there is fine, so a call that a crash cut short is simply
 * repeated.  When PURGE says 0 no file of the chunk is left, whatever happens: only now may it be announced.
 */
int dsdn_chunks_drop(struct dsdn_chunks *store, const uint8_t chunk[32], enum dsdn_chunk_drop how,
                     uint64_t time_ms, struct dsdn_error *error);

/* ---- pins ---- */

#define DSDN_PIN_MIN_BYTES ((uint32_t)64 << 10) /* a smaller chunk uses this much of the share */

/* dsdn_chunks_set_share limits the total size of pinned chunks, which is 0 at first.  The quota grows with that size, by up to
 * beyond_quota_bytes.  A smaller share ends no pin. */
void dsdn_chunks_set_share(struct dsdn_chunks *store, uint64_t share_bytes, uint64_t beyond_quota_bytes);

/* dsdn_chunks_pin durably marks a chunk, so that it never expires from the trash, even when space is short.  Call it before
 * dsdn_chunks_reserve.  NO_SPACE: the share is used up. */
int dsdn_chunks_pin(struct dsdn_chunks *store, const uint8_t chunk[32], uint32_t size, struct dsdn_error *error);

enum dsdn_pin_use {
    DSDN_PIN_REPLICA, /* the file stays where it is */
    DSDN_PIN_SPARE,   /* it belongs in the trash */
    DSDN_PIN_UNUSED
};

/* dsdn_chunks_tidy_pins asks `use`, which must not call the store, about each pin.  A pin that is unused or has no file at two
 * calls in a row ends, and its file is purged. */
int dsdn_chunks_tidy_pins(struct dsdn_chunks *store, uint64_t time_ms, enum dsdn_pin_use (*use)(void *self, const uint8_t chunk[32]),
                          void *self, struct dsdn_error *error);

/* ---- what a node does now and then ---- */

struct dsdn_chunks_expired {
    uint64_t trash_cnt, trash_bytes, bad_cnt, bad_bytes, staged_cnt, staged_bytes;
};

/* dsdn_chunks_expire removes what has rested in trash and bad/ or lain staged for its time, the oldest first.
 * When space is short (below the quota or the floor) trash and bad/ go early, until it is not.  Makes the
 * reserve again when there is room.  Call it every minute or so, and after NO_SPACE.  expired may be NULL. */
int dsdn_chunks_expire(struct dsdn_chunks *store, uint64_t time_ms, struct dsdn_chunks_expired *expired,
                       struct dsdn_error *error);

/* dsdn_chunks_empty_trash removes the trash whose time is over, unless wanted(self, chunk).  It is for a store with
 * keeps_trash. */
int dsdn_chunks_empty_trash(struct dsdn_chunks *store, uint64_t time_ms, bool (*wanted)(void *self, const uint8_t chunk[32]),
                            void *self, struct dsdn_error *error);

struct dsdn_chunks_scrubbed {
    uint64_t cnt, bytes; /* chunks read to their end, and not lost; bytes also of a part of a large one */
    uint64_t lost_cnt;   /* found damaged or gone; `lost` was told of each */
    uint64_t found_cnt;  /* whole files that the index did not know, after a crash: stored chunks now */
};

/* dsdn_chunks_scrub reads stored chunks, those first that were not read for the longest time, and checks
 * every byte. It goes on while the budget lasts; what is too small for the next chunk is kept for the next
 * step, up to the size of a section.  Chunks checked at time_ms or later are not read again, so a budget of
 * UINT64_MAX reads each once. After a crash, or a rebuild of the index, steps also look through the
 * directories, one in each. scrubbed may be NULL. */
int dsdn_chunks_scrub(struct dsdn_chunks *store, uint64_t time_ms, uint64_t budget_bytes,
                      struct dsdn_chunks_scrubbed *scrubbed, struct dsdn_error *error);

/* dsdn_chunks_scrub_budget is the budget for a step after elapsed_ms, with which all chunks are read once in
 * DSDN_CHUNKS_SCRUB_MS. */
uint64_t dsdn_chunks_scrub_budget(struct dsdn_chunks *store, uint64_t elapsed_ms);

struct dsdn_chunks_orphans {
    uint64_t cnt, bytes; /* all orphans, also those that did not fit the list */
    uint64_t stored_cnt; /* all stored chunks, for comparison */
    bool too_many; /* more than a tenth of the stored chunks and of their bytes, so that nobody brings it
                      about by crumbs: ask a human before dropping any */
};

/* dsdn_chunks_orphans asks wanted(self, chunk) for every stored chunk older than DSDN_CHUNKS_ORPHAN_MS and not pinned, and
 * copies up to cap that are not wanted to `entries`.  It removes nothing.  Call it only when state is that of
 * the settled head: a log that is still being read wants nothing yet. */
int dsdn_chunks_orphans(struct dsdn_chunks *store, uint64_t time_ms,
                        bool (*wanted)(void *self, const uint8_t chunk[32]), void *self,
                        struct dsdn_chunk_entry *entries, uint32_t cap, struct dsdn_chunks_orphans *orphans,
                        struct dsdn_error *error);

#endif
