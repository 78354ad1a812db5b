#include "statemachine/journal_rewind.h"
#include "statemachine/state/journal_layout.h"

#include <stdlib.h>

/* Like making an index, this is no change that a reader of the table could see. */
static struct dsdn_journal *start_journal(struct dsdn_table *t)
{
    static uint64_t started;
    if (dsdn_table_track(t, NULL)) return NULL;
    struct dsdn_tracking *tracking = dsdn_table_tracking(t);
    if (tracking->journal) return tracking->journal;
    struct dsdn_journal *j = malloc(sizeof *j);
    if (!j) return NULL;
    j->id = __atomic_add_fetch(&started, 1, __ATOMIC_RELAXED);
    j->written = j->starts = 0;
    tracking->journal = j;
    return j;
}

bool dsdn_journal_resume(struct dsdn_journal_cursor *cursor, const struct dsdn_table *t)
{
    struct dsdn_journal *j = start_journal((struct dsdn_table *)t);
    if (j && cursor->journal == j->id && j->written - cursor->position <= DSDN_JOURNAL_ROWS) return true;
    if (j) j->starts++;
    *cursor = (struct dsdn_journal_cursor){j ? j->id : 0, j ? j->written : 0};
    return false;
}

uint32_t dsdn_journal_next(struct dsdn_journal_cursor *cursor, const struct dsdn_table *t)
{
    const struct dsdn_journal *j = cursor->journal ? dsdn_table_tracking(t)->journal : NULL;
    if (!j || cursor->position == j->written) return DSDN_NO_ROW;
    uint32_t row = j->rows[cursor->position % DSDN_JOURNAL_ROWS];
    while (cursor->position < j->written && j->rows[cursor->position % DSDN_JOURNAL_ROWS] == row)
        cursor->position++;
    return row;
}

/* A copy of the cursor is left more than a whole round behind, so it cannot miss a change. */
void dsdn_journal_rewind(struct dsdn_journal_cursor *cursor, const struct dsdn_table *t)
{
    struct dsdn_journal *j = cursor->journal ? dsdn_table_tracking(t)->journal : NULL;
    if (!j || j->id != cursor->journal || j->starts != 1 || cursor->position != j->written) return;
    j->written += 2 * (uint64_t)DSDN_JOURNAL_ROWS - j->written % DSDN_JOURNAL_ROWS;
    cursor->position = j->written;
}
