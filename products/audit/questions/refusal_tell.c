/* refusal_tell.c: says why an event was refused: which columns of which rows are in its way, since when, in
 * words.
 *
 * Nothing is guessed from a column's name.  A value is in the way only if the rule blamed it, or if the event
 * that was found changed no other row.  Otherwise the rows are listed, and the verdict names none of them. */
#include "views/words/reasons.h"
#include "products/audit/fixture/labels.h"
#include "products/audit/questions/refusal.h"
#include "products/audit/tell/members.h"
#include "views/names.h"
#include "views/words/story.h"
#include "views/tokens.h"

#include <stdlib.h>
#include <strings.h>

enum {
    NARROW_COLUMNS = 10, /* a list leaves out the empty columns of a wider table */
    KEY_DIGITS = 16
};

#define PLACE_TEXT(place) place_text(place, (char[48]){0})

static const char *place_text(const struct event_place *place, char out[48])
{
    (void)snprintf(out, 48, "%llu.%u.%u", (unsigned long long)place->sequence, place->bundle, place->event);
    return out;
}

static void put_key(struct dsdn_text *t, const struct refusal *r, uint32_t table, const uint8_t *key)
{
    dsdn_text_member_string(t, "table", r->q->tables[table]->name);
    row_key_json(t, r->q->tables[table], key);
}

/* ---- which values ---- */

enum choice { IN_THE_WAY, ALL_ROWS };

static bool is_empty(const struct member *m)
{
    return strspn(m->value, "\"0[]") >= m->value_len || strncmp(m->value, "null", 4) == 0;
}

static bool is_listed(const struct refusal *r, const struct fact *f, const struct member *m)
{
    uint32_t cnt = 0;
    for (const struct dsdn_column *c = dsdn_table_columns(r->q->tables[f->row.table]); c->name; c++) cnt++;
    return cnt <= NARROW_COLUMNS || !is_empty(m);
}

static bool is_made_by(const struct maker *maker, const struct event_place *found)
{
    return found && maker->event && newest_first(&maker->place, found) == 0;
}

static bool is_changed_by(const struct fact *f, const struct event_place *found)
{
    for (uint32_t i = 0; i < DSDN_CELLS_MAX; i++)
        if (is_made_by(&f->makers[i], found)) return true;
    return false;
}

/* In a blamed row, what the found event has set is shown too, such as the end of a ban beside the status. */
static bool is_chosen(const struct refusal *r, const struct fact *f, const struct member *m,
                      const struct event_place *found, enum choice choice)
{
    if (!m->column || m->column->key) return false;
    if (choice == ALL_ROWS) return f->row.table != dsdn_sys_TABLE_nonce && is_listed(r, f, m);
    const struct maker *maker = &f->makers[m->column - dsdn_table_columns(r->q->tables[f->row.table])];
    const bool by_found = is_made_by(maker, found) && m->column->kind != DSDN_COLUMN_hash &&
                          !strstr(m->column->doc, "information");
    if (!r->blame.outcome) return by_found && !maker->changed_others;
    if (f != r->blamed) return false;
    if (r->blame.what == DSDN_BLAMED_ROW) return is_changed_by(f, found) ? by_found : is_listed(r, f, m);
    return m->column->offset == r->blame.offset || (by_found && !r->blame.amounts.first_words);
}

/* A rule can also name a table by its code, as TABLE_UNKNOWN.  A ledger's rules have no other way. */
static bool code_names(const struct refusal *r, uint32_t table)
{
    const uint16_t code = DSDN_OUTCOME_CODE(r->outcome);
    const char *name = code ? dsdn_code_name(r->q->input.catalogue, code) : "";
    const size_t len = strlen(r->q->tables[table]->name);
    return strncasecmp(name, r->q->tables[table]->name, len) == 0 && strcmp(name + len, "_UNKNOWN") == 0;
}

/* Writes the rows whose absence the rule refused on, and returns their number. */
static uint32_t list_missed(const struct refusal *r, struct missing out[DSDN_EVENT_KEYS_MAX])
{
    uint32_t cnt = 0;
    if (r->blame.what == DSDN_BLAMED_ABSENT_ROW) {
        out->table = r->blame.table;
        memcpy(out->key, r->blame.key, sizeof out->key);
        return 1;
    }
    for (uint32_t i = 0; !r->blame.outcome && i < r->missing_cnt; i++)
        if (code_names(r, r->missing[i].table)) out[cnt++] = r->missing[i];
    return cnt;
}

