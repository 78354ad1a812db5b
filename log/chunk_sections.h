/* chunk_sections.h: the tree of a large chunk, which is one above DSDN_CHUNK_MAX bytes.
 *
 * A section is 256 leaves, the last one fewer.  Its root is a node of the chunk's tree (chunk_tree.h), so its
 * leaf hashes and a short path can be checked without the other sections.  A small chunk is one section with
 * an empty path.  Nothing here allocates. */
#ifndef DSDN_LOG_CHUNK_SECTIONS_H
#define DSDN_LOG_CHUNK_SECTIONS_H

#include "log/chunk_tree.h"

#define DSDN_SECTION_LEAVES   DSDN_LEAVES_MAX
#define DSDN_SECTIONS_MAX     64u
#define DSDN_SECTION_PATH     6u                                        /* siblings above a section */
#define DSDN_LARGE_LEAVES_MAX (DSDN_SECTIONS_MAX * DSDN_SECTION_LEAVES) /* room for any chunk's leaves */
#define DSDN_LARGE_PATH       (DSDN_TREE_PATH + DSDN_SECTION_PATH)

struct dsdn_section {
    uint32_t number, leaf_cnt, path_cnt;
    uint8_t hashes[DSDN_SECTION_LEAVES][32];
    uint8_t path[DSDN_SECTION_PATH][32]; /* the siblings of its root, upwards */
};

static inline bool dsdn_size_is_large(uint64_t size)
{
    return size > DSDN_CHUNK_MAX;
}

static inline uint32_t dsdn_sections(uint32_t size)
{
    return size / DSDN_CHUNK_MAX + (size % DSDN_CHUNK_MAX != 0);
}

/* Bitmaps of leaves. */
static inline bool dsdn_leaf_bit(const uint8_t *bits, uint32_t leaf)
{
    return bits[leaf / 8] >> leaf % 8 & 1;
}

static inline void dsdn_leaf_bit_set(uint8_t *bits, uint32_t leaf, bool value)
{
    bits[leaf / 8] = (uint8_t)((bits[leaf / 8] & ~(1u << leaf % 8)) | (unsigned)value << leaf % 8);
}

/* How many leaves and siblings a section of a chunk of `size` bytes has.  No leaves: no such section. */
uint32_t dsdn_section_leaves(uint32_t size, uint32_t number);
uint32_t dsdn_section_siblings(uint32_t size, uint32_t number);

/* dsdn_sections_root is dsdn_leaves_root for 1 to DSDN_LARGE_LEAVES_MAX leaf hashes. */
void dsdn_sections_root(const uint8_t *hashes, uint32_t cnt, uint8_t root[32]);
/* dsdn_section_roots writes the root of each section, and returns their number. */
uint32_t dsdn_section_roots(const uint8_t *hashes, uint32_t cnt, uint8_t roots[][32]);

/* dsdn_section_make fills in a section from its leaf hashes and its path, and dsdn_section_cut from its leaf
 * hashes and the roots of all sections. */
void dsdn_section_make(struct dsdn_section *s, uint32_t size, uint32_t number, const uint8_t *hashes,
                       const uint8_t *path);
void dsdn_section_cut(struct dsdn_section *s, uint32_t size, uint32_t number, const uint8_t *hashes,
                      const uint8_t *roots);

/* dsdn_section_fold computes the chunk's leaf root from a section that was made for this size. */
void dsdn_section_fold(const struct dsdn_section *s, uint32_t size, uint8_t root[32]);
/* dsdn_section_valid: any section is part of the chunk with this size and leaf root. */
bool dsdn_section_valid(const struct dsdn_section *s, uint32_t size, const uint8_t root[32]);

/* dsdn_leaf_path and dsdn_block_path, up to the chunk's root.  `leaf` and `block` count from the start of the
 * chunk, and lie in the section. */
uint32_t dsdn_section_leaf_path(const struct dsdn_section *s, uint32_t leaf,
                                uint8_t path[DSDN_LARGE_PATH][32]);
uint32_t dsdn_section_block_path(const struct dsdn_section *s, const uint8_t *leaf, size_t leaf_len,
                                 uint32_t block, uint8_t path[DSDN_LARGE_PATH][32]);

#endif
