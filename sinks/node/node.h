/* node.h: what a storage node does about the log, as a state machine without sockets, clocks or threads.
 *
 *     after each batch   dsdn_node_look     the state says what the node has to hold, fetch, prove and drop
 *     whenever           dsdn_node_next     what to do now, until it returns false; then nothing is to do
 *                                           before dsdn_node_due, or an input
 *
 *     FETCH, STOP    a chunk from other nodes: sinks/transfer/client.h.  What comes goes to dsdn_node_leaves,
 *                    _leaf and _fetched
 *     WORK           something to do with the store: dsdn_node_work on any thread, then dsdn_node_done
 *     COMPUTE, CEASE a workload: the caller runs it, and says what came of it: dsdn_node_computed
 *     SAY            a signed bundle for the log.  It is said again until the state shows it
 *
 * Nobody tells the node what to do: every duty follows from the state (roles/duties/duties.h), so a node with
 * an empty disk learns everything from the log alone, and what it did not finish before a crash it finds
 * again.
 *
 *     assigned      the bytes come from a live holder, or its owner brings them; then ReplicaAdded
 *     lost piece    decoded from other pieces of its stripe; PieceRebuildFailed if that does not give the declared bytes
 *     asked         ReplicaAdded with the block that was drawn
 *     damaged, gone ReplicaMissingReported about itself, and fetched meanwhile; then as if it were assigned
 *     holes         in a large chunk: fetched or decoded again, and reported only if that fails for an hour
 *     no room       ReplicaRemoved declines the assignment
 *     surplus       ReplicaRemoved first; once the row is gone for ever the file goes to the trash
 *     deleted       once the request cannot be rolled back the file is purged; then ReplicaRemoved
 *     rent ended    the same, but the file goes to the trash
 *     retiring      rent is collected, and the log moves the replicas (roles/duties/retire.h)
 *     earned        RewardCollected, once per period (collect.c); a receipt is claimed as soon as it can be (ClaimSubmitted)
 *
 *     workload      run, if the node computes; ExecutionCommitted, then UsageProofSubmitted.  Otherwise WorkloadFailed, so that
 *                   another node gets it
 *
 *     challenged    its results are defended, and those of others watched (docs/rules/game.md)
 *
 * A file stays as long as another replica of the node has the same content.  What rests in the trash when its
 * owner deletes it is purged there.
 *
 * Pace.  At most `fetches` small chunks and as many large ones come in at the same time,
 * those with the fewest live copies first.  What
 * fails pauses, from pause_ms on and doubled each time, up to pause_max_ms; it stands in the list of troubles
 * until it succeeds. An event waits up to a second for others that are to come.  One bundle is under way at a
 * time, so that its nonce is the next one of the state.
 *
 * now_ms: any clock that never steps back, the same in all calls. */
#ifndef DSDN_SINKS_NODE_H
#define DSDN_SINKS_NODE_H

#include "log/sign.h"
#include "roles/storage/queries.h"
#include "sinks/chunks/chunks.h"
#include "sinks/node/gpu.h"
#include "sinks/transfer/stripe.h"

#define DSDN_NODE_SOURCES     16u    /* nodes that one fetch names */
#define DSDN_NODE_TASKS       16384u /* fetches and drops that are begun; the others come by and by */
#define DSDN_NODE_FETCHES_MAX 16u
#define DSDN_NODE_COMPUTES_MAX 16u
#define DSDN_NODE_PROCESSES_MAX 64u /* that a Linux program may ask for */

/* What the node offers in the order book (offer.c). */
struct dsdn_node_offer {
    uint64_t price; /* base units for a slot and an hour; 0: nothing is offered */
    uint16_t hours; /* longest contract */
    uint8_t slots;  /* the most that are offered or sold; 0: all */
    uint8_t tier;   /* enum dsdn_tier */
    bool programs, images;
};

/* How the node bids in auctions (bid.c). */
struct dsdn_node_bid_policy {
    uint32_t percent; /* its price, as a share of the tariff; 0: it does not bid */
    uint64_t bonds;   /* base units that it may have in bonds at a time */
    bool programs;    /* it also bids for Linux programs */
};

