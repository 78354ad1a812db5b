#include "log/chunk_tree.h"
#include "log/hash.h"
#include "roles/generator/model.h"

static void derive(const char *tag, uint64_t seed, uint64_t a, uint64_t b, uint8_t out[32])
{
    uint8_t message[24];
    dsdn_store64(message, seed);
    dsdn_store64(message + 8, a);
    dsdn_store64(message + 16, b);
    dsdn_tagged(tag, message, sizeof message, out);
}

void generator_key(uint64_t seed, enum key_class class, uint32_t index, struct dsdn_sign_key *key)
{
    uint8_t secret[32];
    derive("dsdn/generate/key/1", seed, class, index, secret);
    dsdn_sign_key_from_seed(key, secret);
}

void content_hash(const char *what, uint64_t seed, uint64_t number, uint8_t out[32])
{
    derive(what, seed, number, 0, out);
}

struct dsdn_view zone_name(uint32_t zone)
{
    static const char names[ZONE_CNT][6] = {"ams-1", "fra-1", "gru-1", "iad-1", "jkt-1", "nrt-1", "sin-1", "syd-1"};
    return (struct dsdn_view){(const uint8_t *)names[zone % ZONE_CNT], sizeof *names - 1};
}

/* A hash, over and over. */
uint32_t content_block(const struct content *c, uint32_t block, uint8_t bytes[DSDN_BLOCK])
{
    uint8_t message[36];
    memcpy(message, c->seed, 32);
    dsdn_store32(message + 32, c->even ? 0 : block);
    dsdn_tagged("dsdn/generate/block/1", message, sizeof message, bytes);
    for (uint32_t at = 32; at < DSDN_BLOCK; at += 32) memcpy(bytes + at, bytes, 32);
    uint32_t left = c->size - block * DSDN_BLOCK;
    return left < DSDN_BLOCK ? left : DSDN_BLOCK;
}

/* The hashes of an even tree upwards, from that of a piece of so many blocks on: each is its own sibling. */
static uint32_t even_path(const struct content *c, uint32_t piece, uint8_t path[DSDN_TREE_PATH][32], uint8_t root[32])
{
    uint8_t pair[65] = {1}, block[1 + DSDN_BLOCK] = {0}, hash[32];
    uint32_t cnt = 0, all = c->size / DSDN_BLOCK;
    dsdn_sha256(block, 1 + content_block(c, 0, block + 1), hash);
    for (uint32_t blocks = 1; blocks < all; blocks *= 2) {
        if (blocks == piece) memcpy(path[cnt++], hash, 32);
        if (blocks >= piece) memcpy(path[cnt++], hash, 32);
        memcpy(pair + 1, hash, 32);
        memcpy(pair + 33, hash, 32);
        dsdn_sha256(pair, sizeof pair, hash);
    }
    memcpy(root, hash, 32);
    return cnt;
}

static void leaf_hash(const struct content *c, uint32_t leaf, uint8_t out[32])
{
    uint8_t message[36];
    memcpy(message, c->id, 32);
    dsdn_store32(message + 32, leaf);
    dsdn_tagged("dsdn/generate/leaf/1", message, sizeof message, out);
}

static void hash_leaves(struct content *c)
{
    c->bottom_cnt = c->leaf_cnt;
    for (uint32_t i = 0; i < c->leaf_cnt; i++) leaf_hash(c, i, c->bottom[i]);
}

static void hash_blocks(struct content *c)
{
    static const uint8_t prefix;
    uint8_t blocks[BOTTOM_MAX][DSDN_BLOCK];
    struct dsdn_sha256_job jobs[BOTTOM_MAX];
    c->bottom_cnt = (c->size + DSDN_BLOCK - 1) / DSDN_BLOCK;
    for (uint32_t i = 0; i < c->bottom_cnt; i++)
        jobs[i] = (struct dsdn_sha256_job){&prefix, blocks[i], 1, content_block(c, i, blocks[i]), c->bottom[i]};
    dsdn_sha256_many(jobs, c->bottom_cnt);
    dsdn_sha256(blocks, c->size, c->id);
}

void content_of(const struct generator *g, uint64_t object, uint64_t chunk, struct content *c)
{
    struct content *kept = &g->contents[chunk % CONTENTS_KEPT];
    uint8_t near[32];
    content_hash("dsdn/generate/chunk/1", g->options.seed, chunk, c->seed);
    content_hash("dsdn/generate/near/1", g->options.seed, object, near);
    memcpy(c->seed, near, 3);
    if (dsdn_equal32(kept->seed, c->seed)) {
        *c = *kept;
        return;
    }
    uint32_t dice = dsdn_load32(c->seed + 4); /* a hash is as good as a random number */
    c->blocks = speaks_v2(g);
    c->even = g->options.families == DSDN_GENERATE_INCOME;
    if (c->even) {
        uint8_t path[DSDN_TREE_PATH][32];
        c->size = 16u << 20;
        c->leaf_size = DSDN_LEAF_BYTES;
        memcpy(c->id, c->seed, 32);
        even_path(c, 1, path, c->leaf_root);
        return;
    }
    c->leaf_size = c->blocks ? BLOCKS_PER_LEAF * DSDN_BLOCK : 1u << 20;
    c->leaf_cnt = dice % 10 ? 1 : 2 + dice / 10 % (LEAF_MAX - 1);
    c->size = (c->leaf_cnt - 1) * c->leaf_size + 1 + dsdn_load32(c->seed + 8) % c->leaf_size;
    memcpy(c->id, c->seed, 32);
    if (c->blocks)
        hash_blocks(c);
    else
        hash_leaves(c);
    dsdn_leaves_root(c->bottom[0], c->bottom_cnt, c->leaf_root);
    *kept = *c;
}

uint32_t content_path(const struct content *c, uint32_t leaf, uint8_t path[DSDN_TREE_PATH][32])
{
    uint8_t hashes[BOTTOM_MAX][32];
    if (c->even) return even_path(c, c->leaf_size / DSDN_BLOCK, path, hashes[0]);
    uint32_t cnt = c->bottom_cnt, width = c->blocks ? BLOCKS_PER_LEAF : 1, leaves = 0;
    for (uint32_t from = 0; from < cnt; from += width)
        dsdn_leaves_root(c->bottom[from], cnt - from < width ? cnt - from : width, hashes[leaves++]);
    return dsdn_leaf_path(hashes[0], leaves, leaf, path);
}

uint32_t content_block_path(const struct content *c, uint32_t block, uint8_t path[DSDN_TREE_PATH][32])
{
    uint8_t root[32];
    return c->even ? even_path(c, 1, path, root) : dsdn_leaf_path(c->bottom[0], c->bottom_cnt, block, path);
}