/* One column, and since which event it is so. */
struct told {
    const struct fact *fact;
    struct member column;
    const struct maker *since;
};

static void told_json(const struct refusal *r, struct dsdn_text *t, const struct told *is)
{
    struct dsdn_text value;
    dsdn_text_init(&value, TEXT_BYTES, 0);
    story_value(&value, &is->column);
    dsdn_text_open(t, '{');
    put_key(t, r, is->fact->row.table, is->fact->row.key);
    dsdn_text_member_string(t, "column", is->column.column->name);
    dsdn_text_member_string(t, "value", value.bytes ? value.bytes : "");
    member_text(t, "since", is->since->event ? PLACE_TEXT(&is->since->place) : NULL);
    dsdn_text_close(t, '}');
    dsdn_text_free(&value);
}

static void told_line(const struct refusal *r, struct dsdn_text *t, const struct told *is, bool first)
{
    if (first) {
        dsdn_text_format(t, "  %s ", r->q->tables[is->fact->row.table]->name);
        dsdn_key_text(t, r->q->tables[is->fact->row.table], is->fact->row.key);
        dsdn_text_put(t, "\n", 1);
    }
    dsdn_text_format(t, "    %-18s ", is->column.column->name);
    story_value(t, &is->column);
    if (is->since->event) dsdn_text_format(t, "  (since %s)", PLACE_TEXT(&is->since->place));
    dsdn_text_put(t, "\n", 1);
}

/* Writes the chosen values, and returns the first, for the verdict.  Its `fact` is NULL if there is none. */
static struct told tell(const struct refusal *r, struct dsdn_text *t, const struct event_place *found,
                        enum choice choice, bool json)
{
    struct told one = {.fact = NULL};
    for (uint32_t i = 0; i < r->fact_cnt; i++) {
        const struct fact *f = &r->facts[i];
        struct described d = {.columns = dsdn_table_columns(r->q->tables[f->row.table])};
        struct told is = {.fact = f};
        bool first = true;
        const char *at = f->row.present ? member_first(f->json.bytes) : NULL;
        while (at && member_next(&at, f->json.bytes + f->json.len, &d, &is.column)) {
            if (!is_chosen(r, f, &is.column, found, choice)) continue;
            is.since = &f->makers[is.column.column - d.columns];
            if (!one.fact) one = is;
            if (json)
                told_json(r, t, &is);
            else
                told_line(r, t, &is, first);
            first = false;
        }
    }
    return one;
}

/* ---- the verdict ---- */

/* What the nonce of its bundle has to do with it; false: nothing. */
static bool nonce_verdict(const struct refusal *r, char *out, size_t cap)
{
    char time[48];
    uint8_t number = DSDN_OUTCOME_NUMBER(r->outcome);
    if (number == DSDN_OUTCOME_EXPIRED) {
        event_time(r->valid_until, time, sizeof time);
        snprintf(out, cap, "its transaction expired at %s", time);
    } else if (number == DSDN_OUTCOME_DUPLICATE && r->repeated)
        snprintf(out, cap, "transaction %llu.%u of the same author already used nonce %llu",
                 (unsigned long long)r->same_nonce.sequence, r->same_nonce.bundle,
                 (unsigned long long)r->nonce);
    else if (number == DSDN_OUTCOME_STALE || number == DSDN_OUTCOME_DUPLICATE)
        snprintf(out, cap, "its author has already used nonce %llu", (unsigned long long)r->nonce);
    else if (r->too_far)
        snprintf(out, cap, "nonce %llu is too far above %llu, the author's highest nonce",
                 (unsigned long long)r->nonce, (unsigned long long)r->highest);
    else
        return false;
    return true;
}

