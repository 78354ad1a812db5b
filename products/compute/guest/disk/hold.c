/* hold.c: keeps the blocks that a save is sending.  Those of a large file stay where they are, and are copied
 * to the spool only before they are overwritten.  All others are copied at once. */
#include "products/compute/guest/disk/private.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/queue.h>
#include <unistd.h>

enum {
    BLOCK = DSDN_GUEST_BLOCK,
    OPEN_MAX = OPEN_FILES / 4,
    /* The places of a block.  One in the spool has its offset added. */
    UNWANTED = 0,
    IN_FILE,
    IN_SPOOL
};

struct hold {
    LIST_ENTRY(hold) link;
    uint64_t inode, size;
    int fd;      /* of the main thread; -1: all blocks are in the spool */
    int failure; /* an errno value */
    uint64_t places[];
};

static LIST_HEAD(, hold) open_holds;
static size_t hold_cnt, open_cnt;
static int spool = -1;
static uint64_t spool_len;

bool holds_open(int store)
{
    spool = openat(store, "spool", O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (spool >= 0 && unlinkat(store, "spool", 0) != 0) close_fd(&spool);
    return spool >= 0;
}

static bool put_aside(struct hold *hold, uint64_t block, const void *bytes, size_t len)
{
    if (pwrite(spool, bytes, len, (off_t)spool_len) != (ssize_t)len) return false;
    hold->places[block] = IN_SPOOL + spool_len;
    spool_len += len;
    return true;
}

static void copy_blocks(struct hold *hold, int file, uint64_t begin, uint64_t end)
{
    static uint8_t bytes[BLOCK];
    for (uint64_t i = begin / BLOCK; !hold->failure && i * BLOCK < MIN(end, hold->size); i++) {
        if (hold->places[i] != IN_FILE) continue;
        size_t len = MIN(BLOCK, hold->size - i * BLOCK);
        errno = ENOSPC; /* of a short write */
        if (pread(file, bytes, len, (off_t)(i * BLOCK)) != (ssize_t)len || !put_aside(hold, i, bytes, len))
            hold->failure = errno;
    }
}

void holds_protect(const struct node *node, uint64_t begin, uint64_t end)
{
    for (struct hold *hold = LIST_FIRST(&open_holds); hold; hold = LIST_NEXT(hold, link))
        if (hold->inode == node->inode) copy_blocks(hold, node->fd, begin, end);
}

static bool hold_link(struct hold *hold, int data, const char *path)
{
    char target[PATH_MAX];
    ssize_t len = readlinkat(data, path, target, sizeof target);
    return len == (ssize_t)hold->size && put_aside(hold, 0, target, (size_t)len);
}

static bool hold_file(struct hold *hold, const struct guest *g, const char *path)
{
    int fd = openat(g->data, path, O_RDONLY | O_NOATIME | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) return false;
    if (g->store >= 0 && hold->size > BLOCK && open_cnt < OPEN_MAX) {
        hold->fd = fd;
        LIST_INSERT_HEAD(&open_holds, hold, link);
        open_cnt++;
        return true;
    }
    copy_blocks(hold, fd, 0, hold->size);
    close(fd);
    errno = hold->failure;
    return !hold->failure;
}

struct hold *hold_new(const struct guest *g, const char *path, const struct stat *st, const uint8_t *blocks)
{
    if (spool < 0) spool = memfd_create("spool", MFD_CLOEXEC); /* there is no disk */
    if (spool < 0) return NULL;
    size_t cnt = ((size_t)st->st_size + BLOCK - 1) / BLOCK;
    struct hold *hold = must(malloc(sizeof *hold + cnt * sizeof *hold->places));
    *hold = (struct hold){.inode = st->st_ino, .size = (uint64_t)st->st_size, .fd = -1};
    for (size_t i = 0; i < cnt; i++) hold->places[i] = blocks[i] ? IN_FILE : UNWANTED;
    hold_cnt++;
    if (S_ISLNK(st->st_mode) ? hold_link(hold, g->data, path) : hold_file(hold, g, path)) return hold;
    hold_free(hold);
    return NULL;
}

void hold_free(struct hold *hold)
{
    if (!hold) return;
    int kept = errno;
    if (hold->fd >= 0) {
        LIST_REMOVE(hold, link);
        open_cnt--;
        close(hold->fd);
    }
    free(hold);
    if (!--hold_cnt && spool_len && ftruncate(spool, 0) == 0) spool_len = 0;
    errno = kept;
}

bool hold_read(struct hold *hold, uint64_t block, uint8_t *to, size_t len)
{
    disk_lock();
    uint64_t place = hold->places[block];
    assert(place != UNWANTED);
    errno = hold->failure ? hold->failure : EIO;
    bool done = !hold->failure &&
                (place == IN_FILE ? pread(hold->fd, to, len, (off_t)(block * BLOCK))
                                  : pread(spool, to, len, (off_t)(place - IN_SPOOL))) == (ssize_t)len;
    hold->places[block] = UNWANTED;
    disk_unlock();
    return done;
}
