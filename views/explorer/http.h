/* http.h: the explorer's requests and responses in HTTP. */
#ifndef DSDN_VIEWS_EXPLORER_HTTP_H
#define DSDN_VIEWS_EXPLORER_HTTP_H

#include "net/server/server.h"
#include "views/explorer/explorer.h"

/* explorer_read_request reads a request for /explorer/{part}.  False: it is invalid, and has been answered. */
bool explorer_read_request(struct dsdn_request *r, struct explorer_query *query);

/* explorer_serve_state answers a query of cost EXPLORER_STATE. */
void explorer_serve_state(struct dsdn_request *r, const struct dsdn_state *s, const struct explorer_query *query);

/* explorer_serve_delegator answers /delegator/{address}/NAME, where NAME is the end of the route's path. */
void explorer_serve_delegator(struct dsdn_request *r, const struct dsdn_state *s);

/* explorer_refuse answers with an error of the explorer. */
void explorer_refuse(struct dsdn_request *r, const struct dsdn_error *error);

#endif
