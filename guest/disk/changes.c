/* changes.c: notes what is written to /data. */
#include "guest/disk/private.h"

#include <errno.h>
#include <pthread.h>
#include <search.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

enum { BLOCK = DSDN_GUEST_BLOCK };

struct written {
    uint64_t inode;
    uint64_t cut; /* this block and all later ones have changed */
    uint8_t *bits;
    size_t bits_len;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct disk_changes changes;
static void *inodes; /* struct written */
static int store;
static bool sealed;

void disk_lock(void)
{
    pthread_mutex_lock(&lock);
}

void disk_unlock(void)
{
    pthread_mutex_unlock(&lock);
}

void changes_open(int folder)
{
    store = folder;
    sealed = true; /* as far as we know */
}

static int by_inode(const void *a, const void *b)
{
    uint64_t left = ((const struct written *)a)->inode, right = ((const struct written *)b)->inode;
    return (left > right) - (left < right);
}

static struct written *find(uint64_t inode)
{
    struct written **found = tfind(&(struct written){.inode = inode}, &inodes, by_inode);
    return found ? *found : NULL;
}

static bool begin_change(void)
{
    if (sealed && ((unlinkat(store, DISK_SEAL, 0) != 0 && errno != ENOENT) || fsync(store) != 0))
        return false;
    sealed = false;
    changes.any = true;
    return true;
}

static struct written *note(uint64_t inode)
{
    if (!begin_change()) return NULL;
    struct written *written = find(inode);
    if (written) return written;
    written = must(malloc(sizeof *written));
    *written = (struct written){.inode = inode, .cut = UINT64_MAX};
    must(tsearch(written, &inodes, by_inode));
    changes.blocks++; /* so that the notes cannot pile up */
    return written;
}

bool changes_note_names(void)
{
    changes.names = true;
    return begin_change();
}

bool changes_note_attributes(uint64_t inode)
{
    return note(inode);
}

bool changes_note_cut(const struct node *node, uint64_t size)
{
    struct written *written = note(node->inode);
    if (!written) return false;
    holds_protect(node, size, UINT64_MAX);
    written->cut = MIN(written->cut, size / BLOCK);
    return true;
}

bool changes_note_write(const struct node *node, uint64_t begin, uint64_t end)
{
    struct written *written = note(node->inode);
    if (!written) return false;
    holds_protect(node, begin, end);
    size_t len = end / BLOCK / 8 + 1;
    if (len > written->bits_len) {
        written->bits = must(realloc(written->bits, len));
        memset(written->bits + written->bits_len, 0, len - written->bits_len);
        written->bits_len = len;
    }
    for (uint64_t i = begin / BLOCK; i * BLOCK < end; i++) {
        changes.blocks += !(written->bits[i / 8] >> i % 8 & 1);
        written->bits[i / 8] |= (uint8_t)(1 << i % 8);
    }
    return true;
}

struct disk_changes disk_changes(void)
{
    return changes;
}

const struct written *disk_written(uint64_t inode)
{
    return find(inode);
}

bool written_has(const struct written *written, uint64_t block)
{
    return written && (block >= written->cut ||
                       (block / 8 < written->bits_len && written->bits[block / 8] >> block % 8 & 1));
}

static void free_written(void *written)
{
    free(((struct written *)written)->bits);
    free(written);
}

void disk_forget_changes(void)
{
    tdestroy(inodes, free_written);
    inodes = NULL;
    changes = (struct disk_changes){0};
}

void disk_sealed(void)
{
    sealed = true;
}
