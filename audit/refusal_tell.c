/* refusal_tell.c: says why an event was refused: which columns of which rows are in its way, since when, in
 * words. */
#include "views/names.h"
#include "views/reasons.h"
#include "audit/fixture/labels.h"
#include "audit/refusal.h"
#include "views/story.h"

#include <stdlib.h>
#include <strings.h>

static void put_key(struct dsdn_text *t, const struct refusal *r, uint32_t table, const uint8_t *key)
{
    struct dsdn_text inner;
    dsdn_text_init(&inner, 4 * DSDN_KEY_MAX, 0);
    dsdn_key_text(&inner, r->descs[table], key);
    dsdn_text_key(t, "table");
    dsdn_text_string(t, r->descs[table]->name);
    dsdn_text_key(t, "key");
    dsdn_text_string(t, inner.bytes ? inner.bytes : "");
    dsdn_text_free(&inner);
}

/* Is one of the words of `words` a part of the column's name, or do they begin alike?  The table's own name
 * says nothing about a column. */
static bool worded(const char *words, const char *column, const char *table)
{
    while (*column) {
        size_t len = strcspn(column, "_");
        bool own = (strlen(table) == len && strncasecmp(column, table, len) == 0) ||
                   strncmp(column, "not_", 4) == 0 || strcmp(column, "ms") == 0;
        for (const char *w = words; *w && !own;) {
            size_t word = strcspn(w, "_ ,;-"), least = len < word ? len : word;
            if (word && (len == word || least >= 5) && strncasecmp(column, w, least < 5 ? least : 5) == 0)
                return true;
            w += word + (w[word] != 0);
        }
        column += len + (column[len] != 0);
    }
    return false;
}

/* NODE_CLOSED is about the event's node, not about the node_cnt of its zone. */
static bool counts_a_fact(const struct refusal *r, const char *column)
{
    for (uint32_t i = 0; i < r->fact_cnt; i++) {
        const char *table = r->descs[r->facts[i].table]->name;
        size_t len = strlen(table);
        if (strncmp(column, table, len) == 0 && strcmp(column + len, "_cnt") == 0) return true;
    }
    return false;
}

static bool begins_with_word(const char *code, const char *word)
{
    size_t len = strlen(word);
    return strncasecmp(code, word, len) == 0 && code[len] == '_';
}

/* REPORT_WINDOW is not about the window of nonces, and CONTRACT_ENDED is not about the end of a lease. */
static bool code_is_about(const struct refusal *r, const struct fact *f)
{
    if (f->table == dsdn_sys_TABLE_nonce) return r->too_far;
    for (uint32_t i = 0; !f->touched && i < r->fact_cnt; i++)
        if (r->facts[i].touched && begins_with_word(r->words, r->descs[r->facts[i].table]->name))
            return false;
    return true;
}

/* What the event says about a column of this name: something else, the same, or nothing. */
enum saying { SAYS_NOTHING, SAYS_SAME, SAYS_OTHER };
static enum saying said(const struct refusal *r, const struct member *column)
{
    static const struct described nothing;
    struct member m;
    const char *payload = strstr(r->event_object.bytes, "\"payload\":"),
               *end = r->event_object.bytes + r->event_object.len;
    const char *at = payload ? member_first(payload + 10) : end;
    while (member_next(&at, end, &nothing, &m))
        if (m.name_len == column->name_len && memcmp(m.name, column->name, m.name_len) == 0)
            return m.value_len == column->value_len && memcmp(m.value, column->value, m.value_len) == 0
                       ? SAYS_SAME
                       : SAYS_OTHER;
    return SAYS_NOTHING;
}

/* Which columns are in the way: those that the found event made; without one, those that the code speaks of;
 * and when it speaks of none, those of which the event says something else, or, being true already, the same.
 */
enum rule { BY_MAKER, BY_WORDS, BY_SAYING, RULES };
static bool matters(const struct refusal *r, const struct fact *f, const struct member *m,
                    const struct event_place *found, enum rule rule)
{
    if (!m->column || m->column->key || strstr(m->column->doc, "information")) return false;
    const struct maker *maker = &f->makers[m->column - dsdn_table_columns(r->descs[f->table])];
    bool already = DSDN_OUTCOME_NUMBER(r->outcome) == DSDN_OUTCOME_NO_EFFECT;
    if (rule == BY_MAKER)
        return found && maker->event && newest_first(&maker->place, found) == 0 &&
               m->column->kind != DSDN_COLUMN_hash;
    if (rule == BY_WORDS)
        return code_is_about(r, f) && worded(r->words, m->column->name, r->descs[f->table]->name) &&
               !counts_a_fact(r, m->column->name);
    if (already && m->value_len == 1 && *m->value == '0') return false; /* says little */
    return f->touched && (r->words[0] || already) && said(r, m) == (already ? SAYS_SAME : SAYS_OTHER);
}

