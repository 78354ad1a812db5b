/* serve.h: the sequencer's HTTP server and its routes (docs/reference/http.md).  pages.h describes them. */
#ifndef DSDN_SERVICES_SEQUENCER_SERVE_H
#define DSDN_SERVICES_SEQUENCER_SERVE_H

#include "net/server/events.h"
#include "services/host/openapi.h"
#include "services/sequencer/intake.h"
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

/* `option` is the flag that gave the address, for messages. */
int serve_open(struct sequencer *seq, const char *option, const struct dsdn_route *routes, struct dsdn_error *error);
/* After the host has closed the server. */
void serve_close(struct sequencer *seq);

bool serve_takes_bundles(const struct sequencer *seq);
/* The reason, if it takes none. */
enum dsdn_publisher_state serve_publisher_state(const struct sequencer *seq);

/* Answers with the text as one line. */
void serve_json(struct dsdn_request *r, unsigned status, struct dsdn_text *t);

/* Handlers; self is the sequencer. */
typedef void serve_handler(void *self, struct dsdn_request *r);
serve_handler serve_bundles, serve_health, serve_ready, serve_metrics, serve_status, serve_nonce, serve_reference, serve_events,
    serve_dashboard;

/* Writes the members of a transaction's first rejected event. */
void serve_write_rejection(const struct sequencer *seq, struct dsdn_text *t, uint32_t event, dsdn_outcome outcome);

#endif
