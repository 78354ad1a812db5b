#include "products/storage/buckets/unshared.h"

#include "products/storage/buckets/private.h"

bool space_finds_unshared(struct space *space, const struct bucket_id *id)
{
    struct bucket *b = space_bucket(space, id, NULL);
    return b && !b->ours && bucket_follow(b, NULL) == DSDN_E_NOT_FOUND;
}
