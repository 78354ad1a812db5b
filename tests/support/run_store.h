/* run_store.h: the blocks of runs in memory, and a way to add blocks that no writer would make. */
#ifndef DSDN_TESTS_RUN_STORE_H
#define DSDN_TESTS_RUN_STORE_H

#include "log/hash.h"
#include "products/storage/buckets/bytes.h"
#include "products/storage/buckets/run_block.h"

#include <stdlib.h>

/* Starts zeroed.  Each block is a pack of its own, whose id is its index. */
struct run_store {
    struct stored_block {
        uint8_t *bytes;
        uint32_t len;
        bool fetched;
    } *blocks;
    uint32_t cnt;
    bool slow; /* each read returns AGAIN once, and nothing is remembered after it has succeeded */
    uint64_t reads, waits, bytes;
};

static inline int run_store_append(void *self, struct dsdn_view block, struct bucket_span *span, struct dsdn_error *error)
{
    struct run_store *store = self;
    (void)error;
    if (!(store->cnt & (store->cnt - 1))) store->blocks = realloc(store->blocks, (2 * (size_t)store->cnt + 1) * sizeof *store->blocks);
    uint8_t *copy = malloc(block.len + 1);
    if (!store->blocks || !copy) abort();
    store->blocks[store->cnt] = (struct stored_block){memcpy(copy, block.bytes, block.len), (uint32_t)block.len, false};
    store->bytes += block.len;
    *span = (struct bucket_span){store->cnt++, 0, (uint32_t)block.len};
    return 0;
}

static inline int run_store_read(void *self, struct bucket_span span, bool ahead, uint8_t *out, struct dsdn_error *error)
{
    struct run_store *store = self;
    (void)ahead;
    if (span.pack >= store->cnt || (uint64_t)span.offset + span.len > store->blocks[span.pack].len)
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "no such block");
    struct stored_block *block = &store->blocks[span.pack];
    block->fetched = store->slow && !block->fetched;
    if (block->fetched) {
        store->waits++;
        return dsdn_fail(error, DSDN_E_AGAIN, "fetching");
    }
    store->reads++;
    memcpy(out, block->bytes + span.offset, span.len);
    return 0;
}

static inline void run_store_free(struct run_store *store)
{
    for (uint32_t i = 0; i < store->cnt; i++) free(store->blocks[i].bytes);
    free(store->blocks);
    *store = (struct run_store){0};
}

/* Stores any bytes as a block, and gives the public run that has it as its root. */
static inline struct bucket_run run_store_forge(struct run_store *store, const uint8_t *bytes, size_t len)
{
    struct bucket_run run = {.entry_cnt = 1};
    run_store_append(store, (struct dsdn_view){bytes, len}, &run.root, NULL);
    dsdn_sha256(bytes, len, run.hash);
    return run;
}

/* Writes an item that links to the root of `child`. */
static inline void run_put_link(uint8_t **out, struct dsdn_view key, const struct bucket_run *child)
{
    *out = dsdn_varint_put(dsdn_varint_put(*out, (uint32_t)key.len), RUN_LINK_BYTES);
    bytes_put(out, key.bytes, key.len);
    bytes_put_span(out, child->root);
    bytes_put(out, child->hash, 32);
}

#endif
