#include "sinks/wasm/tree.h"

#include <stdlib.h>

#include "log/hash.h"

#define GROUP 64u /* messages that are hashed at a time */

static const uint8_t zeros[DSDN_WASM_PAGE];

/* Nodes that a level has room for. */
static uint32_t width(const struct wasm_tree *tree, uint32_t level)
{
    uint32_t nodes = tree->pages >> level;
    return nodes > 2 ? nodes : 2;
}

/* Nodes of the levels below. */
static size_t before(const struct wasm_tree *tree, uint32_t level)
{
    size_t nodes = 0;
    for (uint32_t i = 0; i < level; i++) nodes += width(tree, i);
    return nodes;
}

static size_t room(const struct wasm_tree *tree)
{
    return before(tree, DSDN_WASM_LEVELS + 1);
}

bool wasm_tree_init(struct wasm_tree *tree, uint64_t bytes)
{
    tree->pages = 2;
    tree->nodes = NULL;
    while ((uint64_t)tree->pages * DSDN_WASM_PAGE < bytes) tree->pages *= 2;
    tree->nodes = calloc(room(tree), sizeof *tree->nodes);
    tree->changed = malloc(tree->pages * sizeof *tree->changed);
    return tree->nodes && tree->changed;
}

bool wasm_tree_copy(struct wasm_tree *tree, const struct wasm_tree *from)
{
    if (!wasm_tree_init(tree, (uint64_t)from->pages * DSDN_WASM_PAGE)) return false;
    memcpy(tree->nodes, from->nodes, room(from) * sizeof *from->nodes);
    return true;
}

void wasm_tree_free(struct wasm_tree *tree)
{
    free(tree->nodes);
    free(tree->changed);
    memset(tree, 0, sizeof *tree);
}

static void hash_pages(uint8_t (*nodes)[32], const struct wasm_page *pages, uint32_t cnt)
{
    struct dsdn_sha256_job jobs[GROUP];
    uint32_t job_cnt = 0;
    for (uint32_t i = 0; i < cnt; i++) {
        uint8_t *out = nodes[pages[i].number];
        if (pages[i].bytes && memcmp(pages[i].bytes, zeros, sizeof zeros) != 0)
            jobs[job_cnt++] = (struct dsdn_sha256_job){
                .head = zeros, .head_len = 1, .body = pages[i].bytes, .body_len = DSDN_WASM_PAGE, .out = out};
        else
            memset(out, 0, 32);
    }
    dsdn_sha256_many(jobs, job_cnt);
}

void wasm_tree_update(struct wasm_tree *tree, const struct wasm_page *pages, uint32_t cnt)
{
    uint8_t(*nodes)[32] = tree->nodes;
    for (uint32_t i = 0; i < cnt; i += GROUP) hash_pages(nodes, pages + i, cnt - i < GROUP ? cnt - i : GROUP);
    for (uint32_t i = 0; i < cnt; i++) tree->changed[i] = pages[i].number;
    for (uint32_t level = 0; cnt && level < DSDN_WASM_LEVELS; level++) {
        uint8_t(*up)[32] = nodes + width(tree, level);
        const uint8_t *in[GROUP];
        uint8_t *out[GROUP];
        uint32_t parents = 0, job_cnt = 0;
        for (uint32_t i = 0; i < cnt; i++) {
            uint32_t parent = tree->changed[i] / 2;
            if (parents && tree->changed[parents - 1] == parent) continue;
            tree->changed[parents++] = parent;
            const uint8_t *children = nodes[2ull * parent];
            if (dsdn_zero32(children) && dsdn_zero32(children + 32)) {
                memset(up[parent], 0, 32);
                continue;
            }
            in[job_cnt] = children;
            out[job_cnt++] = up[parent];
            if (job_cnt < GROUP) continue;
            dsdn_sha256_nodes((uint8_t)(level + 1), in, out, job_cnt);
            job_cnt = 0;
        }
        dsdn_sha256_nodes((uint8_t)(level + 1), in, out, job_cnt);
        cnt = parents;
        nodes = up;
    }
}

const uint8_t *wasm_tree_node(const struct wasm_tree *tree, uint32_t level, uint32_t number)
{
    return number < width(tree, level) ? tree->nodes[before(tree, level) + number] : zeros;
}
