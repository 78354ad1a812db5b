/* openapi.h: the description of what a gateway answers, made from its own table of routes. */
#ifndef DSDN_SERVICES_GATEWAY_OPENAPI_H
#define DSDN_SERVICES_GATEWAY_OPENAPI_H

#include "net/server.h"

/* An optional input that the handler reads itself. */
struct page_input {
    const char *name, *in; /* in: "query" or "header" */
};

struct page {
    struct dsdn_route route;
    const char *id;                  /* operationId: generated clients name a function after it */
    const char *doc;                 /* what it answers, without a full stop */
    const char *type;                /* of a successful response */
    const char *statuses;            /* separated by spaces */
    const struct page_input *inputs; /* ends with a NULL name; NULL: none */
};

/* openapi_write: pages end with a NULL method. */
void openapi_write(const struct page *pages, struct dsdn_text *t);

#endif
