/* tree.h: the paths of /data, each with what it holds now and what the host has, as a hash for each block.
 *
 * There is one tree, which is updated in place.  It lists the entries whose two states may differ, so neither
 * an update on a disk nor a save looks at the others. */
#ifndef DSDN_COMPUTE_GUEST_SERVICE_TREE_H
#define DSDN_COMPUTE_GUEST_SERVICE_TREE_H

#include "products/compute/guest/disk/disk.h"
#include "products/compute/guest/service/service.h"
#include "log/error.h"

#include <sys/queue.h>

enum { TREE_HASH = 16, TREE_KEY = 16, DATA_MODE = 0755 };

/* A file, folder or link at one moment.  It never changes once it is read. */
struct item {
    struct item_facts {
        uint64_t inode, size;
        int64_t mtime_ns;
        uint32_t mode, path_len;
    } is;
    unsigned users;
    /* Only without a disk. */
    bool at_rest; /* it cannot change without getting a new ctime or atime */
    int64_t ctime_ns, atime_ns;
    uint8_t hashes[][TREE_HASH];
};

struct tree_entry {
    const char *path;         /* relative to /data */
    struct item *now, *saved; /* NULL: it does not exist */
    struct tree_entry *parent;
    LIST_HEAD(, tree_entry) children;
    LIST_ENTRY(tree_entry) sibling, same_inode;
    struct tree_entry *next_pending;
    unsigned generation; /* of the last update that found it */
    bool is_pending;
};

struct inode {
    uint64_t number;
    struct item *item; /* the newest */
    LIST_HEAD(, tree_entry) names;
    struct inode *next_doubtful;
    bool is_doubtful;
};

struct tree {
    struct tree_entry root;
    void *by_path, *by_inode;
    struct tree_entry *pending;
    struct inode *doubtful; /* those that have lost a name */
    uint8_t key[TREE_KEY];  /* secret, so that no visitor can make blocks collide */
    unsigned generation;
    bool is_read;
};

static inline size_t item_block_cnt(const struct item *item)
{
    return (item->is.size + DSDN_GUEST_BLOCK - 1) / DSDN_GUEST_BLOCK;
}

/* ---- tree.c ---- */

/* A new item has no user. */
struct item *item_new(struct item_facts is);
/* item_assign makes *slot a user of `item`, which may be NULL, in place of what it had. */
void item_assign(struct item **slot, struct item *item);
bool item_has_same_entry(const struct item *a, const struct item *b);

struct tree *tree_new(void);
struct tree_entry *tree_find(const struct tree *tree, const char *path);
/* tree_add finds an entry, or adds it and its parents. */
struct tree_entry *tree_add(struct tree *tree, const char *path);
void tree_set_now(struct tree *tree, struct tree_entry *entry, struct item *item);
/* An inode without names stays known until tree_forget_inodes, because it may turn up at another path. */
const struct inode *tree_inode(const struct tree *tree, uint64_t number);
void tree_forget_inodes(struct tree *tree);
/* tree_settle leaves only entries pending whose states differ.  It frees those that have neither. */
void tree_settle(struct tree *tree);
/* tree_list returns all entries, or the pending ones, by path and so parents first.  Free the array. */
struct tree_entry **tree_list(const struct tree *tree, bool all, size_t *cnt);

/* ---- reading.c ---- */

enum tree_reading {
    READ_CHANGES,
    READ_ALL,     /* list a disk afresh, and without one read every file */
    READ_RESTORED /* likewise, and leave nothing out, since the host has it all */
};

/* tree_update needs the disk's lock, or else all processes to be frozen. */
int tree_update(struct service *s, enum tree_reading how, struct dsdn_error *error);

/* ---- baseline.c ---- */

/* After a restore, /data is the state `id`. */
int baseline_begin(struct service *s, uint64_t id, struct dsdn_error *error);
/* baseline_resume takes /data as the disk has it, and sets *id to the state that the disk remembers. */
int baseline_resume(struct service *s, uint64_t *id, struct dsdn_error *error);
/* baseline_keep remembers that the saved items are the state `id`. */
void baseline_keep(const struct service *s, uint64_t id);
/* baseline_seal syncs the disk, and spares the next guest from reading it if nothing changes until then. */
int baseline_seal(const struct service *s, struct dsdn_error *error);

#endif
