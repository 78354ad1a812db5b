/* compute.h: what compute adds to dsdn-replay. */
#ifndef DSDN_AUDIT_TOOLS_COMPUTE_H
#define DSDN_AUDIT_TOOLS_COMPUTE_H

#include "audit/optional.h"

extern const struct audit_optional audit_of_compute;

int audit_exec(const struct audit_options *options, struct dsdn_error *error);

#endif
