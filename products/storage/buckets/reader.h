/* reader.h: spares spaces that only read the cost of a long journal.
 *
 * A writing command exits hours before its transactions are settled, so it leaves them all in the journal.
 * Two things keep later reads from paying for that:
 *
 * - A process that opens the space again and again keeps the journal's transactions in between.  Each opening
 *   still looks at the file, and reads what is new.  Nothing else is kept, so the space shows exactly what a
 *   fresh one would.
 * - A reader that finds all of them settled empties the journal, as the next writer would. */
#ifndef DSDN_STORAGE_BUCKETS_READER_H
#define DSDN_STORAGE_BUCKETS_READER_H

#include "products/storage/buckets/space.h"

/* It serves one space at a time, and outlives that.  NULL: no memory. */
struct kept_journal;
struct kept_journal *kept_journal_new(void);
/* Accepts NULL. */
void kept_journal_free(struct kept_journal *kept);

/* As space_open.  Unless `kept` is NULL, the options are read_only. */
int space_open_kept(const struct space_options *options, struct kept_journal *kept, struct space **space,
                    struct dsdn_error *error);

/* True if the journal of a read_only space has transactions, and no writer will need any of them.  It does
 * not wait: whatever it cannot tell at once counts against. */
bool space_journal_is_settled(struct space *space);

/* space_drop_journal then empties the file.  LOCKED: a writer has it open.  ROLLED_BACK: one has changed it
 * since the space was opened.  A writer that starts meanwhile fails with LOCKED, so the caller must keep
 * those waiting. */
int space_drop_journal(struct space *space, struct dsdn_error *error);

#endif
