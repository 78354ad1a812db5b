/* story.h: what happened to a row, for people: what it was, who did it when, and which columns became what.
 */
#ifndef DSDN_VIEWS_WORDS_STORY_H
#define DSDN_VIEWS_WORDS_STORY_H

#include "views/events.h"

/* story_event writes time, place, type and author of an event on one line, story_time a time. */
void story_event(struct dsdn_text *t, const struct shown *e);
/* catalogue: whose unit of time to use; NULL: Unix time. */
void story_time(struct dsdn_text *t, const struct dsdn_catalogue *catalogue, uint64_t time_ms);

/* story_row writes the columns that differ between two rows, as JSON, one a line: what they are, and what
 * they were. before NULL: there was no row, and columns that say nothing are left out. */
void story_row(struct dsdn_text *t, const char *before, size_t before_len, const char *now, size_t len,
               const struct dsdn_column *columns);

/* story_value writes a JSON value for people: its name, a time as a time, a text without its quotes. */
struct member;
void story_value(struct dsdn_text *t, const struct member *m);

#endif
