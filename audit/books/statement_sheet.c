#include "audit/books/statement_sheet.h"

#include "audit/derive/celestia.h"
#include "audit/tell/conclusion.h"
#include "audit/tell/recheck.h"
#include "audit/check/run.h"
#include "statemachine/bookkeeping.h"
#include "views/cells.h"
#include "views/events.h"
#include "views/tokens.h"

#include <errno.h>
#include <inttypes.h>

/* The columns of CSV, which are also the members of a movement in JSON. */
enum {
    TIME,
    SEQ,
    BUNDLE,
    EVENT,
    CAUSE,
    REASON,
    KIND,
    OWNER,
    SUBJECT,
    RECEIVED,
    PAID,
    BALANCE,
    AMOUNT,
    UNITS,
    BALANCE_UNITS,
    UNIT,
    JOIN_KEY,
    PLAIN_TIME,
    ACCOUNT,
    COMPLETE,
    NOTES,
    FIELDS
};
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
                                            {.name = "balance"},
                                            {.name = "amount", .type = FIELD_DECIMAL},
                                            {.name = "units", .type = FIELD_DECIMAL},
                                            {.name = "balance_units"},
                                            {.name = "unit"},
                                            {.name = "counterparty_key"},
                                            {.name = "time_utc"},
                                            {.name = "account"},
                                            {.name = "complete"},
                                            {.name = "notes"}};

#define TEXT_COLUMNS "%-24s  %-14s  %-16s  %20s  %20s"

enum { TIME_CAP = 48, CELLS_MAX = 1 << 16, TABLE_IN_MEMORY = 1 << 18 };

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

/* ---- the table of a text statement ---- */

/* The file has no name, so nothing is left however the program ends.  NULL: there is no place for one. */
static FILE *temporary_file(void)
{
    char dir[INPUT_DIR_MAX], path[INPUT_DIR_MAX + 8];
    if (temporary_directory(dir, sizeof dir, &(struct dsdn_error)DSDN_ERROR_INIT)) return NULL;
    (void)snprintf(path, sizeof path, "%s/table", dir);
    FILE *file = fopen(path, "w+bxe");
    temporary_remove(dir);
    return file;
}

static int end_table_line(struct sheet *s, struct dsdn_error *error)
{
    dsdn_text_put(&s->table, "\n", 1);
    int rc = dsdn_text_status(&s->table, error);
    if (rc || s->table.len < TABLE_IN_MEMORY || s->stays_in_memory) return rc;
    if (!s->earlier) s->earlier = temporary_file();
    s->stays_in_memory = !s->earlier;
    if (s->stays_in_memory) return DSDN_OK;
    if (fwrite(s->table.bytes, 1, s->table.len, s->earlier) != s->table.len || fflush(s->earlier) != 0)
        rc = dsdn_fail_errno(error, errno, "cannot write the statement to a temporary file in TMPDIR");
    dsdn_text_clear(&s->table);
    return rc;
}

/* Writes the lines that were held back, and forgets them. */
static int release_table(struct sheet *s, struct dsdn_error *error)
{
    char piece[1 << 16];
    int rc = records_flush(&s->records, error);
    if (s->earlier) {
        bool is_readable = fseek(s->earlier, 0, SEEK_SET) == 0;
        while (!rc && is_readable && !feof(s->earlier)) {
            rc = output_write(&s->records.out, piece, fread(piece, 1, sizeof piece, s->earlier), error);
            is_readable = !ferror(s->earlier);
        }
        if (!rc && !is_readable)
            rc = dsdn_fail_errno(error, errno, "cannot read the statement's temporary file");
        (void)fclose(s->earlier);
        s->earlier = NULL;
    }
    if (!rc && s->table.len) rc = output_write(&s->records.out, s->table.bytes, s->table.len, error);
    dsdn_text_clear(&s->table);
    return rc;
}

/* ---- rows ---- */

/* Spreadsheets take ISO 8601's T and Z for text. */
static struct dsdn_cell spreadsheet_time(struct dsdn_text *text, uint64_t time_ms)
{
    char time[TIME_CAP];
    event_time(time_ms, time, sizeof time);
    char *separator = strchr(time, 'T');
    if (!separator) return cell_of_text(text, NULL);
    *separator = ' ';
    time[strlen("2026-03-01 14:30:05")] = 0;
    return cell_of_text(text, time);
}

/* As text, because JSON's readers round large numbers. */
static struct dsdn_cell units_cell(struct dsdn_text *text, bool negative, uint64_t units)
{
    char digits[CLI_TOKENS_LEN];
    (void)snprintf(digits, sizeof digits, "%s%" PRIu64, negative ? "-" : "", units);
    return cell_of_text(text, digits);
}

