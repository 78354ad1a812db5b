/* interleaved.h: SHA-256 with the processor's own instructions, for several messages at a time.
 *
 * One hash is a chain of dependent instructions and leaves the unit idle half of the time; independent ones fill it.  A file
 * defines the following for its instruction set, includes this one, and gets the functions of a back end.
 *
 *     quad, QUAD_REGISTERS           four words in a register, and the number of such registers
 *     pick(v, places)                the bytes of v at the given places; place 0x80 gives zero
 *     pack(s), unpack(s)             convert a state of two quads from the order of FIPS 180-4 to that of the instructions, and back
 *     four_rounds(s, sums)           `sums` are four message words plus their round constants
 *     next_words(w0, w1, w2, w3)     the four message words that follow these sixteen */
#ifndef DSDN_LOG_HASH_INTERLEAVED_H
#define DSDN_LOG_HASH_INTERLEAVED_H

#include "log/hash/backend.h"
#include "log/hash/constants.h"
#include "log/hash/runs.h"

#define INLINE static inline __attribute__((always_inline))

enum {
    LANES = 4,      /* this many keep the unit busy; more measured no better */
    LANE_QUADS = 6, /* state and message */
    LONG_RUN = 4,   /* blocks */
    AHEAD = 4096    /* bytes: the processor's own prefetching loses track of messages that lie next to each other */
};

INLINE quad load(const void *at)
{
    quad v;
    memcpy(&v, at, sizeof v);
    return v;
}

/* Message words are big-endian. */
INLINE quad swap_bytes(quad v)
{
    return pick(v, (quad){0x00010203, 0x04050607, 0x08090a0b, 0x0c0d0e0f});
}

INLINE void state_load(quad s[2], const uint32_t words[8])
{
    s[0] = load(words);
    s[1] = load(words + 4);
    pack(s);
}

INLINE void state_store(const quad s[2], uint32_t words[8])
{
    quad plain[2] = {s[0], s[1]};
    unpack(plain);
    memcpy(words, plain, 32);
}

INLINE void put_hash(uint8_t *out, const quad s[2])
{
    quad plain[2] = {s[0], s[1]};
    unpack(plain);
    quad low = swap_bytes(plain[0]), high = swap_bytes(plain[1]);
    memcpy(out, &low, 16);
    memcpy(out + 16, &high, 16);
}

/* Runs rounds 4 * from to 63 of one block in each lane, and adds `before`, the state before the block.  `lanes` and `from` are
 * constants at every call, so that all of it unrolls. */
INLINE void rounds(int lanes, int from, quad (*s)[2], quad (*w)[4], quad (*before)[2])
{
#pragma GCC unroll 16
    for (int r = 0; r < 16; r++) {
        const quad k = load(round_constants + 4 * r);
#pragma GCC unroll 4
        for (int l = 0; l < lanes; l++) {
            if (r >= from) four_rounds(s[l], w[l][r & 3] + k);
            if (r < 12) w[l][r & 3] = next_words(w[l][r & 3], w[l][(r + 1) & 3], w[l][(r + 2) & 3], w[l][(r + 3) & 3]);
        }
    }
#pragma GCC unroll 4
    for (int l = 0; l < lanes; l++) s[l][0] += before[l][0], s[l][1] += before[l][1];
}

INLINE void compress(int lanes, quad (*s)[2], quad (*w)[4])
{
    quad before[LANES][2];
#pragma GCC unroll 4
    for (int l = 0; l < lanes; l++) before[l][0] = s[l][0], before[l][1] = s[l][1];
    rounds(lanes, 0, s, w, before);
}

/* ---- messages of any lengths ---- */

struct lane {
    quad state[2];
    struct runs runs;
};

/* Hashes `blocks` more blocks in each of the first `lanes` lanes, and moves runs.at past them. */
INLINE void advance(int lanes, struct lane *lane, size_t blocks)
{
    quad s[LANES][2], w[LANES][4];
#pragma GCC unroll 4
    for (int l = 0; l < lanes; l++) s[l][0] = lane[l].state[0], s[l][1] = lane[l].state[1];
    for (size_t offset = 0; offset < 64 * blocks; offset += 64) {
#pragma GCC unroll 4
        for (int l = 0; l < lanes; l++) {
#pragma GCC unroll 4
            for (size_t i = 0; i < 4; i++) w[l][i] = swap_bytes(load(lane[l].runs.at + offset + 16 * i));
            if (lanes == 2) __builtin_prefetch((const void *)((uintptr_t)lane[l].runs.at + offset + AHEAD));
        }
        compress(lanes, s, w);
    }
#pragma GCC unroll 4
    for (int l = 0; l < lanes; l++) {
        lane[l].state[0] = s[l][0], lane[l].state[1] = s[l][1];
        lane[l].runs.at += 64 * blocks;
    }
}

