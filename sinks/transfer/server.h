/* server.h: how a node answers requests about chunks.  It remembers sessions and nothing else: a request says
 * all that its answer depends on, so a transfer can break off and go on anywhere.
 *
 *     loop thread     dsdn_serve_take   session, deadline, limits: admitted, or the refusal is known already
 *     any thread      dsdn_serve_run    disk, hashes, signature: writes the answer
 *     loop thread     dsdn_serve_done   once the answer is sent, or nobody wants it any more
 *
 * Above its limits the server answers BUSY and a time; it never queues.  A request counts from take to done,
 * as the bytes of the leaf it carries or asks for.
 *
 * No socket, clock or thread inside: now_ms is any clock that never steps back, the same in all calls. */
#ifndef DSDN_SINKS_TRANSFER_SERVER_H
#define DSDN_SINKS_TRANSFER_SERVER_H

#include "roles/authority/decline.h"
#include "sinks/transfer/credit.h"
#include "sinks/transfer/session.h"

#define DSDN_SERVE_BYTES      (64u << 20) /* in flight, of all peers */
#define DSDN_SERVE_PEER_BYTES (8u << 20)  /* in flight, of one peer; as much again for its tails */

/* What the server needs of the store and the log.  `chunk` is the key of a row; the program behind these
 * functions knows which content it names.  They are called by dsdn_serve_run, so from several threads at
 * once if that is.  Each returns 0 or a code of log/error.h, which the peer is told as dsdn_status_from says;
 * in particular AGAIN: too busy; NOT_FOUND; AUTHORITY: the log does not give the chunk to this node, nor may
 * `peer` (32 bytes, proven) have it kept until it does.  Pointers are valid during the call only. */
struct dsdn_transfer_store {
    void *self;
    /* *have is zeroed before, which is ABSENT, but for the section that is asked for.  Cheap. */
    int (*have)(void *self, const uint8_t chunk[32], struct dsdn_have *have);
    /* The leaf hashes, to room for DSDN_LEAVES_MAX, and their number.  TOO_LARGE: ask `section`. */
    int (*leaves)(void *self, const uint8_t chunk[32], uint8_t (*hashes)[32], uint32_t *cnt);
    /* One leaf that was checked, of a chunk that is stored or still arriving, to room for DSDN_LEAF_BYTES;
     * with its hash, which the node signs, or with 32 zero bytes to serve it unsigned.  AGAIN: it has not arrived yet. */
    int (*read)(void *self, const uint8_t chunk[32], uint32_t leaf, uint8_t *bytes, uint32_t *len,
                uint8_t hash[32]);
    /* Reserves room for a chunk, or finds it there.  leaf_root is dsdn_offer_root; the function checks
     * it and size against the log, or, before the log has the chunk, that `chunk` is made of the offer and of
     * `peer` as its owner (dsdn_offer_owned).  *have as in `have`, after reserving. */
    int (*offer)(void *self, const uint8_t peer[32], const uint8_t chunk[32], const struct dsdn_offer *offer,
                 const uint8_t leaf_root[32], struct dsdn_have *have);
    /* Writes a leaf of a chunk that was offered, after checking it.  CHECKSUM: it is another one. */
    int (*put)(void *self, const uint8_t peer[32], const uint8_t chunk[32], uint32_t leaf,
               const uint8_t *bytes, uint32_t len);
    /* 0 only when the whole chunk is on disk, synced; also when it was before.  INCOMPLETE: leaves are
     * missing.  AGAIN: a part of the work is done. */
    int (*commit)(void *self, const uint8_t peer[32], const uint8_t chunk[32]);
    /* One section of a large chunk.  May be NULL in a store that has none. */
    int (*section)(void *self, const uint8_t chunk[32], uint32_t number, struct dsdn_section *section);
    /* A full leaf of a stored large chunk, which the caller has to check.  May be NULL. */
    int (*read_unchecked)(void *self, const uint8_t chunk[32], uint32_t leaf, uint8_t *bytes);
    /* The midstates of a full leaf, if they are at hand.  May be NULL. */
    bool (*midstates)(void *self, const uint8_t chunk[32], uint32_t leaf, struct dsdn_midstates *midstates);
};

/* dsdn_offer_owned: `chunk` is the key that a chunk of `peer`'s own object will have in the log, made of just
 * what the offer says (docs/rules/storage.md, "Objects and chunks"). */
bool dsdn_offer_owned(const uint8_t peer[32], const uint8_t chunk[32], const struct dsdn_offer *offer,
                      const uint8_t leaf_root[32]);

