#include "tests/twin/compare.h"

#include "roles/dsdn.h"
#include "statemachine/row_json.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

__attribute__((format(printf, 2, 3))) static bool differ(struct comparison *both, const char *format, ...)
{
    va_list list;
    va_start(list, format);
    vsnprintf(both->difference, sizeof both->difference, format, list);
    va_end(list);
    return false;
}

static void hex(const uint8_t *bytes, size_t len, char *out, size_t cap)
{
    if (2 * len >= cap) len = (cap - 1) / 2;
    dsdn_hex_encode(bytes, len, out);
}

static const char *verdict_text(verdict v, char out[64])
{
    snprintf(out, 64, "%s %s", twin_outcome_name(v & 0xff), twin_code_name((uint16_t)(v >> 8)));
    return out;
}

static int id_order(const void *a, const void *b)
{
    return memcmp(a, b, 32);
}

/* The bytes of a column that is no number, as the twin writes them. */
static uint32_t column_bytes(const struct dsdn_state *s, const struct dsdn_column *c, const uint8_t *row,
                             uint8_t *out)
{
    const uint8_t *at = row + c->offset;
    const struct dsdn_table *target = &s->tables[c->target];
    switch (c->kind) {
    case DSDN_COLUMN_ref:
    case DSDN_COLUMN_opt_ref:
        if (dsdn_load32(at) == DSDN_NO_ROW) return 0;
        memcpy(out, dsdn_row_at(target, dsdn_load32(at), target->row_size), target->desc->key_len);
        return target->desc->key_len;
    case DSDN_COLUMN_refs:
        for (uint32_t i = 0; i < row[c->count_offset]; i++)
            memcpy(out + 32 * i, dsdn_row_at(target, dsdn_load32(at + 4 * i), target->row_size), 32);
        qsort(out, row[c->count_offset], 32, id_order);
        return 32u * row[c->count_offset];
    case DSDN_COLUMN_str:
    case DSDN_COLUMN_bytes: memcpy(out, at, row[c->count_offset]); return row[c->count_offset];
    default: memcpy(out, at, 32); return 32;
    }
}

static uint32_t number_width(enum dsdn_column_kind kind)
{
    switch (kind) {
    case DSDN_COLUMN_u8: return 1;
    case DSDN_COLUMN_u16: return 2;
    case DSDN_COLUMN_u32: return 4;
    case DSDN_COLUMN_u64:
    case DSDN_COLUMN_i64:
    case DSDN_COLUMN_time:
    case DSDN_COLUMN_height: return 8;
    default: return 0;
    }
}

static bool compare_column(struct comparison *both, const struct dsdn_table *table,
                           const struct dsdn_column *c, const uint8_t *row, const struct fact *fact)
{
    const struct dsdn_state *s = dsdn_engine_state(both->engine);
    uint8_t bytes[1024];
    char key[2 * DSDN_KEY_MAX + 1], its[256], theirs[256];
    uint32_t width = number_width(c->kind);
    const struct value *v = fact_value(fact, c->name);
    if (width) {
        uint64_t number = 0;
        memcpy(&number, row + c->offset, width);
        if (number == (v ? v->number : 0) && !(v && v->len)) return true;
        hex(row, table->desc->key_len, key, sizeof key);
        return differ(both, "table %s, key %s, column %s: engine %llu, twin %llu", table->desc->name, key,
                      c->name, (unsigned long long)number, (unsigned long long)(v ? v->number : 0));
    }
    uint32_t len = column_bytes(s, c, row, bytes);
    bool fixed = c->kind == DSDN_COLUMN_id || c->kind == DSDN_COLUMN_hash || c->kind == DSDN_COLUMN_addr;
    if (fixed ? same(bytes, get_bytes(fact, c->name))
              : len == (v ? v->len : 0) && (len == 0 || memcmp(bytes, v->bytes, len) == 0))
        return true;
    hex(row, table->desc->key_len, key, sizeof key);
    hex(bytes, len, its, sizeof its);
    hex(fixed ? get_bytes(fact, c->name)
        : v   ? v->bytes
              : NULL,
        fixed ? 32
        : v   ? v->len
              : 0,
        theirs, sizeof theirs);
    return differ(both, "table %s, key %s, column %s: engine %s, twin %s", table->desc->name, key, c->name,
                  its, theirs);
}

