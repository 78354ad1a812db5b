/* bench.h: the matrices of a benchmark and the opening of its product (docs/rules/attestation.md).  Nothing here reads the
 * state or allocates.  The layout is that of roles/matrix/proof.h, and `side` is 1 to 4,096. */
#ifndef DSDN_ROLES_ATTESTATION_BENCH_H
#define DSDN_ROLES_ATTESTATION_BENCH_H

#include "roles/matrix/queries.h"

#define DSDN_BENCH_ENTRIES     32u
#define DSDN_BENCH_OPENING_MAX 49152u /* bytes */

/* dsdn_bench_matrices writes A and the transpose of B, side * side bytes each.  All entries are within -63 to 63. */
void dsdn_bench_matrices(const uint8_t seed[32], uint32_t side, uint8_t *a, uint8_t *bt);

/* dsdn_bench_opening_build writes field `proof` of BenchOpened for the product c, and returns its length. */
uint32_t dsdn_bench_opening_build(const uint8_t draw[32], uint32_t side, const uint8_t *c, uint8_t proof[DSDN_BENCH_OPENING_MAX]);

/* dsdn_bench_opening_judge says whether all drawn entries under `root` are correct.  All its arguments may be untrusted. */
enum dsdn_entry_verdict dsdn_bench_opening_judge(const uint8_t seed[32], const uint8_t draw[32], uint32_t side, const uint8_t root[32],
                                                 struct dsdn_view proof);

/* ---- GPU benchmarks: in each round every row of A is XORed with a mask, and the product is folded into the result ---- */

#define DSDN_BENCH_ROUNDS_MAX 4096u

/* dsdn_bench_gpu_seed derives the seed of the GPU benchmark from that of its challenge. */
void dsdn_bench_gpu_seed(const uint8_t seed[32], uint8_t gpu_seed[32]);

/* dsdn_bench_mask writes the `side` bytes of one round's mask. */
void dsdn_bench_mask(const uint8_t seed[32], uint32_t side, uint32_t round, uint8_t *mask);

/* dsdn_bench_fold adds an entry of a round's product to the result.  It is not linear, so rounds cannot be merged. */
static inline uint32_t dsdn_bench_fold(uint32_t result, int32_t entry)
{
    uint32_t mixed = (result + (uint32_t)entry) * 0x9E3779B1u;
    return mixed ^ mixed >> 15;
}

/* dsdn_bench_rounds_judge is dsdn_bench_opening_judge for a GPU benchmark, or with 0 rounds for a basic one. */
enum dsdn_entry_verdict dsdn_bench_rounds_judge(const uint8_t seed[32], const uint8_t draw[32], uint32_t side, uint32_t rounds,
                                                const uint8_t root[32], struct dsdn_view proof);

#endif
