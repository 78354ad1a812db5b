/* bucket_source.c: chooses the state that a restore brings back. */
#include "products/storage/client/buckets/bucket_restore.h"

#include "products/storage/buckets/versions.h"

#include <stdlib.h>

enum { COMMIT_DELAY_MS = 15 * 60000 /* within which a healthy gateway publishes a write */ };

static int fail_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a listing");
}

int client_bucket_has_files(struct client_space *s, struct bucket *bucket, bool *has_files,
                            struct dsdn_error *error)
{
    struct bucket_cursor *cursor = bucket_cursor_new(bucket);
    struct bucket_entry *entry = NULL;
    int rc;
    if (!cursor) return fail_memory(error);
    CLIENT_SPACE_AWAIT(rc, s, error, bucket_cursor_next(cursor, &entry, error));
    *has_files = !rc && entry->key.bytes[0] != BUCKET_INTERNAL;
    free(entry);
    bucket_cursor_free(cursor);
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

/* ---- the state to restore ---- */

/* *past is NULL for a commit that deleted the bucket. */
static int open_past(struct client_space *s, struct bucket *bucket, const struct bucket_past *commit,
                     struct bucket **past, struct dsdn_error *error)
{
    int rc;
    *past = NULL;
    CLIENT_SPACE_AWAIT(rc, s, error, space_visit(s->space, bucket_id(bucket), commit->root, past, error));
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

/* Counts the kept commits from before the bucket was created again. */
static int count_earlier(struct client_space *s, struct bucket *bucket, const struct bucket_history *h,
                         size_t *cnt, struct dsdn_error *error)
{
    *cnt = bucket_settings(bucket)->deleted ? h->commit_cnt : 0;
    for (size_t end = h->commit_cnt; *cnt < end;) {
        size_t middle = *cnt + (end - *cnt) / 2;
        struct bucket *past;
        int rc = open_past(s, bucket, &h->commits[middle], &past, error);
        if (rc) return rc;
        if (past && bucket_settings(past)->created_ms == bucket_settings(bucket)->created_ms)
            end = middle;
        else
            *cnt = middle + 1;
        bucket_release(past);
    }
    return DSDN_OK;
}

/* S3 clients empty a bucket before they delete it. */
static int open_last_with_files(struct client_space *s, struct bucket *bucket, struct bucket **past,
                                struct dsdn_error *error)
{
    struct bucket_history h = {0};
    size_t cnt = 0;
    bool found = false;
    int rc = client_bucket_history(s, bucket, &h, error);
    if (!rc) rc = count_earlier(s, bucket, &h, &cnt, error);
    while (!rc && cnt && !found) {
        bucket_release(*past);
        rc = open_past(s, bucket, &h.commits[--cnt], past, error);
        if (*past) rc = client_bucket_has_files(s, *past, &found, error);
        if (*past && !rc && !found) CLIENT_SPACE_AWAIT(rc, s, error, versions_exist(*past, &found, error));
    }
    bucket_history_free(&h);
    if (rc || found) return rc;
    return dsdn_fail(
        error, DSDN_E_NOT_FOUND,
        "the history has no deleted bucket %s with files; --at WHEN brings back the files of any kept state, and `dsdn undelete` single ones",
        bucket_settings(bucket)->name);
}

/* A gateway acknowledges writes long before the log has them.  So at a time between two commits, the bucket
 * also had the commit that was under way, and some writes of the one after that.  A writer's clock is
 * believed only if it agrees with the log's. */
static int add_acknowledged(struct client_space *s, struct bucket *bucket, const struct bucket_history *h,
                            size_t at, struct restore_request *request, struct bucket **past,
                            struct dsdn_error *error)
{
    for (; at < h->commit_cnt && h->commits[at].time_ms - request->time_ms < COMMIT_DELAY_MS; at++) {
        struct bucket *next;
        int rc = open_past(s, bucket, &h->commits[at], &next, error);
        if (!next) return rc;
        uint64_t begun_ms = restore_commit_ms(next);
        bool counts = bucket_settings(next)->created_ms <= request->time_ms &&
                      (!at || begun_ms >= h->commits[at - 1].time_ms);
        bool whole = counts && begun_ms <= request->time_ms;
        bool takes_over = whole || (counts && !*past);
        if (counts) memcpy(whole ? request->root : request->next_root, h->commits[at].root, 32);
        bucket_release(takes_over ? *past : next);
        if (takes_over) *past = next;
        if (!whole) break;
    }
    return DSDN_OK;
}

/* `why` says that no kept commit is as old. */
static int open_before_history(struct client_space *s, struct bucket *bucket, const struct bucket_history *h,
                               struct dsdn_error why, struct restore_request *request, struct bucket **past,
                               struct dsdn_error *error)
{
    const struct bucket_settings *now = bucket_settings(bucket);
    int rc =
        h->commits[0].generation == 1 ? add_acknowledged(s, bucket, h, 0, request, past, error) : DSDN_OK;
    if (rc || *past || (!now->deleted && now->features.versioning && request->time_ms >= now->created_ms))
        return rc;
    return client_fail(error, &why);
}

static int open_moment(struct client_space *s, struct bucket *bucket, const struct client_moment *moment,
                       struct bucket_history *h, struct restore_request *request, struct bucket **past,
                       struct dsdn_error *error)
{
    const struct bucket_past *commit = NULL;
    int rc = client_bucket_find(s, bucket, moment, h, &commit, &request->time_ms, error);
    if (rc && h->commit_cnt && !h->cursor && request->time_ms < h->commits[0].time_ms)
        return open_before_history(s, bucket, h, *error, request, past, error);
    if (rc || (rc = open_past(s, bucket, commit, past, error))) return rc;
    if (*past) memcpy(request->root, commit->root, 32);
    if (moment->kind == MOMENT_TIME && commit->time_ms < request->time_ms)
        rc = add_acknowledged(s, bucket, h, (size_t)(commit - h->commits) + 1, request, past, error);
    if (rc || *past) return rc;
    return dsdn_fail(error, DSDN_E_NOT_FOUND,
                     "the bucket had been deleted by then; `dsdn bucket history` shows its earlier states");
}

int client_bucket_source(struct client_space *s, struct bucket *bucket, const struct client_moment *moment,
                         struct restore_request *request, struct bucket **past, struct dsdn_error *error)
{
    struct bucket_history h = {0};
    struct space_status status;
    int rc = moment ? open_moment(s, bucket, moment, &h, request, past, error)
                    : open_last_with_files(s, bucket, past, error);
    bucket_history_free(&h);
    if (rc || moment) return rc;
    space_status(s->space, *past, &status);
    memcpy(request->root, status.root, 32);
    return DSDN_OK;
}
