/* loss.h: buckets whose own structure the nodes have lost: the head's record, its index or its map.
 *
 * Only the log's word counts, so nodes that merely do not answer have lost nothing.  Even those that the log
 * has given up may return, so nothing here discards anything.  AGAIN is as in space.h. */
#ifndef DSDN_STORAGE_BUCKETS_LOSS_H
#define DSDN_STORAGE_BUCKETS_LOSS_H

#include "products/storage/buckets/space.h"

enum index_state {
    INDEX_NONE,      /* the log has no head of this bucket */
    INDEX_STORED,    /* it shows a live copy of each part */
    INDEX_ONLY_HERE, /* this machine has what they have lost, and a write with BUCKET_MERGE_ALL stores it
                        again */
    INDEX_LOST,
};
int space_index_state(struct space *space, const struct bucket_id *id, enum index_state *state,
                      struct dsdn_error *error);
bool space_has_head(const struct space *space, const struct bucket_id *id);

/* For the rest of this process, the bucket gets no commit, seal or upkeep, and the others do not wait for it.
 * Its writes stay in the spool. */
void space_set_aside(struct space *space, const struct bucket_id *id);
bool bucket_is_set_aside(const struct bucket *bucket);

/* A snapshot with lost data cannot be sealed, and fails each round.  This keeps it, without the lock that it
 * waits for.  The log must not hold that lock. */
int bucket_snapshot_forgo_lock(struct bucket *bucket, const char *name, struct dsdn_error *error);

/* A backup goes on in a spare bucket meanwhile (docs/formats/backup.md).  Number 0 is the bucket itself. */
enum { BUCKET_SPARES_MAX = 99 };
struct bucket_spare {
    char name[BUCKET_NAME_MAX + 1];
    struct bucket_id id;
};
struct bucket_spare bucket_spare_of(const struct dsdn_sign_key *space, const char *name, unsigned number);

#endif
