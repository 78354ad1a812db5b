/* openapi.h: a server's routes and their description in one table, so that the two cannot differ.
 *
 *     static const struct page pages[] = {
 *         {{.method = "GET", .path = "/nonce/{id}", .answer = on_nonce, .params = {{"id", DSDN_PARAM_ID}}},
 *          "getNonce", "The highest nonce of a key", PAGE_JSON("{nonce:integer}")},
 *         {.id = NULL}};
 *     options.routes = openapi_routes(&server->openapi, "dsdn-example", pages, NULL);
 *
 * The server then also has /openapi.json, and /docs, a page on which to browse and try the routes.  Types are written as in schema.h. */
#ifndef DSDN_SERVICES_HOST_OPENAPI_H
#define DSDN_SERVICES_HOST_OPENAPI_H

#include "services/host/pages.h"
#include "services/host/schema.h"

enum { OPENAPI_ROUTES_MAX = 80 };

/* An optional input that the handler reads itself. */
struct page_input {
    const char *name, *in; /* in: "query" or "header" */
    const char *type;      /* NULL: "string" */
};

struct page {
    struct dsdn_route route;         /* the method "*" is described as GET */
    const char *id;                  /* operationId: generated clients name a function after it.  NULL: the route is not described */
    const char *doc;                 /* what it answers, without a full stop */
    const char *type;                /* media type of a successful response */
    const char *statuses;            /* separated by spaces; "default" stands for all others */
    const struct page_input *inputs; /* ends with a NULL name; NULL: none */
    const char *schema;              /* type of a successful JSON response; NULL: any object */
    const char *failure;             /* type of the other responses; NULL: Error */
    const char *body;                /* type of a JSON request; NULL: the body is binary */
};

#define PAGE_OF(content)  .type = (content), .statuses = "200 default"
#define PAGE_JSON(layout) PAGE_OF("application/json"), .schema = (layout)

/* Descriptions of the routes that every daemon has, and the rows for the host's own handlers. */
#define PAGE_HEALTH "getHealth", "Liveness check", PAGE_JSON("{alive:boolean}")
#define PAGE_READY                                                                                                          \
    "getReady", "Readiness check, with the reason if it fails", .type = "application/json", .statuses = "200 503", .schema = "Ready", \
        .failure = "Ready"
#define PAGE_METRICS "getMetrics", "Metrics for Prometheus", PAGE_OF(PAGE_METRICS_TYPE)
#define PAGE_ALWAYS(where, handler) {.method = "GET", .path = (where), .answer = (handler), .any_phase = true}
/* clang-format off */
#define HOST_PAGES                                           \
    {PAGE_ALWAYS("/health", page_health), PAGE_HEALTH},      \
    {PAGE_ALWAYS("/ready", host_route_ready), PAGE_READY},   \
    {PAGE_ALWAYS("/metrics", host_route_metrics), PAGE_METRICS}
/* clang-format on */

/* The routes of views/dashboard/dashboard.h. */
extern const struct page_input page_dashboard_inputs[], page_explorer_inputs[];
#define PAGE_PART(where, handler) {.method = "GET", .path = (where), .answer = (handler), .params = {{"part", DSDN_PARAM_TEXT}}, .any_phase = true}
/* clang-format off */
#define DASHBOARD_PAGES(handler)                                                                                                  \
    {PAGE_ALWAYS("/", handler), "getRoot", "The dashboard", PAGE_OF("text/html")},                                                \
    {PAGE_ALWAYS("/dashboard", handler), "getDashboard", "The dashboard", PAGE_OF("text/html")},                                  \
    {PAGE_PART("/dashboard/{part}", handler), "getDashboardData",                                                                 \
     "The dashboard's data: state, course or events; live is a stream of server-sent events", PAGE_JSON("object"),                \
     .inputs = page_dashboard_inputs},                                                                                            \
    {PAGE_PART(DASHBOARD_EXPLORER_PATH, handler), "getExplorerData",                                                              \
     "The explorer's data: search, batches, transactions, accounts, validators and more", PAGE_JSON(SCHEMA_EXPLORER),             \
     .inputs = page_explorer_inputs}
/* clang-format on */

struct openapi {
    const char *title;
    const struct page *pages;
    size_t page_cnt;
    const struct schema *schemas;
    bool needs_token; /* for every route that is not `without_token` */
    struct dsdn_route routes[OPENAPI_ROUTES_MAX]; /* filled from the end */
};

/* openapi_routes returns the server's table, which lies in *api.  `pages` ends with a NULL method.  `schemas` are named types besides
 * Error and Ready, and may be NULL.  Both outlive the server. */
struct dsdn_route *openapi_routes(struct openapi *api, const char *title, const struct page *pages, const struct schema *schemas);
/* The same for the first `cnt` pages. */
struct dsdn_route *openapi_first_routes(struct openapi *api, const char *title, const struct page *pages, size_t cnt,
                                        const struct schema *schemas);

#endif
