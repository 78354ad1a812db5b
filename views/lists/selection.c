#include "views/lists/selection.h"

#include "statemachine/position.h"
#include "statemachine/row_json.h"

#include <assert.h>
#include <stdio.h>

enum { SIGN_BIT = 0x80 };

/* ---- orders ---- */

bool order_exists(const struct dsdn_table_desc *table, uint32_t order)
{
    if (order == ORDER_BY_KEY) return true;
    const struct dsdn_index_desc *index = &table->indexes[order];
    for (uint32_t i = 0; i < index->column_cnt; i++) {
        const enum dsdn_column_kind kind = dsdn_table_columns(table)[index->columns[i]].kind;
        if (kind == DSDN_COLUMN_ref || kind == DSDN_COLUMN_opt_ref || kind == DSDN_COLUMN_refs) return false;
    }
    return index->name != NULL;
}

uint32_t order_position(const struct dsdn_table *table, uint32_t order, const uint8_t *row,
                        uint8_t out[POSITION_MAX])
{
    if (order != ORDER_BY_KEY) return dsdn_row_position(table, order, row, out);
    memcpy(out, row, table->desc->key_len);
    return table->desc->key_len;
}

static int find_order(const struct dsdn_table_desc *table, const char *name, uint32_t *order,
                      struct dsdn_error *error)
{
    for (*order = 0; *order < ORDER_BY_KEY; ++*order)
        if (name && order_exists(table, *order) && strcmp(table->indexes[*order].name, name) == 0)
            return DSDN_OK;
    if (!name) return DSDN_OK;
    char names[DSDN_INDEX_MAX * 64] = "";
    for (uint32_t i = 0; i < ORDER_BY_KEY; i++)
        if (order_exists(table, i))
            (void)snprintf(names + strlen(names), sizeof names - strlen(names), "%s%.60s", *names ? ", " : "",
                           table->indexes[i].name);
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "the table %s has no index %.60s; it has %s", table->name, name,
                     *names ? names : "none");
}

/* The columns of a position, from 0; NULL after the last. */
static const struct dsdn_column *column_at(const struct selection *s, uint32_t place)
{
    const struct dsdn_table_desc *table = s->table->desc;
    const struct dsdn_column *columns = dsdn_table_columns(table);
    if (s->position_len > table->key_len) {
        const struct dsdn_index_desc *index = &table->indexes[s->order];
        if (place < index->column_cnt) return &columns[index->columns[place]];
        place -= index->column_cnt;
    }
    return columns[place].key ? &columns[place] : NULL;
}

/* ---- parsing ---- */

static int parse_value(const char *parameter, const struct dsdn_column *c, const char *text, size_t len,
                       uint8_t *out, struct dsdn_error *error)
{
    if (!c)
        return dsdn_fail(error, DSDN_E_USAGE, "%s: the index and the key have no further column", parameter);
    int rc = dsdn_column_parse(parameter, c, text, len, out, error);
    if (c->kind == DSDN_COLUMN_i64 && !c->key) *out ^= SIGN_BIT;
    return rc;
}

static int parse_prefix(struct selection *s, const char *text, uint32_t *column_cnt, struct dsdn_error *error)
{
    for (*column_cnt = 0; text; ++*column_cnt) {
        const struct dsdn_column *c = column_at(s, *column_cnt);
        const size_t len = strcspn(text, "/");
        int rc = parse_value("prefix", c, text, len, s->spans->low + s->prefix_len, error);
        if (rc) return rc;
        s->prefix_len += dsdn_column_key_width(c);
        text = text[len] ? text + len + 1 : NULL;
    }
    memset(s->spans->high, UINT8_MAX, POSITION_MAX);
    memcpy(s->spans->high, s->spans->low, s->prefix_len);
    return DSDN_OK;
}

static int parse_bound(const char *parameter, const struct dsdn_column *c, const char *text, uint8_t *out,
                       struct dsdn_error *error)
{
    if (!text) return DSDN_OK;
    if (!strchr(text, '/')) return parse_value(parameter, c, text, strlen(text), out, error);
    return dsdn_fail(error, DSDN_E_USAGE, "%s takes one value; put the columns before it into prefix",
                     parameter);
}

