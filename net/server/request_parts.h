/* request_parts.h: more that a handler can do with the query and the body of its request
 * (net/server/server.h). */
#ifndef DSDN_NET_SERVER_REQUEST_PARTS_H
#define DSDN_NET_SERVER_REQUEST_PARTS_H

#include "net/server/server.h"

/* Calls `visit` with each name of the query, decoded and in order, until it returns false. */
void dsdn_request_each_name(const struct dsdn_request *r, bool (*visit)(void *self, const char *name),
                            void *self);

/* Frees the body, so that a request that stays open leaves the room to others. */
void dsdn_request_drop_body(struct dsdn_request *r);

#endif