/* Sets the cells that every row has. */
static void begin_row(struct sheet *s, const struct sheet_balance *balance, const char *reason,
                      struct dsdn_cell cells[FIELDS])
{
    char time[TIME_CAP], tokens[CLI_TOKENS_LEN];
    event_time(balance->time_ms, time, sizeof time);
    memset(cells, 0, FIELDS * sizeof *cells);
    dsdn_text_clear(&s->cells);
    cells[TIME] = cell_of_text(&s->cells, time);
    cells[PLAIN_TIME] = spreadsheet_time(&s->cells, balance->time_ms);
    if (balance->next) cells[SEQ] = cell_of_number(balance->next - 1);
    cells[REASON] = cell_of_text(&s->cells, reason);
    cells[BALANCE] = cell_of_text(&s->cells, movement_amount(balance->denomination, balance->units, tokens));
    cells[BALANCE_UNITS] = units_cell(&s->cells, false, balance->units);
    cells[UNIT] = cell_of_text(&s->cells, balance->denomination.unit);
    cells[ACCOUNT] = cell_of_text(&s->cells, s->account.bytes);
}

static int put_balance(struct sheet *s, const char *name, const struct sheet_balance *balance,
                       struct dsdn_error *error)
{
    char time[TIME_CAP], tokens[CLI_TOKENS_LEN], place[32] = "genesis";
    if (s->format == FORMAT_CSV) {
        struct dsdn_cell cells[FIELDS];
        begin_row(s, balance, name, cells);
        return records_row(&s->records, &s->cells, cells, error);
    }
    event_time(balance->time_ms, time, sizeof time);
    movement_amount(balance->denomination, balance->units, tokens);
    if (s->format == FORMAT_TABLE) {
        if (balance->next) (void)snprintf(place, sizeof place, "after %" PRIu64, balance->next - 1);
        dsdn_text_format(&s->table, TEXT_COLUMNS, time, place, name, "", tokens);
        return end_table_line(s, error);
    }
    (void)snprintf(place, sizeof place, "%" PRIu64, balance->next - 1);
    dsdn_text_format(records_begin(&s->records),
                     "\"%s\":{\"time\":\"%s\",\"seq\":%s,\"balance\":\"%s\",\"balance_units\":\"%" PRIu64
                     "\"},",
                     name, time, balance->next ? place : "null", tokens, balance->units);
    return records_end(&s->records, error);
}

static int name_account(struct sheet *s, struct dsdn_error *error)
{
    char key[65];
    dsdn_hex_encode(s->holder.owner, 32, key);
    if (strcmp(s->holder.kind->name, "account") == 0)
        dsdn_text_format(&s->account, "%s", key);
    else
        holder_words(&s->account, s->catalogue, &s->holder);
    return dsdn_text_status(&s->account, error);
}

static int put_title(struct sheet *s, const char *unit, struct dsdn_error *error)
{
    struct dsdn_text *t = records_begin(&s->records);
    const char *account = s->account.bytes;
    char genesis[65];
    dsdn_hex_encode(s->input->genesis.hash, 32, genesis);
    if (s->format == FORMAT_JSON) {
        dsdn_text_format(t, "{\"account\":\"%s\",\"genesis\":\"%s\",", account, genesis);
    } else {
        dsdn_text_format(t, "account  %s\ngenesis  %s", account, genesis);
        dsdn_text_format(&s->table, "\n" TEXT_COLUMNS "  counterparty\n", "time", "place", "reason", unit,
                         "balance");
    }
    return records_end(&s->records, error);
}

