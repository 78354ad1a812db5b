/* ignored.h: warnings for options that a command line accepts but cannot honour.  Such an option looks like a
 * check that passed, so --quiet does not suppress the warning. */
#ifndef DSDN_AUDIT_IGNORED_H
#define DSDN_AUDIT_IGNORED_H

#include "audit/options.h"

static inline void warn_ignored(const struct audit_options *o, const char *option, const char *subject)
{
    (void)fprintf(o->err, "dsdn-replay: warning: %s has no effect on %s\n", option, subject);
}

/* For a command that takes no SOURCE. */
static inline void warn_source_options(const struct audit_options *o)
{
    if (o->from) warn_ignored(o, "--from", "this command");
    if (o->at) warn_ignored(o, "--at", "this command");
    if (o->genesis) warn_ignored(o, "--genesis", "this command");
    if (o->trusted_header) warn_ignored(o, "--trusted-header", "this command");
    if (o->trusted_state) warn_ignored(o, "--trusted-state", "this command");
    if (o->witness.cnt) warn_ignored(o, "--witness", "this command");
    if (o->mirror.cnt) warn_ignored(o, "--mirror", "this command");
    if (o->timeout) warn_ignored(o, "--timeout", "this command");
}

#endif
