#include "audit/heights/kept.h"

#include "audit/source.h"

#include <assert.h>
#include <stdio.h>
#include <sys/stat.h>

static bool stat_lock(const char *dir, struct stat *lock)
{
    char path[INPUT_DIR_MAX + 16];
    (void)snprintf(path, sizeof path, "%s/lock", dir);
    return stat(path, lock) == 0;
}

void kept_put(struct kept_follower *k, struct dsdn_follow *follow, const char *dir, const uint8_t genesis[32])
{
    struct stat lock;
    assert(!k->follow);
    if (!stat_lock(dir, &lock)) {
        dsdn_follow_close(follow);
        return;
    }
    *k = (struct kept_follower){.follow = follow, .device = lock.st_dev, .inode = lock.st_ino};
    memcpy(k->genesis, genesis, 32);
}

struct dsdn_follow *kept_take(struct kept_follower *k, const char *dir, const uint8_t genesis[32],
                              uint64_t last)
{
    struct stat lock;
    if (!k->follow) return NULL;
    const bool same_directory = stat_lock(dir, &lock) && lock.st_dev == k->device && lock.st_ino == k->inode;
    if (!same_directory || !dsdn_equal32(k->genesis, genesis) || last + 1 < dsdn_follow_want(k->follow))
        kept_close(k);
    struct dsdn_follow *follow = k->follow;
    k->follow = NULL;
    return follow;
}

void kept_close(struct kept_follower *k)
{
    dsdn_follow_close(k->follow);
    k->follow = NULL;
}