struct dsdn_node_options {
    const uint8_t *genesis;          /* 32 bytes, copied */
    const struct dsdn_sign_key *key; /* the node's; outlives the node */
    uint32_t fetches;                /* at the same time; 0: 2 */
    uint32_t pause_ms, pause_max_ms; /* after a failure; 0: a minute, 64 minutes */
    uint32_t gather_ms;              /* how long an event waits for company; 0: 1,000 */
    uint32_t again_ms;               /* a bundle that the state does not show is said again; 0: 20,000 */
    uint32_t check_ms;               /* between looks whether all files are there; 0: an hour */
    uint64_t collect_ms; /* least time between collections; 0: the network's period; DSDN_NODE_ASKED: only when asked */
    bool by_hand;        /* receipts are left to the operator, who claims them himself */
    uint32_t computes;   /* workloads at the same time; 0: none */
    uint32_t compute_mb; /* the most memory that one may ask for */
    bool programs;       /* Linux programs, too */
    bool attests;        /* it describes its GPU and is benchmarked, even if the network does not ask for that */
    struct dsdn_gpu gpu;
    uint64_t watches;    /* of so many results of others one is run again, and challenged when it is false; 0: none */
    bool watch_unasked;  /* nobody chose `watches`: only WebAssembly, and with slots, memory and tokens that are spare */
    /* Reads the payload of event number `ordinal` of the log; false: not now.  May be NULL: then nobody is challenged. */
    bool (*recall)(void *self, uint64_t ordinal, uint8_t *payload, size_t cap, uint32_t *len);
    /* Called by dsdn_node_done if the store failed a job with IO or NO_SPACE; may be NULL. */
    void (*failed)(void *self, const struct dsdn_error *why);
    void *self;
    bool direct;         /* bundles are posted to the primary, for direct_fee: nothing is collected for less */
    bool pins; /* it keeps its certificate pinned in the log (sinks/transfer/pin.h) */
    struct dsdn_node_offer offer;
    struct dsdn_node_bid_policy bid;
};

#define DSDN_NODE_ASKED UINT64_MAX

struct dsdn_node;

/* dsdn_node_new: NULL without memory.  All jobs are back before it is freed. */
struct dsdn_node *dsdn_node_new(const struct dsdn_node_options *options);
void dsdn_node_free(struct dsdn_node *n);

/* ---- input ---- */

/* Where the log stands.  The state may change between calls, not during one. */
struct dsdn_node_view {
    const struct dsdn_state *state;
    uint64_t settled;    /* batches below it are settled ... */
    uint64_t rollbacks;  /* ... and how often others were taken back */
    uint64_t time_ms;    /* of the world, since 1970: until when a bundle is good */
    const uint8_t *root; /* of the state, 32 bytes, for a heartbeat; NULL: none is due (dsdn_node_beats) */
    uint64_t now_ms;
};

/* dsdn_node_look compares the duties of the state with what is being done.  It reads every replica of the
 * node.  NO_MEMORY: some duties wait for the next look. */
int dsdn_node_look(struct dsdn_node *n, const struct dsdn_node_view *v, struct dsdn_error *error);

/* dsdn_node_stale: something came since that only a look finds out about, though the state is the same. */
bool dsdn_node_stale(const struct dsdn_node *n);

/* dsdn_node_beats: a heartbeat is due, so the next look should bring the root. */
bool dsdn_node_beats(const struct dsdn_node *n, const struct dsdn_node_view *v);

/* dsdn_node_owes_beat: a contract needs that heartbeat, so the caller should look now, even if the log has not changed. */
bool dsdn_node_owes_beat(const struct dsdn_node *n, const struct dsdn_node_view *v);

/* dsdn_node_lost: the store found this content damaged or gone (`lost` of its options). */
void dsdn_node_lost(struct dsdn_node *n, const uint8_t content[32]);
/* dsdn_node_recheck: more files may be gone, so all are looked for soon. */
void dsdn_node_recheck(struct dsdn_node *n);
/* dsdn_node_stored: somebody brought this chunk (key of its row), and it is stored. */
void dsdn_node_stored(struct dsdn_node *n, const uint8_t chunk[32]);
/* dsdn_node_full: somebody would bring this chunk, which the log gives to the node, and there is no room.  A trouble until it is
 * stored, or nobody came with it again for two minutes. */
