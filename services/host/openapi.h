/* openapi.h: a service's OpenAPI document, generated from its table of routes. */
#ifndef DSDN_SERVICES_HOST_OPENAPI_H
#define DSDN_SERVICES_HOST_OPENAPI_H

#include "net/server.h"

/* An optional input that the handler reads itself. */
struct page_input {
    const char *name, *in; /* in: "query" or "header" */
    const char *type;      /* NULL: "string" */
};

struct page {
    struct dsdn_route route;
    const char *id;                  /* operationId: generated clients name a function after it */
    const char *doc;                 /* what it answers, without a full stop */
    const char *type;                /* of a successful response */
    const char *statuses;            /* separated by spaces; "default" stands for all others */
    const struct page_input *inputs; /* ends with a NULL name; NULL: none */
    const char *schema;              /* of a successful response, by its name in `schemas`; NULL: any */
    const char *body;                /* members of a JSON request, "id:string size:integer?"; NULL: the body is binary */
};

struct openapi {
    const char *title;
    const struct page *pages; /* ends with a NULL method; the methods of one path are adjacent */
    const char *schemas;      /* a JSON object with at least the member "Error"; NULL: that of dsdn_answer_error */
};

void openapi_answer(const struct openapi *api, struct dsdn_request *r);

#endif
