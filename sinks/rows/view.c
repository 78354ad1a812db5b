#include "sinks/rows/view.h"

#include "log/genesis.h"
#include "roles/storage/owned.h"
#include "roles/storage/queries.h"
#include "sinks/rows/related.h"

enum { USED_BYTES = 32 << 10, REPLICAS_AHEAD_MAX = 128, NUMBERS_KEPT = 1 << 16 };

/* ---- from facts to rows ---- */

static uint32_t row_of(struct dsdn_table *t, const uint8_t *key)
{
    const bool partial = t->partial;
    uint32_t len = t->desc->key_len;
    t->partial = false;
    uint32_t row = dsdn_table_find(t, key, len, t->row_size, dsdn_key_hash(&t->state->hash_key, key, len));
    t->partial = partial;
    return row;
}

/* Callers hold pointers to rows while they look up others.  Rows do not change meanwhile, so the old pages
 * only have to stay. */
static int make_room(struct rows_view *v, struct dsdn_table *t, struct dsdn_error *error)
{
    struct dsdn_pages *rows = &t->pages[DSDN_PAGES_ROWS], grown = {NULL, 0, 0};
    if (t->row_end < t->row_cap) return dsdn_table_reserve(t, 1, error);
    int rc = dsdn_buffer_reserve(&v->moved.buffer, v->moved.buffer.len + sizeof *rows, error);
    if (!rc) rc = dsdn_pages_grow(&grown, 2 * (size_t)t->row_end * t->row_size, t->desc->name, error);
    if (rc) return rc;
    rows_put(&v->moved, rows, sizeof *rows);
    t->rows = memcpy(grown.start, t->rows, (size_t)t->row_end * t->row_size);
    *rows = grown;
    return dsdn_table_reserve(t, t->row_end, error);
}

static void lose(struct rows_view *v, struct dsdn_error *why)
{
    if (v->lost.code) return;
    if (v->retry) (void)v->retry(v->self, why);
    v->lost = *why;
}

static uint32_t insert(struct rows_view *v, struct dsdn_table *t, const void *bytes)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct rows_fact *number = rows_facts_add(v->numbers, t->number, bytes);
    if (!number) dsdn_fail(&why, DSDN_E_NO_MEMORY, "out of memory for rows");
    if (!number || make_room(v, t, &why)) {
        lose(v, &why);
        return DSDN_NO_ROW;
    }
    t->free_cnt = number->row_end > 0;
    t->free_row = number->row_end - t->free_cnt;
    uint32_t row = dsdn_table_insert(t, bytes, dsdn_key_hash(&t->state->hash_key, bytes, t->desc->key_len));
    memcpy(dsdn_row_at(t, row, t->row_size), bytes, t->row_size);
    number->row_end = row + 1;
    dsdn_state_settle(t->state);
    return row;
}

void rows_view_foresee(struct rows_view *v, uint32_t table, const uint8_t *key)
{
    rows_put_number(&v->used, table, 1);
    rows_put(&v->used, key, rows_desc(table)->key_len);
}

static void note_use(struct rows_view *v, uint32_t table, const uint8_t *key)
{
    struct rows_fact *fact = rows_facts_find(v->facts, table, key);
    if (!fact || fact->used || v->used.buffer.len > USED_BYTES) return;
    fact->used = true;
    rows_view_foresee(v, table, key);
}

static uint32_t enter(void *view, uint32_t table, const uint8_t *key)
{
    struct rows_view *v = view;
    struct dsdn_table *t = &v->partial.state.tables[table];
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint8_t bytes[2 * DSDN_VALUE_MAX];
    uint32_t row = row_of(t, key);
    const struct rows_fact *fact = rows_facts_find(v->facts, table, key);
    if (v->looking_up) note_use(v, table, key);
    if (row != DSDN_NO_ROW || !fact || !fact->entry.value.bytes) return row;
    if (rows_decode(table, fact->entry, enter, v, bytes)) return insert(v, t, bytes);
    dsdn_fail(&why, DSDN_E_UPGRADE_REQUIRED, "this release cannot read a row of table %s", t->desc->name);
    lose(v, &why);
    return DSDN_NO_ROW;
}