static void advance1(struct lane *lane, size_t blocks) { advance(1, lane, blocks); }
static void advance2(struct lane *lane, size_t blocks) { advance(2, lane, blocks); }
static void advance3(struct lane *lane, size_t blocks) { advance(3, lane, blocks); }

/* Where four lanes do not fit into the registers, long runs are faster two by two. */
static void advance4(struct lane *lane, size_t blocks)
{
    if (4 * LANE_QUADS > QUAD_REGISTERS && blocks >= LONG_RUN) {
        advance2(lane, blocks);
        advance2(lane + 2, blocks);
    } else {
        advance(4, lane, blocks);
    }
}

static void (*const advance_lanes[LANES + 1])(struct lane *, size_t) = {NULL, advance1, advance2, advance3, advance4};

INLINE void lane_start(struct lane *lane, const struct dsdn_sha256_job *job)
{
    state_load(lane->state, initial_state);
    runs_start(&lane->runs, job);
}

static void interleaved_many(const struct dsdn_sha256_job *jobs, size_t cnt, struct dsdn_sha256_rest rest)
{
    _Alignas(16) uint8_t copies[LANES][COPY_CAP];
    struct lane lane[LANES];
    unsigned active = 0;
    size_t next = 0;
    (void)rest;
    for (; active < LANES && next < cnt; active++) {
        lane[active].runs.copy = copies[active];
        lane_start(&lane[active], &jobs[next++]);
    }
    while (active) {
        size_t blocks = lane[0].runs.left;
        for (unsigned l = 1; l < active; l++)
            if (lane[l].runs.left < blocks) blocks = lane[l].runs.left;
        advance_lanes[active](lane, blocks);
        for (unsigned l = 0; l < active;) {
            lane[l].runs.left -= blocks;
            if (lane[l].runs.left || runs_next(&lane[l].runs)) {
                l++;
                continue;
            }
            put_hash(lane[l].runs.job->out, lane[l].state);
            if (next < cnt)
                lane_start(&lane[l++], &jobs[next++]);
            else if (--active > l) /* the last lane closes the gap, and is looked at next */
                lane[l] = lane[active];
        }
    }
}

static void interleaved_two(uint32_t *const state[2], const uint8_t *const at[2], size_t blocks)
{
    struct lane lane[2] = {{.runs.at = at[0]}, {.runs.at = at[1]}};
    for (int l = 0; l < 2; l++) state_load(lane[l].state, state[l]);
    advance2(lane, blocks);
    for (int l = 0; l < 2; l++) state_store(lane[l].state, state[l]);
}

/* Lane 0 takes one message after the other, lane 1 the running hash.  Whichever is left continues alone. */
static void interleaved_beside(uint32_t *state, const uint8_t *at, size_t blocks, const struct dsdn_sha256_job *jobs, size_t cnt)
{
    _Alignas(16) uint8_t copy[COPY_CAP];
    struct lane lane[2] = {{.runs.copy = copy}, {.runs.at = at}};
    size_t next = 0;
    state_load(lane[1].state, state);
    while (blocks && next < cnt) {
        lane_start(&lane[0], &jobs[next++]);
        do {
            size_t left = lane[0].runs.left, both = left < blocks ? left : blocks;
            if (both) advance2(lane, both);
            if (left > both) advance1(&lane[0], left - both);
            blocks -= both;
        } while (runs_next(&lane[0].runs));
        put_hash(lane[0].runs.job->out, lane[0].state);
    }
    if (blocks) advance1(&lane[1], blocks);
    state_store(lane[1].state, state);
    if (next < cnt) interleaved_many(jobs + next, cnt - next, (struct dsdn_sha256_rest){0});
}

/* ---- tree nodes ---- */

/* The first block is the prefix and 63 bytes.  The second is the last byte and the padding. */
INLINE void some_nodes(int lanes, uint8_t prefix, const uint8_t *const *in, uint8_t *const *out)
{
    const quad behind_prefix = {0x80000102, 0x03040506, 0x0708090a, 0x0b0c0d0e};
    quad s[LANES][2], w[LANES][4];
#pragma GCC unroll 4
    for (int l = 0; l < lanes; l++) {
        state_load(s[l], initial_state);
        w[l][0] = pick(load(in[l]), behind_prefix) | (quad){(uint32_t)prefix << 24};
        w[l][1] = swap_bytes(load(in[l] + 15));
        w[l][2] = swap_bytes(load(in[l] + 31));
        w[l][3] = swap_bytes(load(in[l] + 47));
    }
    compress(lanes, s, w);
#pragma GCC unroll 4
    for (int l = 0; l < lanes; l++) {
        w[l][0] = (quad){(uint32_t)in[l][63] << 24 | 0x800000};
        w[l][1] = w[l][2] = (quad){0};
        w[l][3] = (quad){0, 0, 0, 65 * 8};
    }
    compress(lanes, s, w);
#pragma GCC unroll 4
    for (int l = 0; l < lanes; l++) put_hash(out[l], s[l]);
}

