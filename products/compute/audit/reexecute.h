/* reexecute.h: the results of workloads in a span, run again and compared with what their nodes committed to:
 * `--reexecute`.  They are noted while the span is replayed, a few hundred bytes each, and run behind it. */
#ifndef DSDN_AUDIT_REEXECUTE_H
#define DSDN_AUDIT_REEXECUTE_H

#include "products/audit/options.h"
#include "log/json.h"
#include "statemachine/engine.h"

struct reexecution;

struct reexecution *reexecution_new(void);    /* NULL: no memory */
void reexecution_free(struct reexecution *r); /* NULL is fine */

/* reexecution_batch notes the results of a batch that was just applied.  NO_MEMORY. */
int reexecution_batch(struct reexecution *r, const struct dsdn_state *s, const struct dsdn_prepared *p,
                      struct dsdn_error *error);

/* reexecution_run runs what lies in options->objects, at most options->jobs workloads beside each other, and fewer where
 * the machine's memory would not do.  Returns OK when every result came out again; PROOF when one is false;
 * INCOMPLETE when one could not be run; INTERRUPTED; errors of objects_open. */
int reexecution_run(struct reexecution *r, const struct audit_options *options, struct dsdn_error *error);

/* How many results came out again. */
uint64_t reexecution_good(const struct reexecution *r);

/* The member "results" of an open object; and lines for people. */
void reexecution_json(const struct reexecution *r, struct dsdn_text *t);
void reexecution_lines(const struct reexecution *r, struct dsdn_text *t);

#endif
