#include "products/audit/copies/sides.h"

#include "products/audit/tell/members.h"
#include "views/names.h"

#include "statemachine/engine/reducer_check.h"
#include "statemachine/row_json.h"
#include "log/text/plural.h"

#include <stdlib.h>

/* ---- places ---------------------------------------------------------------------------------- */

int event_place_read(const char *option, const char *text, struct event_place *place,
                     struct dsdn_error *error)
{
    uint64_t numbers[3] = {0, UINT32_MAX, UINT32_MAX};
    const char *p = text;
    bool good = true;
    for (int i = 0; good && i < 3 && *p; i++) {
        char *end;
        good = *p >= '0' && *p <= '9';
        numbers[i] = strtoull(p, &end, 10);
        good = good && (!*end || (*end == '.' && end[1])) && (i == 0 || numbers[i] < UINT32_MAX);
        p = end + (*end == '.');
    }
    if (!*text || !good || *p || numbers[0] >= UINT64_MAX - 1)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--%s expects an event position as `inspect` shows it, such as 32.0.1, not \"%.80s\"",
                         option, text);
    *place = (struct event_place){numbers[0], (uint32_t)numbers[1], (uint32_t)numbers[2]};
    return DSDN_OK;
}

bool event_place_has(const struct event_place *place, uint64_t sequence, uint32_t bundle, uint32_t event)
{
    return place->sequence == sequence && (place->bundle == UINT32_MAX || place->bundle == bundle) &&
           (place->event == UINT32_MAX || place->event == event);
}

bool event_places_have(const struct event_place *places, uint32_t cnt, uint64_t sequence, uint32_t bundle, uint32_t event)
{
    for (uint32_t i = 0; i < cnt; i++)
        if (event_place_has(&places[i], sequence, bundle, event)) return true;
    return false;
}

/* Where the catalogue has an event that nobody may send, a left-out one is charged as that. */
void event_leave_out(const struct dsdn_event_table *events, struct dsdn_op *op)
{
    uint16_t nobodys = 0;
    while (nobodys < events->event_cnt && events->events[nobodys].author != DSDN_AUTHOR_NONE) nobodys++;
    if (nobodys < events->event_cnt) op->event = nobodys;
    op->left_out = true;
}

/* The events keep their places and their numbers. */
static void leave_out(struct side *s)
{
    struct dsdn_prepared *p = &s->prepared;
    for (uint32_t i = 0; i < s->without_cnt; i++) {
        const struct event_place *w = &s->without[i];
        if (w->sequence != p->batch.header.sequence) continue;
        for (uint32_t b = 0; b < p->bundle_cnt; b++)
            for (uint32_t e = 0; e < p->bundles[b].op_cnt; e++) {
                if (!event_place_has(w, w->sequence, b, e)) continue;
                s->left_out += !event_places_have(s->without, i, w->sequence, b, e);
                s->places_found |= 1u << i;
                event_leave_out(s->input.catalogue->events, &p->ops[p->bundles[b].first_op + e]);
            }
    }
}

/* ---- one side -------------------------------------------------------------------------------- */

/* A file may be named like backup@2026-03-01. */
static bool is_place(const char *argument, const char *suffix)
{
    struct place time;
    if (strncmp(suffix, "seq:", 4) == 0) return true;
    return !options_place("at", suffix, PLACE_TIME, &time, NULL) && !is_regular(argument) &&
           !is_directory(argument);
}

static int open_input(struct side *s, const struct audit_options *o, struct dsdn_error *error)
{
    struct place ends[2] = {0};
    size_t len = strlen(s->argument);
    const char *at = strrchr(s->argument, '@');
    int rc = options_place("to", o->to, PLACE_SEQUENCE | PLACE_TIME, &ends[0], error);
    s->end = UINT64_MAX;
    if (!rc && at && is_place(s->argument, at + 1)) {
        rc = options_place("at", at + 1, PLACE_SEQUENCE | PLACE_TIME, &ends[1], error);
        len = (size_t)(at - s->argument);
    }
    if (!rc && len >= sizeof s->name) rc = dsdn_fail(error, DSDN_E_USAGE, "the source name is too long");
    if (rc) return rc;
    memcpy(s->name, s->argument, len);
    s->name[len] = 0;
    s->ends_by_time = ends[0].kind == PLACE_TIME || ends[1].kind == PLACE_TIME;
    rc = (s->is_copy ? input_open_copy : input_open)(&s->input, s->name, o, error);
    for (size_t i = 0; !rc && i < 2; i++) {
        rc = input_place(&s->input, &ends[i], true, error);
        if (rc)
            input_close(&s->input);
        else if (ends[i].kind && ends[i].number < s->end)
            s->end = ends[i].number + 1;
    }
    return rc;
}

