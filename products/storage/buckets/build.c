/* build.c: makes a commit from the head and the unpublished transactions. */
#include "products/storage/buckets/build_private.h"

#include "log/array.h"
#include "products/storage/buckets/configuration.h"

#include <stdlib.h>

static void free_builder(struct bucket *b)
{
    struct builder *u = b->attempt->builder;
    if (!u) return;
    if (u->writer) run_writer_free(u->writer);
    if (u->older) run_cursor_free(u->older);
    if (u->lane) packs_release(b->space->packs, &b->id, u->lane);
    for (size_t i = 0; i < u->cnt; i++) free(u->items[i].memory);
    draft_undo(&u->versions, NULL);
    restoring_free(u->restoring);
    free(u->items);
    free(u->packs.ids);
    free(u->value);
    free(u);
    b->attempt->builder = NULL;
}

void attempt_end(struct bucket *b)
{
    if (!b->attempt) return;
    free_builder(b);
    free(b->attempt->needs.ids);
    free(b->attempt->index.ids);
    free(b->attempt->volumes.ids);
    map_build_free(b->attempt->map);
    free(b->attempt);
    b->attempt = NULL;
}

int build_add_item(struct builder *u, struct dsdn_view key, struct dsdn_view value, void *memory, struct dsdn_error *error)
{
    if (!ARRAY_ROOM(u->items, u->cnt, u->cap)) return free(memory), build_no_memory(error);
    u->items[u->cnt] = (struct build_item){key, value, u->cnt, memory};
    u->cnt++;
    u->bytes += key.len + value.len;
    return DSDN_OK;
}

int build_add_head_entry(struct bucket *b, struct bucket_entry entry, struct dsdn_error *error)
{
    uint8_t *memory;
    size_t len;
    int rc = history_describe_head(b, entry, &memory, &len, error);
    if (rc) return rc;
    return build_add_item(b->attempt->builder, (struct dsdn_view){memory, entry.key.len}, (struct dsdn_view){memory + entry.key.len, len}, memory, error);
}

static int add_history(struct bucket *b, struct dsdn_error *error)
{
    uint8_t key[HISTORY_KEY_LEN] = {BUCKET_INTERNAL, BUCKET_HISTORY};
    uint64_t now_ms = space_log(b->space).time_ms, keep_ms = b->commit.settings.keep_ms;
    dsdn_store64_be(key + 2, b->moved_ms);
    dsdn_store64_be(key + 10, b->commit.generation);
    b->attempt->builder->horizon_ms = now_ms > keep_ms ? now_ms - keep_ms : 0;
    const struct bucket_version version = {b->space->origins[0], b->attempt->serial, 0};
    return build_add_head_entry(b, (struct bucket_entry){.key = {key, sizeof key}, .version = version, .time_ms = b->attempt->commit.time_ms}, error);
}

/* A snapshot names the commit before its own, so it has to be the first transaction of a commit.  A restore is the only one. */
static uint64_t last_to_include(const struct transaction *t)
{
    if (t->header.flags & TRANSACTION_RESTORES) return t->header.serial;
    while (t->next && !(t->next->header.flags & (BUCKET_SNAPSHOT | TRANSACTION_RESTORES))) t = t->next;
    return t->header.serial;
}

int attempt_begin(struct bucket *b, uint64_t limit, struct dsdn_error *error)
{
    struct attempt *a = b->attempt = calloc(1, sizeof *a);
    if (!a || !(a->builder = calloc(1, sizeof *a->builder))) return build_no_memory(error);
    a->commit = b->commit;
    a->commit.settings.format1 = false;
    a->commit.generation++;
    a->commit.time_ms = b->space->time_ms;
    memcpy(a->commit.previous, b->root, 32);
    a->serial = last_to_include(b->unpublished);
    if (limit < a->serial) a->serial = limit;
    b->filling.committed_bytes = packs_filling(b->space->packs, &b->id).filled_bytes;
    a->begun_ms = b->space->now_ms;
    a->builder->next = b->unpublished;
    a->builder->only_history = b->commit.settings.deleted;
    a->builder->forgets = b->commit.run_cnt && !history_remains(b);
    if (a->builder->only_history) a->commit.run_cnt = 0;
    return history_remains(b) ? add_history(b, error) : DSDN_OK;
}

static int finish(struct bucket *b, struct dsdn_error *error)
{
    struct attempt *a = b->attempt;
    struct bucket_span span;
    uint8_t record[BUCKET_COMMIT_MAX];
    uint32_t len;
    if (!a->commit.upgraded_ms && bucket_began_in_format_1(b)) a->commit.upgraded_ms = space_log(b->space).time_ms;
    int rc = bucket_commit_seal(&a->commit, &b->id, record, &len, error);
    if (!rc) rc = build_append(b, (struct dsdn_view){record, len}, PACKS_LAST, &span, error);
    if (rc) return rc;
    bucket_root_of(span.pack, (struct dsdn_view){record, len}, a->root);
    for (size_t i = 0; i < a->needs.cnt; i++) {
        packs_keep_loose(b->space->packs, &b->id, a->needs.ids[i]);
        packs_seal(b->space->packs, &b->id, a->needs.ids[i]);
    }
    free_builder(b);
    return DSDN_OK;
}

/* The map outlives a deletion, because the history needs it.  A damaged one does not prevent the deletion. */
static int plan_map(struct bucket *b, bool *done, struct dsdn_error *error)
{
    const struct attempt *a = b->attempt;
    if (a->commit.settings.deleted && a->builder->forgets) return map_build_plan(b, MAP_DROP, done, error);
    if (a->commit.settings.deleted && a->builder->cleared && b->map_failed) return DSDN_OK;
    return map_build_plan(b, a->builder->merge_all ? MAP_REWRITE : MAP_KEEP, done, error);
}

/* The plan of the map decides which pack takes the blocks of both runs. */
static int write_map(struct bucket *b, bool *done, struct dsdn_error *error)
{
    int rc = plan_map(b, done, error);
    if (!rc && *done && !b->attempt->builder->writer) rc = build_begin_merge(b, error);
    if (!rc && *done && map_build_writes(b->attempt)) {
        b->map_failed = false;
        rc = map_build_write(b, &(struct run_sink){build_append_block, b}, done, error);
    }
    b->map_failed |= rc && rc != DSDN_E_AGAIN;
    return rc;
}

int attempt_build(struct bucket *b, struct dsdn_error *error)
{
    bool done = false;
    int rc = build_judge(b, &done, error);
    if (!rc && done) rc = write_map(b, &done, error);
    if (!rc && done) rc = build_merge(b, &done, error);
    return rc || !done ? rc : finish(b, error);
}
