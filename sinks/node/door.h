/* door.h: which chunks others may read here, and which they may bring: the store behind a transfer server
 * (sinks/transfer/server.h), judged by the state of the log.
 *
 *     the log gives this node the chunk          anybody may bring it: only its true bytes are taken
 *     the log will, by its plan                  its owner may: dsdn_offer_owned, or the row names him
 *     it is stored, and this node a candidate    its owner may: a spare copy, which is pinned
 * (sinks/transfer/exposure.h) none of these                              UNWANTED
 *
 * What comes before the log has given it is a promise, so that an upload does not wait for blocks.  It takes
 * room as its leaves come: at most 8 GiB in all.  One owner has an eighth of this, counted as he announced
 * it, and an eighth of the places; large chunks count apart, and he may always have two.
 * It ends when nothing was brought for a minute, and once it is whole after
 * a day; what was brought goes with it, unless the log has given the same bytes to the node.
 *
 * A signed leaf is evidence against the node if the log ever has another hash in that place.  So a leaf is
 * served only from a file with the declared size and root, and it is signed only if the node holds or was
 * promised the chunk, the chunk's key fixes its tree, and the log counts its leaves as
 * transfers do.  Other leaves are served unsigned.
 *
 * The door belongs to the loop thread and has no locks.  A request is judged there, and the worker that
 * serves it gets a copy of what the state says about its chunk:
 *
 *     loop      dsdn_door_enter     looks the chunk up, and decides about an offer
 *     worker    visit.store         disk and hashes only
 *     loop      dsdn_door_leave     counts what was uploaded, and reports it */
#ifndef DSDN_SINKS_NODE_DOOR_H
#define DSDN_SINKS_NODE_DOOR_H

#include "sinks/chunks/chunks.h"
#include "sinks/node/drops.h"
#include "sinks/transfer/server.h"
#include "statemachine/state.h"

#define DSDN_PROMISES       4096u
#define DSDN_PROMISES_OWNER (DSDN_PROMISES / 8)
#define DSDN_PROMISES_LARGE 64u /* their leaf hashes take up to 512 KiB of memory each */
#define DSDN_PROMISED_BYTES ((uint64_t)8 << 30)
#define DSDN_PROMISED_OWNER ((uint64_t)1 << 30)
#define DSDN_PROMISED_MS    ((uint64_t)24 * 3600 * 1000)

struct dsdn_door;

struct dsdn_door_options {
    const uint8_t *node;       /* 32 bytes: whose door it is; copied */
    struct dsdn_chunks *store; /* outlives the door */
    struct drops *drops;       /* the node's, likewise; offers of these contents are answered with AGAIN */
    /* Called by dsdn_door_leave when a chunk (key of its row) was uploaded and is stored; may be NULL. */
    void (*stored)(void *self, const uint8_t chunk[32]);
    /* One that the log gives to this node was offered, and the store has no room for it.  The same. */
    void (*full)(void *self, const uint8_t chunk[32], const char *why);
    /* The store failed a request with IO or NO_SPACE.  The same. */
    void (*failed)(void *self, const struct dsdn_error *why);
    void *self;
};

/* What a request needs to know about a chunk. */
struct dsdn_door_entry {
    uint8_t content[32], root[32];
    uint32_t size;
    bool known; /* the log has it */
    bool given; /* the log gives it to this node */
    bool goes;  /* its owner wants it gone */
    bool signs; /* its leaves are served with a signature */
};

/* One request.  It must not move between dsdn_door_enter and dsdn_door_leave. */
struct dsdn_door_visit {
    struct dsdn_transfer_store store; /* serves this request only, on any thread */
    struct dsdn_chunks *chunks;
    struct known_leaves *known;
    uint8_t chunk[32];
    struct dsdn_door_entry entry;
    uint64_t time_ms; /* of the log */
    int refusal;      /* 0, or the error that the request gets */
    bool from_trash;  /* the peer may read the chunk from the trash */
    const struct dsdn_midstates *midstates; /* of a PUT, in its frame; may be NULL */
    /* Written by the worker. */
    uint32_t received; /* bytes */
    bool stored;
    bool checking;           /* a commit has done a part of its work */
    struct dsdn_error error; /* of the latest call to the store that wrote one */
    char full[256]; /* why there is no space for an assigned chunk; "": there is */
};

/* dsdn_door_new: NULL without memory. */
struct dsdn_door *dsdn_door_new(const struct dsdn_door_options *options);
/* No request is under way any more. */
void dsdn_door_free(struct dsdn_door *g);

/* ask: a request about a chunk, from the authenticated `peer`. */
void dsdn_door_enter(struct dsdn_door *g, const struct dsdn_state *s, const uint8_t peer[32], const struct dsdn_ask *ask,
                     struct dsdn_door_visit *visit);
void dsdn_door_leave(struct dsdn_door *g, const struct dsdn_door_visit *visit);

/* Once a minute.  Ends promises that the log has kept, that are too old, or that have received nothing since the previous
 * call, and discards the files of the last two kinds. */
void dsdn_door_tidy(struct dsdn_door *g, const struct dsdn_state *s);
/* Puts files on the list of drops, unless the present state needs them, or another upload.  It may reorder them. */
void dsdn_door_discard(struct dsdn_door *g, const struct dsdn_state *s, struct drop *files, uint32_t cnt);

#endif
