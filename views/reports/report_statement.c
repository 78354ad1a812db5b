#include "views/statement.h"

#include "log/array.h"
#include "log/text/date.h"
#include "log/typed.h"
#include "views/lists/records.h"
#include "views/client/wallet.h"

#include <stdlib.h>
#include <time.h>

enum { TOKEN_PLACES = 8, USD_PLACES = 9, QUANTITY_PLACES = 12, CSV_LINE_MAX = 4096 };

static const struct {
    const char *name;
    int sign; /* in the total; prepaid rent is not a cost until it is used */
} kinds[STATEMENT_KINDS] = {{"storage", 1},     {"compute", 1},        {"fee", 1},     {"refund", -1},
                            {"rent_paid", 0},   {"rent_withdrawn", 0}, {"reward", 1},  {"loss", -1},
                            {"payment", 0},     {"income", 0},         {"earning", 0}, {"internal_out", 0},
                            {"internal_in", 0}, {"escrow", 0},         {"escrow_back", 0}, {"deposit", 0},
                            {"deposit_back", 0}, {"stake", 0},         {"stake_back", 0},  {"penalty", 0},
                            {"joined", 0},      {"left", 0},           {"run", 0},     {"metered", 0},
                            {"rented", 0},      {"billed", 0}};

static const char *const units_of_measures[] = {[MEASURE_NONE] = NULL,      [MEASURE_STORED] = "GiB-month", [MEASURE_SENT] = "GiB",
                                                [MEASURE_SLOT] = "slot-hour", [MEASURE_TIME] = "s",           [MEASURE_CYCLES] = "Gcycle",
                                                [MEASURE_GPU] = "GPU-Gcycle", [MEASURE_MEMORY] = "GiB-hour"};

/* JSON has these in `lines` and `totals`, and the rest in `other_lines`. */
static bool is_cost_or_rent(enum statement_kind kind)
{
    return kind < STATEMENT_PAYMENT;
}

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

static bool is_about_same(const struct statement_line *a, const struct statement_line *b)
{
    const bool has_id = !dsdn_zero32(a->id); /* a validator may change its name */
    return a->kind == b->kind && dsdn_equal32(a->id, b->id) && (has_id || strcmp(a->text, b->text) == 0) &&
           a->quantity.price == b->quantity.price;
}

