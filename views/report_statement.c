#include "views/statement.h"

#include "log/array.h"
#include "log/text/date.h"
#include "log/typed.h"
#include "views/records.h"
#include "views/wallet.h"

#include <stdlib.h>
#include <time.h>

enum { TOKEN_PLACES = 8, USD_PLACES = 9, CSV_LINE_MAX = 4096 };

static const struct {
    const char *name;
    int sign; /* in the total; prepaid rent is not a cost until it is used */
} kinds[STATEMENT_KINDS] = {{"storage", 1},   {"compute", 1},        {"fee", 1},    {"refund", -1},
                            {"rent_paid", 0}, {"rent_withdrawn", 0}, {"reward", 1}, {"loss", -1}};

/* Writes YYYY-MM for the latest month with this English or Indonesian name, of which three letters are enough. */
static bool month_by_name(const char *name, uint64_t now_ms, char out[REPORT_DATE_LEN])
{
    enum { MONTHS = 12, LETTERS_MIN = 3 };
    static const char *const names[2 * MONTHS] = {
        "january", "february", "march", "april", "may", "june", "july", "august",  "september", "october", "november", "december",
        "januari", "februari", "maret", "april", "mei", "juni", "juli", "agustus", "september", "oktober", "november", "desember"};
    time_t now = (time_t)(now_ms / 1000);
    struct tm tm;
    if (strlen(name) < LETTERS_MIN || !gmtime_r(&now, &tm)) return false;
    for (int i = 0; i < 2 * MONTHS; i++) {
        if (strncasecmp(name, names[i], strlen(name)) != 0) continue;
        tm.tm_year -= i % MONTHS > tm.tm_mon;
        tm.tm_mon = i % MONTHS;
        return strftime(out, REPORT_DATE_LEN, "%Y-%m", &tm) > 0;
    }
    return false;
}

int statement_month(struct statement *m, const char *text, uint64_t now_ms, struct dsdn_error *error)
{
    char day[REPORT_DATE_LEN], named[REPORT_DATE_LEN];
    struct tm tm;
    if (text && month_by_name(text, now_ms, named)) text = named;
    (void)snprintf(m->month, sizeof m->month, "%.7s", text ? text : report_date(NULL, now_ms, day));
    (void)snprintf(day, sizeof day, "%s-01", m->month);
    bool known = (!text || strlen(text) == strlen("2026-12")) && dsdn_typed_time(day, &m->start_ms);
    time_t start = (time_t)(m->start_ms / 1000);
    if (!known || !gmtime_r(&start, &tm)) return dsdn_fail(error, DSDN_E_USAGE, "write the month as YYYY-MM, such as 2026-12, or by its name");
    tm.tm_mon++;
    m->end_ms = (uint64_t)timegm(&tm) * 1000;
    return DSDN_OK;
}

int statement_period(struct statement *m, const char *from, const char *to, uint64_t now_ms, struct dsdn_error *error)
{
    char day[REPORT_DATE_LEN];
    struct text_date start, end;
    m->is_period = true;
    m->end_ms = now_ms;
    if (!text_date_iso(from, &start) || (to && !text_date_iso(to, &end)))
        return dsdn_fail(error, DSDN_E_USAGE, "--from and --to take a time in UTC, such as 2026-12-15 or 2026-12-15T08:30:00");
    m->start_ms = (uint64_t)start.ms;
    if (to) m->end_ms = end.is_offset_day ? text_date_last(&end) + 1 : (uint64_t)end.ms;
    (void)snprintf(m->month, sizeof m->month, "%.7s", report_date(NULL, m->start_ms, day));
    return m->start_ms < m->end_ms ? DSDN_OK : dsdn_fail(error, DSDN_E_USAGE, "--from must be before %s", to ? "--to" : "the newest batch");
}

void statement_add(struct statement *m, const struct statement_line *line, uint64_t merges_from_ms)
{
    struct statement_line added = *line;
    for (size_t i = m->cnt; i-- && m->lines[i].time_ms >= merges_from_ms;) {
        if (m->lines[i].kind != line->kind || !dsdn_equal32(m->lines[i].id, line->id)) continue;
        added.units += m->lines[i].units;
        memmove(&m->lines[i], &m->lines[i + 1], (--m->cnt - i) * sizeof *line);
        break;
    }
    m->failed |= !ARRAY_ADD(m->lines, m->cnt, m->cap, added);
}

