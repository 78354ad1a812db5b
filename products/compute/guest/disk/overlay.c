/* overlay.c: what overlayfs needs of its upper layer, without asking it of the node's file system.  A
 * whiteout is stored as a pipe with a mode of its own, and opaque folders are known only in memory. */
#include "products/compute/guest/disk/private.h"

#include <errno.h>
#include <search.h>

enum { SETXATTR_HEAD = 8 /* without FUSE_SETXATTR_EXT */ };

static bool is_plain;
static void *opaque; /* the keys are inode numbers */

void disk_be_plain(void)
{
    is_plain = true;
}

bool overlay_is_served(void)
{
    return !is_plain;
}

bool disk_is_opaque(uint64_t inode)
{
    return tfind(inode_key(inode), &opaque, by_inode_key);
}

void overlay_forget(uint64_t inode)
{
    tdelete(inode_key(inode), &opaque, by_inode_key);
}

/* Returns what follows the prefix of overlayfs, or NULL. */
static const char *mark_of(const char *name)
{
    const char *dot = strchr(name, '.');
    return dot && strncmp(dot, ".overlay.", strlen(".overlay.")) == 0 ? dot + strlen(".overlay.") : NULL;
}

static bool get_opaque(struct request *r)
{
    bool asks_for_size = !((const struct fuse_getxattr_in *)r->in)->size;
    if (asks_for_size)
        ((struct fuse_getxattr_out *)r->out)->size = 1;
    else
        *(char *)r->out = 'y';
    r->out_len = asks_for_size ? sizeof(struct fuse_getxattr_out) : 1;
    return true;
}

/* The other marks only keep inode numbers constant, and are dropped. */
bool overlay_attribute(struct request *r, const struct node *node)
{
    const uint32_t opcode = r->head->opcode;
    size_t head_len = opcode == FUSE_SETXATTR   ? SETXATTR_HEAD
                      : opcode == FUSE_GETXATTR ? sizeof(struct fuse_getxattr_in)
                                                : 0;
    const char *mark = mark_of((const char *)r->in + head_len);
    if (is_plain || !mark) return errno = is_plain ? ENOSYS : EOPNOTSUPP, false;
    bool means_opaque = S_ISDIR(node->mode) && strcmp(mark, "opaque") == 0;
    if (opcode == FUSE_GETXATTR)
        return means_opaque && disk_is_opaque(node->inode) ? get_opaque(r) : (errno = ENODATA, false);
    if (means_opaque && opcode == FUSE_SETXATTR) must(tsearch(inode_key(node->inode), &opaque, by_inode_key));
    if (means_opaque && opcode == FUSE_REMOVEXATTR) overlay_forget(node->inode);
    return true;
}
