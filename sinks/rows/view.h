/* view.h: the partial state of a light client (statemachine/partial.h).  A lookup returns only what is
 * proven, and waits for that.
 *
 * If the wait is given up, the view is lost for good: lookups then find nothing, and the owner must let
 * nothing act on them.
 *
 * Anybody can add rows to the table of nodes, so a loop over it may miss those that never had stake, unless the
 * owner has called rows_facts_fetch_table. */
#ifndef DSDN_SINKS_ROWS_VIEW_H
#define DSDN_SINKS_ROWS_VIEW_H

#include "sinks/rows/facts.h"
#include "statemachine/partial.h"

/* Zeroed; the owner may set the members up to `self`. */
struct rows_view {
    struct dsdn_partial partial;
    /* Called when a fetch has failed.  True: try again, perhaps after rows_view_continue.  It may change the
     * reason. */
    bool (*retry)(void *self, struct dsdn_error *why);
    /* While it is true nothing is fetched, for code to which a missing row is only a missing hint. */
    const bool *peeking;
    const uint32_t *holding; /* while it is not 0, rows are never numbered anew */
    void *self;

    struct rows_facts *facts;
    struct rows_facts *numbers; /* every key that has had a row, with its number + 1 */
    bool looking_up;
    bool mixed;             /* since rows_view_continue */
    struct dsdn_error lost; /* code 0: it is not */
    struct rows_out used;   /* a table's number and a key, for rows that were looked up */
    struct rows_out moved;  /* the pages that rows had before their table grew */
    const struct rows_fact
        *entered[dsdn_TABLE_END]; /* the table has its rows among the facts up to this one */
    uint32_t replicas_ahead;      /* chunks whose replicas were asked for last */
};

/* rows_view_try_paid adds the rows of rows_facts_fetch_paid.  A failure does not lose the view. */
bool rows_view_try_paid(struct rows_view *v, const uint8_t payer[32]);

/* rows_view_foresee counts a row as used. */
void rows_view_foresee(struct rows_view *v, uint32_t table, const uint8_t *key);
/* rows_view_prepare fetches what a view always has, and the rows that this one has used.  It changes only the
 * facts. */
int rows_view_prepare(const struct rows_view *v, struct rows_facts *facts, struct dsdn_error *error);
/* rows_view_switch takes prepared facts, and forgets all rows.  A key gets its old row number back when it is
 * looked up, and until then that number leads to its old value.  Only when there are very many are rows
 * numbered anew, as in a rollback. */
int rows_view_switch(struct rows_view *v, struct rows_facts *facts, struct dsdn_error *error);
/* rows_view_continue takes the facts of a later root and keeps the rows, for a lookup whose root is no longer
 * served. */
void rows_view_continue(struct rows_view *v, struct rows_facts *facts);
void rows_view_free(struct rows_view *v);

#endif
