#include "products/storage/buckets/draft.h"

#include "products/storage/buckets/read.h"

#include <stdlib.h>

static int fail_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a write to a bucket");
}

void draft_undo(struct draft *d, const struct draft_change *last)
{
    for (; d->last != last; d->cnt--) {
        struct draft_change *c = d->last;
        pending_remove(&d->keys, &c->change);
        d->bytes -= c->change.value.len;
        d->last = c->before;
        free(c);
    }
}

/* It takes `c`, which may be NULL. */
static int add(struct draft *d, struct draft_change *c, struct dsdn_view key, struct dsdn_view value,
               struct dsdn_error *error)
{
    if (!c) return fail_memory(error);
    c->change = (struct change){.key = key, .value = value, .role = ROLE_SHOWS};
    c->before = d->last;
    if (!pending_add(&d->keys, &c->change)) return free(c), fail_memory(error);
    d->last = c;
    d->cnt++;
    d->bytes += value.len;
    return DSDN_OK;
}

int draft_borrow(struct draft *d, struct dsdn_view key, struct dsdn_view value, struct dsdn_error *error)
{
    return add(d, malloc(sizeof(struct draft_change)), key, value, error);
}

int draft_put(struct draft *d, struct dsdn_view key, const struct bucket_entry *entry,
              struct dsdn_error *error)
{
    struct bucket_entry e = *entry;
    size_t len;
    e.key = key;
    e.version = d->version;
    int rc = bucket_entry_len(&e, &len, error);
    if (rc) return rc;
    struct draft_change *c = malloc(sizeof *c + key.len + len);
    if (!c) return fail_memory(error);
    bucket_entry_encode(&e, mempcpy(c->bytes, key.bytes, key.len));
    const struct dsdn_view value = {c->bytes + key.len, len};
    if (!d->likely || bucket_key_compare(d->likely->key, key) || bucket_key_compare(d->likely->value, value))
        return add(d, c, (struct dsdn_view){c->bytes, key.len}, value, error);
    free(c);
    return draft_borrow(d, d->likely->key, d->likely->value, error);
}

int draft_delete(struct draft *d, struct dsdn_view key, struct dsdn_error *error)
{
    return draft_put(d, key, &(struct bucket_entry){.kind = BUCKET_DELETED}, error);
}

int draft_get(struct draft *d, struct dsdn_view key, struct dsdn_view name, struct bucket_entry **entry,
              struct dsdn_error *error)
{
    const struct pending_key *node = pending_from(&d->keys, key);
    struct dsdn_view value;
    int rc = DSDN_OK;
    *entry = NULL;
    if (node && !bucket_key_compare(node->latest->key, key))
        value = node->latest->value;
    else
        rc = index_find(d->bucket, d->commit, key, &value, error);
    return rc || !index_is_object(value) ? rc : bucket_entry_decode(name, value, entry, error);
}

int draft_first(struct draft *d, struct dsdn_view from, size_t prefix_len, struct dsdn_view name,
                struct bucket_entry **entry, struct dsdn_error *error)
{
    const struct pending_key *node = pending_from(&d->keys, from);
    struct bucket_cursor *cursor = index_cursor_new(d->bucket, d->commit);
    struct dsdn_view key, value;
    int rc;
    *entry = NULL;
    if (!cursor) return fail_memory(error);
    bucket_cursor_seek(cursor, from);
    while (!(rc = index_cursor_peek(cursor, &key, &value, error))) {
        int order = node ? index_order(node->latest->key, key) : 1;
        if (order <= 0) {
            key = node->latest->key;
            value = node->latest->value;
            node = node->next[0];
        }
        if (!index_has_prefix(key, (struct dsdn_view){from.bytes, prefix_len})) break;
        if (index_is_object(value)) {
            rc = bucket_entry_decode(name, value, entry, error);
            break;
        }
        if (order >= 0) index_cursor_skip(cursor);
    }
    bucket_cursor_free(cursor);
    return rc;
}
