#include "log/store/system/suspend.h"

#include "log/store/store_private.h"

#include <assert.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

static uint64_t changed_ns(const struct stat *file)
{
    return (uint64_t)file->st_ctim.tv_sec * 1000000000 + (uint64_t)file->st_ctim.tv_nsec;
}

static bool read_stamp(const struct dsdn_store *s, const char *dir, uint64_t stamp[4])
{
    struct stat directory, durable, tail;
    if (stat(dir, &directory) || fstat(s->segments.durable_fd, &durable) || fstat(s->tail.fd, &tail))
        return false;
    stamp[0] = directory.st_dev;
    stamp[1] = directory.st_ino;
    stamp[2] = changed_ns(&durable);
    stamp[3] = changed_ns(&tail);
    return true;
}

bool store_suspend(struct dsdn_store *s, const char *dir, struct store_suspension *out)
{
    assert(s->write);
    if (s->poison.code || s->tail.next.sequence != s->segments.durable.next_sequence) return false;
    dsdn_store_index_commit(s, 0);
    if (s->use_index && !s->index) return false; /* opening the log again restores it */
    out->watch_fd = inotify_init1(IN_CLOEXEC);
    if (out->watch_fd < 0) return false;
    char *lock = dsdn_join(dir, "lock");
    bool is_watched = lock && inotify_add_watch(out->watch_fd, lock, IN_ALL_EVENTS) >= 0;
    free(lock);
    if (is_watched && read_stamp(s, dir, out->stamp) && flock(s->lock_fd, LOCK_UN) == 0) {
        s->write = false;
        return true;
    }
    store_abandon(out);
    return false;
}

bool store_resume(struct dsdn_store *s, const char *dir, const struct store_suspension *suspension)
{
    struct pollfd watch = {.fd = suspension->watch_fd, .events = POLLIN};
    uint64_t stamp[4];
    assert(!s->write);
    s->write = flock(s->lock_fd, LOCK_EX | LOCK_NB) == 0 && poll(&watch, 1, 0) == 0 &&
               read_stamp(s, dir, stamp) && memcmp(stamp, suspension->stamp, sizeof stamp) == 0;
    store_abandon(suspension);
    return s->write;
}

void store_abandon(const struct store_suspension *suspension)
{
    (void)close(suspension->watch_fd);
}
