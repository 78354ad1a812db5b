/* statement_sheet.h: writes a statement as text, CSV or JSON.
 *
 * Scripts take the last row for the closing balance, so neither the verdict nor the totals can follow it. CSV
 * has them in that row.  Text has them above the table, which is therefore held back until the audit has
 * ended. */
#ifndef DSDN_AUDIT_BOOKS_STATEMENT_SHEET_H
#define DSDN_AUDIT_BOOKS_STATEMENT_SHEET_H

#include "products/audit/books/decimals.h"
#include "products/audit/derive/source.h"
#include "views/movements.h"

/* A balance between two batches. */
struct sheet_balance {
    uint64_t units;
    uint64_t next;    /* the batch after it */
    uint64_t time_ms; /* of the batch before it, or of the genesis */
    struct denomination denomination;
};

/* Its user sets `input`, `holder` and `opening`.  The output is opened for the first line. */
struct sheet {
    enum format format;
    bool is_open;
    struct sheet_balance opening;
    struct dsdn_holder holder;
    struct records records;
    struct input *input;
    struct dsdn_text account, cells;
    FILE *table; /* of text: the lines that are held back */
    struct decimals decimals;
    uint64_t movements;
    dsdn_u128 received, paid; /* base units */
};

/* Kinds are compared by name, because each upgrade of a ledger has its own copy. */
static inline bool sheet_is_about(const struct sheet *s, const struct dsdn_holder *holder)
{
    return dsdn_equal32(holder->owner, s->holder.owner) && dsdn_equal32(holder->subject, s->holder.subject) &&
           strcmp(holder->kind->name, s->holder.kind->name) == 0;
}

/* Sets the format, and checks that the output can be written.  USAGE, EXISTS. */
int sheet_choose(struct sheet *s, const struct audit_options *options, struct dsdn_error *error);

int sheet_movement(struct sheet *s, const struct movement_place *place, const struct dsdn_movement *m,
                   uint64_t balance, struct dsdn_error *error);
/* Ends it with the conclusion of the decided run. */
struct run;
int sheet_finish(struct sheet *s, const struct sheet_balance *closing, const struct run *run,
                 struct dsdn_error *error);
/* Keeps a file only if rc is 0.  Returns rc, or what failed here. */
int sheet_close(struct sheet *s, int rc, struct dsdn_error *error);

#endif
