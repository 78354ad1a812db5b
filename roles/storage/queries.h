/* queries.h: questions to the coordinator's tables: pure functions of the state.  Nothing here allocates;
 * a cursor belongs to its caller and ends with the next change of the state.  What is short of replicas
 * and how to heal it: placement.h. */
#ifndef DSDN_ROLES_STORAGE_QUERIES_H
#define DSDN_ROLES_STORAGE_QUERIES_H

#include "log/chunk_tree.h"
#include "roles/rent/queries.h"
#include "roles/tables.h"

/* ---- nodes of a zone, by id ---- */

struct dsdn_zone_cursor {
    const struct dsdn_state *s;
    struct dsdn_walk walk[2]; /* nodes off and on the ring */
    uint32_t next[2];
};

/* dsdn_query_zone begins at the first node of a zone (a row); Closed ones are among them. */
void dsdn_query_zone(struct dsdn_zone_cursor *q, const struct dsdn_state *s, uint32_t zone);
/* dsdn_query_zone_next returns the next node, or DSDN_NO_ROW. */
uint32_t dsdn_query_zone_next(struct dsdn_zone_cursor *q);

/* ---- objects and chunks ---- */

/* The largest chunk that the network accepts, in bytes. */
static inline uint32_t dsdn_chunk_limit(const struct dsdn_state *s)
{
    return dsdn_state_rule(s, chunks_are_large) ? DSDN_CHUNK_LARGE_MAX : DSDN_CHUNK_MAX;
}

/* These begin a walk (dsdn_walk_next) through an owner's objects, and through an object's chunks of any life.  Both include
 * what is deleted.  The first call builds an index, so they are not for reducers. */
void dsdn_objects_of_owner(struct dsdn_walk *w, const struct dsdn_state *s, const uint8_t owner[32]);
void dsdn_chunks_of_object(struct dsdn_walk *w, const struct dsdn_state *s, uint32_t object);

/* Is a block in force on the object's key or root? */
bool dsdn_object_blocked(const struct dsdn_state *s, const struct dsdn_row_object *o);

/* dsdn_query_object finds what `owner` calls `object`: the row with the key H("dsdn/object/2", owner || object), else the
 * one with this name itself (an object of version 1, or named by its key); only his own, else DSDN_NO_ROW. */
uint32_t dsdn_query_object(const struct dsdn_state *s, const uint8_t owner[32], const uint8_t object[32]);

/* dsdn_object_gone: its owner deleted the object, or his rent was used up since he declared it. */
static inline bool dsdn_object_gone(const struct dsdn_state *s, const struct dsdn_row_object *o)
{
    return o->deleted || (dsdn_rent_known(s) && dsdn_rent_expired(s, o));
}

/* dsdn_chunk_to_go says whether the deletion of a chunk was requested, or its object is gone; also when the object was
 * declared anew since. */
static inline bool dsdn_chunk_to_go(const struct dsdn_state *s, uint32_t chunk)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    const struct dsdn_row_object *o = dsdn_object_at(s, k->object);
    return k->deleted || k->life != o->life || dsdn_object_gone(s, o);
}

/* dsdn_query_chunk finds the chunk at a place of an object (a row), or DSDN_NO_ROW. */
uint32_t dsdn_query_chunk(const struct dsdn_state *s, uint32_t object, uint32_t index);

/* dsdn_chunk_content: SHA-256 of the bytes.  A node keeps one file for each: as long as a replica of it has that content. */
static inline const uint8_t *dsdn_chunk_content(const struct dsdn_row_chunk *chunk)
{
    return dsdn_zero32(chunk->content) ? chunk->chunk : chunk->content;
}

/* ---- replicas of a chunk, by node id ---- */

#define DSDN_REPLICAS_MAX (DSDN_HOLDER_MAX + DSDN_SUSPECT_MAX)

/* dsdn_query_replicas writes the nodes of all replicas of a chunk, whatever their state, and returns how
 * many. */
uint32_t dsdn_query_replicas(const struct dsdn_state *s, uint32_t chunk, uint32_t nodes[DSDN_REPLICAS_MAX]);

/* dsdn_query_replica returns the row of a replica, or DSDN_NO_ROW. */
uint32_t dsdn_query_replica(const struct dsdn_state *s, uint32_t chunk, uint32_t node);

