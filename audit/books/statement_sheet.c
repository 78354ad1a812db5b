#include "audit/books/statement_sheet.h"

#include "statemachine/bookkeeping.h"
#include "views/cells.h"
#include "views/events.h"
#include "views/tokens.h"

#include <inttypes.h>

/* Amounts have two columns and no sign, because CSV output guards a text that begins with a minus. */
enum { TIME, SEQ, BUNDLE, EVENT, CAUSE, REASON, KIND, OWNER, SUBJECT, RECEIVED, PAID, BALANCE, FIELDS };
static const struct field fields[FIELDS] = {{.name = "time"},
                                            {.name = "seq"},
                                            {.name = "bundle"},
                                            {.name = "event"},
                                            {.name = "cause"},
                                            {.name = "reason"},
                                            {.name = "counterparty_kind"},
                                            {.name = "counterparty"},
                                            {.name = "counterparty_subject"},
                                            {.name = "received"},
                                            {.name = "paid"},
                                            {.name = "balance"}};

#define TEXT_COLUMNS "%-24s  %-14s  %-16s  %20s  %20s"

enum { TIME_CAP = 48, CELLS_MAX = 4096 };

int sheet_choose(struct sheet *s, const struct audit_options *o, struct dsdn_error *error)
{
    const char *name = o->format && strcmp(o->format, "text") == 0 ? "table" : o->format;
    int rc = records_format(name, o->output, o->force, &s->format, error);
    if (rc == DSDN_E_USAGE || (!rc && (s->format == FORMAT_NDJSON || s->format == FORMAT_SQLITE)))
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "statement supports the formats text, csv and json; `export --format sqlite` writes a database");
    return rc;
}

static int put_balance(struct sheet *s, const char *name, const struct sheet_balance *balance,
                       struct dsdn_error *error)
{
    char time[TIME_CAP], tokens[CLI_TOKENS_LEN], place[32] = "genesis";
    event_time(balance->time_ms, time, sizeof time);
    movement_amount(s->catalogue, balance->units, tokens);
    if (s->format == FORMAT_CSV) {
        struct dsdn_cell cells[FIELDS] = {0};
        dsdn_text_clear(&s->cells);
        cells[TIME] = cell_of_text(&s->cells, time);
        if (balance->next) cells[SEQ] = cell_of_number(balance->next - 1);
        cells[REASON] = cell_of_text(&s->cells, name);
        cells[BALANCE] = cell_of_text(&s->cells, tokens);
        return records_row(&s->records, &s->cells, cells, error);
    }
    struct dsdn_text *t = records_begin(&s->records);
    if (s->format == FORMAT_JSON) {
        (void)snprintf(place, sizeof place, "%" PRIu64, balance->next - 1);
        dsdn_text_format(t, "\"%s\":{\"time\":\"%s\",\"seq\":%s,\"balance\":\"%s\"},", name, time,
                         balance->next ? place : "null", tokens);
    } else {
        if (balance->next) (void)snprintf(place, sizeof place, "after %" PRIu64, balance->next - 1);
        dsdn_text_format(t, TEXT_COLUMNS, time, place, name, "", tokens);
    }
    return records_end(&s->records, error);
}

static int put_title(struct sheet *s, const struct input *input, struct dsdn_error *error)
{
    struct dsdn_text *t = records_begin(&s->records);
    const struct dsdn_bookkeeping *books = s->catalogue->bookkeeping;
    char genesis[65], key[65];
    dsdn_hex_encode(input->genesis.hash, 32, genesis);
    dsdn_hex_encode(s->holder.owner, 32, key);
    holder_words(&s->cells, s->catalogue, &s->holder);
    int rc = dsdn_text_status(&s->cells, error);
    if (rc) return rc;
    const char *account = strcmp(s->holder.kind->name, "account") == 0 ? key : s->cells.bytes;
    if (s->format == FORMAT_JSON)
        dsdn_text_format(t, "{\"account\":\"%s\",\"genesis\":\"%s\",", account, genesis);
    else
        dsdn_text_format(t, "account  %s\ngenesis  %s\n\n" TEXT_COLUMNS "  counterparty", account, genesis,
                         "time", "place", "reason", books ? books->unit : "tokens", "balance");
    return records_end(&s->records, error);
}

