/* ledger_rows.c: GET /row and /rows, from the newest state.  Tables have no order by key, so the first page
 * that is asked for after a batch sorts the table, and later pages search that list. */
#include "services/coordinator/ledger.h"

#include "statemachine/proof.h"
#include "statemachine/row_json.h"

#include <stdlib.h>

enum { TABLE_NAME, KEY_TEXT, WITH_PROOF, LIMIT }; /* parameters of the routes */
enum { PAGE_ROWS = 100, PAGE_ROWS_MAX = 1000, PAGE_BYTES = 256 << 10, KEY_TEXT_MAX = 8 * DSDN_KEY_MAX };

struct lookup {
    struct dsdn_engine *engine;
    const struct dsdn_table *table;
    uint8_t key[DSDN_KEY_MAX];
    bool proves;
};

/* ---- one row as JSON ---- */

uint32_t ledger_find_row(const struct dsdn_state *s, uint32_t table, const uint8_t *key)
{
    const struct dsdn_table *t = &s->tables[table];
    return dsdn_table_find(t, key, t->desc->key_len, t->row_size,
                           dsdn_key_hash(&s->hash_key, key, t->desc->key_len));
}

void ledger_write_row(struct dsdn_text *t, const struct dsdn_state *s, uint32_t table, const uint8_t *key)
{
    const uint32_t row = ledger_find_row(s, table, key);
    struct dsdn_text key_text;
    dsdn_text_init(&key_text, KEY_TEXT_MAX, 0);
    dsdn_key_text(&key_text, s->tables[table].desc, key);
    if (key_text.failed) t->failed = key_text.failed;
    dsdn_text_member_string(t, "table", s->tables[table].desc->name);
    dsdn_text_member_string(t, "key", key_text.len ? key_text.bytes : "");
    dsdn_text_free(&key_text);
    dsdn_text_key(t, "row");
    if (row == DSDN_NO_ROW)
        dsdn_text_null(t);
    else
        dsdn_row_json(t, s, table, row);
}

static int write_entry(struct dsdn_text *t, const struct lookup *q, const uint8_t *key,
                       struct dsdn_error *error)
{
    struct dsdn_buffer proof = {0};
    ledger_write_row(t, dsdn_engine_state(q->engine), q->table->number, key);
    if (!q->proves) return DSDN_OK;
    int rc = dsdn_proof_make(q->engine, q->table->number, key, 1, &proof, error);
    if (!rc) dsdn_text_member_hex(t, "proof", proof.bytes, proof.len);
    dsdn_buffer_free(&proof);
    return rc;
}

/* ---- requests ---- */

/* False: it has answered. */
static bool read_lookup(const struct coordinator *c, struct dsdn_request *r, struct lookup *q)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint32_t table_cnt;
    *q = (struct lookup){.engine = dsdn_follow_engine(c->follow)};
    const struct dsdn_table_desc *const *tables = dsdn_engine_tables(q->engine, &table_cnt);
    const int table = dsdn_table_named(tables, table_cnt, r->values[TABLE_NAME].text);
    if (table < 0) {
        dsdn_answer_error(r, 404, "NOT_FOUND", "the ledger has no such table; /schema lists them");
        return false;
    }
    q->table = &dsdn_engine_state(q->engine)->tables[table];
    if (r->values[KEY_TEXT].given && dsdn_key_parse(tables[table], r->values[KEY_TEXT].text, q->key, &why)) {
        dsdn_answer_error(r, 400, "PARAMETER", why.message);
        return false;
    }
    return ledger_read_flag(r, WITH_PROOF, &q->proves);
}

static int begin_answer(const struct coordinator *c, const struct lookup *q, struct dsdn_text *t,
                        struct dsdn_error *error)
{
    struct dsdn_roots roots;
    ledger_begin_answer(t);
    ledger_write_position(c, t);
    if (!q->proves) return DSDN_OK;
    int rc = dsdn_engine_root(q->engine, 1, &roots, error);
    if (!rc) dsdn_text_member_hex(t, "root", roots.state, 32);
    return rc;
}

static void end_answer(struct dsdn_request *r, struct dsdn_text *t, int rc, const struct dsdn_error *why)
{
    if (!rc) {
        ledger_end_answer(r, t);
        return;
    }
    dsdn_text_free(t);
    dsdn_answer_error(r, 503, "UNAVAILABLE", why->message);
}

void ledger_serve_row(void *self, struct dsdn_request *r)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct lookup q;
    struct dsdn_text t;
    if (!read_lookup(self, r, &q)) return;
    if (!r->values[KEY_TEXT].given) {
        dsdn_answer_error(r, 400, "PARAMETER", "key is missing: the row's key columns, joined by /");
        return;
    }
    int rc = begin_answer(self, &q, &t, &why);
    if (!rc) rc = write_entry(&t, &q, q.key, &why);
    end_answer(r, &t, rc, &why);
}

/* ---- pages ---- */

void ledger_forget_orders(struct ledger *l)
{
    for (uint32_t i = 0; i < DSDN_STATE_TABLES_MAX; i++) {
        free(l->orders[i]);
        l->orders[i] = NULL;
    }
}

static int sort_table(const struct coordinator *c, const struct dsdn_table *table, struct dsdn_error *error)
{
    struct ledger *l = c->ledger;
    struct dsdn_follow_status log;
    dsdn_follow_status(c->follow, &log);
    if (log.next != l->orders_next || log.rollbacks != l->orders_rollbacks) ledger_forget_orders(l);
    l->orders_next = log.next;
    l->orders_rollbacks = log.rollbacks;
    return l->orders[table->number] ? DSDN_OK : dsdn_table_sorted(table, &l->orders[table->number], error);
}

static uint32_t first_above(const struct dsdn_table *table, const uint32_t *order, const uint8_t *key)
{
    uint32_t low = 0, high = table->live_cnt;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        if (memcmp(dsdn_row_at(table, order[middle], table->row_size), key, table->desc->key_len) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static int write_page(struct dsdn_text *t, const struct lookup *q, const uint32_t *order, uint32_t at,
                      uint64_t limit, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    dsdn_text_key(t, "rows");
    dsdn_text_open(t, '[');
    for (; !rc && limit && at < q->table->live_cnt && t->len < PAGE_BYTES; at++, limit--) {
        dsdn_text_open(t, '{');
        rc = write_entry(t, q, dsdn_row_at(q->table, order[at], q->table->row_size), error);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    dsdn_text_key(t, "more");
    dsdn_text_bool(t, at < q->table->live_cnt);
    return rc;
}

void ledger_serve_rows(void *self, struct dsdn_request *r)
{
    const struct coordinator *c = self;
    const uint64_t limit = r->values[LIMIT].given ? r->values[LIMIT].number : PAGE_ROWS;
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct lookup q;
    struct dsdn_text t;
    if (!read_lookup(c, r, &q)) return;
    if (!limit || limit > PAGE_ROWS_MAX) {
        dsdn_answer_error(r, 400, "PARAMETER", "limit must be 1 to 1000");
        return;
    }
    int rc = begin_answer(c, &q, &t, &why);
    if (!rc) rc = sort_table(c, q.table, &why);
    if (!rc) {
        const uint32_t *order = c->ledger->orders[q.table->number];
        const uint32_t first = r->values[KEY_TEXT].given ? first_above(q.table, order, q.key) : 0;
        rc = write_page(&t, &q, order, first, limit, &why);
    }
    end_answer(r, &t, rc, &why);
}
