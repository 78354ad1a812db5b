#include "log/chunk_sections.h"

enum { SECTION_BLOCKS = DSDN_CHUNK_MAX / DSDN_TREE_BLOCK };

uint32_t dsdn_section_leaves(uint32_t size, uint32_t number)
{
    if (number >= dsdn_sections(size)) return 0;
    uint32_t left = size - number * DSDN_CHUNK_MAX;
    return left < DSDN_CHUNK_MAX ? (left + DSDN_LEAF_BYTES - 1) / DSDN_LEAF_BYTES : DSDN_SECTION_LEAVES;
}

uint32_t dsdn_section_siblings(uint32_t size, uint32_t number)
{
    uint32_t siblings = 0;
    for (uint32_t cnt = dsdn_sections(size); cnt > 1; cnt = (cnt + 1) / 2, number /= 2)
        siblings += (number ^ 1) < cnt;
    return siblings;
}

uint32_t dsdn_section_roots(const uint8_t *hashes, uint32_t cnt, uint8_t roots[][32])
{
    uint32_t sections = 0;
    for (uint32_t first = 0; first < cnt; first += DSDN_SECTION_LEAVES) {
        uint32_t leaves = cnt - first < DSDN_SECTION_LEAVES ? cnt - first : DSDN_SECTION_LEAVES;
        dsdn_leaves_root(hashes + 32 * (size_t)first, leaves, roots[sections++]);
    }
    return sections;
}

void dsdn_sections_root(const uint8_t *hashes, uint32_t cnt, uint8_t root[32])
{
    uint8_t roots[DSDN_SECTIONS_MAX][32] = {{0}};
    dsdn_leaves_root(roots[0], dsdn_section_roots(hashes, cnt, roots), root);
}

void dsdn_section_make(struct dsdn_section *s, uint32_t size, uint32_t number, const uint8_t *hashes,
                       const uint8_t *path)
{
    s->number = number;
    s->leaf_cnt = dsdn_section_leaves(size, number);
    s->path_cnt = dsdn_section_siblings(size, number);
    memcpy(s->hashes, hashes, 32 * (size_t)s->leaf_cnt);
    if (s->path_cnt) memcpy(s->path, path, 32 * (size_t)s->path_cnt);
}

void dsdn_section_cut(struct dsdn_section *s, uint32_t size, uint32_t number, const uint8_t *hashes,
                      const uint8_t *roots)
{
    uint8_t path[DSDN_TREE_PATH][32];
    dsdn_leaf_path(roots, dsdn_sections(size), number, path);
    dsdn_section_make(s, size, number, hashes, (const uint8_t *)path + 32);
}

void dsdn_section_fold(const struct dsdn_section *s, uint32_t size, uint8_t root[32])
{
    uint32_t at = s->number, step = 0;
    dsdn_leaves_root(s->hashes[0], s->leaf_cnt, root);
    for (uint32_t cnt = dsdn_sections(size); cnt > 1; cnt = (cnt + 1) / 2, at /= 2) {
        uint8_t pair[2][32];
        if ((at ^ 1) >= cnt) continue;
        memcpy(pair[at % 2], root, 32);
        memcpy(pair[1 - at % 2], s->path[step++], 32);
        dsdn_leaves_root(pair[0], 2, root);
    }
}

bool dsdn_section_valid(const struct dsdn_section *s, uint32_t size, const uint8_t root[32])
{
    uint8_t folded[32];
    if (!s->leaf_cnt || s->leaf_cnt != dsdn_section_leaves(size, s->number) ||
        s->path_cnt != dsdn_section_siblings(size, s->number))
        return false;
    dsdn_section_fold(s, size, folded);
    return dsdn_equal32(folded, root);
}

static uint32_t extend(const struct dsdn_section *s, uint8_t path[DSDN_LARGE_PATH][32], uint32_t cnt)
{
    memcpy(path + cnt, s->path, 32 * (size_t)s->path_cnt);
    return cnt + s->path_cnt;
}

uint32_t dsdn_section_leaf_path(const struct dsdn_section *s, uint32_t leaf,
                                uint8_t path[DSDN_LARGE_PATH][32])
{
    return extend(s, path, dsdn_leaf_path(s->hashes[0], s->leaf_cnt, leaf % DSDN_SECTION_LEAVES, path));
}

uint32_t dsdn_section_block_path(const struct dsdn_section *s, const uint8_t *leaf, size_t leaf_len,
                                 uint32_t block, uint8_t path[DSDN_LARGE_PATH][32])
{
    return extend(s, path,
                  dsdn_block_path(leaf, leaf_len, block % SECTION_BLOCKS, s->hashes[0], s->leaf_cnt, path));
}
