#include "views/events.h"

#include "views/catalogues.h"
#include "views/lists/cells.h"
#include "views/names.h"

#include <time.h>

const struct field event_table_fields[EVENT_TABLE_FIELDS] = {
    {"place", FIELD_TEXT, false, 16},  {"time", FIELD_TEXT, false, 24},   {"type", FIELD_TEXT, false, 24},
    {"author", FIELD_TEXT, false, 16}, {"outcome", FIELD_TEXT, true, 34}, {"payload", FIELD_TEXT, false, 0},
};

const struct field event_fields[EVENT_FIELDS] = {
    {"seq", FIELD_LONG, true, 0},     {"bundle", FIELD_NUMBER, true, 0},  {"event", FIELD_NUMBER, true, 0},
    {"index", FIELD_NUMBER, false, 0}, {"ordinal", FIELD_LONG, false, 0}, {"time_ms", FIELD_LONG, false, 0},
    {"type", FIELD_TEXT, false, 0},   {"family", FIELD_TEXT, false, 0},   {"version", FIELD_NUMBER, false, 0},
    {"author", FIELD_TEXT, false, 0}, {"outcome", FIELD_TEXT, false, 0},  {"code", FIELD_TEXT, false, 0},
    {"payload", FIELD_TEXT, false, 0}, {"transaction_id", FIELD_TEXT, false, 0},
};

void event_time(uint64_t ms, char *out, size_t cap)
{
    time_t seconds = (time_t)(ms / 1000);
    struct tm tm;
    char text[40];
    if (ms / 1000 > 253402300799u || !gmtime_r(&seconds, &tm) ||
        !strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%S", &tm))
        snprintf(out, cap, "%llums", (unsigned long long)ms);
    else
        snprintf(out, cap, "%s.%03uZ", text, (unsigned)(ms % 1000));
}

void event_batch_time(const struct dsdn_catalogue *catalogue, uint64_t time_ms, char *out, size_t cap)
{
    const char *unit = catalogue_time_unit(catalogue);
    if (unit) (void)snprintf(out, cap, "%s %llu", unit, (unsigned long long)time_ms);
    else event_time(time_ms, out, cap);
}

static struct dsdn_cell number(uint64_t value)
{
    return (struct dsdn_cell){.kind = DSDN_CELL_NUMBER, .number = value};
}

static struct dsdn_cell string(struct dsdn_text *text, const char *value)
{
    struct dsdn_cell cell = {.kind = DSDN_CELL_TEXT, .at = text->len, .len = strlen(value)};
    dsdn_text_put(text, value, cell.len);
    return cell;
}

static int payload(struct dsdn_text *text, const struct shown *e, struct dsdn_cell *cell,
                   struct dsdn_error *error)
{
    *cell = (struct dsdn_cell){.kind = DSDN_CELL_JSON, .at = text->len};
    text->comma = text->after_key = false; /* a document of its own */
    int rc = dsdn_json_write_payload(text, e->desc, e->seen.version, e->seen.payload, e->seen.len, error);
    cell->len = text->len - cell->at;
    return rc;
}

static struct dsdn_cell author(struct dsdn_text *text, const struct shown *e)
{
    char hex[65];
    if (dsdn_zero32(e->seen.author)) return string(text, "authority");
    dsdn_hex_encode(e->seen.author, 32, hex);
    struct dsdn_cell cell = string(text, hex);
    cell.kind = DSDN_CELL_HEX;
    return cell;
}

static int cells_for_people(struct dsdn_text *text, const struct shown *e, struct dsdn_cell *cells,
                            struct dsdn_error *error)
{
    char word[128];
    snprintf(word, sizeof word, "%llu.%u.%u", (unsigned long long)e->seen.seq, e->bundle, e->index);
    cells[0] = string(text, word);
    event_batch_time(e->catalogue, e->seen.time_ms, word, sizeof word);
    cells[1] = string(text, word);
    cells[2] = string(text, e->desc->name);
    cells[3] = author(text, e);
    snprintf(word, sizeof word, "%s%s%s", dsdn_outcome_name((uint8_t)e->seen.outcome), e->seen.code ? ":" : "",
             e->seen.code ? dsdn_code_name(e->catalogue, e->seen.code) : "");
    cells[4] = string(text, word);
    int rc = payload(text, e, &cells[5], error);
    if (rc || text->failed) return rc;
    /* Names in place of numbers, behind the JSON, which they are made of. */
    struct dsdn_text named;
    dsdn_text_init(&named, text->max, 0);
    names_people(&named, text->bytes + cells[5].at, cells[5].len,
                 &(struct described){.fields = dsdn_event_fields(e->desc)});
    cells[5].at = text->len;
    cells[5].len = named.len;
    dsdn_text_put(text, named.bytes, named.len);
    if (named.failed) text->failed = named.failed;
    dsdn_text_free(&named);
    return DSDN_OK;
}

int event_cells(struct dsdn_text *text, const struct shown *e, bool people, struct dsdn_cell *cells,
                struct dsdn_error *error)
{
    dsdn_text_clear(text);
    if (people) return cells_for_people(text, e, cells, error);
    cells[0] = number(e->seen.seq);
    cells[1] = number(e->bundle);
    cells[2] = number(e->index);
    cells[3] = number(e->seen.index);
    cells[4] = number(e->ordinal);
    cells[5] = number(e->seen.time_ms);
    cells[6] = string(text, e->desc->name);
    cells[7] = string(text, e->desc->family);
    cells[8] = number(e->seen.version);
    cells[9] = author(text, e);
    cells[10] = string(text, dsdn_outcome_name((uint8_t)e->seen.outcome));
    cells[11] = e->seen.code ? string(text, dsdn_code_name(e->catalogue, e->seen.code)) : (struct dsdn_cell){0};
    cells[13] = cell_of_id(text, e->seen.transaction_id);
    return payload(text, e, &cells[12], error);
}
