/* light_paid.h: the rows that an account pays for, on a light follower (light.h). */
#ifndef DSDN_SERVICES_HOST_LIGHT_PAID_H
#define DSDN_SERVICES_HOST_LIGHT_PAID_H

#include "services/host/follower.h"

/* Adds the leases and the renewals of this payer to their tables.  False: no peer lists them, as when there
 * are more than ROWS_PAID_MAX.  It accepts any follower. */
bool light_try_paid(const struct follower *f, const uint8_t payer[32]);

#endif
