#include "views/lists/row_answer.h"

#include "log/typed.h"
#include "net/url.h"
#include "statemachine/proof.h"
#include "statemachine/row_json.h"

#include <stdlib.h>

enum { PAGE_ROWS = 100, PAGE_ROWS_MAX = 1000, PAGE_BYTES = 256 << 10, KEY_TEXT_MAX = 8 * DSDN_KEY_MAX };

/* ---- one row ---- */

uint32_t row_find(const struct dsdn_state *s, uint32_t table, const uint8_t *key)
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

void row_write_name(struct dsdn_text *t, const struct dsdn_table_desc *table, const uint8_t *key)
{
    dsdn_text_member_string(t, "table", table->name);
    write_key(t, "key", table, key);
}

void row_write_entry(struct dsdn_text *t, const struct dsdn_state *s, uint32_t table, const uint8_t *key)
{
    const uint32_t row = row_find(s, table, key);
    row_write_name(t, s->tables[table].desc, key);
    dsdn_text_key(t, "row");
    if (row == DSDN_NO_ROW)
        dsdn_text_null(t);
    else
        dsdn_row_json(t, s, table, row);
}

const struct dsdn_table *row_table_named(const struct dsdn_engine *e, const char *name,
                                         struct dsdn_error *error)
{
    uint32_t cnt;
    const struct dsdn_table_desc *const *tables = dsdn_engine_tables(e, &cnt);
    const int table = dsdn_table_named(tables, cnt, name);
    if (table >= 0) return &dsdn_engine_state(e)->tables[table];
    (void)dsdn_fail(error, DSDN_E_NOT_FOUND, "the ledger has no such table; /schema lists them");
    return nullptr;
}

/* ---- questions ---- */

/* Ends the text at this character, and returns what follows it, or NULL. */
static char *cut_at(char *text, char separator)
{
    char *found = strchr(text, separator);
    if (found) *found++ = 0;
    return found;
}

/* A malformed escape stands for itself, as it does for the HTTP server. */
static int decode(char *text, bool is_query, struct dsdn_error *error)
{
    if (strstr(text, "%00")) return dsdn_fail(error, DSDN_E_USAGE, "the request must not contain %%00");
    for (char *plus = text; is_query && (plus = strchr(plus, '+'));) *plus = ' ';
    (void)dsdn_url_decode(text);
    return DSDN_OK;
}

static int parse_path(char *path, struct row_question *q, struct dsdn_error *error)
{
    const int rc = decode(path, false, error);
    if (rc) return rc;
    q->is_page = strncmp(path, "/rows/", strlen("/rows/")) == 0;
    if (!q->is_page && strncmp(path, "/row/", strlen("/row/")) != 0)
        return dsdn_fail(error, DSDN_E_USAGE, "the question must begin with /row/ or /rows/");
    q->table = path + strlen(q->is_page ? "/rows/" : "/row/");
    return DSDN_OK;
}

struct modes {
    const char *proof, *state;
};

/* NULL: the answer does not depend on it. */
static const char **parameter_named(const char *name, struct row_question *q, struct modes *modes)
{
    const struct {
        const char *name, **value;
    } all[] = {{"key", &q->key},
               {"after", &q->after},
               {"limit", &q->limit},
               {"index", &q->selection.index},
               {"prefix", &q->selection.prefix},
               {"from", &q->selection.from},
               {"to", &q->selection.to},
               {"proof", &modes->proof},
               {"state", &modes->state}};
    for (size_t i = 0; i < sizeof all / sizeof *all; i++)
        if (strcmp(name, all[i].name) == 0) return all[i].value;
    return nullptr;
}

static int parse_query(char *query, struct row_question *q, struct modes *modes, struct dsdn_error *error)
{
    for (char *name = query, *next; name; name = next) {
        next = cut_at(name, '&');
        char *value = cut_at(name, '=');
        if (decode(name, true, error) || (value && decode(value, true, error))) return DSDN_E_USAGE;
        const char **slot = parameter_named(name, q, modes);
        if (slot && *slot) return dsdn_fail(error, DSDN_E_USAGE, "the parameter %s is given twice", name);
        if (slot) *slot = value;
    }
    return DSDN_OK;
}

static int read_modes(const struct modes *m, struct row_question *q, struct dsdn_error *error)
{
    q->proves = m->proof && strcmp(m->proof, "true") == 0;
    if (m->proof && !q->proves && strcmp(m->proof, "false") != 0)
        return dsdn_fail(error, DSDN_E_USAGE, "proof must be true or false");
    if (!m->state || strcmp(m->state, "included") == 0) return DSDN_OK;
    if (strcmp(m->state, "preconfirmed") != 0)
        return dsdn_fail(error, DSDN_E_USAGE, "state must be included or preconfirmed");
    return q->proves ? dsdn_fail(error, DSDN_E_USAGE,
                                 "a preconfirmed state has no proofs; leave out state or proof")
                     : DSDN_OK;
}