int sheet_open(struct sheet *s, const struct input *input, const struct sheet_balance *opening,
               struct dsdn_error *error)
{
    const struct audit_options *o = input->options;
    const bool csv = s->format == FORMAT_CSV; /* the others are written as plain lines */
    int rc = records_open(&s->records, o->out, o->output, o->force, csv ? FORMAT_CSV : FORMAT_NDJSON, NULL,
                          fields, FIELDS, error);
    if (rc) return rc;
    dsdn_text_init(&s->cells, CELLS_MAX, 0);
    if (!csv) rc = put_title(s, input, error);
    if (!rc) rc = put_balance(s, "opening_balance", opening, error);
    if (!rc && s->format == FORMAT_JSON) dsdn_text_format(records_begin(&s->records), "\"movements\":[\n");
    return rc ? sheet_close(s, rc, error) : DSDN_OK;
}

static int put_object(struct sheet *s, const struct dsdn_cell cells[FIELDS], struct dsdn_error *error)
{
    int rc = dsdn_text_status(&s->cells, error);
    if (rc) return rc;
    struct dsdn_text *t = records_begin(&s->records);
    if (s->movements++) dsdn_text_put(t, ",", 1);
    dsdn_text_open(t, '{');
    for (int i = 0; i < FIELDS; i++) {
        dsdn_text_key(t, fields[i].name);
        if (cells[i].kind == DSDN_CELL_NULL)
            dsdn_text_null(t);
        else if (cells[i].kind == DSDN_CELL_NUMBER)
            dsdn_text_u64(t, cells[i].number);
        else
            dsdn_text_bytes(t, (const uint8_t *)s->cells.bytes + cells[i].at, cells[i].len);
    }
    dsdn_text_close(t, '}');
    return records_end(&s->records, error);
}

int sheet_movement(struct sheet *s, const struct movement_place *place, const struct dsdn_movement *m,
                   uint64_t balance, struct dsdn_error *error)
{
    const bool paid = sheet_is_about(s, &m->from);
    const struct dsdn_holder *counterparty = paid ? &m->to : &m->from;
    char time[TIME_CAP], amount[1 + CLI_TOKENS_LEN] = {paid ? '-' : '+'}, left[CLI_TOKENS_LEN];
    event_time(place->time_ms, time, sizeof time);
    movement_amount(s->catalogue, m->amount, amount + 1);
    movement_amount(s->catalogue, balance, left);
    if (s->format == FORMAT_TABLE) {
        const int64_t parts[] = {place->sequence, place->bundle, place->event};
        const char *reason =
            strcmp(m->reason, "transfer") == 0 && s->catalogue->bookkeeping ? place->cause : m->reason;
        char where[64] = "genesis";
        for (size_t i = 0, len = 0; i < 3 && parts[i] != MOVEMENT_NONE; i++)
            len += (size_t)snprintf(where + len, sizeof where - len, "%s%" PRId64, i ? "." : "", parts[i]);
        struct dsdn_text *t = records_begin(&s->records);
        dsdn_text_format(t, TEXT_COLUMNS "  ", time, where, reason, amount, left);
        holder_words(t, s->catalogue, counterparty);
        return records_end(&s->records, error);
    }
    struct dsdn_cell cells[FIELDS] = {0};
    dsdn_text_clear(&s->cells);
    cells[TIME] = cell_of_text(&s->cells, time);
    place_cells(&s->cells, place, &cells[SEQ]);
    cells[REASON] = cell_of_text(&s->cells, m->reason);
    holder_cells(&s->cells, s->catalogue, counterparty, &cells[KIND]);
    cells[paid ? PAID : RECEIVED] = cell_of_text(&s->cells, amount + 1);
    cells[BALANCE] = cell_of_text(&s->cells, left);
    return s->format == FORMAT_CSV ? records_row(&s->records, &s->cells, cells, error)
                                   : put_object(s, cells, error);
}

int sheet_finish(struct sheet *s, const struct sheet_balance *closing, const char *incomplete,
                 struct dsdn_error *error)
{
    if (s->format == FORMAT_JSON) dsdn_text_put(records_begin(&s->records), "],", 2);
    int rc = put_balance(s, "closing_balance", closing, error);
    if (rc || s->format == FORMAT_CSV || (s->format == FORMAT_TABLE && !incomplete)) return rc;
    if (s->format == FORMAT_JSON)
        dsdn_text_format(records_begin(&s->records), "\"complete\":%s}", incomplete ? "false" : "true");
    else
        dsdn_text_format(records_begin(&s->records), "\nINCOMPLETE: %s", incomplete);
    return records_end(&s->records, error);
}

int sheet_close(struct sheet *s, int rc, struct dsdn_error *error)
{
    dsdn_text_free(&s->cells);
    return records_close(&s->records, rc, error);
}