void statement_add(struct statement *m, const struct statement_line *line, uint64_t merges_from_ms)
{
    struct statement_line added = *line;
    for (size_t i = m->cnt; i-- && m->lines[i].time_ms >= merges_from_ms;) {
        if (!is_about_same(&m->lines[i], line)) continue;
        added.units += m->lines[i].units;
        added.balance_change += m->lines[i].balance_change;
        added.held_change += m->lines[i].held_change;
        if (added.quantity.price) added.quantity.count = added.units * statement_measure_size(added.quantity.measure) / added.quantity.price;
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
    for (size_t i = 0; i < m->part_cnt; i++) {
        free(m->parts[i].lines);
        free(m->parts[i].items);
    }
    free(m->parts);
    free(m->items);
    free(m->lines);
}

/* ---- totals ---- */

struct sum {
    dsdn_u128 units, nano_usd, balance_change, held_change; /* two's complement */
    uint64_t lines, unpriced, stale;
};

static void add_line(struct sum *sum, const struct statement_line *line, int sign)
{
    dsdn_u128 usd = usd_value(line->rate, line->units), units = line->units;
    sum->units += sign < 0 ? -units : units;
    sum->nano_usd += sign < 0 ? -usd : usd;
    sum->balance_change += line->balance_change;
    sum->held_change += line->held_change;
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

/* A number as text, which lasts to the end of the expression. */
struct number {
    char text[AMOUNT_TEXT_LEN + 1];
};

static struct number number_of(dsdn_u128 value, unsigned places, unsigned least)
{
    struct number n;
    char digits[AMOUNT_TEXT_LEN];
    (void)snprintf(n.text, sizeof n.text, "%s%s", sign_of(value), decimal_text(size_of(value), places, least, digits));
    return n;
}

static struct number tokens_of(dsdn_u128 units)
{
    return number_of(units, TOKEN_PLACES, TOKEN_PLACES);
}

static struct number quantity_of(struct statement_quantity q)
{
    const dsdn_u128 size = statement_measure_size(q.measure), scale = 1000000000000;
    return number_of((q.count / size * scale) + (q.count % size * scale / size), QUANTITY_PLACES, 0);
}

static void put_number(struct dsdn_text *t, const char *key, dsdn_u128 value, unsigned places)
{
    dsdn_text_member_string(t, key, number_of(value, places, places).text);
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
    const char *const texts[STATEMENT_KINDS] = {
        TR(r, "storage"),      TR(r, "compute"),        TR(r, "fee"),         TR(r, "refund"),
        TR(r, "rent paid"),    TR(r, "rent withdrawn"), TR(r, "reward"),      TR(r, "lost"),
        TR(r, "payment"),      TR(r, "income"),         TR(r, "earning"),     TR(r, "internal out"),
        TR(r, "internal in"),  TR(r, "escrow"),         TR(r, "escrow back"), TR(r, "deposit"),
        TR(r, "deposit back"), TR(r, "stake"),          TR(r, "stake back"),  TR(r, "penalty"),
        TR(r, "joined"),       TR(r, "left"),           TR(r, "run"),         TR(r, "metered"),
        TR(r, "rented"),       TR(r, "billed")};
    return texts[kind];
}

/* "" if all bytes are zero. */
static const char *id_text(const uint8_t *id, size_t len, char out[65])
{
    static const uint8_t zero[32];
    *out = 0;
    if (memcmp(id, zero, len) != 0) dsdn_hex_encode(id, len, out);
    return out;
}

static void put_id(struct dsdn_text *t, const char *key, const uint8_t *id, size_t len)
{
    char hex[65];
    if (*id_text(id, len, hex)) dsdn_text_member_string(t, key, hex);
}

static void put_quantity(struct dsdn_text *t, struct statement_quantity q)
{
    if (!q.measure) return;
    dsdn_text_member_string(t, "quantity", quantity_of(q).text);
    dsdn_text_member_string(t, "unit", units_of_measures[q.measure]);
    if (q.measure != MEASURE_TIME) dsdn_text_member_decimal(t, "unit_price", q.price);
}

enum { DETAIL_LEN = 512 };

/* Such as "2.5 GiB at 0.2", or "". */
static const char *quantity_text(const struct report *r, struct statement_quantity q, char out[DETAIL_LEN])
{
    *out = 0;
    if (q.measure == MEASURE_TIME)
        (void)snprintf(out, DETAIL_LEN, "%s %s", quantity_of(q).text, units_of_measures[q.measure]);
    else if (q.measure)
        (void)snprintf(out, DETAIL_LEN, TR(r, "%s %s at %s"), quantity_of(q).text, units_of_measures[q.measure],
                       number_of(q.price, TOKEN_PLACES, 0).text);
    return out;
}

static int by_bucket(const void *bucket, const void *item)
{
    const struct statement_item *i = item;
    return i->subject == SUBJECT_BUCKET ? memcmp(bucket, i->id, STATEMENT_BUCKET_LEN) : -1;
}

struct statement_item *statement_bucket(const struct statement *m, const uint8_t bucket[STATEMENT_BUCKET_LEN])
{
    return m->item_cnt ? (struct statement_item *)bsearch(bucket, m->items, m->item_cnt, sizeof *m->items, by_bucket) : NULL;
}

static const char *bucket_name(const struct statement *m, const struct statement_line *line)
{
    const struct statement_item *item = line->kind == STATEMENT_STORAGE ? statement_bucket(m, line->bucket) : NULL;
    return item ? item->name : "";
}

/* Appends a word and a value, unless the value is empty. */
static void add_detail(char out[DETAIL_LEN], const char *word, const char *value, int most)
{
    const size_t len = strlen(out);
    if (*value) (void)snprintf(out + len, DETAIL_LEN - len, "  %s%s%.*s", word, *word ? " " : "", most, value);
}

static void print_line(const struct report *r, const struct statement *m, const struct statement_line *line)
{
    char date[REPORT_DATE_LEN], amount[AMOUNT_TEXT_LEN] = "", id[65], quantity[DETAIL_LEN], details[DETAIL_LEN] = "";
    const char *name = bucket_name(m, line);
    add_detail(details, "", id_text(line->id, 32, id), 16);
    add_detail(details, "", line->text, REPORT_NAME_LEN);
    add_detail(details, TR(r, "bucket"), *name ? name : id_text(line->bucket, sizeof line->bucket, id), REPORT_NAME_LEN);
    add_detail(details, TR(r, "run"), id_text(line->run, 32, id), 16);
    add_detail(details, TR(r, "slot"), id_text(line->slot, 32, id), 16);
    add_detail(details, "", quantity_text(r, line->quantity, quantity), DETAIL_LEN);
    if (line->kind != STATEMENT_RUN) amount_text(line->rate, line->units, amount);
    report_line(r, "%.16s  %-14s  %-*s%s", report_date(r->words, line->time_ms, date), kind_text(r, line->kind), *details ? 32 : 0, amount, details);
}

static void put_line(struct dsdn_text *t, const struct statement *m, const struct statement_line *line)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "time_ms", line->time_ms);
    dsdn_text_member_string(t, "kind", kinds[line->kind].name);
    dsdn_text_member_decimal(t, "amount", line->units);
    if (line->rate.nano_usd) put_number(t, "usd", usd_value(line->rate, line->units), USD_PLACES);
    usd_rate_write(t, line->rate);
    put_id(t, "id", line->id, 32);
    dsdn_text_member_string(t, "text", line->text);
    put_quantity(t, line->quantity);
    put_id(t, "bucket", line->bucket, sizeof line->bucket);
    put_id(t, "run", line->run, 32);
    put_id(t, "slot", line->slot, 32);
    if (m->type == STATEMENT_INVOICE) put_number(t, "balance_change", line->balance_change, 0);
    if (m->type == STATEMENT_INVOICE) put_number(t, "held_change", line->held_change, 0);
    dsdn_text_close(t, '}');
}