struct dsdn_serve_options {
    const uint8_t *genesis;                  /* 32 bytes, copied */
    const struct dsdn_sign_key *key;         /* the node's; outlives the server */
    const uint8_t *seed;                     /* 32 random bytes, others at each start; copied */
    const struct dsdn_transfer_store *store; /* outlives the server; NULL if every job gets its own */
    uint32_t bytes_max;                      /* 0: DSDN_SERVE_BYTES */
    uint32_t peer_bytes_max;                 /* 0: DSDN_SERVE_PEER_BYTES */
    uint32_t peers_max;                      /* sessions; 0: 4,096 */
    uint32_t busy_ms;                        /* BUSY names so long a wait; 0: 50 */
    uint32_t features;                       /* bits of enum dsdn_node_feature, which peers are told */
};

/* One request in hand.  The caller's memory, plain; the caller may read `ask` and `peer`, and set `store`,
 * `status`, `held`, `declines`, `terms`, `credit` and `tail`. */
struct dsdn_job {
    const struct dsdn_transfer_store *store; /* for this request; take sets the server's */
    struct dsdn_ask ask;           /* points into the frame, which stays valid until run is over */
    struct dsdn_session_peer peer; /* who asks; its answers are sealed when `sealed` */
    enum dsdn_status status;       /* not OK: refused, and run only writes that */
    bool sealed;
    bool held;     /* HOLD: the caller has carried it out; otherwise it is refused */
    enum dsdn_decline declines; /* HELLO: the answer says that the node cannot store new chunks */
    enum dsdn_read_terms terms; /* GET */
    int64_t credit;             /* CREDIT */
    struct {
        bool is_answered; /* the caller has carried it out; otherwise it is refused */
        uint8_t answer[DSDN_TAIL_ANSWER_BYTES];
        uint32_t len; /* of the bytes that the caller has put behind the answer's place in the frame */
    } tail;
    uint32_t cost; /* bytes that it counts for; 0: not admitted */
    struct dsdn_reply hello;
    uint8_t room[96]; /* what an answer to HELLO points to */
};

struct dsdn_serve;

/* dsdn_serve_new: NULL without memory. */
struct dsdn_serve *dsdn_serve_new(const struct dsdn_serve_options *options);
void dsdn_serve_free(struct dsdn_serve *server);

/* dsdn_serve_take judges a frame of len bytes, whatever they are, that came from the network `from` (the
 * carrier tells): each has a share of what costs the asker little.  Each call is followed by one of done.
 * Returns whether run has work to do that may wait for the disk; if not it can be called at once, on any
 * thread. */
bool dsdn_serve_take(struct dsdn_serve *server, const uint8_t *frame, size_t len, uint64_t from,
                     uint64_t now_ms, struct dsdn_job *job);

/* dsdn_serve_run does the work and writes the answer to out (room for DSDN_FRAME_MAX); returns its length.
 * now_ms is the time when it begins: what waited for a thread beyond its deadline is refused.  Different jobs
 * can be run at the same time. */
uint32_t dsdn_serve_run(const struct dsdn_serve *server, const struct dsdn_job *job, uint64_t now_ms,
                        uint8_t *out);

void dsdn_serve_done(struct dsdn_serve *server, const struct dsdn_job *job);

/* dsdn_serve_fetched notes that the node has fetched a leaf of a large chunk.  That allows further challenges about the
 * chunk, so that its writer's audit need not wait. */
void dsdn_serve_fetched(struct dsdn_serve *server, const uint8_t chunk[32]);

/* Since the start. */
struct dsdn_serve_counts {
    uint64_t requests, refused, busy; /* refused: for what they were, not for what the store said */
    uint64_t bytes_in_flight, peers;  /* now */
};
void dsdn_serve_counts(const struct dsdn_serve *server, struct dsdn_serve_counts *counts);

/* What a node signs: digests for dsdn_sign and dsdn_verify. */
void dsdn_served_digest(const uint8_t genesis[32], const uint8_t chunk[32], uint32_t leaf,
                        const uint8_t hash[32],
                        uint8_t digest[32]); /* "dsdn/served/1": it served that leaf */
void dsdn_stored_digest(const uint8_t genesis[32], const uint8_t chunk[32],
                        uint8_t digest[32]); /* "dsdn/stored/1": the receipt of COMMIT */

/* dsdn_challenge_draw: the block that a challenge asks for, of a chunk of size bytes: the first 8 bytes,
 * little-endian, of H("dsdn/challenge/1", random || chunk || node), modulo the number of blocks. */
uint32_t dsdn_challenge_draw(const uint8_t random[32], const uint8_t chunk[32], const uint8_t node[32],
                             uint32_t size);

#endif
