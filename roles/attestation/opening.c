/* opening.c: derives the matrices of a benchmark, and builds and checks the opening of its product. */
#include "log/chunk_tree.h"
#include "roles/attestation/bench.h"

#include <sys/param.h>

enum factor { FACTOR_A, FACTOR_BT, FACTOR_MASKS };

/* Each row is a stream of its own, so that a check derives only the rows that it needs.  `from` is a multiple of 32. */
static void derive_bytes(const uint8_t seed[32], enum factor factor, uint32_t index, uint32_t from, uint32_t len, uint8_t *bytes)
{
    uint8_t message[41] = {0}, unused_sum[32] = {0}, stream[DSDN_MATRIX_SIDE_MAX];
    memcpy(message, seed, 32);
    message[32] = (uint8_t)factor;
    dsdn_store32(message + 33, index);
    dsdn_sha256_counted(message, sizeof message, from / 32, (len + 31) / 32, unused_sum, stream);
    for (uint32_t t = 0; factor != FACTOR_MASKS && t < len; t++) stream[t] = (uint8_t)(stream[t] % 127 - 63);
    memcpy(bytes, stream, len);
}

void dsdn_bench_matrices(const uint8_t seed[32], uint32_t side, uint8_t *a, uint8_t *bt)
{
    for (uint32_t i = 0; i < side; i++) {
        derive_bytes(seed, FACTOR_A, i, 0, side, a + (size_t)i * side);
        derive_bytes(seed, FACTOR_BT, i, 0, side, bt + (size_t)i * side);
    }
}

void dsdn_bench_gpu_seed(const uint8_t seed[32], uint8_t gpu_seed[32])
{
    dsdn_tagged("dsdn/bench-gpu/6", seed, 32, gpu_seed);
}

void dsdn_bench_mask(const uint8_t seed[32], uint32_t side, uint32_t round, uint8_t *mask)
{
    derive_bytes(seed, FACTOR_MASKS, round, 0, side, mask);
}

/* The drawn entries, as offsets in entries from the start of the product, and the blocks that contain them.  Both are ascending. */
struct sample {
    uint32_t entries[DSDN_BENCH_ENTRIES], blocks[DSDN_BENCH_ENTRIES];
    struct dsdn_opening opening;
};

static uint32_t block_of(uint32_t entry)
{
    return 4 * entry / DSDN_TREE_BLOCK;
}

static void sample_draw(struct sample *sample, const uint8_t draw[32], uint32_t side)
{
    uint8_t message[36] = {0}, unused_sum[32] = {0}, hashes[DSDN_BENCH_ENTRIES][32];
    memcpy(message, draw, 32);
    dsdn_sha256_counted(message, sizeof message, 0, DSDN_BENCH_ENTRIES, unused_sum, hashes[0]);
    for (uint32_t i = 0; i < DSDN_BENCH_ENTRIES; i++) {
        uint32_t entry = (uint32_t)(dsdn_load64(hashes[i]) % (side * side)), at = i;
        for (; at && sample->entries[at - 1] > entry; at--) sample->entries[at] = sample->entries[at - 1];
        sample->entries[at] = entry;
    }
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < DSDN_BENCH_ENTRIES; i++)
        if (!cnt || sample->blocks[cnt - 1] != block_of(sample->entries[i])) sample->blocks[cnt++] = block_of(sample->entries[i]);
    sample->opening = (struct dsdn_opening){4 * side * side, sample->blocks, cnt};
}

uint32_t dsdn_bench_opening_build(const uint8_t draw[32], uint32_t side, const uint8_t *c, uint8_t proof[DSDN_BENCH_OPENING_MAX])
{
    struct sample sample;
    sample_draw(&sample, draw, side);
    return dsdn_opening_build(&sample.opening, c, proof);
}

/* ---- the check ---- */

/* The check goes through rows and columns in slices, so that all entries share each mask within 200 KB of stack.  Compilers vectorize
 * a loop of fixed length, and every vector unit multiplies 16-bit numbers. */
enum { SLICE = 512, ROUNDS_AT_ONCE = 1024 };

/* It is padded with zeros. */
static void derive_slice(const uint8_t seed[32], enum factor factor, uint32_t index, uint32_t from, uint32_t side, int16_t slice[SLICE])
{
    uint8_t bytes[SLICE] = {0};
    derive_bytes(seed, factor, index, from, MIN(side - from, SLICE), bytes);
    for (size_t t = 0; t < SLICE; t++) slice[t] = (int16_t)((bytes[t] ^ 128) - 128);
}

