/* bucket_volumes.c: what the state says about a bucket's volumes and seals, and about room for new ones. */
#include "products/storage/remote/bucket_remote_private.h"

#include "roles/duties/tier.h"
#include "roles/storage/chunk.h"
#include "roles/storage/owned.h"
#include "roles/storage/queries.h"
#include "products/storage/buckets/volume_brief.h"
#include "products/storage/files/layout.h"

/* ---- volumes ---- */

uint32_t remote_volume_row(const struct dsdn_state *s, const struct bucket_id *bucket, uint64_t id)
{
    uint8_t name[32];
    bucket_volume_name(bucket, id, name);
    uint32_t row = dsdn_query_object(s, bucket->owner, name);
    uint32_t cnt = row == DSDN_NO_ROW ? 0 : dsdn_object_at(s, row)->chunk_count;
    return id && cnt && cnt <= VOLUME_PIECES_MAX ? row : DSDN_NO_ROW;
}

uint32_t remote_standing_chunk(const struct dsdn_state *s, uint32_t object, uint32_t index)
{
    uint32_t row = object == DSDN_NO_ROW ? DSDN_NO_ROW : dsdn_query_chunk(s, object, index);
    return row == DSDN_NO_ROW || dsdn_chunk_to_go(s, row) ? DSDN_NO_ROW : row;
}

static void describe_chunk(const struct dsdn_row_chunk *k, struct remote_volume *volume)
{
    struct remote_volume_chunk *chunk = &volume->chunks[k->index];
    chunk->declared = true;
    chunk->unsent = k->open_ms != 0;
    chunk->live = k->live_cnt;
    memcpy(chunk->leaf_root, k->leaf_root, 32);
    volume->live = (uint8_t)(volume->live + k->live_cnt);
    volume->code.k = k->ec_k;
    volume->code.m = (uint8_t)(k->ec_n - k->ec_k);
}

/* A deleted volume that no node holds counts as absent, though the sequencer erases its row only a week
 * later. */
static bool describe_volume(const struct dsdn_state *s, const struct bucket_id *bucket, uint64_t id,
                            bool may_be_brief, struct remote_volume *volume)
{
    uint32_t row = remote_volume_row(s, bucket, id), declared = 0, held = 0;
    if (row == DSDN_NO_ROW) return false;
    const struct dsdn_row_object *o = dsdn_object_at(s, row);
    *volume = (struct remote_volume){.id = id,
                                     .size = o->size,
                                     .wanted = (uint8_t)(o->chunk_count * o->rf),
                                     .deleted = dsdn_object_gone(s, o),
                                     .declared_ms = o->declared_ms,
                                     .locked_ms = o->locked_ms};
    volume->declared = !volume->deleted && o->declared_cnt == o->chunk_count;
    if (may_be_brief && volume->declared) return true;
    volume->code.copies = o->rf;
    for (uint32_t i = 0; o->chunk_rows && i < o->chunk_count; i++) {
        uint32_t chunk = dsdn_query_chunk(s, row, i);
        if (chunk == DSDN_NO_ROW) continue;
        const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
        held += volume->chunks[i].held = (uint8_t)(k->holders_cnt + k->suspects_cnt);
        if (dsdn_chunk_to_go(s, chunk) || k->index != i) continue;
        describe_chunk(k, volume);
        declared++;
    }
    volume->declared = declared == o->chunk_count;
    return !volume->deleted || held;
}

static bool read_volume(void *self, const struct bucket_id *bucket, uint64_t id, struct remote_volume *volume)
{
    struct remote *r = self;
    volumes_expect(&r->known, remote_state(r), bucket, id);
    return describe_volume(remote_state(r), bucket, id, false, volume);
}

/* The bucket's next container or volume from *row on, or NULL. */
static const struct dsdn_row_object *next_object(const struct dsdn_state *s, const struct bucket_id *bucket,
                                                 uint32_t *row)
{
    const struct dsdn_table *objects =
        *row ? &s->tables[dsdn_TABLE_object] : dsdn_objects_with(s, bucket->owner);
    for (; *row < objects->row_end; ++*row)
        if (dsdn_table_live(objects, *row) && remote_is_of_bucket(dsdn_object_at(s, *row), bucket))
            return dsdn_object_at(s, *row);
    return NULL;
}

/* As in a seal.  Its slots are then fetched by their keys, together with those of others. */
static bool is_filled(const struct dsdn_row_object *container)
{
    return container->chunk_rows == container->chunk_count;
}

const struct dsdn_table *remote_chunks_with_packs(const struct dsdn_state *s, const struct bucket_id *bucket)
{
    enum { ROWS_A_REQUEST = 512 };
    const struct dsdn_table *objects = dsdn_objects_with(s, bucket->owner),
                            *chunks = &s->tables[dsdn_TABLE_chunk];
    const struct dsdn_row_object *o;
    uint64_t containers = 0, other_chunks = 0;
    for (uint32_t row = 0; chunks->partial && row < objects->row_end; row++) {
        if (!dsdn_table_live(objects, row)) continue;
        o = dsdn_object_at(s, row);
        if (bucket_is_container(o->root) && remote_is_of_bucket(o, bucket))
            containers += o->chunk_rows && !is_filled(o);
        else if (dsdn_equal32(o->owner, bucket->owner))
            other_chunks += o->chunk_rows;
    }
    if (other_chunks <= containers * ROWS_A_REQUEST) return dsdn_chunks_with(s, bucket->owner);
    for (uint32_t row = 0; (o = next_object(s, bucket, &row)); row++)
        if (bucket_is_container(o->root) && is_filled(o)) slots_expect(s, o->object, o->chunk_count);
    for (uint32_t row = 0; (o = next_object(s, bucket, &row)); row++)
        if (bucket_is_container(o->root))
            dsdn_table_need_range(&s->tables[dsdn_TABLE_chunk_slot], 0, o->object, 32);
    return chunks;
}

