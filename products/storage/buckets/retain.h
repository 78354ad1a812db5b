/* retain.h: a further handle of an open bucket, which needs a bucket_release of its own. */
#ifndef DSDN_STORAGE_BUCKETS_RETAIN_H
#define DSDN_STORAGE_BUCKETS_RETAIN_H

struct bucket;
struct bucket *bucket_retain(struct bucket *bucket);

#endif
