#include "views/lists/records.h"

#include "log/typed.h"
#include "views/names.h"

#include <errno.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#define FLUSH_BYTES ((size_t)1 << 20)
#define RECORD_MAX  ((size_t)8 << 20) /* one event: a payload of 512 KiB as hex digits, and room */
#define REST_MAX    160u              /* bytes of the last field in a table for people */

static const char *const names[] = {"table", "json", "ndjson", "csv", "sqlite"};

enum format records_format_of_file(const char *path)
{
    static const struct {
        const char *end;
        enum format format;
    } ends[] = {{".json", FORMAT_JSON}, {".ndjson", FORMAT_NDJSON}, {".jsonl", FORMAT_NDJSON},   {".csv", FORMAT_CSV},
                {".db", FORMAT_SQLITE}, {".sqlite", FORMAT_SQLITE}, {".sqlite3", FORMAT_SQLITE}};
    const char *dot = strrchr(path, '.');
    for (size_t i = 0; dot && i < sizeof ends / sizeof *ends; i++)
        if (strcasecmp(dot, ends[i].end) == 0) return ends[i].format;
    return FORMAT_TABLE;
}

/* Forms that this program does not write: a table for people in such a file opens nowhere. */
static const char *foreign(const char *path)
{
    static const char *const ends[] = {".xlsx", ".xls", ".ods", ".tsv", ".parquet", ".html", ".xml", ".yaml", ".yml"};
    const char *dot = path ? strrchr(path, '.') : NULL;
    for (size_t i = 0; dot && i < sizeof ends / sizeof *ends; i++)
        if (strcasecmp(dot, ends[i]) == 0) return ends[i];
    return NULL;
}

int records_format(const char *given, const char *output, bool force, enum format *format,
                   struct dsdn_error *error)
{
    const char *end = given ? NULL : foreign(output);
    if (end)
        return dsdn_fail(error, DSDN_E_USAGE, "the %s format is not supported; use .csv for a spreadsheet, or see "
                                              "--format",
                         end);
    char path[OUTPUT_PATH_MAX];
    bool file = !output_is_stream(output); /* SQLite cannot write to a pipe or a device */
    const char *name = given ? given : names[records_format_of_file(output ? output : "-")];
    size_t i = 0;
    while (i < sizeof names / sizeof names[0] && strcmp(name, names[i]) != 0) i++;
    if (i == sizeof names / sizeof names[0])
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--format expects table, json, ndjson, csv or sqlite, not \"%.40s\"", name);
    *format = (enum format)i;
    if (*format == FORMAT_SQLITE && !file)
        return dsdn_fail(error, DSDN_E_USAGE, "--format sqlite requires -o FILE");
    return *format == FORMAT_SQLITE ? output_file(output, force, path, error)
                                    : output_taken(output, force, error);
}

/* What a column is in CSV and SQLite, and how wide in a table for people. */
static const struct {
    enum field_type type;
    unsigned width;
} kinds[] = {
    [DSDN_COLUMN_u8] = {FIELD_NUMBER, 5},    [DSDN_COLUMN_u16] = {FIELD_NUMBER, 5},
    [DSDN_COLUMN_u32] = {FIELD_NUMBER, 10},  [DSDN_COLUMN_u64] = {FIELD_QUANTITY, 20},
    [DSDN_COLUMN_i64] = {FIELD_QUANTITY, 20}, [DSDN_COLUMN_time] = {FIELD_LONG, 20},
    [DSDN_COLUMN_height] = {FIELD_LONG, 20}, [DSDN_COLUMN_id] = {FIELD_TEXT, 16},
    [DSDN_COLUMN_hash] = {FIELD_TEXT, 16},   [DSDN_COLUMN_addr] = {FIELD_TEXT, 16},
    [DSDN_COLUMN_ns] = {FIELD_TEXT, 16},     [DSDN_COLUMN_str] = {FIELD_TEXT, 24},
    [DSDN_COLUMN_bytes] = {FIELD_TEXT, 16},  [DSDN_COLUMN_ref] = {FIELD_TEXT, 16},
    [DSDN_COLUMN_opt_ref] = {FIELD_TEXT, 16}, [DSDN_COLUMN_refs] = {FIELD_TEXT, 32},
};

