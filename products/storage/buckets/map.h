/* map.h: the map of a bucket, which says where packs lie in volumes (docs/formats/bucket.md).
 *
 * The map is a list of runs, and is read through a cache of a fixed size.  The head's map serves all kept
 * commits.  A pack that it lacks is loose.  The head's record and the blocks of its map are always read from
 * loose packs.  AGAIN is as in space.h. */
#ifndef DSDN_STORAGE_BUCKETS_MAP_H
#define DSDN_STORAGE_BUCKETS_MAP_H

#include "products/storage/buckets/space.h"

struct map_entry {
    uint64_t pack;
    struct pack_place place;
};

/* ---- the map of a commit ---- */

/* place->volume 0: the map lacks the pack. */
int map_find(struct bucket *bucket, const struct bucket_commit *commit, uint64_t pack,
             struct pack_place *place, struct dsdn_error *error);

/* Lists the packs in ascending order.  It copies the commit's runs.  NULL: no memory. */
struct run_cursor *map_cursor_new(struct bucket *bucket, const struct bucket_commit *commit);
/* NOT_FOUND: the end. */
int map_cursor_next(struct run_cursor *cursor, struct map_entry *entry, struct dsdn_error *error);

/* map_blocks calls `each` for the blocks of the map itself, as run_blocks does. */
int map_blocks(struct bucket *bucket, const struct bucket_commit *commit,
               void (*each)(void *self, struct bucket_span span), void *self, struct dsdn_error *error);

/* map_run_add writes an entry of a run for bucket_commit.map.  Packs must rise. */
int map_run_add(struct run_writer *writer, const struct map_entry *entry, struct dsdn_error *error);

/* ---- packs, wherever they are ---- */

/* bucket_locate finds a pack in the log as a reader does: in a new volume of the spool, through the head's
 * map, or loose (volume 0, with its length).  INCOMPLETE: the log does not have it. */
int bucket_locate(struct bucket *bucket, uint64_t pack, struct pack_place *place, struct dsdn_error *error);
/* As packs_stored, also for packs in volumes.  Other errors: the map cannot be read. */
int bucket_pack_stored(struct bucket *bucket, uint64_t pack, struct dsdn_error *error);

/* space_visit_sealed opens a commit in a loose pack with its own map, and never looks at the head.  Otherwise
 * it is as space_visit. */
int space_visit_sealed(struct space *space, const struct bucket_id *id, const uint8_t root[32],
                       struct bucket **bucket, struct dsdn_error *error);

/* ---- changing the head's map ---- */

struct map_move {
    uint64_t pack;
    uint64_t from;        /* the volume that the map names now; 0: none */
    struct pack_place to; /* volume 0: the pack is removed from the map */
};

enum { MAP_MOVES_MAX = 1 << 16 };

/* map_write adds a transaction with moves of different packs, in any order.  It neither creates nor claims a
 * bucket, and also works on a deleted one.  With `rewrite`, its commit writes the whole map again, and cnt
 * may be 0.  It fails as a deletion by bucket_write does.
 *
 * Each move is judged by itself when a commit is built, and again after a rollback.  It is left out if the
 * map does not name `from`, or if the new volume cannot be read.  A removal is also left out if that commit
 * names the pack, or if another writer has committed since this call.  So only the head's map tells which
 * chunks have become unused.  Any pack may be moved: blocks of the map that it holds are written again. */
int map_write(struct bucket *bucket, const struct map_move *moves, uint32_t cnt, bool rewrite,
              uint64_t *serial, struct dsdn_error *error);

/* True if the spool has packs of this volume, or a transaction that is not settled puts packs into it. */
bool map_volume_is_busy(const struct bucket *bucket, uint64_t volume);

#endif
