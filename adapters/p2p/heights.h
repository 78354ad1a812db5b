/* heights.h: Celestia heights with their proofs, passed from peer to peer (docs/formats/peers.md, "Heights").
 *
 *     Celestia node, peers, copies --> heights_open_node_da  --+--> the follower
 *     peers, a copy -----------------> heights_open_peers_da --+--> the store --> announced and served to peers
 *     Celestia node, peers, copies --> heights_past_open ---------> gaps in the store
 *
 * Every height is verified from a trusted header, so a source can only withhold.  Without an open layer the protocol
 * serves what the store has. */
#ifndef DSDN_ADAPTERS_P2P_HEIGHTS_H
#define DSDN_ADAPTERS_P2P_HEIGHTS_H

#include "adapters/p2p/proof_store.h"
#include "adapters/p2p/swarm.h"
#include "adapters/primary.h"

enum { HEIGHTS_SPANS_MAX = 8 };

struct dsdn_lines;
struct heights;

struct heights_options {
    /* Both must outlive the protocol, and either may be NULL.  `spare` takes the heights that `store` cannot. */
    struct proof_store *store, *spare;
    /* Whether a recent signed statement shows that the log is complete.  It is asked when the newest block is old, as on a chain
     * that has halted or has virtual time.  May be NULL. */
    bool (*is_log_complete)(void *self);
    /* This peer keeps failing to deliver what it announces.  Called once for a link; may be NULL. */
    void (*withholds)(void *self, const struct swarm_peer *peer);
    /* No connected peer delivers the height that is needed, so others should be dialled.  Called often.  May be NULL. */
    void (*look_further)(void *self);
    /* Whether a peer is about to be connected.  May be NULL. */
    bool (*expects_peer)(void *self);
    void *self;
    const struct dsdn_lines *lines; /* told of a false copy, and when other sources replace the Celestia node; may be NULL */
};

/* Without a swarm it reads only from a Celestia node and from copies. */
int heights_new(struct swarm *s, const struct heights_options *options, struct heights **heights, struct dsdn_error *error);
/* After its layer is closed.  NULL is fine. */
void heights_free(struct heights *h);
/* These make a copy of the history (adapters/days/keep/copy.h) a source: the process's own folder of days, and --history-from, whose days are
 * downloaded to scratch_dir.  The strings must outlive the protocol; genesis is a hash. */
void heights_add_own_days(struct heights *h, const uint8_t genesis[32], const char *dir);
void heights_add_copy(struct heights *h, const uint8_t genesis[32], const char *name, const char *scratch_dir);
/* heights_follow_copy is for a process with neither peers nor a Celestia node, whose copy is a ledger's URL with the heights from
 * `first` on.  The layer is current once that host has nothing newer, and asks it again after each poll_ms.  As in an audit, a
 * step that follows an expired header is judged at its own time. */
void heights_follow_copy(struct heights *h, uint64_t first, uint32_t poll_ms);

/* ---- the primary DA layer; one at a time ---- */

/* heights_open_peers_da reads from peers, and from a copy while it is behind.  Of the options it uses ns,
 * chain_id, from, pin, trusted and state_dir. */
int heights_open_peers_da(struct heights *h, const struct dsdn_primary_options *options, struct dsdn_da **da,
                          struct dsdn_error *error);
/* heights_open_node_da reads from `node`, and from peers and copies while that fails or lags.  Only posts, counters and
 * dsdn_da_health.cannot_post are the node's alone.  It was opened with `options`, in which `proofs` is set; it is closed with *da,
 * or at once after a failure. */
int heights_open_node_da(struct heights *h, const struct dsdn_primary_options *options, struct dsdn_da *node, struct dsdn_da **da,
                         struct dsdn_error *error);

/* heights_accept_expired lets the layer that reads from peers go on from a header that is older than the trusting period.  Each
 * step is then judged at its own time, and the layer is current only once peers of three address groups have the same head. */
void heights_accept_expired(struct heights *h);

/* heights_await_node is for stored headers that rest on an expired one: no other source is asked until the node has confirmed them. */
void heights_await_node(struct heights *h);

