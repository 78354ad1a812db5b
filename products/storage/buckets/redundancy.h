/* redundancy.h: chooses and compares the copies and codes of buckets. */
#ifndef DSDN_STORAGE_BUCKETS_REDUNDANCY_H
#define DSDN_STORAGE_BUCKETS_REDUNDANCY_H

#include "products/storage/buckets/space.h"

/* The code of a new backup whose owner has chosen none: 6+10 from 20 `known_operators` on, who include those
 * that are away, if enough for that code are in service.  Zeros: copies. */
struct bucket_erasure bucket_backup_code(const struct bucket_remote *remote, unsigned known_operators);

/* Whether `a` is worse than `b` by either figure of products/storage/files/durability.h. */
bool bucket_is_weaker(const struct bucket_settings *a, const struct bucket_settings *b);

/* The option that selects a bucket's redundancy, such as "--copies 3" or "--erasure 8+8". */
struct redundancy_option {
    char text[24];
};
struct redundancy_option bucket_redundancy_option(const struct bucket_settings *settings);

#endif
