#include "products/ledger/module/payloads.h"

static const uint8_t *get_list(const struct dsdn_field *f, const uint8_t *p, const uint8_t *end,
                               struct dsdn_list *list)
{
    union ledger_value item[LEDGER_FIELDS_MAX];
    p = dsdn_varint_get(p, end, &list->count);
    if (!p || list->count > f->max) return NULL;
    list->items = p;
    for (uint32_t i = 0; p && i < list->count; i++) p = dsdn_record_decode(f->record, p, end, item);
    if (p) list->len = (uint32_t)(p - list->items);
    return p;
}

static const uint8_t *get_field(const struct dsdn_field *f, const uint8_t *p, const uint8_t *end, void *value)
{
    /* clang-format off */
#define GET(kind) case DSDN_K_##kind: return dsdn_get_##kind(p, end, value, f->max);
    switch (f->kind) {
    GET(u8) GET(u16) GET(u32) GET(u64) GET(i32) GET(i64) GET(fx) GET(bps) GET(choice) GET(time) GET(height)
    GET(id) GET(hash) GET(addr) GET(sig) GET(ns) GET(amt) GET(str) GET(bytes)
    GET(opt_u8) GET(opt_id) GET(opt_hash) GET(opt_sig) GET(set_id) GET(list_hash)
    default: return get_list(f, p, end, value);
    }
    /* clang-format on */
}

const uint8_t *ledger_fields_decode(const struct dsdn_field *list, const uint8_t *p, const uint8_t *end,
                                    uint8_t version, void *out)
{
    union ledger_value *values = out;
    for (const struct dsdn_field *f = list; p && f->name; f++, values++) {
        memset(values, f->kind == DSDN_K_opt_u8 ? 0xFF : 0, sizeof *values); /* absent */
        if (f->since <= version) p = get_field(f, p, end, values);
    }
    return p;
}

void ledger_event_inserts(const struct ledger_event *e, const union ledger_value *values, uint32_t *rows)
{
    for (const struct ledger_insert *insert = e->inserts; insert < e->inserts + e->insert_cnt; insert++) {
        rows[insert->table] += insert->rows;
        if (insert->per_item) rows[insert->table] += insert->per_item * values[insert->list].list.count;
    }
}

bool ledger_event_prepare(const struct dsdn_dynamic_reducer *self, struct dsdn_op *op,
                          const struct dsdn_hash_key *key, uint32_t *reserve)
{
    const struct ledger_event *e = (const void *)self;
    union ledger_value values[LEDGER_FIELDS_MAX];
    if (!dsdn_event_try_decode(&e->desc, op->payload, op->payload + op->len, op->version, values))
        return false;
    ledger_event_inserts(e, values, reserve);
    op->touches = (uint8_t)e->touch_cnt;
    for (uint32_t i = 0; i < e->touch_cnt; i++) {
        const struct ledger_touch *touch = &e->touches[i];
        const uint8_t *first = values[touch->first].bytes;
        op->table[i] = touch->table;
        op->hash[i] = touch->pair ? dsdn_key_hash_pair(key, first, values[touch->second].bytes)
                                  : dsdn_key_hash(key, first, 32);
    }
    return true;
}

bool ledger_event_embedded(const struct dsdn_dynamic_reducer *self, const uint8_t *payload, uint32_t len,
                           uint8_t version, struct dsdn_embedded *out)
{
    const struct ledger_event *e = (const void *)self;
    union ledger_value values[LEDGER_FIELDS_MAX];
    if (!dsdn_event_try_decode(&e->desc, payload, payload + len, version, values)) return false;
    *out = (struct dsdn_embedded){e->fields.list[e->signature].name, values[e->signer].bytes,
                                  values[e->signature].bytes};
    return out->signature;
}
