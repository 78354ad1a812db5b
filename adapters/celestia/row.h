/* row.h: namespace data built from whole rows of a square.
 *
 * share.GetRow returns a row of the extended square, or one half of it, without a proof.  The row's tree is
 * rebuilt here and compared with the row root of a trusted header.  The same tree gives the proof that
 * share.GetNamespaceData would have returned for that row, byte for byte, so everything after this point
 * (verification, archives) does not depend on how the data was read. */
#ifndef DSDN_ADAPTERS_CELESTIA_ROW_H
#define DSDN_ADAPTERS_CELESTIA_ROW_H

#include "adapters/celestia/leopard.h"
#include "adapters/celestia/verify/namespace_data.h"

/* Which shares of a row are present: the k data shares, the k parity shares, or all 2k. */
enum dsdn_row_side { DSDN_ROW_LEFT, DSDN_ROW_RIGHT, DSDN_ROW_BOTH };

/* Working memory for one row at a time.  Zero-initialise it. */
struct dsdn_row {
    uint32_t k;
    uint8_t *shares;              /* 2k shares, filled by the caller */
    struct dsdn_nmt_node *tree;   /* over them, after dsdn_row_build */
    struct dsdn_leopard *leopard; /* made when the first half row needs it */
};

/* dsdn_row_prepare makes room for a row of a square of width k (a power of two, 1 to 512).  NO_MEMORY. */
int dsdn_row_prepare(struct dsdn_row *row, uint32_t k, struct dsdn_error *error);
void dsdn_row_free(struct dsdn_row *row);

/* dsdn_row_build computes the half that `side` lacks, and the tree.  parity: the row is in the lower half of
 * the extended square.  MALFORMED when the shares are not in namespace order; NO_MEMORY. */
int dsdn_row_build(struct dsdn_row *row, enum dsdn_row_side side, bool parity, struct dsdn_error *error);

/* dsdn_row_extract verifies a data row against its root, whose range must contain ns, and copies out the
 * namespace's shares with their proof.  *out refers to *memory, which the caller frees.  PROOF; NO_MEMORY. */
int dsdn_row_extract(struct dsdn_row *row, enum dsdn_row_side side, const struct dsdn_nmt_node *root,
                     const uint8_t ns[DSDN_NAMESPACE_LEN], struct dsdn_namespace_row *out, void **memory,
                     struct dsdn_error *error);

#endif
