/* restore.h: makes an earlier state of some keys current again, in one commit.  AGAIN is as in space.h.
 *
 * The spool records only the request.  The commit is built by comparing the two indexes, so its size does not
 * matter, and after a kill, a rollback or another writer's commit it is simply built again.  No content
 * moves. */
#ifndef DSDN_STORAGE_BUCKETS_RESTORE_H
#define DSDN_STORAGE_BUCKETS_RESTORE_H

#include "products/storage/buckets/space.h"

enum restore_mode {
    RESTORE_FILES,   /* brings back what was deleted or changed */
    RESTORE_EXACT,   /* and deletes what is new */
    RESTORE_MISSING, /* replaces nothing */
    RESTORE_BUCKET,  /* likewise, with all versions and the configuration: for a bucket that was deleted */
};

/* Without either root, the source is the head's versions that were the latest at time_ms. */
struct restore_request {
    uint8_t root[32];      /* zeros, or of a kept commit */
    uint8_t next_root[32]; /* zeros, or of the following commit, whose writes up to time_ms count too */
    uint64_t time_ms;
    enum restore_mode mode;
    char path[BUCKET_KEY_MAX + 1]; /* see bucket_path_has */
};

static inline bool bucket_path_is_folder(const char *path)
{
    return !*path || path[strlen(path) - 1] == '/';
}

/* A path is a key, or a folder with or without its slash; "" is the whole bucket. */
static inline bool bucket_path_has(const char *path, struct dsdn_view key)
{
    size_t len = strlen(path);
    if (key.len < len || memcmp(key.bytes, path, len) != 0) return false;
    return bucket_path_is_folder(path) || key.len == len || key.bytes[len] == '/';
}

/* ---- what it would do to the head ---- */

enum restore_action {
    RESTORE_COPY,
    RESTORE_UNCOVER, /* removes the delete markers above the version, so that no second lock is paid for */
    RESTORE_DELETE,
    RESTORE_SAME,    /* the key is as it was, or the mode replaces nothing */
    RESTORE_NEWER,   /* the key did not exist then, and stays */
    RESTORE_REMOVED, /* the version of that time has been removed, and the key stays as it is */
    RESTORE_ACTIONS
};

struct restore_step {
    enum restore_action action;
    const struct bucket_entry *entry; /* as it was, or else as it is.  NULL: the end */
};

/* The time at which the writer began the commit that `bucket` is at, by its own clock. */
uint64_t restore_commit_ms(const struct bucket *bucket);

struct restore_plan;
/* NULL: no memory. */
struct restore_plan *restore_plan_new(struct bucket *bucket, const struct restore_request *request);
void restore_plan_free(struct restore_plan *plan);
/* One step for each key of either state, in order.  It is valid until the next call. */
int restore_plan_next(struct restore_plan *plan, struct restore_step *step, struct dsdn_error *error);

/* ---- doing it ---- */

/* bucket_restore fails as bucket_write does, but is accepted even if a gateway is the bucket's writer.  With
 * versioning, it adds versions and markers and removes no object; copied_bytes is what the plan copies, for
 * the price of the default retention.  The result is visible only at BUCKET_LOG.  EXISTS there: some of the
 * earlier state was gone by then, and nothing has changed. */
int bucket_restore(struct bucket *bucket, const struct restore_request *request, uint64_t copied_bytes,
                   uint64_t *serial, struct dsdn_error *error);

/* bucket_pause keeps this process from beginning a commit for a while, so that another's long one can win. */
enum { BUCKET_PAUSE_MS = 10000 };
void bucket_pause(struct bucket *bucket);

#endif
