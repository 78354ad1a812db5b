/* serve.h: connects the requests of net/server/server.h to gateway.h and site.h. */
#ifndef DSDN_STORAGE_GATEWAY_SERVE_H
#define DSDN_STORAGE_GATEWAY_SERVE_H

#include "net/server/server.h"
#include "products/storage/gateway/site.h"

/* serve_ask reads the address and the conditional headers of a request. */
struct dsdn_gateway_ask serve_ask(struct dsdn_request *r, const uint8_t name[32]);

/* These answer a request, and use its `state` and `gone`.  serve_site fills in `http` and `query` itself. */
void serve_file(struct dsdn_gateway *gateway, struct dsdn_request *r, const struct dsdn_gateway_ask *ask);
void serve_site(struct sites *sites, struct dsdn_request *r, const uint8_t key[32], const struct site_ask *what);
/* The route of a site for methods other than GET and HEAD. */
void serve_wrong_method(void *self, struct dsdn_request *r);

/* serve_more is `more` of dsdn_gateway_options and of sites_options.  It ignores a NULL user, whose request is polled. */
void serve_more(void *self, void *user);

#endif
