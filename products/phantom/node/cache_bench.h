/* cache_bench.h: measures reads of a shard's stored vertices through the caches. */
#ifndef PHANTOM_NODE_CACHE_BENCH_H
#define PHANTOM_NODE_CACHE_BENCH_H

#include "products/phantom/node/vertices.h"

struct phantom_cache_bench {
    const char *log_dir;
    bool headers, payloads;
    uint32_t sample, iterations;
    uint32_t header_cache, payload_cache;
};

/* Reads the newest `sample` values of each kind `iterations` times.  Writes a summary as comments, and then the metrics. */
int phantom_cache_bench(const struct phantom_cache_bench *b, struct dsdn_text *report, struct dsdn_error *error);

#endif
