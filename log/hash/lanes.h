/* lanes.h: SHA-256 with one message in each lane of a vector, written with the vector types of GCC and clang, so that it needs
 * no intrinsics.  A file defines LANES (8 or 16), includes this one, and gets lanes_many, lanes_nodes and lanes_counted for
 * the instruction set that it is compiled for.
 *
 * Vectors are passed by address, because the calling convention for values depends on the instruction set. */
#ifndef DSDN_LOG_HASH_LANES_H
#define DSDN_LOG_HASH_LANES_H

#include "log/hash/backend.h"
#include "log/hash/constants.h"
#include "log/hash/runs.h"

typedef uint32_t vector __attribute__((vector_size(4 * LANES)));
typedef uint8_t byte_vector __attribute__((vector_size(4 * LANES)));

#define INLINE      static inline __attribute__((always_inline))
#define ALL(word)   ((vector){0} + (word))
#define RIGHT(x, n) ((x) >> (n) | (x) << (32 - (n)))

/* GCC does not find the single instruction.  The second form shares a ^ b with the next round. */
#if LANES == 16 && defined(__AVX512BW__)
#define MAJORITY(a, b, c) ((vector)_mm512_ternarylogic_epi32((__m512i)(a), (__m512i)(b), (__m512i)(c), 0xe8))
#else
#define MAJORITY(a, b, c) ((b) ^ (((a) ^ (b)) & ((b) ^ (c))))
#endif

/* EACH(f, x) is the list f(0, x), f(1, x), ... with an item for each lane. */
#define EACH4(f, i, x) f((i), x), f((i) + 1, x), f((i) + 2, x), f((i) + 3, x)
#if LANES == 8
#define EACH(f, x) EACH4(f, 0, x), EACH4(f, 4, x)
#else
#define EACH(f, x) EACH4(f, 0, x), EACH4(f, 4, x), EACH4(f, 8, x), EACH4(f, 12, x)
#endif
#define NUMBER(i, unused) (i)

/* Picks elements by index; those of b follow those of a. */
#if defined(__clang__)
#define SHUFFLE(type, a, b, ...) __builtin_shufflevector(a, b, __VA_ARGS__)
#else
#define SHUFFLE(type, a, b, ...) __builtin_shuffle(a, b, (type){__VA_ARGS__})
#endif

/* ---- between messages and lanes ---- */

/* Indexes for SHUFFLE.  Each pattern is one instruction in AVX2 and in AVX-512. */
#define REVERSED(i, unused) 4 * (i) + 3, 4 * (i) + 2, 4 * (i) + 1, 4 * (i)
#define ZIPPED(i, half)     ((i) / 4 * 4 + (i) % 4 / 2 + 2 * (half) + (i) % 2 * LANES)
#define LOW_PARTS(i, size)  ((i) & (size) ? LANES + (i) - (size) : (i))
#define HIGH_PARTS(i, size) ((i) & (size) ? LANES + (i) : (i) + (size))

/* Exchanges the squares of `size` rows and columns on the two sides of the diagonal. */
#define EXCHANGE(m, size)                                                                                                        \
    _Pragma("GCC unroll 16") for (int i = 0; i < LANES; i++)                                                                     \
    {                                                                                                                            \
        if (i & (size)) continue;                                                                                                \
        vector upper = (m)[i], lower = (m)[i + (size)];                                                                          \
        (m)[i] = SHUFFLE(vector, upper, lower, EACH(LOW_PARTS, size));                                                           \
        (m)[i + (size)] = SHUFFLE(vector, upper, lower, EACH(HIGH_PARTS, size));                                                 \
    }

/* Zipping twice transposes each square of four by four words. */
INLINE void zip(vector m[4])
{
    vector a = m[0], b = m[1], c = m[2], d = m[3];
    m[0] = SHUFFLE(vector, a, c, EACH(ZIPPED, 0));
    m[1] = SHUFFLE(vector, a, c, EACH(ZIPPED, 1));
    m[2] = SHUFFLE(vector, b, d, EACH(ZIPPED, 0));
    m[3] = SHUFFLE(vector, b, d, EACH(ZIPPED, 1));
}

INLINE void swap_bytes(vector *v)
{
    *v = (vector)SHUFFLE(byte_vector, (byte_vector)*v, (byte_vector)*v, EACH(REVERSED, 0));
}

/* Transposes a square of words and changes their byte order: this turns rows of bytes into vectors of words, and back. */
INLINE void transpose(vector m[LANES])
{
#pragma GCC unroll 16
    for (int i = 0; i < LANES; i++) swap_bytes(&m[i]);
#pragma GCC unroll 4
    for (int i = 0; i < LANES; i += 4) {
        zip(m + i);
        zip(m + i);
    }
    EXCHANGE(m, 4)
#if LANES == 16
    EXCHANGE(m, 8)
#endif
}