/* All facts are proven when this is called. */
static void enter_all(struct rows_view *v, uint32_t table)
{
    for (const struct rows_fact *fact = v->entered[table] ? v->entered[table]->next : v->facts->first; fact;
         fact = fact->next)
        if (fact->table == table) (void)enter(v, table, fact->key);
    v->entered[table] = v->facts->last;
}

/* ---- what is usually looked up next ---- */

static void want(void *facts, uint32_t table, const uint8_t *key)
{
    rows_facts_want(facts, table, key);
}

/* With the rows by which readers rank the holders. */
static void want_replicas(struct rows_view *v, uint32_t first)
{
    const struct dsdn_state *s = &v->partial.state;
    if (v->replicas_ahead < REPLICAS_AHEAD_MAX) v->replicas_ahead = 2 * v->replicas_ahead + 2;
    for (uint32_t chunk = first;
         chunk < s->tables[dsdn_TABLE_chunk].row_end && chunk - first < v->replicas_ahead; chunk++)
        if (dsdn_table_live(&s->tables[dsdn_TABLE_chunk], chunk)) rows_of_holders(s, chunk, want, v->facts);
}

static void expect(struct dsdn_partial *p, uint32_t table, const uint8_t *key)
{
    struct rows_view *v = (struct rows_view *)p;
    if (rows_facts_know(v->facts, table, key)) return;
    if (table == dsdn_TABLE_replica && !v->facts->unproven) enter_all(v, dsdn_TABLE_chunk);
    rows_facts_want(v->facts, table, key);
    if (table == dsdn_TABLE_chunk_slot) {
        rows_facts_want_slots(v->facts, key, __builtin_bswap32(dsdn_load32(key + 32)));
    } else if (table == dsdn_TABLE_replica) {
        want_replicas(v, row_of(&p->state.tables[dsdn_TABLE_chunk], key));
    } else if (table == dsdn_TABLE_account || table == dsdn_TABLE_lease || table == dsdn_sys_TABLE_nonce) {
        rows_facts_want(v->facts, dsdn_TABLE_account, key);
        rows_facts_want(v->facts, dsdn_TABLE_lease, key);
        rows_facts_want(v->facts, dsdn_sys_TABLE_nonce, key);
    }
}

/* ---- lookups ---- */

static bool is_peeking(const struct rows_view *v)
{
    return v->peeking && *v->peeking;
}

static bool tries_again(struct rows_view *v, int rc, struct dsdn_error *why)
{
    if (!rc) return false;
    if (v->retry && v->retry(v->self, why)) return true;
    v->lost = *why;
    return false;
}

static uint32_t find_proven(struct rows_view *v, uint32_t table, const uint8_t *key)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (v->lost.code || is_peeking(v)) return DSDN_NO_ROW;
    do expect(&v->partial, table, key);
    while (tries_again(v, rows_facts_fetch(v->facts, &why), &why));
    v->looking_up = true;
    uint32_t row = v->lost.code ? DSDN_NO_ROW : enter(v, table, key);
    v->looking_up = false;
    return row;
}

static bool lists_node(const struct dsdn_state *s, uint32_t chunk, const uint8_t node[32])
{
    uint32_t nodes[DSDN_REPLICAS_MAX];
    for (uint32_t i = dsdn_query_replicas(s, chunk, nodes); i--;)
        if (dsdn_equal32(dsdn_node_at(s, nodes[i])->id, node)) return true;
    return false;
}

/* A chunk's row proves which replicas it has, and callers rely on finding exactly those.  One that is gone at
 * a later root counts as assigned, which promises nothing. */
