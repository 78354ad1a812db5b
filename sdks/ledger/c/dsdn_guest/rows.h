/* rows.h: the accessors, walks and scans of statemachine/table.h and declare_tables.h, on copies of rows. */
#ifndef DSDN_GUEST_ROWS_H
#define DSDN_GUEST_ROWS_H

#include "dsdn_guest/copies.h"

/* A loop from 0 to row_end meets the rows in the order of their keys.  One that starts anew also meets those
 * inserted since. */
static inline bool dsdn_guest_scan(uint32_t table, uint32_t place, bool starts, union dsdn_guest_row *row)
{
    struct dsdn_table *t = &dsdn_guest.state.tables[table];
    if (starts) dsdn_guest_pin_recent();
    if (!t->listed || (starts && t->grown)) {
        dsdn_host_scan_begin(table);
        t->listed = true;
        t->grown = false;
    }
    return dsdn_host_scan_row(table, place, row);
}

__attribute__((noinline)) static struct dsdn_guest_copy *dsdn_guest_resolve(uint32_t table, uint32_t number)
{
    union dsdn_guest_row *row = &dsdn_guest.spare->row;
    struct dsdn_guest_copy *copy = dsdn_guest_place(number - DSDN_GUEST_FIRST_COPY);
    if (number && copy->number == number && copy->table == table) return dsdn_guest.last = copy;
    if (number == DSDN_NO_ROW) dsdn_guest_abort("it used DSDN_NO_ROW as a row");
    if (number >= DSDN_GUEST_FIRST_COPY)
        dsdn_guest_abort("it used a row number of another table, or one from too many rows ago");
    if (!dsdn_guest_scan(table, number, false, row)) dsdn_guest_abort("it used a row that does not exist");
    return dsdn_guest_copy_of(table, row, true);
}

static inline struct dsdn_guest_copy *dsdn_guest_numbered(uint32_t table, uint32_t number)
{
    struct dsdn_guest_copy *copy = dsdn_guest.last;
    return number && copy->number == number && copy->table == table ? copy
                                                                    : dsdn_guest_resolve(table, number);
}

static inline uint32_t dsdn_guest_find(uint32_t table, const void *key)
{
    const struct dsdn_guest_copy *copy = dsdn_guest_copy_of(table, key, false);
    return copy->exists ? copy->number : DSDN_NO_ROW;
}

static inline union dsdn_guest_row *dsdn_guest_edit(uint32_t table, uint32_t number, bool indexed)
{
    struct dsdn_guest_copy *copy = dsdn_guest_numbered(table, number);
    if (!copy->exists) dsdn_guest_abort("it edited a row that it had erased");
    copy->edited = true;
    if (indexed) copy->unindexed = true;
    return &copy->row;
}

static inline uint32_t dsdn_guest_insert(uint32_t table, const void *key)
{
    struct dsdn_table *t = &dsdn_guest.state.tables[table];
    struct dsdn_guest_copy *copy = dsdn_guest_copy_of(table, key, false);
    if (copy->exists) dsdn_guest_abort("it inserted a key that exists");
    memset(&copy->row, 0, sizeof copy->row);
    copy->row.key = copy->key;
    dsdn_host_row_put(table, &copy->row);
    copy->exists = copy->unindexed = t->grown = true;
    t->live_cnt++;
    t->row_end++;
    return copy->number;
}

static inline void dsdn_guest_erase(uint32_t table, uint32_t number)
{
    struct dsdn_guest_copy *copy = dsdn_guest_numbered(table, number);
    if (!dsdn_host_row_erase(table, &copy->key)) dsdn_guest_abort("it erased a row twice");
    copy->exists = copy->edited = false;
    dsdn_guest.state.tables[table].live_cnt--;
}