uint32_t records_fields(const struct dsdn_table_desc *desc, struct field fields[DSDN_CELLS_MAX])
{
    uint32_t cnt = 0;
    for (const struct dsdn_column *c = dsdn_table_columns(desc); c->name && cnt < DSDN_CELLS_MAX; c++) {
        unsigned width = kinds[c->kind].width, name = (unsigned)strlen(c->name);
        struct dsdn_view is;
        for (uint32_t i = 0; i < 256; i++) /* as wide as the widest name of a number */
            if (dsdn_choice_name(c->doc, i, &is) && is.len > width) width = (unsigned)is.len;
        fields[cnt++] = (struct field){c->name, kinds[c->kind].type, c->key, width > name ? width : name};
        if (c->kind == DSDN_COLUMN_i64 && dsdn_column_key_width(c) != sizeof(int64_t))
            fields[cnt - 1].type = FIELD_LONG; /* such a key is only bytes */
        if (c->key && kinds[c->kind].type == FIELD_TEXT && c->kind != DSDN_COLUMN_str)
            fields[cnt - 1].width = 2u * c->max; /* in full: it is what --key wants */
    }
    return cnt;
}

/* ---- fields of one line ---------------------------------------------------------------------- */

/* A field of CSV (RFC 4180, section 2): in quotes when it has a comma, a quote or a line end, or is empty.
 * Spreadsheets run a text that begins like a formula, in quotes or not: an apostrophe before it prevents that. */
static void csv_text(struct dsdn_text *t, const char *bytes, size_t len)
{
    bool quote = len == 0, guard = len && *bytes && strchr("=+-@'\t\r\n", *bytes);
    for (size_t i = 0; i < len && !quote; i++) quote = bytes[i] && strchr(",\"\r\n", bytes[i]);
    if (!quote) {
        if (guard) dsdn_text_put(t, "'", 1);
        dsdn_text_put(t, bytes, len);
        return;
    }
    dsdn_text_put(t, "\"'", guard ? 2 : 1);
    for (size_t begin = 0, end; begin < len; begin = end) {
        const char *mark = memchr(bytes + begin, '"', len - begin);
        end = mark ? (size_t)(mark - bytes) + 1 : len;
        dsdn_text_put(t, bytes + begin, end - begin);
        if (mark) dsdn_text_put(t, "\"", 1);
    }
    dsdn_text_put(t, "\"", 1);
}

/* The digits of a number; returns how many. */
static size_t digits_of(const struct dsdn_cell *cell, char out[24])
{
    int len = cell->kind == DSDN_CELL_SIGNED ? snprintf(out, 24, "%lld", (long long)cell->number)
                                             : snprintf(out, 24, "%llu", (unsigned long long)cell->number);
    return (size_t)len;
}

static bool is_number(const struct dsdn_cell *cell)
{
    return cell->kind == DSDN_CELL_NUMBER || cell->kind == DSDN_CELL_SIGNED;
}

static void csv_row(struct records *r, const struct dsdn_text *text, const struct dsdn_cell *cells)
{
    char digits[24];
    size_t begin = r->text.len;
    for (uint32_t i = 0; i < r->field_cnt; i++) {
        if (i) dsdn_text_put(&r->text, ",", 1);
        if (is_number(&cells[i]))
            dsdn_text_put(&r->text, digits, digits_of(&cells[i], digits));
        else if (cells[i].kind != DSDN_CELL_NULL && r->fields[i].type == FIELD_DECIMAL)
            dsdn_text_put(&r->text, text->bytes + cells[i].at, cells[i].len);
        else if (cells[i].kind != DSDN_CELL_NULL)
            csv_text(&r->text, cells[i].len ? text->bytes + cells[i].at : "", cells[i].len);
    }
    if (r->terminal && !r->text.failed)
        r->text.len = begin + dsdn_shown(r->text.bytes + begin, r->text.len - begin);
    dsdn_text_put(&r->text, "\r\n", 2);
}

/* Text in a column of `width` characters; what is longer is cut, unless it is a key. */
static void table_text(struct dsdn_text *t, const struct field *f, const char *bytes, size_t len)
{
    size_t most = f->width ? f->width : REST_MAX, begin = t->len, used = 0, cut = 0;
    dsdn_text_put(t, bytes, len);
    if (t->failed) return;
    t->len = begin + dsdn_shown(t->bytes + begin, len);
    for (size_t i = begin; i < t->len; i++) {
        if (((uint8_t)t->bytes[i] & 0xC0) == 0x80) continue;
        if (used++ == most - 2) cut = i;
    }
    if (!f->key && used > most) {
        t->len = cut;
        dsdn_text_put(t, "..", 2);
        used = most;
    }
    if (f->width) dsdn_text_format(t, "%*s", (int)(used < f->width ? f->width - used : 0) + 1, "");
}

