/* chunk_tree.h: the tree over the bytes of a chunk (docs/rules/storage.md, "Tree"): what proves that
 * somebody has them, and lets each leaf be checked when it arrives.
 *
 *     chunk   |-------- leaf 0 --------|-------- leaf 1 --------|--- leaf 2 ---|
 *     blocks  |1024|1024|  ...         |1024|1024|  ...         |1024| ... |376|
 *
 * A block has the hash SHA-256(00 || bytes), a node SHA-256(01 || left || right); the shape is that of RFC
 * 9162, section 2.1.1.  A leaf is a power of two of blocks, so the hash of a leaf is a node of the tree over
 * all blocks, and a tree over leaves has the same root.  Pure; nothing here allocates. */
#ifndef DSDN_LOG_CHUNK_TREE_H
#define DSDN_LOG_CHUNK_TREE_H

#include "log/hash.h"

#define DSDN_CHUNK_MAX  (64u << 20)  /* bytes */
#define DSDN_TREE_BLOCK 1024u        /* bytes of a block */
#define DSDN_LEAF_BYTES (256u << 10) /* leaf_size of chunks that this program declares: the unit of transfer */
#define DSDN_LEAVES_MAX (DSDN_CHUNK_MAX / DSDN_LEAF_BYTES)
#define DSDN_TREE_PATH  17u /* hashes of the longest path of a chunk: a block and 16 siblings */

/* The largest chunk from protocol 6.0.0 on: the most whole leaves whose size fits 32 bits. */
#define DSDN_CHUNK_LARGE_MAX 0xFFFC0000u

/* dsdn_leaf_hash: of one leaf, 1 to DSDN_LEAF_BYTES bytes.  All leaves of a chunk but the last have full
 * length. */
void dsdn_leaf_hash(const uint8_t *bytes, size_t len, uint8_t hash[32]);

/* dsdn_leaf_hash_on does so, and goes on with a hash of the whole chunk, of which the leaf is the next piece. */
void dsdn_leaf_hash_on(const uint8_t *bytes, size_t len, uint8_t hash[32], struct dsdn_sha256 *whole);

/* dsdn_leaves_root: of a chunk, from its cnt (1 to DSDN_LEAVES_MAX) leaf hashes, one behind the other. */
void dsdn_leaves_root(const uint8_t *hashes, uint32_t cnt, uint8_t root[32]);

/* dsdn_block_path writes what ReplicaAdded shows of one block: its hash, then the siblings upwards; returns
 * how many hashes.  `leaf` is the leaf that block stands in, of leaf_len bytes; `block` its number in the
 * chunk; `hashes` those of all cnt leaves. */
uint32_t dsdn_block_path(const uint8_t *leaf, size_t leaf_len, uint32_t block, const uint8_t *hashes,
                         uint32_t cnt, uint8_t path[DSDN_TREE_PATH][32]);

/* dsdn_leaf_path is the same of a whole leaf, which a first proof shows. */
uint32_t dsdn_leaf_path(const uint8_t *hashes, uint32_t cnt, uint32_t leaf, uint8_t path[DSDN_TREE_PATH][32]);

#endif