/* Always inlined, so that a trap names the function that uses them. */
#define DSDN_ACCESSOR __attribute__((always_inline, unused)) static inline
/* clang-format off */
#define END_TABLE(name) \
    DSDN_ACCESSOR uint32_t DSDN_OWN(_, name##_find)(const struct dsdn_state *s, const void *key) \
    { (void)s; return dsdn_guest_find(DSDN_OWN(_TABLE_, name), key); } \
    DSDN_ACCESSOR const struct DSDN_OWN(_row_, name) *DSDN_OWN(_, name##_at)(const struct dsdn_state *s, uint32_t row) \
    { (void)s; return &dsdn_guest_numbered(DSDN_OWN(_TABLE_, name), row)->row.of_##name; } \
    DSDN_ACCESSOR struct DSDN_OWN(_row_, name) *DSDN_OWN(_, name##_edit)(struct dsdn_state *s, uint32_t row) \
    { (void)s; return &dsdn_guest_edit(DSDN_OWN(_TABLE_, name), row, false)->of_##name; } \
    DSDN_ACCESSOR struct DSDN_OWN(_row_, name) *DSDN_OWN(_, name##_edit_indexed)(struct dsdn_state *s, uint32_t row) \
    { (void)s; return &dsdn_guest_edit(DSDN_OWN(_TABLE_, name), row, true)->of_##name; } \
    DSDN_ACCESSOR uint32_t DSDN_OWN(_, name##_insert)(struct dsdn_state *s, const void *key) \
    { (void)s; return dsdn_guest_insert(DSDN_OWN(_TABLE_, name), key); } \
    DSDN_ACCESSOR void DSDN_OWN(_, name##_erase)(struct dsdn_state *s, uint32_t row) \
    { (void)s; dsdn_guest_erase(DSDN_OWN(_TABLE_, name), row); }
/* clang-format on */
#include "statemachine/each_table.h"

static inline uint32_t dsdn_guest_table_number(const struct dsdn_table *t)
{
    const uint32_t table = (uint32_t)(t - dsdn_guest.state.tables);
    if (table >= DSDN_GUEST_TABLES) dsdn_guest_abort("WebAssembly rules can read only their own tables");
    return table;
}

static inline bool dsdn_table_live(const struct dsdn_table *t, uint32_t number)
{
    const uint32_t table = dsdn_guest_table_number(t);
    union dsdn_guest_row row;
    if (number < DSDN_GUEST_FIRST_COPY) return dsdn_guest_scan(table, number, number == 0, &row);
    return number != DSDN_NO_ROW && dsdn_guest_numbered(table, number)->exists;
}

struct dsdn_walk {
    uint32_t table, index, prefix_len;
    bool begun;
    uint8_t position[DSDN_HOST_POSITION_MAX];
};

static inline void dsdn_walk_seek(struct dsdn_walk *w, const struct dsdn_table *t, uint32_t index,
                                  const uint8_t *prefix, uint32_t prefix_len, const uint8_t *from,
                                  uint32_t from_len)
{
    if (from_len > sizeof w->position) dsdn_guest_abort("it began a walk at a position that is too long");
    if (from_len < prefix_len || (from != prefix && memcmp(from, prefix, prefix_len) != 0))
        dsdn_guest_abort("it began a walk at a position that lacks the prefix");
    *w = (struct dsdn_walk){.table = dsdn_guest_table_number(t), .index = index, .prefix_len = prefix_len};
    dsdn_guest_pin_recent();
    if (from_len) memcpy(w->position, from, from_len);
}

static inline void dsdn_walk_begin(struct dsdn_walk *w, const struct dsdn_table *t, uint32_t index,
                                   const uint8_t *prefix, uint32_t prefix_len)
{
    dsdn_walk_seek(w, t, index, prefix, prefix_len, prefix, prefix_len);
}

static inline uint32_t dsdn_walk_next(struct dsdn_walk *w)
{
    for (;;) {
        union dsdn_guest_row *row = &dsdn_guest.spare->row;
        if (!dsdn_host_index_next(w->table, w->index, w->position, w->prefix_len, w->begun, row))
            return DSDN_NO_ROW;
        const struct dsdn_guest_copy *copy = dsdn_guest_copy_of(w->table, row, true);
        w->begun = true;
        if (!copy->unindexed) return copy->number;
    }
}

#endif