/* One column, and since which event it is so. */
struct told {
    const struct fact *fact;
    struct member column;
    struct event_place since;
    bool event;
    enum rule rule;
};

static void told_json(const struct refusal *r, struct dsdn_text *t, const struct told *is)
{
    struct dsdn_text value;
    dsdn_text_init(&value, TEXT_BYTES, 0);
    story_value(&value, &is->column);
    dsdn_text_open(t, '{');
    put_key(t, r, is->fact->table, is->fact->key);
    dsdn_text_key(t, "column");
    dsdn_text_string(t, is->column.column->name);
    dsdn_text_key(t, "value");
    dsdn_text_string(t, value.bytes ? value.bytes : "");
    dsdn_text_key(t, "since");
    if (is->event) {
        char place[64];
        snprintf(place, sizeof place, "%llu.%u.%u", (unsigned long long)is->since.sequence, is->since.bundle,
                 is->since.event);
        dsdn_text_string(t, place);
    } else
        dsdn_text_null(t);
    dsdn_text_close(t, '}');
    dsdn_text_free(&value);
}

static void told_line(const struct refusal *r, struct dsdn_text *t, const struct told *is, bool first)
{
    if (first) {
        dsdn_text_format(t, "  %s ", r->descs[is->fact->table]->name);
        dsdn_key_text(t, r->descs[is->fact->table], is->fact->key);
        dsdn_text_put(t, "\n", 1);
    }
    dsdn_text_format(t, "    %-18s ", is->column.column->name);
    story_value(t, &is->column);
    if (is->event)
        dsdn_text_format(t, "  (since %llu.%u.%u)", (unsigned long long)is->since.sequence, is->since.bundle,
                         is->since.event);
    dsdn_text_put(t, "\n", 1);
}

/* Writes what is in the way by one rule, and keeps the first of it, for the verdict. */
static void tell_by(const struct refusal *r, struct dsdn_text *t, const struct event_place *found,
                    enum rule rule, bool json, struct told *one)
{
    for (uint32_t i = 0; i < r->fact_cnt; i++) {
        const struct fact *f = &r->facts[i];
        struct described d = {.columns = dsdn_table_columns(r->descs[f->table])};
        struct told is = {.fact = f, .rule = rule};
        bool first = true;
        const char *at = f->present ? member_first(f->row.bytes) : NULL;
        while (at && member_next(&at, f->row.bytes + f->row.len, &d, &is.column)) {
            if (!matters(r, f, &is.column, found, rule)) continue;
            const struct maker *maker = &f->makers[is.column.column - d.columns];
            is.event = maker->event;
            is.since = maker->place;
            if (!one->fact) *one = is;
            if (json)
                told_json(r, t, &is);
            else
                told_line(r, t, &is, first);
            first = false;
        }
    }
}

/* A row is missed when the code says so. */
static bool missed(const struct refusal *r, uint32_t i)
{
    size_t len = strlen(r->words);
    return len > 8 && strcmp(r->words + len - 8, "_UNKNOWN") == 0 &&
           strncasecmp(r->words, r->descs[r->missing[i].table]->name, len - 8) == 0;
}

static void tell_facts(const struct refusal *r, struct dsdn_text *t, const struct event_place *found,
                       bool json, struct told *one)
{
    one->fact = NULL;
    for (uint32_t i = 0; i < r->missing_cnt; i++)
        if (missed(r, i)) return;
    for (enum rule rule = BY_MAKER; rule < RULES && !one->fact; rule++) tell_by(r, t, found, rule, json, one);
}

static void put_outcome(const struct refusal *r, char *out, size_t cap)
{
    uint16_t code = DSDN_OUTCOME_CODE(r->outcome);
    snprintf(out, cap, "%s%s%s", dsdn_outcome_name(DSDN_OUTCOME_NUMBER(r->outcome)), code ? ":" : "",
             code ? dsdn_code_name(r->catalogue, code) : "");
}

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

