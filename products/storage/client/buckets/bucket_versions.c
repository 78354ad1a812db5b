#include "products/storage/client/buckets/bucket_versions.h"

#include "client/describe.h"
#include "log/array.h"
#include "products/storage/buckets/lock.h"

#include <stdlib.h>

enum { TURN_ENTRIES = 1024 };

static int fail_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a listing");
}

int client_version_get(struct client_space *s, struct bucket *bucket, const char *key, const char *version,
                       struct bucket_entry **entry, struct dsdn_error *error)
{
    struct version_id id;
    int rc = version_id_parse(version, &id, error);
    if (!rc) CLIENT_SPACE_AWAIT(rc, s, error, version_get(bucket, bucket_key_of(key), &id, entry, error));
    return rc == DSDN_E_NOT_FOUND ? dsdn_fail(error, rc, "\"%.200s\" has no version %s", key, version) : rc;
}

int client_version_remove(struct client_space *s, struct bucket *bucket, const struct bucket_entry *version,
                          bool privileged, struct dsdn_error *error)
{
    struct version_edit edit = {.action = VERSION_REMOVE,
                                .change.entry = version,
                                .privileged = privileged,
                                .id = version_id_of(version)};
    const struct version_lock lock = lock_of(version);
    int rc;
    if (!s->options.writes) return lock_check_remove(&lock, lock_now(bucket), privileged, error);
    CLIENT_SPACE_AWAIT(rc, s, error, versions_edit(bucket, &edit, 1, 0, NULL, error));
    return rc ? rc : edit.refused;
}

/* ---- listings ---- */

int client_versions_list(struct client_space *s, struct bucket *bucket, const char *path,
                         client_version_fn *each, void *self, struct dsdn_error *error)
{
    struct version_cursor *cursor = version_cursor_new(bucket, bucket_key_of(path));
    int rc = cursor ? DSDN_OK : fail_memory(error);
    for (uint64_t seen = 1; !rc; seen++) {
        struct bucket_entry *e;
        CLIENT_SPACE_AWAIT(rc, s, error, version_cursor_next(cursor, &e, error));
        if (rc == DSDN_E_NOT_FOUND && !bucket_settings(bucket)->deleted) rc = DSDN_OK;
        if (!e) break;
        if (bucket_path_has(path, e->key))
            rc = each(self, e, 0, error);
        else
            version_cursor_skip_key(cursor);
        free(e);
        if (!rc && seen % TURN_ENTRIES == 0) rc = client_space_turn(s, error);
    }
    version_cursor_free(cursor);
    return rc;
}

struct deleted_keys {
    struct deleted_key *items;
    size_t cnt, cap;
};

static int collect(struct client_space *s, struct deleted_search *search, struct deleted_keys *list,
                   struct dsdn_error *error)
{
    for (int rc;; list->cnt++) {
        if (!ARRAY_ROOM(list->items, list->cnt, list->cap)) return fail_memory(error);
        CLIENT_SPACE_AWAIT(rc, s, error, deleted_search_next(search, &list->items[list->cnt], error));
        if (rc || !list->items[list->cnt].entry) return rc;
    }
}

static int compare_keys(const void *left, const void *right)
{
    const struct deleted_key *a = left, *b = right;
    return bucket_key_compare(a->entry->key, b->entry->key);
}

int client_deleted_list(struct client_space *s, struct bucket *bucket, const char *path,
                        client_version_fn *each, void *self, struct dsdn_error *error)
{
    struct deleted_keys list = {.cnt = 0};
    struct deleted_search *search = deleted_search_new(bucket, path);
    int rc = search ? collect(s, search, &list, error) : fail_memory(error);
    deleted_search_free(search);
    if (list.cnt) qsort(list.items, list.cnt, sizeof *list.items, compare_keys);
    for (size_t i = 0; i < list.cnt; i++) {
        if (!rc) rc = each(self, list.items[i].entry, list.items[i].generation, error);
        free(list.items[i].entry);
    }
    free(list.items);
    return rc;
}

void client_describe_version(struct dsdn_text *t, const struct bucket_entry *e, uint64_t generation)
{
    const struct version_lock lock = lock_of(e);
    char id[VERSION_TEXT_CAP], etag[BUCKET_ETAG_CAP];
    if (t->failed) return;
    version_id_text(version_id_of(e), id);
    bucket_entry_etag(e, etag);
    client_describe_name(t, "key", (const char *)e->key.bytes);
    client_describe_name(t, "version_id", generation ? NULL : id);
    client_describe_bool(t, "latest", !generation && !version_replaced_ms(e));
    client_describe_bool(t, "marker", version_is_marker(e));
    dsdn_text_member_u64(t, "size", e->size);
    dsdn_text_member_u64(t, "time_ms", e->time_ms);
    client_describe_name(t, "etag", version_is_marker(e) ? NULL : etag);
    if (generation) dsdn_text_member_u64(t, "generation", generation);
    if (lock.mode) dsdn_text_member_string(t, "lock_mode", lock_mode_name(lock.mode));
    if (lock.mode) dsdn_text_member_u64(t, "locked_ms", lock.until_ms);
    if (lock.hold) client_describe_bool(t, "legal_hold", true);
}