int row_question_parse(const char *target, struct row_question *q, struct dsdn_error *error)
{
    struct modes modes = {};
    *q = (struct row_question){.memory = strdup(target)};
    if (!q->memory) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    char *query = cut_at(q->memory, '?');
    int rc = parse_path(q->memory, q, error);
    if (!rc) rc = parse_query(query, q, &modes, error);
    return rc ? rc : read_modes(&modes, q, error);
}

void row_question_free(struct row_question *q)
{
    free(q->memory);
    *q = (struct row_question){};
}

/* ---- answers ---- */

void row_orders_forget(struct row_orders *orders)
{
    for (uint32_t i = 0; i < DSDN_STATE_TABLES_MAX; i++) free(orders->by_key[i]);
    *orders = (struct row_orders){};
}

struct lookup {
    const struct row_question *question;
    struct dsdn_engine *engine;
    const struct dsdn_table *table;
};

static int write_root(struct dsdn_text *t, const struct lookup *l, struct dsdn_error *error)
{
    struct dsdn_roots roots;
    const int rc = dsdn_engine_root(l->engine, 1, &roots, error);
    if (!rc) dsdn_text_member_hex(t, "root", roots.state, 32);
    return rc;
}

static int write_entry(struct dsdn_text *t, const struct lookup *l, const uint8_t *key,
                       struct dsdn_error *error)
{
    struct dsdn_buffer proof = {};
    row_write_entry(t, dsdn_engine_state(l->engine), l->table->number, key);
    if (!l->question->proves) return DSDN_OK;
    const int rc = dsdn_proof_make(l->engine, l->table->number, key, 1, &proof, error);
    if (!rc) dsdn_text_member_hex(t, "proof", proof.bytes, proof.len);
    dsdn_buffer_free(&proof);
    return rc;
}

static int write_one(struct dsdn_text *t, const struct lookup *l, struct dsdn_error *error)
{
    uint8_t key[DSDN_KEY_MAX];
    if (!l->question->key)
        return dsdn_fail(error, DSDN_E_USAGE, "key is missing: the row's key columns, joined by /");
    const int rc = dsdn_key_parse(l->table->desc, l->question->key, key, error);
    return rc ? rc : write_entry(t, l, key, error);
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

/* What precedes the rows differs between servers, so it does not count. */
static int write_rows(struct dsdn_text *t, const struct lookup *l, struct selection_walk *walk,
                      uint64_t limit, struct dsdn_error *error)
{
    const uint8_t *row = selection_walk_next(walk), *last = row;
    int rc = DSDN_OK;
    dsdn_text_key(t, "rows");
    dsdn_text_open(t, '[');
    for (const size_t end = t->len + PAGE_BYTES; !rc && row && limit && t->len < end; limit--) {
        dsdn_text_open(t, '{');
        rc = write_entry(t, l, row, error);
        dsdn_text_close(t, '}');
        last = row;
        row = selection_walk_next(walk);
    }
    dsdn_text_close(t, ']');
    dsdn_text_key(t, "more");
    dsdn_text_bool(t, row != nullptr);
    if (row) write_after(t, walk->selection, last);
    return rc;
}

/* 0: it is not valid. */
static uint64_t limit_of(const char *text)
{
    if (!text) return PAGE_ROWS;
    const uint64_t limit = strtoull(text, nullptr, 10);
    return text[strspn(text, "0123456789")] || limit > PAGE_ROWS_MAX ? 0 : limit;
}

static int write_page(struct dsdn_text *t, const struct lookup *l, struct row_orders *orders,
                      struct dsdn_error *error)
{
    const struct row_question *q = l->question;
    const uint64_t limit = limit_of(q->limit);
    uint8_t position[POSITION_MAX], *after = q->after ? position : nullptr;
    uint32_t **by_key = &orders->by_key[l->table->number];
    struct selection s;
    struct selection_walk walk;
    if (!limit) return dsdn_fail(error, DSDN_E_USAGE, "limit must be 1 to 1000");
    int rc = selection_parse(l->table, &q->selection, &s, error);
    if (!rc && after) rc = parse_after(&s, q->after, after, error);
    if (!rc && s.order == ORDER_BY_KEY && !*by_key) rc = dsdn_table_sorted(l->table, by_key, error);
    if (rc) return rc;
    if (!selection_walk_begin(&walk, &s, *by_key, after))
        return dsdn_fail(error, DSDN_E_USAGE, "after lies outside prefix, from and to");
    return write_rows(t, l, &walk, limit, error);
}

int row_answer_write(struct dsdn_text *t, struct dsdn_engine *e, const struct row_question *q,
                     struct row_orders *orders, struct dsdn_error *error)
{
    const struct lookup l = {q, e, row_table_named(e, q->table, error)};
    if (!l.table) return DSDN_E_NOT_FOUND;
    const int rc = q->proves ? write_root(t, &l, error) : DSDN_OK;
    if (rc) return rc;
    return q->is_page ? write_page(t, &l, orders, error) : write_one(t, &l, error);
}
