/* history.h: tables to which a mirror only appends: the events and the movements since the genesis.
 *
 * They exist only while they are complete up to `position`.  So they are created in the transaction that
 * fills them, and are renamed before the position moves on without them.  `position.made` ends with a mark
 * that says so, and a program that does not know these tables removes it with its first commit.
 *
 *     dsdn_mirror_open, dsdn_mirror_begin                  as ever; position.history says what there is
 *     dsdn_mirror_history_begin(m, plan, &last, &error);
 *     dsdn_mirror_history_row(m, table, text, cells, ..);  before dsdn_mirror_batch of the same batch
 *
 * The caller says which tables and columns there are.  Each has a column `seq` with the batch. */
#ifndef DSDN_SINKS_MIRROR_HISTORY_H
#define DSDN_SINKS_MIRROR_HISTORY_H

#include "sinks/mirror/mirror.h"
#include "sinks/mirror/schema.h"
#include "statemachine/row_json.h"

enum { DSDN_HISTORY_TABLES = 2, DSDN_HISTORY_INDEXES = 4 };

enum dsdn_history_type {
    DSDN_HISTORY_TEXT, /* a number is written as digits */
    DSDN_HISTORY_BIGINT,
    DSDN_HISTORY_NUMERIC, /* a number, or a text such as 1.50 */
    DSDN_HISTORY_JSONB,
    DSDN_HISTORY_TIME /* from milliseconds */
};

struct dsdn_history_table {
    struct dsdn_schema_layout layout;
    enum dsdn_history_type types[DSDN_MIRROR_COLUMNS];
    uint8_t cells[DSDN_MIRROR_COLUMNS];        /* from which each column has its value */
    const char *indexes[DSDN_HISTORY_INDEXES]; /* lists of columns */
};

/* The last table has a column `id` that counts its rows. */
struct dsdn_mirror_history {
    struct dsdn_history_table tables[DSDN_HISTORY_TABLES];
    uint8_t digest[32]; /* of whatever else decides the rows; it may change while the mirror is closed */
};

void dsdn_history_add_column(struct dsdn_history_table *table, const char *name, enum dsdn_history_type type,
                             uint32_t cell);

enum dsdn_history_plan {
    DSDN_HISTORY_END,      /* none is written; tables that exist are renamed now */
    DSDN_HISTORY_CONTINUE, /* with the batch of dsdn_mirror_begin */
    DSDN_HISTORY_FILL /* from the genesis; batches below that of dsdn_mirror_begin go to no other table */
};

/* *last_id: of the newest row that stays, or 0. */
int dsdn_mirror_history_begin(struct dsdn_mirror *m, enum dsdn_history_plan plan, uint64_t *last_id,
                              struct dsdn_error *error);

int dsdn_mirror_history_row(struct dsdn_mirror *m, uint32_t table, const struct dsdn_text *text,
                            const struct dsdn_cell *cells, struct dsdn_error *error);

#endif
