/* gzip_cache.h: compresses the files of sites, and keeps the most recently used results.  For one thread. */
#ifndef DSDN_STORAGE_GATEWAY_GZIP_CACHE_H
#define DSDN_STORAGE_GATEWAY_GZIP_CACHE_H

#include "products/storage/buckets/stream.h"

#include <sys/queue.h>

enum { GZIP_FILE_MIN = 256, GZIP_FILE_MAX = 8 << 20, GZIP_BYTES_PER_SECOND = 16 << 20 };

struct gzip_file {
    TAILQ_ENTRY(gzip_file) by_use;
    uint8_t key[32];
    uint32_t references;
    size_t len; /* 0: compression does not make the file smaller */
    uint8_t bytes[];
};

struct gzip_cache;
/* NULL: no memory. */
struct gzip_cache *gzip_cache_new(size_t memory_max, uint64_t seed);
void gzip_cache_free(struct gzip_cache *cache);

/* The key covers the bucket and the whole entry, because an owner can claim any MD5.  False: no memory. */
bool gzip_cache_key(const struct gzip_cache *cache, const struct bucket_id *bucket,
                    const struct bucket_entry *entry, uint8_t key[32]);
/* gzip_cache_admit counts a file against GZIP_BYTES_PER_SECOND.  False: it must be sent as it is. */
bool gzip_cache_admit(struct gzip_cache *cache, uint64_t size, uint64_t now_ms);

/* These two return NULL, or a file that stays valid until gzip_file_release, which accepts NULL. */
struct gzip_file *gzip_cache_find(struct gzip_cache *cache, const uint8_t key[32]);
struct gzip_file *gzip_cache_add(struct gzip_cache *cache, const uint8_t key[32], struct dsdn_view plain);
void gzip_file_release(struct gzip_file *file);

#endif
