/* ledger_rows.c: GET /row and /rows, from the newest state.  A page by an index walks that index.  Tables
 * have no order by key, so the first such page after a batch sorts the table, and later ones search that
 * list.  The preconfirmed state changes with every turn, so there each page sorts, and only a small table. */
#include "services/ledger/ledger.h"

#include "log/typed.h"
#include "statemachine/proof.h"
#include "statemachine/row_json.h"

#include <stdlib.h>

enum { TABLE_NAME, KEY_TEXT, WITH_PROOF, LIMIT }; /* parameters of the routes */
enum { PAGE_ROWS = 100, PAGE_ROWS_MAX = 1000, PAGE_BYTES = 256 << 10, KEY_TEXT_MAX = 8 * DSDN_KEY_MAX };

struct lookup {
    struct ledger *ledger;
    const struct dsdn_request *request;
    struct dsdn_engine *engine;
    const struct dsdn_table *table;
    bool proves;
    bool is_preconfirmed; /* the engine is the publisher's */
};

/* ---- one row as JSON ---- */

uint32_t ledger_find_row(const struct dsdn_state *s, uint32_t table, const uint8_t *key)
{
    const struct dsdn_table *t = &s->tables[table];
    return dsdn_table_find(t, key, t->desc->key_len, t->row_size,
                           dsdn_key_hash(&s->hash_key, key, t->desc->key_len));
}

static void write_key(struct dsdn_text *t, const char *member, const struct dsdn_table_desc *table,
                      const uint8_t *key)
{
    struct dsdn_text key_text;
    dsdn_text_init(&key_text, KEY_TEXT_MAX, 0);
    dsdn_key_text(&key_text, table, key);
    if (key_text.failed) t->failed = key_text.failed;
    dsdn_text_member_string(t, member, key_text.len ? key_text.bytes : "");
    dsdn_text_free(&key_text);
}

void ledger_write_row(struct dsdn_text *t, const struct dsdn_state *s, uint32_t table, const uint8_t *key)
{
    const uint32_t row = ledger_find_row(s, table, key);
    dsdn_text_member_string(t, "table", s->tables[table].desc->name);
    write_key(t, "key", s->tables[table].desc, key);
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

static const struct dsdn_table *find_table(const struct dsdn_engine *e, const char *name,
                                           struct dsdn_error *error)
{
    uint32_t cnt;
    const struct dsdn_table_desc *const *tables = dsdn_engine_tables(e, &cnt);
    const int table = dsdn_table_named(tables, cnt, name);
    if (table >= 0) return &dsdn_engine_state(e)->tables[table];
    (void)dsdn_fail(error, DSDN_E_NOT_FOUND, "the ledger has no such table; /schema lists them");
    return NULL;
}

struct selection_query ledger_selection_query(const struct dsdn_request *r)
{
    return (struct selection_query){dsdn_request_query(r, "index"), dsdn_request_query(r, "prefix"),
                                    dsdn_request_query(r, "from"), dsdn_request_query(r, "to")};
}

int ledger_read_selection(const struct ledger *l, const char *table, const struct selection_query *query,
                          struct selection *s, struct dsdn_error *error)
{
    const struct dsdn_table *found = find_table(dsdn_follow_engine(l->seq.follow), table, error);
    return found ? selection_parse(found, query, s, error) : DSDN_E_NOT_FOUND;
}

static int write_root(struct dsdn_text *t, const struct lookup *q, struct dsdn_error *error)
{
    struct dsdn_roots roots;
    if (!q->proves) return DSDN_OK;
    int rc = dsdn_engine_root(q->engine, 1, &roots, error);
    if (!rc) dsdn_text_member_hex(t, "root", roots.state, 32);
    return rc;
}

static bool asks_for(const struct dsdn_request *r, const char *state)
{
    const char *text = dsdn_request_query(r, "state");
    return strcmp(text ? text : "included", state) == 0;
}

/* The table on Celestia stands for the preconfirmed one, whose size cannot be read while a batch runs. */
bool ledger_reads_preconfirmed(const struct ledger *l, const struct dsdn_request *r)
{
    const struct page *page = &l->pages[r->route - l->routes];
    const bool is_page = page->route.answer == ledger_serve_rows;
    if ((!is_page && page->route.answer != ledger_serve_row) || !asks_for(r, "preconfirmed")) return false;
    if (!is_page || dsdn_request_query(r, "index")) return true;
    const struct dsdn_table *table =
        find_table(dsdn_follow_engine(l->seq.follow), r->values[TABLE_NAME].text, NULL);
    return table && table->live_cnt <= LEDGER_SLICE_ROWS;
}

static int check_state(const struct lookup *q, struct dsdn_error *error)
{
    if (asks_for(q->request, "included")) return DSDN_OK;
    if (!asks_for(q->request, "preconfirmed"))
        return dsdn_fail(error, DSDN_E_USAGE, "state must be included or preconfirmed");
    return q->proves ? dsdn_fail(error, DSDN_E_USAGE,
                                 "a preconfirmed state has no proofs; leave out state or proof")
                     : DSDN_OK;
}

static void serve(struct ledger *l, struct dsdn_request *r,
                  int (*write)(struct dsdn_text *t, const struct lookup *q, struct dsdn_error *error))
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_engine *preconfirmed = l->reads_from;
    struct lookup q = {.ledger = l,
                       .request = r,
                       .engine = preconfirmed ? preconfirmed : dsdn_follow_engine(l->seq.follow),
                       .is_preconfirmed = preconfirmed != NULL};
    struct dsdn_text t;
    q.table = find_table(q.engine, r->values[TABLE_NAME].text, &why);
    if (!ledger_read_flag(r, WITH_PROOF, &q.proves)) return;
    ledger_begin_answer(&t);
    ledger_write_stamp_of(l, preconfirmed, &t);
    if (!q.table || check_state(&q, &why) || write_root(&t, &q, &why) || write(&t, &q, &why)) {
        dsdn_text_free(&t);
        ledger_answer_failure(l, r, &why);
    } else {
        ledger_end_answer(r, &t);
    }
}