static void put_lines(const struct report *r, const char *key, const struct statement *m, bool are_costs)
{
    report_open_list(r, key);
    for (size_t i = 0; i < m->cnt; i++)
        if (is_cost_or_rent(m->lines[i].kind) == are_costs) put_line(r->json, m, &m->lines[i]);
    dsdn_text_close(r->json, ']');
}

/* ---- by bucket, run and contract ---- */

static void tell_bucket(const struct report *r, const struct statement_item *item)
{
    char id[65], quantity[DETAIL_LEN], size[AMOUNT_TEXT_LEN], locked[AMOUNT_TEXT_LEN];
    const char *name = *item->name ? item->name : id_text(item->id, STATEMENT_BUCKET_LEN, id);
    report_line(r, TR(r, "%-32s  %16s  %s%sat the end %s, and %s locked"), *name ? name : TR(r, "(single files)"), tokens_of(item->cost).text,
                quantity_text(r, item->quantity, quantity), item->quantity.measure ? "; " : "", size_text(item->stock.bytes, size),
                size_text(item->stock.locked_bytes, locked));
    put_id(r->json, "bucket", item->id, STATEMENT_BUCKET_LEN);
    if (*item->name) dsdn_text_member_string(r->json, "name", item->name);
    dsdn_text_member_u64(r->json, "bytes", item->stock.bytes);
    dsdn_text_member_u64(r->json, "locked_bytes", item->stock.locked_bytes);
    dsdn_text_member_u64(r->json, "data_bytes", item->stock.data_bytes);
    dsdn_text_member_u64(r->json, "encrypted_bytes", item->stock.encrypted_bytes);
}

