/* pages.h: what programs that follow a log tell by HTTP in the same way: that they live, whether they are ready, and
 * their figures. */
#ifndef DSDN_SERVICES_HOST_PAGES_H
#define DSDN_SERVICES_HOST_PAGES_H

#include "services/host/health.h"
#include "net/server/server.h"

#define PAGE_METRICS_TYPE "application/openmetrics-text; version=1.0.0; charset=utf-8"

/* A figure with one value, for /status and /metrics.  Those of a group stand behind each other. */
struct figure {
    const char *group, *name, *help;
    bool counter; /* since the start; else of now */
    uint64_t value;
};

/* page_health is the answer of a route: the process lives. */
void page_health(void *self, struct dsdn_request *r);
/* page_ready: 200, or 503 with the reason. */
void page_ready(const struct health *h, struct dsdn_request *r);
/* page_figures writes an object for each group into an open object. */
void page_figures(const struct figure *figures, uint32_t cnt, struct dsdn_text *t);
/* page_write_metrics writes the same for Prometheus, without the end mark; `ready` says what it means that dsdn_ready is 1. */
void page_write_metrics(const struct health *h, const char *ready, const struct figure *f, uint32_t cnt, struct dsdn_text *t);

/* page_server opens a server at HOST:PORT, which the user gave as `option`; fills in host and port of `options`.
 * USAGE for another text, and the errors of dsdn_server_new. */
int page_server(const char *option, const char *address, struct dsdn_server_options *options,
                struct dsdn_server **server, struct dsdn_error *error);

#endif
