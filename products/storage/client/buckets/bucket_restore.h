/* bucket_restore.h: brings back earlier states, deleted files and deleted buckets, without moving content
 * (docs/reference/buckets.md#history-and-versions).  Calls block, and `error` is never NULL.
 *
 * The space is open with_deleted.  Unless it is open for writing, a call is a dry run.  A gateway may be the
 * bucket's writer. */
#ifndef DSDN_CLIENT_BUCKET_RESTORE_H
#define DSDN_CLIENT_BUCKET_RESTORE_H

#include "products/storage/client/buckets/bucket_history.h"
#include "products/storage/buckets/restore.h"

/* The caller sets the first group, and zeroes the rest. */
struct restoration {
    struct client_space *space;
    struct bucket *bucket;
    const char *path;                                          /* see bucket_path_has */
    char *(*variable)(const char *name);                       /* as in writers_query */
    void (*each)(void *self, const struct restore_step *step); /* for each key that changes; may be NULL */
    void *self;

    uint64_t restored, deleted, unchanged; /* keys */
    uint64_t newer;                        /* keys that did not exist then, and stay */
    uint64_t unavailable;                  /* keys whose version of that time has been removed */
    uint64_t generation;                   /* of the source; 0: there is no single commit */
    char undo[40];                         /* the moment before, as --at takes it; "": it is not kept */
    char gateway[AGENT_PATH_LEN];          /* where the bucket's writer answers; "": nowhere */
};

/* ---- bucket_restore.c ---- */

/* client_bucket_restore also creates a deleted bucket again.  With moment NULL, the source is the last state
 * with files before the bucket's deletion.  NOT_FOUND: it lacks the path.  INCOMPLETE: that state is no
 * longer kept. */
int client_bucket_restore(struct restoration *r, const struct client_moment *moment, enum restore_mode mode,
                          struct dsdn_error *error);
/* INCOMPLETE if some keys were unavailable. */
int client_bucket_check_restored(const struct restoration *r, struct dsdn_error *error);
/* client_bucket_undelete brings back the last version of a deleted key, or of each one in a folder, which
 * needs its slash unless `recursive`.  NOT_FOUND: there is none. */
int client_bucket_undelete(struct restoration *r, bool recursive, struct dsdn_error *error);
/* client_bucket_revert makes a copy of one version the latest. */
int client_bucket_revert(struct restoration *r, const char *version, struct dsdn_error *error);

/* The members of the result in JSON. */
void client_describe_restoration(struct dsdn_text *t, const struct restoration *r);

/* ---- bucket_source.c ---- */

/* client_bucket_source sets the roots and the time of a request.  *past is the commit, or NULL if only the
 * head's versions tell that state; it is released after a failure too. */
int client_bucket_source(struct client_space *s, struct bucket *bucket, const struct client_moment *moment,
                         struct restore_request *request, struct bucket **past, struct dsdn_error *error);

#endif
