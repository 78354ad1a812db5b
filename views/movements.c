#include "views/movements.h"

#include "statemachine/engine/books.h"
#include "views/lists/cells.h"
#include "views/event.h"
#include "views/tokens.h"

struct movement_place movement_start(const struct dsdn_engine *e)
{
    return (struct movement_place){.cause = "start",
                                   .sequence = MOVEMENT_NONE,
                                   .bundle = MOVEMENT_NONE,
                                   .event = MOVEMENT_NONE,
                                   .time_ms = dsdn_head(dsdn_engine_state(e))->time_ms,
                                   .denomination = denomination_of(e)};
}

struct movement_place movement_place(const struct dsdn_engine *e, const struct dsdn_prepared *batch,
                                     const struct dsdn_movement *m)
{
    const struct dsdn_header *header = &batch->batch.header;
    struct movement_place place = movement_start(e);
    place.cause = "migration";
    place.sequence = (int64_t)header->sequence;
    place.time_ms = header->time_ms;
    if (m->cause == DSDN_CAUSE_TRANSACTION) {
        place.cause = "transaction";
        place.bundle = m->number;
    } else if (m->cause == DSDN_CAUSE_EVENT) {
        uint32_t bundle, event;
        dsdn_prepared_position(batch, m->number, &bundle, &event);
        place.cause = batch->catalogue->events->events[batch->ops[m->number].event].name;
        place.bundle = bundle;
        place.event = event;
    } else if (m->cause == DSDN_CAUSE_DEADLINE) {
        for (const struct dsdn_deadline_kind *kind = batch->catalogue->deadlines; kind->name; kind++)
            if (kind->kind == m->number) place.cause = kind->name;
    }
    if (place.bundle != MOVEMENT_NONE) place.transaction_id = bundle_id(batch, (uint32_t)place.bundle);
    return place;
}

/* NULL for zero bytes. */
static const char *key_text(const uint8_t key[32], bool numbered, char out[65])
{
    if (dsdn_zero32(key)) return NULL;
    if (numbered)
        (void)snprintf(out, 65, "%llu", (unsigned long long)dsdn_load64_be(key));
    else
        dsdn_hex_encode(key, 32, out);
    return out;
}

const char *movement_amount(struct denomination denomination, uint64_t units, char out[CLI_TOKENS_LEN])
{
    const uint8_t decimals = denomination.decimals;
    const int len = snprintf(out, CLI_TOKENS_LEN, "%0*llu", decimals + 1, (unsigned long long)units);
    if (!decimals) return out;
    char *point = out + len - decimals;
    memmove(point + 1, point, decimals + 1u);
    *point = '.';
    return out;
}

const char *movement_sum(uint8_t decimals, dsdn_u128 units, char out[MOVEMENT_SUM_LEN])
{
    char *at = out + MOVEMENT_SUM_LEN;
    *--at = 0;
    for (unsigned digits = 0; units || digits <= decimals; digits++, units /= 10) {
        if (digits && digits == decimals) *--at = '.';
        *--at = (char)('0' + units % 10);
    }
    return memmove(out, at, strlen(at) + 1);
}

const char *holder_address(const struct dsdn_holder *holder, char out[ADDRESS_TEXT_LEN])
{
    return strcmp(holder->kind->name, "account") == 0 ? address_text(holder->owner, out) : NULL;
}

const struct dsdn_table_desc *holder_table(const struct dsdn_catalogue *catalogue,
                                           const struct dsdn_holder *holder)
{
    struct dsdn_ledger_books books;
    if (dsdn_ledger_books_init(&books, catalogue, NULL)) return NULL;
    for (uint32_t i = 0; i < books.cnt; i++)
        if (strcmp(books.columns[i].kind->name, holder->kind->name) == 0) return books.columns[i].desc;
    return NULL;
}

void holder_words(struct dsdn_text *text, const struct dsdn_catalogue *catalogue,
                  const struct dsdn_holder *holder)
{
    char key[65];
    dsdn_text_format(text, "%s", holder->kind->name);
    const struct dsdn_table_desc *table = holder_table(catalogue, holder);
    if (table) {
        dsdn_text_put(text, ":", 1);
        dsdn_key_text(text, table, dsdn_holder_key(holder));
        return;
    }
    if (key_text(holder->owner, false, key))
        dsdn_text_format(text, "%s %s", strcmp(holder->kind->name, "account") != 0 ? " of" : "", key);
    if (key_text(holder->subject, holder->kind->numbered, key)) dsdn_text_format(text, " (%s)", key);
}

void holder_cells(struct dsdn_text *text, const struct dsdn_catalogue *catalogue,
                  const struct dsdn_holder *holder, struct dsdn_cell cells[HOLDER_CELLS])
{
    char key[65];
    cells[0] = cell_of_text(text, holder->kind->name);
    const struct dsdn_table_desc *table = holder_table(catalogue, holder);
    if (table) {
        cells[1] = cell_of_text(text, "");
        dsdn_key_text(text, table, dsdn_holder_key(holder));
        cells[1].len = text->len - cells[1].at;
        cells[2] = cell_of_text(text, NULL);
        return;
    }
    cells[1] = cell_of_text(text, key_text(holder->owner, false, key));
    cells[2] = cell_of_text(text, key_text(holder->subject, holder->kind->numbered, key));
}

