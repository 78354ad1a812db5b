/* client.h: fetches chunks from nodes, brings chunks to nodes, and asks nodes to show that they have them,
 * many at once, as a state machine without sockets, clocks or threads.
 *
 *     begin    dsdn_client_fetch, _push, _challenge, _audit, _have, _hold
 *     input    dsdn_client_answer, dsdn_client_lost, or time that went by
 *     output   dsdn_client_next, until it returns false; then nothing is to do before dsdn_client_due
 *
 *     dsdn_client_answer(c, tag, bytes, len, now);           what the carrier brought
 *     while (dsdn_client_next(c, now, &out))
 *         switch (out.what) ...                              send, cancel, keep a leaf, note the end
 *
 * Fetch.  The leaf hashes come first, from any holder, and are checked against the leaf root; then each leaf
 * is checked as it comes, so one liar among the holders costs one leaf.  Two holders serve at a time when
 * that is faster.  A leaf that takes longer than 95 of the last 100 did is asked of another holder too (a
 * hedge), for at most 5 % of all requests, and not of one that is slow itself.  A broken fetch goes on with
 * `have`.
 *
 * Large chunks.  Their leaf hashes travel section by section, ahead of the leaves, and all holders serve at
 * once.
 *
 * Damaged copies.  A holder that lacks a leaf still serves the others.  A fetch delivers every leaf that can
 * be had before it fails with NOT_FOUND.
 *
 * Pieces.  A fetch with `stripe` reads the piece from its holders if it can, and otherwise decodes the range
 * from k other pieces, a few MiB at a time.  Their leaves are checked as usual.  The result is checked against
 * the piece's own root only if the whole piece was decoded or a holder gave the leaf hashes.  LEAVES may then
 * come late or not at all.
 *
 * Push.  An offer tells what the node has already; the missing leaves follow, then the node stores and signs.
 *
 * Window.  4 leaves are under way to one node at first, then 1 to 32 by its round trip; BUSY halves that.
 *
 * Line.  DSDN_CLIENT_BEGUN transfers that name the same node first are under way at a time; the others wait
 * behind them and cost nothing meanwhile.
 *
 * Each wait has a deadline, and dsdn_client_say tells what it is for.  A node that still delivers is waited
 * for, however slow its line; one that is silent while others deliver is given up early.  A transfer ends in
 * any case, well or with an error that names each node that was asked and what was wrong with it.
 *
 * now_ms: any clock that never steps back, the same in all calls. */
#ifndef DSDN_SINKS_TRANSFER_CLIENT_H
#define DSDN_SINKS_TRANSFER_CLIENT_H

#include "sinks/transfer/session.h"

#define DSDN_CLIENT_HOLDERS      16u /* that one fetch can name */
#define DSDN_CLIENT_WINDOW_FIRST 4u  /* leaves under way to one node, at first */
#define DSDN_CLIENT_WINDOW_MAX   32u /* 8 MiB: what a node lets one peer have in flight */
#define DSDN_CLIENT_BEGUN        32u /* transfers to one node: as many as fill its window, when each is one leaf */
#define DSDN_CLIENT_AUDIT        460u /* challenges: 99 times in 100 they find a node that lacks 1 % of a chunk */

struct dsdn_client_options {
    const uint8_t *genesis;          /* 32 bytes, copied */
    const struct dsdn_sign_key *key; /* who asks; outlives the client */
    const uint8_t *seed;             /* 32 random bytes, others at each start; copied */
    uint32_t answer_ms; /* how long a node may be silent when it is to answer; 0: 30,000; a greeting: 3,000 */
    uint32_t commit_ms; /* ... and to store a chunk; 0: 60,000 */
    uint32_t busy_ms;   /* how long it may say BUSY to everything; 0: 60,000 */
    uint32_t tries;     /* answers in a row that a node may fail to give; 0: 3 */
    uint32_t spread;    /* holders that serve one chunk at the same time; 0: 2 */
};

struct dsdn_client;

/* dsdn_client_new: NULL without memory. */
struct dsdn_client *dsdn_client_new(const struct dsdn_client_options *options);
/* What was under way ends without a word. */
void dsdn_client_free(struct dsdn_client *client);

/* ---- begin ---- */

/* Names a transfer; never used again, never 0. */
typedef uint64_t dsdn_transfer_id;

struct dsdn_stripe_sources; /* stripe.h */
struct midstate_list;       /* midstate_file.h */

