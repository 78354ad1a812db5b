/* stripe.h: where the pieces of a stripe are, for a fetch that may have to decode one of them (client.h). */
#ifndef DSDN_SINKS_TRANSFER_STRIPE_H
#define DSDN_SINKS_TRANSFER_STRIPE_H

#include "roles/storage/stripe.h"

#define DSDN_PIECE_HOLDERS 16u /* DSDN_CLIENT_HOLDERS */

struct dsdn_piece_source {
    uint8_t chunk[32], leaf_root[32];
    uint8_t nodes[DSDN_PIECE_HOLDERS][32];
    uint32_t node_cnt;
    bool doubtful; /* no active node has a live replica, so other pieces are tried first */
};

struct dsdn_stripe_sources {
    uint8_t k, n, row; /* row: of the piece that is wanted */
    struct dsdn_piece_source piece[DSDN_STRIPE_MAX];
};

/* dsdn_stripe_sources fills *sources for a chunk (a row, or DSDN_NO_ROW) and returns it.  NULL: the chunk is not a piece. */
struct dsdn_stripe_sources *dsdn_stripe_sources(const struct dsdn_state *s, uint32_t chunk, struct dsdn_stripe_sources *sources);

#endif