/* Loads the 64 bytes at at[lane] + offset into each lane. */
INLINE void load_block(vector w[16], const uint8_t *const at[LANES], size_t offset)
{
#pragma GCC unroll 2
    for (size_t first = 0; first < 16; first += LANES) {
        vector m[LANES];
#pragma GCC unroll 16
        for (size_t l = 0; l < LANES; l++) memcpy(&m[l], at[l] + offset + 4 * first, sizeof(vector));
        transpose(m);
#pragma GCC unroll 16
        for (size_t l = 0; l < LANES; l++) w[first + l] = m[l];
    }
}

/* The first 32 bytes of hashes[lane] become the hash that the state of the lane stands for. */
static void to_hashes(const vector state[8], vector hashes[LANES])
{
    vector m[LANES];
#pragma GCC unroll 16
    for (int i = 0; i < LANES; i++) m[i] = state[i % 8];
    transpose(m);
#pragma GCC unroll 16
    for (int i = 0; i < LANES; i++) hashes[i] = m[i];
}

/* ---- the compression function ---- */

INLINE void state_start(vector state[8])
{
#pragma GCC unroll 8
    for (int i = 0; i < 8; i++) state[i] = ALL(initial_state[i]);
}

/* Runs rounds first to first + 15.  With `expand`, it replaces the words of w by the next sixteen as it goes. */
INLINE void rounds(vector v[8], vector w[16], int first, bool expand)
{
    vector a = v[0], b = v[1], c = v[2], d = v[3], e = v[4], f = v[5], g = v[6], h = v[7];
#pragma GCC unroll 16
    for (int i = 0; i < 16; i++) {
        if (expand) {
            vector x = w[(i + 1) % 16], y = w[(i + 14) % 16];
            w[i] += (RIGHT(x, 7) ^ RIGHT(x, 18) ^ x >> 3) + w[(i + 9) % 16] + (RIGHT(y, 17) ^ RIGHT(y, 19) ^ y >> 10);
        }
        vector t1 = h + (w[i] + round_constants[first + i]) + (g ^ (e & (f ^ g))) + (RIGHT(e, 6) ^ RIGHT(e, 11) ^ RIGHT(e, 25));
        vector t2 = (RIGHT(a, 2) ^ RIGHT(a, 13) ^ RIGHT(a, 22)) + MAJORITY(a, b, c);
        h = g, g = f, f = e, e = d + t1;
        d = c, c = b, b = a, a = t1 + t2;
    }
    v[0] = a, v[1] = b, v[2] = c, v[3] = d, v[4] = e, v[5] = f, v[6] = g, v[7] = h;
}

/* The rounds before `unrolled` (16 or 32) are straight code, in which the compiler precomputes what depends only on constant
 * words.  The others are a loop, which keeps the code small. */
INLINE void compress_inline(vector *restrict state, vector *restrict w, int unrolled)
{
    vector v[8];
#pragma GCC unroll 8
    for (int i = 0; i < 8; i++) v[i] = state[i];
    rounds(v, w, 0, false);
    if (unrolled == 32) rounds(v, w, 16, true);
#pragma GCC unroll 1
    for (int first = unrolled; first < 64; first += 16) rounds(v, w, first, true);
#pragma GCC unroll 8
    for (int i = 0; i < 8; i++) state[i] += v[i];
}

/* Continues the state of each lane with the block in w, and overwrites w. */
__attribute__((noinline)) static void compress(vector *restrict state, vector *restrict w)
{
    compress_inline(state, w, 16);
}

/* Hashes consecutive blocks in each lane.  The processor's own prefetcher does not follow that many short streams. */
__attribute__((noinline)) static void hash_blocks(vector *restrict state, const uint8_t *const at[LANES], size_t blocks)
{
    for (size_t i = 0; i < blocks; i++) {
        vector w[16];
        load_block(w, at, 64 * i);
        if (i + 1 < blocks) {
#pragma GCC unroll 16
            for (size_t l = 0; l < LANES; l++) __builtin_prefetch(at[l] + 64 * i + 127, 0, 2);
        }
        compress_inline(state, w, 16);
    }
}

/* ---- messages of one shape: their runs end together, so no lane needs bookkeeping of its own ---- */

static bool are_alike(const struct dsdn_sha256_job *jobs, size_t cnt)
{
    for (size_t i = 1; i < cnt; i++)
        if (jobs[i].head_len != jobs->head_len || jobs[i].body_len != jobs->body_len) return false;
    return true;
}

