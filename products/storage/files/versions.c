#include "products/storage/files/versions.h"

#include "log/array.h"
#include "log/bucket_objects.h"
#include "roles/storage/owned.h"
#include "roles/storage/queries.h"
#include "products/storage/files/name_key.h"
#include "products/storage/files/pointers.h"

#include <stdlib.h>
#include <string.h>

static int out_of_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the list of files");
}

/* ---- what the log says ---- */

/* The first protocol version does not record whether a chunk ever had a live replica. */
static bool was_stored(const struct dsdn_row_chunk *chunk)
{
    return dsdn_zero32(chunk->content) ? chunk->live_cnt || chunk->suspects_cnt : !chunk->open_ms;
}

static enum dsdn_version_state state_of(const struct dsdn_state *s, uint32_t object)
{
    const struct dsdn_row_object *o = dsdn_object_at(s, object);
    if (dsdn_object_gone(s, o)) return DSDN_VERSION_EXPIRED;
    for (uint32_t i = 0; i < o->chunk_count; i++) {
        uint32_t chunk = dsdn_query_chunk(s, object, i);
        if (chunk == DSDN_NO_ROW || dsdn_chunk_to_go(s, chunk) || !was_stored(dsdn_chunk_at(s, chunk)))
            return DSDN_VERSION_UNFINISHED;
    }
    return DSDN_VERSION_COMPLETE;
}

bool dsdn_object_replicated(const struct dsdn_state *s, uint32_t object)
{
    if (object == DSDN_NO_ROW || state_of(s, object) != DSDN_VERSION_COMPLETE) return false;
    const struct dsdn_row_object *o = dsdn_object_at(s, object);
    for (uint32_t i = 0; i < o->chunk_count; i++)
        if (dsdn_chunk_at(s, dsdn_query_chunk(s, object, i))->live_cnt < o->rf) return false;
    return true;
}

static int newest_first(const void *left, const void *right)
{
    const struct dsdn_version *a = left, *b = right;
    if (a->declared_ms != b->declared_ms) return a->declared_ms > b->declared_ms ? -1 : 1;
    return memcmp(a->object, b->object, 32);
}

static bool listed(const struct dsdn_state *s, uint32_t row, const uint8_t owner[32])
{
    return dsdn_table_live(&s->tables[dsdn_TABLE_object], row) && !dsdn_object_at(s, row)->deleted &&
           dsdn_equal32(dsdn_object_at(s, row)->owner, owner) && !bucket_is_object(dsdn_object_at(s, row)->root) &&
           !dsdn_catalog_is_pointer(dsdn_object_at(s, row)->root);
}

static struct dsdn_version identify(const struct dsdn_row_object *o)
{
    struct dsdn_version v = {.declared_ms = o->declared_ms, .locked_ms = o->locked_ms, .size = o->size};
    memcpy(v.object, dsdn_zero32(o->root) ? o->object : o->root, 32);
    return v;
}

int dsdn_versions_load(const struct dsdn_state *s, const uint8_t owner[32], struct dsdn_versions *versions,
                       struct dsdn_error *error)
{
    (void)dsdn_chunks_with(s, owner);
    uint32_t end = dsdn_objects_with(s, owner)->row_end;
    size_t cnt = 0;
    for (uint32_t row = 0; row < end; row++) cnt += listed(s, row, owner);
    *versions = (struct dsdn_versions){.items = calloc(cnt + 1, sizeof *versions->items)};
    if (!versions->items) return out_of_memory(error);
    for (uint32_t row = 0; row < end; row++) {
        if (!listed(s, row, owner)) continue;
        struct dsdn_version *v = &versions->items[versions->cnt++];
        *v = identify(dsdn_object_at(s, row));
        v->state = state_of(s, row);
    }
    qsort(versions->items, versions->cnt, sizeof *versions->items, newest_first);
    return DSDN_OK;
}

void dsdn_versions_free(struct dsdn_versions *versions)
{
    for (size_t i = 0; i < versions->cnt; i++) free(versions->items[i].name);
    free(versions->items);
    *versions = (struct dsdn_versions){.cnt = 0};
}

