#include "products/storage/remote/bucket_ahead.h"

#include "roles/storage/chunk.h"
#include "roles/storage/owned.h"
#include "roles/storage/queries.h"
#include "products/storage/buckets/volume_brief.h"
#include "statemachine/system.h"

#include <stdlib.h>

enum {
    NEWEST_CHUNKS = 1024,
    STREAK_MIN = 4, /* lookups, until the caller seems to go through all volumes */
    GAP_MAX = 16,   /* volumes that it may leave out */
};

static int compare_names(const void *left, const void *right)
{
    const uint8_t *a = left, *b = right;
    const uint64_t id_a = dsdn_load64(a + 8), id_b = dsdn_load64(b + 8);
    int order = memcmp(a + 16, b + 16, 16);
    return order ? order : (id_a > id_b) - (id_a < id_b);
}

static int compare_ages(const void *left, const void *right)
{
    const struct known_volume *a = left, *b = right;
    return (a->declared_ms < b->declared_ms) - (a->declared_ms > b->declared_ms);
}

bool volumes_note(struct known_volumes *all, const struct dsdn_state *s, const uint8_t owner[32])
{
    if (!s->tables[dsdn_TABLE_chunk_slot].partial) return false;
    const struct dsdn_table *objects = dsdn_objects_with(s, owner);
    free(all->items);
    *all = (struct known_volumes){.items = calloc(objects->live_cnt + 1, sizeof *all->items)};
    if (!all->items) return false;
    for (uint32_t row = 0; row < objects->row_end; row++) {
        if (!dsdn_table_live(objects, row)) continue;
        const struct dsdn_row_object *o = dsdn_object_at(s, row);
        if (!bucket_is_volume(o->root) || !dsdn_equal32(o->owner, owner) ||
            o->chunk_count > VOLUME_PIECES_MAX)
            continue;
        if (o->deleted && !o->chunk_rows) continue;
        struct known_volume *volume = &all->items[all->cnt++];
        memcpy(volume->name, o->root, 32);
        memcpy(volume->object, o->object, 32);
        volume->declared_ms = o->declared_ms;
        volume->chunk_cnt = o->chunk_count;
    }
    qsort(all->items, all->cnt, sizeof *all->items, compare_names);
    return true;
}

bool known_volume_is_of(const struct known_volume *volume, const struct bucket_id *bucket)
{
    return !memcmp(volume->name + 16, bucket->head + 8, 16);
}

void slots_expect(const struct dsdn_state *s, const uint8_t object[32], uint32_t cnt)
{
    uint8_t key[dsdn_KEY_LEN_chunk_slot];
    dsdn_table_expect(&s->tables[dsdn_TABLE_object], object);
    for (uint32_t i = 0; i < cnt; i++) {
        dsdn_chunk_slot_key(object, i, key);
        dsdn_table_expect(&s->tables[dsdn_TABLE_chunk_slot], key);
    }
}

void volumes_expect_newest(struct known_volumes *all, const struct dsdn_state *s,
                           const struct bucket_id *bucket)
{
    uint32_t chunks = 0;
    qsort(all->items, all->cnt, sizeof *all->items, compare_ages);
    for (struct known_volume *volume = all->items; volume < all->items + all->cnt; volume++) {
        volume->expected = chunks < NEWEST_CHUNKS && known_volume_is_of(volume, bucket);
        if (!volume->expected) continue;
        slots_expect(s, volume->object, volume->chunk_cnt);
        chunks += volume->chunk_cnt;
    }
    qsort(all->items, all->cnt, sizeof *all->items, compare_names);
}

static void note_lookup(struct known_volumes *all, size_t at, uint64_t sequence)
{
    if (at != all->last) all->streak = at > all->last && at - all->last <= GAP_MAX ? all->streak + 1 : 0;
    if (!all->streak || all->sequence != sequence) all->expected_end = 0;
    all->last = at;
    all->sequence = sequence;
}

void volumes_expect(struct known_volumes *all, const struct dsdn_state *s, const struct bucket_id *bucket,
                    uint64_t id)
{
    uint8_t name[32];
    bucket_volume_name(bucket, id, name);
    const struct known_volume *volume =
        all->cnt ? bsearch(name, all->items, all->cnt, sizeof *all->items, compare_names) : NULL;
    if (!volume) return;
    size_t at = (size_t)(volume - all->items);
    const bool is_repeated = at == all->last;
    note_lookup(all, at, dsdn_head(s)->sequence);
    slots_expect(s, volume->object, volume->chunk_cnt);
    if (is_repeated || all->streak < STREAK_MIN || at < all->expected_end) return;
    for (uint32_t chunks = 0;
         at < all->cnt && chunks < VOLUME_CHUNKS_AHEAD && known_volume_is_of(&all->items[at], bucket); at++) {
        slots_expect(s, all->items[at].object, all->items[at].chunk_cnt);
        chunks += all->items[at].chunk_cnt;
    }
    all->expected_end = at;
}