void dsdn_node_full(struct dsdn_node *n, const uint8_t chunk[32], const char *why, uint64_t now_ms);
/* dsdn_node_evidence: `target` signed a leaf that is not the chunk's, and these bytes prove it (sinks/transfer/client.h,
 * EVIDENCE).  The next bundle says so.  One is kept at a time: who does it again is caught again. */
void dsdn_node_evidence(struct dsdn_node *n, const uint8_t target[32], const uint8_t *bytes, size_t len);
/* dsdn_node_retry ends all pauses. */
void dsdn_node_retry(struct dsdn_node *n);
/* dsdn_node_collect: from everybody who owes something, with the next bundles. */
void dsdn_node_collect(struct dsdn_node *n);

/* ---- output ---- */

struct dsdn_node_job;

enum dsdn_node_what {
    DSDN_NODE_FETCH, /* chunk, size, leaf_root, have, sources, stripe */
    DSDN_NODE_STOP,  /* chunk: it is not wanted any more; nothing needs to be said about it */
    DSDN_NODE_WORK,  /* job */
    DSDN_NODE_COMPUTE, /* workload: run it, or say what came of it when it ran before.  Also the check of another node's
                          matrix product, and a benchmark, which is named by its seed or its draw */
    DSDN_NODE_REPLAY,  /* workload, question: run it again, for some of its states; then dsdn_node_replayed */
    DSDN_NODE_CEASE,   /* workload: nobody waits for it any more, and nothing needs to be said about it */
    DSDN_NODE_SAY    /* bundle, of kind 1 */
};

/* States of a run: after lo steps, after each `part` steps more, and after hi; if hi is lo + 1 also what proves that step. */
struct dsdn_node_question {
    uint64_t lo, hi, part;
};

/* Pointers are valid until the next call of any function of this node, a job until it is done. */
struct dsdn_node_out {
    enum dsdn_node_what what;
    const uint8_t *chunk, *leaf_root; /* 32 bytes each */
    uint32_t size;
    uint32_t offset, len;                   /* as in struct dsdn_fetch ... */
    bool follows;                           /* ... and so is this */
    const uint8_t *have;                    /* leaves that are there, as in struct dsdn_chunk_have */
    uint8_t sources[DSDN_NODE_SOURCES][32]; /* node ids, the best first */
    uint32_t source_cnt;
    const struct dsdn_stripe_sources *stripe; /* of a piece that may be decoded, or NULL */
    struct dsdn_node_job *job;
    const uint8_t *workload; /* 32 bytes: key of its row */
    struct dsdn_node_question question;
    struct dsdn_view bundle;
    bool challenges; /* the bundle has only challenges; it is pending beside the one with duties, and does not replace it */
};

/* dsdn_node_next writes the next thing to do; false when there is none now. */
bool dsdn_node_next(struct dsdn_node *n, const struct dsdn_node_view *v, struct dsdn_node_out *out);
/* dsdn_node_due: when dsdn_node_next is to be called again though nothing came. */
uint64_t dsdn_node_due(const struct dsdn_node *n);

/* ---- a fetch ---- */

/* The leaf hashes came, checked: before the first leaf. */
void dsdn_node_leaves(struct dsdn_node *n, const uint8_t chunk[32], const uint8_t *hashes, uint32_t cnt);
/* dsdn_node_leaf makes the job that writes a leaf, which was checked; the bytes stay as they are until it is done.  NULL: nobody
 * wants it any more, or there is no memory; then the fetch fails. */
struct dsdn_node_job *dsdn_node_leaf(struct dsdn_node *n, const uint8_t chunk[32], uint32_t leaf,
                                     const uint8_t *bytes, uint32_t len);
/* The transfer ended, well (0) or not.  error may be NULL. */
void dsdn_node_fetched(struct dsdn_node *n, const uint8_t chunk[32], int code, const struct dsdn_error *error,
                       uint64_t now_ms);

/* dsdn_node_decoded_leaf copies a leaf that was decoded.  The store needs all hashes first, so a small piece
 * is kept in memory. */
void dsdn_node_decoded_leaf(struct dsdn_node *n, const uint8_t chunk[32], uint32_t leaf, const uint8_t *bytes, uint32_t len);
/* dsdn_node_decoded takes the place of dsdn_node_fetched for a transfer that decoded; code is not 0 if the stripe is inconsistent.
 * Returns the job that checks and writes the leaves, or NULL. */
