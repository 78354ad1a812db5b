/* journal.h: the numbers of the rows of a table that were inserted, written or erased, for readers that keep
 * something derived from a large table up to date.  Any number of them can read it, each at its own pace, on
 * the thread that applies batches.
 *
 *     if (!dsdn_journal_resume(&cursor, table)) forget everything, and read all rows;
 *     while ((row = dsdn_journal_next(&cursor, table)) != DSDN_NO_ROW) read that row again, which may be
 * erased;
 *
 * A cursor holds no pointer, so it can outlive its state and be given another one, as after a rollback. */
#ifndef DSDN_STATEMACHINE_JOURNAL_H
#define DSDN_STATEMACHINE_JOURNAL_H

#include "statemachine/table.h"

enum { DSDN_JOURNAL_ROWS = 1 << 18 }; /* changes that a reader may fall behind */

/* Zeroed before the first use. */
struct dsdn_journal_cursor {
    uint64_t journal, position;
};

/* Returns false if the changes since the cursor are unknown, and moves it to the end.  The first call starts
 * the table's journal; without memory for that, every call returns false. */
bool dsdn_journal_resume(struct dsdn_journal_cursor *cursor, const struct dsdn_table *t);

/* A row can come more than once. */
uint32_t dsdn_journal_next(struct dsdn_journal_cursor *cursor, const struct dsdn_table *t);

#endif