/* A chunk that is wanted, or a range of it.  All of it is copied. */
struct dsdn_fetch {
    const uint8_t *chunk;     /* 32 bytes: key of its row */
    const uint8_t *leaf_root; /* 32 bytes, from the log; NULL: the log has none, and the caller checks the whole */
    uint32_t size;            /* bytes, from the log */
    uint32_t offset, len;     /* the range, in bytes; len 0: to the end */
    const uint8_t *nodes;     /* holders, 32 bytes each, the best first */
    uint32_t node_cnt;        /* 1 to DSDN_CLIENT_HOLDERS */
    const uint8_t *have;      /* leaves that are there already, a bit for each of the chunk; NULL: none */
    void *user;               /* comes back in each output */
    const struct dsdn_stripe_sources *stripe; /* for a piece, which needs no holder of its own; otherwise NULL */
    /* While this returns false no further leaves are asked for, which bounds what waits for a slow disk.  May
     * be NULL. */
    bool (*ready)(void *user);
    bool follows; /* the holders are still receiving the chunk, so nothing is asked for behind a leaf that all
                     lack */
    bool wants_midstates; /* with each leaf, from the holders that have them */
};
/* USAGE: an argument makes no sense.  NOT_FOUND: a piece has no holder, and too few others have one. */
int dsdn_client_fetch(struct dsdn_client *client, const struct dsdn_fetch *fetch, uint64_t now_ms,
                      dsdn_transfer_id *id, struct dsdn_error *error);

/* A chunk for one node. */
struct dsdn_push {
    const uint8_t *chunk;    /* 32 bytes, copied */
    const uint8_t *node;     /* 32 bytes, copied */
    struct dsdn_offer offer; /* what it points to is copied */
    const uint8_t *bytes;    /* offer.size, the caller's, until the transfer has ended */
    bool others; /* the caller has others to turn to: a node that is silent is given up within seconds, not after several tries */
    void *user;
    /* In place of `bytes`: points *bytes at a leaf, until the next call of this function or of the client.
     * AGAIN: not yet, and the next dsdn_client_next asks again.  Any other code ends the push.  It must not
     * call the client. */
    int (*read)(void *user, uint32_t leaf, const uint8_t **bytes);
    const struct midstate_list *midstates; /* may be NULL; copied, but its file must last as long as `bytes` */
};
int dsdn_client_push(struct dsdn_client *client, const struct dsdn_push *push, uint64_t now_ms,
                     dsdn_transfer_id *id, struct dsdn_error *error);

/* dsdn_client_challenge asks one node for the block that `random` (32 fresh random bytes) draws; of `ask` it
 * reads chunk, leaf_root, size, the first node, and user.  Done with code 0: the node has the bytes. */
int dsdn_client_challenge(struct dsdn_client *client, const struct dsdn_fetch *ask, const uint8_t random[32],
                          uint64_t now_ms, dsdn_transfer_id *id, struct dsdn_error *error);

/* dsdn_client_audit does the same for DSDN_CLIENT_AUDIT blocks. */
int dsdn_client_audit(struct dsdn_client *client, const struct dsdn_fetch *ask, const uint8_t random[32],
                      uint64_t now_ms, dsdn_transfer_id *id, struct dsdn_error *error);

/* dsdn_client_have asks one node what it has; of `ask` it reads chunk, the first node, and user. */
int dsdn_client_have(struct dsdn_client *client, const struct dsdn_fetch *ask, uint64_t now_ms,
                     dsdn_transfer_id *id, struct dsdn_error *error);

/* Asks a node to hold back a leaf.  All of it is copied. */
struct dsdn_hold_request {
    const uint8_t *node, *chunk; /* 32 bytes each */
    uint32_t leaf, hold_ms;      /* hold_ms 0 ends the hold */
    void *user;
};
/* Done with code 0: the node has agreed. */
int dsdn_client_hold(struct dsdn_client *client, const struct dsdn_hold_request *hold, uint64_t now_ms, dsdn_transfer_id *id,
                     struct dsdn_error *error);

/* dsdn_client_stop ends a transfer; its only further outputs are CANCELs.  One that has ended is fine. */
void dsdn_client_stop(struct dsdn_client *client, dsdn_transfer_id id);

/* ---- input ---- */

/* dsdn_client_answer: the answer to the request `tag` arrived.  The bytes are the caller's and stay valid
 * until dsdn_client_next has returned false.  Whatever they are, and however late, is fine. */
