#include "products/audit/books/statement_sheet.h"

#include "products/audit/tell/conclusion.h"
#include "products/audit/tell/members.h"
#include "products/audit/tell/recheck.h"
#include "products/audit/check/run.h"
#include "log/typed.h"
#include "statemachine/bookkeeping.h"
#include "views/lists/cells.h"
#include "views/events.h"
#include "views/tokens.h"

#include <errno.h>
#include <inttypes.h>
#include <sys/mman.h>

/* The columns of CSV, which are also the members of a movement in JSON. */
#define COLUMNS(X)                                                                                           \
    X(TIME, "time", TEXT)                                                                                    \
    X(SEQ, "seq", TEXT)                                                                                      \
    X(BUNDLE, "bundle", TEXT)                                                                                \
    X(EVENT, "event", TEXT)                                                                                  \
    X(CAUSE, "cause", TEXT)                                                                                  \
    X(REASON, "reason", TEXT)                                                                                \
    X(KIND, "counterparty_kind", TEXT)                                                                       \
    X(OWNER, "counterparty", TEXT)                                                                           \
    X(SUBJECT, "counterparty_subject", TEXT)                                                                 \
    X(RECEIVED, "received", TEXT)                                                                            \
    X(PAID, "paid", TEXT)                                                                                    \
    X(BALANCE, "balance", TEXT)                                                                              \
    X(AMOUNT, "amount", DECIMAL)                                                                             \
    X(UNITS, "units", DECIMAL)                                                                               \
    X(BALANCE_UNITS, "balance_units", TEXT)                                                                  \
    X(UNIT, "unit", TEXT)                                                                                    \
    X(JOIN_KEY, "counterparty_key", TEXT)                                                                    \
    X(PLAIN_TIME, "time_utc", TEXT)                                                                          \
    X(ACCOUNT, "account", TEXT)                                                                              \
    X(COMPLETE, "complete", TEXT)                                                                            \
    X(NOTES, "notes", TEXT)                                                                                  \
    X(TRANSACTION, "transaction_id", TEXT)                                                                   \
    X(ADDRESS, "counterparty_address", TEXT)                                                                 \
    X(TOTAL_RECEIVED, "total_received", TEXT)                                                                \
    X(TOTAL_PAID, "total_paid", TEXT)                                                                        \
    X(STATUS, "status", TEXT)                                                                                \
    X(SUMMARY, "summary", TEXT)
#define AS_NUMBER(number, title, kind) number,
#define AS_FIELD(number, title, kind)  {.name = (title), .type = FIELD_##kind},
enum { COLUMNS(AS_NUMBER) FIELDS };
static const struct field fields[FIELDS] = {COLUMNS(AS_FIELD)};

#define TEXT_COLUMNS "%-24s  %-14s  %-16s  %20s  %20s"

enum { TIME_CAP = 48, CELLS_MAX = 1 << 16 };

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

/* The file has no name, so nothing is left however the program ends.  Without a place for one, it is in
 * memory. */
static FILE *temporary_file(void)
{
    char dir[INPUT_DIR_MAX], path[INPUT_DIR_MAX + 8];
    if (temporary_directory(dir, sizeof dir, &(struct dsdn_error)DSDN_ERROR_INIT))
        return fdopen(memfd_create("table", MFD_CLOEXEC), "w+b");
    (void)snprintf(path, sizeof path, "%s/table", dir);
    FILE *file = fopen(path, "w+bxe");
    temporary_remove(dir);
    return file;
}

static int check_table(const struct sheet *s, struct dsdn_error *error)
{
    if (s->table && !ferror(s->table)) return DSDN_OK;
    return dsdn_fail_errno(error, errno, "cannot keep the statement in a temporary file in TMPDIR");
}

