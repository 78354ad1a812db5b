#include "products/audit/heights/kept.h"

#include <assert.h>

void kept_put(struct kept_follower *k, struct dsdn_follow *follow, const char *dir, const uint8_t genesis[32])
{
    assert(!k->follow);
    memcpy(k->genesis, genesis, 32);
    if (store_suspend(dsdn_follow_store(follow), dir, &k->suspension))
        k->follow = follow;
    else
        dsdn_follow_close(follow);
}

struct dsdn_follow *kept_take(struct kept_follower *k, const char *dir, const uint8_t genesis[32],
                              uint64_t last)
{
    struct dsdn_follow *follow = k->follow;
    k->follow = NULL;
    if (follow && store_resume(dsdn_follow_store(follow), dir, &k->suspension) &&
        dsdn_equal32(k->genesis, genesis) && last + 1 >= dsdn_follow_want(follow))
        return follow;
    dsdn_follow_close(follow);
    return NULL;
}

void kept_close(struct kept_follower *k)
{
    if (k->follow) store_abandon(&k->suspension);
    dsdn_follow_close(k->follow);
    k->follow = NULL;
}
