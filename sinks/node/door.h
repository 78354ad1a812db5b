/* door.h: which chunks others may read here, and which they may bring: the store behind a transfer server
 * (sinks/transfer/server.h), judged by the state of the log.
 *
 *     the log gives this node the chunk          anybody may bring it: only its true bytes are taken
 *     the log will, by its plan                  its owner may: dsdn_offer_owned, or the row names him
 *     neither                                    UNWANTED
 *
 * What comes before the log has given it is a promise, so that an upload does not wait for blocks.  It takes
 * room as its leaves come: at most 8 GiB in all.  One owner has an eighth of this, counted as he announced
 * it, and an eighth of the places.  It ends when nothing was brought for a minute, and once it is whole after
 * a day; what was brought goes with it, unless the log has given the same bytes to the node.
 *
 * A signed leaf is evidence against the node if the log ever has another hash in that place.  So a leaf is served only from
 * a file with the declared size and root, and it is signed only if the node holds or was promised the chunk, the chunk's key
 * fixes its tree (protocol 2.0.0), and the log counts its leaves as transfers do.  Other leaves are served unsigned.
 *
 * The server's functions may run on any thread.  Between dsdn_door_shut and dsdn_door_open they wait: the
 * state is changing. */
#ifndef DSDN_SINKS_NODE_DOOR_H
#define DSDN_SINKS_NODE_DOOR_H

#include "sinks/chunks/chunks.h"
#include "sinks/transfer/server.h"
#include "statemachine/state.h"

#define DSDN_PROMISES       4096u
#define DSDN_PROMISES_OWNER (DSDN_PROMISES / 8)
#define DSDN_PROMISED_BYTES ((uint64_t)8 << 30)
#define DSDN_PROMISED_OWNER ((uint64_t)1 << 30)
#define DSDN_PROMISED_MS    ((uint64_t)24 * 3600 * 1000)

struct dsdn_door;

struct dsdn_door_options {
    const uint8_t *node;       /* 32 bytes: whose door it is; copied */
    struct dsdn_chunks *store; /* outlives the door */
    /* A chunk (key of its row) was brought and is stored.  Called on the thread that stored it; may be NULL.
     */
    void (*stored)(void *self, const uint8_t chunk[32]);
    /* One that the log gives to this node was offered, and the store has no room for it.  The same. */
    void (*full)(void *self, const uint8_t chunk[32], const char *why);
    void *self;
};

/* dsdn_door_new: NULL without memory.  It is shut. */
struct dsdn_door *dsdn_door_new(const struct dsdn_door_options *options);
/* No request is under way any more. */
void dsdn_door_free(struct dsdn_door *g);

/* One thread shuts and opens.  The state does not change until the door is shut again. */
void dsdn_door_shut(struct dsdn_door *g);
void dsdn_door_open(struct dsdn_door *g, const struct dsdn_state *s);

/* dsdn_door_tidy ends promises that the log has kept, that are too old, or of which nothing came since the
 * call before; what was brought for the last two goes to the trash, or for ever when its owner deleted it.
 * Waits for the disk.  Once a minute. */
void dsdn_door_tidy(struct dsdn_door *g);

/* For dsdn_serve_new. */
const struct dsdn_transfer_store *dsdn_door_store(const struct dsdn_door *g);

#endif
