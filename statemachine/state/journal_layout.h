/* journal_layout.h: the journal of a table (statemachine/journal.h), as table.c writes it. */
#ifndef DSDN_STATEMACHINE_STATE_JOURNAL_LAYOUT_H
#define DSDN_STATEMACHINE_STATE_JOURNAL_LAYOUT_H

#include "statemachine/journal.h"

struct dsdn_journal {
    uint64_t id; /* unique in the process, and not 0 */
    uint64_t written;
    uint64_t starts; /* how often a cursor was moved to its end; 1: it has one reader */
    uint32_t rows[DSDN_JOURNAL_ROWS]; /* circular */
};

/* The contents of a tracked table's DSDN_PAGES_DIRTY. */
struct dsdn_tracking {
    struct dsdn_journal *journal; /* NULL until somebody reads it */
    uint64_t dirty[];
};

static inline struct dsdn_tracking *dsdn_table_tracking(const struct dsdn_table *t)
{
    return t->pages[DSDN_PAGES_DIRTY].start;
}

#endif
