/* ignored.h: no option is ignored in silence, because it would look like a check that passed.  A command without
 * a verdict compares its pins here, and fails for those that it cannot compare.  Any other option without an
 * effect is refused. */
#ifndef DSDN_AUDIT_IGNORED_H
#define DSDN_AUDIT_IGNORED_H

#include "products/audit/plan/genesis.h"

static inline int refuse_ignored(const char *option, const char *subject, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_USAGE, "%s has no effect on %s; leave it out", option, subject);
}

/* For a command that takes no SOURCE.  It refuses the pins that it cannot compare, and the options for a source. */
int refuse_source_options(const struct audit_options *o, uint32_t compared, struct dsdn_error *error);

/* INCOMPLETE if a pin is given that is not in the set `compared` (decide/pins.h). */
int refuse_other_pins(const struct audit_options *o, uint32_t compared, struct dsdn_error *error);

/* Compares a state root with that of --expect-root. */
int require_root(const uint8_t expected[32], const uint8_t root[32], struct dsdn_error *error);

#endif
