/* optional.h: the one table through which the audit reaches what it does not contain: the running of
 * workloads.  A program that has that part sets audit_options.optional. */
#ifndef DSDN_AUDIT_OPTIONAL_H
#define DSDN_AUDIT_OPTIONAL_H

#include "products/audit/options.h"
#include "log/json.h"
#include "statemachine/engine.h"

/* The results of workloads in a span, for `--reexecute`.  They are noted while the span is replayed, and run
 * behind it. */
struct reexecution;

struct audit_optional {
    int (*exec)(const struct audit_options *options, struct dsdn_error *error); /* `dsdn-replay exec` */

    struct reexecution *(*results_new)(void); /* NULL: no memory */
    void (*results_free)(struct reexecution *r);
    /* Notes the results of a batch that was just applied.  NO_MEMORY. */
    int (*results_note)(struct reexecution *r, const struct dsdn_state *s, const struct dsdn_prepared *p,
                        struct dsdn_error *error);
    /* OK when every result came out again; PROOF when one is false; INCOMPLETE when one could not be run;
     * INTERRUPTED; or the error of reading options->objects. */
    int (*results_run)(struct reexecution *r, const struct audit_options *options, struct dsdn_error *error);
    uint64_t (*results_good)(const struct reexecution *r); /* how many came out again */
    /* The member "results" of an open object; and lines for people. */
    void (*results_json)(const struct reexecution *r, struct dsdn_text *t);
    void (*results_lines)(const struct reexecution *r, struct dsdn_text *t);
};

#endif
