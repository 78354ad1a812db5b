/* span_copy.h: copies stored bytes as they are, within a bucket or to another.  AGAIN is as in space.h. */
#ifndef DSDN_STORAGE_BUCKETS_SPAN_COPY_H
#define DSDN_STORAGE_BUCKETS_SPAN_COPY_H

#include "products/storage/buckets/space.h"

/* Starts zeroed. */
struct span_copy {
    uint8_t *buffer; /* for free(); NULL between two spans */
    uint32_t filled;
};

/* span_copy_step appends the bytes to a pack of that group, and sets *span to their new place. */
int span_copy_step(struct span_copy *copy, struct bucket *from, struct bucket *to, uint32_t group,
                   struct bucket_span *span, struct dsdn_error *error);

#endif
