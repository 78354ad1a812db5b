/* bucket_undelete.c: brings the entries of a deleted bucket back from its history.  No content is copied. */
#include "client/bucket_history.h"

#include "sinks/files/format.h"

#include <stdlib.h>

enum { TURN_ENTRIES = 1024 };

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
    }
    bucket_history_free(&h);
    if (rc || found) return rc;
    return dsdn_fail(
        error, DSDN_E_NOT_FOUND,
        "the history has no deleted bucket %s with files; --at WHEN brings back the files of any kept state",
        bucket_settings(bucket)->name);
}

static int open_source(struct client_space *s, struct bucket *bucket, const struct client_moment *moment,
                       struct bucket **past, struct dsdn_error *error)
{
    int rc;
    if (!moment) return open_last_with_files(s, bucket, past, error);
    CLIENT_SPACE_AWAIT(rc, s, error, space_visit(s->space, bucket_id(bucket), NULL, past, error));
    return rc ? rc : client_bucket_rewind(s, moment, past, error);
}

/* ---- the bucket ---- */

static bool has_other_readers(const struct bucket_settings *now, const struct bucket_settings *then)
{
    uint32_t common = 0;
    for (uint32_t i = 0; i < now->reader_cnt; i++)
        for (uint32_t j = 0; j < then->reader_cnt; j++)
            common += dsdn_equal32(now->readers[i], then->readers[j]);
    return common < now->reader_cnt || (now->enc == DSDN_FILE_PLAIN) != (then->enc == DSDN_FILE_PLAIN);
}

static int prepare_bucket(struct client_space *s, struct bucket *bucket, const struct bucket_settings *then,
                          struct dsdn_error *error)
{
    bool exists = !bucket_settings(bucket)->deleted;
    if (exists && has_other_readers(bucket_settings(bucket), then))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "bucket %s has other readers now than it had then; download the files with `dsdn "
                         "sync dsdn://%s FOLDER --at WHEN`",
                         then->name, then->name);
    if (exists && bucket_writable(bucket, 0, error) == DSDN_E_LOCKED) return DSDN_E_LOCKED;
    int rc = client_space_fund(s, &(struct space_need){.copies = then->copies}, error);
    if (!rc && !exists) CLIENT_SPACE_AWAIT(rc, s, error, space_create(s->space, then, NULL, NULL, error));
    return rc;
}

/* ---- entries ---- */

static int add_if_missing(struct client_space *s, struct bucket *bucket, const struct bucket_entry *entry,
                          struct undeletion *result, struct dsdn_error *error)
{
    struct bucket_entry *present = NULL;
    bool is_file = entry->key.bytes[0] != BUCKET_INTERNAL;
    int rc;
    CLIENT_SPACE_AWAIT(rc, s, error, bucket_get(bucket, entry->key, &present, error));
    free(present);
    result->skipped += !rc && is_file;
    if (rc != DSDN_E_NOT_FOUND) return rc;
    CLIENT_SPACE_AWAIT(rc, s, error,
                       bucket_write(bucket, &(struct bucket_change){.entry = entry, .conditional = true}, 1,
                                    0, NULL, error));
    result->restored += !rc && is_file;
    return rc;
}

/* The keys are in this order: files, configuration, and then the history, snapshots and open uploads. */
static int copy_entries(struct client_space *s, struct bucket *past, struct bucket *bucket,
                        bool with_configuration, struct undeletion *result, struct dsdn_error *error)
{
    struct bucket_cursor *cursor = bucket_cursor_new(past);
    int rc = cursor ? DSDN_OK : fail_memory(error);
    for (uint64_t seen = 1; !rc; seen++) {
        struct bucket_entry *e = NULL;
        CLIENT_SPACE_AWAIT(rc, s, error, bucket_cursor_next(cursor, &e, error));
        bool wanted = !rc && (e->key.bytes[0] != BUCKET_INTERNAL ||
                              (with_configuration && e->key.bytes[1] < BUCKET_HISTORY));
        if (rc == DSDN_E_NOT_FOUND) rc = DSDN_OK;
        if (wanted) rc = add_if_missing(s, bucket, e, result, error);
        free(e);
        if (!wanted) break;
        if (!rc && seen % TURN_ENTRIES == 0) rc = client_space_turn(s, error);
    }
    bucket_cursor_free(cursor);
    return rc;
}

int client_bucket_undelete(struct client_space *s, struct bucket *bucket, const struct client_moment *moment,
                           struct undeletion *result, struct dsdn_error *error)
{
    struct bucket *past = NULL;
    struct space_status source = {.generation = 0};
    int rc = client_space_flush(s, error);
    bool was_deleted = bucket_settings(bucket)->deleted;
    if (!rc) rc = open_source(s, bucket, moment, &past, error);
    if (!rc) space_status(s->space, past, &source);
    *result = (struct undeletion){.generation = source.generation};
    if (!rc) rc = prepare_bucket(s, bucket, bucket_settings(past), error);
    if (!rc) rc = copy_entries(s, past, bucket, was_deleted, result, error);
    bucket_release(past);
    return rc ? rc : client_space_flush(s, error);
}
