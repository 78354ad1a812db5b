/* private.h: what the files of products/compute/guest/disk/ share.  All of it needs the lock.  Failures leave
 * errno. */
#ifndef DSDN_COMPUTE_GUEST_DISK_PRIVATE_H
#define DSDN_COMPUTE_GUEST_DISK_PRIVATE_H

#include "products/compute/guest/disk/disk.h"

#include <linux/fuse.h>

enum { DISK_PATH_CAP = DSDN_GUEST_PATH_MAX + 1, DISK_TRANSFER_MAX = 256 << 10 };

/* For sets of inode numbers in the trees of search.h. */
static inline const void *inode_key(uint64_t inode)
{
    return (const void *)(uintptr_t)inode; // NOLINT(performance-no-int-to-ptr)
}

static inline int by_inode_key(const void *a, const void *b)
{
    return ((uintptr_t)a > (uintptr_t)b) - ((uintptr_t)a < (uintptr_t)b);
}

/* ---- nodes.c ---- */

/* An inode that the kernel knows. */
struct node {
    uint64_t inode, size;
    uint32_t mode, links;
    uint64_t users; /* the kernel's lookups, open files, and the names within a directory */
    struct name *names;
    int fd; /* while it is open */
    uint32_t opens, writers;
};

void nodes_open(int data);
struct node *node_of(uint64_t id);
uint64_t node_id(const struct node *node);
/* node_path gives the path of a node, or of `name` within it, relative to /data. */
bool node_path(const struct node *node, const char *name, char path[DISK_PATH_CAP]);
/* node_find counts as a lookup. */
struct node *node_find(struct node *parent, const char *name, const struct stat *st);
void node_release(struct node *node, uint64_t users);
/* These two follow an operation that has succeeded.  `st` is from before it. */
void node_unlinked(struct node *parent, const char *name, const struct stat *st);
void node_renamed(struct node *from, const char *old, struct node *to, const char *name,
                  const struct stat *st);
bool node_open(struct node *node, bool writes);
void node_close(struct node *node, bool writes);

/* ---- room.c ---- */

bool room_open(int data, const struct dsdn_guest_job *job);
/* room_use_reserve says whether the present request may use DISK_RESERVE. */
void room_use_reserve(bool may);
/* room_claim counts another name of a file of that size, and room_return one less. */
bool room_claim(uint64_t size);
void room_return(uint64_t size);
/* room_resize counts a new size and sets it.  Shrinking cannot fail. */
bool room_resize(struct node *node, uint64_t size);
/* room_note takes the errno of a failed operation on the store. */
void room_note(int errno_value);

/* ---- changes.c: each is called before the change, which must not happen after a failure ---- */

void changes_open(int store);
/* A change of names also calls disk_touch, once it has succeeded. */
bool changes_begin(void);
bool changes_note_attributes(const struct node *node);
/* The inode is new, or cut to that size. */
bool changes_note_cut(const struct node *node, uint64_t size);
bool changes_note_write(const struct node *node, uint64_t begin, uint64_t end);

/* ---- hold.c ---- */

/* Call it before the threads start, so that they have the same spool. */
bool holds_open(int store);
/* holds_protect puts aside what a save needs of that range.  A failure fails the save, not the write. */
void holds_protect(const struct node *node, uint64_t begin, uint64_t end);

/* ---- syncs.c ---- */

void syncs_note(const struct node *node);
/* A name of this file has been renamed or removed.  `st` is from before that. */
void syncs_note_name(const struct stat *st, bool is_removed);

/* ---- operations.c ---- */

struct request {
    const struct fuse_in_header *head;
    const void *in; /* followed by a zero byte */
    void *out;      /* zeroed for any struct of the protocol, and with room for DISK_TRANSFER_MAX bytes */
    size_t out_len;
};

void operations_open(int data);
bool operations_do(struct request *request);

/* ---- overlay.c ---- */

enum { WHITEOUT_MODE = S_IFIFO | S_ISVTX };

bool overlay_is_served(void);
/* overlay_attribute gets, sets or removes an extended attribute. */
bool overlay_attribute(struct request *r, const struct node *node);
void overlay_forget(uint64_t inode);

#endif