static void put_verdict(const struct refusal *r, const struct event_place *found, const struct told *one,
                        char *out, size_t cap)
{
    char outcome[96], why[256] = "no single value in the state was identified as the cause";
    put_outcome(r, outcome, sizeof outcome);
    if (r->outcome == DSDN_OUTCOME_OK) {
        snprintf(out, cap, "applied: this event was not rejected");
        return;
    }
    for (uint32_t i = r->missing_cnt; i-- > 0;)
        if (missed(r, i))
            snprintf(why, sizeof why, "there is no such %s", r->descs[r->missing[i].table]->name);
    if (nonce_verdict(r, why, sizeof why)) {
    } else if (found)
        snprintf(why, sizeof why, "it would have been applied without event %llu.%u.%u",
                 (unsigned long long)found->sequence, found->bundle, found->event);
    else if (one->fact && one->rule == BY_SAYING && DSDN_OUTCOME_CODE(r->outcome))
        snprintf(why, sizeof why, "%.255s", r->meaning); /* the column only shares its name with a field */
    else if (one->fact) {
        struct dsdn_text value;
        dsdn_text_init(&value, TEXT_BYTES, 0);
        story_value(&value, &one->column);
        struct dsdn_view name;
        bool plain = one->column.value_len && *one->column.value != '"' && !member_name(&one->column, &name);
        bool amount =
            one->column.column->kind == DSDN_COLUMN_u64 || one->column.column->kind == DSDN_COLUMN_i64;
        const char *doc = one->column.column->doc;
        int len =
            snprintf(why, sizeof why, "%s of the %s is %.80s%s%s%s", one->column.column->name,
                     r->descs[one->fact->table]->name, value.bytes ? value.bytes : "",
                     plain || amount ? " (" : "", plain || amount ? doc : "", plain || amount ? ")" : "");
        if (one->event && len > 0 && (size_t)len < sizeof why)
            snprintf(why + len, sizeof why - (size_t)len, " since event %llu.%u.%u",
                     (unsigned long long)one->since.sequence, one->since.bundle, one->since.event);
        dsdn_text_free(&value);
    }
    snprintf(out, cap, "rejected with %s: %s", outcome, r->cause[0] ? r->cause : why);
}

static void answer_people(const struct refusal *r, struct dsdn_text *t, const struct event_place *found)
{
    struct told one;
    struct dsdn_text facts;
    char verdict[512];
    dsdn_text_init(&facts, TEXT_BYTES, 0);
    dsdn_text_format(t, "%s\n  %s\n", r->event_line.bytes, r->meaning);
    if (r->catalogue == catalogue_default() && reason_of(r->outcome).advice)
        dsdn_text_format(t, "  what to do: %s\n", reason_of(r->outcome).advice);
    if (DSDN_OUTCOME_NUMBER(r->outcome) == DSDN_OUTCOME_NOT_AUTHORISED)
        dsdn_text_format(t, "  allowed authors: %s\n", r->may);
    for (uint32_t i = 0; i < r->missing_cnt; i++) {
        if (!missed(r, i)) continue;
        dsdn_text_format(t, "missing: %s ", r->descs[r->missing[i].table]->name);
        dsdn_key_text(t, r->descs[r->missing[i].table], r->missing[i].key);
        dsdn_text_put(t, "\n", 1);
    }
    tell_facts(r, &facts, found, false, &one);
    if (found)
        dsdn_text_format(t, "blocked by\n%s:\n", r->maker_line.bytes);
    else if (facts.len)
        dsdn_text_format(t, "possibly blocked by:\n");
    dsdn_text_put(t, facts.bytes, facts.len);
    dsdn_text_free(&facts);
    if (r->outcome != DSDN_OUTCOME_OK) labels_outage(&r->side.input, r->place.sequence, t);
    labels_insert(&r->side.input, t, 0);
    put_verdict(r, found, &one, verdict, sizeof verdict);
    dsdn_text_format(t, "verdict: %s\n", verdict);
}

static void put_object(struct dsdn_text *t, const char *key, const struct dsdn_text *object)
{
    dsdn_text_key(t, key);
    dsdn_text_put(t, object->bytes, object->len);
    t->comma = true;
    t->after_key = false;
}

static void answer_json(const struct refusal *r, struct dsdn_text *t, const struct event_place *found)
{
    struct told one;
    char verdict[512];
    dsdn_text_open(t, '{');
    put_object(t, "event", &r->event_object);
    dsdn_text_key(t, "meaning");
    dsdn_text_string(t, r->meaning);
    dsdn_text_key(t, "author_may_be");
    dsdn_text_string(t, r->may);
    dsdn_text_key(t, "missing");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < r->missing_cnt; i++) {
        if (!missed(r, i)) continue;
        dsdn_text_open(t, '{');
        put_key(t, r, r->missing[i].table, r->missing[i].key);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    dsdn_text_key(t, "in_the_way");
    dsdn_text_open(t, '[');
    tell_facts(r, t, found, true, &one);
    dsdn_text_close(t, ']');
    if (found)
        put_object(t, "made_by", &r->maker_object);
    else {
        dsdn_text_key(t, "made_by");
        dsdn_text_null(t);
    }
    put_verdict(r, found, &one, verdict, sizeof verdict);
    if (r->fault.code) dsdn_text_member_string(t, "function", r->fault.function);
    dsdn_text_key(t, "verdict");
    dsdn_text_string(t, verdict);
    dsdn_text_close(t, '}');
    dsdn_text_line(t);
}

void refusal_tell(const struct refusal *r, struct dsdn_text *t, const struct event_place *found, bool people)
{
    (people ? answer_people : answer_json)(r, t, found);
}
