/* Reads, checks and caches the blocks of runs. */
#include "products/storage/buckets/run_block.h"

#include "log/hash.h"
#include "log/hash_table.h"
#include "products/storage/buckets/bytes.h"
#include "products/storage/files/format/format.h"

#include <sodium.h>
#include <stdlib.h>
#include <sys/queue.h>
#include <zstd.h>

/* All that a block was opened with: span, hash, cipher and key. */
enum { IDENTITY_BYTES = RUN_LINK_BYTES + 1 + 32, ITEMS_MAX = RUN_SMALL_MAX / (3 + BUCKET_VALUE_MIN) + 1 };

struct cached {
    struct run_block block;
    uint8_t identity[IDENTITY_BYTES];
    size_t bytes;
    TAILQ_ENTRY(cached) age;
    uint16_t items[]; /* and behind them the text */
};

/* Small and large blocks have separate budgets, so that a large one cannot evict the path of a lookup that is waiting. */
struct pool {
    TAILQ_HEAD(, cached) blocks; /* least recently used first */
    size_t cnt, cnt_min, bytes, bytes_max;
};

struct run_cache {
    struct pool small, large;
    ZSTD_DCtx *zstd;
    struct dsdn_hash_table by_identity;
    uint8_t text[RUN_TEXT_MAX];
};

struct run_cache *run_cache_new(size_t bytes_max)
{
    struct run_cache *cache = calloc(1, sizeof *cache);
    if (!cache) return NULL;
    cache->small = (struct pool){.cnt_min = BUCKET_RUNS_MAX * RUN_LEVELS, .bytes_max = bytes_max - bytes_max / 4};
    cache->large = (struct pool){.cnt_min = 1, .bytes_max = bytes_max / 4};
    TAILQ_INIT(&cache->small.blocks);
    TAILQ_INIT(&cache->large.blocks);
    cache->zstd = ZSTD_createDCtx();
    if (cache->zstd) return cache;
    free(cache);
    return NULL;
}

void run_block_release(struct run_block *block)
{
    if (block && !--block->refs) free(block);
}

static void evict_oldest(struct run_cache *cache, struct pool *pool)
{
    struct cached *oldest = TAILQ_FIRST(&pool->blocks);
    TAILQ_REMOVE(&pool->blocks, oldest, age);
    dsdn_hash_table_remove(&cache->by_identity, oldest->identity, IDENTITY_BYTES, (uintptr_t)oldest);
    pool->cnt--;
    pool->bytes -= oldest->bytes;
    sodium_memzero(oldest->identity, sizeof oldest->identity);
    run_block_release(&oldest->block);
}

void run_cache_free(struct run_cache *cache)
{
    if (!cache) return;
    while (cache->small.cnt) evict_oldest(cache, &cache->small);
    while (cache->large.cnt) evict_oldest(cache, &cache->large);
    dsdn_hash_table_free(&cache->by_identity);
    ZSTD_freeDCtx(cache->zstd);
    free(cache);
}

static int no_memory(struct dsdn_error *error)
{
    (void)dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for an index block");
    return DSDN_E_NO_MEMORY;
}

/* Turns the stored bytes into the payload, in place. */
static int decrypt(const struct bucket_run *run, struct bucket_span span, uint8_t *bytes, size_t *len, struct dsdn_error *error)
{
    if (span.len <= RUN_NUMBER_BYTES || run->enc > DSDN_FILE_AES) return run_malformed(error, span, "it cannot be decrypted");
    struct dsdn_file_cipher *cipher = dsdn_file_cipher_new(run->enc, run->key, RUN_CIPHER_NAME);
    if (!cipher) return no_memory(error);
    uint32_t number = dsdn_load32(bytes), at = RUN_NUMBER_BYTES;
    *len = 0;
    for (uint32_t segment = 0; at < span.len; segment++) {
        uint32_t part = span.len - at < DSDN_FILE_SEGMENT ? span.len - at : DSDN_FILE_SEGMENT;
        if (!dsdn_file_open(cipher, number, segment, at + part == span.len, bytes + at, part)) break;
        memmove(bytes + *len, bytes + at, part - DSDN_FILE_TAG);
        *len += part - DSDN_FILE_TAG;
        at += part;
    }
    dsdn_file_cipher_free(cipher);
    return at == span.len ? 0 : run_malformed(error, span, "it cannot be decrypted");
}

/* Gives the text of a payload; length 0 if it has none. */
static struct dsdn_view expand(struct run_cache *cache, struct dsdn_view payload, bool large)
{
    struct dsdn_view rest = {payload.bytes + 1, payload.len - 1}, none = {NULL, 0};
    if (payload.bytes[0] == RUN_RAW) return rest;
    if (payload.bytes[0] != RUN_ZSTD || large || rest.len < 4 || dsdn_load32(rest.bytes) != ZSTD_MAGICNUMBER ||
        ZSTD_findFrameCompressedSize(rest.bytes, rest.len) != rest.len)
        return none;
    size_t len = ZSTD_decompressDCtx(cache->zstd, cache->text, sizeof cache->text, rest.bytes, rest.len);
    return ZSTD_isError(len) ? none : (struct dsdn_view){cache->text, len};
}

