/* former.h: where a chunk may still be when its listed holders do not have it.
 *
 * A node keeps the file of a replica that it no longer holds, as long as the chunk exists and it has room.  The log does not
 * list these nodes, but they were chosen by the chunk's walk, so they are near its start.  Chunks and nodes are row numbers. */
#ifndef DSDN_ROLES_DUTIES_FORMER_H
#define DSDN_ROLES_DUTIES_FORMER_H

#include "roles/tables.h"

#define DSDN_FORMER_MAX  128u
#define DSDN_NODE_PLACES 32u /* the RING line of table node */

/* dsdn_chunk_lost: the chunk was stored and is still wanted, but has no live replica and cannot be decoded from its stripe. */
bool dsdn_chunk_lost(const struct dsdn_state *s, uint32_t chunk);

/* dsdn_former_content returns the content hash that former holders keep for a row of table chunk, or NULL if the row is free,
 * or its chunk was never stored or is to go. */
const uint8_t *dsdn_former_content(const struct dsdn_state *s, uint32_t row);

/* dsdn_former_holders writes up to cap (at most DSDN_FORMER_MAX) nodes without a replica of the chunk, in the order of its
 * first walk, and returns their number.  Nodes that are off the ring count too; deregistered ones only for a locked chunk.
 * It costs eight hashes for each node of the network. */
uint32_t dsdn_former_holders(const struct dsdn_state *s, uint32_t chunk, uint32_t *nodes, uint32_t cap);

/* dsdn_ring_distance is how far a walk from `place` goes until it meets the node, if the node were on the ring. */
uint64_t dsdn_ring_distance(uint64_t place, const struct dsdn_row_node *node);

/* The same in two steps, for a caller that keeps the positions. */
void dsdn_node_places(const struct dsdn_row_node *node, uint64_t places[DSDN_NODE_PLACES]);
static inline uint64_t dsdn_places_distance(uint64_t place, const uint64_t places[DSDN_NODE_PLACES])
{
    uint64_t nearest = UINT64_MAX;
    for (uint32_t i = 0; i < DSDN_NODE_PLACES; i++)
        if (places[i] - place < nearest) nearest = places[i] - place;
    return nearest;
}

#endif
