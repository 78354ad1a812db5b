/* read.c: a bucket as its unpublished transactions and the runs of its head show it together. */
#include "products/storage/buckets/read.h"

#include "products/storage/buckets/private.h"

#include <stdlib.h>

int index_ready(struct bucket *b, struct dsdn_error *error)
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

static const struct bucket_run *visible_runs(const struct bucket *b, const struct bucket_commit *commit, uint32_t *cnt)
{
    *cnt = commit ? commit->run_cnt : b->cleared ? 0 : b->commit.run_cnt;
    return commit ? commit->runs : b->commit.runs;
}

int index_find(struct bucket *b, const struct bucket_commit *commit, struct dsdn_view key, struct dsdn_view *value, struct dsdn_error *error)
{
    const struct pending_key *node = commit ? NULL : pending_from(&b->pending, key);
    const struct change *change = node && !bucket_key_compare(node->latest->key, key) ? visible_change(b, node) : NULL;
    if (change) {
        *value = change->value;
        return DSDN_OK;
    }
    uint32_t cnt;
    const struct bucket_run *runs = visible_runs(b, commit, &cnt);
    const struct run_source source = bucket_source(b);
    int rc = run_find(&source, runs, cnt, key, value, error);
    if (rc) *value = (struct dsdn_view){NULL, 0};
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

int bucket_get(struct bucket *b, struct dsdn_view key, struct bucket_entry **entry, struct dsdn_error *error)
{
    struct dsdn_view value;
    int rc = index_ready(b, error);
    if (rc || (rc = index_find(b, NULL, key, &value, error))) return rc;
    if (!index_is_object(value)) return dsdn_fail(error, DSDN_E_NOT_FOUND, "the bucket has no such key");
    return bucket_entry_decode(key, value, entry, error);
}

struct bucket_cursor {
    struct bucket *bucket;
    const struct bucket_commit *commit;
    struct run_cursor *runs; /* at the first key from `from` on; NULL until it is needed */
    uint64_t view;

    bool peeked;     /* the following is set */
    uint64_t serial; /* of the space at that time */
    bool in_runs;    /* they have the key too */
    struct dsdn_view key, value;

    size_t from_len;
    uint8_t from[BUCKET_RAW_KEY_MAX + 1]; /* the least key that may come next */
};

struct bucket_cursor *index_cursor_new(struct bucket *b, const struct bucket_commit *commit)
{
    struct bucket_cursor *c = calloc(1, sizeof *c);
    if (!c) return NULL;
    c->bucket = b;
    c->commit = commit;
    b->users++;
    return c;
}

struct bucket_cursor *bucket_cursor_new(struct bucket *b)
{
    return index_cursor_new(b, NULL);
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
    c->peeked = false;
    c->from_len = key.len < sizeof c->from ? key.len : sizeof c->from;
    if (c->from_len) memmove(c->from, key.bytes, c->from_len);
    if (c->runs) run_cursor_seek(c->runs, (struct dsdn_view){c->from, c->from_len});
}

static int open_runs(struct bucket_cursor *c, struct dsdn_error *error)
{
    struct bucket *b = c->bucket;
    uint32_t cnt;
    if (c->runs && (c->commit || c->view == b->view)) return DSDN_OK;
    if (c->runs) run_cursor_free(c->runs);
    const struct run_source source = bucket_source(b);
    const struct bucket_run *runs = visible_runs(b, c->commit, &cnt);
    c->peeked = false;
    c->runs = run_cursor_new(&source, runs, cnt);
    if (!c->runs) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a listing");
    c->view = b->view;
    run_cursor_seek(c->runs, (struct dsdn_view){c->from, c->from_len});
    return DSDN_OK;
}

static int find_next(struct bucket_cursor *c, struct dsdn_error *error)
{
    struct bucket *b = c->bucket;
    int order, rc = run_cursor_peek(c->runs, &c->key, &c->value, error);
    if (rc && rc != DSDN_E_NOT_FOUND) return rc;
    if (rc) c->key = c->value = (struct dsdn_view){NULL, 0};
    c->in_runs = !rc;
    c->peeked = true;
    c->serial = b->space->serial;
    if (c->commit || !b->unpublished) return DSDN_OK;
    for (const struct pending_key *node = pending_from(&b->pending, (struct dsdn_view){c->from, c->from_len});
         node && (order = index_order(node->latest->key, c->key)) <= 0; node = node->next[0]) {
        const struct change *change = visible_change(b, node);
        if (!change) continue;
        c->key = change->key;
        c->value = change->value;
        c->in_runs = !order;
        break;
    }
    return DSDN_OK;
}

int index_cursor_peek(struct bucket_cursor *c, struct dsdn_view *key, struct dsdn_view *value, struct dsdn_error *error)
{
    int rc = open_runs(c, error);
    if (!rc && (!c->peeked || c->serial != c->bucket->space->serial)) rc = find_next(c, error);
    *key = c->key;
    *value = c->value;
    return rc;
}

void index_cursor_skip(struct bucket_cursor *c)
{
    memcpy(c->from, c->key.bytes, c->key.len);
    c->from[c->key.len] = 0;
    c->from_len = c->key.len + 1;
    c->peeked = false;
    if (c->in_runs) run_cursor_skip(c->runs);
}

int bucket_cursor_next(struct bucket_cursor *c, struct bucket_entry **entry, struct dsdn_error *error)
{
    int rc = c->commit ? DSDN_OK : index_ready(c->bucket, error);
    for (unsigned skips = 0; !rc && skips < INDEX_STEP_SKIPS; skips++) {
        struct dsdn_view key, value;
        if ((rc = index_cursor_peek(c, &key, &value, error))) return rc;
        if (!key.len) return dsdn_fail(error, DSDN_E_NOT_FOUND, "the bucket has no more keys");
        bool found = index_is_object(value);
        if (found && (rc = bucket_entry_decode(key, value, entry, error))) return rc;
        index_cursor_skip(c);
        if (found) return DSDN_OK;
    }
    return rc ? rc : space_yield(c->bucket->space, "passing deleted keys", error);
}
