/* metrics.h: the figures of a coordinator as OpenMetrics text, for Prometheus and its like. */
#ifndef DSDN_SERVICES_COORDINATOR_METRICS_H
#define DSDN_SERVICES_COORDINATOR_METRICS_H

#include "services/coordinator/serve.h"

#define METRICS_TYPE "application/openmetrics-text; version=1.0.0; charset=utf-8"

void metrics_write(const struct serve *s, struct dsdn_text *t);

#endif
