/* rows.h: the rows of some tables as they were at every point (history.h), for a catalogue's own page. */
#ifndef DSDN_VIEWS_DASHBOARD_ROWS_H
#define DSDN_VIEWS_DASHBOARD_ROWS_H

#include "statemachine/engine.h"
#include "views/catalogues.h"
#include "views/dashboard/spans.h"

/* A span's subject is a row number, and the row's bytes follow it at ROW_HISTORY_AT. */
enum { ROW_HISTORY_AT = 16 };

struct row_history {
    uint32_t cnt, tables[CATALOGUE_VIEW_TABLES]; /* numbers in the state */
    struct spans spans[CATALOGUE_VIEW_TABLES];
    struct span *record; /* room for the largest one */
};

/* Starts with the rows that the engine has now.  USAGE if the view names a table that the catalogue lacks.  view may be NULL. */
int row_history_begin(struct row_history *h, const struct dsdn_engine *e, const struct catalogue_view *view, struct dsdn_error *error);
/* Records the rows that the newest batch changed. */
int row_history_batch(struct row_history *h, const struct dsdn_state *s, uint32_t point, struct dsdn_error *error);
void row_history_free(struct row_history *h);

#endif