static bool is_number(const struct dsdn_column *column)
{
    switch (column->kind) {
    case DSDN_COLUMN_u8:
    case DSDN_COLUMN_u16:
    case DSDN_COLUMN_u32:
    case DSDN_COLUMN_u64:
    case DSDN_COLUMN_time:
    case DSDN_COLUMN_height: return true;
    default: return false;
    }
}

/* A key of one column has that column's value, and any other is key text. */
static struct dsdn_cell row_key_cell(struct dsdn_text *text, const struct dsdn_table_desc *table,
                                     const uint8_t *key)
{
    const struct dsdn_column *first = dsdn_table_columns(table);
    if (first->max == table->key_len && is_number(first)) {
        uint64_t number = 0;
        for (uint32_t i = 0; i < table->key_len; i++) number = number << 8 | key[i];
        return cell_of_number(number);
    }
    struct dsdn_cell cell = cell_of_text(text, "");
    dsdn_reference_text(text, table, key);
    cell.len = text->len - cell.at;
    return cell;
}

struct dsdn_cell holder_key_cell(struct dsdn_text *text, const struct dsdn_catalogue *catalogue,
                                 const struct dsdn_holder *holder)
{
    char key[65];
    const struct dsdn_table_desc *table = holder_table(catalogue, holder);
    if (table) return row_key_cell(text, table, dsdn_holder_key(holder));
    if (holder->kind->numbered) return cell_of_number(dsdn_load64_be(holder->subject));
    return cell_of_text(text,
                        key_text(dsdn_zero32(holder->subject) ? holder->owner : holder->subject, false, key));
}

void place_cells(struct dsdn_text *text, const struct movement_place *place, struct dsdn_cell cells[4])
{
    const int64_t numbers[] = {place->sequence, place->bundle, place->event};
    for (int i = 0; i < 3; i++)
        cells[i] = numbers[i] == MOVEMENT_NONE ? (struct dsdn_cell){.kind = DSDN_CELL_NULL}
                                               : cell_of_number((uint64_t)numbers[i]);
    cells[3] = cell_of_text(text, place->cause);
}

const struct field movement_fields[MOVEMENT_FIELDS] = {
    {"id", FIELD_NUMBER, true, 0},
    {"seq", FIELD_LONG, false, 0},
    {"bundle", FIELD_NUMBER, false, 0},
    {"event", FIELD_NUMBER, false, 0},
    {"cause", FIELD_TEXT, false, 0},
    {"time_ms", FIELD_LONG, false, 0},
    {"reason", FIELD_TEXT, false, 0},
    {"from_kind", FIELD_TEXT, false, 0},
    {"from_owner", FIELD_TEXT, false, 0},
    {"from_subject", FIELD_TEXT, false, 0},
    {"to_kind", FIELD_TEXT, false, 0},
    {"to_owner", FIELD_TEXT, false, 0},
    {"to_subject", FIELD_TEXT, false, 0},
    {"units", FIELD_QUANTITY, false, 0},
    {"tokens", FIELD_TEXT, false, 0},
    {"amount", FIELD_DECIMAL, false, 0},
    {"unit", FIELD_TEXT, false, 0},
    {"decimals", FIELD_NUMBER, false, 0},
    {"from_key", FIELD_ANY, false, 0},
    {"to_key", FIELD_ANY, false, 0},
    {"transaction_id", FIELD_TEXT, false, 0},
    {"from_address", FIELD_TEXT, false, 0},
    {"to_address", FIELD_TEXT, false, 0},
};

void movement_cells(struct dsdn_text *text, const struct dsdn_catalogue *catalogue, uint64_t id,
                    const struct movement_place *place, const struct dsdn_movement *m,
                    struct dsdn_cell cells[MOVEMENT_FIELDS])
{
    char tokens[CLI_TOKENS_LEN], address[ADDRESS_TEXT_LEN];
    dsdn_text_clear(text);
    cells[0] = cell_of_number(id);
    place_cells(text, place, cells + 1);
    cells[5] = cell_of_number(place->time_ms);
    cells[6] = cell_of_text(text, m->reason);
    holder_cells(text, catalogue, &m->from, cells + 7);
    holder_cells(text, catalogue, &m->to, cells + 10);
    cells[13] = cell_of_number(m->amount);
    cells[14] = cells[15] = cell_of_text(text, movement_amount(place->denomination, m->amount, tokens));
    cells[16] = cell_of_text(text, place->denomination.unit);
    cells[17] = cell_of_number(place->denomination.decimals);
    cells[18] = holder_key_cell(text, catalogue, &m->from);
    cells[19] = holder_key_cell(text, catalogue, &m->to);
    cells[20] = cell_of_id(text, place->transaction_id);
    cells[21] = cell_of_text(text, holder_address(&m->from, address));
    cells[22] = cell_of_text(text, holder_address(&m->to, address));
}