static void table_row(struct records *r, const struct dsdn_text *text, const struct dsdn_cell *cells)
{
    char digits[24];
    for (uint32_t i = 0; i < r->field_cnt; i++) {
        const struct dsdn_cell *cell = &cells[i];
        if (cell->kind == DSDN_CELL_NULL)
            table_text(&r->text, &r->fields[i], "-", 1);
        else if (is_number(cell))
            table_text(&r->text, &r->fields[i], digits, digits_of(cell, digits));
        else
            table_text(&r->text, &r->fields[i], cell->len ? text->bytes + cell->at : "", cell->len);
    }
    dsdn_text_put(&r->text, "\n", 1);
}

static void header(struct records *r)
{
    for (uint32_t i = 0; i < r->field_cnt; i++) {
        const char *name = r->fields[i].name;
        if (r->format == FORMAT_CSV) {
            if (i) dsdn_text_put(&r->text, ",", 1);
            csv_text(&r->text, name, strlen(name));
        } else {
            struct field f = r->fields[i];
            f.key = true; /* a name is never cut */
            table_text(&r->text, &f, name, strlen(name));
        }
    }
    if (r->format == FORMAT_CSV)
        dsdn_text_put(&r->text, "\r\n", 2);
    else
        dsdn_text_put(&r->text, "\n", 1);
}

/* ---- the list -------------------------------------------------------------------------------- */

int records_open(struct records *r, FILE *standard, const char *output, bool force, enum format format,
                 const char *name, const struct field *fields, uint32_t field_cnt, struct dsdn_error *error)
{
    int rc;
    *r = (struct records){.format = format, .fields = fields, .field_cnt = field_cnt};
    dsdn_text_init(&r->text, RECORD_MAX + 2 * FLUSH_BYTES, 0);
    rc = output_open(&r->out, standard, output, force, error);
    if (rc) return rc;
    r->terminal = isatty(fileno(r->out.file));
    if (format == FORMAT_TABLE || format == FORMAT_CSV) header(r);
    if (format != FORMAT_SQLITE) return DSDN_OK;
    rc = r->out.path[0] ? database_open(&r->database, r->out.part, name, fields, field_cnt, error)
                        : dsdn_fail(error, DSDN_E_USAGE, "a database must be written to a file");
    return rc ? output_close(&r->out, rc, error) : rc;
}

static int flush(struct records *r, size_t least, struct dsdn_error *error)
{
    int rc = dsdn_text_status(&r->text, error);
    if (!rc && r->text.len < least) return rc;
    if (!rc) rc = output_write(&r->out, r->text.bytes, r->text.len, error);
    dsdn_text_clear(&r->text);
    return rc;
}

bool records_json(const struct records *r)
{
    return r->format == FORMAT_JSON || r->format == FORMAT_NDJSON;
}

struct dsdn_text *records_begin(struct records *r)
{
    /* Each record is a document of its own for the text, since it is written out in between. */
    if (r->format == FORMAT_JSON) dsdn_text_put(&r->text, r->cnt ? "," : "[", 1);
    return &r->text;
}

int records_end(struct records *r, struct dsdn_error *error)
{
    dsdn_text_line(&r->text);
    r->cnt++;
    return flush(r, FLUSH_BYTES, error);
}

int records_row(struct records *r, const struct dsdn_text *text, const struct dsdn_cell *cells,
                struct dsdn_error *error)
{
    int rc = dsdn_text_status(text, error);
    if (rc) return rc;
    r->cnt++;
    if (r->database) return database_row(r->database, text, cells, error);
    if (r->format == FORMAT_CSV)
        csv_row(r, text, cells);
    else
        table_row(r, text, cells);
    return flush(r, FLUSH_BYTES, error);
}

int records_flush(struct records *r, struct dsdn_error *error)
{
    int rc = r->database ? DSDN_OK : flush(r, 0, error);
    if (!rc && r->out.file && fflush(r->out.file) != 0)
        rc = dsdn_fail_errno(error, errno, "cannot write the output");
    return rc;
}

int records_close(struct records *r, int rc, struct dsdn_error *error)
{
    struct dsdn_error late = DSDN_ERROR_INIT;
    struct dsdn_error *next = rc ? &late : error; /* the first failure is the one to tell of */
    if (r->format == FORMAT_JSON && !rc) dsdn_text_format(&r->text, "%s]\n", r->cnt ? "" : "[");
    int here = r->database ? database_close(r->database, rc, next) : flush(r, 0, next);
    r->database = NULL;
    dsdn_text_free(&r->text);
    return output_close(&r->out, rc ? rc : here, rc || here ? &late : error);
}
