/* tree.h: the tree over an area (roles/wasm/area.h), kept, so that only what changed is hashed. */
#ifndef DSDN_SINKS_WASM_TREE_H
#define DSDN_SINKS_WASM_TREE_H

#include "roles/wasm/area.h"

/* Levels lie one behind the other, each with room for an even number of nodes: two children are 64 bytes. */
struct wasm_tree {
    uint32_t pages; /* room: a power of two, at least 2 */
    uint8_t (*nodes)[32];
    uint32_t *changed; /* scratch */
};

/* wasm_tree_init makes the tree of an area of zeros that has at most `bytes` bytes; false without memory. */
bool wasm_tree_init(struct wasm_tree *tree, uint64_t bytes);
bool wasm_tree_copy(struct wasm_tree *tree, const struct wasm_tree *from);
void wasm_tree_free(struct wasm_tree *tree);

struct wasm_page {
    uint32_t number;
    const uint8_t *bytes; /* DSDN_WASM_PAGE; NULL: zeros */
};
/* Takes in pages, by ascending numbers. */
void wasm_tree_update(struct wasm_tree *tree, const struct wasm_page *pages, uint32_t cnt);
/* Any node; level 20, number 0 is the root. */
const uint8_t *wasm_tree_node(const struct wasm_tree *tree, uint32_t level, uint32_t number);

#endif
