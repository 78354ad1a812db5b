/* proof.h: the bytes of a matrix product and of the proofs about it (docs/formats/matrix.md).  Nothing here reads the state or
 * allocates.
 *
 * A has m rows of k entries, and the transpose of B has n rows of k entries.  Their entries are int8, and all values are valid.
 * C has m rows of n entries, which are int32 in little-endian order. */
#ifndef DSDN_ROLES_MATRIX_PROOF_H
#define DSDN_ROLES_MATRIX_PROOF_H

#include "log/base.h"

#define DSDN_MATRIX_SIDE_MAX 4096u
#define DSDN_REFUTATION_MAX  14336u /* bytes */

struct dsdn_matrix_sides {
    uint32_t m, k, n;
};

struct dsdn_matrices {
    struct dsdn_matrix_sides sides;
    const uint8_t *a, *bt, *c;
};

/* The commitments to the three matrices, 32 bytes each. */
struct dsdn_matrix_roots {
    const uint8_t *a, *bt, *c;
};

static inline bool dsdn_matrix_sides_valid(struct dsdn_matrix_sides sides)
{
    return sides.m - 1 < DSDN_MATRIX_SIDE_MAX && sides.k - 1 < DSDN_MATRIX_SIDE_MAX && sides.n - 1 < DSDN_MATRIX_SIDE_MAX;
}

/* dsdn_matrix_root computes the commitment to 1 byte to 64 MiB: the root of their chunk tree (log/chunk_tree.h). */
void dsdn_matrix_root(const uint8_t *bytes, size_t len, uint8_t root[32]);

/* dsdn_matrix_entry returns the product of a row of A and a row of the transpose of B. */
int32_t dsdn_matrix_entry(const uint8_t *row, const uint8_t *column, uint32_t k);

/* ---- openings: some blocks of a matrix, with the hashes that connect them to its root ---- */

/* The blocks to open in a matrix of `len` bytes.  Their numbers are ascending, without repetition, and within the matrix. */
struct dsdn_opening {
    uint32_t len;
    const uint32_t *blocks;
    uint32_t cnt;
};

/* dsdn_opening_build writes the opening and returns its length, which is at most 1,536 bytes for each block. */
uint32_t dsdn_opening_build(const struct dsdn_opening *opening, const uint8_t *matrix, uint8_t *proof);

/* dsdn_opening_read consumes an opening from the start of *proof, and points shown[i] at the bytes of blocks[i].  It returns false
 * if the opening is incomplete or belongs to another root. */
bool dsdn_opening_read(const struct dsdn_opening *opening, const uint8_t root[32], struct dsdn_view *proof, const uint8_t **shown);

/* ---- refutations ---- */

enum dsdn_entry_verdict { DSDN_ENTRY_UNPROVEN, DSDN_ENTRY_CORRECT, DSDN_ENTRY_WRONG };

/* dsdn_refutation_build writes field `proof` of EntryRefuted for entry (i, j), and returns its length.  It hashes all three
 * matrices once.  The sides must be valid, with i < m and j < n. */
uint32_t dsdn_refutation_build(const struct dsdn_matrices *x, uint32_t i, uint32_t j, uint8_t proof[DSDN_REFUTATION_MAX]);

/* dsdn_refutation_judge says what such bytes prove about entry (i, j).  All its arguments may be untrusted. */
enum dsdn_entry_verdict dsdn_refutation_judge(struct dsdn_matrix_sides sides, const struct dsdn_matrix_roots *roots, uint32_t i,
                                              uint32_t j, struct dsdn_view proof);

#endif
