/* picture.h: a log as a page can show it: its course in at most some hundred spans, what was refused and
 * whose it was, how the tables grew.  Gathered while the log is verified, written as JSON
 * (docs/formats/dsdn-replay.schema.json, report). */
#ifndef DSDN_VIEWS_PICTURE_H
#define DSDN_VIEWS_PICTURE_H

#include "log/json.h"
#include "statemachine/engine.h"

#define PICTURE_SPANS 240u

struct picture;

/* picture_new makes an empty one, picture_free frees it.  NULL: no memory. */
struct picture *picture_new(void);
void picture_free(struct picture *p);
/* picture_clear makes it empty again. */
void picture_clear(struct picture *p);

/* picture_begin comes before the first batch, if the picture is to show where the tokens went. */
void picture_begin(struct picture *p, struct dsdn_engine *e);

/* picture_batch adds an applied batch.  NO_MEMORY. */
int picture_batch(struct picture *p, const struct dsdn_engine *e, const struct dsdn_prepared *batch,
                  size_t len, struct dsdn_error *error);

/* picture_members writes it as members of the object that is open: spans, tables, rejected_events, refusals, authors, tokens. */
void picture_members(const struct picture *p, struct dsdn_text *t, const struct dsdn_catalogue *catalogue);

/* page_write writes the page that shows a report (report_page.html) with its data, the JSON of one object, in it. */
struct output;
int page_write(struct output *out, const char *json, size_t len, struct dsdn_error *error);
/* page_write_up_to writes a page up to a mark unless *rc is a failure, and returns what follows the mark. */
const char *page_write_up_to(struct output *out, const char *from, const char *mark, int *rc, struct dsdn_error *error);
/* page_write_data writes JSON so that it can be the text of a script element. */
int page_write_data(struct output *out, const char *json, size_t len, struct dsdn_error *error);

#endif