bool statement_add_part(struct statement *m, const uint8_t owner[32], const char *label)
{
    if (!ARRAY_ROOM(m->parts, m->part_cnt, m->part_cap)) {
        m->failed = true;
        return false;
    }
    struct statement *part = &m->parts[m->part_cnt++];
    *part = (struct statement){.type = m->type};
    memcpy(part->owner, owner, 32);
    (void)snprintf(part->label, sizeof part->label, "%s", label);
    return true;
}

void statement_free(struct statement *m)
{
    for (size_t i = 0; i < m->part_cnt; i++) free(m->parts[i].lines);
    free(m->parts);
    free(m->lines);
}

/* ---- totals ---- */

struct sum {
    dsdn_u128 units, nano_usd; /* two's complement */
    uint64_t lines, unpriced, stale;
};

static void add_line(struct sum *sum, const struct statement_line *line, int sign)
{
    dsdn_u128 usd = usd_value(line->rate, line->units), units = line->units;
    sum->units += sign < 0 ? -units : units;
    sum->nano_usd += sign < 0 ? -usd : usd;
    sum->lines++;
    sum->unpriced += !line->rate.nano_usd;
    sum->stale += line->rate.nano_usd && line->rate.source != DSDN_PRICE_FRESH;
}

static const char *sign_of(dsdn_u128 value)
{
    return value >> 127 ? "-" : "";
}

static dsdn_u128 size_of(dsdn_u128 value)
{
    return value >> 127 ? -value : value;
}

static void put_number(struct dsdn_text *t, const char *key, dsdn_u128 value, unsigned places)
{
    char digits[AMOUNT_TEXT_LEN], text[AMOUNT_TEXT_LEN + 1];
    (void)snprintf(text, sizeof text, "%s%s", sign_of(value), decimal_text(size_of(value), places, places, digits));
    dsdn_text_member_string(t, key, text);
}

static void tell_sum(const struct report *r, const char *key, const char *label, const struct sum *sum)
{
    char usd[AMOUNT_TEXT_LEN], tokens[AMOUNT_TEXT_LEN];
    dsdn_text_key(r->json, key);
    dsdn_text_open(r->json, '{');
    put_number(r->json, "amount", sum->units, 0);
    put_number(r->json, "usd", sum->nano_usd, USD_PLACES);
    dsdn_text_member_u64(r->json, "lines_without_price", sum->unpriced);
    dsdn_text_close(r->json, '}');
    if (!r->out) return;
    decimal_text(size_of(sum->units), TOKEN_PLACES, 0, tokens);
    if (sum->unpriced == sum->lines)
        report_line(r, "%-15s %s%s NUSA", label, sign_of(sum->units), tokens);
    else
        report_line(r, "%-15s %s%s%s (%s%s NUSA)%s", label, sign_of(sum->nano_usd), usd_text(size_of(sum->nano_usd), usd), sum->stale ? "*" : "",
                    sign_of(sum->units), tokens, sum->unpriced ? TR(r, "; the USD leave out the lines without a price") : "");
}

/* ---- text and JSON ---- */

static const char *kind_text(const struct report *r, enum statement_kind kind)
{
    const char *const texts[STATEMENT_KINDS] = {TR(r, "storage"),   TR(r, "compute"),        TR(r, "fee"),    TR(r, "refund"),
                                                TR(r, "rent paid"), TR(r, "rent withdrawn"), TR(r, "reward"), TR(r, "lost")};
    return texts[kind];
}

static void tell_line(const struct report *r, const struct statement_line *line)
{
    char date[REPORT_DATE_LEN], amount[AMOUNT_TEXT_LEN], id[65] = "";
    if (!dsdn_zero32(line->id)) dsdn_hex_encode(line->id, 32, id);
    amount_text(line->rate, line->units, amount);
    report_line(r, "%.16s  %-14s  %-*s%s%.16s%s%s", report_date(r->words, line->time_ms, date), kind_text(r, line->kind), *id ? 32 : 0, amount,
                *id ? "  " : "", id, *line->text ? "  " : "", line->text);
    dsdn_text_open(r->json, '{');
    dsdn_text_member_u64(r->json, "time_ms", line->time_ms);
    dsdn_text_member_string(r->json, "kind", kinds[line->kind].name);
    dsdn_text_member_decimal(r->json, "amount", line->units);
    if (line->rate.nano_usd) put_number(r->json, "usd", usd_value(line->rate, line->units), USD_PLACES);
    usd_rate_write(r->json, line->rate);
    if (*id) dsdn_text_member_string(r->json, "id", id);
    dsdn_text_member_string(r->json, "text", line->text);
    dsdn_text_close(r->json, '}');
}

