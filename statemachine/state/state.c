#include "statemachine/state.h"

#include "log/genesis.h"
#include "log/hash.h"
#include "statemachine/ordered.h"
#include "statemachine/tree.h"

#include <stdlib.h>

_Static_assert((uint32_t)DSDN_PARAMETER_CNT <= DSDN_STATE_PARAMETERS_MAX, "room for every parameter");

int dsdn_state_init(struct dsdn_state *s, const struct dsdn_table_desc *const *descs, uint32_t table_cnt,
                    uint64_t seed, uint32_t rows, struct dsdn_error *error)
{
    *s = (struct dsdn_state){.seed = seed};
    dsdn_hash_key_make(&s->hash_key, seed);
    if (table_cnt > DSDN_STATE_TABLES_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "a catalogue of %u tables; at most %u fit", table_cnt,
                         DSDN_STATE_TABLES_MAX);
    s->table_cnt = table_cnt;
    for (uint32_t i = 0; i < DSDN_PARAMETER_CNT; i++) s->parameters[i] = dsdn_parameters[i].value;
    for (uint32_t i = 0; i < table_cnt; i++)
        s->tables[i].desc = descs[i]; /* indexes look at each other's descriptors */
    for (uint32_t i = 0; i < table_cnt; i++) {
        int rc = dsdn_table_init(&s->tables[i], s, i, descs[i], rows, error);
        if (rc) return rc;
    }
    return DSDN_OK;
}

void dsdn_state_free(struct dsdn_state *s)
{
    for (uint32_t i = 0; i < s->table_cnt; i++) dsdn_table_free(&s->tables[i]);
    free(s->old_values);
    free(s->old_rows);
    *s = (struct dsdn_state){0};
}

void dsdn_state_settle_event(struct dsdn_state *s)
{
    for (struct dsdn_table *t; (t = s->settling);) {
        s->settling = t->next_settling;
        dsdn_table_settle(t);
    }
}

void dsdn_state_settle(struct dsdn_state *s)
{
    dsdn_state_settle_event(s);
    s->settling = s->settling_late;
    s->settling_late = NULL;
    dsdn_state_settle_event(s);
}

uint8_t *dsdn_state_put_ref(const struct dsdn_state *s, uint32_t table, uint32_t row,
                            const uint32_t *const *ranks, uint8_t *out)
{
    if (ranks) {
        dsdn_store32(out, ranks[table][row]);
        return out + 4;
    }
    const struct dsdn_table_desc *desc = s->tables[table].desc;
    const uint8_t *key = dsdn_row_at(&s->tables[table], row, desc->row_size);
    if (desc->key_len == 32)
        memcpy(out, key, 32); /* without a call */
    else
        memcpy(out, key, desc->key_len);
    return out + desc->key_len;
}

/* Most keys are hashes, which differ in their first bytes. */
static inline bool key_follows(const uint8_t *a, const uint8_t *b, uint32_t len)
{
    if (len >= 8 && dsdn_load64(a) != dsdn_load64(b)) return dsdn_load64_be(a) > dsdn_load64_be(b);
    return memcmp(a, b, len) > 0;
}

uint8_t *dsdn_state_put_refs(const struct dsdn_state *s, uint32_t table, const uint32_t *rows, uint32_t cnt,
                             const uint32_t *const *ranks, uint8_t *out)
{
    const struct dsdn_table *t = &s->tables[table];
    uint32_t len = t->desc->key_len, size = t->desc->row_size, order[255];
    for (uint32_t i = 0; i < cnt; i++) { /* insertion sort: sets are small */
        uint32_t j = i;
        for (; j > 0 &&
               (ranks ? ranks[table][order[j - 1]] > ranks[table][rows[i]]
                      : key_follows(dsdn_row_at(t, order[j - 1], size), dsdn_row_at(t, rows[i], size), len));
             j--)
            order[j] = order[j - 1];
        order[j] = rows[i];
    }
    *out++ = (uint8_t)cnt;
    for (uint32_t i = 0; i < cnt; i++) out = dsdn_state_put_ref(s, table, order[i], ranks, out);
    return out;
}

void dsdn_state_value_hash(const struct dsdn_state *s, uint32_t table, uint32_t row, uint8_t out[32])
{
    const struct dsdn_table *t = &s->tables[table];
    uint8_t value[1 + DSDN_VALUE_MAX] = {3};
    uint32_t len = dsdn_row_encode(t->desc, s, dsdn_row_at(t, row, t->desc->row_size), value + 1, NULL);
    dsdn_sha256(value, 1 + len, out);
}

/* Each row follows that of the entry before, so dropping the last entries frees their rows too. */
static void keep_old_row(struct dsdn_state *s, struct dsdn_old_value *old, const struct dsdn_table *t)
{
    const size_t end = old->row_at + t->row_size;
    if (end > s->old_rows_cap) {
        uint8_t *grown = realloc(s->old_rows, 2 * end);
        if (!grown) {
            s->failed = true;
            return;
        }
        s->old_rows = grown;
        s->old_rows_cap = 2 * end;
    }
    old->row_len = t->row_size;
    memcpy(s->old_rows + old->row_at, dsdn_row_at(t, old->row, t->row_size), t->row_size);
}

void dsdn_state_remember(struct dsdn_state *s, const struct dsdn_table *t, uint32_t row, bool existed)
{
    if (s->old_cnt == s->old_cap) {
        uint32_t cap = s->old_cap ? s->old_cap * 2 : 1024;
        struct dsdn_old_value *grown = realloc(s->old_values, cap * sizeof *grown);
        if (!grown) {
            s->failed = true;
            return;
        }
        s->old_values = grown;
        s->old_cap = cap;
    }
    struct dsdn_old_value *old = &s->old_values[s->old_cnt++];
    *old = (struct dsdn_old_value){.table = (uint16_t)t->number, .row = row};
    memcpy(old->key, dsdn_row_at(t, row, t->desc->row_size), t->desc->key_len);
    if (old > s->old_values) old->row_at = old[-1].row_at + old[-1].row_len;
    if (!existed || !s->fingerprint) return;
    dsdn_state_value_hash(s, t->number, row, old->value_hash);
    keep_old_row(s, old, t);
}
