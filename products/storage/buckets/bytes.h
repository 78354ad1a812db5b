/* bytes.h: reading and writing the fields of a bucket's records. */
#ifndef DSDN_STORAGE_BUCKETS_BYTES_H
#define DSDN_STORAGE_BUCKETS_BYTES_H

#include "log/byte_cursor.h"
#include "products/storage/buckets/entry.h"

enum { BUCKET_SPAN_BYTES = 16 };

static inline struct bucket_span bytes_get_span(struct bytes_in *in)
{
    uint8_t span[BUCKET_SPAN_BYTES];
    bytes_get(in, span, sizeof span);
    return (struct bucket_span){dsdn_load64(span), dsdn_load32(span + 8), dsdn_load32(span + 12)};
}

static inline void bytes_put_span(uint8_t **out, struct bucket_span span)
{
    bytes_put_number(out, span.pack, 8);
    bytes_put_number(out, span.offset, 4);
    bytes_put_number(out, span.len, 4);
}

static inline bool bucket_span_valid(struct bucket_span span)
{
    return span.len && (uint64_t)span.offset + span.len <= BUCKET_PACK_MAX;
}

#endif
