/* opening.c: derives the matrices of a benchmark, and builds and checks the opening of its product. */
#include "log/chunk_tree.h"
#include "roles/attestation/bench.h"

enum factor { FACTOR_A, FACTOR_BT };

/* Writes one row of a factor.  Each row is a stream of its own, so that a check derives only the rows that it needs. */
static void derive_row(const uint8_t seed[32], enum factor factor, uint32_t index, uint32_t side, uint8_t *row)
{
    uint8_t message[41] = {0}, unused_sum[32] = {0}, stream[DSDN_MATRIX_SIDE_MAX];
    memcpy(message, seed, 32);
    message[32] = (uint8_t)factor;
    dsdn_store32(message + 33, index);
    dsdn_sha256_counted(message, sizeof message, 0, (side + 31) / 32, unused_sum, stream);
    for (uint32_t t = 0; t < side; t++) row[t] = (uint8_t)(stream[t] % 127 - 63);
}

void dsdn_bench_matrices(const uint8_t seed[32], uint32_t side, uint8_t *a, uint8_t *bt)
{
    for (uint32_t i = 0; i < side; i++) {
        derive_row(seed, FACTOR_A, i, side, a + (size_t)i * side);
        derive_row(seed, FACTOR_BT, i, side, bt + (size_t)i * side);
    }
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

enum dsdn_entry_verdict dsdn_bench_opening_judge(const uint8_t seed[32], const uint8_t draw[32], uint32_t side, const uint8_t root[32],
                                                 struct dsdn_view proof)
{
    struct sample sample;
    const uint8_t *shown[DSDN_BENCH_ENTRIES];
    if (!side || side > DSDN_MATRIX_SIDE_MAX) return DSDN_ENTRY_UNPROVEN;
    sample_draw(&sample, draw, side);
    if (!dsdn_opening_read(&sample.opening, root, &proof, shown) || proof.len) return DSDN_ENTRY_UNPROVEN;
    for (uint32_t i = 0, block = 0; i < DSDN_BENCH_ENTRIES; i++) {
        uint8_t row[DSDN_MATRIX_SIDE_MAX], column[DSDN_MATRIX_SIDE_MAX];
        uint32_t entry = sample.entries[i];
        if (sample.blocks[block] != block_of(entry)) block++;
        derive_row(seed, FACTOR_A, entry / side, side, row);
        derive_row(seed, FACTOR_BT, entry % side, side, column);
        if (dsdn_load32(shown[block] + 4 * entry % DSDN_TREE_BLOCK) != (uint32_t)dsdn_matrix_entry(row, column, side)) return DSDN_ENTRY_WRONG;
    }
    return DSDN_ENTRY_CORRECT;
}
