/* lane_pair.h: two running hashes in about the time of one, given the rotations and three-input logic of
 * AVX-512.
 *
 * The rounds use two lanes of a short vector, for which the processor has more ports than for a long one.
 * The message schedule does not depend on the state, so it is computed for four blocks of both at once. */
#ifndef DSDN_LOG_HASH_LANE_PAIR_H
#define DSDN_LOG_HASH_LANE_PAIR_H

#include "log/hash/lanes.h"

#include <immintrin.h>

enum { PAIR_BLOCKS = 4 };
enum { TABLE_XOR = 0x96, TABLE_CHOICE = 0xca, TABLE_MAJORITY = 0xe8 };

typedef uint32_t pair __attribute__((vector_size(16)));
typedef uint32_t pairs __attribute__((vector_size(8 * PAIR_BLOCKS)));

#define LOGIC(table, x, y, z) ((pair)_mm_ternarylogic_epi32((__m128i)(x), (__m128i)(y), (__m128i)(z), table))

/* Lanes 2b and 2b + 1 of added[i] become what round i of block b adds. */
static void pair_schedule(pairs added[64], const uint8_t *const at[2], size_t first, size_t blocks)
{
    pairs w[64];
    for (size_t l = 0; l < 2 * (size_t)PAIR_BLOCKS; l++) {
        const uint8_t *block = at[l % 2] + 64 * (first + (l / 2 < blocks ? l / 2 : 0));
#pragma GCC unroll 16
        for (size_t i = 0; i < 16; i++) dsdn_store32_be((uint8_t *)&w[i] + 4 * l, dsdn_load32(block + 4 * i));
    }
#pragma GCC unroll 64
    for (int i = 0; i < 64; i++) {
        if (i >= 16) {
            const pairs x = w[i - 15], y = w[i - 2];
            w[i] = w[i - 16] + (RIGHT(x, 7) ^ RIGHT(x, 18) ^ x >> 3) + w[i - 7] +
                   (RIGHT(y, 17) ^ RIGHT(y, 19) ^ y >> 10);
        }
        added[i] = w[i] + round_constants[i];
    }
}

INLINE void pair_rounds(pair v[8], const pairs added[64], size_t block)
{
    pair a = v[0], b = v[1], c = v[2], d = v[3], e = v[4], f = v[5], g = v[6], h = v[7];
#pragma GCC unroll 1
    for (const pairs *round = added; round < added + 64; round += 16) {
#pragma GCC unroll 16
        for (int i = 0; i < 16; i++) {
            pair t1 = h + (pair)_mm_loadu_si64((const uint8_t *)&round[i] + 8 * block);
            __asm__("" : "+v"(t1)); /* keeps this sum off the critical path */
            t1 += LOGIC(TABLE_CHOICE, e, f, g);
            __asm__("" : "+v"(t1));
            t1 += LOGIC(TABLE_XOR, RIGHT(e, 6), RIGHT(e, 11), RIGHT(e, 25));
            const pair t2 =
                LOGIC(TABLE_XOR, RIGHT(a, 2), RIGHT(a, 13), RIGHT(a, 22)) + LOGIC(TABLE_MAJORITY, a, b, c);
            h = g, g = f, f = e, e = d + t1;
            d = c, c = b, b = a, a = t1 + t2;
        }
    }
    v[0] += a, v[1] += b, v[2] += c, v[3] += d, v[4] += e, v[5] += f, v[6] += g, v[7] += h;
}

static void lanes_two(uint32_t *const state[2], const uint8_t *const at[2], size_t blocks)
{
    pair v[8];
    for (int i = 0; i < 8; i++) v[i] = (pair){state[0][i], state[1][i]};
    for (size_t first = 0; first < blocks; first += PAIR_BLOCKS) {
        const size_t used = blocks - first < PAIR_BLOCKS ? blocks - first : PAIR_BLOCKS;
        pairs added[64];
        pair_schedule(added, at, first, used);
        for (size_t block = 0; block < used; block++) pair_rounds(v, added, block);
    }
    for (int i = 0; i < 8; i++) state[0][i] = v[i][0], state[1][i] = v[i][1];
}

#endif
