/* resolve.c: finds the node that a path names.  As in other WASI runtimes, no path leads above the directory that it starts from. */
#include "products/compute/wasi/adapter/system.h"

enum { SYMLINKS_MAX = 32 };

static bool is_dots(struct name name, uint32_t cnt)
{
    return name.len == cnt && name.text[0] == '.' && name.text[cnt - 1] == '.';
}

/* Replaces the first `end` bytes of the path with the target of a link. */
static enum wasi_errno splice_link(const struct node *link, char *path, uint32_t end, uint32_t *len)
{
    uint32_t rest = *len - end;
    if (link->size + rest > PATH_MAX) return ENAMETOOLONG;
    memmove(path + link->size, path + end, rest);
    content_read(link, (uint8_t *)path, 0, link->size);
    *len = link->size + rest;
    return OK;
}

static enum wasi_errno walk(struct node *base, uint32_t len, bool follow, struct location *at)
{
    char *path = at->path;
    at->directory = base;
    for (uint32_t next = 0, symlinks = 0;;) {
        uint32_t end = next;
        while (end < len && path[end] != '/') end++;
        at->name = (struct name){path + next, end - next};
        if (!at->name.len) return EPERM; /* an absolute path */
        if (at->name.len > DSDN_WASI_NAME_MAX) return ENAMETOOLONG;
        for (next = end; next < len && path[next] == '/';) next++;
        bool is_last = next == len;
        at->trailing_slash = end < len;

        at->entry = NULL;
        if (is_dots(at->name, 1)) {
            at->node = at->directory;
        } else if (is_dots(at->name, 2)) {
            if (at->directory == base) return EPERM;
            at->node = at->directory->parent;
        } else {
            at->entry = directory_find(at->directory, at->name);
            at->node = at->entry ? at->entry->node : NULL;
        }
        if (!at->node) return is_last ? OK : ENOENT;

        if (at->node->type == TYPE_SYMLINK && (follow || !is_last)) {
            enum wasi_errno error = ++symlinks > SYMLINKS_MAX ? ELOOP : splice_link(at->node, path, end, &len);
            if (error) return error;
            next = 0;
            continue;
        }
        if (at->trailing_slash && at->node->type != TYPE_DIRECTORY) return ENOTDIR;
        if (is_last) return OK;
        at->directory = at->node;
    }
}

enum wasi_errno resolve(uint32_t fd, uint32_t path, uint32_t len, bool follow, struct location *at)
{
    const struct descriptor *d = descriptor_get(fd);
    if (!d) return EBADF;
    if (!d->node || d->node->type != TYPE_DIRECTORY) return ENOTDIR;
    if (!len) return ENOENT;
    if (len > PATH_MAX) return ENAMETOOLONG;
    memmove(at->path, guest_memory(path, len), len);
    for (uint32_t i = 0; i < len; i++)
        if (!at->path[i]) return EINVAL;
    return walk(d->node, len, follow, at);
}
