#include "views/lists/log_history.h"

#include "log/kind.h"
#include "roles/chain/books.h"
#include "views/catalogues.h"
#include "views/lists/cells.h"
#include "views/names.h"

#include <stdlib.h>

#define TEXT_MAX ((size_t)8 << 20) /* the cells of one event or movement */

enum { PAYLOAD_CELL = 12, FROM_KEY_CELL = 18, TO_KEY_CELL = 19 };

uint32_t log_history_balances(const struct dsdn_catalogue *books)
{
    uint32_t cnt = 0;
    while (books->bookkeeping && books->bookkeeping->balances[cnt].table) cnt++;
    return cnt;
}

void log_history_init(struct log_history *h, log_history_writer *write, void *self)
{
    *h = (struct log_history){.write = write, .self = self};
    dsdn_text_init(&h->text, TEXT_MAX, 0);
    dsdn_text_init(&h->named, TEXT_MAX, 0);
}

void log_history_free(struct log_history *h)
{
    dsdn_text_free(&h->text);
    dsdn_text_free(&h->named);
}

/* ---- enumerations ---- */

static void put_name(struct dsdn_text *out, struct dsdn_view name)
{
    out->comma = false;
    dsdn_text_bytes(out, name.bytes, name.len);
}

/* Copies the object of these fields that begins at `at`, and returns its end.  Its members are the first
 * fields, in their order.  A record has no list of records, so this nests only once. */
static const char *name_object(struct dsdn_text *out, const char *at, const char *end,
                               const struct dsdn_field *field)
{
    static const struct described undescribed;
    const char *copied = at;
    struct member m;
    for (at = member_first(at); member_next(&at, end, &undescribed, &m); field++) {
        const bool is_quoted = dsdn_kinds[field->kind].form == DSDN_FORM_DECIMAL;
        const char *digits = m.value + is_quoted;
        struct dsdn_view name;
        if (field->kind == DSDN_K_list) {
            for (const char *item = m.value + 1; *item == '{'; item = copied + (*copied == ',')) {
                dsdn_text_put(out, copied, (size_t)(item - copied));
                copied = name_object(out, item, end, dsdn_record_fields(field->record));
            }
        } else if (*digits >= '0' && *digits <= '9' &&
                   dsdn_choice_name(field->doc, strtoull(digits, NULL, 10), &name)) {
            dsdn_text_put(out, copied, (size_t)(m.value - copied));
            put_name(out, name);
            copied = at;
        }
    }
    dsdn_text_put(out, copied, (size_t)(at + 1 - copied));
    return at + 1;
}

static int name_payload(struct log_history *h, const struct dsdn_event_desc *event, struct dsdn_cell *cell,
                        struct dsdn_error *error)
{
    const char *json = h->text.bytes + cell->at;
    dsdn_text_clear(&h->named);
    (void)name_object(&h->named, json, json + cell->len, dsdn_event_fields(event));
    *cell = (struct dsdn_cell){.kind = DSDN_CELL_JSON, .at = h->text.len, .len = h->named.len};
    dsdn_text_put(&h->text, h->named.bytes, h->named.len);
    return dsdn_text_status(&h->named, error);
}

static void name_key(struct dsdn_text *text, const struct dsdn_catalogue *books,
                     const struct dsdn_holder *holder, struct dsdn_cell *cell)
{
    const struct dsdn_table_desc *table = cell->kind == DSDN_CELL_NUMBER ? holder_table(books, holder) : NULL;
    struct dsdn_view name;
    if (!table || !dsdn_choice_name(dsdn_table_columns(table)->doc, cell->number, &name)) return;
    *cell = (struct dsdn_cell){.kind = DSDN_CELL_TEXT, .at = text->len, .len = name.len};
    dsdn_text_put(text, name.bytes, name.len);
}

/* ---- rows ---- */

static int write_row(struct log_history *h, enum history_table table, const struct dsdn_cell *cells,
                     struct dsdn_error *error)
{
    const int rc = dsdn_text_status(&h->text, error);
    return rc ? rc : h->write(h->self, table, &h->text, cells, error);
}

static int write_movement(struct log_history *h, const struct dsdn_engine *e,
                          const struct movement_place *place, const struct dsdn_movement *m,
                          struct dsdn_error *error)
{
    const struct dsdn_catalogue *books = dsdn_engine_books(e);
    struct dsdn_cell cells[MOVEMENT_FIELDS];
    if (m->amount) h->decimals_seen |= 1u << place->denomination.decimals;
    movement_cells(&h->text, books, ++h->movement_cnt, place, m, cells);
    if (h->by_name) {
        name_key(&h->text, books, &m->from, &cells[FROM_KEY_CELL]);
        name_key(&h->text, books, &m->to, &cells[TO_KEY_CELL]);
    }
    return write_row(h, HISTORY_MOVEMENTS, cells, error);
}

struct start {
    struct log_history *history;
    const struct dsdn_engine *engine;
    struct movement_place place;
};

static int write_balance(void *self, const struct dsdn_movement *m, struct dsdn_error *error)
{
    const struct start *s = self;
    return write_movement(s->history, s->engine, &s->place, m, error);
}

int log_history_start(struct log_history *h, const struct dsdn_engine *e, struct dsdn_error *error)
{
    struct start s = {h, e, movement_start(e)};
    return catalogue_has(dsdn_engine_catalogue(e), CATALOGUE_MONEY)
               ? dsdn_books_open(dsdn_engine_state(e), write_balance, &s, error)
               : dsdn_ledger_books_open(e, write_balance, &s, error);
}

/* The ID of the bundle that was last asked for.  A follower does not compute them. */
struct known_id {
    int64_t bundle;
    uint8_t bytes[32];
};

static const uint8_t *transaction_id(const struct dsdn_prepared *batch, int64_t bundle,
                                     struct known_id *known)
{
    if (bundle == MOVEMENT_NONE || batch->bundles[bundle].bundle.kind == DSDN_BUNDLE_AUTHORITY) return NULL;
    const uint8_t *prepared = bundle_id(batch, (uint32_t)bundle);
    if (prepared) return prepared;
    if (known->bundle != bundle)
        dsdn_bundle_message(batch->batch.header.genesis, &batch->bundles[bundle].bundle, known->bytes);
    known->bundle = bundle;
    return known->bytes;
}

int log_history_batch(struct log_history *h, const struct dsdn_engine *e, const struct dsdn_prepared *batch,
                      struct dsdn_error *error)
{
    const uint64_t first = dsdn_head(dsdn_engine_state(e))->event_count - batch->op_cnt;
    struct known_id known = {.bundle = MOVEMENT_NONE};
    const struct dsdn_movement *list;
    size_t cnt;
    int rc = dsdn_engine_movements(e, &list, &cnt, error);
    for (uint32_t op = 0; !rc && op < batch->op_cnt; op++) {
        struct dsdn_cell cells[EVENT_FIELDS];
        struct shown event;
        event_show(&event, batch->catalogue, batch, op, first);
        event.seen.transaction_id = transaction_id(batch, event.bundle, &known);
        rc = event_cells(&h->text, &event, false, cells, error);
        if (!rc && h->by_name) rc = name_payload(h, event.desc, &cells[PAYLOAD_CELL], error);
        if (!rc) rc = write_row(h, HISTORY_EVENTS, cells, error);
    }
    for (size_t i = 0; !rc && i < cnt; i++) {
        struct movement_place place = movement_place(e, batch, &list[i]);
        place.transaction_id = transaction_id(batch, place.bundle, &known);
        rc = write_movement(h, e, &place, &list[i], error);
    }
    return rc;
}