static void tell_work(const struct report *r, const struct statement_item *item)
{
    char id[65], quantity[DETAIL_LEN], details[DETAIL_LEN] = "";
    add_detail(details, "", quantity_text(r, item->quantity, quantity), DETAIL_LEN);
    add_detail(details, TR(r, "slot"), id_text(item->slot, 32, id), 16);
    if (item->subject == SUBJECT_SLOT) add_detail(details, "", TR_COUNTED(r, item->results, "run", "runs"), DETAIL_LEN);
    if (item->billed > item->cost) add_detail(details, TR(r, "billed"), tokens_of(item->billed).text, DETAIL_LEN);
    report_line(r, "%-32.16s  %16s%s", id_text(item->id, 32, id), tokens_of(item->cost).text, details);
    put_id(r->json, item->subject == SUBJECT_RUN ? "run" : "slot", item->id, 32);
    put_id(r->json, "slot", item->slot, 32);
    dsdn_text_member_decimal(r->json, "billed", item->billed);
    dsdn_text_member_u64(r->json, "results", item->results);
    dsdn_text_member_decimal(r->json, "steps", item->steps);
}

static void tell_items(const struct report *r, const struct statement *m)
{
    static const char *const keys[] = {[SUBJECT_BUCKET] = "buckets", [SUBJECT_RUN] = "runs", [SUBJECT_SLOT] = "slots"};
    const char *const headings[] = {[SUBJECT_BUCKET] = TR(r, "By bucket"), [SUBJECT_RUN] = TR(r, "By run"), [SUBJECT_SLOT] = TR(r, "By rented slot")};
    size_t i = 0;
    for (unsigned subject = SUBJECT_BUCKET; subject <= SUBJECT_SLOT; subject++) {
        const size_t first = i;
        report_open_list(r, keys[subject]);
        for (; i < m->item_cnt && m->items[i].subject == subject; i++) {
            if (i == first) report_line(r, "%-32s  %16s", headings[subject], TR(r, "cost in NUSA"));
            dsdn_text_open(r->json, '{');
            (subject == SUBJECT_BUCKET ? tell_bucket : tell_work)(r, &m->items[i]);
            dsdn_text_member_decimal(r->json, "amount", m->items[i].cost);
            put_quantity(r->json, m->items[i].quantity);
            dsdn_text_close(r->json, '}');
        }
        dsdn_text_close(r->json, ']');
        if (i > first) report_line(r, "%s", "");
    }
}

/* ---- the whole ---- */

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
    struct statement_position opening, closing;
};

static void add_position(struct statement_position *sum, const struct statement_position *p)
{
    sum->balance += p->balance;
    sum->unused_rent += p->unused_rent;
    sum->deposits += p->deposits;
    sum->escrow += p->escrow;
    sum->bytes += p->bytes;
    sum->locked_bytes += p->locked_bytes;
}

static uint64_t held_of(const struct statement_position *p)
{
    return p->unused_rent + p->deposits + p->escrow;
}

static void add_lines(struct totals *t, const struct statement *m)
{
    add_position(&t->opening, &m->opening);
    add_position(&t->closing, &m->closing);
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
    for (int kind = 0; is_cost_or_rent((enum statement_kind)kind); kind++)
        if (t->kinds[kind].lines && !kinds[kind].sign) tell_sum(r, kinds[kind].name, kind_text(r, (enum statement_kind)kind), &t->kinds[kind]);
    dsdn_text_close(r->json, '}');
}

static void tell_position(const struct report *r, const char *key, const char *label, const struct statement_position *p)
{
    report_line(r, "%-15s %20s %20s", label, tokens_of(p->balance).text, tokens_of(held_of(p)).text);
    dsdn_text_key(r->json, key);
    dsdn_text_open(r->json, '{');
    dsdn_text_member_decimal(r->json, "balance", p->balance);
    dsdn_text_member_decimal(r->json, "held", held_of(p));
    dsdn_text_member_decimal(r->json, "unused_rent", p->unused_rent);
    dsdn_text_member_decimal(r->json, "deposits", p->deposits);
    dsdn_text_member_decimal(r->json, "escrow", p->escrow);
    dsdn_text_member_u64(r->json, "bytes", p->bytes);
    dsdn_text_member_u64(r->json, "locked_bytes", p->locked_bytes);
    dsdn_text_close(r->json, '}');
}

