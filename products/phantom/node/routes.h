/* routes.h: the HTTP routes of a node (docs/reference/phantom-node.md).  A handler's `self` is the node. */
#ifndef PHANTOM_NODE_ROUTES_H
#define PHANTOM_NODE_ROUTES_H

#include "products/phantom/node/node.h"

const struct dsdn_route *phantom_routes(struct openapi *openapi);
/* The `audit` of three-part responses. */
void phantom_route_provenance(void *self, const struct dsdn_envelope *e, struct dsdn_text *t);

/* Responds to the requests whose events have become final. */
void phantom_routes_wake(struct phantom_node *n);

/* ---- for the handlers ---- */

/* The replica that the first parameter names.  NULL: the request has been answered. */
struct phantom_replica *phantom_route_replica(struct phantom_node *n, struct dsdn_request *r);
/* Begins a JSON object, and ends and sends it. */
void phantom_route_begin(struct dsdn_text *t);
void phantom_route_finish(struct dsdn_request *r, unsigned status, struct dsdn_text *t);

/* routes_events.c */
void phantom_route_submit(void *self, struct dsdn_request *r);
void phantom_route_submit_frames(void *self, struct dsdn_request *r);
void phantom_route_submit_mint(void *self, struct dsdn_request *r);
void phantom_route_outcome(void *self, struct dsdn_request *r);

/* routes_state.c */
void phantom_route_outputs(void *self, struct dsdn_request *r);
void phantom_route_table(void *self, struct dsdn_request *r);
void phantom_route_seats(void *self, struct dsdn_request *r);
void phantom_route_payouts(void *self, struct dsdn_request *r);
void phantom_route_transactions(void *self, struct dsdn_request *r);
void phantom_route_mint_template(void *self, struct dsdn_request *r);
void phantom_route_mint_status(void *self, struct dsdn_request *r);

#endif
