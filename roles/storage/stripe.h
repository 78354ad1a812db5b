/* stripe.h: erasure-coded chunks (docs/rules/storage.md).
 *
 * A piece is a chunk of an object with rf 1.  A stripe is n pieces of one size in neighbouring slots, any k of which determine
 * the others.  Stripes exist from protocol 3.0.0 on.  Chunks and nodes are row numbers. */
#ifndef DSDN_ROLES_STORAGE_STRIPE_H
#define DSDN_ROLES_STORAGE_STRIPE_H

#include "roles/reducers.h"

#define DSDN_STRIPE_MAX       16u /* pieces */
#define DSDN_REBUILD_FAILURES 3u  /* nodes that must report a piece before it is given up */

struct dsdn_stripe {
    uint8_t k, n, row;               /* row: of the piece that was asked about */
    uint32_t piece[DSDN_STRIPE_MAX]; /* by row; DSDN_NO_ROW if it is not declared, or is to go */
};

bool dsdn_chunk_is_piece(const struct dsdn_state *s, uint32_t chunk);

/* dsdn_stripe_of finds the stripe of a chunk, and returns false if the chunk is not a piece. */
bool dsdn_stripe_of(const struct dsdn_state *s, uint32_t chunk, struct dsdn_stripe *stripe);

/* dsdn_stripe_live counts the pieces that have a live replica, other than piece[row]. */
uint32_t dsdn_stripe_live(const struct dsdn_state *s, const struct dsdn_stripe *stripe);

/* dsdn_stripe_nodes lists, once each, the nodes that cannot be given piece[row]: those with a replica of any piece of the stripe,
 * and those that failed to rebuild this one.  Returns how many. */
#define DSDN_STRIPE_NODES (DSDN_STRIPE_MAX * (DSDN_HOLDER_MAX + DSDN_SUSPECT_MAX) + DSDN_REBUILD_FAILURES)
uint32_t dsdn_stripe_nodes(const struct dsdn_state *s, const struct dsdn_stripe *stripe, uint32_t nodes[DSDN_STRIPE_NODES]);

/* dsdn_stripe_group lists what the stripe adds to the placement group of piece[row] (spread.h): a holder of each other piece, and
 * the nodes that failed to rebuild this one.  Returns how many, at most DSDN_STRIPE_MAX - 1 + DSDN_REBUILD_FAILURES. */
uint32_t dsdn_stripe_group(const struct dsdn_state *s, const struct dsdn_stripe *stripe, uint32_t *nodes);

/* dsdn_rebuild_failures returns how many nodes have reported that a piece cannot be rebuilt, and points *nodes at them. */
uint32_t dsdn_rebuild_failures(const struct dsdn_state *s, uint32_t chunk, const uint32_t **nodes);
bool dsdn_rebuild_failed_at(const struct dsdn_state *s, uint32_t chunk, uint32_t node);

/* dsdn_piece_rebuildable: the chunk is a piece that was stored once and has not been given up, and k other pieces are live. */
bool dsdn_piece_rebuildable(const struct dsdn_state *s, uint32_t chunk);

/* ---- for the reducers of chunks and replicas ---- */

/* dsdn_stripe_admits checks a declaration with an erasure record: OK, STRIPE_SHAPE or STRIPE_MISMATCH. */
dsdn_outcome dsdn_stripe_admits(const struct dsdn_state *s, uint32_t object, const struct dsdn_ev_chunk_declared *e,
                                const struct dsdn_rec_erasure *ec);

/* dsdn_rebuild_failures_clear erases the reports about a chunk, if there are any. */
void dsdn_rebuild_failures_clear(struct dsdn_state *s, uint32_t chunk);

#endif
