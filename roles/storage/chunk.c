/* chunk.c: chunks of objects: declared once for each place (docs/rules/storage.md, "Objects and chunks"). */
#include "roles/storage/chunk.h"

#include "log/hash.h"
#include "roles/blame.h"
#include "roles/rent/effects.h"
#include "roles/storage/deposit.h"
#include "roles/storage/hints.h"
#include "roles/storage/placement.h"
#include "roles/storage/queries.h"
#include "roles/storage/stripe.h"

/* ---- names ---- */

size_t dsdn_object_key_text(const uint8_t owner[32], const uint8_t object[32], uint8_t *text)
{
    uint8_t *message = dsdn_storage_text(text, "dsdn/object/2");
    memcpy(message, owner, 32);
    memcpy(message + 32, object, 32);
    return (size_t)(message + 64 - text);
}

void dsdn_object_key(const uint8_t owner[32], const uint8_t object[32], uint8_t key[32])
{
    uint8_t text[DSDN_STORAGE_TEXT_MAX];
    dsdn_sha256(text, dsdn_object_key_text(owner, object, text), key);
}

size_t dsdn_chunk_key_text(const uint8_t object[32], uint32_t life, const struct dsdn_ev_chunk_declared *e, uint8_t *text)
{
    uint8_t *message = dsdn_storage_text(text, "dsdn/chunk/2");
    memcpy(message, object, 32);
    dsdn_store32(message + 32, life);
    dsdn_store32(message + 36, e->index);
    memcpy(message + 40, e->chunk, 32);
    dsdn_store64(message + 72, e->size);
    dsdn_store32(message + 80, e->leaf_size);
    memcpy(message + 84, e->leaf_root, 32);
    return (size_t)(message + 116 - text);
}

void dsdn_chunk_key(const uint8_t object[32], uint32_t life, const struct dsdn_ev_chunk_declared *e, uint8_t key[32])
{
    uint8_t text[DSDN_STORAGE_TEXT_MAX];
    dsdn_sha256(text, dsdn_chunk_key_text(object, life, e, text), key);
}

uint64_t dsdn_chunk_place_next(const struct dsdn_row_chunk *chunk)
{
    uint8_t message[40], hash[32];
    memcpy(message, chunk->chunk, 32);
    dsdn_store64(message + 32, dsdn_chunk_place(chunk));
    dsdn_tagged("dsdn/place/2", message, sizeof message, hash);
    return dsdn_placement_place(hash);
}

void dsdn_chunk_slot_key(const uint8_t object[32], uint32_t index, uint8_t slot[dsdn_KEY_LEN_chunk_slot])
{
    memcpy(slot, object, 32);
    for (uint32_t i = 0; i < 4; i++) slot[32 + i] = (uint8_t)(index >> (24 - 8 * i));
}

void dsdn_chunk_go(struct dsdn_state *s, uint32_t chunk)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    const struct dsdn_row_object *o = dsdn_object_at(s, k->object);
    uint8_t slot[dsdn_KEY_LEN_chunk_slot];
    dsdn_rent_release_chunk(s, chunk);
    dsdn_chunk_slot_key(o->object, k->index, slot);
    uint32_t row = dsdn_chunk_slot_find(s, slot);
    if (row != DSDN_NO_ROW && dsdn_chunk_slot_at(s, row)->chunk == chunk) {
        if (k->life == o->life) dsdn_object_edit(s, k->object)->declared_cnt--;
        dsdn_chunk_slot_erase(s, row);
    }
    dsdn_request_drop(s, 1, k->chunk);
    dsdn_rebuild_failures_clear(s, chunk);
    dsdn_chunk_row_ends(s, chunk);
    dsdn_chunk_erase(s, chunk);
}

/* ---- declaration ---- */

/* The erasure list has at most one record; without one k, n and row are zero. */
static struct dsdn_rec_erasure erasure_of(const struct dsdn_ev_chunk_declared *e)
{
    struct dsdn_rec_erasure ec = {0, 0, 0};
    if (e->ec.count) dsdn_get_erasure(e->ec.items, e->ec.items + e->ec.len, &ec);
    return ec;
}

