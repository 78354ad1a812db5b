/* versions_read.c: looks up and lists versions. */
#include "products/storage/buckets/versions_private.h"

#include <stdlib.h>

int version_get(struct bucket *b, struct dsdn_view key, const struct version_id *id,
                struct bucket_entry **entry, struct dsdn_error *error)
{
    struct draft d = {.bucket = b};
    int rc = index_ready(b, error);
    *entry = NULL;
    if (!rc && !bucket_key_check(key, NULL))
        rc = !id                       ? versions_latest(&d, key, entry, error)
             : version_id_is_null(*id) ? versions_find_null(&d, key, entry, error)
                                       : versions_find(&d, key, *id, entry, error);
    if (rc || *entry) return rc;
    return dsdn_fail(error, DSDN_E_NOT_FOUND,
                     id ? "the key has no such version" : "the bucket has no such key");
}

int versions_exist(struct bucket *b, bool *any, struct dsdn_error *error)
{
    static const uint8_t table[] = {BUCKET_INTERNAL, BUCKET_VERSIONS};
    const struct dsdn_view from = {table, sizeof table};
    struct bucket_entry *first = NULL;
    int rc = index_ready(b, error);
    if (!rc && b->settings.features.versioning)
        rc = draft_first(&(struct draft){.bucket = b}, from, from.len, from, &first, error);
    *any = first != NULL;
    free(first);
    return rc;
}

/* ---- listing ---- */

/* Its two cursors pass tombstones in step, so that neither runs far ahead of a page.  A write can move a
 * version from one to the other, so both then return to the start of the key. */
struct version_cursor {
    struct bucket *bucket;
    const struct bucket_commit *commit;
    struct bucket_cursor *current, *others;
    bool placed;           /* they are at the position below */
    uint64_t serial, view; /* of the space and the bucket at that time */

    enum { BEFORE_KEY, AFTER_ID, AFTER_NULL } within;
    struct version_id id;
    size_t key_len, prefix_len;
    uint8_t key[BUCKET_KEY_MAX + 2], prefix[BUCKET_KEY_MAX + 1];
};

static size_t copy_key(uint8_t *to, struct dsdn_view key)
{
    size_t len = key.len <= BUCKET_KEY_MAX ? key.len : BUCKET_KEY_MAX + 1;
    if (len) memmove(to, key.bytes, len);
    return len;
}

static struct dsdn_view key_of(const struct version_cursor *c)
{
    return (struct dsdn_view){c->key, c->key_len};
}

struct version_cursor *version_cursor_over(struct bucket *b, const struct bucket_commit *commit,
                                           struct dsdn_view prefix)
{
    struct version_cursor *c = calloc(1, sizeof *c);
    if (!c) return NULL;
    c->bucket = b;
    c->commit = commit;
    c->current = index_cursor_new(b, commit);
    c->others = index_cursor_new(b, commit);
    c->prefix_len = copy_key(c->prefix, prefix);
    version_cursor_seek(c, prefix, NULL);
    if (c->current && c->others) return c;
    version_cursor_free(c);
    return NULL;
}

struct version_cursor *version_cursor_new(struct bucket *b, struct dsdn_view prefix)
{
    return version_cursor_over(b, NULL, prefix);
}

void version_cursor_free(struct version_cursor *c)
{
    if (!c) return;
    bucket_cursor_free(c->current);
    bucket_cursor_free(c->others);
    free(c);
}

/* No key has a zero byte, so the least one after this has a 1 appended. */
void version_cursor_skip_key(struct version_cursor *c)
{
    if (c->key_len < sizeof c->key) c->key[c->key_len++] = 1;
    c->within = BEFORE_KEY;
    c->placed = false;
}

void version_cursor_seek(struct version_cursor *c, struct dsdn_view key, const struct version_id *after)
{
    const struct dsdn_view prefix = {c->prefix, c->prefix_len};
    bool early = bucket_key_compare(key, prefix) < 0;
    size_t len = copy_key(c->key, early ? prefix : key);
    c->key_len = strnlen((const char *)c->key, len);
    c->within = early || !after ? BEFORE_KEY : version_id_is_null(*after) ? AFTER_NULL : AFTER_ID;
    c->placed = false;
    if (after) c->id = *after;
    if (c->key_len < len) version_cursor_skip_key(c);
}

