/* bisect_builds.h: `bisect` with two builds of a catalogue. */
#ifndef DSDN_AUDIT_BISECT_BUILDS_H
#define DSDN_AUDIT_BISECT_BUILDS_H

#include "products/audit/options.h"
#include "statemachine/catalogue.h"

/* Replays one log with both, and reports the first event or deadline whose outcome or rows differ; that is ROOT. */
int bisect_builds(const struct audit_options *options, const struct dsdn_catalogue *a, const struct dsdn_catalogue *b,
                  struct dsdn_error *error);

#endif