static void tell_balances(const struct report *r, const char *key, const struct totals *t, uint64_t storage_price)
{
    const uint64_t next_month = statement_next_month(&t->closing, storage_price);
    dsdn_text_key(r->json, key);
    dsdn_text_open(r->json, '{');
    report_line(r, "%-15s %20s %20s", "NUSA", TR(r, "balance"), TR(r, "held"));
    tell_position(r, "opening", TR(r, "opening"), &t->opening);
    dsdn_text_key(r->json, "changes");
    dsdn_text_open(r->json, '{');
    for (int kind = 0; kind < STATEMENT_RUN; kind++) {
        const struct sum *sum = &t->kinds[kind];
        if (!sum->lines) continue;
        report_line(r, "%-15s %20s %20s", kind_text(r, (enum statement_kind)kind), sum->balance_change ? tokens_of(sum->balance_change).text : "-",
                    sum->held_change ? tokens_of(sum->held_change).text : "-");
        dsdn_text_key(r->json, kinds[kind].name);
        dsdn_text_open(r->json, '{');
        put_number(r->json, "balance", sum->balance_change, 0);
        put_number(r->json, "held", sum->held_change, 0);
        dsdn_text_close(r->json, '}');
    }
    dsdn_text_close(r->json, '}');
    tell_position(r, "closing", TR(r, "closing"), &t->closing);
    if (next_month) report_line(r, TR(r, "The next 30 days of what is stored at the end cost %s NUSA."), number_of(next_month, TOKEN_PLACES, 0).text);
    dsdn_text_member_decimal(r->json, "rent_per_month", next_month);
    dsdn_text_close(r->json, '}');
    report_line(r, "%s", "");
}

