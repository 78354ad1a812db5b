/* node_health.h: the results of the probes (prober.h) for HTTP clients, monitoring and the dashboard. */
#ifndef DSDN_NETWORK_COORDINATOR_NODE_HEALTH_H
#define DSDN_NETWORK_COORDINATOR_NODE_HEALTH_H

#include "products/network/coordinator/coordinator.h"
#include "net/server/server.h"

/* GET /node/{id}/health */
void node_health_answer(struct coordinator *c, const uint8_t id[32], struct dsdn_request *r);

/* Writes metric families; none when this coordinator does not probe. */
void node_health_metrics(const struct coordinator *c, struct dsdn_text *t);

/* Writes one JSON value: totals and a list of nodes, the failing ones first; null when it does not probe. */
void node_health_list(const struct coordinator *c, struct dsdn_text *t);

/* Writes one gauge, whose name gets the prefix "dsdn_". */
void metrics_gauge(struct dsdn_text *t, const char *name, const char *help, uint64_t value);

#endif