int side_open(struct side *s, const struct audit_options *o, struct dsdn_error *error)
{
    struct conditions conditions = conditions_make(o);
    conditions.fingerprint = true;
    int rc = open_input(s, o, error);
    if (!rc) rc = session_begin(&s->session, &s->input, &conditions, NULL, 0, error);
    return rc ? rc : session_reaches(&s->session, s->end, error);
}

void side_close(struct side *s)
{
    session_end(&s->session);
    input_close(&s->input);
    scan_close(&s->checks);
    dsdn_prepared_free(&s->prepared);
    dsdn_buffer_free(&s->buffer);
}

int side_next(struct side *s, struct dsdn_error *error)
{
    uint64_t next = session_next(&s->session);
    int rc = s->ended || s->session.exhausted || next >= s->end ? DSDN_E_AGAIN : DSDN_OK;
    if (!rc) rc = dsdn_source_next(s->input.source, &s->buffer, &s->record, error);
    s->ended = rc == DSDN_E_AGAIN;
    if (rc) return s->ended ? session_arrived(&s->session, s->end, error) : rc;
    rc = s->checks.input ? scan_judge(&s->checks, s->session.engine, &s->record, error) : dsdn_record_check(&s->record, error);
    if (!rc)
        rc = dsdn_prepare(&s->prepared, s->input.catalogue, dsdn_engine_seed(s->session.engine),
                          s->record.batch, s->record.len, error);
    if (rc) dsdn_error_at(error, s->record.file, s->record.offset);
    if (!rc) leave_out(s);
    return rc;
}

int side_apply(struct side *s, struct dsdn_error *error)
{
    int rc = dsdn_engine_judge(s->session.engine, &s->prepared, &dsdn_certificate_verified, error);
    if (!rc) rc = dsdn_engine_apply(s->session.engine, &s->prepared, error);
    if (rc) dsdn_error_at(error, s->record.file, s->record.offset);
    s->events += s->prepared.op_cnt;
    return rc;
}

int side_step(struct side *s, struct dsdn_error *error)
{
    int rc = side_next(s, error);
    return rc || s->ended ? rc : side_apply(s, error);
}

const struct dsdn_sys_row_head *head_of(const struct side *s)
{
    return dsdn_head(dsdn_engine_state(s->session.engine));
}

/* ---- rows ------------------------------------------------------------------------------------ */

static bool rows_equal(const struct dsdn_table *a, uint32_t row_a, const struct dsdn_table *b, uint32_t row_b)
{
    uint8_t value_a[DSDN_VALUE_MAX], value_b[DSDN_VALUE_MAX];
    uint32_t size = a->desc->row_size;
    uint32_t len = dsdn_row_encode(a->desc, a->state, dsdn_row_at(a, row_a, size), value_a, NULL);
    return len == dsdn_row_encode(b->desc, b->state, dsdn_row_at(b, row_b, size), value_b, NULL) &&
           memcmp(value_a, value_b, len) == 0;
}

/* Both tables in key order, side by side. */
static int compare_table(struct table_difference *d, const struct dsdn_table *a, const struct dsdn_table *b,
                         struct dsdn_error *error)
{
    uint32_t *rows_a = NULL, *rows_b = NULL, i = 0, j = 0, key_len = a->desc->key_len;
    int rc = dsdn_table_sorted(a, &rows_a, error);
    if (!rc) rc = dsdn_table_sorted(b, &rows_b, error);
    while (!rc && (i < a->live_cnt || j < b->live_cnt)) {
        const uint8_t *key_a = i < a->live_cnt ? dsdn_row_at(a, rows_a[i], a->desc->row_size) : NULL;
        const uint8_t *key_b = j < b->live_cnt ? dsdn_row_at(b, rows_b[j], b->desc->row_size) : NULL;
        int order = !key_a ? 1 : !key_b ? -1 : memcmp(key_a, key_b, key_len);
        bool same = order == 0 && rows_equal(a, rows_a[i], b, rows_b[j]);
        d->only_a += order < 0;
        d->only_b += order > 0;
        d->changed += order == 0 && !same;
        if (!same && !d->has_key) {
            memcpy(d->key, order > 0 ? key_b : key_a, key_len);
            d->has_key = true;
        }
        i += order <= 0;
        j += order >= 0;
    }
    free(rows_a);
    free(rows_b);
    return rc;
}

