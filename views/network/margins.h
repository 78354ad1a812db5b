/* margins.h: a network's margins (roles/duties/margin.h) as JSON, metrics and text. */
#ifndef DSDN_VIEWS_NETWORK_MARGINS_H
#define DSDN_VIEWS_NETWORK_MARGINS_H

#include "roles/duties/margin.h"
#include "views/reports/report.h"

extern const char *const margin_names[DSDN_FUNCTIONS];

/* margins_write writes one JSON object. */
void margins_write(struct dsdn_text *t, const struct dsdn_margins *m);
void margins_metrics(struct dsdn_text *t, const struct dsdn_margins *m);
void margins_print(FILE *out, const struct dsdn_margins *m);

/* margins_advise reports the commands that would make the network safer, also as the JSON member "advice". */
void margins_advise(const struct report *r, const struct dsdn_margins *m, const struct dsdn_observer *o);

#endif
