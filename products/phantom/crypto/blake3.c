/* blake3.c: BLAKE3 as its specification defines it.  Phantom hashes short messages, so chunks are not hashed in parallel. */
#include "products/phantom/crypto/blake3.h"

enum { CHUNK_START = 1, CHUNK_END = 2, PARENT = 4, ROOT = 8, BLOCK_LEN = 64, CHUNK_BLOCKS = 16 };

static const uint32_t initial[8] = {0x6A09E667, 0xBB67AE85, 0x3C6EF372, 0xA54FF53A,
                                    0x510E527F, 0x9B05688C, 0x1F83D9AB, 0x5BE0CD19};

/* The message word at each position of each round. */
static const uint8_t schedule[7][16] = {
    {0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15}, {2, 6, 3, 10, 7, 0, 4, 13, 1, 11, 12, 5, 9, 14, 15, 8},
    {3, 4, 10, 12, 13, 2, 7, 14, 6, 5, 9, 0, 11, 15, 8, 1}, {10, 7, 12, 9, 14, 3, 13, 15, 4, 0, 11, 2, 5, 8, 1, 6},
    {12, 13, 9, 11, 15, 10, 14, 8, 7, 2, 5, 3, 0, 1, 6, 4}, {9, 14, 11, 5, 8, 12, 15, 1, 13, 3, 0, 10, 2, 6, 4, 7},
    {11, 15, 5, 0, 1, 9, 8, 6, 14, 10, 2, 12, 3, 4, 7, 13},
};

static inline uint32_t rotate(uint32_t x, unsigned n)
{
    return x >> n | x << (32 - n);
}

static inline void mix(uint32_t v[16], unsigned a, unsigned b, unsigned c, unsigned d, uint32_t x, uint32_t y)
{
    v[a] += v[b] + x;
    v[d] = rotate(v[d] ^ v[a], 16);
    v[c] += v[d];
    v[b] = rotate(v[b] ^ v[c], 12);
    v[a] += v[b] + y;
    v[d] = rotate(v[d] ^ v[a], 8);
    v[c] += v[d];
    v[b] = rotate(v[b] ^ v[c], 7);
}

static void compress(uint32_t chain[8], const void *block, uint32_t len, uint64_t counter, uint32_t flags)
{
    uint32_t m[16], v[16] = {[12] = (uint32_t)counter, (uint32_t)(counter >> 32), len, flags};
    memcpy(m, block, sizeof m);
    memcpy(v, chain, 32);
    memcpy(v + 8, initial, 16);
#pragma GCC unroll 7
    for (unsigned round = 0; round < 7; round++) {
        const uint8_t *at = schedule[round];
        mix(v, 0, 4, 8, 12, m[at[0]], m[at[1]]);
        mix(v, 1, 5, 9, 13, m[at[2]], m[at[3]]);
        mix(v, 2, 6, 10, 14, m[at[4]], m[at[5]]);
        mix(v, 3, 7, 11, 15, m[at[6]], m[at[7]]);
        mix(v, 0, 5, 10, 15, m[at[8]], m[at[9]]);
        mix(v, 1, 6, 11, 12, m[at[10]], m[at[11]]);
        mix(v, 2, 7, 8, 13, m[at[12]], m[at[13]]);
        mix(v, 3, 4, 9, 14, m[at[14]], m[at[15]]);
    }
    for (unsigned i = 0; i < 8; i++) chain[i] = v[i] ^ v[i + 8];
}

/* Replaces `right` with the parent of both. */
static void join(const uint32_t left[8], uint32_t right[8], uint32_t flags)
{
    uint32_t block[16];
    memcpy(block, left, 32);
    memcpy(block + 8, right, 32);
    memcpy(right, initial, 32);
    compress(right, block, BLOCK_LEN, 0, PARENT | flags);
}

/* Compresses a full block that is not the last of the message. */
static void take_block(struct phantom_blake3 *h)
{
    uint32_t flags = h->blocks == 0 ? CHUNK_START : h->blocks == CHUNK_BLOCKS - 1 ? CHUNK_END : 0;
    compress(h->chain, h->block, BLOCK_LEN, h->chunks, flags);
    h->block_len = 0;
    if (++h->blocks < CHUNK_BLOCKS) return;
    /* The stack has one subtree for each set bit of the number of chunks. */
    for (uint64_t n = ++h->chunks; n % 2 == 0; n /= 2) join(h->stack[--h->depth], h->chain, 0);
    memcpy(h->stack[h->depth++], h->chain, 32);
    memcpy(h->chain, initial, 32);
    h->blocks = 0;
}

void phantom_blake3_init(struct phantom_blake3 *h)
{
    memcpy(h->chain, initial, 32);
    h->block_len = h->blocks = h->depth = 0;
    h->chunks = 0;
}

void phantom_blake3_init_tag(struct phantom_blake3 *h, const char *tag)
{
    uint8_t len = (uint8_t)strlen(tag);
    phantom_blake3_init(h);
    phantom_blake3_update(h, &len, 1);
    phantom_blake3_update(h, tag, len);
}

void phantom_blake3_update(struct phantom_blake3 *h, const void *bytes, size_t len)
{
    for (const uint8_t *p = bytes; len;) {
        if (h->block_len == BLOCK_LEN) take_block(h);
        size_t room = BLOCK_LEN - h->block_len, n = len < room ? len : room;
        memmove(h->block + h->block_len, p, n); /* GCC would expand a bounded memcpy into a slow `rep movs` */
        h->block_len += (uint32_t)n;
        p += n;
        len -= n;
    }
}

void phantom_blake3_final(const struct phantom_blake3 *h, uint8_t out[32])
{
    uint32_t chain[8];
    uint8_t block[2 * BLOCK_LEN];
    memcpy(chain, h->chain, 32);
    memcpy(block, h->block, BLOCK_LEN);
    memset(block + h->block_len, 0, BLOCK_LEN);
    compress(chain, block, h->block_len, h->chunks, CHUNK_END | (h->blocks ? 0 : CHUNK_START) | (h->depth ? 0 : ROOT));
    for (uint32_t i = h->depth; i-- > 0;) join(h->stack[i], chain, i ? 0 : ROOT);
    memcpy(out, chain, 32);
}

void phantom_blake3(const void *bytes, size_t len, uint8_t out[32])
{
    struct phantom_blake3 h;
    phantom_blake3_init(&h);
    phantom_blake3_update(&h, bytes, len);
    phantom_blake3_final(&h, out);
}

void phantom_blake3_tagged(const char *tag, const void *bytes, size_t len, uint8_t out[32])
{
    struct phantom_blake3 h;
    phantom_blake3_init_tag(&h, tag);
    phantom_blake3_update(&h, bytes, len);
    phantom_blake3_final(&h, out);
}
