/* foreign.h: other people's blobs, which a shared chain has in every block.
 *
 * One transaction pays for a blob in the lowest namespace of users and one in the highest.  They meet inside a row, so the absence
 * of any other namespace needs a proof.  Blocks take turns among such transactions, whose squares are extended once. */
#ifndef DSDN_ADAPTERS_DEVNET_FOREIGN_H
#define DSDN_ADAPTERS_DEVNET_FOREIGN_H

#include "adapters/devnet/seal.h"

enum { DSDN_DEVNET_FOREIGN_CNT = 576, DSDN_DEVNET_FOREIGN_K_MIN = 4, DSDN_DEVNET_FOREIGN_K_MAX = 64 };

/* dsdn_devnet_foreign_number is the transaction of a height, below DSDN_DEVNET_FOREIGN_CNT.  Up to width 8 none repeats within one
 * response of a peer, which would then compress better than a real one.  Wider squares take too long for that. */
static inline uint32_t dsdn_devnet_foreign_number(uint32_t k, uint64_t height)
{
    return (uint32_t)(height % (k <= 8 ? DSDN_DEVNET_FOREIGN_CNT : 16));
}

/* dsdn_devnet_foreign_tx makes transaction `number`, which alone gives a square of width k.  The caller frees tx->bytes.
 * NO_MEMORY. */
int dsdn_devnet_foreign_tx(const uint8_t seed[32], uint32_t k, uint32_t number, struct dsdn_devnet_tx *tx, struct dsdn_error *error);

#endif
