/* events.h: one event of an applied batch, as `inspect` and `why` list it. */
#ifndef DSDN_VIEWS_EVENTS_H
#define DSDN_VIEWS_EVENTS_H

#include "views/event.h"
#include "views/lists/records.h"

/* event_time writes a time as people read it; what is no date stays milliseconds. */
void event_time(uint64_t ms, char *out, size_t cap);
/* event_batch_time writes the time of a batch in its catalogue's unit. */
void event_batch_time(const struct dsdn_catalogue *catalogue, uint64_t time_ms, char *out, size_t cap);

/* The fields of lists of events: for people, and for CSV and SQLite. */
#define EVENT_TABLE_FIELDS 6u
#define EVENT_FIELDS       14u
extern const struct field event_table_fields[EVENT_TABLE_FIELDS], event_fields[EVENT_FIELDS];

/* event_cells makes the cells of an event for either (people: the first); text is replaced. */
int event_cells(struct dsdn_text *text, const struct shown *e, bool people, struct dsdn_cell *cells,
                struct dsdn_error *error);

#endif
