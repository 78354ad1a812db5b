/* where.h: compiles --where for any command. */
#ifndef DSDN_AUDIT_WHERE_H
#define DSDN_AUDIT_WHERE_H

#include "views/event.h"

#include <stdio.h>

/* As event_filter_open, and prints the expression's warning to `err`. */
int where_open(struct event_filter *f, const struct dsdn_catalogue *catalogue, const char *text, FILE *err,
               struct dsdn_error *error);

#endif
