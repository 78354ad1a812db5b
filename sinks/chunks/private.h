/* private.h: what the files of the chunk store share.
 *
 * Two locks.  `names` is held while names in the directory and rows of the index change, so that the two
 * agree; it may be held over an fsync.  `lock` guards the fields below it and is never held over a write.
 * Whoever takes both takes `names` first. */
#ifndef DSDN_SINKS_CHUNKS_PRIVATE_H
#define DSDN_SINKS_CHUNKS_PRIVATE_H

#include "log/hash_table.h"
#include "sinks/chunks/chunks.h"
#include "sinks/chunks/kept.h"

#include "log/hash.h"
#include "sinks/transfer/midstate_file.h"

#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>

#define FANOUT        256u
#define RECENT_CHUNKS 1024u

/* A chunk that is coming in.  Its table, and all fields that are not constant, are guarded by `lock`. */
struct stage {
    uint8_t chunk[32], leaf_root[32];
    uint32_t size, leaf_cnt;
    uint64_t since_ms;
    uint32_t there_cnt;
    uint32_t refs;     /* puts and reads that are under way */
    bool busy;         /* one thread makes, commits or removes it: others wait */
    bool sparse;       /* room is taken as leaves come */
    uint32_t room;     /* bytes that it counts for: all, or those that came */
    uint32_t promised; /* of these, not allocated on the disk yet */
    bool rechecked;    /* a large chunk had the wrong content hash once */
    bool known[DSDN_SECTIONS_MAX]; /* from then on the section's hashes and path are constant */
    uint8_t there[DSDN_LARGE_LEAVES_MAX / 8];
    uint8_t own[DSDN_LARGE_LEAVES_MAX / 8]; /* written by this process: what is in memory is what was put */
    uint8_t *leaves;                  /* leaf_cnt hashes */
    uint8_t *paths;                   /* DSDN_SECTION_PATH hashes for each section, in the same allocation */
    struct dsdn_sha256 whole;         /* of the first `hashed` leaves ... */
    uint32_t hashed, turns;           /* ... and those up to `turns` are with threads that go on with it, one behind the other */
    uint32_t breaks;                  /* how often one of these failed: none behind it has a turn any more */
    struct dsdn_leaf_link *links;     /* for each leaf; NULL: none has one */
    struct midstate_list midstates;   /* constant */
};

/* A chunk whose midstates can be passed on. */
struct recent_chunk {
    uint8_t chunk[32];
    uint32_t size;
    struct midstate_list midstates;
};

/* The time of a pinned file in the trash: the start of a day in the year 4707, so that it sorts last and is never due. */
#define PINNED_MS ((uint64_t)1000000 * 24 * 3600 * 1000)

#define DAY_MS ((uint64_t)24 * 3600 * 1000)

struct pin {
    uint8_t chunk[32];
    uint32_t size;
    uint64_t until_ms; /* of locked data; 0: of a spare copy.  A file may have several pins */
    bool unused; /* at the last dsdn_chunks_tidy_pins */
};

struct dsdn_chunks {
    const struct dsdn_io *io;
    const struct dsdn_chunks_disk *disk;
    void (*lost)(void *self, const uint8_t chunk[32], const char *why);
    void (*damaged)(void *self, const uint8_t chunk[32], const char *why);
    void *self;
    char dir[PATH_MAX - 128];
    uint8_t id[32];
    int lock_fd;
    uint64_t floor_bytes, reserve_size; /* floor 0: by the size of the disk */
    bool keeps_trash, overdraws;
    uint64_t limit_bytes; /* the quota that it was opened with */
    struct kept *kept;
    struct midstate_file *midstates; /* may be NULL */

    atomic_bool recovering;    /* a thread has `recovery` */
    struct recovery *recovery; /* tree_file.c; may be NULL */

    pthread_mutex_t names;
    /* Directories of objects/ from this one on may hold files that the index does not know.  Whoever fails
     * between a name and its row sets it to 0. */
    uint32_t unseen;
    bool unreadable[FANOUT]; /* so may these, which could not be read completely */
    struct pin *pins; /* sorted */
    uint32_t pin_cnt, pin_cap;
    uint64_t spare_bytes; /* the part of pinned_bytes that uses the share */

    pthread_mutex_t lock;
    pthread_cond_t idle; /* a stage is not busy any more, or has lost its last reference */
    struct dsdn_hash_table stages; /* by chunk */
    uint64_t staged_cnt, staged_bytes;
    uint64_t promised_bytes; /* of stages whose room the disk does not count yet */
    uint64_t quota_bytes, reserve_bytes;
    uint64_t pinned_bytes, share_bytes, beyond_quota_bytes;
    uint64_t wanted_bytes; /* of the last reserve that found no room: the trash makes some */
    uint64_t seen_ms;      /* the latest time that a caller gave */
    uint64_t credit;       /* scrub budget that is left over */
    uint64_t recent_cnt;   /* since the start */
    struct recent_chunk recent[RECENT_CHUNKS];
};

