#include "products/storage/formats/arweave/tree.h"

#include "log/hash.h"

/* A leaf is two words: the hash of its chunk and its end.  A branch is three: its children and the end of the
 * left one. */
enum { CHUNK_MIN = 32 << 10, WORD = 32, LEAF_LEN = 2 * WORD, BRANCH_LEN = 3 * WORD };

size_t arweave_chunk_len(uint64_t left, bool balanced)
{
    if (left <= ARWEAVE_CHUNK_MAX) return (size_t)left;
    return balanced && left - ARWEAVE_CHUNK_MAX < CHUNK_MIN ? (size_t)(left + 1) / 2 : ARWEAVE_CHUNK_MAX;
}

size_t arweave_tree_node_cap(uint64_t size)
{
    return 2 * (size_t)(size / ARWEAVE_CHUNK_MAX + 1);
}

static void put_offset(uint64_t offset, uint8_t word[WORD])
{
    for (size_t i = WORD; i--; offset >>= 8) word[i] = (uint8_t)offset;
}

static void put_leaf(struct dsdn_view chunk, uint64_t end, uint8_t words[LEAF_LEN])
{
    dsdn_sha256(chunk.bytes, chunk.len, words);
    put_offset(end, words + WORD);
}

static void put_branch(const struct arweave_node *left, const struct arweave_node *right,
                       uint8_t words[BRANCH_LEN])
{
    memcpy(words, left->id, WORD);
    memcpy(words + WORD, right->id, WORD);
    put_offset(left->end, words + BRANCH_LEN - WORD);
}

static void push(struct arweave_tree *tree, struct arweave_node node, const uint8_t *words, size_t len)
{
    uint8_t hashes[BRANCH_LEN];
    for (size_t at = 0; at < len; at += WORD) dsdn_sha256(words + at, WORD, hashes + at);
    dsdn_sha256(hashes, len, node.id);
    tree->stack[tree->depth++] = node;
    if (tree->nodes) tree->nodes[tree->node_cnt++] = node;
}

static void join_last_two(struct arweave_tree *tree)
{
    uint8_t words[BRANCH_LEN];
    tree->depth -= 2;
    const struct arweave_node *left = &tree->stack[tree->depth], *right = left + 1;
    put_branch(left, right, words);
    push(tree, (struct arweave_node){.end = right->end, .leaf_cnt = left->leaf_cnt + right->leaf_cnt}, words,
         sizeof words);
}

static uint64_t size_of(const struct arweave_tree *tree)
{
    return tree->depth ? tree->stack[tree->depth - 1].end : 0;
}

void arweave_tree_add(struct arweave_tree *tree, struct dsdn_view chunk)
{
    uint8_t words[LEAF_LEN];
    const struct arweave_node leaf = {.end = size_of(tree) + chunk.len, .leaf_cnt = 1};
    put_leaf(chunk, leaf.end, words);
    push(tree, leaf, words, sizeof words);
    while (tree->depth > 1 && tree->stack[tree->depth - 1].leaf_cnt == tree->stack[tree->depth - 2].leaf_cnt)
        join_last_two(tree);
}

static const uint8_t *join_all(struct arweave_tree *tree)
{
    while (tree->depth > 1) join_last_two(tree);
    return tree->stack[0].id;
}

void arweave_tree_finish(struct arweave_tree *tree, uint8_t root[32])
{
    if (size_of(tree) % ARWEAVE_CHUNK_MAX == 0)
        arweave_tree_add(tree, (struct dsdn_view){(const uint8_t *)"", 0});
    memcpy(root, join_all(tree), WORD);
}

bool arweave_tree_matches(const struct arweave_tree *tree, const uint8_t root[32])
{
    struct arweave_tree usual = *tree, bare = *tree;
    uint8_t found[32];
    usual.nodes = bare.nodes = NULL;
    arweave_tree_finish(&usual, found);
    return dsdn_equal32(found, root) || (bare.depth && dsdn_equal32(join_all(&bare), root));
}

size_t arweave_tree_prove(const struct arweave_tree *tree, uint64_t offset, struct dsdn_view chunk,
                          uint8_t proof[ARWEAVE_PROOF_MAX])
{
    const struct arweave_node *node = &tree->nodes[tree->node_cnt - 1];
    size_t len = 0;
    for (; node->leaf_cnt > 1; len += BRANCH_LEN) {
        const struct arweave_node *right = node - 1, *left = node - 2 * right->leaf_cnt;
        put_branch(left, right, proof + len);
        node = offset < left->end ? left : right;
    }
    put_leaf(chunk, node->end, proof + len);
    return len + LEAF_LEN;
}
