/* bytes.h: reading and writing the fields of a bucket's records. */
#ifndef DSDN_SINKS_BUCKETS_BYTES_H
#define DSDN_SINKS_BUCKETS_BYTES_H

#include "sinks/buckets/entry.h"

enum { BUCKET_SPAN_BYTES = 16 };

/* A read past the end sets `failed` and gives zeros, so that a caller checks once. */
struct bytes_in {
    const uint8_t *at, *end;
    bool failed;
};

/* NULL: there are fewer bytes. */
static inline const uint8_t *bytes_take(struct bytes_in *in, size_t len)
{
    if (in->failed || len > (size_t)(in->end - in->at)) {
        in->failed = true;
        return NULL;
    }
    in->at += len;
    return in->at - len;
}

static inline void bytes_get(struct bytes_in *in, void *out, size_t len)
{
    const uint8_t *from = bytes_take(in, len);
    if (from) memcpy(out, from, len);
    else memset(out, 0, len);
}

/* An unsigned integer of 1 to 8 bytes. */
static inline uint64_t bytes_get_number(struct bytes_in *in, size_t len)
{
    uint64_t number = 0;
    bytes_get(in, &number, len);
    return number;
}

static inline struct bucket_span bytes_get_span(struct bytes_in *in)
{
    uint8_t span[BUCKET_SPAN_BYTES];
    bytes_get(in, span, sizeof span);
    return (struct bucket_span){dsdn_load64(span), dsdn_load32(span + 8), dsdn_load32(span + 12)};
}

static inline void bytes_put(uint8_t **out, const void *bytes, size_t len)
{
    if (len) memcpy(*out, bytes, len);
    *out += len;
}

static inline void bytes_put_number(uint8_t **out, uint64_t number, size_t len)
{
    bytes_put(out, &number, len);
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