static uint32_t find_replica(struct rows_view *v, const uint8_t *key)
{
    struct dsdn_state *s = &v->partial.state;
    struct dsdn_row_replica assigned = {.state = DSDN_REPLICA_ASSIGNED, .heal_from = DSDN_NO_ROW};
    uint32_t chunk = dsdn_chunk_find(s, key);
    if (chunk == DSDN_NO_ROW || !lists_node(s, chunk, key + 32) || is_peeking(v)) return DSDN_NO_ROW;
    uint32_t row = find_proven(v, dsdn_TABLE_replica, key);
    memcpy(assigned.chunk, key, 32);
    memcpy(assigned.node, key + 32, 32);
    return row != DSDN_NO_ROW ? row : insert(v, &s->tables[dsdn_TABLE_replica], &assigned);
}

static uint32_t find(struct dsdn_partial *p, uint32_t table, const uint8_t *key)
{
    struct rows_view *v = (struct rows_view *)p;
    return table == dsdn_TABLE_replica ? find_replica(v, key) : find_proven(v, table, key);
}

static int fetch_range(struct rows_facts *f, uint32_t table, uint32_t index, struct dsdn_view prefix,
                       struct dsdn_error *error)
{
    if (f->whole[table]) return rows_facts_fetch(f, error);
    if (table == dsdn_TABLE_node) return rows_facts_fetch_nodes(f, error);
    if (table == dsdn_TABLE_object && index == DSDN_OBJECTS_BY_OWNER && prefix.len >= 32)
        return rows_facts_fetch_objects(f, prefix.bytes, error);
    if (table == dsdn_TABLE_object && index == DSDN_OBJECTS_BY_ROOT && prefix.len >= ROWS_NAME_PREFIX)
        return rows_facts_fetch_namesakes(f, prefix.bytes, error);
    if (table == dsdn_TABLE_chunk && index == DSDN_CHUNKS_BY_OWNER)
        return rows_facts_fetch_chunks(f, prefix.bytes, error);
    if (table == dsdn_TABLE_chunk_slot && prefix.len >= 32)
        return rows_facts_fetch_slots(f, prefix.bytes, error);
    return rows_facts_fetch_table(f, table, error);
}

static void need(struct dsdn_partial *p, uint32_t table, uint32_t index, struct dsdn_view prefix)
{
    struct rows_view *v = (struct rows_view *)p;
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (v->lost.code || is_peeking(v)) return;
    if (table == dsdn_TABLE_replica)
        (void)dsdn_table_whole(&p->state, dsdn_TABLE_node); /* inserting a replica looks up its node */
    while (tries_again(v, fetch_range(v->facts, table, index, prefix, &why), &why)) {
    }
    if (v->lost.code) return;
    enter_all(v, table);
    p->state.tables[table].partial = !v->facts->whole[table];
}

bool rows_view_try_paid(struct rows_view *v, const uint8_t payer[32])
{
    if (v->lost.code || is_peeking(v) || !rows_facts_fetch_paid(v->facts, payer)) return false;
    enter_all(v, dsdn_TABLE_lease);
    enter_all(v, dsdn_TABLE_renewal);
    return true;
}

/* ---- roots ---- */

/* At later roots only their changes are fetched. */
static void wish_first_tables(struct rows_facts *facts)
{
    for (uint32_t i = 0; i < ROWS_BASE_TABLES; i++) facts->wished[rows_base_tables[i]] = true;
    facts->wished[dsdn_TABLE_economy] = facts->wished[dsdn_TABLE_tariff] = true;
}

int rows_view_prepare(const struct rows_view *v, struct rows_facts *facts, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (struct bytes_in in = rows_in(rows_written(&v->used)); rows_more(&in);) {
        uint32_t table = (uint32_t)bytes_get_number(&in, 1);
        const uint8_t *key = bytes_take(&in, rows_desc(table)->key_len);
        if (key) rows_facts_want(facts, table, key);
    }
    if (!v->facts) wish_first_tables(facts);
    facts->is_renewing = true;
    for (uint32_t i = 0; !rc && i < ROWS_BASE_TABLES; i++)
        rc = rows_facts_fetch_table(facts, rows_base_tables[i], error);
    facts->is_renewing = false;
    return rc;
}

