/* tree.h: what /data held at one moment, as a hash for each block.  A tree never changes once it is read. */
#ifndef DSDN_GUEST_SERVICE_TREE_H
#define DSDN_GUEST_SERVICE_TREE_H

#include "guest/disk/disk.h"
#include "guest/service/service.h"
#include "log/error.h"

enum { TREE_HASH = 16, TREE_KEY = 16 };

struct item {
    struct item_facts {
        uint64_t inode, size;
        int64_t mtime_ns;
        uint32_t mode, path_len;
    } is;
    char *path; /* relative to /data */
    uint8_t (*hashes)[TREE_HASH];
    /* Only without a disk. */
    int64_t ctime_ns, atime_ns;
    bool at_rest; /* it cannot change without getting a new ctime or atime */
};

struct tree {
    struct item *items; /* by path, and so parents first */
    size_t cnt, cap;
    uint8_t key[TREE_KEY]; /* secret, so that no visitor can make blocks collide */
    unsigned generation, users;
};

static inline size_t item_block_cnt(const struct item *item)
{
    return (item->is.size + DSDN_GUEST_BLOCK - 1) / DSDN_GUEST_BLOCK;
}

/* ---- tree.c ---- */

/* tree_new makes an empty tree with the key of `like`, or a new one.  It has one user. */
struct tree *tree_new(const struct tree *like);
struct item *tree_add(struct tree *tree, struct item_facts is, const char *path);
/* tree_assign makes *slot a user of `tree`, which may be NULL, in place of what it had. */
void tree_assign(struct tree **slot, struct tree *tree);
/* tree_counterpart returns the item with the same path and type, or NULL.  The tree may be NULL. */
const struct item *tree_counterpart(const struct tree *tree, const struct item *item);
bool item_has_same_entry(const struct item *a, const struct item *b);

/* tree_update brings s->latest up to date.  It needs the disk's lock, or else all processes to be frozen.
 * `thorough`: it lists a disk afresh, and without one reads every file. */
int tree_update(struct service *s, bool thorough, struct dsdn_error *error);

/* ---- baseline.c ---- */

/* After a restore, /data is the state `id`. */
int baseline_begin(struct service *s, uint64_t id, struct dsdn_error *error);
/* baseline_resume takes /data as the disk has it, and sets *id to the state that the disk remembers. */
int baseline_resume(struct service *s, uint64_t *id, struct dsdn_error *error);
/* baseline_keep remembers that s->saved is the state `id`. */
void baseline_keep(const struct service *s, uint64_t id);
/* baseline_seal syncs the disk, and spares the next guest from reading it if nothing changes until then. */
int baseline_seal(const struct service *s, struct dsdn_error *error);

#endif
