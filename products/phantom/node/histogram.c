#include "products/phantom/node/histogram.h"

#include <inttypes.h>
#include <time.h>

static const uint64_t bounds_us[PHANTOM_HISTOGRAM_BUCKETS] = {1,       3,       10,      30,      100,     300,      1000,    3000,
                                                              10000,   30000,   100000,  250000,  500000,  750000,   1000000, 1250000,
                                                              1500000, 2000000, 3000000, 5000000, 10000000, 30000000};

uint64_t phantom_clock_ns(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

void phantom_histogram_add(struct phantom_histogram *h, uint64_t ns)
{
    size_t i = 0;
    while (i < PHANTOM_HISTOGRAM_BUCKETS && ns > bounds_us[i] * 1000) i++;
    if (i < PHANTOM_HISTOGRAM_BUCKETS) h->buckets[i]++;
    h->count++;
    h->sum_ns += ns;
}

void phantom_histogram_write(const struct phantom_histogram *h, const char *name, const char *help, struct dsdn_text *t)
{
    uint64_t count = 0;
    dsdn_text_format(t, "# TYPE %s histogram\n# HELP %s %s\n", name, name, help);
    for (size_t i = 0; i < PHANTOM_HISTOGRAM_BUCKETS; i++) {
        count += h->buckets[i];
        dsdn_text_format(t, "%s_bucket{le=\"%g\"} %" PRIu64 "\n", name, (double)bounds_us[i] / 1e6, count);
    }
    dsdn_text_format(t, "%s_bucket{le=\"+Inf\"} %" PRIu64 "\n", name, h->count);
    dsdn_text_format(t, "%s_count %" PRIu64 "\n%s_sum %.9f\n", name, h->count, name, (double)h->sum_ns / 1e9);
}
