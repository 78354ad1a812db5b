/* settled.h: the settled point of a log directory, for readers other than its follower. */
#ifndef DSDN_STATEMACHINE_SETTLED_H
#define DSDN_STATEMACHINE_SETTLED_H

#include "log/error.h"

/* dsdn_settled_read sets *next to the first batch that is not recorded as settled; 0 if there is no record.  CHECKSUM if the
 * record is damaged. */
int dsdn_settled_read(const char *dir, uint64_t *next, struct dsdn_error *error);

#endif
