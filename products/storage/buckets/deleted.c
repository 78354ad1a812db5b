/* deleted.c: looks below delete markers, and then in the kept commits from the newest back.
 *
 * All that a commit has changed is in its newest run.  So only the oldest commit and snapshots are read
 * whole. */
#include "products/storage/buckets/deleted.h"

#include "products/storage/buckets/history.h"
#include "products/storage/buckets/map.h"
#include "products/storage/buckets/restore_private.h"

#include <stdio.h>
#include <stdlib.h>

enum { STEP_ENTRIES = 4096, COMMITS_AHEAD = 8 };

struct deleted_search {
    struct bucket *bucket;
    char path[BUCKET_KEY_MAX + 2];
    struct draft found; /* has a tombstone for each key */
    unsigned work;

    struct version_cursor *versions; /* NULL: they have been read */
    struct bucket_history history;
    size_t next; /* counts commits, and then snapshots */
    struct bucket_commit commit;
    struct bucket_cursor *cursor; /* NULL: between two commits */
    bool ended;
};

struct deleted_search *deleted_search_new(struct bucket *b, const char *path)
{
    struct deleted_search *s = calloc(1, sizeof *s);
    if (!s) return NULL;
    s->bucket = b;
    (void)snprintf(s->path, sizeof s->path, "%s", path);
    if (!b->settings.features.versioning || (s->versions = version_cursor_new(b, bucket_key_of(path))))
        return s;
    free(s);
    return NULL;
}

void deleted_search_free(struct deleted_search *s)
{
    if (!s) return;
    version_cursor_free(s->versions);
    bucket_cursor_free(s->cursor);
    bucket_history_free(&s->history);
    draft_undo(&s->found, NULL);
    explicit_bzero(&s->commit, sizeof s->commit);
    free(s);
}

/* ---- searching; each function looks at one entry ---- */

static int search_versions(struct deleted_search *s, struct deleted_key *found, struct dsdn_error *error)
{
    struct bucket_entry *e;
    int rc = version_cursor_next(s->versions, &e, error);
    if (rc == DSDN_E_NOT_FOUND) {
        version_cursor_free(s->versions);
        s->versions = NULL;
        return DSDN_OK;
    }
    if (rc) return rc;
    if (!version_is_marker(e)) version_cursor_skip_key(s->versions);
    if (!version_is_marker(e) && version_replaced_ms(e) && bucket_path_has(s->path, e->key))
        found->entry = e;
    else
        free(e);
    return DSDN_OK;
}

static int newest_first(const void *left, const void *right)
{
    const struct bucket_snapshot *a = left, *b = right;
    return (a->commit.generation < b->commit.generation) - (a->commit.generation > b->commit.generation);
}

static void prefetch_commit(struct bucket *b, const struct bucket_past *past)
{
    struct dsdn_error ignored;
    struct pack_place place;
    uint64_t pack = bucket_root_pack(past->root);
    if (bucket_locate(b, pack, &place, &ignored)) return;
    uint32_t len = place.len < BUCKET_COMMIT_MAX ? place.len : BUCKET_COMMIT_MAX;
    bucket_prefetch(b, (struct bucket_span){pack, place.len - len, len});
}

/* It passes over the commits of an earlier bucket of this name, and those that were not shared with us. */
static int open_commit(struct deleted_search *s, struct dsdn_error *error)
{
    struct bucket_history *h = &s->history;
    struct bucket_commit *c = &s->commit;
    int rc = bucket_history_read(s->bucket, h, error);
    s->ended = !rc && s->next == h->commit_cnt + h->snapshot_cnt;
    if (rc || s->ended) return rc;
    if (!s->next && h->snapshot_cnt) qsort(h->snapshots, h->snapshot_cnt, sizeof *h->snapshots, newest_first);
    const struct bucket_past *past = s->next < h->commit_cnt ? &h->commits[h->commit_cnt - 1 - s->next]
                                                             : &h->snapshots[s->next - h->commit_cnt].commit;
    for (size_t i = s->next + 1; i <= s->next + COMMITS_AHEAD && i < h->commit_cnt; i++)
        prefetch_commit(s->bucket, &h->commits[h->commit_cnt - 1 - i]);
    if ((rc = bucket_load_commit(s->bucket, past->root, c, error)) && rc != DSDN_E_NOT_FOUND) return rc;
    s->next++;
    if (rc || c->settings.created_ms != s->bucket->settings.created_ms) return DSDN_OK;
    if (s->next < h->commit_cnt) index_keep_newest_run(c);
    if (!(s->cursor = index_cursor_new(s->bucket, c)))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a listing");
    bucket_cursor_seek(s->cursor, bucket_key_of(s->path));
    return DSDN_OK;
}