/* The start of each part of its key.  The lines above the verdict have the whole key. */
static void put_blamed_row(const struct refusal *r, struct dsdn_text *t)
{
    struct dsdn_text key;
    dsdn_text_init(&key, 4 * DSDN_KEY_MAX, 0);
    dsdn_key_text(&key, r->q->tables[r->blame.table], r->blame.key);
    dsdn_text_format(t, "%s ", r->q->tables[r->blame.table]->name);
    for (const char *part = key.bytes; part && *part;) {
        const size_t len = strcspn(part, "/");
        dsdn_text_format(t, "%.*s%.1s", len < KEY_DIGITS ? (int)len : KEY_DIGITS, part, part + len);
        part += len + (part[len] != 0);
    }
    dsdn_text_free(&key);
}

static void put_tokens(struct dsdn_text *t, uint64_t units)
{
    char text[CLI_TOKENS_LEN];
    size_t len = strlen(cli_tokens_text(units, text));
    while (text[len - 1] == '0') len--;
    dsdn_text_put(t, text, len - (text[len - 1] == '.'));
}

static void put_amounts(const struct refusal *r, struct dsdn_text *t)
{
    const struct dsdn_amounts *a = &r->blame.amounts;
    if (r->blamed) put_blamed_row(r, t);
    dsdn_text_format(t, "%s%s ", r->blamed ? " " : "", a->first_words);
    put_tokens(t, a->first);
    dsdn_text_format(t, " NUSA, %s ", a->second_words);
    put_tokens(t, a->second);
}

static void put_cell(const struct refusal *r, struct dsdn_text *t, const struct told *one)
{
    const struct dsdn_column *column = one->column.column;
    struct dsdn_view name;
    bool plain = one->column.value_len && *one->column.value != '"' && !member_name(&one->column, &name);
    dsdn_text_format(t, "%s of the %s is ", column->name, r->q->tables[one->fact->row.table]->name);
    story_value(t, &one->column);
    if (plain || column->kind == DSDN_COLUMN_u64 || column->kind == DSDN_COLUMN_i64)
        dsdn_text_format(t, " (%s)", column->doc);
    if (one->since->event) dsdn_text_format(t, " since event %s", PLACE_TEXT(&one->since->place));
}

static void put_cause(const struct refusal *r, struct dsdn_text *t, const struct event_place *found,
                      const struct told *one)
{
    struct missing missed[DSDN_EVENT_KEYS_MAX];
    if (r->blame.amounts.first_words) {
        put_amounts(r, t);
        if (found) dsdn_text_format(t, "; ");
    }
    if (found) dsdn_text_format(t, "it would have been applied without event %s", PLACE_TEXT(found));
    if (found || r->blame.amounts.first_words) return;

    if (r->blame.what == DSDN_BLAMED_ABSENT_ROW) {
        put_blamed_row(r, t);
        dsdn_text_format(t, " does not exist");
    } else if (list_missed(r, missed))
        dsdn_text_format(t, "there is no such %s", r->q->tables[missed->table]->name);
    else if (r->blame.what == DSDN_BLAMED_CELL && one->fact)
        put_cell(r, t, one);
    else if (r->blamed) {
        put_blamed_row(r, t);
        dsdn_text_format(t, " is in its way: %s", r->meaning);
    } else if (DSDN_OUTCOME_CODE(r->outcome))
        dsdn_text_format(t, "%s", r->meaning);
    else
        dsdn_text_format(t, "no single value in the state was identified as the cause");
}

static void put_verdict(const struct refusal *r, struct dsdn_text *t, const struct event_place *found,
                        const struct told *one)
{
    char outcome[EVENT_OUTCOME_CAP], nonce[256];
    if (r->outcome == DSDN_OUTCOME_OK) {
        dsdn_text_format(t, "applied: this event was not rejected");
        return;
    }
    dsdn_text_format(t, "rejected with %s: ", event_outcome(r->q->input.catalogue, r->outcome, outcome));
    if (r->cause[0])
        dsdn_text_format(t, "%s", r->cause);
    else if (nonce_verdict(r, nonce, sizeof nonce))
        dsdn_text_format(t, "%s", nonce);
    else
        put_cause(r, t, found, one);
}

/* ---- the answer ---- */

