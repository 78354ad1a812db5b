/* changes.c: notes what is written to /data. */
#include "products/compute/guest/disk/private.h"

#include "log/array.h"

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

struct touched {
    const char *path;
    bool replaced;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct disk_changes changes;
static void *inodes; /* struct written */
static void *paths;  /* struct touched */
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

bool changes_begin(void)
{
    if (sealed && ((unlinkat(store, DISK_SEAL, 0) != 0 && errno != ENOENT) || fsync(store) != 0))
        return false;
    sealed = false;
    changes.any = true;
    return true;
}

static int by_path(const void *a, const void *b)
{
    return strcmp(((const struct touched *)a)->path, ((const struct touched *)b)->path);
}

static struct touched *find_path(const char *path)
{
    struct touched **found = tfind(&(struct touched){.path = path}, &paths, by_path);
    return found ? *found : NULL;
}

void disk_touch(const char *path, bool replaced)
{
    struct touched *touched = find_path(path);
    if (!touched) {
        touched = must(calloc(1, sizeof *touched + strlen(path) + 1));
        touched->path = memcpy(touched + 1, path, strlen(path) + 1);
        must(tsearch(touched, &paths, by_path));
        changes.blocks++;
    }
    touched->replaced |= replaced;
    changes.any = true;
}

static struct written *note(const struct node *node)
{
    char path[DISK_PATH_CAP];
    if (!changes_begin()) return NULL;
    struct written *written = find(node->inode);
    if (written) return written;
    written = must(malloc(sizeof *written));
    *written = (struct written){.inode = node->inode, .cut = UINT64_MAX};
    must(tsearch(written, &inodes, by_inode));
    changes.blocks++;
    if (node->names && node_path(node, NULL, path)) disk_touch(path, false);
    return written;
}

bool changes_note_attributes(const struct node *node)
{
    return note(node);
}

bool changes_note_cut(const struct node *node, uint64_t size)
{
    struct written *written = note(node);
    if (!written) return false;
    holds_protect(node, size, UINT64_MAX);
    written->cut = MIN(written->cut, size / BLOCK);
    return true;
}

bool changes_note_write(const struct node *node, uint64_t begin, uint64_t end)
{
    struct written *written = note(node);
    if (!written) return false;
    holds_protect(node, begin, end);
    must_fit(ARRAY_RESERVE_ZEROED(written->bits, written->bits_len, end / BLOCK / 8 + 1));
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

struct inode_visitor {
    void (*visit)(void *self, uint64_t inode);
    void *self;
};

static void visit_written(const void *item, VISIT when, void *visitor)
{
    const struct inode_visitor *v = visitor;
    if (when == postorder || when == leaf) v->visit(v->self, (*(struct written *const *)item)->inode);
}

void disk_each_written(void (*visit)(void *self, uint64_t inode), void *self)
{
    twalk_r(inodes, visit_written, &(struct inode_visitor){visit, self});
}

static bool is_replaced(const char *path)
{
    const struct touched *touched = find_path(path);
    return touched && touched->replaced;
}

static void list_touched(const void *item, VISIT when, void *list)
{
    if (when != postorder && when != leaf) return;
    const char *path = (*(struct touched *const *)item)->path;
    for (char *parent = strdupa(path), *slash; (slash = strrchr(parent, '/'));) {
        *slash = 0;
        if (is_replaced(parent)) return;
    }
    words_add(list, path, strlen(path));
}

bool disk_each_touched(bool (*visit)(void *self, const char *path, bool replaced), void *self)
{
    struct words list = {0};
    bool good = true;
    twalk_r(paths, list_touched, &list);
    for (size_t i = 0; good && i < list.cnt; i++)
        good = visit(self, list.items[i], is_replaced(list.items[i]));
    words_free(&list);
    return good;
}

static void free_written(void *written)
{
    free(((struct written *)written)->bits);
    free(written);
}

void disk_forget_changes(void)
{
    tdestroy(inodes, free_written);
    tdestroy(paths, free);
    inodes = paths = NULL;
    changes = (struct disk_changes){0};
}

void disk_sealed(void)
{
    sealed = true;
}
