/* histogram.h: durations in fixed buckets, for the metrics. */
#ifndef PHANTOM_NODE_HISTOGRAM_H
#define PHANTOM_NODE_HISTOGRAM_H

#include "log/json.h"

enum { PHANTOM_HISTOGRAM_BUCKETS = 22 };

struct phantom_histogram {
    uint64_t buckets[PHANTOM_HISTOGRAM_BUCKETS]; /* not cumulative */
    uint64_t count, sum_ns;
};

/* A monotonic clock. */
uint64_t phantom_clock_ns(void);

void phantom_histogram_add(struct phantom_histogram *h, uint64_t ns);
/* Writes it as an OpenMetrics family in seconds. */
void phantom_histogram_write(const struct phantom_histogram *h, const char *name, const char *help, struct dsdn_text *t);

#endif