/* ---- what a deletion still waits for ---- */

/* A replica that is still there. */
struct dsdn_replica_left {
    uint32_t chunk, node, replica;
};

struct dsdn_deletion_cursor {
    const struct dsdn_state *s;
    struct dsdn_walk slots; /* of the object */
    bool object;            /* more chunks may come from slots */
    uint32_t chunk, nodes[DSDN_REPLICAS_MAX], node_cnt, node_at;
};

/* dsdn_query_deletion begins at the first replica that a deletion has to outlive: of all declared chunks
 * of an object (kind 0), by place and then by node id, or of one chunk (kind 1).  `row` is the object's or
 * chunk's; whether its deletion was requested is not asked. */
void dsdn_query_deletion(struct dsdn_deletion_cursor *q, const struct dsdn_state *s, uint8_t kind,
                         uint32_t row);
/* dsdn_query_deletion_next finds the next one; false when nothing is left: the deletion is complete. */
bool dsdn_query_deletion_next(struct dsdn_deletion_cursor *q, struct dsdn_replica_left *out);

/* dsdn_query_gone_since: since when a chunk is to go, in ms; UINT64_MAX: it is not. */
uint64_t dsdn_query_gone_since(const struct dsdn_state *s, uint32_t chunk);

/* dsdn_query_deletion_ordinal is the event ordinal of the request to delete an object (kind 0) or chunk
 * (kind 1); UINT64_MAX without one. */
uint64_t dsdn_query_deletion_ordinal(const struct dsdn_state *s, uint8_t kind, const uint8_t target[32]);

/* ---- proofs of possession (possession.c) ---- */

/* What ReplicaAdded has to prove about a replica now: a leaf by its hash, or a block of 1,024 bytes by its bytes. */
struct dsdn_possession {
    uint32_t leaf, leaves; /* which one is drawn, of how many */
    bool bytes;
};
struct dsdn_possession dsdn_possession_due(const struct dsdn_row_chunk *chunk, const struct dsdn_row_replica *replica);

/* dsdn_leaf_draw is the leaf or block that a holder must prove (protocol.md, section 6): the first 8 bytes,
 * little-endian, of H("dsdn/leaf/1", origin hash of the replica || chunk || node) mod leaves; 0 of none. */
uint32_t dsdn_leaf_draw(const uint8_t origin_hash[32], const uint8_t chunk[32], const uint8_t node[32],
                        uint32_t leaves);

/* dsdn_leaf_count: ceil(size / leaf_size), both in bytes; 0 when one of them is 0, as in no declared
 * chunk. */
static inline uint32_t dsdn_leaf_count(uint32_t size, uint32_t leaf_size)
{
    if (!leaf_size) return 0;
    return (uint32_t)(((uint64_t)size + leaf_size - 1) / leaf_size);
}

/* An inclusion path: the hash of leaf `at`, then its siblings upwards, in a tree of `leaves` leaves. */
struct dsdn_path {
    const struct dsdn_list *list;
    uint32_t at, leaves; /* `at` is used up */
    uint32_t last;       /* for possession.c */
    bool whole;          /* the path has the length that it must have, and leads to */
    uint8_t root[32];    /* this root */
};
#define DSDN_PATHS_MAX 16u
/* dsdn_paths_follow finds out where up to DSDN_PATHS_MAX paths lead, side by side: within a path every hash
 * waits for the one before.  dsdn_blocks_follow: and each begins with the hash of these bytes. */
void dsdn_paths_follow(struct dsdn_path *paths, uint32_t cnt);
void dsdn_blocks_follow(struct dsdn_path *paths, const struct dsdn_view *blocks, uint32_t cnt);

/* dsdn_leaf_path_valid checks an inclusion path (RFC 9162, section 2.1.3.2): `path` is the hash of leaf
 * number `leaf`, then its siblings upwards, in a tree of `leaves` leaves with node = SHA-256(01 || left ||
 * right). */
bool dsdn_leaf_path_valid(const struct dsdn_list *path, uint32_t leaf, uint32_t leaves,
                          const uint8_t root[32]);

/* dsdn_block_shown: the same of a block whose bytes are shown: the path begins with their hash. */
bool dsdn_block_shown(const struct dsdn_view *bytes, const struct dsdn_list *path, uint32_t block, uint32_t blocks,
                      const uint8_t root[32]);

#endif