static void split_at_zero(struct selection *s, const struct selection_query *query)
{
    const uint32_t at = s->prefix_len;
    struct selection_span *first = &s->spans[0], *second = &s->spans[1];
    if (!query->from) first->low[at] = SIGN_BIT;
    if (!query->to) first->high[at] = SIGN_BIT - 1;
    const bool begins_negative = first->low[at] & SIGN_BIT, ends_negative = first->high[at] & SIGN_BIT;
    if (begins_negative == ends_negative) return;
    s->span_cnt = begins_negative ? 2 : 0;
    *second = *first;
    memset(first->high + at, UINT8_MAX, POSITION_MAX - at);
    memset(second->low + at, 0, POSITION_MAX - at);
}

int selection_parse(const struct dsdn_table *table, const struct selection_query *query, struct selection *s,
                    struct dsdn_error *error)
{
    uint32_t column_cnt = 0;
    *s = (struct selection){.table = table, .span_cnt = 1};
    int rc = find_order(table->desc, query->index, &s->order, error);
    if (rc) return rc;
    s->position_len =
        s->order == ORDER_BY_KEY ? table->desc->key_len : dsdn_row_position_len(table, s->order);
    assert(s->position_len <= POSITION_MAX);
    rc = parse_prefix(s, query->prefix, &column_cnt, error);
    if (rc) return rc;
    const struct dsdn_column *ranged = column_at(s, column_cnt);
    rc = parse_bound("from", ranged, query->from, s->spans->low + s->prefix_len, error);
    if (!rc) rc = parse_bound("to", ranged, query->to, s->spans->high + s->prefix_len, error);
    const bool is_signed_key = ranged && ranged->key && ranged->kind == DSDN_COLUMN_i64;
    if (!rc && is_signed_key && selection_is_asked(query)) split_at_zero(s, query);
    return rc;
}

/* ---- walking ---- */

static bool span_has(const struct selection *s, uint32_t span, const uint8_t *position)
{
    return memcmp(s->spans[span].low, position, s->position_len) <= 0 &&
           memcmp(position, s->spans[span].high, s->position_len) <= 0;
}

/* How many bytes of their positions the rows of a walk are sorted by. */
static uint32_t sorted_len(const struct selection *s)
{
    const bool folded = s->order != ORDER_BY_KEY && dsdn_index_is_folded(s->table, s->order);
    return folded && !s->prefix_len ? DSDN_FOLDED_AFTER : s->position_len;
}

static uint32_t rank_of(const struct dsdn_table *table, const uint32_t *by_key, const uint8_t *key)
{
    uint32_t low = 0, high = table->live_cnt;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        if (memcmp(dsdn_row_at(table, by_key[middle], table->row_size), key, table->desc->key_len) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static void enter_span(struct selection_walk *w, uint32_t span, const uint8_t *after)
{
    const struct selection *s = w->selection;
    w->span = span;
    w->after = after;
    if (span == s->span_cnt) return;
    const uint8_t *start = after ? after : s->spans[span].low;
    const uint32_t prefix_len = s->prefix_len < DSDN_KEY_MAX ? s->prefix_len : DSDN_KEY_MAX;
    if (s->order == ORDER_BY_KEY)
        w->rank = rank_of(s->table, w->by_key, start);
    else
        dsdn_walk_seek(&w->index, s->table, s->order, start, prefix_len, start,
                       after ? s->position_len : sorted_len(s));
}

bool selection_walk_begin(struct selection_walk *w, const struct selection *s, const uint32_t *by_key,
                          const uint8_t *after)
{
    uint32_t span = 0;
    while (after && span < s->span_cnt && !span_has(s, span, after)) span++;
    *w = (struct selection_walk){.selection = s, .by_key = by_key};
    enter_span(w, span, after);
    return !after || span < s->span_cnt;
}

static uint32_t step(struct selection_walk *w)
{
    if (w->selection->order != ORDER_BY_KEY) return dsdn_walk_next(&w->index);
    return w->rank < w->selection->table->live_cnt ? w->by_key[w->rank++] : DSDN_NO_ROW;
}

const uint8_t *selection_walk_next(struct selection_walk *w)
{
    const struct selection *s = w->selection;
    for (; w->span < s->span_cnt; enter_span(w, w->span + 1, NULL)) {
        for (uint32_t number; (number = step(w)) != DSDN_NO_ROW;) {
            const uint8_t *row = dsdn_row_at(s->table, number, s->table->row_size);
            uint8_t position[POSITION_MAX];
            order_position(s->table, s->order, row, position);
            if (memcmp(position, s->spans[w->span].high, sorted_len(s)) > 0) break;
            const bool was_given = w->after && memcmp(position, w->after, s->position_len) == 0;
            if (!was_given && span_has(s, w->span, position)) return row;
        }
    }
    return NULL;
}
