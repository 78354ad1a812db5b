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

#endif