/* Adds the products of four entries, which share the loads of the mask. */
static void add_four(int16_t rows[4][SLICE], const int16_t mask[SLICE], int16_t columns[4][SLICE], int32_t sums[4])
{
    int32_t a = 0, b = 0, c = 0, d = 0;
    for (size_t t = 0; t < SLICE; t++) {
        a += (int16_t)(rows[0][t] ^ mask[t]) * columns[0][t];
        b += (int16_t)(rows[1][t] ^ mask[t]) * columns[1][t];
        c += (int16_t)(rows[2][t] ^ mask[t]) * columns[2][t];
        d += (int16_t)(rows[3][t] ^ mask[t]) * columns[3][t];
    }
    sums[0] += a, sums[1] += b, sums[2] += c, sums[3] += d;
}

/* Computes the drawn entries of `cnt` rounds from `first` on, or with a cnt of 0 those of the product without a mask. */
static void compute_rounds(const uint8_t seed[32], uint32_t side, const uint32_t entries[DSDN_BENCH_ENTRIES], uint32_t first, uint32_t cnt,
                           int32_t sums[][DSDN_BENCH_ENTRIES])
{
    int16_t rows[DSDN_BENCH_ENTRIES][SLICE], columns[DSDN_BENCH_ENTRIES][SLICE], mask[SLICE] = {0};
    const uint32_t products = MAX(cnt, 1);
    memset(sums, 0, products * sizeof *sums);
    for (uint32_t from = 0; from < side; from += SLICE) {
        for (uint32_t i = 0; i < DSDN_BENCH_ENTRIES; i++) {
            derive_slice(seed, FACTOR_A, entries[i] / side, from, side, rows[i]);
            derive_slice(seed, FACTOR_BT, entries[i] % side, from, side, columns[i]);
        }
        for (uint32_t round = 0; round < products; round++) {
            if (cnt) derive_slice(seed, FACTOR_MASKS, first + round, from, side, mask);
            for (uint32_t i = 0; i < DSDN_BENCH_ENTRIES; i += 4) add_four(rows + i, mask, columns + i, sums[round] + i);
        }
    }
}

static void compute_entries(const uint8_t seed[32], uint32_t side, uint32_t rounds, const uint32_t entries[DSDN_BENCH_ENTRIES],
                            uint32_t values[DSDN_BENCH_ENTRIES])
{
    int32_t sums[ROUNDS_AT_ONCE][DSDN_BENCH_ENTRIES];
    if (!rounds) compute_rounds(seed, side, entries, 0, 0, sums);
    for (uint32_t i = 0; i < DSDN_BENCH_ENTRIES; i++) values[i] = rounds ? 0 : (uint32_t)sums[0][i];
    for (uint32_t first = 0; first < rounds; first += ROUNDS_AT_ONCE) {
        uint32_t cnt = MIN(rounds - first, ROUNDS_AT_ONCE);
        compute_rounds(seed, side, entries, first, cnt, sums);
        for (uint32_t round = 0; round < cnt; round++)
            for (uint32_t i = 0; i < DSDN_BENCH_ENTRIES; i++) values[i] = dsdn_bench_fold(values[i], sums[round][i]);
    }
}

enum dsdn_entry_verdict dsdn_bench_rounds_judge(const uint8_t seed[32], const uint8_t draw[32], uint32_t side, uint32_t rounds,
                                                const uint8_t root[32], struct dsdn_view proof)
{
    struct sample sample;
    const uint8_t *shown[DSDN_BENCH_ENTRIES];
    uint32_t values[DSDN_BENCH_ENTRIES];
    if (!side || side > DSDN_MATRIX_SIDE_MAX || rounds > DSDN_BENCH_ROUNDS_MAX) return DSDN_ENTRY_UNPROVEN;
    sample_draw(&sample, draw, side);
    if (!dsdn_opening_read(&sample.opening, root, &proof, shown) || proof.len) return DSDN_ENTRY_UNPROVEN;
    compute_entries(seed, side, rounds, sample.entries, values);
    for (uint32_t i = 0, block = 0; i < DSDN_BENCH_ENTRIES; i++) {
        uint32_t entry = sample.entries[i];
        if (sample.blocks[block] != block_of(entry)) block++;
        if (dsdn_load32(shown[block] + 4 * entry % DSDN_TREE_BLOCK) != values[i]) return DSDN_ENTRY_WRONG;
    }
    return DSDN_ENTRY_CORRECT;
}

enum dsdn_entry_verdict dsdn_bench_opening_judge(const uint8_t seed[32], const uint8_t draw[32], uint32_t side, const uint8_t root[32],
                                                 struct dsdn_view proof)
{
    return dsdn_bench_rounds_judge(seed, draw, side, 0, root, proof);
}
