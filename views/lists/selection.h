/* selection.h: the rows of a table that `index`, `prefix`, `from` and `to` choose, for a ledger's pages
 * and streams (docs/reference/ledger-api.md), and for `dsdn-replay query`.
 *
 * An order is an index or the key.  A row's position in it is a string of bytes, and a selection is the
 * positions between two such strings.  An i64 in a key has its negative numbers last, so a range over it can
 * need two spans. */
#ifndef DSDN_VIEWS_LISTS_SELECTION_H
#define DSDN_VIEWS_LISTS_SELECTION_H

#include "statemachine/table.h"

enum { ORDER_BY_KEY = DSDN_INDEX_MAX, POSITION_MAX = 2 * DSDN_KEY_MAX };

/* An index over references is left out, because its order differs between processes. */
bool order_exists(const struct dsdn_table_desc *table, uint32_t order);
/* Writes the position of a row with these bytes, and returns the length that all positions have. */
uint32_t order_position(const struct dsdn_table *table, uint32_t order, const uint8_t *row,
                        uint8_t out[POSITION_MAX]);

/* Both ends belong to it. */
struct selection_span {
    uint8_t low[POSITION_MAX], high[POSITION_MAX];
};

/* Valid until the state changes. */
struct selection {
    const struct dsdn_table *table;
    uint32_t order, position_len, prefix_len, span_cnt;
    struct selection_span spans[2];
};

/* Each may be NULL. */
struct selection_query {
    const char *index, *prefix, *from, *to;
};

static inline bool selection_is_asked(const struct selection_query *query)
{
    return query->index || query->prefix || query->from || query->to;
}

/* NOT_FOUND: the table has no such index.  USAGE: a value does not fit its column. */
int selection_parse(const struct dsdn_table *table, const struct selection_query *query, struct selection *s,
                    struct dsdn_error *error);

struct selection_walk {
    const struct selection *selection;
    const uint32_t *by_key;
    uint32_t span, rank;
    struct dsdn_walk index;
    const uint8_t *after;
};

/* `by_key` is from dsdn_table_sorted, and only needed for ORDER_BY_KEY.  `after` is a position that outlives
 * the walk, or NULL.  False: it is not in the selection. */
bool selection_walk_begin(struct selection_walk *w, const struct selection *s, const uint32_t *by_key,
                          const uint8_t *after);
/* The bytes of the next row; NULL at the end. */
const uint8_t *selection_walk_next(struct selection_walk *w);

#endif