static int resolve_null(struct version_cursor *c, struct dsdn_error *error)
{
    struct draft d = {.bucket = c->bucket, .commit = c->commit};
    struct bucket_entry *found;
    int rc = versions_find_null(&d, key_of(c), &found, error);
    if (rc) return rc;
    c->within = found ? AFTER_ID : BEFORE_KEY;
    if (found) c->id = version_state_of(found).id;
    free(found);
    return DSDN_OK;
}

static int place(struct version_cursor *c, struct dsdn_error *error)
{
    struct bucket *b = c->bucket;
    uint8_t bytes[BUCKET_RAW_KEY_MAX];
    int rc = c->commit ? DSDN_OK : index_ready(b, error);
    if (rc || (c->placed && (c->commit || (c->serial == b->space->serial && c->view == b->view)))) return rc;
    if (c->within == AFTER_NULL && (rc = resolve_null(c, error))) return rc;
    bucket_cursor_seek(c->current, key_of(c));
    bucket_cursor_seek(c->others, version_key(BUCKET_VERSIONS, key_of(c), NULL, bytes));
    c->placed = true;
    c->serial = b->space->serial;
    c->view = b->view;
    return DSDN_OK;
}

struct candidate {
    struct bucket_cursor *cursor;
    struct dsdn_view key, value; /* the user's key; empty at the end */
    bool is_older;
    struct version_id id; /* of an older one */
};

static int peek(struct version_cursor *c, struct candidate *next, struct dsdn_error *error)
{
    struct candidate current = {.cursor = c->current}, other = {.cursor = c->others};
    struct dsdn_view index_key;
    int rc = index_cursor_peek(c->current, &current.key, &current.value, error);
    if (rc || (rc = index_cursor_peek(c->others, &index_key, &other.value, error))) return rc;
    if (current.key.len && current.key.bytes[0] == BUCKET_INTERNAL) current.key.len = 0;
    other.key = version_key_parse(BUCKET_VERSIONS, index_key, &other.id);
    other.is_older = index_key.len == 3 + other.key.len + VERSION_ID_LEN;
    *next = index_order(current.key, other.key) <= 0 ? current : other;
    if (!index_has_prefix(next->key, (struct dsdn_view){c->prefix, c->prefix_len}))
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "the bucket has no more versions");
    return next->key.len > BUCKET_KEY_MAX
               ? dsdn_fail(error, DSDN_E_MALFORMED, "a key of the bucket is too long")
               : DSDN_OK;
}

/* Passes one entry of the index.  *entry stays NULL if that is not to be listed. */
static int advance(struct version_cursor *c, struct bucket_entry **entry, struct dsdn_error *error)
{
    uint8_t bytes[BUCKET_RAW_KEY_MAX];
    struct candidate next = {.cursor = NULL};
    int rc = peek(c, &next, error);
    if (rc) return rc;
    if (bucket_key_compare(next.key, key_of(c))) {
        c->key_len = copy_key(c->key, next.key);
        c->within = BEFORE_KEY;
    }
    if (c->within == AFTER_ID && next.is_older && version_id_compare(next.id, c->id) > 0) {
        bucket_cursor_seek(c->others, version_key(BUCKET_VERSIONS, key_of(c), &c->id, bytes));
        return DSDN_OK;
    }
    if (index_is_object(next.value) && (rc = bucket_entry_decode(next.key, next.value, entry, error)))
        return rc;
    index_cursor_skip(next.cursor);
    if (!next.is_older && !*entry) return DSDN_OK;
    if (!next.is_older) next.id = version_state_of(*entry).id;
    if (c->within == AFTER_ID && version_id_compare(next.id, c->id) >= 0) {
        free(*entry);
        *entry = NULL;
    } else {
        c->within = AFTER_ID;
        c->id = next.id;
    }
    return DSDN_OK;
}

int version_cursor_next(struct version_cursor *c, struct bucket_entry **entry, struct dsdn_error *error)
{
    int rc = place(c, error);
    *entry = NULL;
    for (unsigned skips = 0; !rc && !*entry && skips < INDEX_STEP_SKIPS; skips++)
        rc = advance(c, entry, error);
    return rc || *entry ? rc : space_yield(c->bucket->space, "passing removed versions", error);
}
