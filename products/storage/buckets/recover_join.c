/* recover_join.c: decides which version of each key is the newest, and writes an index and a map in memory.
 */
#include "products/storage/buckets/recover_private.h"

#include "log/array.h"
#include "products/storage/buckets/versions.h"
#include "products/storage/files/format/format.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

enum standing {
    STANDING_PAST,
    STANDING_LISTED,  /* it is the newest unless there is a higher ID */
    STANDING_CURRENT, /* in its seal, so higher IDs of earlier seals have been removed */
};

struct item {
    uint8_t *bytes; /* key and value; NULL: it is dropped */
    struct version_id id;
    uint32_t value_len, seal;
    uint16_t key_len;
    uint8_t standing;
    bool marker, hides; /* hides: a marker of a key that has a sealed version */
};

struct ranked_place {
    struct map_entry entry;
    uint64_t rank;
};

/* `kept` are of earlier seals, and `reduced` were left by the last reduction. */
struct list_counts {
    size_t cnt, cap, kept, reduced;
};

struct joined {
    bool all_versions;
    uint32_t seal;
    struct item *items;
    struct list_counts item;
    struct ranked_place *places;
    struct list_counts place;
    uint8_t **blocks;
    size_t block_cnt, block_cap;
};

struct joined *joined_new(bool all_versions)
{
    struct joined *j = calloc(1, sizeof *j);
    if (j) j->all_versions = all_versions;
    return j;
}

void joined_free(struct joined *j)
{
    if (!j) return;
    for (size_t i = 0; i < j->item.cnt; i++) free(j->items[i].bytes);
    for (size_t i = 0; i < j->block_cnt; i++) free(j->blocks[i]);
    free(j->items);
    free(j->places);
    free((void *)j->blocks);
    free(j);
}

/* ---- adding ---- */

static struct dsdn_view key_of(const struct item *item)
{
    return (struct dsdn_view){item->bytes, item->key_len};
}

static struct dsdn_view value_of(const struct item *item)
{
    return (struct dsdn_view){item->bytes + item->key_len, item->value_len};
}

static bool set_bytes(struct item *item, struct dsdn_view key, struct dsdn_view value)
{
    uint8_t *bytes = malloc(key.len + value.len);
    if (!bytes) return false;
    memcpy(mempcpy(bytes, key.bytes, key.len), value.bytes, value.len);
    free(item->bytes);
    item->bytes = bytes;
    item->key_len = (uint16_t)key.len;
    item->value_len = (uint32_t)value.len;
    return true;
}

/* A null version gets one from its time and its content. */
static struct version_id id_of(const struct bucket_entry *e)
{
    struct version_id id = version_id_of(e);
    if (!version_id_is_null(id)) return id;
    dsdn_store64_be(id.bytes, e->time_ms * 1000);
    memcpy(id.bytes + sizeof e->time_ms, e->md5, sizeof id.bytes - sizeof e->time_ms);
    return id;
}

int joined_add_entry(struct joined *j, struct dsdn_view key, struct dsdn_view value, bool past,
                     struct dsdn_error *error)
{
    const struct dsdn_view user_key = version_user_key(key);
    struct bucket_entry *e;
    if (!user_key.len || value.bytes[0] == BUCKET_DELETED || (past && !j->all_versions)) return DSDN_OK;
    int rc = bucket_key_check(user_key, error);
    if (rc || (rc = bucket_entry_decode(key, value, &e, error))) return rc;
    struct item item = {.id = id_of(e), .seal = j->seal, .marker = version_is_marker(e)};
    free(e);
    if (!past) item.standing = user_key.len == key.len ? STANDING_CURRENT : STANDING_LISTED;
    if (!ARRAY_ROOM(j->items, j->item.cnt, j->item.cap) || !set_bytes(&item, user_key, value))
        return seal_fail_memory(error);
    j->items[j->item.cnt++] = item;
    return DSDN_OK;
}

int joined_add_place(struct joined *j, const struct map_entry *entry, uint64_t rank, struct dsdn_error *error)
{
    const struct ranked_place place = {*entry, rank};
    return ARRAY_ADD(j->places, j->place.cnt, j->place.cap, place) ? DSDN_OK : seal_fail_memory(error);
}