struct dsdn_node_job *dsdn_node_decoded(struct dsdn_node *n, const uint8_t chunk[32], int code, const struct dsdn_error *error,
                                        uint64_t now_ms);

/* For a large chunk these take the place of dsdn_node_leaves, _leaf and _decoded_leaf.  A decoded leaf is
 * copied. */
void dsdn_node_section(struct dsdn_node *n, const uint8_t chunk[32], uint32_t number, const uint8_t *hashes,
                       const uint8_t *path);
struct dsdn_node_job *dsdn_node_large_leaf(struct dsdn_node *n, const uint8_t chunk[32], uint32_t leaf,
                                           struct dsdn_view bytes, const uint8_t hash[32], bool decoded);
/* dsdn_node_takes_leaves is false while the disk is behind the fetch. */
bool dsdn_node_takes_leaves(struct dsdn_node *n, const uint8_t chunk[32]);

/* ---- workloads ---- */

/* Why a node does not do a workload: field code of WorkloadFailed. */
enum dsdn_node_failed {
    DSDN_NODE_ROOT_DIFFERS = 1, /* module, input or store are not what the log names, or cannot be run */
    DSDN_NODE_NOT_TAKEN,        /* it computes nothing, or nothing that asks for so much memory or brings so little */
    DSDN_NODE_UNREADABLE,       /* module, input or store cannot be had */
    DSDN_NODE_BROKEN,           /* the machine failed, again and again */
    DSDN_NODE_TOO_SLOW          /* there will be no result before it is due */
};

/* What came of one.  It lies on the node's disk before the log hears of it, and is not changed then. */
struct dsdn_node_computed {
    uint8_t workload[32];
    uint16_t failed; /* enum dsdn_node_failed; 0: the rest is what the node stands by */
    uint8_t input_hash[32], output_hash[32], store_before[32], store_after[32], trace_root[32];
    uint64_t output_bytes, steps; /* of a Linux program nanoseconds of processors, which no other node finds again ... */
    uint64_t memory_byte_s;       /* ... and bytes of memory times seconds */
};
/* dsdn_node_doubts: the log has another result.  Who could not run it knows no states, can prove nothing, and doubts nothing. */
struct dsdn_row_execution;
bool dsdn_node_doubts(const struct dsdn_node_computed *r, const struct dsdn_row_execution *x);

/* The answer to REPLAY. */
struct dsdn_node_states {
    uint8_t workload[32];
    struct dsdn_node_question question;
    const uint8_t *roots; /* 32 bytes each (roles/wasm/machine.h) */
    uint32_t root_cnt;
    struct dsdn_view witness; /* roles/wasm/witness.h; or empty */
};
void dsdn_node_replayed(struct dsdn_node *n, const struct dsdn_node_states *states, uint64_t now_ms);

/* dsdn_node_proved comes before dsdn_node_computed if the run made a proof: the opening of a benchmark, or for a wrong matrix
 * product its row (u32), its column (u32) and the refutation. */
void dsdn_node_proved(struct dsdn_node *n, const uint8_t workload[32], struct dsdn_view proof);
void dsdn_node_computed(struct dsdn_node *n, const struct dsdn_node_computed *result, uint64_t now_ms);
/* dsdn_node_not_computed: this machine failed.  COMPUTE comes again after a pause, three times in all. */
void dsdn_node_not_computed(struct dsdn_node *n, const uint8_t workload[32], enum dsdn_node_failed why, uint64_t now_ms);

/* dsdn_node_rests: while it is true the node takes no more workloads, and tells the log so. */
void dsdn_node_rests(struct dsdn_node *n, bool rests);

/* dsdn_node_runs_images: whether the node declares and takes images.  It begins with NO.  While it is CHECKING, what the log has stays
 * in force, so that a restart withdraws no offer. */
enum dsdn_node_images { DSDN_NODE_IMAGES_NO, DSDN_NODE_IMAGES_CHECKING, DSDN_NODE_IMAGES_YES };
void dsdn_node_runs_images(struct dsdn_node *n, enum dsdn_node_images ability);

/* dsdn_node_offer_refusal: why the log would not take the node's offer, by the newest look; or OK. */
dsdn_outcome dsdn_node_offer_refusal(const struct dsdn_node *n);

