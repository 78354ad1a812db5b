/* tree.c: the entries of a tree, and their indexes. */
#include "products/compute/guest/service/tree.h"

#include "log/array.h"

#include <assert.h>
#include <search.h>
#include <stdlib.h>
#include <sys/random.h>
#include <unistd.h>

/* ---- items ---- */

struct item *item_new(struct item_facts is)
{
    struct item *item = must(calloc(1, sizeof *item + item_block_cnt(&(struct item){.is = is}) * TREE_HASH));
    item->is = is;
    return item;
}

void item_assign(struct item **slot, struct item *item)
{
    struct item *old = *slot;
    if (item) item->users++;
    *slot = item;
    if (old && !--old->users) free(old);
}

/* A directory's time changes with every temporary file, which is not worth a save. */
bool item_has_same_entry(const struct item *a, const struct item *b)
{
    return a->is.mode == b->is.mode && a->is.size == b->is.size &&
           (S_ISDIR(a->is.mode) || a->is.mtime_ns == b->is.mtime_ns);
}

static bool are_equal(const struct item *a, const struct item *b)
{
    if (!a || !b) return a == b;
    return item_has_same_entry(a, b) && memcmp(a->hashes, b->hashes, item_block_cnt(a) * TREE_HASH) == 0;
}

/* ---- inodes ---- */

static int by_number(const void *a, const void *b)
{
    uint64_t left = ((const struct inode *)a)->number, right = ((const struct inode *)b)->number;
    return (left > right) - (left < right);
}

static struct inode *find_inode(const struct tree *tree, uint64_t number)
{
    struct inode **found = tfind(&(struct inode){.number = number}, &tree->by_inode, by_number);
    return found ? *found : NULL;
}

const struct inode *tree_inode(const struct tree *tree, uint64_t number)
{
    return find_inode(tree, number);
}

static void add_name(struct tree *tree, struct tree_entry *entry)
{
    struct inode *inode = find_inode(tree, entry->now->is.inode);
    if (!inode) {
        inode = must(calloc(1, sizeof *inode));
        inode->number = entry->now->is.inode;
        must(tsearch(inode, &tree->by_inode, by_number));
    }
    item_assign(&inode->item, entry->now);
    LIST_INSERT_HEAD(&inode->names, entry, same_inode);
}

static void remove_name(struct tree *tree, struct tree_entry *entry)
{
    struct inode *inode = find_inode(tree, entry->now->is.inode);
    assert(inode);
    LIST_REMOVE(entry, same_inode);
    if (inode->is_doubtful) return;
    inode->is_doubtful = true;
    inode->next_doubtful = tree->doubtful;
    tree->doubtful = inode;
}

void tree_forget_inodes(struct tree *tree)
{
    for (struct inode *inode; (inode = tree->doubtful);) {
        tree->doubtful = inode->next_doubtful;
        inode->is_doubtful = false;
        if (!LIST_EMPTY(&inode->names)) continue;
        tdelete(inode, &tree->by_inode, by_number);
        item_assign(&inode->item, NULL);
        free(inode);
    }
}

/* ---- entries ---- */

struct tree *tree_new(void)
{
    struct tree *tree = must(calloc(1, sizeof *tree));
    if (getrandom(tree->key, sizeof tree->key, 0) != sizeof tree->key) _exit(1);
    return tree;
}

static int by_path(const void *a, const void *b)
{
    return strcmp(((const struct tree_entry *)a)->path, ((const struct tree_entry *)b)->path);
}

struct tree_entry *tree_find(const struct tree *tree, const char *path)
{
    struct tree_entry **found = tfind(&(struct tree_entry){.path = path}, &tree->by_path, by_path);
    return found ? *found : NULL;
}

static void make_pending(struct tree *tree, struct tree_entry *entry)
{
    if (entry->is_pending) return;
    entry->is_pending = true;
    entry->next_pending = tree->pending;
    tree->pending = entry;
}

/* The length of a path bounds the depth. */
// NOLINTNEXTLINE(misc-no-recursion)
struct tree_entry *tree_add(struct tree *tree, const char *path)
{
    struct tree_entry *entry = tree_find(tree, path);
    if (entry) return entry;
    entry = must(calloc(1, sizeof *entry + strlen(path) + 1));
    char *copy = memcpy(entry + 1, path, strlen(path) + 1), *slash = strrchr(copy, '/');
    entry->path = copy;
    entry->parent = &tree->root;
    if (slash) {
        *slash = 0;
        entry->parent = tree_add(tree, copy);
        *slash = '/';
    }
    LIST_INSERT_HEAD(&entry->parent->children, entry, sibling);
    must(tsearch(entry, &tree->by_path, by_path));
    make_pending(tree, entry);
    return entry;
}

void tree_set_now(struct tree *tree, struct tree_entry *entry, struct item *item)
{
    if (entry->now) remove_name(tree, entry);
    item_assign(&entry->now, item);
    if (item) add_name(tree, entry);
    make_pending(tree, entry);
}

static bool is_unused(const struct tree_entry *entry)
{
    return entry->parent && !entry->now && !entry->saved && !entry->is_pending &&
           LIST_EMPTY(&entry->children);
}

static void free_unused(struct tree *tree, struct tree_entry *entry)
{
    for (struct tree_entry *parent; is_unused(entry); entry = parent) {
        parent = entry->parent;
        LIST_REMOVE(entry, sibling);
        tdelete(entry, &tree->by_path, by_path);
        free(entry);
    }
}

void tree_settle(struct tree *tree)
{
    for (struct tree_entry **link = &tree->pending, *entry; (entry = *link);) {
        if (!are_equal(entry->now, entry->saved)) {
            link = &entry->next_pending;
            continue;
        }
        *link = entry->next_pending;
        entry->is_pending = false;
        item_assign(&entry->saved, entry->now);
        free_unused(tree, entry);
    }
}

/* ---- lists ---- */

struct list {
    struct tree_entry **entries;
    size_t cnt, cap;
};

static void append(struct list *list, struct tree_entry *entry)
{
    must_fit(ARRAY_ADD(list->entries, list->cnt, list->cap, entry));
}

static void append_in_order(const void *node, VISIT when, void *list)
{
    if (when == postorder || when == leaf) append(list, *(struct tree_entry *const *)node);
}

static int by_listed_path(const void *a, const void *b)
{
    return by_path(*(struct tree_entry *const *)a, *(struct tree_entry *const *)b);
}

struct tree_entry **tree_list(const struct tree *tree, bool all, size_t *cnt)
{
    struct list list = {0};
    if (all) {
        twalk_r(tree->by_path, append_in_order, &list);
    } else if (tree->pending) {
        for (struct tree_entry *entry = tree->pending; entry; entry = entry->next_pending)
            append(&list, entry);
        qsort(list.entries, list.cnt, sizeof(struct tree_entry *), by_listed_path);
    }
    *cnt = list.cnt;
    return list.entries;
}