/* ---- reducing ---- */

static int compare_numbers(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

static int compare_by_key(const void *left, const void *right)
{
    const struct item *a = left, *b = right;
    int order = bucket_key_compare(key_of(a), key_of(b));
    if (!order) order = compare_numbers(a->seal, b->seal);
    return order ? order : compare_numbers(a->standing, b->standing);
}

/* The copy of a version that is kept comes last. */
static int compare_by_id(const void *left, const void *right)
{
    const struct item *a = left, *b = right;
    int order = memcmp(&a->id, &b->id, sizeof a->id);
    if (!order) order = compare_numbers(a->standing, b->standing);
    return order ? order : compare_numbers(a->seal, b->seal);
}

static void drop(struct item *item)
{
    free(item->bytes);
    item->bytes = NULL;
}

static void reduce_key(struct item *items, size_t cnt, bool all_versions)
{
    struct item *newest = NULL;
    bool has_version = false;
    for (struct item *item = items; item < items + cnt; item++) {
        if (item->standing == STANDING_CURRENT ||
            (item->standing == STANDING_LISTED &&
             (!newest || memcmp(&item->id, &newest->id, sizeof item->id) >= 0)))
            newest = item;
        has_version |= !item->marker || item->hides;
        item->standing = STANDING_PAST;
    }
    if (newest) {
        newest->standing = STANDING_CURRENT;
        newest->hides = has_version;
    }
    qsort(items, cnt, sizeof *items, compare_by_id);
    for (size_t i = 0; i < cnt; i++) {
        bool repeated = i + 1 < cnt && !memcmp(&items[i].id, &items[i + 1].id, sizeof items->id);
        if (items[i].standing == STANDING_PAST && (!all_versions || items[i].marker || repeated))
            drop(&items[i]);
    }
}

static void reduce_items(struct joined *j)
{
    size_t left = 0;
    if (j->item.cnt) qsort(j->items, j->item.cnt, sizeof *j->items, compare_by_key);
    for (size_t first = 0, end = 0; first < j->item.cnt;) {
        while (end < j->item.cnt && !bucket_key_compare(key_of(&j->items[first]), key_of(&j->items[end])))
            end++;
        reduce_key(j->items + first, end - first, j->all_versions);
        for (; first < end; first++)
            if (j->items[first].bytes) j->items[left++] = j->items[first];
    }
    j->item.cnt = j->item.reduced = left;
}

static int compare_packs(const void *left, const void *right)
{
    return compare_numbers(((const struct ranked_place *)left)->entry.pack,
                           ((const struct ranked_place *)right)->entry.pack);
}

static void reduce_places(struct joined *j)
{
    size_t left = 0;
    if (j->place.cnt) qsort(j->places, j->place.cnt, sizeof *j->places, compare_packs);
    for (size_t i = 0; i < j->place.cnt; i++)
        if (!left || compare_packs(&j->places[left - 1], &j->places[i]))
            j->places[left++] = j->places[i];
        else if (j->places[i].rank < j->places[left - 1].rank)
            j->places[left - 1] = j->places[i];
    j->place.cnt = j->place.reduced = left;
}

/* Snapshots repeat each other, so the lists are reduced whenever they have doubled. */
void joined_end_seal(struct joined *j, bool counts)
{
    while (!counts && j->item.cnt > j->item.kept) drop(&j->items[--j->item.cnt]);
    if (!counts) j->place.cnt = j->place.kept;
    if (j->item.cnt > 2 * j->item.reduced) reduce_items(j);
    if (j->place.cnt > 2 * j->place.reduced) reduce_places(j);
    j->item.kept = j->item.cnt;
    j->place.kept = j->place.cnt;
    j->seal++;
}

/* ---- writing ---- */

static int append_block(void *self, struct dsdn_view block, struct bucket_span *span,
                        struct dsdn_error *error)
{
    struct joined *j = self;
    if (!ARRAY_ROOM(j->blocks, j->block_cnt, j->block_cap) || !(j->blocks[j->block_cnt] = malloc(block.len)))
        return seal_fail_memory(error);
    memcpy(j->blocks[j->block_cnt], block.bytes, block.len);
    *span = (struct bucket_span){j->block_cnt++, 0, (uint32_t)block.len};
    return DSDN_OK;
}

static int rename_past(struct joined *j, struct dsdn_error *error)
{
    char key[BUCKET_RAW_KEY_MAX], id[VERSION_TEXT_CAP];
    for (size_t i = 0; i < j->item.cnt; i++) {
        struct item *item = &j->items[i];
        if (item->standing != STANDING_PAST) continue;
        version_id_text(item->id, id);
        (void)snprintf(key, sizeof key, RECOVER_VERSIONS "%s/%.*s", id, (int)item->key_len,
                       (const char *)item->bytes);
        if (!set_bytes(item, bucket_key_of(key), value_of(item))) return seal_fail_memory(error);
    }
    if (j->item.cnt && j->all_versions) qsort(j->items, j->item.cnt, sizeof *j->items, compare_by_key);
    return DSDN_OK;
}

static bool has_places(const struct joined *j, const struct pack_set *packs)
{
    for (size_t i = 0; i < packs->cnt; i++) {
        const struct ranked_place wanted = {.entry.pack = packs->ids[i]};
        if (!j->place.cnt || !bsearch(&wanted, j->places, j->place.cnt, sizeof wanted, compare_packs))
            return false;
    }
    return true;
}

static int write_items(struct joined *j, struct run_writer *writer, struct recovery *r,
                       struct dsdn_error *error)
{
    struct pack_set packs = {0};
    int rc = DSDN_OK;
    for (size_t i = 0; !rc && i < j->item.cnt; drop(&j->items[i++])) {
        const struct item *item = &j->items[i];
        r->deleted_cnt += item->marker && item->hides;
        if (item->marker || (i + 1 < j->item.cnt && !bucket_key_compare(key_of(item), key_of(item + 1))))
            continue;
        packs.cnt = 0;
        rc = pack_set_add_value(&packs, key_of(item), value_of(item), error);
        if (!rc && has_places(j, &packs))
            rc = run_writer_add(writer, key_of(item), value_of(item), error);
        else
            r->expired_cnt++;
    }
    free(packs.ids);
    return rc;
}

static int write_runs(struct joined *j, struct bucket_commit *c, struct recovery *r, struct dsdn_error *error)
{
    const struct run_sink sink = {append_block, j};
    struct run_writer *index = run_writer_new(&sink, DSDN_FILE_PLAIN),
                      *map = run_writer_new(&sink, DSDN_FILE_PLAIN);
    int rc = index && map ? write_items(j, index, r, error) : seal_fail_memory(error);
    if (!rc) rc = run_writer_finish(index, c->runs, error);
    for (size_t i = 0; !rc && i < j->place.cnt; i++) rc = map_run_add(map, &j->places[i].entry, error);
    if (!rc) rc = run_writer_finish(map, c->map, error);
    c->run_cnt = c->runs[0].entry_cnt != 0;
    c->map_cnt = c->map[0].entry_cnt != 0;
    if (index) run_writer_free(index);
    if (map) run_writer_free(map);
    return rc;
}

int joined_open(struct joined *j, const struct bucket_settings *settings, struct recovery *r,
                struct dsdn_error *error)
{
    struct bucket_commit commit = {.generation = 1, .settings = *settings};
    uint8_t root[32];
    reduce_items(j);
    reduce_places(j);
    int rc = rename_past(j, error);
    if (rc || (rc = write_runs(j, &commit, r, error))) return rc;
    randombytes_buf(root, sizeof root);
    struct bucket *b = r->state = space_bucket(r->space, &r->id, root);
    if (!b) return seal_fail_memory(error);
    bucket_release(b->head);
    b->head = NULL;
    b->own_map = b->known = true;
    b->own_blocks = (const uint8_t *const *)j->blocks;
    b->commit = commit;
    b->settings = *settings;
    b->users++;
    return DSDN_OK;
}