/* Copies the block at offset `from` of each padded message. */
INLINE void copy_blocks(uint8_t copies[LANES][64], const struct dsdn_sha256_job *jobs, size_t cnt, size_t from)
{
    const size_t head_len = jobs->head_len, total = head_len + jobs->body_len;
    const size_t end = from + 64 < total ? from + 64 : total;
    const size_t head_end = head_len < end ? head_len : end, body_from = head_len > from ? head_len : from;
    uint8_t padding[64] = {0};
    if (from <= total && total < from + 64) padding[total - from] = 0x80;
    if (total + 9 <= from + 64) dsdn_store64_be(padding + 56, (uint64_t)total * 8);
    for (size_t l = 0; l < LANES; l++) memcpy(copies[l], padding, 64);
    for (size_t l = 0; from < head_end && l < cnt; l++) copy_bytes(copies[l], jobs[l].head + from, head_end - from);
    for (size_t l = 0; body_from < end && l < cnt; l++)
        copy_bytes(copies[l] + (body_from - from), jobs[l].body + (body_from - head_len), end - body_from);
}

/* 1 <= cnt <= LANES. */
static void hash_alike(const struct dsdn_sha256_job *jobs, size_t cnt)
{
    const size_t head_len = jobs->head_len, total = head_len + jobs->body_len;
    _Alignas(64) uint8_t copies[LANES][64];
    const uint8_t *at[LANES];
    vector state[8], hashes[LANES];
    state_start(state);
    for (size_t done = 0, blocks; done < total + 9; done += 64 * blocks) {
        if (done + 64 <= head_len) {
            blocks = (head_len - done) / 64;
            for (size_t l = 0; l < LANES; l++) at[l] = jobs[l < cnt ? l : 0].head + done;
        } else if (done >= head_len && done + 64 <= total) {
            blocks = (total - done) / 64;
            for (size_t l = 0; l < LANES; l++) at[l] = jobs[l < cnt ? l : 0].body + (done - head_len);
        } else {
            blocks = 1;
            copy_blocks(copies, jobs, cnt, done);
            for (size_t l = 0; l < LANES; l++) at[l] = copies[l];
        }
        hash_blocks(state, at, blocks);
    }
    to_hashes(state, hashes);
    for (size_t l = 0; l < cnt; l++) memcpy(jobs[l].out, &hashes[l], 32);
}

/* ---- messages of any lengths ---- */

struct group {
    vector state[8];
    struct runs runs[LANES];
    unsigned busy; /* a bit for each lane that has a message */
    _Alignas(64) uint8_t copies[LANES][COPY_CAP];
};

/* Resets the state of the lanes whose bits are set. */
INLINE void group_reset(struct group *g, unsigned lanes)
{
    const vector fresh = -(ALL(lanes) >> (vector){EACH(NUMBER, 0)} & 1);
#pragma GCC unroll 8
    for (int i = 0; i < 8; i++) g->state[i] ^= (g->state[i] ^ initial_state[i]) & fresh;
}

/* Hashes blocks until a run ends.  Returns the lanes whose messages are complete. */
INLINE unsigned group_advance(struct group *g)
{
    const struct runs *any = &g->runs[__builtin_ctz(g->busy)];
    const uint8_t *at[LANES];
    size_t blocks = SIZE_MAX;
    for (unsigned l = 0; l < LANES; l++) {
        const struct runs *r = g->busy >> l & 1 ? &g->runs[l] : any; /* an idle lane repeats a busy one */
        at[l] = r->at;
        if (r->left < blocks) blocks = r->left;
    }
    hash_blocks(g->state, at, blocks);
    unsigned complete = 0;
    for (unsigned bits = g->busy; bits; bits &= bits - 1) {
        struct runs *r = &g->runs[__builtin_ctz(bits)];
        r->at += 64 * blocks;
        r->left -= blocks;
        if (!r->left && !runs_next(r)) complete |= bits & -bits;
    }
    return complete;
}

/* Completes the message of one lane outside the vectors. */
static void group_finish(struct group *g, int lane, struct dsdn_sha256_rest rest)
{
    struct runs *r = &g->runs[lane];
    uint32_t state[8];
    for (int i = 0; i < 8; i++) state[i] = g->state[i][lane];
    do rest.blocks(state, r->at, r->left);
    while (runs_next(r));
    for (size_t i = 0; i < 8; i++) dsdn_store32_be(r->job->out + 4 * i, state[i]);
}

