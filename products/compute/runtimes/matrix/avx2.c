/* avx2.c: the kernel for x86-64 with AVX2.
 *
 * Processors have more units that add than units that multiply, so this kernel uses Winograd's inner product (1968), which needs
 * one multiplication for two terms:
 *
 *     a0 b0 + a1 b1  =  (a0 + b1) (a1 + b0)  -  a0 a1  -  b0 b1
 *
 * The last two terms depend on only a row or only a column, and are summed while it is packed.  The factors fit into 16 bits and
 * all sums into 32, so the result is exact. */
#include "products/compute/runtimes/matrix/kernels.h"

#if defined(__x86_64__)

#include <immintrin.h>
#include <stdlib.h>

#define AVX2 __attribute__((target("avx2")))

enum {
    TILE_ROWS = 4, /* a tile of C takes 8 of the 16 registers */
    TILE_COLUMNS = 16,
    STEP = 4,            /* entries of a line that one pass of the inner loop takes: two pairs of int16 */
    DEPTH = 512,         /* of a block; a panel of B then has 16 KiB and stays in the first-level cache */
    BLOCK_ROWS = 128,    /* 128 KiB of A, for the second level */
    BLOCK_COLUMNS = 2048 /* 2 MiB of B, for the third */
};

/* Up to DEPTH entries of several lines, which are rows of A or columns of B.  The lines are grouped into panels as wide as a tile.
 * For each step, a panel has the first pair of each of its lines, and then the second pair of each. */
struct block {
    int16_t *panels;
    int32_t *terms; /* of each line: the sum of the products of its first and second pairs */
    uint32_t first, cnt;
};

static uint32_t at_most(uint32_t value, uint32_t limit)
{
    return value < limit ? value : limit;
}

static size_t round_up(size_t value, size_t unit)
{
    return (value + unit - 1) / unit * unit;
}

/* Packs one line into its place in a panel, and returns its term.  Entries from `depth` on are zero. */
AVX2 static inline int32_t pack_line(const int8_t *line, size_t depth, size_t steps, size_t width, int16_t *place)
{
    __m128i term = _mm_setzero_si128();
    for (size_t k = 0; k < steps * STEP; k += STEP, place += STEP * width) {
        int32_t four = 0;
        if (k + STEP <= depth)
            memcpy(&four, line + k, STEP);
        else if (k < depth)
            memcpy(&four, line + k, depth - k);
        __m128i first = _mm_cvtepi8_epi16(_mm_cvtsi32_si128(four)), second = _mm_srli_epi64(first, 32);
        _mm_storeu_si32(place, first);
        _mm_storeu_si32(place + 2 * width, second);
        term = _mm_add_epi32(term, _mm_madd_epi16(first, second));
    }
    return _mm_cvtsi128_si32(term);
}

AVX2 static void pack(struct block *block, const int8_t *lines, size_t stride, size_t depth, size_t width)
{
    size_t steps = round_up(depth, STEP) / STEP;
    for (size_t i = 0; i < round_up(block->cnt, width); i++) {
        int16_t *place = block->panels + (i - i % width) * steps * STEP + 2 * (i % width);
        bool exists = i < block->cnt;
        block->terms[i] = pack_line(exists ? lines + i * stride : lines, exists ? depth : 0, steps, width, place);
    }
}

AVX2 static inline __m256i load(const void *from)
{
    return _mm256_loadu_si256(from);
}

AVX2 static inline __m256i broadcast(const void *from)
{
    return _mm256_broadcastd_epi32(_mm_loadu_si32(from));
}

AVX2 static inline __m256i accumulate(__m256i sum, __m256i a0, __m256i a1, __m256i b0, __m256i b1)
{
    sum = _mm256_add_epi32(sum, _mm256_madd_epi16(_mm256_add_epi16(a0, b1), _mm256_add_epi16(a1, b0)));
    __asm__("" : "+x"(sum)); /* otherwise GCC reorders the additions and runs out of registers */
    return sum;
}

