#include "sinks/publish/pool_tree.h"

#include <stddef.h>

void pool_tree_insert(struct pool_node **root, struct pool_node *node, pool_before *before)
{
    while (*root && (*root)->priority > node->priority) root = &(*root)->child[before(*root, node)];
    /* The subtree that the node displaces is split into its two children. */
    struct pool_node **end[2] = {&node->child[0], &node->child[1]};
    for (struct pool_node *at = *root; at;) {
        bool higher = before(node, at);
        *end[higher] = at;
        end[higher] = &at->child[!higher];
        at = at->child[!higher];
    }
    *end[0] = *end[1] = NULL;
    *root = node;
}

void pool_tree_remove(struct pool_node **root, struct pool_node *node, pool_before *before)
{
    while (*root != node) root = &(*root)->child[before(*root, node)];
    struct pool_node *side[2] = {node->child[0], node->child[1]};
    while (side[0] && side[1]) {
        bool higher = side[1]->priority > side[0]->priority;
        *root = side[higher];
        root = &side[higher]->child[!higher];
        side[higher] = *root;
    }
    *root = side[0] ? side[0] : side[1];
}

struct pool_node *pool_tree_after(struct pool_node *root, const struct pool_node *node, pool_before *before)
{
    struct pool_node *found = NULL;
    while (root) {
        bool after = !node || before(node, root);
        if (after) found = root;
        root = root->child[!after];
    }
    return found;
}