/* Finds the items of a text.  Returns what is wrong with it, or NULL. */
static const char *find_items(struct dsdn_view text, bool large, uint16_t items[ITEMS_MAX], uint32_t *cnt)
{
    if (text.len < 2) return "it is empty or cannot be decompressed";
    uint8_t level = text.bytes[0];
    if (level >= RUN_LEVELS || (large && level)) return "its level is too high";
    struct dsdn_view previous = {NULL, 0};
    for (const uint8_t *at = text.bytes + 1, *end = text.bytes + text.len; at < end;) {
        if (*cnt && text.len > RUN_TEXT_MAX) return "it is too long for several items";
        uint32_t key_len = 0, value_len = 0;
        items[(*cnt)++] = (uint16_t)(at - text.bytes);
        at = dsdn_varint_get(at, end, &key_len);
        if (at) at = dsdn_varint_get(at, end, &value_len);
        if (!at || (uint64_t)key_len + value_len > (size_t)(end - at)) return "an item is truncated";
        if (key_len > BUCKET_RAW_KEY_MAX || (level ? value_len != RUN_LINK_BYTES : value_len < BUCKET_VALUE_MIN || value_len > BUCKET_ENTRY_MAX))
            return "a key or value has a wrong length";
        struct dsdn_view key = {at, key_len};
        if (bucket_key_compare(previous, key) >= 0) return "its keys are empty or out of order";
        previous = key;
        at += key_len + value_len;
    }
    return NULL;
}

/* Decodes stored bytes, which it overwrites. */
static int decode(struct run_cache *cache, const struct bucket_run *run, const struct run_link *link, uint8_t *stored, struct cached **made,
                  struct dsdn_error *error)
{
    uint8_t hash[32];
    size_t len = link->span.len;
    dsdn_sha256(stored, len, hash);
    if (!dsdn_equal32(hash, link->hash)) {
        (void)dsdn_fail(error, DSDN_E_CHECKSUM, "the index block at offset %u of pack %llx does not match its hash", link->span.offset,
                        (unsigned long long)link->span.pack);
        return DSDN_E_CHECKSUM;
    }
    int rc = run->enc ? decrypt(run, link->span, stored, &len, error) : 0;
    if (rc) return rc;

    uint16_t items[ITEMS_MAX];
    uint32_t cnt = 0;
    struct dsdn_view text = expand(cache, (struct dsdn_view){stored, len}, run_is_large(link->span));
    const char *fault = find_items(text, run_is_large(link->span), items, &cnt);
    if (fault) return run_malformed(error, link->span, fault);

    size_t bytes = sizeof **made + cnt * sizeof *items + text.len;
    struct cached *cached = *made = malloc(bytes);
    if (!cached) return no_memory(error);
    memcpy(cached->items, items, cnt * sizeof *items);
    const uint8_t *copy = memcpy(cached->items + cnt, text.bytes, text.len);
    cached->block = (struct run_block){.refs = 1, .cnt = cnt, .level = copy[0], .text = copy, .end = copy + text.len, .items = cached->items};
    cached->bytes = bytes;
    return 0;
}

static int load(const struct run_source *source, const struct bucket_run *run, const struct run_link *link, bool ahead, struct cached **made,
                struct dsdn_error *error)
{
    if (!bucket_span_valid(link->span) || link->span.len > RUN_LARGE_MAX) return run_malformed(error, link->span, "its length is out of range");
    uint8_t *stored = malloc(link->span.len);
    if (!stored) return no_memory(error);
    int rc = source->read(source->self, link->span, ahead, stored, error);
    if (!rc) {
        rc = decode(source->cache, run, link, stored, made, error);
    } else if (rc != DSDN_E_AGAIN && rc != DSDN_E_NO_MEMORY && rc != DSDN_E_TOO_LARGE) {
        rc = DSDN_E_IO; /* a missing block must never look like a missing key */
        if (error) error->code = rc;
    }
    free(stored);
    return rc;
}

static struct cached *find(const struct run_cache *cache, const uint8_t identity[IDENTITY_BYTES])
{
    DSDN_HASH_TABLE_FIND(found, &cache->by_identity, identity, IDENTITY_BYTES) {
        struct cached *cached = found.item;
        if (sodium_memcmp(cached->identity, identity, IDENTITY_BYTES) == 0) return cached;
    }
    return NULL;
}

int run_block_get(const struct run_source *source, const struct bucket_run *run, const struct run_link *link, bool ahead,
                  struct run_block **block, struct dsdn_error *error)
{
    struct run_cache *cache = source->cache;
    uint8_t identity[IDENTITY_BYTES] = {0}, *out = identity;
    bytes_put_span(&out, link->span);
    bytes_put(&out, link->hash, 32);
    bytes_put_number(&out, run->enc, 1);
    if (run->enc) bytes_put(&out, run->key, 32);
    struct pool *pool = run_is_large(link->span) ? &cache->large : &cache->small;

    struct cached *cached = find(cache, identity);
    if (cached) {
        TAILQ_REMOVE(&pool->blocks, cached, age);
    } else {
        int rc = load(source, run, link, ahead, &cached, error);
        if (rc) return rc;
        if (!dsdn_hash_table_reserve(&cache->by_identity, cache->by_identity.cnt + 1)) return free(cached), no_memory(error);
        while (pool->cnt >= pool->cnt_min && pool->bytes + cached->bytes > pool->bytes_max) evict_oldest(cache, pool);
        memcpy(cached->identity, identity, sizeof identity);
        dsdn_hash_table_add(&cache->by_identity, identity, sizeof identity, (uintptr_t)cached);
        pool->cnt++;
        pool->bytes += cached->bytes;
    }
    TAILQ_INSERT_TAIL(&pool->blocks, cached, age);
    *block = &cached->block;
    return 0;
}