/* Writes the lines that were held back. */
static int release_table(struct sheet *s, struct dsdn_error *error)
{
    char piece[1 << 16];
    int rc = records_flush(&s->records, error);
    const bool is_whole = fseek(s->table, 0, SEEK_SET) == 0;
    while (!rc && is_whole && !feof(s->table) && !ferror(s->table))
        rc = output_write(&s->records.out, piece, fread(piece, 1, sizeof piece, s->table), error);
    return rc ? rc : check_table(s, error);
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
        (void)fprintf(s->table, TEXT_COLUMNS "\n", time, place, name, "", tokens);
        return check_table(s, error);
    }
    (void)snprintf(place, sizeof place, "%" PRIu64, balance->next - 1);
    dsdn_text_format(records_begin(&s->records),
                     "\"%s\":{\"time\":\"%s\",\"seq\":%s,\"balance\":\"%s\",\"balance_units\":\"%" PRIu64
                     "\"},",
                     name, time, balance->next ? place : "null", tokens, balance->units);
    return records_end(&s->records, error);
}

static int put_title(struct sheet *s, struct dsdn_error *error)
{
    struct dsdn_text *t = records_begin(&s->records);
    const char *account = s->account.bytes,
               *address = holder_address(&s->holder, (char[ADDRESS_TEXT_LEN]){0});
    char genesis[65];
    dsdn_hex_encode(s->input->genesis.hash, 32, genesis);
    if (s->format == FORMAT_JSON) {
        dsdn_text_format(t, "{\"account\":\"%s\",\"genesis\":\"%s\",", account, genesis);
        dsdn_text_format(t, address ? "\"address\":\"%s\"," : "\"address\":null,", address);
    } else {
        dsdn_text_format(t, "account  %s\n", account);
        if (address) dsdn_text_format(t, "address  %s\n", address);
        dsdn_text_format(t, "genesis  %s", genesis);
        (void)fprintf(s->table, "\n" TEXT_COLUMNS "  counterparty\n", "time", "place", "reason",
                      s->opening.denomination.unit, "balance");
    }
    return records_end(&s->records, error);
}

static int open_once(struct sheet *s, struct dsdn_error *error)
{
    const struct audit_options *o = s->input->options;
    const bool csv = s->format == FORMAT_CSV; /* the others are written as plain lines */
    if (s->is_open) return DSDN_OK;
    int rc = records_open(&s->records, o->out, o->output, o->force, csv ? FORMAT_CSV : FORMAT_NDJSON, NULL,
                          fields, FIELDS, error);
    if (rc) return rc;
    s->is_open = true;
    dsdn_text_init(&s->cells, CELLS_MAX, 0);
    dsdn_text_init(&s->account, CELLS_MAX, 0);
    if (s->format == FORMAT_TABLE) s->table = temporary_file();
    decimals_note(&s->decimals, s->opening.denomination, s->opening.units);
    if (strcmp(s->holder.kind->name, "account") == 0)
        (void)cell_of_id(&s->account, s->holder.owner);
    else
        holder_words(&s->account, s->input->catalogue, &s->holder);
    rc = s->format == FORMAT_TABLE ? check_table(s, error) : DSDN_OK;
    if (!rc) rc = dsdn_text_status(&s->account, error);
    if (!rc && !csv) rc = put_title(s, error);
    if (!rc) rc = put_balance(s, "opening_balance", &s->opening, error);
    if (!rc && s->format == FORMAT_JSON) dsdn_text_format(records_begin(&s->records), "\"movements\":[\n");
    return rc;
}

