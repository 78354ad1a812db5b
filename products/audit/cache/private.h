/* private.h: the layout of the index.
 *
 *     FIRST.segment    consecutive batches from FIRST on (blocks.h); the next segment starts where it ends
 *     END.checkpoint   the state at the end of a segment
 *
 * A segment has ROW_BLOCKS blocks of row versions, chosen by the hash of the key, and then blocks of batches.
 * Both are in the order of the log.  Readers hold a shared flock on the directory, and a writer an exclusive
 * one.  Nobody waits for it. */
#ifndef DSDN_AUDIT_CACHE_PRIVATE_H
#define DSDN_AUDIT_CACHE_PRIVATE_H

#include "products/audit/cache/blocks.h"
#include "products/audit/cache/cache.h"
#include "products/audit/cache/directory.h"
#include "log/hash.h"

enum { ROW_BLOCKS = 512, BATCH_BLOCKS = 256, BATCHES_PER_BLOCK = 256 };
enum { STEP_INITIAL = UINT8_MAX, ROW_DELETED = UINT16_MAX };

/* Followed by the row's key, the deadline's key if the step is one, and the value. */
struct stored_version {
    uint64_t sequence;
    uint32_t number;
    uint16_t len; /* or ROW_DELETED */
    uint8_t table;
    uint8_t kind; /* enum dsdn_step_kind, or STEP_INITIAL */
};

/* Followed by the outcomes. */
struct stored_batch {
    uint8_t hash[32], signature[64]; /* the hash covers all but the signature */
    uint64_t ordinal, event_cnt;
};

struct cache {
    struct input *input;
    struct cache_need need;
    struct cache_directory directory;
    int lock;
    const struct dsdn_table_desc *tables[DSDN_STATE_TABLES_MAX];
    uint32_t table_cnt;
    struct dsdn_buffer labels;
    struct blocks_label *segments; /* the bytes of `labels` */
    size_t segment_cnt;

    struct dsdn_buffer rows, batches; /* the blocks that were read last */
    uint64_t batch_next;              /* the batch at `batch_at` in `batches`, */
    uint64_t batch_end;               /* and the end of that block */
    size_t batch_at;
    struct dsdn_buffer record;
    uint64_t source_next; /* 0: unknown */
    struct dsdn_prepared prepared;
};

static inline uint32_t row_block(uint32_t table, const uint8_t *key, uint32_t len)
{
    return dsdn_crc32c(table, key, len) % ROW_BLOCKS;
}

static inline uint32_t batch_block(const struct blocks_label *segment, uint64_t sequence)
{
    return ROW_BLOCKS + (uint32_t)((sequence - segment->first) / BATCHES_PER_BLOCK);
}

/* open.c.  cache_restore begins a session at the newest usable checkpoint, and returns the number of segments
 * before it; 0: none. */
size_t cache_restore(struct cache *c, const struct conditions *conditions, struct session *session);
int cache_add_segment(struct cache *c, const struct blocks_label *segment, struct dsdn_error *error);

/* read.c.  cache_segment_is_intact checks the blocks that are needed. */
bool cache_segment_is_intact(const struct cache *c, const struct blocks_label *segment);
int cache_find_batch(struct cache *c, uint64_t sequence, struct stored_batch *batch,
                     struct dsdn_error *error);

/* update.c: replaces what follows the newest usable checkpoint, up to need.end. */
int cache_update(struct cache *c, struct dsdn_error *error);

#endif
