#include "products/phantom/node/cache_bench.h"

#include <inttypes.h>

static int measure(const struct phantom_cache_bench *b, struct phantom_vertices *store, enum phantom_store_kind kind,
                   const struct phantom_reads *reads, struct dsdn_text *report, struct dsdn_error *error)
{
    struct dsdn_buffer keys = {0};
    struct dsdn_view value;
    uint64_t cnt = 0;
    int rc = phantom_vertices_list(store, kind, b->sample, &keys, error);
    for (uint32_t i = 0; i < b->iterations; i++)
        for (size_t at = 0; !rc && at < keys.len; at += PHANTOM_STORE_KEY_LEN, cnt++) rc = phantom_vertices_get(store, keys.bytes + at, &value, error);
    dsdn_text_format(report, "# %s: %" PRIu64 " reads of %zu vertices", kind == PHANTOM_STORE_HEADER ? "headers" : "payloads", cnt,
                     keys.len / PHANTOM_STORE_KEY_LEN);
    if (cnt)
        dsdn_text_format(report, ", hit rate %.1f%%, mean %.2f us", 100.0 * (double)reads->hits / (double)cnt,
                         (double)reads->time.sum_ns / (double)cnt / 1000);
    dsdn_text_format(report, "\n");
    dsdn_buffer_free(&keys);
    return rc;
}

int phantom_cache_bench(const struct phantom_cache_bench *b, struct dsdn_text *report, struct dsdn_error *error)
{
    struct phantom_vertices_stats stats = {0};
    const struct phantom_vertices_options options = {.header_cache = b->header_cache, .payload_cache = b->payload_cache, .stats = &stats};
    struct phantom_vertices *store;
    int rc = phantom_vertices_open(b->log_dir, &options, &store, error);
    if (!rc && b->headers) rc = measure(b, store, PHANTOM_STORE_HEADER, &stats.headers, report, error);
    if (!rc && b->payloads) rc = measure(b, store, PHANTOM_STORE_PAYLOAD, &stats.payloads, report, error);
    phantom_vertices_close(store);
    phantom_vertices_write_metrics(&stats, report);
    return rc ? rc : dsdn_text_status(report, error);
}
