/* exposure.h: whether the sequencer could have chosen the holders of a chunk, and which nodes keep a spare copy if so
 * (docs/explanation/placement.md, "Spare copies").
 *
 * The *natural order* of a chunk lists the staked storage nodes by their distance on the ring from the chunk's key.  It ignores
 * all that the sequencer controls: status, reserved space and expired assignments.  Chunks and nodes are row numbers.
 *
 * A sequencer that knows a key can admit nodes next to it, and can date the declaration after that.  So the uploader takes a *census*
 * before it reveals any key, and lists only those nodes.  Without a census, the order has the nodes that registered before the object
 * was declared, and the holders.  That order decides which nodes accept a spare copy, but it proves nothing about the holders. */
#ifndef DSDN_SINKS_TRANSFER_EXPOSURE_H
#define DSDN_SINKS_TRANSFER_EXPOSURE_H

#include "roles/duties/former.h"

#define DSDN_SPARE_NODES 16u /* as many as a repair asks */

struct dsdn_census_node {
    uint8_t id[32], salt[32], operator[32], zone[32];
};

/* The staked storage nodes that are not leaving, sorted by ID.  The caller frees `nodes`. */
struct dsdn_census {
    struct dsdn_census_node *nodes;
    uint32_t cnt;
};

/* dsdn_census_take returns false without memory. */
bool dsdn_census_take(struct dsdn_census *census, const struct dsdn_state *s);

struct dsdn_natural_node {
    uint8_t id[32], salt[32];
    uint64_t places[DSDN_NODE_PLACES];
    uint64_t distance; /* from the chunk that was last looked at ... */
    bool listed;       /* ... and whether it is in that chunk's natural order */
    bool member;       /* a staked storage node that is not leaving */
    bool excused;      /* set by the caller: it cannot take a copy, so the next node has its place */
};

/* The nodes by row, with their ring positions, which cost eight hashes each.  Starts zeroed. */
struct dsdn_natural {
    struct dsdn_natural_node *nodes;
    uint32_t cnt, cap, member_cnt;
    const struct dsdn_census *census; /* set by the caller, or NULL */
    bool altered;                     /* a node of the census has left, or has another operator or zone, so its plan is unknown */
};

/* dsdn_natural_update is due whenever the state may have changed.  It returns false without memory. */
bool dsdn_natural_update(struct dsdn_natural *n, const struct dsdn_state *s);
void dsdn_natural_free(struct dsdn_natural *n);

/* The nodes that have confirmed a spare copy of one chunk. */
struct dsdn_spares {
    uint32_t cnt, node[DSDN_SPARE_NODES];
};

/* dsdn_chunk_exposed is false if the chunk's live holders are those that the plan names with every node in service, or if rf of
 * the first 2 rf - 1 nodes of its natural order have a live replica or a spare copy.  It is also false for a chunk that was never
 * stored or is to go, and before protocol 3.0.0.  With `spares` NULL it judges by the log alone, and excuses no node. */
bool dsdn_chunk_exposed(struct dsdn_natural *n, const struct dsdn_state *s, uint32_t chunk, const struct dsdn_spares *spares);

/* dsdn_spare_candidates lists the nodes that accept a spare copy of a chunk, in natural order, and returns their
 * number.  They are the first ones without a live replica, up to 2 rf + 1 that are in service. */
uint32_t dsdn_spare_candidates(struct dsdn_natural *n, const struct dsdn_state *s, uint32_t chunk, uint32_t nodes[DSDN_SPARE_NODES]);

/* dsdn_spare_candidate: `node` is in that list. */
bool dsdn_spare_candidate(struct dsdn_natural *n, const struct dsdn_state *s, uint32_t chunk, uint32_t node);

bool dsdn_spares_have(const struct dsdn_spares *list, uint32_t node);

/* dsdn_spare_next is the first candidate that is neither excused nor asked.  DSDN_NO_ROW: there is none, or
 * rf copies were given. */
uint32_t dsdn_spare_next(struct dsdn_natural *n, const struct dsdn_state *s, uint32_t chunk,
                         const struct dsdn_spares *asked, const struct dsdn_spares *given);

/* dsdn_spare_refused may excuse a node that has refused a copy with this code.  A node says NO_SPACE only if
 * it is full of stored data. The sequencer can cause the other refusals, for instance by using up the share
 * for spare copies, so they are counted, and only a few nodes are excused for them. */
void dsdn_spare_refused(struct dsdn_natural *n, uint32_t node, int code, uint32_t *refusal_cnt);

#endif
