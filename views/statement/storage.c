/* storage.c: what each bucket stores, and its share of the rent.
 *
 * Each chunk's last counted figures are kept by row, so a batch costs only as much as it changes.  They add
 * up in the chunk's object, and the object's in its bucket. */
#include "views/statement/private.h"

#include "log/array.h"
#include "log/bucket_objects.h"
#include "roles/amount.h"
#include "roles/rent/queries.h"

#include <assert.h>

struct meter_chunk {
    uint32_t object;
    uint64_t bytes, data_bytes;
};

struct meter_object {
    struct meter_bucket *bucket; /* NULL: the row is free */
    uint64_t bytes, data_bytes;
    bool is_locked, is_deleted, is_encrypted;
};

void meter_bucket_of(const struct dsdn_row_object *object, uint8_t tag[STATEMENT_BUCKET_LEN])
{
    const uint8_t *name = dsdn_zero32(object->root) ? object->object : object->root;
    memset(tag, 0, STATEMENT_BUCKET_LEN);
    if (bucket_is_object(name)) memcpy(tag, name + (bucket_is_head(name) ? 8 : 16), STATEMENT_BUCKET_LEN);
}

/* Rent runs by whole seconds. */
static dsdn_u128 byte_seconds(const struct meter_bucket *b, uint64_t time_ms)
{
    return b->byte_s + ((dsdn_u128)b->stock.bytes * dsdn_capped_sub(time_ms / 1000, b->since_s));
}

/* ---- the stock ---- */

/* The amounts are in two's complement. */
static void add_to_bucket(const struct statement_meter *m, const struct meter_object *o, uint64_t bytes,
                          uint64_t data_bytes)
{
    struct meter_bucket *b = o->bucket;
    if (!b) return;
    b->byte_s = byte_seconds(b, m->now_ms);
    b->since_s = m->now_ms / 1000;
    *(o->is_locked ? &b->stock.locked_bytes : &b->stock.bytes) += bytes;
    if (!o->is_deleted) b->stock.data_bytes += data_bytes;
    if (!o->is_deleted && o->is_encrypted) b->stock.encrypted_bytes += data_bytes;
}

static void add_to_object(struct statement_meter *m, uint32_t row, uint64_t bytes, uint64_t data_bytes)
{
    if (!bytes && !data_bytes) return;
    m->objects[row].bytes += bytes;
    m->objects[row].data_bytes += data_bytes;
    add_to_bucket(m, &m->objects[row], bytes, data_bytes);
}

static struct meter_bucket *need_bucket(struct statement_meter *m, const struct dsdn_row_object *object)
{
    uint8_t id[32 + STATEMENT_BUCKET_LEN];
    memcpy(id, object->owner, 32);
    meter_bucket_of(object, id + 32);
    struct meter_bucket *b = meter_find(&m->buckets, id);
    struct meter_key *key = b ? NULL : meter_key(m, object->owner);
    if (!key || !(b = meter_need(m, &m->buckets, id))) return b;
    b->number = key->bucket_cnt;
    m->no_memory |= !ARRAY_ADD(key->buckets, key->bucket_cnt, key->bucket_cap, b);
    return b;
}

static void update_object(struct statement_meter *m, uint32_t row)
{
    struct meter_object *o = &m->objects[row];
    add_to_bucket(m, o, -o->bytes, -o->data_bytes);
    o->bucket = NULL;
    if (!dsdn_table_live(&m->s->tables[dsdn_TABLE_object], row)) return;
    const struct dsdn_row_object *object = dsdn_object_at(m->s, row);
    o->bucket = need_bucket(m, object);
    o->is_locked = object->locked_ms != 0;
    o->is_deleted = object->deleted;
    o->is_encrypted = object->enc != 0;
    add_to_bucket(m, o, o->bytes, o->data_bytes);
}

static void update_chunk(struct statement_meter *m, uint32_t row)
{
    struct meter_chunk *c = &m->chunks[row];
    add_to_object(m, c->object, -c->bytes, -c->data_bytes);
    *c = (struct meter_chunk){.bytes = 0};
    if (!dsdn_table_live(&m->s->tables[dsdn_TABLE_chunk], row)) return;
    const struct dsdn_row_chunk *chunk = dsdn_chunk_at(m->s, row);
    const bool is_parity = chunk->ec_k && chunk->ec_row >= chunk->ec_k;
    c->object = chunk->object;
    c->bytes = dsdn_rent_size(chunk->size, 1) * chunk->live_cnt;
    c->data_bytes = chunk->live_cnt && !chunk->deleted && !is_parity ? chunk->size : 0;
    add_to_object(m, c->object, c->bytes, c->data_bytes);
}