int sheet_open(struct sheet *s, struct input *input, const struct sheet_balance *opening,
               struct dsdn_error *error)
{
    const struct audit_options *o = input->options;
    const bool csv = s->format == FORMAT_CSV; /* the others are written as plain lines */
    int rc = records_open(&s->records, o->out, o->output, o->force, csv ? FORMAT_CSV : FORMAT_NDJSON, NULL,
                          fields, FIELDS, error);
    if (rc) return rc;
    dsdn_text_init(&s->cells, CELLS_MAX, 0);
    dsdn_text_init(&s->account, CELLS_MAX, 0);
    dsdn_text_init(&s->table, SIZE_MAX / 2, 0);
    s->input = input;
    decimals_note(&s->decimals, opening->denomination, opening->units);
    rc = name_account(s, error);
    if (!rc && !csv) rc = put_title(s, opening->denomination.unit, error);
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
        else if (cells[i].kind == DSDN_CELL_NUMBER && i == JOIN_KEY)
            dsdn_text_decimal(t, cells[i].number, false);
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
    decimals_note(&s->decimals, place->denomination, m->amount);
    movement_amount(place->denomination, m->amount, amount + 1);
    movement_amount(place->denomination, balance, left);
    if (s->format == FORMAT_TABLE) {
        const int64_t parts[] = {place->sequence, place->bundle, place->event};
        const char *reason =
            strcmp(m->reason, "transfer") == 0 && s->catalogue->bookkeeping ? place->cause : m->reason;
        char where[64] = "genesis";
        for (size_t i = 0, len = 0; i < 3 && parts[i] != MOVEMENT_NONE; i++)
            len += (size_t)snprintf(where + len, sizeof where - len, "%s%" PRId64, i ? "." : "", parts[i]);
        dsdn_text_format(&s->table, TEXT_COLUMNS "  ", time, where, reason, amount, left);
        holder_words(&s->table, s->catalogue, counterparty);
        return end_table_line(s, error);
    }
    struct dsdn_cell cells[FIELDS];
    const struct sheet_balance after = {
        .units = balance, .time_ms = place->time_ms, .denomination = place->denomination};
    begin_row(s, &after, m->reason, cells);
    place_cells(&s->cells, place, &cells[SEQ]);
    holder_cells(&s->cells, s->catalogue, counterparty, &cells[KIND]);
    cells[JOIN_KEY] = holder_key_cell(&s->cells, s->catalogue, counterparty);
    cells[paid ? PAID : RECEIVED] = cell_of_text(&s->cells, amount + 1);
    cells[AMOUNT] = cell_of_text(&s->cells, paid ? amount : amount + 1);
    cells[UNITS] = units_cell(&s->cells, paid, m->amount);
    return s->format == FORMAT_CSV ? records_row(&s->records, &s->cells, cells, error)
                                   : put_object(s, cells, error);
}

/* A row of its own would break those who take the last row for the closing balance. */
static int finish_csv(struct sheet *s, const struct sheet_balance *closing, const struct run *run,
                      struct dsdn_error *error)
{
    struct dsdn_cell cells[FIELDS];
    begin_row(s, closing, "closing_balance", cells);
    cells[COMPLETE] = cell_of_text(&s->cells, run->coverage.lack.code ? "false" : "true");
    cells[NOTES] = cell_of_text(&s->cells, "");
    conclusion_notes(run, " | ", &s->cells);
    cells[NOTES].len = s->cells.len - cells[NOTES].at;
    return records_row(&s->records, &s->cells, cells, error);
}

static void finish_json(struct dsdn_text *t, const struct run *run)
{
    dsdn_text_key(t, "complete");
    dsdn_text_bool(t, !run->coverage.lack.code);
    dsdn_text_member_string(t, "verdict", conclusion_sentence(run, (char[VERDICT_MAX]){0}));
    conclusion_members(run, t);
    dsdn_text_member_string(t, "check_again", recheck_command(run, (char[RECHECK_MAX]){0}));
    dsdn_text_put(t, "}", 1);
}

/* A statement that lacks a part of its period does not end with a balance, which would pass for the closing
 * one. */
static int finish_text(struct sheet *s, const struct run *run, struct dsdn_error *error)
{
    conclusion_notes(run, "\n", records_begin(&s->records));
    if (run->coverage.lack.code) dsdn_text_format(&s->table, "\nINCOMPLETE: %s\n", run->coverage.lack.message);
    int rc = records_end(&s->records, error);
    if (!rc) rc = dsdn_text_status(&s->table, error);
    return rc ? rc : release_table(s, error);
}

int sheet_finish(struct sheet *s, const struct sheet_balance *closing, const struct run *run,
                 struct dsdn_error *error)
{
    decimals_note(&s->decimals, closing->denomination, closing->units);
    decimals_warn(&s->decimals, s->input);
    if (s->format == FORMAT_CSV) return finish_csv(s, closing, run, error);
    if (s->format == FORMAT_JSON) dsdn_text_put(records_begin(&s->records), "],", 2);
    int rc = put_balance(s, "closing_balance", closing, error);
    if (rc) return rc;
    if (s->format == FORMAT_TABLE) return finish_text(s, run, error);
    finish_json(records_begin(&s->records), run);
    return records_end(&s->records, error);
}

int sheet_close(struct sheet *s, int rc, struct dsdn_error *error)
{
    if (rc) (void)release_table(s, NULL); /* on standard output, it shows how far the statement came */
    dsdn_text_free(&s->table);
    dsdn_text_free(&s->account);
    dsdn_text_free(&s->cells);
    return records_close(&s->records, rc, error);
}