/* Is the event sound, as a chunk of this object?  From version 2 on the tree is over blocks, and version 1 of the event
 * cannot say so: its tree is the same only when a leaf is a block. */
static dsdn_outcome shape(const struct dsdn_context *c, const struct dsdn_row_object *o,
                          const struct dsdn_ev_chunk_declared *e, const struct dsdn_rec_erasure *ec)
{
    bool v2 = dsdn_v2(c);
    if (dsdn_object_gone(c->state, o))
        return o->deleted ? DSDN_UNMET_BY(c->state, DELETE_REQUESTED, o->deleted) : DSDN_UNMET(DELETE_REQUESTED);
    if (e->index >= o->chunk_count) return DSDN_UNMET_BY(c->state, CHUNK_INDEX, o->chunk_count);
    if (e->size < 1 || e->size > dsdn_chunk_limit(c->state) || (v2 && dsdn_zero32(e->chunk))) return DSDN_UNMET(CHUNK_SIZE);
    if (e->leaf_size < DSDN_BLOCK || e->leaf_size > DSDN_CHUNK_MAX || (e->leaf_size & (e->leaf_size - 1)) ||
        (v2 && c->event_version < 2 && e->leaf_size != DSDN_BLOCK))
        return DSDN_UNMET(LEAF_SIZE);
    if (e->ec.count && (ec->k < 1 || ec->k > ec->n || ec->row >= ec->n)) return DSDN_UNMET(ERASURE_SHAPE);
    return DSDN_RESULT(OK);
}

/* The same bytes in the same tree. */
static bool same_bytes(const struct dsdn_row_chunk *k, const struct dsdn_ev_chunk_declared *e,
                       const struct dsdn_rec_erasure *ec)
{
    return k->size == e->size && k->leaf_size == e->leaf_size && dsdn_equal32(k->leaf_root, e->leaf_root) &&
           k->ec_k == ec->k && k->ec_n == ec->n && k->ec_row == ec->row;
}

static void chunk_write(struct dsdn_row_chunk *k, uint32_t object, const struct dsdn_ev_chunk_declared *e,
                        const struct dsdn_rec_erasure *ec)
{
    k->object = object;
    k->index = e->index;
    k->size = (uint32_t)e->size;
    k->leaf_size = e->leaf_size;
    memcpy(k->leaf_root, e->leaf_root, 32);
    k->ec_k = ec->k;
    k->ec_n = ec->n;
    k->ec_row = ec->row;
}

/* Version 1: a chunk is called by its bytes, so it belongs to one place of one object. */
static dsdn_outcome declare_bytes(struct dsdn_context *c, const struct dsdn_ev_chunk_declared *e)
{
    struct dsdn_state *s = c->state;
    uint8_t slot[dsdn_KEY_LEN_chunk_slot]; /* looked for now, needed at the end */
    dsdn_chunk_slot_key(e->object, e->index, slot);
    uint64_t slot_hash = dsdn_key_hash(&s->hash_key, slot, sizeof slot);
    dsdn_table_prefetch_slot(&s->tables[dsdn_TABLE_chunk_slot], slot_hash);
    uint32_t object = dsdn_object_find_hashed(s, e->object, c->hash[0]);
    if (object == DSDN_NO_ROW) return DSDN_UNMET(OBJECT_UNKNOWN);
    const struct dsdn_row_object *o = dsdn_object_at(s, object);
    if (!dsdn_equal32(c->author, o->owner)) return DSDN_RESULT_BY(s, NOT_AUTHORISED, o->owner);
    struct dsdn_rec_erasure ec = erasure_of(e);
    dsdn_outcome sound = shape(c, o, e, &ec);
    if (sound) return sound;
    uint32_t row = dsdn_chunk_find_hashed(s, e->chunk, c->hash[1]);
    if (row != DSDN_NO_ROW) {
        const struct dsdn_row_chunk *k = dsdn_chunk_at(s, row);
        bool same = !k->deleted && k->object == object && k->index == e->index && same_bytes(k, e, &ec);
        return dsdn_repeated(s, same, k);
    }
    if (dsdn_chunk_slot_find_hashed(s, slot, slot_hash) != DSDN_NO_ROW) return DSDN_RESULT(CONFLICT);

    row = dsdn_chunk_insert_hashed(s, e->chunk, c->hash[1]);
    chunk_write(dsdn_chunk_edit(s, row), object, e, &ec);
    dsdn_chunk_slot_edit(s, dsdn_chunk_slot_insert_hashed(s, slot, slot_hash))->chunk = row;
    dsdn_object_edit(s, object)->declared_cnt++;
    return DSDN_RESULT(OK);
}

