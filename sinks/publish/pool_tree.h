/* pool_tree.h: an ordered set whose nodes are embedded in its elements, so that it never allocates.
 *
 * It is a treap (Seidel and Aragon, "Randomized Search Trees", 1996): every operation takes O(log n) expected steps.  An empty tree
 * is a NULL root. */
#ifndef DSDN_SINKS_PUBLISH_POOL_TREE_H
#define DSDN_SINKS_PUBLISH_POOL_TREE_H

#include <stdbool.h>
#include <stdint.h>

struct pool_node {
    struct pool_node *child[2]; /* lower, higher */
    uint64_t priority;          /* random; set by the owner before the first insertion */
};

/* A strict total order.  The key of a node must not change while the node is in a tree. */
typedef bool pool_before(const struct pool_node *a, const struct pool_node *b);

void pool_tree_insert(struct pool_node **root, struct pool_node *node, pool_before *before);
/* The node must be in the tree. */
void pool_tree_remove(struct pool_node **root, struct pool_node *node, pool_before *before);
/* pool_tree_after returns the first node after `node`, which need not be in the tree; with NULL the first of all. */
struct pool_node *pool_tree_after(struct pool_node *root, const struct pool_node *node, pool_before *before);

#endif