void rows_view_continue(struct rows_view *v, struct rows_facts *facts)
{
    rows_facts_free(v->facts);
    v->facts = facts;
    v->mixed = true;
    memset((void *)v->entered, 0, sizeof v->entered);
}

void rows_view_free(struct rows_view *v)
{
    struct dsdn_pages *moved = (void *)v->moved.buffer.bytes;
    for (size_t i = 0; i < v->moved.buffer.len / sizeof *moved; i++) dsdn_pages_free(&moved[i]);
    rows_free(&v->moved);
    rows_free(&v->used);
    rows_view_continue(v, NULL);
    rows_facts_free(v->numbers);
    v->numbers = NULL;
    dsdn_state_free(&v->partial.state);
}

static void read_parameters(struct dsdn_state *s)
{
    for (uint32_t i = 0; i < DSDN_PARAMETER_CNT; i++) s->parameters[i] = dsdn_parameters[i].value;
    for (uint32_t row = 0; row < s->tables[dsdn_sys_TABLE_parameter].row_end; row++) {
        const struct dsdn_sys_row_parameter *p = dsdn_sys_parameter_at(s, row);
        const struct dsdn_parameter_desc *desc =
            dsdn_parameter_find(p->key, strnlen((const char *)p->key, sizeof p->key));
        if (desc && dsdn_table_live(&s->tables[dsdn_sys_TABLE_parameter], row))
            s->parameters[desc - dsdn_parameters] = p->value;
    }
}

static int begin_anew(struct rows_view *v, const struct rows_facts *facts, struct dsdn_error *error)
{
    const struct dsdn_table_desc *descs[dsdn_TABLE_END];
    rows_view_free(v);
    v->partial.find = find;
    v->partial.need = need;
    v->partial.expect = expect;
    v->numbers = rows_facts_new(facts->source, &facts->roots);
    if (!v->numbers) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for rows");
    for (uint32_t table = 0; table < dsdn_TABLE_END; table++) descs[table] = rows_desc(table);
    return dsdn_state_init(&v->partial.state, descs, dsdn_TABLE_END, facts->source->seed, 0, error);
}

/* The rows stay off the list of free ones, which would overwrite their first bytes. */
static void forget_rows(struct dsdn_table *t)
{
    for (uint32_t row = 0; t->live_cnt; row++) {
        if (!dsdn_table_live(t, row)) continue;
        const uint32_t first_bytes = dsdn_load32(dsdn_row_at(t, row, t->row_size));
        dsdn_table_erase(t, row);
        dsdn_store32(dsdn_row_at(t, row, t->row_size), first_bytes);
    }
    t->free_cnt = 0;
}

int rows_view_switch(struct rows_view *v, struct rows_facts *facts, struct dsdn_error *error)
{
    struct dsdn_state *s = &v->partial.state;
    int rc = !v->numbers || (v->numbers->by_key.cnt > NUMBERS_KEPT && !(v->holding && *v->holding))
                 ? begin_anew(v, facts, error)
                 : DSDN_OK;
    rows_view_continue(v, facts);
    rows_free(&v->used);
    v->mixed = false;
    v->replicas_ahead = 0;
    if (rc) return rc;
    forget_rows(&s->tables[dsdn_TABLE_replica]); /* before their nodes */
    for (uint32_t table = 0; table < dsdn_TABLE_END; table++) forget_rows(&s->tables[table]);
    for (uint32_t table = 0; table < dsdn_TABLE_END; table++)
        s->tables[table].partial = !dsdn_zero32(facts->roots.tables[table]);
    for (uint32_t i = 0; i < ROWS_BASE_TABLES; i++) (void)dsdn_table_whole(s, rows_base_tables[i]);
    read_parameters(s);
    if (v->lost.code && error) *error = v->lost;
    return v->lost.code;
}