/* Whether nothing explains the refusal, so that the reader needs the rows. */
static bool needs_rows(const struct refusal *r, const struct told *one)
{
    struct missing missed[DSDN_EVENT_KEYS_MAX];
    char nonce[256];
    return !one->fact && !r->blame.amounts.first_words && !list_missed(r, missed) &&
           !nonce_verdict(r, nonce, sizeof nonce);
}

static void answer_people(const struct refusal *r, struct dsdn_text *t, const struct event_place *found)
{
    struct missing missed[DSDN_EVENT_KEYS_MAX];
    struct dsdn_text rows;
    dsdn_text_init(&rows, TEXT_BYTES, 0);
    dsdn_text_format(t, "%s\n  %s\n", r->event_line.bytes, r->meaning);
    if (r->q->input.catalogue == catalogue_default() && reason_of(r->outcome).advice)
        dsdn_text_format(t, "  what to do: %s\n", reason_of(r->outcome).advice);
    if (DSDN_OUTCOME_NUMBER(r->outcome) == DSDN_OUTCOME_NOT_AUTHORISED)
        dsdn_text_format(t, "  allowed authors: %s\n", r->may);
    for (uint32_t i = 0, cnt = list_missed(r, missed); i < cnt; i++) {
        dsdn_text_format(t, "missing: %s ", r->q->tables[missed[i].table]->name);
        dsdn_key_text(t, r->q->tables[missed[i].table], missed[i].key);
        dsdn_text_put(t, "\n", 1);
    }
    if (found)
        dsdn_text_format(t, "blocked by\n%s:\n", r->maker_line.bytes);
    else if (r->blamed)
        dsdn_text_format(t, "blocked by:\n");
    const struct told one = tell(r, t, found, IN_THE_WAY, false);
    if (needs_rows(r, &one) && tell(r, &rows, found, ALL_ROWS, false).fact) {
        dsdn_text_format(t, "the rule names no row as the cause; the event is about these:\n");
        dsdn_text_put(t, rows.bytes, rows.len);
    }
    dsdn_text_free(&rows);
    if (r->outcome != DSDN_OUTCOME_OK) labels_outage(&r->q->input, r->place.sequence, t);
    dsdn_text_format(t, "verdict: ");
    put_verdict(r, t, found, &one);
}

static void put_object(struct dsdn_text *t, const char *key, const struct dsdn_text *object)
{
    if (!member_key(t, key, object)) return;
    dsdn_text_put(t, object->bytes, object->len);
    t->comma = true;
    t->after_key = false;
}

static void answer_json(const struct refusal *r, struct dsdn_text *t, const struct event_place *found)
{
    struct missing missed[DSDN_EVENT_KEYS_MAX];
    struct dsdn_text verdict;
    dsdn_text_open(t, '{');
    put_object(t, "event", &r->event_object);
    dsdn_text_member_string(t, "meaning", r->meaning);
    dsdn_text_member_string(t, "author_may_be", r->may);
    dsdn_text_key(t, "missing");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0, cnt = list_missed(r, missed); i < cnt; i++) {
        dsdn_text_open(t, '{');
        put_key(t, r, missed[i].table, missed[i].key);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    dsdn_text_key(t, "in_the_way");
    dsdn_text_open(t, '[');
    const struct told one = tell(r, t, found, IN_THE_WAY, true);
    dsdn_text_close(t, ']');
    dsdn_text_key(t, "about");
    dsdn_text_open(t, '[');
    if (needs_rows(r, &one)) (void)tell(r, t, found, ALL_ROWS, true);
    dsdn_text_close(t, ']');
    put_object(t, "made_by", found ? &r->maker_object : NULL);
    dsdn_text_init(&verdict, TEXT_BYTES, 0);
    put_verdict(r, &verdict, found, &one);
    if (verdict.failed) t->failed = verdict.failed;
    if (r->fault.code) dsdn_text_member_string(t, "function", r->fault.function);
    dsdn_text_member_string(t, "verdict", verdict.bytes ? verdict.bytes : "");
    dsdn_text_free(&verdict);
    dsdn_text_close(t, '}');
}

void refusal_tell(const struct refusal *r, struct dsdn_text *t, const struct event_place *found, bool people)
{
    (people ? answer_people : answer_json)(r, t, found);
}
