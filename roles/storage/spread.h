/* spread.h: placement from protocol 3.0.0 on, which spreads a chunk over operators and zones (docs/rules/storage.md).
 *
 * The *group* of a chunk is the list of nodes whose replicas it should stay away from.  A candidate's *rank* says how many
 * entries of the group are that node, belong to its operator, and are in its zone, compared in this order.  The plan takes
 * the first few free nodes on the chunk's walk around the ring that are best by the first two counts, picks the first of them
 * with the lowest zone count, adds it to the group, and repeats.  Nodes choose their zones, so a zone must not carry a node far.
 *
 * Nodes that rank well and refuse would be chosen for ever.  So after a few refusals, a chunk asks all free nodes in turn.
 *
 * Most callers use placement.h, which works under every version.  Nothing here allocates or writes. */
#ifndef DSDN_ROLES_STORAGE_SPREAD_H
#define DSDN_ROLES_STORAGE_SPREAD_H

#include "roles/storage/placement.h"

#define DSDN_SPREAD_GROUP  64u
#define DSDN_SPREAD_RIVALS 8u /* nodes that compete by zone for one replica */

#define DSDN_SPREAD_REFUSALS 3u

/* dsdn_spread_in_turn: the chunk asks nodes in turn, so only the first node of its plan can be assigned next. */
static inline bool dsdn_spread_in_turn(const struct dsdn_row_chunk *k)
{
    return k->refusals >= DSDN_SPREAD_REFUSALS;
}

/* dsdn_spread_next_turn returns the column `turn` of such a chunk after its next assignment. */
uint32_t dsdn_spread_next_turn(const struct dsdn_state *s, uint64_t time_ms, uint32_t chunk);

/* dsdn_spread_group writes the group of a chunk and returns its length. */
uint32_t dsdn_spread_group(const struct dsdn_state *s, uint32_t chunk, uint32_t nodes[DSDN_SPREAD_GROUP]);

/* dsdn_spread_parity returns the number of parity pieces in a chunk's stripe, or 0 if the chunk is not a piece. */
uint32_t dsdn_spread_parity(const struct dsdn_state *s, uint32_t chunk);

/* dsdn_spread_rank returns the rank of a node against a group of at most 255 entries; lower is better.  Unless `parity` is 0, the
 * zone count is 1 for a zone with exactly that many entries, and otherwise 0. */
uint32_t dsdn_spread_rank(const struct dsdn_state *s, uint32_t parity, const uint32_t *group, uint32_t cnt, uint32_t node);

/* dsdn_spread_rivals: two ranks differ at most in the zone count. */
bool dsdn_spread_rivals(uint32_t rank, uint32_t other);

/* dsdn_spread_plan chooses up to `want` nodes for a chunk and returns how many.  `extra` (at most 16 nodes) joins the group, and
 * is not chosen. */
uint32_t dsdn_spread_plan(const struct dsdn_state *s, uint64_t time_ms, uint32_t chunk, uint32_t want, const uint32_t *extra,
                          uint32_t extra_cnt, struct dsdn_placement *out);

/* dsdn_spread_of does the same for a place on the ring and an empty group.  `parity` is 0 for copies. */
uint32_t dsdn_spread_of(const struct dsdn_state *s, uint64_t time_ms, uint64_t place, uint32_t want, uint32_t parity,
                        struct dsdn_placement *out);

/* dsdn_spread_check: may `node` be assigned the chunk next?  OK, OPERATOR_TAKEN, ZONE_TAKEN or NOT_PLANNED. */
dsdn_outcome dsdn_spread_check(const struct dsdn_state *s, uint64_t time_ms, uint32_t chunk, uint32_t node);

/* dsdn_spread_crowded: the operator of `holder`, which is in the chunk's group, has more of the other entries than the operator
 * of the node that would replace it.  False while the chunk has a leaving replica, and for an operator's most senior one. */
bool dsdn_spread_crowded(const struct dsdn_state *s, uint64_t time_ms, uint32_t chunk, uint32_t holder);

/* dsdn_spread_replacement returns the node that would replace `holder`, or DSDN_NO_ROW if there is none or it has a worse rank. */
uint32_t dsdn_spread_replacement(const struct dsdn_state *s, uint64_t time_ms, uint32_t chunk, uint32_t holder);

/* dsdn_spread_successor returns the node that would replace `holder`, if a chunk that was placed now would go to that node, and
 * either not to `holder` or `holder` is the older node; otherwise DSDN_NO_ROW.  So no replica moves back. */
uint32_t dsdn_spread_successor(const struct dsdn_state *s, uint64_t time_ms, uint32_t chunk, uint32_t holder);

#endif