static int write_one(struct dsdn_text *t, const struct lookup *q, struct dsdn_error *error)
{
    const char *text = q->request->values[KEY_TEXT].text;
    uint8_t key[DSDN_KEY_MAX];
    if (!text) return dsdn_fail(error, DSDN_E_USAGE, "key is missing: the row's key columns, joined by /");
    int rc = dsdn_key_parse(q->table->desc, text, key, error);
    return rc ? rc : write_entry(t, q, key, error);
}

void ledger_serve_row(void *self, struct dsdn_request *r)
{
    serve(self, r, write_one);
}

/* ---- pages ---- */

void ledger_forget_orders(struct ledger *l)
{
    for (uint32_t i = 0; i < DSDN_STATE_TABLES_MAX; i++) {
        free(l->orders[i]);
        l->orders[i] = NULL;
    }
}

static int sort_table(struct ledger *l, const struct dsdn_table *table, struct dsdn_error *error)
{
    struct dsdn_follow_status log;
    dsdn_follow_status(l->seq.follow, &log);
    if (log.next != l->orders_next || log.rollbacks != l->orders_rollbacks) ledger_forget_orders(l);
    l->orders_next = log.next;
    l->orders_rollbacks = log.rollbacks;
    return l->orders[table->number] ? DSDN_OK : dsdn_table_sorted(table, &l->orders[table->number], error);
}

/* In an index, a page ends at a position and not at a key, since that row may move before the next page. */
static void write_after(struct dsdn_text *t, const struct selection *s, const uint8_t *row)
{
    uint8_t position[POSITION_MAX];
    if (s->order == ORDER_BY_KEY)
        write_key(t, "after", s->table->desc, row);
    else
        dsdn_text_member_hex(t, "after", position, order_position(s->table, s->order, row, position));
}

static int parse_after(const struct selection *s, const char *text, uint8_t position[POSITION_MAX],
                       struct dsdn_error *error)
{
    if (s->order == ORDER_BY_KEY) return dsdn_key_parse(s->table->desc, text, position, error);
    return dsdn_typed_hex("with an index, after comes from the previous page, and", text, strlen(text),
                          position, s->position_len, error);
}

static int write_rows(struct dsdn_text *t, const struct lookup *q, struct selection_walk *walk,
                      uint64_t limit, struct dsdn_error *error)
{
    const uint8_t *row = selection_walk_next(walk), *last = row;
    int rc = DSDN_OK;
    dsdn_text_key(t, "rows");
    dsdn_text_open(t, '[');
    for (; !rc && row && limit && t->len < PAGE_BYTES; row = selection_walk_next(walk), limit--) {
        dsdn_text_open(t, '{');
        rc = write_entry(t, q, row, error);
        dsdn_text_close(t, '}');
        last = row;
    }
    dsdn_text_close(t, ']');
    dsdn_text_key(t, "more");
    dsdn_text_bool(t, row != NULL);
    if (row) write_after(t, walk->selection, last);
    return rc;
}

static int write_page(struct dsdn_text *t, const struct lookup *q, struct dsdn_error *error)
{
    const struct dsdn_value *values = q->request->values;
    const struct selection_query query = ledger_selection_query(q->request);
    const uint64_t limit = values[LIMIT].given ? values[LIMIT].number : PAGE_ROWS;
    uint8_t position[POSITION_MAX], *after = values[KEY_TEXT].given ? position : NULL;
    struct selection s;
    struct selection_walk walk;
    uint32_t *own_order = NULL;
    if (!limit || limit > PAGE_ROWS_MAX) return dsdn_fail(error, DSDN_E_USAGE, "limit must be 1 to 1000");
    int rc = selection_parse(q->table, &query, &s, error);
    if (!rc && after) rc = parse_after(&s, values[KEY_TEXT].text, after, error);
    if (!rc && s.order == ORDER_BY_KEY)
        rc = q->is_preconfirmed ? dsdn_table_sorted(q->table, &own_order, error)
                                : sort_table(q->ledger, q->table, error);
    if (rc) return rc;
    if (selection_walk_begin(&walk, &s, q->is_preconfirmed ? own_order : q->ledger->orders[q->table->number],
                             after))
        rc = write_rows(t, q, &walk, limit, error);
    else
        rc = dsdn_fail(error, DSDN_E_USAGE, "after lies outside prefix, from and to");
    free(own_order);
    return rc;
}

void ledger_serve_rows(void *self, struct dsdn_request *r)
{
    serve(self, r, write_page);
}
