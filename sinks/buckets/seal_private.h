/* seal_private.h: what the files of locks and seals share. */
#ifndef DSDN_SINKS_BUCKETS_SEAL_PRIVATE_H
#define DSDN_SINKS_BUCKETS_SEAL_PRIVATE_H

#include "sinks/buckets/lock.h"
#include "sinks/buckets/private.h"

enum { SEAL_STEP_ENTRIES = 4096 };

static inline bool key_is_internal(struct dsdn_view key, uint8_t kind)
{
    return key.len >= 2 && key.bytes[0] == BUCKET_INTERNAL && key.bytes[1] == kind;
}

static inline int seal_fail_memory(struct dsdn_error *error)
{
    dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the locks of a bucket");
    return DSDN_E_NO_MEMORY;
}

uint64_t seal_price(const struct bucket *b, uint64_t bytes, uint64_t locked_ms, uint64_t until_ms);
int seal_afford(struct bucket *b, uint64_t units, struct dsdn_error *error);
void seal_schedule(struct bucket *b, uint64_t until_ms, uint64_t units);

#endif