void dsdn_client_answer(struct dsdn_client *client, uint64_t tag, const uint8_t *bytes, size_t len,
                        uint64_t now_ms);

/* Hashing a leaf is most of the work for an answer, so another thread may do it first. */
struct dsdn_answer_hash {
    const uint8_t *leaf; /* within the answer; NULL: it has none */
    uint8_t hash[32];
};
/* On any thread. */
void dsdn_answer_hash(struct dsdn_view answer, struct dsdn_answer_hash *hash);
/* Like dsdn_client_answer, with the result of dsdn_answer_hash for these very bytes. */
void dsdn_client_answer_hashed(struct dsdn_client *client, uint64_t tag, struct dsdn_view answer,
                               const struct dsdn_answer_hash *hash, uint64_t now_ms);

/* dsdn_client_lost: the request could not be sent, or its connection broke.  `why` is copied. */
void dsdn_client_lost(struct dsdn_client *client, uint64_t tag, const char *why, uint64_t now_ms);

/* ---- output ---- */

enum dsdn_client_what {
    DSDN_CLIENT_SEND,   /* tag, node, head, bytes: one message to that node */
    DSDN_CLIENT_CANCEL, /* tag: its answer is not wanted any more */
    DSDN_CLIENT_LEAVES, /* bytes: the checked hashes of a section, from `leaf` on; comes before its first LEAF
                         */
    DSDN_CLIENT_LEAF,   /* leaf, offset, bytes: checked, in any order, each once */
    DSDN_CLIENT_EVIDENCE, /* node, bytes: it signed a wrong leaf.  Evidence of kind 2 for
                             SlashEvidenceSubmitted */
    DSDN_CLIENT_DONE      /* code, error: the end of the transfer.  bytes: after a push the node's receipt */
};

/* Pointers are valid until the next call of any function of this client. */
struct dsdn_client_out {
    enum dsdn_client_what what;
    dsdn_transfer_id transfer; /* 0: SEND and CANCEL of a session, which serves all transfers */
    void *user;
    uint64_t tag;                 /* of a request; never used again */
    const uint8_t *node;          /* 32 bytes: whose address the log knows */
    struct dsdn_view head, bytes; /* SEND: the message is both, one behind the other */
    uint32_t leaf;                /* LEAF: number in the chunk */
    uint32_t offset;              /* LEAF: place of `bytes` in the chunk; both are cut to the range */
    int code; /* DONE: 0, or a code of log/error.h; AGAIN: some node did not answer in time */
    const struct dsdn_error *error; /* DONE: what, at which nodes */
    bool declined; /* DONE: a node responded that its disk is full or has failed */
    bool decoded; /* LEAF: it was decoded.  DONE: some leaves were; with a code: the stripe is inconsistent */
    struct dsdn_view path;        /* LEAVES: the siblings of the section; empty for a small chunk */
    const uint8_t *hash;          /* LEAF: of the whole leaf, 32 bytes */
    const struct dsdn_have *have; /* DONE: the answer to dsdn_client_have */
    const struct dsdn_midstates *midstates; /* LEAF: as the holder gave them, unchecked; may be NULL */
};

/* dsdn_client_next writes the next output; false when there is none now. */
bool dsdn_client_next(struct dsdn_client *client, uint64_t now_ms, struct dsdn_client_out *out);

/* dsdn_client_due: when dsdn_client_next is to be called again though nothing came; UINT64_MAX: never. */
uint64_t dsdn_client_due(const struct dsdn_client *client);

/* ---- what it is doing ---- */

/* dsdn_client_is_far: the latest leaf came over a link that is fast but long.  Transfers to more nodes at once then add speed. */
bool dsdn_client_is_far(const struct dsdn_client *client);

struct dsdn_transfer_status {
    uint32_t leaves, there; /* wanted in this transfer, and arrived (push: taken by the node) */
    uint32_t under_way;     /* requests that wait for an answer */
    uint32_t hedged, wrong; /* leaves that were asked of a second node; that were not the right ones */
};
/* False: no such transfer, it has ended, or it fetches a piece. */
bool dsdn_client_status(const struct dsdn_client *client, dsdn_transfer_id id,
                        struct dsdn_transfer_status *status);

/* dsdn_client_say writes what a transfer waits for, without a full stop: "leaf 5 from node 8a88e3dd, for 230
 * ms, at most 10000 ms". */
void dsdn_client_say(const struct dsdn_client *client, dsdn_transfer_id id, uint64_t now_ms, char *out,
                     size_t cap);

#endif
