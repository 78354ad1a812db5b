/* serving.c: tells the files that a program writes while it serves from those that it writes as it starts.
 *
 * A file is *late* if its ctime is not before the moment at which the program began to listen.  The store has
 * that moment as the ctime of an empty file, so that the guest after a crash keeps the same files. */
#include "products/compute/guest/kept/private.h"

#include <fcntl.h>
#include <time.h>
#include <unistd.h>

#define MARK "serving"

int64_t ns_of(struct timespec t)
{
    return (int64_t)t.tv_sec * 1000000000 + t.tv_nsec;
}

/* Returns 0 if there is none. */
static int64_t time_of_mark(int store)
{
    struct stat st;
    return fstatat(store, MARK, &st, 0) == 0 ? ns_of(st.st_ctim) : 0;
}

static int64_t make_mark(int store)
{
    (void)unlinkat(store, MARK, 0);
    int fd = openat(store, MARK, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) return 0;
    close(fd);
    disk_sync_soon();
    return time_of_mark(store);
}

void kept_serving(struct kept *k)
{
    struct timespec now;
    if (k->serving_ns) return;
    clock_gettime(CLOCK_REALTIME_COARSE, &now); /* which no later file's time is before */
    const int64_t marked_ns = k->g->keeps && k->g->store >= 0 ? make_mark(k->g->store) : 0;
    k->serving_ns = marked_ns ? marked_ns : ns_of(now);
    if (!k->first_serving_ns) k->first_serving_ns = k->serving_ns;
}

/* The late files become part of the tree first, and stay kept for that reason. */
void kept_starting(struct kept *k)
{
    if (k->serving_ns && k->g->keeps && !k->s->data_incomplete) save_read_ahead(k->s);
    k->serving_ns = 0;
}

void kept_crashed(struct kept *k)
{
    k->has_crashed = true;
    k->serving_ns = time_of_mark(k->g->store);
}

bool is_late(const struct kept *k, const struct stat *st)
{
    return k->serving_ns && !S_ISDIR(st->st_mode) && ns_of(st->st_ctim) >= k->serving_ns;
}

bool may_be_late(const struct kept *k, const struct stat *st)
{
    return ns_of(st->st_ctim) >= k->first_serving_ns;
}
