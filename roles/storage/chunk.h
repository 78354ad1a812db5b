/* chunk.h: what objects and chunks are called from protocol version 2 on, and how a chunk goes
 * (docs/rules/storage.md, "Objects and chunks").
 *
 * A key is made from everything that an owner says of his own place and bytes, so nobody occupies another's. */
#ifndef DSDN_ROLES_STORAGE_CHUNK_H
#define DSDN_ROLES_STORAGE_CHUNK_H

#include "roles/reducers.h"

/* dsdn_object_key: the key of what `owner` calls `object`: H("dsdn/object/2", owner || object). */
void dsdn_object_key(const uint8_t owner[32], const uint8_t object[32], uint8_t key[32]);

/* dsdn_chunk_key: the key of a chunk as declared, in this life of the object whose row has the key `object`. */
void dsdn_chunk_key(const uint8_t object[32], uint32_t life, const struct dsdn_ev_chunk_declared *e, uint8_t key[32]);

/* dsdn_chunk_slot_key: the key of a place in table chunk_slot. */
void dsdn_chunk_slot_key(const uint8_t object[32], uint32_t index, uint8_t slot[dsdn_KEY_LEN_chunk_slot]);

/* dsdn_chunk_place_next: where placement looks for nodes once an assignment of the chunk lapsed. */
uint64_t dsdn_chunk_place_next(const struct dsdn_row_chunk *chunk);

/* dsdn_chunk_held: it has a replica, in whatever state. */
static inline bool dsdn_chunk_held(const struct dsdn_row_chunk *chunk)
{
    return chunk->holders_cnt || chunk->suspects_cnt;
}

/* dsdn_chunk_go erases a chunk that has no replica, and what names it: its slot, the request to delete it. */
void dsdn_chunk_go(struct dsdn_state *s, uint32_t chunk);

/* dsdn_request_drop erases the request to delete an object (kind 0) or chunk (1), if there is one. */
void dsdn_request_drop(struct dsdn_state *s, uint8_t kind, const uint8_t target[32]);

/* dsdn_possession_shown: the event proves what is due of a replica (possession.c).  OK, PROOF_LEAF or PROOF_PATH.
 * From version 3 on a block must also have the length that the chunk's size gives it.  The caller has compared the leaf_root
 * of chunk and event. */
dsdn_outcome dsdn_possession_shown(const struct dsdn_context *c, const struct dsdn_row_chunk *chunk,
                                   const struct dsdn_row_replica *replica, const struct dsdn_ev_replica_added *e);

#endif
