/* run_block.h: the blocks of a run, for the files that implement run.h (docs/formats/bucket.md).
 *
 *     text      level u8, then items: key length varint, value length varint, key, value
 *     payload   method u8 ‖ the text, as it is or as one zstd frame
 *     stored    the payload; or, if encrypted, the block's number u32 ‖ the payload in segments */
#ifndef DSDN_STORAGE_BUCKETS_RUN_BLOCK_H
#define DSDN_STORAGE_BUCKETS_RUN_BLOCK_H

#include "products/storage/buckets/run.h"

enum {
    RUN_LEVELS = 8,
    RUN_TEXT_MAX = 32768,  /* of a text that is compressed or has several items */
    RUN_SMALL_MAX = 32800, /* stored bytes.  A longer block is large: an uncompressed leaf with one item, and never the root */
    RUN_LARGE_MAX = BUCKET_ENTRY_MAX + 4096,
    RUN_LINK_BYTES = 48, /* the value of an item above the leaves: span ‖ hash */
    RUN_NUMBER_BYTES = 4,
};

enum run_method { RUN_RAW, RUN_ZSTD };

/* Stands for the object's name in the cipher of a run. */
#define RUN_CIPHER_NAME ((const uint8_t[32]){"DSDN-run-v1"})

struct run_link {
    struct bucket_span span;
    uint8_t hash[32];
};

/* A decoded block, valid in itself: its keys rise, and its values have the lengths that its level needs. */
struct run_block {
    uint32_t refs;
    uint32_t cnt; /* at least 1 */
    uint8_t level;
    const uint8_t *text, *end;
    const uint16_t *items; /* offsets in the text */
};

static inline bool run_is_large(struct bucket_span span)
{
    return span.len > RUN_SMALL_MAX;
}

/* run_block_get gives a block from the cache or the source.  The cache holds the only reference, so a caller that keeps the block
 * beyond the next call adds one. */
int run_block_get(const struct run_source *source, const struct bucket_run *run, const struct run_link *link, bool ahead,
                  struct run_block **block, struct dsdn_error *error);
void run_block_release(struct run_block *block);

/* value may be NULL. */
static inline struct dsdn_view run_block_item(const struct run_block *block, uint32_t index, struct dsdn_view *value)
{
    uint32_t key_len = 0, value_len = 0;
    const uint8_t *key = dsdn_varint_get(dsdn_varint_get(block->text + block->items[index], block->end, &key_len), block->end, &value_len);
    if (value) *value = (struct dsdn_view){key + key_len, value_len};
    return (struct dsdn_view){key, key_len};
}

static inline int run_malformed(struct dsdn_error *error, struct bucket_span span, const char *why)
{
    (void)dsdn_fail(error, DSDN_E_MALFORMED, "the index block at offset %u of pack %llx is not valid: %s", span.offset, (unsigned long long)span.pack, why);
    return DSDN_E_MALFORMED;
}

#endif