static int put_object(struct sheet *s, const struct dsdn_cell cells[FIELDS], struct dsdn_error *error)
{
    int rc = dsdn_text_status(&s->cells, error);
    if (rc) return rc;
    struct dsdn_text *t = records_begin(&s->records);
    if (s->movements++) dsdn_text_put(t, ",", 1);
    dsdn_text_open(t, '{');
    for (int i = 0; i < FIELDS; i++) {
        if (!member_key(t, fields[i].name, cells[i].kind != DSDN_CELL_NULL)) continue;
        if (cells[i].kind == DSDN_CELL_NUMBER && i == JOIN_KEY)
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
    const char *address = holder_address(counterparty, (char[ADDRESS_TEXT_LEN]){0});
    const int rc = open_once(s, error);
    if (rc) return rc;
    *(paid ? &s->paid : &s->received) += m->amount;
    event_time(place->time_ms, time, sizeof time);
    decimals_note(&s->decimals, place->denomination, m->amount);
    movement_amount(place->denomination, m->amount, amount + 1);
    movement_amount(place->denomination, balance, left);
    if (s->format == FORMAT_TABLE) {
        const int64_t parts[] = {place->sequence, place->bundle, place->event};
        const char *reason =
            strcmp(m->reason, "transfer") == 0 && s->input->catalogue->bookkeeping ? place->cause : m->reason;
        char where[64] = "genesis";
        for (size_t i = 0, len = 0; i < 3 && parts[i] != MOVEMENT_NONE; i++)
            len += (size_t)snprintf(where + len, sizeof where - len, "%s%" PRId64, i ? "." : "", parts[i]);
        dsdn_text_clear(&s->cells);
        if (address)
            dsdn_text_format(&s->cells, "account %s", address);
        else
            holder_words(&s->cells, s->input->catalogue, counterparty);
        if (place->transaction_id) dsdn_text_format(&s->cells, ", transaction ");
        (void)cell_of_id(&s->cells, place->transaction_id);
        if (s->cells.failed) return dsdn_text_status(&s->cells, error);
        (void)fprintf(s->table, TEXT_COLUMNS "  %.*s\n", time, where, reason, amount, left, (int)s->cells.len,
                      s->cells.bytes);
        return check_table(s, error);
    }
    struct dsdn_cell cells[FIELDS];
    const struct sheet_balance after = {
        .units = balance, .time_ms = place->time_ms, .denomination = place->denomination};
    begin_row(s, &after, m->reason, cells);
    place_cells(&s->cells, place, &cells[SEQ]);
    holder_cells(&s->cells, s->input->catalogue, counterparty, &cells[KIND]);
    cells[JOIN_KEY] = holder_key_cell(&s->cells, s->input->catalogue, counterparty);
    cells[ADDRESS] = cell_of_text(&s->cells, address);
    cells[TRANSACTION] = cell_of_id(&s->cells, place->transaction_id);
    cells[paid ? PAID : RECEIVED] = cell_of_text(&s->cells, amount + 1);
    cells[AMOUNT] = cell_of_text(&s->cells, paid ? amount : amount + 1);
    cells[UNITS] = units_cell(&s->cells, paid, m->amount);
    return s->format == FORMAT_CSV ? records_row(&s->records, &s->cells, cells, error)
                                   : put_object(s, cells, error);
}

/* ---- the end ---- */

struct totals {
    char received[MOVEMENT_SUM_LEN], paid[MOVEMENT_SUM_LEN];
    struct dsdn_text summary;
};

/* Totals add base units, and have the decimals of the closing balance. */
static void add_up(const struct sheet *s, const struct sheet_balance *closing, const struct run *run,
                   struct totals *sum)
{
    const struct denomination d = closing->denomination;
    dsdn_text_init(&sum->summary, CELLS_MAX, 0);
    dsdn_text_format(
        &sum->summary, "%s began with %s %s, received %s, paid %s, and ended with %s. ",
        run->verdict.status.code ? "These figures are not confirmed: the account" : "The account",
        movement_amount(d, s->opening.units, (char[CLI_TOKENS_LEN]){0}), d.unit,
        movement_sum(d.decimals, s->received, sum->received), movement_sum(d.decimals, s->paid, sum->paid),
        movement_amount(d, closing->units, (char[CLI_TOKENS_LEN]){0}));
    conclusion_paragraph(run, &sum->summary);
}

/* A row of its own would break those who take the last row for the closing balance. */
static int finish_csv(struct sheet *s, const struct sheet_balance *closing, const struct run *run,
                      const struct totals *sum, struct dsdn_error *error)
{
    struct dsdn_cell cells[FIELDS];
    begin_row(s, closing, "closing_balance", cells);
    cells[COMPLETE] = cell_of_text(&s->cells, run->coverage.lack.code ? "false" : "true");
    cells[TOTAL_RECEIVED] = cell_of_text(&s->cells, sum->received);
    cells[TOTAL_PAID] = cell_of_text(&s->cells, sum->paid);
    cells[STATUS] = cell_of_number((uint64_t)dsdn_error_exit(run->verdict.status.code));
    cells[SUMMARY] = cell_of_text(&s->cells, sum->summary.bytes);
    cells[NOTES] = cell_of_text(&s->cells, "");
    conclusion_notes(run, " | ", &s->cells);
    cells[NOTES].len = s->cells.len - cells[NOTES].at;
    return records_row(&s->records, &s->cells, cells, error);
}

static int finish_json(struct sheet *s, const struct sheet_balance *closing, const struct run *run,
                       const struct totals *sum, struct dsdn_error *error)
{
    dsdn_text_put(records_begin(&s->records), "],", 2);
    const int rc = put_balance(s, "closing_balance", closing, error);
    if (rc) return rc;
    struct dsdn_text *t = records_begin(&s->records);
    dsdn_text_member_string(t, "total_received", sum->received);
    dsdn_text_member_string(t, "total_paid", sum->paid);
    dsdn_text_member_string(t, "unit", closing->denomination.unit);
    dsdn_text_member_u64(t, "status", (uint64_t)dsdn_error_exit(run->verdict.status.code));
    dsdn_text_member_string(t, "summary", sum->summary.bytes);
    member_bool(t, "complete", !run->coverage.lack.code);
    dsdn_text_member_string(t, "verdict", conclusion_sentence(run, (char[VERDICT_MAX]){0}));
    conclusion_members(run, t);
    dsdn_text_member_string(t, "check_again", recheck_command(run, (char[RECHECK_MAX]){0}));
    dsdn_text_put(t, "}", 1);
    return records_end(&s->records, error);
}

/* A statement that is not confirmed does not end with a balance, which would pass for the closing one. */
static int finish_text(struct sheet *s, const struct sheet_balance *closing, const struct run *run,
                       const struct totals *sum, struct dsdn_error *error)
{
    const struct dsdn_error *status = &run->verdict.status;
    const char *unit = closing->denomination.unit;
    int rc = put_balance(s, "closing_balance", closing, error);
    if (rc) return rc;
    struct dsdn_text *t = records_begin(&s->records);
    dsdn_text_format(t, "received %s %s\npaid     %s %s\nsummary: %.*s\n", sum->received, unit, sum->paid,
                     unit, (int)dsdn_shown(sum->summary.bytes, sum->summary.len), sum->summary.bytes);
    conclusion_notes(run, "\n", t);
    if (status->code)
        (void)fprintf(s->table, "\n%s: %s\n",
                      dsdn_error_exit(status->code) == 6 ? "INCOMPLETE" : "NOT CONFIRMED", status->message);
    return records_end(&s->records, error);
}

int sheet_finish(struct sheet *s, const struct sheet_balance *closing, const struct run *run,
                 struct dsdn_error *error)
{
    struct totals sum;
    int rc = open_once(s, error);
    decimals_note(&s->decimals, closing->denomination, closing->units);
    decimals_warn(&s->decimals, s->input);
    add_up(s, closing, run, &sum);
    if (!rc) rc = dsdn_text_status(&sum.summary, error);
    if (!rc)
        rc = (s->format == FORMAT_CSV    ? finish_csv
              : s->format == FORMAT_JSON ? finish_json
                                         : finish_text)(s, closing, run, &sum, error);
    dsdn_text_free(&sum.summary);
    return rc;
}

int sheet_close(struct sheet *s, int rc, struct dsdn_error *error)
{
    if (!s->is_open) return rc;
    if (s->table) { /* after a failure, standard output shows how far the statement came */
        const int released = release_table(s, rc ? NULL : error);
        rc = rc ? rc : released;
        (void)fclose(s->table);
    }
    dsdn_text_free(&s->account);
    dsdn_text_free(&s->cells);
    return records_close(&s->records, rc, error);
}
