/* change_index.h: which changes of a batch's message concern a selection.
 *
 * The index is stored after the message.  It has a section for each order of each table, with the position of
 * every changed row before and after the batch, sorted.  So a listener's work grows with its own rows and not
 * with the batch, and the server need not remember which rows a listener has.  Numbers are little-endian u32:
 *
 *     section: table id, order, length of a position, number of entries, then the entries
 *     entry:   position, offset and length of the change in the message, a byte: 1 if the row has moved
 *              from this position to another */
#ifndef DSDN_LEDGER_SERVICE_CHANGE_INDEX_H
#define DSDN_LEDGER_SERVICE_CHANGE_INDEX_H

#include "log/source.h"
#include "views/lists/selection.h"

struct indexed_change {
    uint32_t table;
    uint32_t at, len;        /* of its JSON in the message */
    struct dsdn_view before; /* the row, which older rules may have made shorter; empty: it is new */
    const uint8_t *after;    /* NULL: it was erased */
};

/* Appends the sections of a table, and skips the changes of others. */
int change_index_add(struct dsdn_buffer *index, const struct dsdn_table *table,
                     const struct indexed_change *changes, size_t cnt, struct dsdn_error *error);

struct selected_change {
    uint32_t at, len;
    bool left; /* the row still exists, outside the selection */
};

/* Fills an empty buffer with a struct selected_change for each, in the order of the message.  NOT_FOUND: the
 * message is older than the selection's index, or its own index is absent or damaged. */
int change_index_select(struct dsdn_view index, const struct selection *s, struct dsdn_buffer *selected,
                        struct dsdn_error *error);

#endif
