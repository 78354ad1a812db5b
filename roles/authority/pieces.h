/* pieces.h: plans for the pieces of stripes (roles/storage/stripe.h).
 *
 * A piece's plan depends on where its siblings are, and the reducer judges each assignment after the earlier ones of its batch.
 * The authority plans on the state before the batch, so it has to remember those. */
#ifndef DSDN_ROLES_AUTHORITY_PIECES_H
#define DSDN_ROLES_AUTHORITY_PIECES_H

#include "roles/storage/placement.h"

/* The pieces that the batch assigns so far.  `list` has room for every event of a batch. */
struct dsdn_pieces {
    struct dsdn_piece_assignment {
        uint32_t chunk, node;
    } *list;
    uint32_t cnt;
    uint32_t waiting; /* the last piece whose node is being probed, or DSDN_NO_ROW */
};

/* New pieces are assigned in the order of their stripe, because owners compare the result with that plan
 * (sinks/transfer/exposure.h).  dsdn_pieces_sort brings the pieces of each stripe in a list together, in that order. */
void dsdn_pieces_sort(const struct dsdn_state *s, uint32_t *chunks, uint32_t cnt);

/* dsdn_piece_waits: the chunk is a piece that `probed` says must wait, or it follows one in such a list. */
bool dsdn_piece_waits(struct dsdn_pieces *p, const struct dsdn_state *s, uint32_t chunk, bool probed);

/* dsdn_pieces_note records an assignment, if the chunk is a piece. */
void dsdn_pieces_note(struct dsdn_pieces *p, const struct dsdn_state *s, uint32_t chunk, uint32_t node);

/* dsdn_pieces_replan corrects the plan of a chunk for the siblings that were noted. */
void dsdn_pieces_replan(const struct dsdn_pieces *p, const struct dsdn_state *s, uint64_t time_ms, uint32_t chunk,
                        struct dsdn_placement *plan);

/* dsdn_piece_blocked: the chunk is a piece, and its stripe rules out all of the `ring_nodes` nodes on the ring. */
bool dsdn_piece_blocked(const struct dsdn_state *s, uint32_t chunk, uint32_t ring_nodes);

/* dsdn_piece_rebuild_bytes returns what a new holder downloads to decode the chunk; 0 if it has a live replica or cannot be rebuilt. */
uint64_t dsdn_piece_rebuild_bytes(const struct dsdn_state *s, uint32_t chunk);

#endif
