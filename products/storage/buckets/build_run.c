/* build_run.c: sorts the changes of a commit, and merges them with the newest runs into one. */
#include "products/storage/buckets/build_private.h"

#include "log/array.h"

#include <stdlib.h>

enum { STEP_BYTES = 2 << 20, OWN_PACK_BYTES = 1 << 20 };

static int compare_items(const void *left, const void *right)
{
    const struct build_item *a = left, *b = right;
    int order = bucket_key_compare(a->key, b->key);
    return order ? order : (a->order > b->order) - (a->order < b->order);
}

int build_append(struct bucket *b, struct dsdn_view bytes, enum packs_how how, struct bucket_span *span,
                 struct dsdn_error *error)
{
    int rc = packs_append(b->space->packs, &b->id, b->attempt->builder->lane, bytes, how, span, error);
    if (!rc) b->attempt->appended += bytes.len;
    if (!rc) packs_keep_loose(b->space->packs, &b->id, span->pack);
    return rc || (pack_set_add(&b->attempt->needs, span->pack) &&
                  pack_set_add(&b->attempt->index, span->pack))
               ? rc
               : build_no_memory(error);
}

int build_append_block(void *self, struct dsdn_view block, struct bucket_span *span, struct dsdn_error *error)
{
    return build_append(self, block, PACKS_WHOLE, span, error);
}

static struct run_cursor *open_history(struct bucket *b)
{
    static const uint8_t first[] = {BUCKET_INTERNAL, BUCKET_HISTORY};
    const struct run_source source = bucket_source(b);
    struct run_cursor *cursor =
        run_cursor_new(&source, b->commit.runs, b->attempt->builder->forgets ? 0 : b->commit.run_cnt);
    if (cursor) run_cursor_seek(cursor, (struct dsdn_view){first, sizeof first});
    return cursor;
}

/* A run is merged with the one before it while it has at least a quarter of that one's size.  The commit
 * keeps the others. */
int build_begin_merge(struct bucket *b, struct dsdn_error *error)
{
    struct bucket_commit *c = &b->attempt->commit;
    struct builder *u = b->attempt->builder;
    uint32_t kept = c->run_cnt;
    uint64_t bytes = u->bytes;
    if (u->cnt) qsort(u->items, u->cnt, sizeof *u->items, compare_items);
    while (kept && (u->merge_all || kept == BUCKET_RUNS_MAX || bytes >= c->runs[kept - 1].bytes / 4))
        bytes += c->runs[--kept].bytes;
    /* It must not keep a pack with deleted objects alive, and the map must not keep one with any objects
     * loose. */
    u->own_lane.fresh = u->forgets || c->settings.deleted || map_build_writes(b->attempt);
    if (bytes > OWN_PACK_BYTES || u->restoring || u->own_lane.fresh) u->lane = &u->own_lane;
    const struct run_source source = bucket_source(b);
    u->older = u->only_history ? open_history(b) : run_cursor_new(&source, c->runs + kept, c->run_cnt - kept);
    u->writer = run_writer_new(&(struct run_sink){build_append_block, b}, c->settings.enc);
    c->run_cnt = kept;
    return u->older && u->writer ? DSDN_OK : build_no_memory(error);
}

static int set_generation(struct builder *u, struct dsdn_view *value, uint64_t generation,
                          struct dsdn_error *error)
{
    if (bucket_value_version(value->bytes).generation) return DSDN_OK;
    if (!ARRAY_RESERVE(u->value, u->value_cap, value->len)) return build_no_memory(error);
    value->bytes = memcpy(u->value, value->bytes, value->len);
    dsdn_store64(u->value + BUCKET_VALUE_GENERATION_AT, generation);
    return DSDN_OK;
}

/* The oldest run has nothing to hide.  It keeps tombstones only as long as another writer is likely to need
 * them for judging. */
static bool is_spent(const struct attempt *a, struct dsdn_view value)
{
    enum { GENERATIONS = 8 };
    if (value.bytes[0] != BUCKET_DELETED || a->commit.run_cnt) return false;
    return a->builder->merge_all ||
           bucket_value_version(value.bytes).generation + GENERATIONS < a->commit.generation;
}

static int write_oldest(struct builder *u, struct dsdn_error *error)
{
    size_t len = u->oldest_len;
    u->oldest_len = 0;
    if (!len) return DSDN_OK;
    return run_writer_add(u->writer, (struct dsdn_view){u->oldest, HISTORY_KEY_LEN},
                          (struct dsdn_view){u->oldest + HISTORY_KEY_LEN, len}, error);
}

/* Of the commits that became the head before the horizon, only the last can still be kept.  So each is held
 * back until the next entry is known.  The others need no tombstones, because a gap ends the history. */
static int write_entry(struct builder *u, struct dsdn_view key, struct dsdn_view value,
                       struct dsdn_error *error)
{
    if (history_is_key(key) && u->forgets) return DSDN_OK;
    if (history_is_key(key) && dsdn_load64_be(key.bytes + 2) <= u->horizon_ms &&
        value.len <= sizeof u->oldest - key.len) {
        memcpy(mempcpy(u->oldest, key.bytes, key.len), value.bytes, value.len);
        u->oldest_len = value.len;
        return DSDN_OK;
    }
    int rc = write_oldest(u, error);
    return rc ? rc : run_writer_add(u->writer, key, value, error);
}

