/* check.h: `dsdn peers check`: greets seeds, static peers and the daemon's own port as a newcomer would, with a key of its own. */
#ifndef DSDN_SERVICES_HOST_CONTROL_CHECK_H
#define DSDN_SERVICES_HOST_CONTROL_CHECK_H

#include "log/json.h"
#include "log/json_value.h"

/* sources: the reply to that request.  It writes an object with the member "results", and counts those that failed. */
int peers_check(const json_t *sources, struct dsdn_text *t, uint32_t *failed, struct dsdn_error *error);

#endif