struct name {
    char text[PATH_MAX];
};

static inline uint32_t leaf_count(uint32_t size)
{
    return (size + DSDN_LEAF_BYTES - 1) / DSDN_LEAF_BYTES;
}

static inline uint32_t leaf_len(uint32_t size, uint32_t leaf)
{
    return size - leaf * DSDN_LEAF_BYTES < DSDN_LEAF_BYTES ? size - leaf * DSDN_LEAF_BYTES : DSDN_LEAF_BYTES;
}

static inline bool stage_knows(const struct stage *stage, uint32_t section)
{
    return section < DSDN_SECTIONS_MAX && stage->known[section];
}

/* ---- store.c ---- */

struct name dsdn_chunks_sub(const struct dsdn_chunks *s, const char *name);
/* Where the file of a row lies; time_ms is the row's. */
struct name dsdn_chunks_file(const struct dsdn_chunks *s, enum kept_kind kind, const uint8_t chunk[32],
                             uint64_t time_ms);
/* staging/<hash>, with ".map" or "" behind it. */
struct name dsdn_chunks_staging(const struct dsdn_chunks *s, const uint8_t chunk[32], const char *end);
/* The chunk that a file name of 64 hexadecimal digits, with `end` behind it, stands for. */
bool dsdn_chunks_parse(const char *name, const char *end, uint8_t chunk[32]);

/* Remember the time; returns the latest one. */
uint64_t dsdn_chunks_see(struct dsdn_chunks *s, uint64_t time_ms);
/* dsdn_kept_change; on a full disk the reserve is given up for it. */
int dsdn_chunks_change(struct dsdn_chunks *s, const struct kept_change *changes, size_t cnt,
                       struct dsdn_error *error);
/* Unlink; not there is fine. */
int dsdn_chunks_unlink(struct dsdn_chunks *s, const char *path, struct dsdn_error *error);
/* Rename, then sync both directories. */
int dsdn_chunks_move(struct dsdn_chunks *s, const char *from, const char *to, struct dsdn_error *error);
/* Fill in usage, but for the oldest check.  `lock` is held. */
int dsdn_chunks_count(struct dsdn_chunks *s, struct dsdn_chunks_usage *usage, struct dsdn_error *error);
/* Make the reserve file when it is not there and there is room. */
void dsdn_chunks_fill_reserve(struct dsdn_chunks *s);

/* ---- stage.c; `lock` is held ---- */

struct stage *dsdn_stage_find(struct dsdn_chunks *s, const uint8_t chunk[32]);
/* Makes one, busy, in the table; a sparse one counts for nothing yet.  NULL: no memory. */
struct stage *dsdn_stage_add(struct dsdn_chunks *s, const uint8_t chunk[32], uint32_t size, bool sparse,
                             const uint8_t leaf_root[32], uint64_t time_ms);
/* A leaf is there now. */
void dsdn_stage_came(struct dsdn_chunks *s, struct stage *stage, uint32_t leaf);
/* dsdn_stage_find that waits while the stage is busy. */
struct stage *dsdn_stage_wait(struct dsdn_chunks *s, const uint8_t chunk[32]);
/* Waits until no put or read of a busy stage is under way. */
void dsdn_stage_quiet(struct dsdn_chunks *s, const struct stage *stage);
/* Ends a put or read. */
void dsdn_stage_unref(struct dsdn_chunks *s, struct stage *stage);
/* Ends being busy, and the stage too when `remove` is set. */
void dsdn_stage_release(struct dsdn_chunks *s, struct stage *stage, bool remove);
void dsdn_stage_section(const struct stage *stage, uint32_t number, struct dsdn_section *section);

/* Removes the files of a stage.  `lock` is not held. */
int dsdn_stage_unlink(struct dsdn_chunks *s, const uint8_t chunk[32], struct dsdn_error *error);

/* The file beside a staged chunk of more than one leaf:
 *    0 magic[8]   8 chunk[32]   40 leaf_root[32]   72 size u32   76 sparse u32   80 since_ms u64   88 zero u32
 *   92 crc32c u32 over all before it   96 leaf hashes   .. a byte a leaf, 1 when it is there
 * It is a hint that saves bytes: hashes fold to leaf_root or are asked for again, leaves are read before a
 * commit. */
#define MAP_HEAD 96u
void dsdn_stage_map_head(const struct stage *stage, uint8_t head[MAP_HEAD]);
/* Writes the whole map, as the stage stands. */
int dsdn_stage_map_write(struct dsdn_chunks *s, const struct stage *stage, struct dsdn_error *error);

/* ---- midstates.c; `lock` is held, or the stage is busy and quiet ---- */

