/* recover.h: reads a bucket from its seals alone, without its head (docs/explanation/locks.md).  AGAIN is as
 * in space.h.
 *
 * The log dates a seal by its declaration, which fixes its root and thereby all its content.  So whatever a
 * thief makes or changes is dated after the theft. */
#ifndef DSDN_STORAGE_BUCKETS_RECOVER_H
#define DSDN_STORAGE_BUCKETS_RECOVER_H

#include "products/storage/buckets/history.h"

#define RECOVER_VERSIONS ".dsdn/versions/" /* then an ID, a slash, and the key */

struct found_seal {
    struct remote_seal row;
    char snapshot[BUCKET_SNAPSHOT_NAME_MAX + 1]; /* "": it has versions */
    uint64_t created_ms, generation;             /* of the bucket */
    uint64_t until_ms;                           /* as its writer locked it */
    struct dsdn_error fault; /* why it does not count; IO: it may be valid, but no node delivers it */
};

struct recover_options {
    const char *snapshot; /* NULL: the newest state */
    bool all_versions;    /* those that the state lacks are added under RECOVER_VERSIONS */
};

/* The caller sets the first group and zeroes the rest. */
struct recovery {
    struct space *space; /* with the key of the bucket's space */
    struct bucket_id id;
    uint64_t from_ms, before_ms;

    struct found_seal *seals; /* oldest first */
    size_t seal_cnt;
    size_t later_cnt; /* locked seals from before_ms on, which are not read */

    const struct found_seal *base, *newest; /* of the state: its snapshot or NULL, and its last seal */
    uint64_t deleted_cnt; /* keys that have a sealed version, and were deleted in the state */
    uint64_t expired_cnt; /* versions whose lock has ended and whose data is gone */
    bool may_lack_old;    /* it has no snapshot, and the bucket is older than the term of a seal */
    struct bucket *state;

    struct recover_work *work;
};

/* recover_list reads the locked seals from that period. */
int recover_list(struct recovery *r, struct dsdn_error *error);
/* recover_find is the listed seal that recover_open takes for a snapshot, or NULL. */
const struct found_seal *recover_find(const struct recovery *r, const char *snapshot);
/* recover_open then sets r->state, which is read like any bucket.  It may find more faults.  Unless that is
 * one snapshot, its index is in memory.  NOT_FOUND: no such seal counts. */
int recover_open(struct recovery *r, const struct recover_options *options, struct dsdn_error *error);
void recover_free(struct recovery *r);

/* recover_name finds the name of a bucket in one of its seals.  Of id->head, only the bytes count that the
 * names of its containers have.  MALFORMED: the seal is not of that bucket. */
int recover_name(struct space *space, const struct bucket_id *id, const uint8_t root[32],
                 char name[BUCKET_NAME_MAX + 1], struct dsdn_error *error);

#endif
