/* moves.h: the authority's part in moving replicas of chunks that are not short of any
 * (roles/storage/copies.h).  A replica that moves forfeits its rent since its node's last receipt, so moves are timed. */
#ifndef DSDN_ROLES_AUTHORITY_MOVES_H
#define DSDN_ROLES_AUTHORITY_MOVES_H

#include "roles/authority/repair.h"

/* dsdn_move_waits: a node that is giving up its replica of the chunk is still getting a receipt. */
bool dsdn_move_waits(const struct dsdn_state *s, uint32_t chunk);

/* dsdn_moves_spread examines the next few chunk rows after *cursor, and releases replicas whose operator has a second one
 * although another operator is free.  That happens when operators join, or when a node changes hands. */
void dsdn_moves_spread(const struct dsdn_state *s, uint64_t time_ms, uint32_t *cursor, dsdn_repair_emit *emit, void *self);

#endif