static bool compare_table(struct comparison *both, const struct dsdn_table *table)
{
    struct facts *facts = twin_facts(both->twin);
    struct fact_table *theirs = facts_table(facts, table->desc->name);
    char key[2 * DSDN_KEY_MAX + 1];
    uint32_t cnt = 0;
    for (uint32_t row = 0; row < table->row_end; row++) {
        if (!dsdn_table_live(table, row)) continue;
        const uint8_t *bytes = dsdn_row_at(table, row, table->desc->row_size);
        struct key k = key_of(bytes, table->desc->key_len);
        const struct fact *fact = facts_find(facts, table->desc->name, &k);
        if (!fact) {
            hex(bytes, table->desc->key_len, key, sizeof key);
            return differ(both, "table %s, key %s: the engine has the row, the twin has not",
                          table->desc->name, key);
        }
        for (const struct dsdn_column *c = table->desc->columns(); c->name; c++)
            if (!c->key && !compare_column(both, table, c, bytes, fact)) return false;
        cnt++;
    }
    for (uint32_t i = 0; cnt != theirs->cnt && i < theirs->cnt; i++) {
        const uint8_t *bytes = theirs->rows[i]->key.bytes;
        hex(bytes, theirs->rows[i]->key.len, key, sizeof key);
        if (theirs->rows[i]->key.len != table->desc->key_len ||
            dsdn_table_find(table, bytes, table->desc->key_len, table->desc->row_size,
                            dsdn_key_hash(&table->state->hash_key, bytes, table->desc->key_len)) ==
                DSDN_NO_ROW)
            return differ(both, "table %s, key %s: the twin has the row, the engine has not",
                          table->desc->name, key);
    }
    return true;
}

/* A name that the engine does not know would never be compared. */
static bool compare_names(struct comparison *both)
{
    const struct facts *facts = twin_facts(both->twin);
    uint32_t cnt;
    const struct dsdn_table_desc *const *descs = dsdn_engine_tables(both->engine, &cnt);
    for (uint32_t i = 0; i < facts->table_cnt; i++) {
        int number = dsdn_table_named(descs, cnt, facts->tables[i].name);
        if (number < 0) return differ(both, "the engine has no table %s", facts->tables[i].name);
        if (!facts->tables[i].cnt) continue;
        const struct fact *row = facts->tables[i].rows[0];
        for (uint32_t k = 0; k < row->value_cnt; k++) {
            const struct dsdn_column *c = descs[number]->columns();
            while (c->name && strcmp(c->name, row->values[k].name) != 0) c++;
            if (!c->name)
                return differ(both, "table %s has no column %s", facts->tables[i].name, row->values[k].name);
        }
    }
    return true;
}

bool same_rows(struct comparison *both)
{
    const struct dsdn_state *s = dsdn_engine_state(both->engine);
    for (uint32_t i = 0; i < s->table_cnt; i++)
        if (!compare_table(both, &s->tables[i])) return false;
    return dsdn_head(s)->sequence % 16 != 0 || compare_names(both);
}

bool same_outcomes(struct comparison *both, const struct dsdn_prepared *batch, const verdict *verdicts,
                   uint32_t cnt)
{
    char its[64], theirs[64];
    if (cnt != batch->op_cnt) return differ(both, "the twin decoded %u events of %u", cnt, batch->op_cnt);
    for (uint32_t i = 0; i < cnt; i++)
        if (batch->outcomes[i] != verdicts[i])
            return differ(both, "event %u (%s): engine %s, twin %s", i,
                          dsdn_catalogue.events->events[batch->ops[i].event].name,
                          verdict_text(batch->outcomes[i], its), verdict_text(verdicts[i], theirs));
    return true;
}