/* Why the node does not bid.  If auctions have different reasons, the last one in this list is reported. */
enum dsdn_bid_hold {
    DSDN_BID_NO_HOLD,
    DSDN_BID_OFF,
    DSDN_BID_NO_MARKET,
    DSDN_BID_BARRED,
    DSDN_BID_NO_SLOTS,
    DSDN_BID_ALLOWANCE,
    DSDN_BID_CANNOT_RUN,
    DSDN_BID_LINUX,
    DSDN_BID_TOO_CHEAP,
    DSDN_BID_NO_TIME,
    DSDN_BID_REFUSED,
    DSDN_BID_BUSY,
    DSDN_BID_BONDS,
    DSDN_BID_FUNDS,
    DSDN_BID_HOLDS
};

/* The auctions as the newest look found them. */
struct dsdn_node_bids {
    enum dsdn_bid_hold hold;
    dsdn_outcome refusal; /* with DSDN_BID_REFUSED */
    uint32_t open, leading;
    uint64_t bonds;  /* base units that the node has in bonds */
    uint64_t placed; /* bids since the start */
};
struct dsdn_node_bids dsdn_node_bids(const struct dsdn_node *n);

/* ---- work ---- */

/* dsdn_node_work does a job: it waits for the disk, and hashes.  Different jobs can run at the same time. */
void dsdn_node_work(struct dsdn_chunks *store, struct dsdn_node_job *job);
/* dsdn_node_done takes the job back. */
void dsdn_node_done(struct dsdn_node *n, struct dsdn_node_job *job, uint64_t now_ms);

/* ---- what it is doing ---- */

struct dsdn_node_counts {
    uint32_t wanted;   /* chunks to fetch or to prove */
    uint32_t fetching; /* of these */
    uint32_t leaving;  /* to drop */
    uint32_t troubles;
    uint32_t held; /* live in the log, and nothing is to do about them */
    uint64_t fetched, fetched_bytes, proofs, reports, bundles; /* since the start */
    uint64_t collected, claimed;                               /* events, likewise */
    uint32_t computing; /* workloads that run now */
    uint64_t computed;  /* since the start */
    uint64_t watched;   /* results of others that were right, likewise */
    uint64_t doubted;   /* challenges, likewise */
    uint32_t playing;   /* games in which it is our turn */
    bool left_out;      /* the sequencer does not include this node's bundles */
    bool poor;          /* there is too little for the bond of a challenge: nothing is watched */
    bool twice;         /* another program with this node's key runs, too: a copy of its folder */
    bool checked;      /* the files of all replicas were looked for */
    uint32_t missing;  /* replicas that can be restored, and lack their file, or their proof while the chunk is short of copies */
    uint32_t unrecoverable; /* replicas whose file no known node has */
    uint64_t vanished; /* files that such checks did not find, since the start */
    uint32_t
        declined_bytes; /* the largest assignment for which there was no room; 0 after an hour without one */
};
void dsdn_node_counts(const struct dsdn_node *n, struct dsdn_node_counts *counts);

/* What the node's own account must hold for it to watch. */
uint64_t dsdn_node_watch_needs(const struct dsdn_node *n, const struct dsdn_state *s);

/* Receipts that the log would not pay now, by the newest look. */
struct dsdn_node_unpaid {
    uint32_t receipts;
    uint64_t units;   /* base units */
    dsdn_outcome why; /* of the one that ends first ... */
    uint64_t end_ms;  /* ... at this time of the log: then it goes back to the payer */
};
struct dsdn_node_unpaid dsdn_node_unpaid(const struct dsdn_node *n);

/* A chunk with which something is wrong. */
struct dsdn_node_trouble {
    const uint8_t *chunk, *content;
    uint32_t tries;
    uint64_t next_ms; /* when it is tried again */
    int code;         /* of log/error.h */
    const char *why;
};
/* dsdn_node_trouble tells of the next one; *at begins with 0.  False at the end. */
bool dsdn_node_trouble(const struct dsdn_node *n, uint32_t *at, struct dsdn_node_trouble *out);

/* ---- orphans ---- */

/* dsdn_node_contents lists the contents of a node's replicas and of all chunks that are short of replicas, sorted, 32 bytes
 * each, to be freed by the caller: files that are not in it are nobody's (dsdn_chunks_orphans).  NULL: no memory. */
uint8_t *dsdn_node_contents(const struct dsdn_state *s, const uint8_t node[32], uint32_t *cnt);

#endif
