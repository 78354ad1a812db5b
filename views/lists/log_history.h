/* log_history.h: the events and movements of a log as the rows of two tables, for the SQLite export and the
 * PostgreSQL mirror alike.
 *
 * Every event gets a row, with its outcome.  The movements are the engine's: those of deadlines and
 * migrations count, and those of a rule that was undone do not.  With the balances at the start, they add up
 * to every balance of the state.  Rows are handed on one by one, so memory does not grow with the log. */
#ifndef DSDN_VIEWS_LISTS_LOG_HISTORY_H
#define DSDN_VIEWS_LISTS_LOG_HISTORY_H

#include "views/events.h"
#include "views/movements.h"

/* Their columns are event_fields and movement_fields. */
enum history_table { HISTORY_EVENTS, HISTORY_MOVEMENTS, HISTORY_TABLES };

/* The cells are valid during the call.  A result other than 0 ends the walk, and is returned. */
typedef int log_history_writer(void *self, enum history_table table, const struct dsdn_text *text,
                               const struct dsdn_cell *cells, struct dsdn_error *error);

struct log_history {
    log_history_writer *write;
    void *self;
    bool by_name; /* enumerations in payloads and in `from_key` and `to_key` are names, not numbers */
    uint64_t movement_cnt;  /* the id of the newest movement */
    uint32_t decimals_seen; /* bit N: an amount had N decimals */
    struct dsdn_text text, named;
};

/* The balances of a ledger's books.  Newer rules only append to them.  An engine that knows such a balance
 * from the start also has the movements of its column under earlier rules. */
uint32_t log_history_balances(const struct dsdn_catalogue *books);

void log_history_init(struct log_history *h, log_history_writer *write, void *self);
void log_history_free(struct log_history *h);

/* Writes the balances of the engine's present state, as movements with the cause "start". */
int log_history_start(struct log_history *h, const struct dsdn_engine *e, struct dsdn_error *error);
/* Writes the batch that the engine has just applied, after dsdn_engine_record_movements. */
int log_history_batch(struct log_history *h, const struct dsdn_engine *e, const struct dsdn_prepared *batch,
                      struct dsdn_error *error);

#endif
