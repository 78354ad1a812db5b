/* print.h: what a ledger's events, deadlines and migrations print.  No outcome depends on who listens. */
#ifndef DSDN_STATEMACHINE_ENGINE_PRINT_H
#define DSDN_STATEMACHINE_ENGINE_PRINT_H

#include "statemachine/engine.h"

enum { DSDN_PRINT_MAX = 16 << 10 }; /* bytes of one call of a module, or of one native dsdn_print */

/* The line is safe to show, and has no line feed.  The step has no outcome yet. */
typedef void dsdn_printer(void *self, const struct dsdn_step *step, const char *line);

/* From the next batch on; NULL: nobody listens. */
void dsdn_engine_print_to(struct dsdn_engine *e, dsdn_printer *print, void *self);

bool dsdn_print_wanted(const struct dsdn_state *s);
/* Passes on the lines of the running rule, and overwrites them.  A `len` beyond the buffer is reported. */
void dsdn_print_lines(const struct dsdn_state *s, char text[DSDN_PRINT_MAX + 1], size_t len);

#endif
