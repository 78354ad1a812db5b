#include "products/storage/gateway/gzip_cache.h"

#include "log/hash_table.h"

#include <isa-l/igzip_lib.h>
#include <sodium.h>
#include <stdlib.h>

enum { LEVEL = 2 };

struct gzip_cache {
    size_t memory, memory_max;
    uint64_t seed;
    uint64_t second, admitted; /* bytes in that second */
    TAILQ_HEAD(, gzip_file) by_use;
    struct dsdn_hash_table by_key;
    struct isal_zstream stream;
    uint8_t workspace[ISAL_DEF_LVL2_DEFAULT];
};

struct gzip_cache *gzip_cache_new(size_t memory_max, uint64_t seed)
{
    struct gzip_cache *cache = calloc(1, sizeof *cache);
    if (!cache) return NULL;
    cache->memory_max = memory_max;
    cache->seed = seed;
    TAILQ_INIT(&cache->by_use);
    return cache;
}

void gzip_file_release(struct gzip_file *file)
{
    if (file && !--file->references) free(file);
}

static void shrink(struct gzip_cache *cache, size_t memory)
{
    for (struct gzip_file *file = TAILQ_FIRST(&cache->by_use), *next; file && cache->memory > memory;
         file = next) {
        next = TAILQ_NEXT(file, by_use);
        TAILQ_REMOVE(&cache->by_use, file, by_use);
        dsdn_hash_table_remove(&cache->by_key, file->key, 32, (uintptr_t)file);
        cache->memory -= sizeof *file + file->len;
        gzip_file_release(file);
    }
}

void gzip_cache_free(struct gzip_cache *cache)
{
    if (!cache) return;
    shrink(cache, 0);
    dsdn_hash_table_free(&cache->by_key);
    free(cache);
}

bool gzip_cache_key(const struct gzip_cache *cache, const struct bucket_id *bucket,
                    const struct bucket_entry *entry, uint8_t key[32])
{
    size_t len, prefix = sizeof cache->seed + sizeof *bucket;
    uint8_t *bytes = bucket_entry_len(entry, &len, NULL) ? NULL : malloc(prefix + len);
    if (!bytes) return false;
    memcpy(bytes, &cache->seed, sizeof cache->seed);
    memcpy(bytes + sizeof cache->seed, bucket, sizeof *bucket);
    bucket_entry_encode(entry, bytes + prefix);
    crypto_generichash(key, 32, bytes, prefix + len, NULL, 0);
    free(bytes);
    return true;
}

bool gzip_cache_admit(struct gzip_cache *cache, uint64_t size, uint64_t now_ms)
{
    if (cache->second != now_ms / 1000) cache->admitted = 0;
    cache->second = now_ms / 1000;
    if (sizeof(struct gzip_file) + size > cache->memory_max || cache->admitted + size > GZIP_BYTES_PER_SECOND)
        return false;
    cache->admitted += size;
    return true;
}

struct gzip_file *gzip_cache_find(struct gzip_cache *cache, const uint8_t key[32])
{
    DSDN_HASH_TABLE_FIND(found, &cache->by_key, key, 32) {
        struct gzip_file *file = found.item;
        if (!dsdn_equal32(file->key, key)) continue;
        TAILQ_REMOVE(&cache->by_use, file, by_use);
        TAILQ_INSERT_TAIL(&cache->by_use, file, by_use);
        file->references++;
        return file;
    }
    return NULL;
}

/* Returns the length, or 0 unless it is less than that of the input. */
static size_t compress(struct gzip_cache *cache, struct dsdn_view plain, uint8_t *out)
{
    struct isal_zstream *z = &cache->stream;
    isal_deflate_stateless_init(z);
    z->level = LEVEL;
    z->level_buf = cache->workspace;
    z->level_buf_size = sizeof cache->workspace;
    z->gzip_flag = IGZIP_GZIP;
    z->end_of_stream = 1;
    z->next_in = (uint8_t *)plain.bytes;
    z->next_out = out;
    z->avail_in = z->avail_out = (uint32_t)plain.len;
    return isal_deflate_stateless(z) == COMP_OK && z->total_out < plain.len ? z->total_out : 0;
}

struct gzip_file *gzip_cache_add(struct gzip_cache *cache, const uint8_t key[32], struct dsdn_view plain)
{
    struct gzip_file *file = gzip_cache_find(cache, key); /* another request may have been faster */
    if (file || !dsdn_hash_table_reserve(&cache->by_key, cache->by_key.cnt + 1)) return file;
    struct gzip_file *roomy = malloc(sizeof *roomy + plain.len);
    if (!roomy) return NULL;
    size_t len = compress(cache, plain, roomy->bytes);
    if (!(file = realloc(roomy, sizeof *file + len))) {
        free(roomy);
        return NULL;
    }
    memcpy(file->key, key, sizeof file->key);
    file->len = len;
    file->references = 2; /* the cache's and the caller's */
    cache->memory += sizeof *file + len;
    shrink(cache, cache->memory_max);
    TAILQ_INSERT_TAIL(&cache->by_use, file, by_use);
    dsdn_hash_table_add(&cache->by_key, key, 32, (uintptr_t)file);
    return file;
}
