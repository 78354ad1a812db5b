/* changed_rows.h: the rows that each transaction of a ledger has changed, as that transaction left them.
 *
 * dsdn_engine_changes has only a batch's sum, in which a later transaction hides what an earlier one wrote.
 * So an engine with that option also gathers the undo log's writes while a transaction runs, and compares
 * each row with its first copy when the transaction ends.  That leaves out what was undone, or written back.
 * It has no effect on the state, and a lack of memory only makes the changes unknown.
 *
 * A transaction's changes are a string of bytes, which is the same on every host and may be stored:
 *
 *     u8 1 if rows may have been left out, else 0
 *     for each row of the catalogue's tables, in the order of the first writes:
 *         table ID u16, u16 0 if it is gone or else 1 + the value's length, the key, the canonical value */
#ifndef DSDN_STATEMACHINE_ENGINE_CHANGED_ROWS_H
#define DSDN_STATEMACHINE_ENGINE_CHANGED_ROWS_H

#include "log/source.h"
#include "statemachine/engine.h"

/* For one transaction.  The bytes are those of keys and values. */
enum { DSDN_CHANGED_ROWS_MAX = 100, DSDN_CHANGED_BYTES_MAX = 16 << 10 };
enum { DSDN_CHANGES_LEN_MAX = 1 + (4 * DSDN_CHANGED_ROWS_MAX) + DSDN_CHANGED_BYTES_MAX };

/* Those of a bundle that has run in the newest batch, or in the newest part of an open one.  Empty: they are
 * not known.  They are valid until the engine runs again. */
struct dsdn_view dsdn_engine_changed_rows(const struct dsdn_engine *e, const struct dsdn_prepared_bundle *b);

struct dsdn_changed_row {
    uint32_t table; /* its number */
    const uint8_t *key;
    struct dsdn_view value; /* its bytes are NULL if the row is gone */
};

static inline bool dsdn_changed_rows_are_cut(struct dsdn_view changes)
{
    return changes.bytes[0];
}

/* Reads the row at *at, which is 0 at first, with the tables of the same or of later rules.  False: there is
 * none, and *at is the length unless the rest fits no table. */
bool dsdn_changed_row_next(const struct dsdn_engine *e, struct dsdn_view changes, size_t *at,
                           struct dsdn_changed_row *row);

/* ---- for the engine ---- */

/* Zeroed before the first use. */
struct dsdn_changed_rows {
    bool is_on;                         /* for this batch or part */
    struct dsdn_buffer places, strings; /* by a bundle's first event: where its changes are */

    /* Of the running transaction: */
    struct dsdn_buffer writes, copies;
    bool is_cut;
};

/* Before a batch or a part of one; and while it is on, after each rule of an event and after each bundle. */
void dsdn_changed_rows_begin(struct dsdn_engine *e, const struct dsdn_prepared *p);
void dsdn_changed_rows_note(struct dsdn_engine *e);
void dsdn_changed_rows_conclude(struct dsdn_engine *e, const struct dsdn_prepared_bundle *b);
void dsdn_changed_rows_free(struct dsdn_changed_rows *c);

#endif
