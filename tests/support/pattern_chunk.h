/* pattern_chunk.h: a chunk of whole leaves that repeat with a period of seven, so that even the largest takes
 * little memory and time. */
#ifndef DSDN_TESTS_PATTERN_CHUNK_H
#define DSDN_TESTS_PATTERN_CHUNK_H

#include "log/chunk_sections.h"

enum { PERIOD = 7 };

struct pattern {
    uint32_t size, leaf_cnt;
    uint8_t leaves[PERIOD][DSDN_LEAF_BYTES];
    uint8_t hashes[DSDN_LARGE_LEAVES_MAX][32], roots[DSDN_SECTIONS_MAX][32], root[32];
};

static inline void pattern_fill(struct pattern *p, uint32_t seed)
{
    for (uint32_t i = 0; i < PERIOD; i++)
        for (uint32_t at = 0; at < DSDN_LEAF_BYTES; at += DSDN_TREE_BLOCK)
            dsdn_store32(p->leaves[i] + at, seed << 24 | at | i);
}

static inline void pattern_hash(struct pattern *p, uint32_t size)
{
    p->size = size;
    p->leaf_cnt = size / DSDN_LEAF_BYTES;
    for (uint32_t i = 0; i < PERIOD; i++) dsdn_leaf_hash(p->leaves[i], DSDN_LEAF_BYTES, p->hashes[i]);
    for (uint32_t i = PERIOD; i < p->leaf_cnt; i++) memcpy(p->hashes[i], p->hashes[i % PERIOD], 32);
    dsdn_section_roots(p->hashes[0], p->leaf_cnt, p->roots);
    dsdn_sections_root(p->hashes[0], p->leaf_cnt, p->root);
}

static inline struct dsdn_section *pattern_section(const struct pattern *p, uint32_t number)
{
    static struct dsdn_section section;
    dsdn_section_cut(&section, p->size, number, p->hashes[(size_t)number * DSDN_SECTION_LEAVES], p->roots[0]);
    return &section;
}

#endif