static void tell_head(const struct report *r, const struct statement *m)
{
    char address[ADDRESS_TEXT_LEN], date[REPORT_DATE_LEN], end[REPORT_DATE_LEN];
    if (m->is_period)
        report_line(r, TR(r, "Invoice from %s to %s of %s"), report_date(r->words, m->start_ms, date), report_date(r->words, m->end_ms, end),
                    address_text(m->owner, address));
    else
        report_line(r, m->type == STATEMENT_INVOICE ? TR(r, "Invoice for %s (UTC) of %s") : TR(r, "Delegation rewards in %s (UTC) of %s"), m->month,
                    address_text(m->owner, address));
    if (!m->final) report_line(r, TR(r, "Not final: it covers the log until %s."), report_date(r->words, m->until_ms, date));
    report_line(r, "%s", "");
    dsdn_text_member_string(r->json, "month", m->month);
    if (m->is_period) dsdn_text_member_u64(r->json, "start_ms", m->start_ms);
    if (m->is_period) dsdn_text_member_u64(r->json, "end_ms", m->end_ms);
    dsdn_text_member_u64(r->json, "until_ms", m->until_ms);
    dsdn_text_member_u64(r->json, "batches", m->batches);
    dsdn_text_key(r->json, "final");
    dsdn_text_bool(r->json, m->final);
}

struct totals {
    struct sum kinds[STATEMENT_KINDS], total;
};

static void add_lines(struct totals *t, const struct statement *m)
{
    for (size_t i = 0; i < m->cnt; i++) {
        const struct statement_line *line = &m->lines[i];
        add_line(&t->kinds[line->kind], line, 1);
        if (kinds[line->kind].sign) add_line(&t->total, line, kinds[line->kind].sign);
    }
}

static void tell_totals(const struct report *r, const char *key, const char *label, const struct totals *t)
{
    dsdn_text_key(r->json, key);
    dsdn_text_open(r->json, '{');
    for (int kind = 0; kind < STATEMENT_KINDS; kind++)
        if (t->kinds[kind].lines && kinds[kind].sign) tell_sum(r, kinds[kind].name, kind_text(r, (enum statement_kind)kind), &t->kinds[kind]);
    tell_sum(r, "total", label, &t->total);
    for (int kind = 0; kind < STATEMENT_KINDS; kind++)
        if (t->kinds[kind].lines && !kinds[kind].sign) tell_sum(r, kinds[kind].name, kind_text(r, (enum statement_kind)kind), &t->kinds[kind]);
    dsdn_text_close(r->json, '}');
}

static void tell_lines(const struct report *r, const struct statement *m, const char *total_label)
{
    struct totals totals = {.total.lines = 0};
    report_open_list(r, "lines");
    for (size_t i = 0; i < m->cnt; i++) tell_line(r, &m->lines[i]);
    dsdn_text_close(r->json, ']');
    if (m->cnt) report_line(r, "%s", "");
    add_lines(&totals, m);
    tell_totals(r, "totals", total_label, &totals);
}

static void tell_parts(const struct report *r, const struct statement *m, const struct totals *all)
{
    char address[ADDRESS_TEXT_LEN];
    struct report closing = *r;
    report_open_list(r, "parts");
    for (size_t i = 0; i < m->part_cnt; i++) {
        const struct statement *part = &m->parts[i];
        report_line(r, "%s", "");
        report_line(r, TR(r, "Paid for %s%s%s"), part->label, *part->label ? ", " : "", address_text(part->owner, address));
        dsdn_text_open(r->json, '{');
        dsdn_text_member_hex(r->json, "owner", part->owner, 32);
        dsdn_text_member_string(r->json, "label", part->label);
        tell_lines(r, part, TR(r, "subtotal"));
        dsdn_text_close(r->json, '}');
    }
    dsdn_text_close(r->json, ']');
    if (m->part_cnt) {
        report_line(r, "%s", "");
        report_line(r, "%s", TR(r, "All that the account pays for"));
    } else {
        closing.out = NULL; /* the text has these totals already */
    }
    tell_totals(&closing, "grand_totals", TR(r, "total"), all);
}

