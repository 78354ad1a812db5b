/* midstates.h: how the store takes the midstates of a leaf (log/midstates.h), and passes them on. */
#ifndef DSDN_SINKS_CHUNKS_MIDSTATES_H
#define DSDN_SINKS_CHUNKS_MIDSTATES_H

#include "log/midstates.h"
#include "sinks/chunks/chunks.h"

struct dsdn_leaf_put {
    uint32_t leaf;
    struct dsdn_view bytes;
    const uint8_t *hash;                    /* as for dsdn_chunks_put */
    const struct dsdn_midstates *midstates; /* may be NULL */
};

/* dsdn_chunks_put_leaf is dsdn_chunks_put with midstates.  False ones are no error, because anybody may send
 * a leaf: the store then hashes it serially.  So no result of a put or a commit depends on them. */
int dsdn_chunks_put_leaf(struct dsdn_chunks *store, const uint8_t chunk[32], const struct dsdn_leaf_put *put,
                         struct dsdn_error *error);

/* dsdn_chunks_midstates finds those of a full leaf in one of the last 1,024 chunks that this process staged.
 * Until the chunk is stored, they may be false. */
bool dsdn_chunks_midstates(struct dsdn_chunks *store, const uint8_t chunk[32], uint32_t leaf,
                           struct dsdn_midstates *midstates);

#endif
