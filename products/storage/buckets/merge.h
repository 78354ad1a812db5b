/* merge.h: puts chosen packs of a bucket into volumes, so that they can be locked.  AGAIN is as in
 * space.h. */
#ifndef DSDN_STORAGE_BUCKETS_MERGE_H
#define DSDN_STORAGE_BUCKETS_MERGE_H

#include "products/storage/buckets/private.h"

/* commit_packs_step adds to `packs` those that a commit needs for its runs and their entries.  The packs of
 * its record and of its map are not added.  *walk starts as NULL, and is freed whatever the result. */
struct commit_walk;
int commit_packs_step(struct bucket *b, const struct bucket_commit *commit, struct commit_walk **walk,
                      struct pack_set *packs, struct dsdn_error *error);
void commit_walk_free(struct commit_walk *walk);

struct gathered_pack {
    uint64_t pack, volume, offset;
    uint32_t len;
};

/* A gathering moves packs into volumes.  While it exists, upkeep neither moves nor deletes those packs or
 * their volumes, so the caller keeps it until the log has the locks.  Nothing is recorded: after a restart, a
 * new one does what is left. The head in the log names the packs.  Those that are in a volume stay there,
 * unless it is in `leave`, which may be NULL.  Both sets are copied.  NULL: no memory. */
struct gathering;
struct gathering *gathering_new(struct bucket *b, const struct pack_set *packs, const struct pack_set *leave);
/* Before the bucket is freed.  `g` may be NULL. */
void gathering_free(struct gathering *g);
/* gathering_step returns 0 if the head's map has every pack in a volume, and those volumes are stored and have been checked.
 * A failed check or a minority of missing copies delays that only by minutes; upkeep then keeps the old chunks.  Call it again in the
 * step that submits the locks: after a rollback it goes back to work.  INCOMPLETE: a pack is gone, or the balance is too low.  IO. */
int gathering_step(struct gathering *g, struct dsdn_error *error);
/* These two are valid from a step that returned 0 to the next step.  The places are in the order of the
 * packs' ids. */
const struct gathered_pack *gathering_places(const struct gathering *g, size_t *cnt);
const struct pack_set *gathering_volumes(const struct gathering *g);

#endif
