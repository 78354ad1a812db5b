/* gpu_bench.h: the result of a small GPU benchmark, computed plainly. */
#ifndef DSDN_TESTS_GPU_BENCH_H
#define DSDN_TESTS_GPU_BENCH_H

#include "roles/attestation/bench.h"

enum { GPU_BENCH_SIDE_MAX = 64 };

static inline void gpu_bench_result(const uint8_t seed[32], uint32_t side, uint32_t rounds, uint8_t *c)
{
    enum { MOST = GPU_BENCH_SIDE_MAX };
    uint8_t a[MOST * MOST], bt[MOST * MOST], mask[MOST], row[MOST];
    dsdn_bench_matrices(seed, side, a, bt);
    memset(c, 0, (size_t)4 * side * side);
    for (uint32_t round = 0; round < rounds; round++) {
        dsdn_bench_mask(seed, side, round, mask);
        for (size_t i = 0; i < side; i++) {
            for (size_t at = 0; at < side; at++) row[at] = a[i * side + at] ^ mask[at];
            for (size_t j = 0; j < side; j++) {
                uint8_t *entry = c + 4 * (i * side + j);
                dsdn_store32(
                    entry, dsdn_bench_fold(dsdn_load32(entry), dsdn_matrix_entry(row, bt + j * side, side)));
            }
        }
    }
}

#endif
