/* bounds.h: parameters of protocol 4.0.0 that limit each other (docs/rules/system.md, "Parameters"). */
#ifndef DSDN_ROLES_SYSTEM_BOUNDS_H
#define DSDN_ROLES_SYSTEM_BOUNDS_H

#include "roles/reducers.h"

/* dsdn_parameter_bounds checks a value that differs from the current one: OK, SUPPLY_CAP or TARIFF_BOUNDS.  `parameter` may be NULL. */
dsdn_outcome dsdn_parameter_bounds(const struct dsdn_state *s, const struct dsdn_parameter_desc *parameter, int64_t value);

#endif