/* From version 2 on a chunk is called by its place and its bytes: the same bytes in two places are two chunks.  What is to
 * go gives its place up: at once, or, when it has replicas still, with the object's next life. */
static dsdn_outcome declare_place(struct dsdn_context *c, const struct dsdn_ev_chunk_declared *e)
{
    struct dsdn_state *s = c->state;
    const struct dsdn_key_hint *hint = dsdn_hint_of(c, dsdn_EVENT_chunk_declared);
    uint8_t slot[dsdn_KEY_LEN_chunk_slot], key[32];
    uint32_t object = dsdn_object_of_author(c, hint, e->object, key);
    if (object == DSDN_NO_ROW) return DSDN_UNMET(OBJECT_UNKNOWN);
    const struct dsdn_row_object *o = dsdn_object_at(s, object);
    struct dsdn_rec_erasure ec = erasure_of(e);
    dsdn_outcome sound = shape(c, o, e, &ec);
    if (sound) return sound;
    dsdn_chunk_slot_key(o->object, e->index, slot);
    uint32_t old = dsdn_query_chunk(s, object, e->index);
    bool held = false;
    if (old != DSDN_NO_ROW) {
        const struct dsdn_row_chunk *k = dsdn_chunk_at(s, old);
        held = dsdn_chunk_held(k);
        if (!dsdn_chunk_to_go(s, old))
            return dsdn_repeated(s, dsdn_equal32(dsdn_chunk_content(k), e->chunk) && same_bytes(k, e, &ec), k);
        if (held && k->life == o->life) return DSDN_UNMET(DELETE_REQUESTED);
    }
    if (hint && !o->life && dsdn_equal32(o->object, hint->object)) memcpy(key, hint->chunk, 32);
    else dsdn_chunk_key(o->object, o->life, e, key);
    if (dsdn_chunk_find(s, key) != DSDN_NO_ROW) return DSDN_RESULT(CONFLICT);
    if (dsdn_v3(c) && e->ec.count && (sound = dsdn_stripe_admits(s, object, e, &ec))) return sound;
    uint32_t rows = 2u + o->rf; /* the chunk, its slot, its replicas */
    uint64_t bytes = dsdn_rent_size(e->size, 1) * o->rf, deposit = dsdn_row_deposit(s, rows);
    dsdn_outcome paid = dsdn_rent_covers(s, c->author, bytes, c->time_ms);
    if (!paid) paid = dsdn_rent_within_limit(s, c->author, bytes);
    if (!paid) paid = dsdn_declaration_charge(c, o->rf, deposit ? 0 : rows, deposit);
    if (paid) return paid;

    if (old != DSDN_NO_ROW && !held) dsdn_chunk_go(s, old);
    uint32_t row = dsdn_chunk_insert(s, key);
    struct dsdn_row_chunk *k = dsdn_chunk_edit(s, row);
    chunk_write(k, object, e, &ec);
    memcpy(k->content, e->chunk, 32);
    k->life = o->life;
    k->open_ms = c->time_ms;
    uint32_t at = dsdn_chunk_slot_find(s, slot);
    if (at == DSDN_NO_ROW) at = dsdn_chunk_slot_insert(s, slot);
    dsdn_chunk_slot_edit(s, at)->chunk = row;
    dsdn_object_edit(s, object)->declared_cnt++;
    dsdn_rent_declare_chunk(c, row);
    dsdn_chunk_row_added(s, row, deposit);
    return DSDN_RESULT(OK);
}

dsdn_outcome dsdn_reduce_chunk_declared(struct dsdn_context *c, const struct dsdn_ev_chunk_declared *e)
{
    return dsdn_v2(c) ? declare_place(c, e) : declare_bytes(c, e);
}
