/* map.c: the entries of a map, and reading its runs. */
#include "products/storage/buckets/map_private.h"

#include "products/storage/buckets/run_block.h"

enum { READ_AHEAD = 1 << 20 };
#define OFFSET_MAX (BUCKET_VOLUME_SIZE_MAX * VOLUME_PIECES_MAX)

_Static_assert((int)MAP_VALUE_LEN >= (int)BUCKET_VALUE_MIN, "a run can hold a place");

void map_place_encode(const struct pack_place *place, uint8_t out[MAP_PLACE_LEN])
{
    memset(out, 0, MAP_PLACE_LEN);
    if (!place->volume) return;
    dsdn_store64(out, place->volume);
    dsdn_store64(out + 8, place->offset);
    dsdn_store32(out + 16, place->len);
    dsdn_store32(out + 20, place->group);
}

bool map_place_decode(const uint8_t bytes[MAP_PLACE_LEN], struct pack_place *place)
{
    *place = (struct pack_place){dsdn_load64(bytes), dsdn_load64(bytes + 8), dsdn_load32(bytes + 16),
                                 dsdn_load32(bytes + 20)};
    if (!place->volume) return !place->offset && !place->len && !place->group;
    return place->len && place->len <= BUCKET_PACK_MAX && place->offset <= OFFSET_MAX - place->len;
}

int map_entry_decode(struct dsdn_view key, struct dsdn_view value, struct map_entry *entry,
                     struct dsdn_error *error)
{
    *entry = (struct map_entry){0};
    if (key.len != MAP_KEY_LEN || value.len != MAP_VALUE_LEN ||
        !map_place_decode(value.bytes + 1, &entry->place) || value.bytes[0] != (entry->place.volume != 0))
        return dsdn_fail(error, DSDN_E_MALFORMED, "an entry in the map of the bucket is not valid");
    entry->pack = dsdn_load64_be(key.bytes);
    return DSDN_OK;
}

int map_run_add(struct run_writer *writer, const struct map_entry *entry, struct dsdn_error *error)
{
    uint8_t key[MAP_KEY_LEN], value[MAP_VALUE_LEN] = {entry->place.volume != 0};
    dsdn_store64_be(key, entry->pack);
    map_place_encode(&entry->place, value + 1);
    return run_writer_add(writer, (struct dsdn_view){key, sizeof key},
                          (struct dsdn_view){value, sizeof value}, error);
}

static int read_block(void *self, struct bucket_span span, bool ahead, uint8_t *out, struct dsdn_error *error)
{
    struct bucket *b = self;
    if (b->own_blocks) return memcpy(out, b->own_blocks[span.pack], span.len), DSDN_OK;
    if (run_is_large(span)) return run_malformed(error, span, "it is too long for a map");
    int rc = packs_read(b->space->packs, &b->id, span, ahead ? READ_AHEAD : 0, out, error);
    if (rc && rc != DSDN_E_AGAIN) b->unread_map_pack = span.pack;
    if (!rc) b->space->index_bytes += RUN_TEXT_MAX;
    return rc;
}

/* The map is read in the middle of lookups in the index, so it has a cache of its own. */
struct run_source map_source(struct bucket *b)
{
    return (struct run_source){b->space->map_blocks, read_block, b};
}

int map_find(struct bucket *b, const struct bucket_commit *commit, uint64_t pack, struct pack_place *place,
             struct dsdn_error *error)
{
    const struct run_source source = map_source(b);
    uint8_t id[MAP_KEY_LEN];
    struct dsdn_view key = {id, sizeof id}, value;
    struct map_entry entry;
    *place = (struct pack_place){0};
    dsdn_store64_be(id, pack);
    int rc = run_find(&source, commit->map, commit->map_cnt, key, &value, NULL);
    if (rc && rc != DSDN_E_NOT_FOUND && error) /* a loose pack must leave no error behind */
        rc = run_find(&source, commit->map, commit->map_cnt, key, &value, error);
    if (!rc) rc = map_entry_decode(key, value, &entry, error);
    if (!rc) *place = entry.place;
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

struct run_cursor *map_cursor_new(struct bucket *b, const struct bucket_commit *commit)
{
    const struct run_source source = map_source(b);
    return run_cursor_new(&source, commit->map, commit->map_cnt);
}

int map_cursor_peek(struct run_cursor *cursor, struct map_entry *entry, struct dsdn_error *error)
{
    struct dsdn_view key, value;
    int rc = run_cursor_peek(cursor, &key, &value, error);
    return rc ? rc : map_entry_decode(key, value, entry, error);
}

int map_cursor_next(struct run_cursor *cursor, struct map_entry *entry, struct dsdn_error *error)
{
    do {
        int rc = map_cursor_peek(cursor, entry, error);
        if (rc) return rc;
        run_cursor_skip(cursor);
    } while (!entry->place.volume);
    return DSDN_OK;
}

int map_blocks(struct bucket *b, const struct bucket_commit *commit,
               void (*each)(void *self, struct bucket_span span), void *self, struct dsdn_error *error)
{
    const struct run_source source = map_source(b);
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < commit->map_cnt; i++)
        rc = run_blocks(&source, &commit->map[i], each, self, error);
    return rc;
}
