/* assembly.h: a saved log (docs/formats/audit-state.md) that is put together from the chain of ranges.
 *
 * After each step it is what one pass would have left if it had been interrupted at that height.  As there,
 * everything else is durable before the record of the last final batch moves. */
#ifndef DSDN_AUDIT_PARALLEL_ASSEMBLY_H
#define DSDN_AUDIT_PARALLEL_ASSEMBLY_H

#include "products/audit/heights/evidence.h"
#include "products/audit/parallel/worker.h"
#include "products/audit/saved/files/series.h"

struct assembly {
    const struct division *division;
    struct dsdn_store *log;
    FILE *finality;
    struct signed_headers headers;
    struct conduct cases;
    struct evidence_file evidence;
    struct trust trust;
    enum anchor_kind pin_kind; /* who has named the division's trusted header */
    struct series snapshots;
    struct stop stop; /* how far it is; zero at first */
};

/* Whether no run has followed a height in this directory. */
bool assembly_is_possible(const char *dir);

/* Locks d->log_dir.  *a is zeroed, must not move, and is closed in any case. */
int assembly_open(struct assembly *a, const struct division *d, enum anchor_kind pin_kind,
                  struct dsdn_error *error);
void assembly_close(struct assembly *a);

/* Extends the log to a later stop of a worker of the chain.  `range` ends there. */
int assembly_extend(struct assembly *a, const struct worker_process *p, const struct stop *stop,
                    const struct range *range, struct dsdn_error *error);

#endif