struct dsdn_version *dsdn_versions_find(const struct dsdn_versions *versions, const struct dsdn_state *s, const uint8_t owner[32],
                                        const uint8_t object[32])
{
    uint32_t row = dsdn_query_object(s, owner, object);
    if (row == DSDN_NO_ROW) return NULL;
    const struct dsdn_version wanted = identify(dsdn_object_at(s, row));
    return bsearch(&wanted, versions->items, versions->cnt, sizeof wanted, newest_first);
}

struct dsdn_version *dsdn_versions_add_undeclared(struct dsdn_versions *versions, const uint8_t object[32])
{
    struct dsdn_version added = {.state = DSDN_VERSION_UNFINISHED};
    memcpy(added.object, object, 32);
    return ARRAY_ADD(versions->items, versions->cnt, versions->cap, added) ? &versions->items[versions->cnt - 1] : NULL;
}

/* ---- names ---- */

int dsdn_version_set_name(struct dsdn_version *version, const char *name, uint64_t size, struct dsdn_error *error)
{
    free(version->name);
    version->name = NULL;
    version->known = true;
    if (!dsdn_name_key(name, version->name_key)) return DSDN_OK;
    version->name = strdup(name);
    version->size = size;
    return version->name ? DSDN_OK : out_of_memory(error);
}

bool dsdn_version_has_name(const struct dsdn_version *version, const uint8_t name_key[32])
{
    return version->name && dsdn_equal32(version->name_key, name_key);
}

enum dsdn_current dsdn_versions_current(const struct dsdn_versions *versions, const uint8_t name_key[32],
                                        struct dsdn_version **version)
{
    *version = NULL;
    for (struct dsdn_version *v = versions->items; v && v < versions->items + versions->cnt; v++) {
        if (*version && v->declared_ms < (*version)->declared_ms) break;
        if (v->state != DSDN_VERSION_COMPLETE || (v->known && !dsdn_version_has_name(v, name_key))) continue;
        bool second = *version != NULL;
        *version = v;
        if (!v->known) return DSDN_CURRENT_NEEDS_NAME;
        if (second) return DSDN_CURRENT_TIE;
    }
    return *version ? DSDN_CURRENT_FOUND : DSDN_CURRENT_NONE;
}

static int by_name_then_newest(const void *left, const void *right)
{
    const struct dsdn_version *a = *(const struct dsdn_version *const *)left, *b = *(const struct dsdn_version *const *)right;
    int order = memcmp(a->name_key, b->name_key, 32);
    return order ? order : newest_first(a, b);
}

int dsdn_versions_rank(const struct dsdn_versions *versions, enum dsdn_version_rank *ranks, struct dsdn_error *error)
{
    const struct dsdn_version **named = calloc(versions->cnt + 1, sizeof *named), *unknown = NULL;
    size_t cnt = 0;
    if (!named) return out_of_memory(error);
    for (size_t i = 0; i < versions->cnt; i++) {
        const struct dsdn_version *v = &versions->items[i];
        ranks[i] = DSDN_RANK_UNKNOWN;
        if (v->state != DSDN_VERSION_COMPLETE) continue;
        if (v->name) named[cnt++] = v;
        if (!v->known && !unknown) unknown = v;
    }
    qsort(named, cnt, sizeof *named, by_name_then_newest);
    for (size_t i = 0, newest = 0; i < cnt; i++) {
        const struct dsdn_version *v = named[i];
        if (!dsdn_version_has_name(named[newest], v->name_key)) newest = i;
        bool tie = i + 1 < cnt && dsdn_version_has_name(named[i + 1], v->name_key) && named[i + 1]->declared_ms == v->declared_ms;
        if (named[newest]->declared_ms > v->declared_ms)
            ranks[v - versions->items] = DSDN_RANK_SUPERSEDED;
        else if (i == newest && !tie && (!unknown || unknown->declared_ms < v->declared_ms))
            ranks[v - versions->items] = DSDN_RANK_CURRENT;
    }
    free(named);
    return DSDN_OK;
}
