/* opening.c: derives the matrices of a benchmark, and builds and checks the opening of its product. */
#include "log/chunk_tree.h"
#include "roles/attestation/bench.h"

enum factor { FACTOR_A, FACTOR_BT, FACTOR_MASKS };

/* Each row is a stream of its own, so that a check derives only the rows that it needs. */
static void derive_bytes(const uint8_t seed[32], enum factor factor, uint32_t index, uint32_t side, uint8_t *bytes)
{
    uint8_t message[41] = {0}, unused_sum[32] = {0}, stream[DSDN_MATRIX_SIDE_MAX];
    memcpy(message, seed, 32);
    message[32] = (uint8_t)factor;
    dsdn_store32(message + 33, index);
    dsdn_sha256_counted(message, sizeof message, 0, (side + 31) / 32, unused_sum, stream);
    memcpy(bytes, stream, side);
}

static void derive_row(const uint8_t seed[32], enum factor factor, uint32_t index, uint32_t side, uint8_t *row)
{
    derive_bytes(seed, factor, index, side, row);
    for (uint32_t t = 0; t < side; t++) row[t] = (uint8_t)(row[t] % 127 - 63);
}

void dsdn_bench_matrices(const uint8_t seed[32], uint32_t side, uint8_t *a, uint8_t *bt)
{
    for (uint32_t i = 0; i < side; i++) {
        derive_row(seed, FACTOR_A, i, side, a + (size_t)i * side);
        derive_row(seed, FACTOR_BT, i, side, bt + (size_t)i * side);
    }
}

void dsdn_bench_gpu_seed(const uint8_t seed[32], uint8_t gpu_seed[32])
{
    dsdn_tagged("dsdn/bench-gpu/6", seed, 32, gpu_seed);
}

void dsdn_bench_mask(const uint8_t seed[32], uint32_t side, uint32_t round, uint8_t *mask)
{
    derive_bytes(seed, FACTOR_MASKS, round, side, mask);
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

/* So many entries share the derivation of each mask.  Compilers vectorize a loop of a fixed number of LANES. */
enum { ENTRIES_AT_ONCE = 8, LANES = 128 };

/* The row and the column of one entry, padded with zeros. */
struct lines {
    uint8_t row[DSDN_MATRIX_SIDE_MAX], column[DSDN_MATRIX_SIDE_MAX];
};

static int32_t masked_entry(const struct lines *lines, const uint8_t *mask, uint32_t side)
{
    int32_t sum = 0;
    for (size_t at = 0; at < side; at += LANES)
        for (size_t t = 0; t < LANES; t++) sum += (int8_t)(lines->row[at + t] ^ mask[at + t]) * (int8_t)lines->column[at + t];
    return sum;
}

static void compute_entries(const uint8_t seed[32], uint32_t side, uint32_t rounds, const uint32_t entries[ENTRIES_AT_ONCE],
                            uint32_t values[ENTRIES_AT_ONCE])
{
    struct lines lines[ENTRIES_AT_ONCE] = {0};
    uint8_t mask[DSDN_MATRIX_SIDE_MAX] = {0};
    for (uint32_t i = 0; i < ENTRIES_AT_ONCE; i++) {
        derive_row(seed, FACTOR_A, entries[i] / side, side, lines[i].row);
        derive_row(seed, FACTOR_BT, entries[i] % side, side, lines[i].column);
        values[i] = rounds ? 0 : (uint32_t)dsdn_matrix_entry(lines[i].row, lines[i].column, side);
    }
    for (uint32_t round = 0; round < rounds; round++) {
        dsdn_bench_mask(seed, side, round, mask);
        for (uint32_t i = 0; i < ENTRIES_AT_ONCE; i++) values[i] = dsdn_bench_fold(values[i], masked_entry(&lines[i], mask, side));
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
    for (uint32_t i = 0, block = 0; i < DSDN_BENCH_ENTRIES; i++) {
        uint32_t entry = sample.entries[i];
        if (sample.blocks[block] != block_of(entry)) block++;
        if (i % ENTRIES_AT_ONCE == 0) compute_entries(seed, side, rounds, sample.entries + i, values + i);
        if (dsdn_load32(shown[block] + 4 * entry % DSDN_TREE_BLOCK) != values[i]) return DSDN_ENTRY_WRONG;
    }
    return DSDN_ENTRY_CORRECT;
}

enum dsdn_entry_verdict dsdn_bench_opening_judge(const uint8_t seed[32], const uint8_t draw[32], uint32_t side, const uint8_t root[32],
                                                 struct dsdn_view proof)
{
    return dsdn_bench_rounds_judge(seed, draw, side, 0, root, proof);
}
