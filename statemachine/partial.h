/* partial.h: a state that holds only the rows that were asked for, and gets the others from a source that proves them.
 *
 * Looking up a key, walking an index or a ring, and sorting a table work as on a whole state, and wait for the source.  Pointers to rows
 * stay valid meanwhile.  Only code that reads `row_end` or `live_cnt` must first say which rows it needs.  On a whole state these
 * functions do nothing. */
#ifndef DSDN_STATEMACHINE_PARTIAL_H
#define DSDN_STATEMACHINE_PARTIAL_H

#include "statemachine/state.h"

/* The state of every table that is `partial` is the first member of this. */
struct dsdn_partial {
    struct dsdn_state state;
    uint32_t (*find)(struct dsdn_partial *p, uint32_t table, const uint8_t *key);
    /* Adds at least the rows whose key in that ordered index begins with the prefix. */
    void (*need)(struct dsdn_partial *p, uint32_t table, uint32_t index, struct dsdn_view prefix);
    void (*expect)(struct dsdn_partial *p, uint32_t table, const uint8_t *key);
};

static inline void dsdn_table_need_range(const struct dsdn_table *t, uint32_t index, const uint8_t *prefix, uint32_t prefix_len)
{
    struct dsdn_partial *p = (struct dsdn_partial *)t->state;
    if (t->partial) p->need(p, t->number, index, (struct dsdn_view){prefix, prefix_len});
}

/* dsdn_table_whole returns a table with all its rows.  Not for tables that grow with the stored data. */
static inline const struct dsdn_table *dsdn_table_whole(const struct dsdn_state *s, uint32_t table)
{
    dsdn_table_need_range(&s->tables[table], 0, NULL, 0);
    return &s->tables[table];
}

/* dsdn_table_is_empty is for shortcuts.  It fetches nothing, since an empty table is never partial. */
static inline bool dsdn_table_is_empty(const struct dsdn_table *t)
{
    return !t->live_cnt && !t->partial;
}

/* dsdn_table_expect announces a lookup, so that many keys share one round trip. */
static inline void dsdn_table_expect(const struct dsdn_table *t, const uint8_t *key)
{
    struct dsdn_partial *p = (struct dsdn_partial *)t->state;
    if (t->partial) p->expect(p, t->number, key);
}

#endif
