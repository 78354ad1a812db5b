/* possession.c: what a holder proves, and the proof (a tree as in RFC 9162). */
#include "log/hash.h"
#include "roles/storage/chunk.h"
#include "roles/storage/queries.h"

uint32_t dsdn_leaf_draw(const uint8_t origin_hash[32], const uint8_t chunk[32], const uint8_t node[32],
                        uint32_t leaves)
{
    uint8_t message[96], drawn[32];
    if (leaves <= 1) return 0; /* nothing to draw */
    memcpy(message, origin_hash, 32);
    memcpy(message + 32, chunk, 32);
    memcpy(message + 64, node, 32);
    dsdn_tagged("dsdn/leaf/1", message, sizeof message, drawn);
    return (uint32_t)(dsdn_load64(drawn) % leaves);
}

/* One step up in each of the paths that have one, side by side; false: none had. */
static bool climb(struct dsdn_path *paths, uint32_t cnt, uint32_t step)
{
    uint8_t both[DSDN_PATHS_MAX][64], *out[DSDN_PATHS_MAX];
    const uint8_t *in[DSDN_PATHS_MAX];
    uint32_t n = 0;
    for (uint32_t i = 0; i < cnt; i++) {
        struct dsdn_path *p = &paths[i];
        if (!p->whole || step >= p->list->count) continue;
        if (p->last == 0) { /* too long */
            p->whole = false;
            continue;
        }
        bool right = p->at & 1 || p->at == p->last;
        memcpy(both[n] + (right ? 32 : 0), p->root, 32);
        memcpy(both[n] + (right ? 0 : 32), p->list->items + 32 * (size_t)step, 32);
        in[n] = both[n];
        out[n++] = p->root;
        while (right && !(p->at & 1) && p->at)
            p->at >>= 1, p->last >>= 1; /* levels where the last node has no sibling */
        p->at >>= 1;
        p->last >>= 1;
    }
    dsdn_sha256_nodes(1, in, out, n);
    return n;
}

void dsdn_paths_follow(struct dsdn_path *paths, uint32_t cnt)
{
    for (uint32_t i = 0; i < cnt; i++) {
        struct dsdn_path *p = &paths[i];
        p->whole = p->list->count >= 1 && p->at < p->leaves;
        p->last = p->leaves - 1;
        if (p->whole) memcpy(p->root, p->list->items, 32);
    }
    for (uint32_t step = 1; climb(paths, cnt, step);) step++;
    for (uint32_t i = 0; i < cnt; i++) paths[i].whole = paths[i].whole && paths[i].last == 0;
}

bool dsdn_leaf_path_valid(const struct dsdn_list *path, uint32_t leaf, uint32_t leaves,
                          const uint8_t root[32])
{
    struct dsdn_path p = {.list = path, .at = leaf, .leaves = leaves};
    dsdn_paths_follow(&p, 1);
    return p.whole && dsdn_equal32(p.root, root);
}

/* Whoever kept the hashes of a tree can show any path of it.  So once a replica was live its proof shows bytes: of a chunk
 * whose tree is over blocks, that is one declared under version 2.  From version 3 on the first proof does too. */
struct dsdn_possession dsdn_possession_due(const struct dsdn_row_chunk *chunk, const struct dsdn_row_replica *replica)
{
    bool bytes = (replica->state != DSDN_REPLICA_ASSIGNED || replica->shows_bytes) && !dsdn_zero32(chunk->content);
    uint32_t leaves = dsdn_leaf_count(chunk->size, bytes ? DSDN_BLOCK : chunk->leaf_size);
    return (struct dsdn_possession){dsdn_leaf_draw(replica->origin_hash, replica->chunk, replica->node, leaves), leaves,
                                    bytes};
}

void dsdn_blocks_follow(struct dsdn_path *paths, const struct dsdn_view *blocks, uint32_t cnt)
{
    static const uint8_t zero;
    struct dsdn_sha256_job jobs[DSDN_PATHS_MAX] = {{0}};
    uint8_t hashes[DSDN_PATHS_MAX][32];
    for (uint32_t i = 0; i < cnt; i++)
        jobs[i] = (struct dsdn_sha256_job){&zero, blocks[i].bytes, 1, blocks[i].len, hashes[i]};
    dsdn_sha256_many(jobs, cnt);
    dsdn_paths_follow(paths, cnt);
    for (uint32_t i = 0; i < cnt; i++)
        paths[i].whole = paths[i].whole && dsdn_equal32(hashes[i], paths[i].list->items);
}

bool dsdn_block_shown(const struct dsdn_view *bytes, const struct dsdn_list *path, uint32_t block, uint32_t blocks,
                      const uint8_t root[32])
{
    struct dsdn_path p = {.list = path, .at = block, .leaves = blocks};
    dsdn_blocks_follow(&p, bytes, 1);
    return p.whole && dsdn_equal32(p.root, root);
}

dsdn_outcome dsdn_possession_shown(const struct dsdn_row_chunk *chunk, const struct dsdn_row_replica *replica,
                                   const struct dsdn_ev_replica_added *e, bool exact)
{
    struct dsdn_possession due = dsdn_possession_due(chunk, replica);
    if (e->proof_leaf != due.leaf) return DSDN_UNMET(PROOF_LEAF);
    uint32_t rest = chunk->size - due.leaf * DSDN_BLOCK;
    if (exact && due.bytes && e->block.len != (rest < DSDN_BLOCK ? rest : DSDN_BLOCK)) return DSDN_UNMET(PROOF_PATH);
    bool good = due.bytes
                    ? dsdn_block_shown(&e->block, &e->proof_path, due.leaf, due.leaves, chunk->leaf_root)
                    : dsdn_leaf_path_valid(&e->proof_path, due.leaf, due.leaves, chunk->leaf_root);
    return good ? DSDN_RESULT(OK) : DSDN_UNMET(PROOF_PATH);
}