int differences_find(struct differences *d, const struct side *side_a, const struct side *side_b,
                     struct dsdn_error *error)
{
    const struct dsdn_state *a = dsdn_engine_state(side_a->session.engine);
    const struct dsdn_state *b = dsdn_engine_state(side_b->session.engine);
    int rc = DSDN_OK;
    d->a = side_a;
    d->b = side_b;
    d->first = d->table_cnt = a->table_cnt;
    for (uint32_t t = 0; !rc && t < a->table_cnt; t++)
        rc = compare_table(&d->tables[t], &a->tables[t], &b->tables[t], error);
    /* The tables of roles say most, the system's own less; and the head row always differs. */
    for (uint32_t t = a->table_cnt; t-- > DSDN_SYSTEM_TABLES;)
        if (d->tables[t].has_key) d->first = t;
    for (uint32_t t = DSDN_SYSTEM_TABLES;
         t-- > 0 && (d->first == d->table_cnt || d->first < DSDN_SYSTEM_TABLES);)
        if (d->tables[t].has_key && (t != dsdn_sys_TABLE_head || d->first == d->table_cnt)) d->first = t;
    return rc;
}

static void put_row(struct dsdn_text *t, const char *name, const struct side *s, uint32_t table,
                    const uint8_t *key)
{
    const struct dsdn_state *state = dsdn_engine_state(s->session.engine);
    const struct dsdn_table_desc *desc = state->tables[table].desc;
    uint32_t row = dsdn_state_row_of(state, table, key);
    if (!member_key(t, name, row != DSDN_NO_ROW)) return;
    const size_t begin = t->len;
    dsdn_row_json(t, state, table, row);
    names_row(t, begin, dsdn_table_columns(desc));
}

void row_key_json(struct dsdn_text *t, const struct dsdn_table_desc *desc, const uint8_t *key)
{
    struct dsdn_text inner;
    dsdn_text_init(&inner, 4 * DSDN_KEY_MAX, 0);
    dsdn_key_text(&inner, desc, key);
    dsdn_text_key(t, "key");
    if (inner.failed)
        t->failed = inner.failed;
    else
        dsdn_text_bytes(t, (const uint8_t *)inner.bytes, inner.len);
    dsdn_text_free(&inner);
}

static void put_table(const struct differences *c, struct dsdn_text *t, uint32_t table)
{
    const struct dsdn_table_desc *desc = dsdn_engine_state(c->a->session.engine)->tables[table].desc;
    const struct table_difference *d = &c->tables[table];
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "table", desc->name);
    dsdn_text_member_u64(t, "only_a", d->only_a);
    dsdn_text_member_u64(t, "only_b", d->only_b);
    dsdn_text_member_u64(t, "changed", d->changed);
    row_key_json(t, desc, d->key);
    put_row(t, "a", c->a, table, d->key);
    put_row(t, "b", c->b, table, d->key);
    dsdn_text_close(t, '}');
}

void differences_json(const struct differences *c, struct dsdn_text *t)
{
    dsdn_text_open(t, '[');
    if (c->first < c->table_cnt) put_table(c, t, c->first);
    for (uint32_t i = 0; i < c->table_cnt; i++)
        if (i != c->first && c->tables[i].has_key) put_table(c, t, i);
    dsdn_text_close(t, ']');
}

/* The first row on both sides, and how much differs elsewhere. */
void differences_text(const struct differences *c, struct dsdn_text *t)
{
    const struct dsdn_state *state = dsdn_engine_state(c->a->session.engine);
    for (uint32_t n = 0; n <= c->table_cnt && c->first < c->table_cnt; n++) {
        uint32_t i = n ? n - 1 : c->first;
        if ((n && i == c->first) || !c->tables[i].has_key) continue;
        dsdn_text_format(t, "table %s: %s only in a, %llu only in b, %llu changed\n",
                         state->tables[i].desc->name, COUNTED(c->tables[i].only_a, "row", "rows"),
                         (unsigned long long)c->tables[i].only_b, (unsigned long long)c->tables[i].changed);
        if (n) continue;
        dsdn_text_format(t, "  first key: ");
        dsdn_key_text(t, state->tables[i].desc, c->tables[i].key);
        dsdn_text_format(t, "\n  ");
        dsdn_text_open(t, '{');
        put_row(t, "a", c->a, i, c->tables[i].key);
        put_row(t, "b", c->b, i, c->tables[i].key);
        dsdn_text_close(t, '}');
        dsdn_text_line(t);
    }
}
