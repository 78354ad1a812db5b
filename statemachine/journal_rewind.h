/* journal_rewind.h: keeps a journal (statemachine/journal.h) small while its only reader keeps up. */
#ifndef DSDN_STATEMACHINE_JOURNAL_REWIND_H
#define DSDN_STATEMACHINE_JOURNAL_REWIND_H

#include "statemachine/journal.h"

/* If the cursor has read everything, and the journal never had another, new entries go to the start of its
 * memory. The rest of that, a megabyte, is then never touched. */
void dsdn_journal_rewind(struct dsdn_journal_cursor *cursor, const struct dsdn_table *t);

#endif
