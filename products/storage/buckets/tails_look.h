/* tails_look.h: finds out whether a bucket's gateway has confirmed writes that the bucket's head lacks.
 *
 * It reads the tail (tails.h) up to the first such write, and fences nothing.  Only the bucket's owner can.
 */
#ifndef DSDN_STORAGE_BUCKETS_TAILS_LOOK_H
#define DSDN_STORAGE_BUCKETS_TAILS_LOOK_H

#include "log/json.h"
#include "products/storage/buckets/space.h"

/* Starts zeroed. */
struct tail_look {
    struct tail_reader *reader;
    struct dsdn_text whole;
    uint64_t through; /* the head has the tail's transactions up to this serial */
    bool has_newer;
};

/* Repeat it after AGAIN, as in space.h.  IO, NOT_FOUND: too few nodes answer, or have the tail. */
int bucket_look_at_tail(struct bucket *bucket, struct tail_look *look, struct dsdn_error *error);
void tail_look_end(struct tail_look *look);

#endif
