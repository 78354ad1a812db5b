/* possession.c: what a holder proves, and the proof (a tree as in RFC 9162). */
#include "log/hash.h"
#include "roles/storage/chunk.h"
#include "roles/storage/hints.h"
#include "roles/storage/queries.h"

size_t dsdn_leaf_draw_text(const uint8_t origin_hash[32], const uint8_t chunk[32], const uint8_t node[32], uint8_t *text)
{
    uint8_t *message = dsdn_storage_text(text, "dsdn/leaf/1");
    memcpy(message, origin_hash, 32);
    memcpy(message + 32, chunk, 32);
    memcpy(message + 64, node, 32);
    return (size_t)(message + 96 - text);
}

static uint32_t leaf_of(const uint8_t draw[8], uint32_t leaves)
{
    return leaves > 1 ? (uint32_t)(dsdn_load64(draw) % leaves) : 0;
}

uint32_t dsdn_leaf_draw(const uint8_t origin_hash[32], const uint8_t chunk[32], const uint8_t node[32],
                        uint32_t leaves)
{
    uint8_t text[DSDN_STORAGE_TEXT_MAX], draw[32];
    if (leaves <= 1) return 0; /* nothing to draw */
    dsdn_sha256(text, dsdn_leaf_draw_text(origin_hash, chunk, node, text), draw);
    return leaf_of(draw, leaves);
}

/* A path has a sibling on the left for each bit 1 of its leaf, and one on the right for each of the lowest bits 0, as far as
 * the tree reaches.  So the leaf and the length decide all turns, and the size of the tree decides only the length. */
static uint32_t path_len(uint32_t leaf, uint32_t leaves)
{
    uint32_t differ = leaf ^ (leaves - 1), inner = differ ? 32 - (uint32_t)__builtin_clz(differ) : 0;
    return 1 + inner + (uint32_t)__builtin_popcountll((uint64_t)leaf >> inner);
}

uint32_t dsdn_leaf_path_tree(uint32_t leaf, uint32_t len)
{
    uint32_t last = leaf, shortest = 1 + (uint32_t)__builtin_popcount(leaf);
    if (len < shortest || len > 32) return 0;
    for (uint32_t i = shortest; i < len; i++) last |= last + 1;
    return last + 1;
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
static struct dsdn_possession due_of(const struct dsdn_row_chunk *chunk, const struct dsdn_row_replica *replica,
                                     const struct dsdn_proof_hint *hint)
{
    bool bytes = (replica->state != DSDN_REPLICA_ASSIGNED || replica->shows_bytes) && !dsdn_zero32(chunk->content);
    uint32_t leaves = dsdn_leaf_count(chunk->size, bytes ? DSDN_BLOCK : chunk->leaf_size);
    bool drawn = hint && hint->drawn && dsdn_equal32(hint->origin_hash, replica->origin_hash);
    uint32_t leaf = drawn ? leaf_of(hint->draw, leaves) : dsdn_leaf_draw(replica->origin_hash, replica->chunk, replica->node, leaves);
    return (struct dsdn_possession){leaf, leaves, bytes};
}

struct dsdn_possession dsdn_possession_due(const struct dsdn_row_chunk *chunk, const struct dsdn_row_replica *replica)
{
    return due_of(chunk, replica, NULL);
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

static bool hint_proves(const struct dsdn_proof_hint *hint, const struct dsdn_possession *due, const struct dsdn_ev_replica_added *e)
{
    return hint && (due->bytes ? hint->block_good : hint->path_good) && due->leaves &&
           e->proof_path.count == path_len(due->leaf, due->leaves);
}

dsdn_outcome dsdn_possession_shown(const struct dsdn_context *c, const struct dsdn_row_chunk *chunk,
                                   const struct dsdn_row_replica *replica, const struct dsdn_ev_replica_added *e)
{
    const struct dsdn_proof_hint *hint = dsdn_hint_of(c, dsdn_EVENT_replica_added);
    struct dsdn_possession due = due_of(chunk, replica, hint);
    if (e->proof_leaf != due.leaf) return DSDN_UNMET(PROOF_LEAF);
    uint32_t rest = chunk->size - due.leaf * DSDN_BLOCK;
    if (dsdn_v3(c) && due.bytes && e->block.len != (rest < DSDN_BLOCK ? rest : DSDN_BLOCK)) return DSDN_UNMET(PROOF_PATH);
    if (hint_proves(hint, &due, e)) return DSDN_RESULT(OK);
    bool good = due.bytes
                    ? dsdn_block_shown(&e->block, &e->proof_path, due.leaf, due.leaves, chunk->leaf_root)
                    : dsdn_leaf_path_valid(&e->proof_path, due.leaf, due.leaves, chunk->leaf_root);
    return good ? DSDN_RESULT(OK) : DSDN_UNMET(PROOF_PATH);
}