/* For a new stage, with `lock`. */
void dsdn_stage_list_midstates(struct dsdn_chunks *s, struct stage *stage);
void dsdn_stage_keep_link(struct stage *stage, uint32_t leaf, const struct dsdn_leaf_link *link);
/* Continues *whole with a leaf that this process put.  False: that takes its bytes ... */
bool dsdn_stage_follow_link(const struct stage *stage, uint32_t leaf, struct dsdn_sha256 *whole);
/* ... and this, which needs no lock.  hash: NULL, or where the leaf's own goes. */
void dsdn_stage_hash_leaf(const struct stage *stage, uint32_t leaf, const uint8_t *bytes, uint8_t *hash,
                          struct dsdn_sha256 *whole);
/* Discards the content hash so far, and the links. */
void dsdn_stage_restart_hash(struct stage *stage);

/* ---- commit.c; the stage is busy and quiet, and `lock` is not held ---- */

void dsdn_stage_forget(struct dsdn_chunks *s, struct stage *stage, uint32_t leaf);
void dsdn_stage_distrust(struct dsdn_chunks *s, struct stage *stage);
/* The row of a complete stage, without its times. */
void dsdn_stage_row(const struct stage *stage, struct kept_row *row);

/* ---- drop.c and pins.c; `names` is held ---- */

/* The two ways of dsdn_chunks_drop, for a chunk that is not staged. */
int dsdn_chunks_purge(struct dsdn_chunks *s, const uint8_t chunk[32], struct dsdn_error *error);
int dsdn_chunks_trash(struct dsdn_chunks *s, const uint8_t chunk[32], uint64_t time_ms, struct dsdn_error *error);
/* Creates the directory for a file, durably, unless it exists. */
int dsdn_chunks_make_parent(struct dsdn_chunks *s, const struct name *file, struct dsdn_error *error);

bool dsdn_chunks_is_pinned(const struct dsdn_chunks *s, const uint8_t chunk[32], uint32_t size);
int dsdn_chunks_load_pins(struct dsdn_chunks *s, struct dsdn_error *error);

/* ---- recover.c ---- */

/* Calls `each` for every name in a directory of the store, until it fails. */
int dsdn_chunks_list(const struct dsdn_chunks *s, const char *sub, int (*each)(void *self, const char *name), void *self,
                     struct dsdn_error *error);

/* Take over what a process before left in staging/. */
int dsdn_chunks_load_stages(struct dsdn_chunks *s, struct dsdn_chunks_report *report,
                            struct dsdn_error *error);
/* Fill an empty index from names and sizes. */
int dsdn_chunks_rebuild(struct dsdn_chunks *s, struct dsdn_error *error);
/* Look through directory s->unseen, and the first unreadable one, for files that the index does not know.
 * What cannot be read or moved is no failure, and is described in *skipped.  `bytes` has room for a leaf. */
int dsdn_chunks_look(struct dsdn_chunks *s, uint8_t *bytes, uint64_t *found_cnt, struct dsdn_error *skipped,
                     struct dsdn_error *error);

/* ---- read.c ---- */

#define ALL_LEAVES UINT32_MAX
/* Reads one leaf (into bytes, room for a leaf), or all, of the file at path and compares them with row.  A
 * row without leaf hashes gets them when the whole is right.  CHECKSUM: damaged, or not there; the message
 * says what.  A large chunk is not read: its file only has to exist. */
int dsdn_chunks_judge(struct dsdn_chunks *s, const char *path, const uint8_t chunk[32], struct kept_row *row,
                      uint32_t leaf, uint8_t *bytes, struct dsdn_error *error);
/* Reads and hashes a leaf.  CHECKSUM: it cannot be read. */
int dsdn_chunks_hash_leaf(struct dsdn_chunks *s, const char *path, int fd, uint32_t size, uint32_t leaf,
                          uint8_t *bytes, uint8_t hash[32], struct dsdn_error *error);
int dsdn_chunks_lose(struct dsdn_chunks *s, const uint8_t chunk[32], uint32_t leaf, uint8_t *bytes,
                     struct dsdn_error *error);
/* Moves a stored chunk to bad/, releases `names`, tells `lost`, and returns CHECKSUM. */
int dsdn_chunks_set_aside(struct dsdn_chunks *s, const uint8_t chunk[32], struct kept_row *row,
                          const struct dsdn_error *why, struct dsdn_error *error);
/* dsdn_kept_get of a stored chunk; a row that is damaged, or has no leaf hashes yet, is made from the file.
 * CHECKSUM: the file is damaged, and `lost` has been told. */
int dsdn_chunks_row(struct dsdn_chunks *s, const uint8_t chunk[32], struct kept_row *row,
                    struct dsdn_error *error);

/* IO unless the directory still has this store's identity. */
int dsdn_chunks_still_mounted(struct dsdn_chunks *s, struct dsdn_error *error);
int dsdn_chunks_make_folders(struct dsdn_chunks *s, bool is_new, struct dsdn_error *error);

#endif
