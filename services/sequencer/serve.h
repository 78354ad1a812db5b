/* serve.h: the coordinator's HTTP server and its basic routes (docs/reference/http.md).  routes.c has the table. */
#ifndef DSDN_SERVICES_SEQUENCER_SERVE_H
#define DSDN_SERVICES_SEQUENCER_SERVE_H

#include "net/events.h"
#include "services/sequencer/intake.h"
#include "services/host/openapi.h"
#include "sinks/publish/publisher.h"
#include "views/dashboard/dashboard.h"
#include "views/dashboard/directory.h"

#define SERVE_BODY_MAX ((size_t)16 << 20) /* bytes of a request */

#define SERVE_EVENTS_BYTES ((size_t)DSDN_POOL_BUNDLES * 320) /* of /events: a whole pool can end in one turn of the loop */

struct serve {
    struct intake_queue queue;
    struct dsdn_feed lines; /* GET /events */
    struct dashboard *dashboard;
    struct directory log; /* the dashboard reads the log directory by itself */
    struct openapi openapi;
};

int serve_open(struct coordinator *c, struct dsdn_error *error);
/* After the host has closed the server. */
void serve_close(struct coordinator *c);

bool serve_takes_bundles(const struct coordinator *c);
/* The reason, if it takes none. */
enum dsdn_publisher_state serve_publisher_state(const struct coordinator *c);

/* serve_refuse is service.refuse (services/host/host.h). */
bool serve_refuse(struct dsdn_request *r);

/* Handlers; self is the coordinator. */
typedef void serve_handler(void *self, struct dsdn_request *r);
serve_handler serve_bundles, serve_health, serve_ready, serve_metrics, serve_status, serve_peers, serve_node_health, serve_nonce,
    serve_events, serve_delegator, serve_dashboard;

/* routes.c: the basic routes, and with `api` those of api.h too. */
const struct dsdn_route *serve_routes(struct openapi *openapi, bool api, bool mock);

#endif
