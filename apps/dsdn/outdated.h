/* outdated.h: a download during an outage uses the log that the home has, so it may give older files.
 *
 * It is never refused for that.  But status 0 needs evidence that the owner has changed nothing since. */
#ifndef DSDN_APPS_DSDN_OUTDATED_H
#define DSDN_APPS_DSDN_OUTDATED_H

#include "client/agent.h"

/* outdated_check follows a download of the newest version of something that `owner` stores.  INCOMPLETE: a
 * coordinator knows of later changes, or no source of the log could be asked. */
int outdated_check(struct dsdn *client, const uint8_t owner[32], struct dsdn_error *error);

#endif
