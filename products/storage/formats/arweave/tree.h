/* tree.h: the chunks of a transaction's data, their Merkle root (data_root) and their proofs (data_path). */
#ifndef DSDN_STORAGE_FORMATS_ARWEAVE_TREE_H
#define DSDN_STORAGE_FORMATS_ARWEAVE_TREE_H

#include "log/base.h"

enum {
    ARWEAVE_CHUNK_MAX = 256 << 10,
    ARWEAVE_DEPTH_MAX = 64,
    ARWEAVE_PROOF_MAX = ARWEAVE_DEPTH_MAX * 96 + 64,
};

/* arweave_chunk_len is the length of the next chunk when `left` bytes remain.  Clients split data `balanced`:
 * a last chunk below 32 KiB is evened out with the one before.  Nodes do not. */
size_t arweave_chunk_len(uint64_t left, bool balanced);

struct arweave_node {
    uint8_t id[32];
    uint64_t end; /* offset after its last byte */
    uint64_t leaf_cnt;
};

/* Starts zeroed.  For proofs, the caller first points `nodes` at room for arweave_tree_node_cap(size). */
struct arweave_tree {
    struct arweave_node stack[ARWEAVE_DEPTH_MAX];
    size_t depth;
    struct arweave_node *nodes; /* in post-order */
    size_t node_cnt;
};

size_t arweave_tree_node_cap(uint64_t size);
void arweave_tree_add(struct arweave_tree *tree, struct dsdn_view chunk);
/* arweave_tree_finish gives the root.  As usual, it adds an empty leaf if the data is a whole number of full
 * chunks. */
void arweave_tree_finish(struct arweave_tree *tree, uint8_t root[32]);
/* arweave_tree_matches compares an unfinished tree with a root, with or without that leaf. */
bool arweave_tree_matches(const struct arweave_tree *tree, const uint8_t root[32]);
/* arweave_tree_prove writes the proof of the chunk at `offset` of a finished tree, and returns its length. */
size_t arweave_tree_prove(const struct arweave_tree *tree, uint64_t offset, struct dsdn_view chunk,
                          uint8_t proof[ARWEAVE_PROOF_MAX]);

#endif
