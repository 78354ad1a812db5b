/* expendable.h: keeps clients that have not authenticated from using up the connections of a server (server.h). */
#ifndef DSDN_NET_SERVER_EXPENDABLE_H
#define DSDN_NET_SERVER_EXPENDABLE_H

#include "net/server/server.h"

/* When no more connections fit, that of an expendable request may be closed like an idle one.  No request is expendable at first. */
void dsdn_request_expendable(struct dsdn_request *r, bool expendable);

#endif