static void list_known_volumes(struct remote *r, const struct bucket_id *bucket,
                               void (*each)(void *user, const struct remote_volume *volume), void *user)
{
    const struct dsdn_state *s = remote_state(r);
    const struct dsdn_row_object *o;
    struct remote_volume volume;
    volumes_expect_newest(&r->known, s, bucket);
    for (uint32_t row = 0; (o = next_object(s, bucket, &row)); row++)
        if (bucket_is_volume(o->root) && is_filled(o) && dsdn_object_gone(s, o))
            slots_expect(s, o->object, o->chunk_count);
    for (const struct known_volume *k = r->known.items; k < r->known.items + r->known.cnt; k++)
        if (known_volume_is_of(k, bucket) &&
            describe_volume(s, bucket, dsdn_load64(k->name + 8), !k->expected, &volume))
            each(user, &volume);
}

static void list_volumes(void *self, const struct bucket_id *bucket,
                         void (*each)(void *user, const struct remote_volume *volume), void *user)
{
    struct remote *r = self;
    const struct dsdn_state *s = remote_state(r);
    const struct dsdn_row_object *o;
    struct remote_volume volume;
    if (volumes_note(&r->known, s, bucket->owner)) {
        list_known_volumes(r, bucket, each, user);
        return;
    }
    for (uint32_t row = 0; (o = next_object(s, bucket, &row)); row++)
        if (bucket_is_volume(o->root) && read_volume(self, bucket, dsdn_load64(o->root + 8), &volume))
            each(user, &volume);
}

/* ---- seals and containers ---- */

static uint64_t first_pack_of(const struct dsdn_row_object *container)
{
    return dsdn_load64(container->root + 8) * BUCKET_SLOTS;
}

static bool container_stands(const struct dsdn_state *s, const struct dsdn_row_object *o)
{
    return bucket_is_container(o->root) && dsdn_load64(o->root + 8) <= UINT64_MAX / BUCKET_SLOTS &&
           o->chunk_count && o->chunk_count <= BUCKET_SLOTS && !dsdn_object_gone(s, o);
}

static bool describe_seal(const struct dsdn_state *s, uint32_t row, struct remote_seal *seal)
{
    const struct dsdn_row_object *o = dsdn_object_at(s, row);
    if (!o->has_manifest || !container_stands(s, o)) return false;
    *seal = (struct remote_seal){.first_pack = first_pack_of(o),
                                 .slots = o->chunk_count,
                                 .declared_ms = o->declared_ms,
                                 .locked_ms = o->locked_ms};
    memcpy(seal->root, o->manifest, 32);
    return true;
}

static bool read_seal(void *self, const struct bucket_id *bucket, uint64_t pack, struct remote_seal *seal)
{
    uint32_t row = remote_container_row(remote_state(self), bucket, pack);
    return row != DSDN_NO_ROW && describe_seal(remote_state(self), row, seal);
}

static void list_seals(void *self, const struct bucket_id *bucket,
                       void (*each)(void *user, const struct remote_seal *seal), void *user)
{
    struct remote *r = self;
    const struct dsdn_state *s = remote_state(r);
    struct remote_seal seal;
    (void)volumes_note(&r->known, s, bucket->owner); /* those of a seal are looked up next */
    for (uint32_t row = 0; next_object(s, bucket, &row); row++)
        if (describe_seal(s, row, &seal)) each(user, &seal);
}

static void list_empty_containers(void *self, const struct bucket_id *bucket,
                                  void (*each)(void *user, uint64_t first_pack), void *user)
{
    const struct dsdn_state *s = remote_state(self);
    const struct dsdn_row_object *o;
    for (uint32_t row = 0; (o = next_object(s, bucket, &row)); row++)
        if (!o->declared_cnt && container_stands(s, o)) each(user, first_pack_of(o));
}

/* ---- nodes ---- */

static void read_limits(void *self, uint32_t holders, struct remote_limits *limits)
{
    *limits = (struct remote_limits){
        .chunk_max = dsdn_file_layout_limit(dsdn_layout_of_network(remote_state(self), holders)),
        .volume_min = VOLUME_MIN};
}

static unsigned count_operators(void *self)
{
    return dsdn_layout_operators(remote_state(self));
}

static int offers_tier(void *self, uint8_t tier, uint32_t holders, struct dsdn_error *error)
{
    return tier_check_network(remote_state(self), tier, holders, error);
}

void remote_volumes_open(struct remote *r)
{
    r->calls.volume = read_volume;
    r->calls.volumes = list_volumes;
    r->calls.seal = read_seal;
    r->calls.seals = list_seals;
    r->calls.empty_containers = list_empty_containers;
    r->calls.limits = read_limits;
    r->calls.operators = count_operators;
    r->calls.offers_tier = offers_tier;
}