static void tell_lines(const struct report *r, const struct statement *m, const char *total_label)
{
    struct totals totals = {.total.lines = 0};
    for (size_t i = 0; r->out && i < m->cnt; i++) print_line(r, m, &m->lines[i]);
    if (m->cnt) report_line(r, "%s", "");
    put_lines(r, "lines", m, true);
    add_lines(&totals, m);
    if (m->type == STATEMENT_INVOICE) {
        put_lines(r, "other_lines", m, false);
        tell_items(r, m);
        tell_balances(r, "balances", &totals, m->storage_price);
    }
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
    tell_balances(&closing, "grand_balances", all, m->storage_price);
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

static const struct field csv_fields[] = {
    {.name = "time_utc"}, {.name = "kind"}, {.name = "nusa"}, {.name = "usd"}, {.name = "usd_price"}, {.name = "price_source"},
    {.name = "id"}, {.name = "text"},
    /* Only an invoice has these. */
    {.name = "quantity"}, {.name = "unit"}, {.name = "unit_price"}, {.name = "bucket"}, {.name = "bucket_name"}, {.name = "run"},
    {.name = "slot"}, {.name = "balance_change", .type = FIELD_DECIMAL}, {.name = "held_change", .type = FIELD_DECIMAL},
    {.name = "balance", .type = FIELD_DECIMAL}, {.name = "held", .type = FIELD_DECIMAL}};
enum { CSV_FIELDS = sizeof csv_fields / sizeof *csv_fields, CSV_REWARD_FIELDS = 8 };

struct csv {
    struct records records;
    struct dsdn_text text;
    const struct statement *sheet;
    bool is_part;
    dsdn_u128 balance, held; /* after the last row */
};

/* The lines of a part have kinds of their own, so that a sum over the invoices of several keys counts nothing twice. */
static int write_row(struct csv *c, const char *kind_name, const struct statement_line *line, struct dsdn_error *error)
{
    char kind[32], address[ADDRESS_TEXT_LEN], text[ADDRESS_TEXT_LEN + 1 + REPORT_NAME_LEN], date[REPORT_DATE_LEN], ids[4][65];
    (void)snprintf(kind, sizeof kind, "%s%s", c->is_part ? "part_" : "", kind_name);
    (void)snprintf(text, sizeof text, "%s%s%s", c->is_part ? address_text(c->sheet->owner, address) : "", c->is_part && *line->text ? " " : "",
                   line->text);
    report_date(NULL, line->time_ms, date);
    date[strlen("2026-12-27 13:00:00")] = 0;
    c->balance += line->balance_change;
    c->held += line->held_change;
    const struct statement_quantity q = line->quantity;
    const bool is_line = line->kind != STATEMENT_KINDS, priced = line->rate.nano_usd;
    const struct number tokens = tokens_of(line->units), usd = number_of(usd_value(line->rate, line->units), USD_PLACES, USD_PLACES),
                        price = number_of(line->rate.nano_usd, USD_PLACES, USD_PLACES), quantity = quantity_of(q), unit_price = tokens_of(q.price),
                        balance_change = tokens_of(line->balance_change), held_change = tokens_of(line->held_change),
                        balance = tokens_of(c->balance), held = tokens_of(c->held);
    const char *const texts[CSV_FIELDS] = {date,
                                           kind,
                                           tokens.text,
                                           priced ? usd.text : NULL,
                                           priced ? price.text : NULL,
                                           usd_source_name(line->rate.source),
                                           id_text(line->id, 32, ids[0]),
                                           text,
                                           q.measure ? quantity.text : NULL,
                                           units_of_measures[q.measure],
                                           q.measure && q.measure != MEASURE_TIME ? unit_price.text : NULL,
                                           id_text(line->bucket, sizeof line->bucket, ids[1]),
                                           bucket_name(c->sheet, line),
                                           id_text(line->run, 32, ids[2]),
                                           id_text(line->slot, 32, ids[3]),
                                           is_line ? balance_change.text : NULL,
                                           is_line ? held_change.text : NULL,
                                           balance.text,
                                           held.text};
    struct dsdn_cell cells[CSV_FIELDS];
    dsdn_text_clear(&c->text);
    for (size_t i = 0; i < CSV_FIELDS; i++) cells[i] = text_cell(&c->text, texts[i]);
    return records_row(&c->records, &c->text, cells, error);
}

static int write_position(struct csv *c, const char *name, const struct statement_position *p, uint64_t time_ms, const char *mark,
                          struct dsdn_error *error)
{
    struct statement_line line = {.kind = STATEMENT_KINDS, .time_ms = time_ms};
    (void)snprintf(line.text, sizeof line.text, "%s", mark);
    c->balance = p->balance;
    c->held = held_of(p);
    if (c->sheet->type != STATEMENT_INVOICE) return DSDN_OK;
    return write_row(c, name, &line, error);
}

int statement_write_csv(const struct statement *m, FILE *out, struct dsdn_error *error)
{
    struct csv c;
    int rc = records_open(&c.records, out, NULL, false, FORMAT_CSV, NULL, csv_fields, m->type == STATEMENT_INVOICE ? CSV_FIELDS : CSV_REWARD_FIELDS, error);
    if (rc) return rc;
    dsdn_text_init(&c.text, CSV_LINE_MAX, 0);
    for (size_t k = 0; !rc && k <= m->part_cnt; k++) {
        c.is_part = k != 0;
        c.sheet = k ? &m->parts[k - 1] : m;
        rc = write_position(&c, "opening", &c.sheet->opening, m->start_ms, "", error);
        for (size_t i = 0; !rc && i < c.sheet->cnt; i++) rc = write_row(&c, kinds[c.sheet->lines[i].kind].name, &c.sheet->lines[i], error);
        if (!rc) rc = write_position(&c, "closing", &c.sheet->closing, m->until_ms, m->final ? "" : "not final", error);
    }
    dsdn_text_free(&c.text);
    return records_close(&c.records, rc, error);
}
