/* history.h: the earlier states of a bucket: the commits that are still kept, and named snapshots.  AGAIN is as in space.h.
 *
 * Open one with space_visit and its root.  Upkeep deletes no pack that a commit in these lists needs. */
#ifndef DSDN_STORAGE_BUCKETS_HISTORY_H
#define DSDN_STORAGE_BUCKETS_HISTORY_H

#include "products/storage/buckets/space.h"

enum { BUCKET_SNAPSHOT_NAME_MAX = 63 };

struct bucket_past {
    uint8_t root[32];
    uint64_t generation;
    uint64_t time_ms; /* the log's time when it became the head; of a snapshot: when it was taken */
    uint64_t keep_ms; /* the bucket's setting in that commit */
};

struct bucket_snapshot {
    struct bucket_past commit;
    char name[BUCKET_SNAPSHOT_NAME_MAX + 1];
    uint64_t locked_ms; /* the end of the lock that it asks for (seal.h); 0: none */
};

/* Of the head in the log: writes that only a spool has are not in it.  Callers may read the first group. */
struct bucket_history {
    struct bucket_past *commits; /* consecutive, oldest first; the last is the head.  Empty before the first commit */
    struct bucket_snapshot *snapshots; /* by name */
    size_t commit_cnt, snapshot_cnt;

    struct run_cursor *cursor;
    struct bucket_past head;
    uint64_t now_ms, created_ms;
    size_t commit_cap, snapshot_cap;
    bool begun;
};

/* bucket_history_read fills a history that starts zeroed, and continues after AGAIN.  Free it whatever the result. */
int bucket_history_read(struct bucket *bucket, struct bucket_history *history, struct dsdn_error *error);
void bucket_history_free(struct bucket_history *history);

/* Several batches can have the same time.  `is_later` is asked about each commit that became the head at exactly time_ms, newest first,
 * and says whether that was after the batch in question.  NULL: none was. */
struct bucket_moment {
    uint64_t time_ms;
    int (*is_later)(void *self, const uint8_t root[32], bool *later, struct dsdn_error *error);
    void *self;
};
/* bucket_history_at finds the head of a moment.  NOT_FOUND: the bucket did not exist.  INCOMPLETE: that commit is no longer kept. */
int bucket_history_at(const struct bucket_history *history, const struct bucket_moment *moment, const struct bucket_past **commit,
                      struct dsdn_error *error);
/* NOT_FOUND. */
int bucket_history_named(const struct bucket_history *history, const char *name, const struct bucket_past **commit, struct dsdn_error *error);

/* A letter, then letters, digits, '.', '_' and '-', so that no name looks like a time or a sequence number.  USAGE. */
int bucket_snapshot_name_check(const char *name, struct dsdn_error *error);
/* A snapshot has all earlier writes to the bucket, and no later one of this space.  It exists once *serial has reached BUCKET_LOG.
 * EXISTS, and the errors of bucket_write. */
int bucket_snapshot_create(struct bucket *bucket, const char *name, uint64_t *serial, struct dsdn_error *error);
/* The same for one with a lock, which the log holds once *serial has reached BUCKET_SEALED.  The caller funds that. */
int bucket_snapshot_create_locked(struct bucket *bucket, const char *name, uint64_t until_ms, uint64_t *serial, struct dsdn_error *error);
/* Of the head in the log.  NOT_FOUND. */
int bucket_snapshot_find(struct bucket *bucket, const char *name, struct bucket_snapshot *snapshot, struct dsdn_error *error);
/* NOT_FOUND; LOCKED: the log holds its lock; and the errors of bucket_write. */
int bucket_snapshot_delete(struct bucket *bucket, const char *name, uint64_t *serial, struct dsdn_error *error);

#endif