void meter_count_stock(struct statement_meter *m)
{
    const struct dsdn_table *objects = &m->s->tables[dsdn_TABLE_object],
                            *chunks = &m->s->tables[dsdn_TABLE_chunk];
    m->no_memory |= !ARRAY_RESERVE_ZEROED(m->objects, m->object_cap, objects->row_end) ||
                    !ARRAY_RESERVE_ZEROED(m->chunks, m->chunk_cap, chunks->row_end);
    if (m->no_memory) return;
    for (uint32_t i = 0; i < objects->dirty_cnt; i++) update_object(m, objects->dirty_rows[i]);
    for (uint32_t i = 0; i < chunks->dirty_cnt; i++) update_chunk(m, chunks->dirty_rows[i]);
}

void meter_list_stock(const struct meter_tab *t)
{
    struct statement *sheet = meter_sheet(t);
    for (size_t i = 0; i < t->key->bucket_cnt; i++) {
        const struct meter_bucket *b = t->key->buckets[i];
        struct statement_item item = {.subject = SUBJECT_BUCKET, .stock = b->stock};
        memcpy(item.id, b->id + 32, STATEMENT_BUCKET_LEN);
        if (b->stock.bytes || b->stock.locked_bytes)
            sheet->failed |= !ARRAY_ADD(sheet->items, sheet->item_cnt, sheet->item_cap, item);
    }
}

/* ---- the rent ---- */

static int64_t unused_rent(const struct statement_meter *m, const struct meter_key *key, uint64_t time_ms)
{
    struct statement_position p = {.balance = 0};
    statement_position_add(&p, m->s, &key->lease, time_ms);
    return (int64_t)p.unused_rent;
}

static bool has_room(struct statement_meter *m, struct meter_tab *t)
{
    m->no_memory |= !ARRAY_RESERVE_ZEROED(t->paid, t->paid_cap, t->key->bucket_cnt);
    return !m->no_memory;
}

void meter_begin_storage(struct statement_meter *m, struct meter_tab *t, uint64_t time_ms)
{
    t->rent = unused_rent(m, t->key, time_ms);
    if (!has_room(m, t)) return;
    for (size_t i = 0; i < t->key->bucket_cnt; i++)
        t->paid[t->key->buckets[i]->number] = byte_seconds(t->key->buckets[i], time_ms);
}

static int by_id(const void *a, const void *b)
{
    const struct meter_bucket *const *x = a, *const *y = b;
    return memcmp((*x)->id, (*y)->id, sizeof(*x)->id);
}

/* amount * part / whole, rounded down.  It is `amount` if the two are equal. */
static uint64_t share_of(uint64_t amount, dsdn_u128 part, dsdn_u128 whole)
{
    assert(whole && part <= whole);
    for (; whole >> 64; whole >>= 1) part >>= 1;
    return (uint64_t)(amount * part / whole);
}

static void add_cost(const struct meter_tab *t, struct statement_line *line, uint64_t units)
{
    line->units = units;
    line->held_change = -(dsdn_u128)units;
    statement_add(meter_sheet(t), line, UINT64_MAX);
}

/* Unused rent can also gain, when a node has not collected what it earned. */
void meter_bill_storage(struct statement_meter *m, struct meter_tab *t, uint64_t until_ms, uint64_t dated_ms)
{
    struct meter_key *key = t->key;
    const int64_t left = unused_rent(m, key, until_ms);
    const uint64_t used = dsdn_whole(t->rent - left);
    struct statement_line line = {.kind = STATEMENT_REFUND, .time_ms = dated_ms, .rate = m->rate};
    line.held_change = line.units = dsdn_whole(left - t->rent);
    if (line.units) statement_add(meter_sheet(t), &line, UINT64_MAX);
    t->rent = left;
    if (!has_room(m, t)) return;

    dsdn_u128 whole = 0, sum = 0;
    uint64_t shared = 0;
    line.kind = STATEMENT_STORAGE;
    if (key->bucket_cnt) qsort((void *)key->buckets, key->bucket_cnt, sizeof *key->buckets, by_id);
    for (size_t i = 0; i < key->bucket_cnt; i++)
        whole += byte_seconds(key->buckets[i], until_ms) - t->paid[key->buckets[i]->number];
    if (!whole && used) add_cost(t, &line, used);
    for (size_t i = 0; i < key->bucket_cnt; i++) {
        const struct meter_bucket *b = key->buckets[i];
        const dsdn_u128 byte_s = byte_seconds(b, until_ms) - t->paid[b->number];
        if (!byte_s) continue;
        t->paid[b->number] += byte_s;
        sum += byte_s;
        const uint64_t units = share_of(used, sum, whole) - shared;
        shared += units;
        line.quantity = (struct statement_quantity){MEASURE_STORED, byte_s, key->lease.price};
        memcpy(line.bucket, b->id + 32, STATEMENT_BUCKET_LEN);
        add_cost(t, &line, units);
    }
    assert(!whole || shared == used);
}
