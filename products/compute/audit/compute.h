/* compute.h: what compute adds to dsdn-replay. */
#ifndef DSDN_COMPUTE_AUDIT_COMPUTE_H
#define DSDN_COMPUTE_AUDIT_COMPUTE_H

#include "products/audit/optional.h"

extern const struct audit_optional audit_of_compute;

int audit_exec(const struct audit_options *options, struct dsdn_error *error);

#endif