/* Adds the product of panel `row` of A and panel `column` of B to a whole tile. */
AVX2 static void multiply_tile(const struct block *a, size_t row, const struct block *b, size_t column, size_t steps, uint8_t *tile,
                               size_t stride)
{
    const int16_t *x = a->panels + row * steps * STEP, *y = b->panels + column * steps * STEP;
    __m256i sums[TILE_ROWS][2];
#pragma GCC unroll 4
    for (size_t i = 0; i < TILE_ROWS; i++) {
        sums[i][0] = sums[i][1] = _mm256_set1_epi32(-a->terms[row + i]);
        __builtin_prefetch(tile + i * stride);
        __builtin_prefetch(tile + i * stride + 63);
    }
    for (; steps; steps--, x += STEP * TILE_ROWS, y += STEP * TILE_COLUMNS) {
        __m256i left0 = load(y), right0 = load(y + 16), left1 = load(y + 32), right1 = load(y + 48);
#pragma GCC unroll 4
        for (size_t i = 0; i < TILE_ROWS; i++) {
            __m256i a0 = broadcast(x + 2 * i), a1 = broadcast(x + 2 * (TILE_ROWS + i));
            sums[i][0] = accumulate(sums[i][0], a0, a1, left0, left1);
            sums[i][1] = accumulate(sums[i][1], a0, a1, right0, right1);
        }
    }
#pragma GCC unroll 8
    for (size_t i = 0; i < 2 * TILE_ROWS; i++) {
        void *place = tile + i / 2 * stride + i % 2 * 32;
        __m256i sum = _mm256_sub_epi32(sums[i / 2][i % 2], load(b->terms + column + i % 2 * 8));
        _mm256_storeu_si256(place, _mm256_add_epi32(load(place), sum));
    }
}

AVX2 static void multiply_blocks(const struct block *a, const struct block *b, size_t depth, uint8_t *c, size_t stride)
{
    size_t steps = round_up(depth, STEP) / STEP;
    for (uint32_t column = 0; column < b->cnt; column += TILE_COLUMNS)
        for (uint32_t row = 0; row < a->cnt; row += TILE_ROWS) {
            uint8_t *tile = c + (a->first + row) * stride + 4 * (size_t)(b->first + column);
            size_t rows = at_most(a->cnt - row, TILE_ROWS), columns = at_most(b->cnt - column, TILE_COLUMNS);
            if (rows == TILE_ROWS && columns == TILE_COLUMNS) {
                multiply_tile(a, row, b, column, steps, tile, stride);
                continue;
            }
            uint8_t edge[TILE_ROWS * 4 * TILE_COLUMNS] = {0};
            size_t edge_stride = sizeof edge / TILE_ROWS;
            for (size_t i = 0; i < rows; i++) memcpy(edge + i * edge_stride, tile + i * stride, 4 * columns);
            multiply_tile(a, row, b, column, steps, edge, edge_stride);
            for (size_t i = 0; i < rows; i++) memcpy(tile + i * stride, edge + i * edge_stride, 4 * columns);
        }
}

int dsdn_product_avx2(const struct dsdn_product *p, uint8_t *c, struct dsdn_error *error)
{
    size_t columns = round_up(at_most(p->columns, BLOCK_COLUMNS), TILE_COLUMNS), lines = columns + BLOCK_ROWS;
    size_t line_len = round_up(at_most(p->inner, DEPTH), STEP);
    int32_t *memory = aligned_alloc(64, lines * (sizeof(int32_t) + line_len * sizeof(int16_t)));
    if (!memory) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to multiply matrices");
    struct block b = {.panels = (int16_t *)(memory + lines), .terms = memory};
    struct block a = {.panels = b.panels + columns * line_len, .terms = memory + columns};
    memset(c, 0, dsdn_product_bytes(p));
    for (b.first = 0; b.first < p->columns; b.first += BLOCK_COLUMNS)
        for (uint32_t k = 0; k < p->inner; k += DEPTH) {
            uint32_t depth = at_most(p->inner - k, DEPTH);
            b.cnt = at_most(p->columns - b.first, BLOCK_COLUMNS);
            pack(&b, dsdn_product_column(p, b.first) + k, p->inner, depth, TILE_COLUMNS);
            for (a.first = 0; a.first < p->rows; a.first += BLOCK_ROWS) {
                a.cnt = at_most(p->rows - a.first, BLOCK_ROWS);
                pack(&a, dsdn_product_row(p, a.first) + k, p->inner, depth, TILE_ROWS);
                multiply_blocks(&a, &b, depth, c, 4 * (size_t)p->columns);
            }
        }
    free(memory);
    return DSDN_OK;
}

#endif
