#include "services/mirror/history.h"

#include "log/hash.h"

#include <assert.h>

static_assert((int)HISTORY_TABLES == (int)DSDN_HISTORY_TABLES && HISTORY_MOVEMENTS == HISTORY_TABLES - 1);

/* No table of a ledger can have such a name. */
static const struct dsdn_history_table empty_tables[HISTORY_TABLES] = {
    [HISTORY_EVENTS] = {.layout = {.name = "dsdn_events",
                                   .doc = "Every event since the genesis, with its fields and outcome."},
                        .indexes = {"author, time", "type, time", "transaction_id"}},
    [HISTORY_MOVEMENTS] = {
        .layout = {.name = "dsdn_movements", .doc = "Every movement of value since the genesis, in order."},
        .indexes = {"from_key, time", "to_key, time", "seq, bundle, event", "time"}}};

static enum dsdn_history_type type_of(const struct field *f)
{
    if (strcmp(f->name, "payload") == 0) return DSDN_HISTORY_JSONB;
    if (f->type == FIELD_QUANTITY || f->type == FIELD_DECIMAL || strcmp(f->name, "time_ms") == 0)
        return DSDN_HISTORY_NUMERIC;
    return f->type == FIELD_NUMBER || f->type == FIELD_LONG ? DSDN_HISTORY_BIGINT : DSDN_HISTORY_TEXT;
}

static void add_columns(struct dsdn_history_table *table, const struct field *fields, uint32_t cnt)
{
    for (uint32_t i = 0; i < cnt; i++) {
        assert(!fields[i].key || table->layout.key_cnt == i);
        table->layout.key_cnt += fields[i].key;
        if (strcmp(fields[i].name, "time_ms") == 0)
            dsdn_history_add_column(table, "time", DSDN_HISTORY_TIME, i);
        dsdn_history_add_column(table, fields[i].name, type_of(&fields[i]), i);
    }
}

static int write_row(void *self, enum history_table table, const struct dsdn_text *text,
                     const struct dsdn_cell *cells, struct dsdn_error *error)
{
    struct dsdn_mirror *const *mirror = self;
    return dsdn_mirror_history_row(*mirror, table, text, cells, error);
}

void mirror_history_init(struct mirror_history *h, struct dsdn_mirror **mirror)
{
    memcpy(h->tables.tables, empty_tables, sizeof empty_tables);
    add_columns(&h->tables.tables[HISTORY_EVENTS], event_fields, EVENT_FIELDS);
    add_columns(&h->tables.tables[HISTORY_MOVEMENTS], movement_fields, MOVEMENT_FIELDS);
    log_history_init(&h->rows, write_row, mirror);
    h->rows.by_name = true;
}

void mirror_history_set_rules(struct mirror_history *h, const struct dsdn_catalogue *books,
                              const uint8_t *module)
{
    uint8_t rules[33] = {0};
    h->balance_cnt = log_history_balances(books);
    if (module) memcpy(rules, module, 32);
    rules[32] = (uint8_t)h->balance_cnt;
    dsdn_sha256(rules, sizeof rules, h->tables.digest);
}

bool mirror_history_fits(const struct mirror_history *h, const struct dsdn_engine *e)
{
    return h->plan == DSDN_HISTORY_END || log_history_balances(dsdn_engine_books(e)) <= h->balance_cnt;
}