/* A lane takes the next message as soon as its own ends. */
static void hash_uneven(const struct dsdn_sha256_job *jobs, size_t cnt, struct dsdn_sha256_rest rest)
{
    struct group g;
    unsigned idle = (1u << LANES) - 1;
    state_start(g.state);
    g.busy = 0;
    for (int l = 0; l < LANES; l++) g.runs[l].copy = g.copies[l];
    for (size_t next = 0;;) {
        for (; idle && next < cnt; idle &= idle - 1) {
            runs_start(&g.runs[__builtin_ctz(idle)], &jobs[next++]);
            g.busy |= idle & -idle;
        }
        if (!g.busy || (unsigned)__builtin_popcount(g.busy) < rest.least) break;
        idle = group_advance(&g);
        if (!idle) continue;
        vector hashes[LANES];
        to_hashes(g.state, hashes);
        for (unsigned bits = idle; bits; bits &= bits - 1) memcpy(g.runs[__builtin_ctz(bits)].job->out, &hashes[__builtin_ctz(bits)], 32);
        group_reset(&g, idle);
        g.busy &= ~idle;
    }
    for (; g.busy; g.busy &= g.busy - 1) group_finish(&g, __builtin_ctz(g.busy), rest);
}

static void lanes_many(const struct dsdn_sha256_job *jobs, size_t cnt, struct dsdn_sha256_rest rest)
{
    while (cnt && cnt >= rest.least) {
        const size_t used = cnt < LANES ? cnt : LANES;
        if (!are_alike(jobs, used)) break;
        hash_alike(jobs, used);
        jobs += used;
        cnt -= used;
    }
    if (cnt) hash_uneven(jobs, cnt, rest);
}

/* ---- tree nodes ---- */

/* The second block of a node is constant except for its first byte, which is the last byte of the right child. */
static void compress_node_end(vector *restrict state, const vector *last)
{
    vector w[16] = {*last << 24 | 0x800000, [15] = ALL(65 * 8)};
    compress_inline(state, w, 32);
}

static void lanes_nodes(uint8_t prefix, const uint8_t *const *in, uint8_t *const *out, size_t cnt)
{
    for (size_t first = 0; first < cnt; first += LANES) {
        size_t used = cnt - first < LANES ? cnt - first : LANES;
        const uint8_t *at[LANES];
        vector state[8], w[16], hashes[LANES], before = ALL(prefix);
        for (size_t l = 0; l < LANES; l++) at[l] = in[first + (l < used ? l : 0)];
        load_block(w, at, 0);
#pragma GCC unroll 16
        for (int i = 0; i < 16; i++) { /* the prefix moves the children by one byte */
            vector word = w[i];
            w[i] = before << 24 | word >> 8;
            before = word;
        }
        state_start(state);
        compress(state, w);
        compress_node_end(state, &before);
        to_hashes(state, hashes);
        for (size_t l = 0; l < used; l++) memcpy(out[first + l], &hashes[l], 32);
    }
}

/* ---- counted messages ---- */

static void lanes_counted(const uint8_t *message, uint32_t len, uint32_t first, uint32_t cnt, uint8_t sum[32], uint8_t *out)
{
    const vector lane = {EACH(NUMBER, 0)};
    const uint32_t word = (len - 4) / 4, shift = (len - 4) % 4 * 8; /* where the counter begins */
    uint8_t block[64];
    vector shared[16], sums[8] = {{0}}, hashes[LANES];
    counted_block(message, len, block);
    for (size_t i = 0; i < 16; i++) shared[i] = ALL(__builtin_bswap32(dsdn_load32(block + 4 * i)));
    for (uint32_t done = 0, used; done < cnt; done += used) {
        used = cnt - done < LANES ? cnt - done : LANES;
        vector state[8], w[16], counter = lane + (first + done);
#pragma GCC unroll 16
        for (int i = 0; i < 16; i++) w[i] = shared[i];
        swap_bytes(&counter);
        w[word] |= counter >> shift;
        if (shift) w[word + 1] |= counter << (32 - shift);
        state_start(state);
        compress(state, w);
        for (int i = 0; i < 8; i++) sums[i] ^= state[i] & (vector)(lane < used);
        if (!out) continue;
        to_hashes(state, hashes);
        for (size_t l = 0; l < used; l++) memcpy(out + 32 * (done + l), &hashes[l], 32);
    }
    to_hashes(sums, hashes);
    for (int l = 1; l < LANES; l++) hashes[0] ^= hashes[l];
    for (size_t i = 0; i < 8; i++) dsdn_store32(sum + 4 * i, dsdn_load32(sum + 4 * i) ^ hashes[0][i]);
}

#endif