/* A bucket with a damaged index can still be deleted.  Nodes that merely do not answer are waited for. */
static int peek_older(struct bucket *b, struct dsdn_view *key, struct dsdn_view *value,
                      struct dsdn_error *error)
{
    struct builder *u = b->attempt->builder;
    int rc = u->history_lost ? DSDN_E_NOT_FOUND : run_cursor_peek(u->older, key, value, error);
    if (!u->only_history || rc == DSDN_E_NOT_FOUND || rc == DSDN_E_AGAIN || rc == DSDN_E_NO_MEMORY) return rc;
    if (!rc) return history_is_key(*key) ? DSDN_OK : DSDN_E_NOT_FOUND;
    u->history_lost = rc != DSDN_E_IO || bucket_pack_is_lost(b, b->unread_pack);
    return u->history_lost ? DSDN_E_NOT_FOUND : rc;
}

/* If some of its source is gone, the restore loses in the next attempt, and the writes behind it go on. */
static int peek_restored(struct bucket *b, const struct change **change, struct dsdn_error *error)
{
    bool there = true;
    b->unread_pack = 0;
    int rc = restoring_peek(b->attempt->builder->restoring, change, error);
    if (!rc && *change) rc = build_judge_packs(b, *change, &there, error);
    if (!rc && !there)
        rc = dsdn_fail(error, DSDN_E_TRUNCATED, "the data of a file to restore has been deleted");
    b->attempt->unreadable =
        rc == DSDN_E_AGAIN || rc == DSDN_E_NO_MEMORY ||
        (rc == DSDN_E_IO && (!b->unread_pack || !bucket_pack_is_lost(b, b->unread_pack)));
    b->unpublished->abandoned = rc && !b->attempt->unreadable;
    return rc;
}

/* Adds the next change of a restore once it is due.  The entry about the head is the only other item. */
static int merge_restored(struct bucket *b, struct dsdn_view older, size_t *bytes, bool *merged,
                          struct dsdn_error *error)
{
    struct builder *u = b->attempt->builder;
    const struct change *c;
    int rc = peek_restored(b, &c, error);
    if (rc || !c) return rc;
    int order = index_order(c->key, older);
    *merged = order <= 0 && (u->merged == u->cnt || bucket_key_compare(c->key, u->items[u->merged].key) < 0);
    if (!*merged || (rc = write_entry(u, c->key, c->value, error))) return rc;
    *bytes += c->key.len + c->value.len;
    restoring_skip(u->restoring);
    if (!order) run_cursor_skip(u->older);
    return DSDN_OK;
}

/* NOT_FOUND: all entries are merged. */
static int merge_one(struct bucket *b, size_t *bytes, struct dsdn_error *error)
{
    struct attempt *a = b->attempt;
    struct builder *u = a->builder;
    struct dsdn_view key, value;
    int rc = peek_older(b, &key, &value, error);
    a->unreadable = rc && rc != DSDN_E_NOT_FOUND;
    if (u->restoring && !a->unreadable) {
        bool merged = false;
        int failure = merge_restored(b, rc ? (struct dsdn_view){NULL, 0} : key, bytes, &merged, error);
        if (failure || merged) return failure;
    }
    if (rc && (rc != DSDN_E_NOT_FOUND || u->merged == u->cnt)) return rc;
    int order = rc ? -1 : u->merged == u->cnt ? 1 : bucket_key_compare(u->items[u->merged].key, key);
    if (order <= 0) {
        key = u->items[u->merged].key;
        while (u->merged < u->cnt && !bucket_key_compare(u->items[u->merged].key, key))
            value = u->items[u->merged++].value;
        if ((rc = set_generation(u, &value, a->commit.generation, error))) return rc;
    }
    *bytes += key.len + value.len;
    if (!is_spent(a, value) && (rc = write_entry(u, key, value, error))) return rc;
    if (order >= 0) run_cursor_skip(u->older);
    return DSDN_OK;
}

static int end_run(struct attempt *a, struct dsdn_error *error)
{
    int rc = write_oldest(a->builder, error);
    if (!rc) rc = run_writer_finish(a->builder->writer, &a->commit.runs[a->commit.run_cnt], error);
    if (rc) return rc;
    if (a->commit.runs[a->commit.run_cnt].entry_cnt) a->commit.run_cnt++;
    return DSDN_OK;
}

int build_merge(struct bucket *b, bool *done, struct dsdn_error *error)
{
    size_t entries = 0, bytes = 0;
    int rc = DSDN_OK;
    while (!rc && entries++ < BUILD_STEP_ENTRIES && bytes < STEP_BYTES) rc = merge_one(b, &bytes, error);
    *done = rc == DSDN_E_NOT_FOUND;
    return *done ? end_run(b->attempt, error) : rc;
}