/* While this is on, peers do not make up for a node that has pruned the next height, so that the owner hears of it. */
void heights_prefer_checkpoint(struct heights *h, bool on);

/* While this is on, peers and copies are asked before the Celestia node, for as long as they deliver quickly.  It is for an owner
 * that is far behind. */
void heights_prefer_others(struct heights *h, bool on);

/* heights_keep_nothing is for an owner that only reads.  Called before the first height, it has none stored, announced or served. */
void heights_keep_nothing(struct heights *h);
/* heights_skip_commitments is for an owner that records no blob's place: those from peers then have no share commitments. */
void heights_skip_commitments(struct heights *h);
/* heights_recall_expired restores heights_status.expired_to from an earlier run, for a layer that was just opened.  False: its pin
 * is at least as high as that, or as every header that is known, so nothing rests on the expired header any more. */
bool heights_recall_expired(struct heights *h, uint64_t expired_to, uint64_t pin_height);

/* ---- heights that the store lacks ---- */

struct heights_gap;

/* The heights directly below the store's newest span: at most `most`, and none below `start`.  They begin at *first and end below
 * *above, which is a stored header.  False: none are missing. */
bool heights_find_gap(struct heights *h, uint64_t start, uint32_t most, uint64_t *first, struct dsdn_origin *above);
/* heights_gap_new keeps such heights, with the steps that peers need, in an empty store.  NULL: no memory. */
struct heights_gap *heights_gap_new(const struct heights *h, struct proof_store *into, uint64_t last);
/* Takes the next height.  A Celestia node has the step of each, of which few are kept; other sources have only those few.  False: it
 * was not stored. */
bool heights_gap_add(struct heights_gap *g, const struct dsdn_da_height *height, bool from_node);
/* NULL is fine. */
void heights_gap_free(struct heights_gap *g);

/* heights_past_open reads the heights from `first` up to below the stored height `above`, from any source.  They are verified, but
 * not stored.  node: how to reach the Celestia node; its heights and headers are ignored.  Close it after a failure too. */
int heights_past_open(struct heights *h, const struct dsdn_primary_options *node, uint64_t first, uint64_t above, struct dsdn_error *error);
/* Gives the next one without waiting.  AGAIN: not yet.  Any other error: no source has it. */
int heights_past_next(struct heights *h, struct dsdn_da_height *height, bool *from_node, struct dsdn_error *error);
/* Steps were left out, so whoever sent those heights is asked last from now on.  True: a copy did, which has been logged. */
bool heights_past_distrust(struct heights *h, const struct dsdn_error *why);
/* Copies stay open for the next range, with what they have downloaded, unless with_copies is set. */
void heights_past_close(struct heights *h, bool with_copies);

/* heights_announce takes the spans from the stores, and tells peers what has changed. */
void heights_announce(struct heights *h);

/* ---- status ---- */

struct heights_status {
    struct dsdn_origin newest; /* the newest verified header that peers can verify too: for tickets.  Height 0: none */
    bool from_peers;           /* the open layer reads from peers or a copy, and ... */
    bool current;              /* ... has the newest block, as far as it can verify */
    bool expired;              /* ... went on from an expired header, so the assurance is only `authorised` */
    uint64_t expired_to;       /* the last step that was verified from an expired one; 0: none */
    uint32_t span_cnt;
    struct height_span spans[HEIGHTS_SPANS_MAX]; /* that it serves, the newest first */
    uint64_t received, served;                   /* heights */
    uint64_t received_bytes, served_bytes;
    uint64_t steps_verified;
    uint64_t withheld, false_responses; /* requests that were moved to another peer; responses that failed verification */
    uint64_t not_stored;                /* heights that `store` did not take */
};

void heights_status(const struct heights *h, struct heights_status *out);
/* The step of status.newest, until the next height is read.  Empty: there is none. */
struct dsdn_view heights_newest_step(const struct heights *h);
/* The newest block whose signatures a reader of peers has verified, for judging the local clock: also one that it cannot use
 * because of that clock.  Zeros while it is catching up. */
struct dsdn_da_head heights_tip(const struct heights *h);
/* The newest height that a peer claims to have; 0: none. */
uint64_t heights_claimed_by(const struct swarm_peer *peer);

#endif
