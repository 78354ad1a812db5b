/* read.c: a bucket as its unpublished transactions and the runs of its head show it together. */
#include "sinks/buckets/private.h"

#include <stdlib.h>

static int ready(struct bucket *b, struct dsdn_error *error)
{
    int rc = bucket_follow(b, error);
    if (rc == DSDN_E_NOT_FOUND) return dsdn_fail(error, DSDN_E_IO, "the bucket is no longer shared with this key"); /* not the end of a listing */
    return !rc && b->settings.deleted ? dsdn_fail(error, DSDN_E_NOT_FOUND, "the bucket has been deleted") : rc;
}

/* NULL: the runs decide.  A change by compaction is passed over, because it may be older than what it would hide. */
static const struct change *visible_change(const struct bucket *b, const struct pending_key *node)
{
    const struct change *c = node->latest;
    while (c && c->transaction->header.flags & BUCKET_KEEP_VERSION) c = c->older;
    return c && c->transaction->header.serial > b->published && c->transaction->header.serial > b->cleared ? c : NULL;
}

static uint32_t visible_runs(const struct bucket *b)
{
    return b->cleared ? 0 : b->commit.run_cnt;
}

int bucket_get(struct bucket *b, struct dsdn_view key, struct bucket_entry **entry, struct dsdn_error *error)
{
    struct dsdn_view value;
    int rc = ready(b, error);
    if (rc) return rc;
    const struct pending_key *node = pending_from(&b->pending, key);
    if (node && visible_change(b, node) && !bucket_key_compare(node->latest->key, key)) {
        value = visible_change(b, node)->value;
    } else {
        const struct run_source source = bucket_source(b);
        rc = run_find(&source, b->commit.runs, visible_runs(b), key, &value, error);
        if (rc && rc != DSDN_E_NOT_FOUND) return rc;
    }
    if (rc || value.bytes[0] == BUCKET_DELETED) return dsdn_fail(error, DSDN_E_NOT_FOUND, "the bucket has no such key");
    return bucket_entry_decode(key, value, entry, error);
}

struct bucket_cursor {
    struct bucket *bucket;
    struct run_cursor *runs; /* at the first key from `from` on; NULL until it is needed */
    uint64_t view;
    size_t from_len;
    uint8_t from[BUCKET_RAW_KEY_MAX + 1]; /* the least key that may come next */
};

struct bucket_cursor *bucket_cursor_new(struct bucket *b)
{
    struct bucket_cursor *c = calloc(1, sizeof *c);
    if (!c) return NULL;
    c->bucket = b;
    b->users++;
    return c;
}

void bucket_cursor_free(struct bucket_cursor *c)
{
    if (!c) return;
    if (c->runs) run_cursor_free(c->runs);
    bucket_release(c->bucket);
    free(c);
}

void bucket_cursor_seek(struct bucket_cursor *c, struct dsdn_view key)
{
    c->from_len = key.len < sizeof c->from ? key.len : sizeof c->from;
    if (c->from_len) memmove(c->from, key.bytes, c->from_len);
    if (c->runs) run_cursor_seek(c->runs, (struct dsdn_view){c->from, c->from_len});
}

static int open_runs(struct bucket_cursor *c, struct dsdn_error *error)
{
    struct bucket *b = c->bucket;
    if (c->runs && c->view == b->view) return DSDN_OK;
    if (c->runs) run_cursor_free(c->runs);
    const struct run_source source = bucket_source(b);
    c->runs = run_cursor_new(&source, b->commit.runs, visible_runs(b));
    if (!c->runs) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a listing");
    c->view = b->view;
    run_cursor_seek(c->runs, (struct dsdn_view){c->from, c->from_len});
    return DSDN_OK;
}

int bucket_cursor_next(struct bucket_cursor *c, struct bucket_entry **entry, struct dsdn_error *error)
{
    struct bucket *b = c->bucket;
    int rc = ready(b, error);
    if (!rc) rc = open_runs(c, error);
    if (rc) return rc;
    const struct pending_key *node = pending_from(&b->pending, (struct dsdn_view){c->from, c->from_len});
    for (;;) {
        struct dsdn_view key, value;
        rc = run_cursor_peek(c->runs, &key, &value, error);
        if (rc && rc != DSDN_E_NOT_FOUND) return rc;
        int order = 1; /* of the spool's key beside the runs' */
        for (; node && (order = rc ? -1 : bucket_key_compare(node->latest->key, key)) <= 0 && !visible_change(b, node); order = 1)
            node = node->next[0];
        if (order > 0 && rc) return rc;
        if (order <= 0) {
            key = node->latest->key;
            value = visible_change(b, node)->value;
            node = node->next[0];
        }
        bool found = value.bytes[0] != BUCKET_DELETED;
        if (found && (rc = bucket_entry_decode(key, value, entry, error))) return rc;
        memcpy(c->from, key.bytes, key.len);
        c->from[key.len] = 0;
        c->from_len = key.len + 1;
        if (order >= 0) run_cursor_skip(c->runs);
        if (found) return DSDN_OK;
    }
}
