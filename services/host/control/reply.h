/* reply.h: the reply to a request (request.h): one JSON object, which has the members "code" and "message" if it failed. */
#ifndef DSDN_SERVICES_HOST_CONTROL_REPLY_H
#define DSDN_SERVICES_HOST_CONTROL_REPLY_H

#include "log/json.h"

struct host;

/* Both replace *reply.  The second is for a directory in which no daemon runs. */
void reply_from_host(struct host *h, struct dsdn_view request, struct dsdn_text *reply);
void reply_from_files(const char *dir, struct dsdn_view request, struct dsdn_text *reply);

#endif