static void interleaved_nodes(uint8_t prefix, const uint8_t *const *in, uint8_t *const *out, size_t cnt)
{
    size_t i = 0;
    for (; cnt - i >= 4; i += 4) some_nodes(4, prefix, in + i, out + i);
    if (cnt - i >= 2) {
        some_nodes(2, prefix, in + i, out + i);
        i += 2;
    }
    if (i < cnt) some_nodes(1, prefix, in + i, out + i);
}

/* ---- counted messages ---- */

/* What all messages of one call share. */
struct counted {
    quad words[4];  /* of the block, with a counter of zero */
    quad places[2]; /* places[i] moves the bytes of the counter to where they are in words[group + i] */
    quad state[2];  /* after the 4 * group rounds that come before the counter */
};

/* `group` is the quad in which the counter begins. */
INLINE void some_counted(int lanes, int group, const struct counted *c, uint32_t number, quad sum[2], uint8_t *out)
{
    quad s[LANES][2], w[LANES][4], before[LANES][2];
#pragma GCC unroll 4
    for (int l = 0; l < lanes; l++) {
        state_load(before[l], initial_state);
        s[l][0] = c->state[0], s[l][1] = c->state[1];
#pragma GCC unroll 4
        for (int i = 0; i < 4; i++) {
            w[l][i] = c->words[i];
            if (i == group || i == group + 1) w[l][i] |= pick((quad){number + (uint32_t)l}, c->places[i - group]);
        }
    }
    rounds(lanes, group, s, w, before);
#pragma GCC unroll 4
    for (int l = 0; l < lanes; l++) {
        sum[0] ^= s[l][0], sum[1] ^= s[l][1];
        if (out) put_hash(out + 32 * (size_t)l, s[l]);
    }
}

INLINE void all_counted(int group, const struct counted *c, uint32_t first, uint32_t cnt, uint8_t sum[32], uint8_t *out)
{
    quad states[2] = {{0}};
    uint8_t hashes[32];
    uint32_t i = 0;
    for (; cnt - i >= 4; i += 4) some_counted(4, group, c, first + i, states, out ? out + 32 * (size_t)i : NULL);
    for (; i < cnt; i++) some_counted(1, group, c, first + i, states, out ? out + 32 * (size_t)i : NULL);
    put_hash(hashes, states); /* XOR does not depend on the order of bytes, so one conversion is enough */
    for (i = 0; i < 32; i++) sum[i] ^= hashes[i];
}

static void interleaved_counted(const uint8_t *message, uint32_t len, uint32_t first, uint32_t cnt, uint8_t sum[32], uint8_t *out)
{
    const size_t at = len - 4, group = at / 16;
    uint8_t block[64], places[32];
    struct counted c;
    counted_block(message, len, block);
    memset(places, 0x80, sizeof places);
    for (size_t i = 0; i < 4; i++) places[(at % 16 + i) ^ 3] = (uint8_t)i; /* byte p of the block is byte p ^ 3 of its words */
    for (size_t i = 0; i < 2; i++) c.places[i] = load(places + 16 * i);
    for (size_t i = 0; i < 4; i++) c.words[i] = swap_bytes(load(block + 16 * i));
    state_load(c.state, initial_state);
    for (size_t i = 0; i < group; i++) four_rounds(c.state, c.words[i] + load(round_constants + 4 * i));
    switch (group) {
    case 0: all_counted(0, &c, first, cnt, sum, out); break;
    case 1: all_counted(1, &c, first, cnt, sum, out); break;
    case 2: all_counted(2, &c, first, cnt, sum, out); break;
    default: all_counted(3, &c, first, cnt, sum, out); break;
    }
}

#define INTERLEAVED_BACKEND(its_name)                                                                                            \
    {                                                                                                                            \
        .name = (its_name), .needs = DSDN_CPU_SHA, .lanes = LANES, .many = interleaved_many, .nodes = interleaved_nodes,         \
        .counted = interleaved_counted, .two = interleaved_two, .beside = interleaved_beside                                     \
    }

#endif
