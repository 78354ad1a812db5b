/* progress.h: reports the progress of a long step to the caller, at most ten times per second. */
#ifndef DSDN_AUDIT_PROGRESS_H
#define DSDN_AUDIT_PROGRESS_H

#include "products/audit/options.h"

/* A zeroed struct reports nothing. */
struct progress {
    const struct audit_options *options;
    struct audit_step step;
    uint64_t begun_ms, reported_ms;
};

void progress_start(struct progress *p, const struct audit_options *options, const char *verb, uint64_t total);
void progress_at(struct progress *p, uint64_t done, uint64_t events);
/* Call it before other output, and when the step ends. */
void progress_hide(const struct progress *p);

#endif
