/* nodes.c: the inodes that the kernel knows, with the names under which it does.  Only open files have a
 * descriptor, because the kernel may remember any number of others. */
#include "products/compute/guest/disk/private.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

struct name {
    struct name *next;
    struct node *parent;
    char text[];
};

static struct node root = {.mode = S_IFDIR, .links = 1, .users = 1, .fd = -1};
static void *linked;  /* by inode; the store may reuse the number of any other */
static void *writing; /* likewise, those that are open for writing */
static int data;

static int by_inode(const void *a, const void *b)
{
    uint64_t left = ((const struct node *)a)->inode, right = ((const struct node *)b)->inode;
    return (left > right) - (left < right);
}

static struct node *known(const struct stat *st)
{
    struct node **found = tfind(&(struct node){.inode = st->st_ino}, &linked, by_inode);
    return found ? *found : NULL;
}

void nodes_open(int folder)
{
    data = folder;
}

struct node *node_of(uint64_t id)
{
    return id == FUSE_ROOT_ID ? &root : (struct node *)(uintptr_t)id; // NOLINT(performance-no-int-to-ptr)
}

uint64_t node_id(const struct node *node)
{
    return (uintptr_t)node;
}

/* ---- names ---- */

static bool prepend(const char *path, char **at, const char *name)
{
    size_t len = strlen(name), slash = **at != 0;
    if ((size_t)(*at - path) < len + slash) return errno = ENAMETOOLONG, false;
    if (slash) *--*at = '/';
    *at = memcpy(*at - len, name, len);
    return true;
}

bool node_path(const struct node *node, const char *name, char path[DISK_PATH_CAP])
{
    char *at = path + DISK_PATH_CAP - 1;
    *at = 0;
    if (name && !prepend(path, &at, name)) return false;
    for (; node != &root; node = node->names->parent) {
        if (!node->names) return errno = node->links ? ESTALE : ENOENT, false;
        if (!prepend(path, &at, node->names->text)) return false;
    }
    if (!*at) *--at = '.';
    memmove(path, at, strlen(at) + 1);
    return true;
}

static struct name **find_name(struct node *node, const struct node *parent, const char *text)
{
    struct name **at = &node->names;
    while (*at && ((*at)->parent != parent || strcmp((*at)->text, text) != 0)) at = &(*at)->next;
    return at;
}

static void add_name(struct node *node, struct node *parent, const char *text)
{
    struct name **at = find_name(node, parent, text);
    if (*at) return;
    *at = must(calloc(1, sizeof **at + strlen(text) + 1));
    (*at)->parent = parent;
    memcpy((*at)->text, text, strlen(text));
    parent->users++;
}

/* The length of a path bounds the depth. */
// NOLINTBEGIN(misc-no-recursion)
static void drop_name(struct name **at)
{
    struct name *name = *at;
    if (!name) return;
    *at = name->next;
    node_release(name->parent, 1);
    free(name);
}

void node_release(struct node *node, uint64_t users)
{
    if (node == &root) return;
    assert(node->users >= users);
    if (node->users -= users) return;
    while (node->names) drop_name(&node->names);
    if (node->links) tdelete(node, &linked, by_inode);
    free(node);
}
// NOLINTEND(misc-no-recursion)

struct node *node_find(struct node *parent, const char *name, const struct stat *st)
{
    struct node *node = known(st);
    if (!node) {
        node = must(malloc(sizeof *node));
        *node = (struct node){.inode = st->st_ino, .mode = st->st_mode, .fd = -1};
        node->size = S_ISREG(st->st_mode) ? (uint64_t)st->st_size : 0;
        must(tsearch(node, &linked, by_inode));
    }
    node->links = S_ISDIR(st->st_mode) ? 1 : (uint32_t)st->st_nlink;
    node->users++;
    add_name(node, parent, name);
    return node;
}

void node_unlinked(struct node *parent, const char *name, const struct stat *st)
{
    struct node *node = known(st);
    if (S_ISDIR(st->st_mode)) overlay_forget(st->st_ino);
    if (node && !--node->links) tdelete(node, &linked, by_inode);
    if (!node || node->links || !node->opens) room_return(S_ISREG(st->st_mode) ? (uint64_t)st->st_size : 0);
    if (node) drop_name(find_name(node, parent, name));
}

void node_renamed(struct node *from, const char *old, struct node *to, const char *name,
                  const struct stat *st)
{
    struct node *node = known(st);
    if (!node) return;
    add_name(node, to, name);
    drop_name(find_name(node, from, old));
}

/* ---- open files ---- */

bool node_open(struct node *node, bool writes)
{
    char path[DISK_PATH_CAP];
    int how = O_NOFOLLOW | O_NOATIME | (S_ISDIR(node->mode) ? O_RDONLY : O_RDWR);
    if (!node->opens && (!node_path(node, NULL, path) || (node->fd = openat(data, path, how)) < 0))
        return false;
    if (writes && !node->writers++) must(tsearch(node, &writing, by_inode));
    node->opens++;
    node->users++;
    return true;
}

void node_close(struct node *node, bool writes)
{
    assert(node->opens && node->writers >= writes);
    if (writes && !--node->writers) tdelete(node, &writing, by_inode);
    if (!--node->opens) close_fd(&node->fd);
    if (!node->opens && !node->links) room_return(node->size);
    node_release(node, 1);
}

static void list_writer(const void *item, VISIT when, void *paths)
{
    char path[DISK_PATH_CAP];
    if ((when == postorder || when == leaf) && node_path(*(struct node *const *)item, NULL, path))
        words_add(paths, path, strlen(path));
}

/* A mapping keeps its file open.  Closing any descriptor of a file waits until its pages are written. */
void disk_flush_mappings(const struct guest *g)
{
    struct words paths = {0};
    disk_lock();
    twalk_r(writing, list_writer, &paths);
    disk_unlock();
    for (size_t i = 0; i < paths.cnt; i++) {
        int fd = open_below(g->mounted, paths.items[i], O_RDONLY | O_NONBLOCK);
        close_fd(&fd);
    }
    words_free(&paths);
}