static bool is_found(struct deleted_search *s, struct dsdn_view key)
{
    const struct pending_key *node = pending_from(&s->found.keys, key);
    return node && !bucket_key_compare(node->latest->key, key);
}

static int search_commit(struct deleted_search *s, struct deleted_key *found, struct dsdn_error *error)
{
    struct dsdn_view key, value, current;
    int rc = index_cursor_peek(s->cursor, &key, &value, error);
    if (rc) return rc;
    if (!index_has_prefix(key, bucket_key_of(s->path)) || key.bytes[0] == BUCKET_INTERNAL) {
        bucket_cursor_free(s->cursor);
        s->cursor = NULL;
        return DSDN_OK;
    }
    if (index_is_object(value) && bucket_path_has(s->path, key) && !is_found(s, key)) {
        rc = index_find(s->bucket, NULL, key, &current, error);
        if (!rc && !index_is_object(current)) rc = bucket_entry_decode(key, value, &found->entry, error);
        found->generation = s->commit.generation;
    }
    if (!rc) index_cursor_skip(s->cursor);
    return rc;
}

int deleted_search_next(struct deleted_search *s, struct deleted_key *found, struct dsdn_error *error)
{
    int rc = index_ready(s->bucket, error);
    *found = (struct deleted_key){.entry = NULL};
    while (!rc && !found->entry && !s->ended) {
        if (++s->work % STEP_ENTRIES == 0)
            return space_yield(s->bucket->space, "looking for deleted keys", error);
        rc = s->versions ? search_versions(s, found, error)
             : s->cursor ? search_commit(s, found, error)
                         : open_commit(s, error);
    }
    if (!found->entry || !(rc = draft_delete(&s->found, found->entry->key, error))) return rc;
    free(found->entry);
    found->entry = NULL;
    return rc;
}

/* ---- bringing them back ---- */

/* *uncovers: the entry is a version of the head, and it is better to remove the markers above it than to copy
 * it. */
static int choose_way(struct bucket *b, const struct bucket_entry *e, bool *uncovers, bool *expires,
                      struct dsdn_error *error)
{
    struct bucket_entry *version = NULL;
    int rc = restore_would_expire(b, NULL, expires, error);
    if (!rc && version_replaced_ms(e))
        rc = versions_find(&(struct draft){.bucket = b}, e->key, version_state_of(e).id, &version, error);
    *uncovers = version && (!*expires || b->settings.features.lock.mode);
    free(version);
    return rc;
}

/* Each marker takes a transaction, so it can go on after AGAIN. */
static int remove_markers(struct bucket *b, const struct bucket_entry *wanted, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (bool covered = true; !rc && covered;) {
        struct bucket_entry *latest;
        if ((rc = version_get(b, wanted->key, NULL, &latest, error))) return rc;
        struct version_edit edit = {
            .action = VERSION_REMOVE, .change.entry = latest, .id = version_id_of(latest)};
        if ((covered = version_is_marker(latest)))
            rc = versions_edit(b, &edit, 1, TRANSACTION_AS_GUEST, NULL, error);
        else if (!restore_is_same(latest, wanted))
            rc = dsdn_fail(error, DSDN_E_EXISTS, "the key has been written again");
        if (!rc) rc = edit.refused;
        free(latest);
    }
    return rc;
}

int bucket_undelete_key(struct bucket *b, const struct bucket_entry *entry, struct dsdn_error *error)
{
    struct bucket_entry copy = *entry;
    struct dsdn_view current;
    bool uncovers = false, expires = false;
    int rc = index_ready(b, error);
    if (rc || (rc = choose_way(b, entry, &uncovers, &expires, error))) return rc;
    if (uncovers) return remove_markers(b, entry, error);
    if ((rc = index_find(b, NULL, entry->key, &current, error))) return rc;
    if (index_is_object(current)) return dsdn_fail(error, DSDN_E_EXISTS, "the key has been written again");
    if (expires) copy.time_ms = 0;
    return bucket_write(b, &(struct bucket_change){.entry = &copy, .conditional = true}, 1,
                        TRANSACTION_AS_GUEST, NULL, error);
}

int bucket_revert_key(struct bucket *b, const struct bucket_entry *version, struct dsdn_error *error)
{
    return bucket_write(b, &(struct bucket_change){.entry = version}, 1, TRANSACTION_AS_GUEST, NULL, error);
}