void report_statement(const struct report *r, const struct statement *m)
{
    struct totals all = {.total.lines = 0};
    uint64_t stale = 0;
    add_lines(&all, m);
    for (size_t i = 0; i < m->part_cnt; i++) add_lines(&all, &m->parts[i]);
    for (int kind = 0; kind < STATEMENT_KINDS; kind++) stale += all.kinds[kind].stale;
    tell_head(r, m);
    tell_lines(r, m, m->part_cnt ? TR(r, "subtotal") : TR(r, "total"));
    if (m->type == STATEMENT_INVOICE) tell_parts(r, m, &all);
    if (stale) report_line(r, "%s", TR(r, "* The price was stale at that time."));
    report_tier_levels(r, m->levels);
    tier_levels_write(r->json, m->levels);
}

/* ---- CSV ---- */

static struct dsdn_cell text_cell(struct dsdn_text *t, const char *text)
{
    size_t at = t->len;
    if (!text || !*text) return (struct dsdn_cell){.kind = DSDN_CELL_NULL};
    dsdn_text_put(t, text, strlen(text));
    return (struct dsdn_cell){.kind = DSDN_CELL_TEXT, .at = at, .len = t->len - at};
}

/* The lines of a part have kinds of their own, so that a sum over the invoices of several keys counts nothing twice. */
static int write_row(struct records *records, struct dsdn_text *t, const struct statement *part, const struct statement_line *line,
                     struct dsdn_error *error)
{
    char kind[32], address[ADDRESS_TEXT_LEN], text[ADDRESS_TEXT_LEN + 1 + REPORT_NAME_LEN];
    (void)snprintf(kind, sizeof kind, "%s%s", part ? "part_" : "", kinds[line->kind].name);
    (void)snprintf(text, sizeof text, "%s%s%s", part ? address_text(part->owner, address) : "", part && *line->text ? " " : "", line->text);
    char date[REPORT_DATE_LEN], tokens[AMOUNT_TEXT_LEN], usd[AMOUNT_TEXT_LEN], price[AMOUNT_TEXT_LEN], id[65];
    bool priced = line->rate.nano_usd;
    dsdn_hex_encode(line->id, 32, id);
    report_date(NULL, line->time_ms, date);
    date[strlen("2026-12-27 13:00:00")] = 0;
    const char *const texts[] = {date,
                                 kind,
                                 decimal_text(line->units, TOKEN_PLACES, TOKEN_PLACES, tokens),
                                 priced ? decimal_text(usd_value(line->rate, line->units), USD_PLACES, USD_PLACES, usd) : NULL,
                                 priced ? decimal_text(line->rate.nano_usd, USD_PLACES, USD_PLACES, price) : NULL,
                                 usd_source_name(line->rate.source),
                                 dsdn_zero32(line->id) ? NULL : id,
                                 text};
    struct dsdn_cell cells[sizeof texts / sizeof *texts];
    dsdn_text_clear(t);
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) cells[i] = text_cell(t, texts[i]);
    return records_row(records, t, cells, error);
}

int statement_write_csv(const struct statement *m, FILE *out, struct dsdn_error *error)
{
    static const struct field fields[] = {{.name = "time_utc"},  {.name = "kind"},         {.name = "nusa"}, {.name = "usd"},
                                          {.name = "usd_price"}, {.name = "price_source"}, {.name = "id"},   {.name = "text"}};
    struct records records;
    struct dsdn_text t;
    int rc = records_open(&records, out, NULL, false, FORMAT_CSV, NULL, fields, sizeof fields / sizeof *fields, error);
    if (rc) return rc;
    dsdn_text_init(&t, CSV_LINE_MAX, 0);
    for (size_t i = 0; !rc && i < m->cnt; i++) rc = write_row(&records, &t, NULL, &m->lines[i], error);
    for (size_t k = 0; k < m->part_cnt; k++)
        for (size_t i = 0; !rc && i < m->parts[k].cnt; i++) rc = write_row(&records, &t, &m->parts[k], &m->parts[k].lines[i], error);
    dsdn_text_free(&t);
    return records_close(&records, rc, error);
}
