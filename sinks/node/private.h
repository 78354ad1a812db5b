/* private.h: what the parts of the node share. */
#ifndef DSDN_SINKS_NODE_PRIVATE_H
#define DSDN_SINKS_NODE_PRIVATE_H

#include "log/batch.h"
#include "roles/economy/queries.h"
#include "sinks/node/content_index.h"
#include "sinks/node/give_up.h"
#include "sinks/node/drops.h"
#include "sinks/node/node.h"
#include "sinks/node/release.h"

/* What is to come of a replica. */
enum aim {
    AIM_PROVE,   /* have the bytes, show them */
    AIM_REPORT,  /* the log has it as live, and the bytes are gone: say so */
    AIM_RESTORE, /* the log would not hear it: get them back */
    AIM_PURGE,   /* its owner wants it gone */
    AIM_REMOVE,  /* surplus: say so, then AIM_TRASH */
    AIM_LEAVE,   /* the log is about to remove the row, then AIM_TRASH */
    AIM_TRASH    /* the row is gone */
};

enum step {
    STEP_REST,  /* until next_ms */
    STEP_WORK,  /* a job is out */
    STEP_FETCH, /* has a slot; so may a task of AIM_REPORT, in any step */
    STEP_READY, /* an event waits for a bundle */
    STEP_SAID,  /* it stands in the bundle that is under way */
    STEP_OVER
};

/* The reasons of ReplicaRemoved. */
enum removal { REMOVED_DELETED, REMOVED_SURPLUS, REMOVED_FAILED };

enum have { HAVE_UNKNOWN, HAVE_YES, HAVE_NO };

struct task {
    uint8_t chunk[32], content[32], leaf_root[32];
    uint32_t size, leaf_size;
    uint8_t aim, step, have;
    uint8_t live;   /* other live replicas */
    bool hope;      /* somebody may have the bytes */
    bool rebuilds;  /* it is a piece that this node may decode from others ... */
    bool refutes;   /* ... and that gave other bytes: the event is PieceRebuildFailed */
    bool gleans;    /* a piece that can be decoded only with what suspect holders have left of theirs */
    bool shared;    /* another replica of this node has the same content */
    bool unpaid;    /* it goes because the rent ran out, not by its owner's wish: to the trash */
    bool searched;  /* it is deleted, and the other chunks were searched for its content ... */
    bool elsewhere; /* ... and one has it: to the trash */
    bool pressing;  /* a last replica that must be proved within abandon_ms: its proof goes before all others */
    bool unasked;   /* a suspect replica whose proof has no deadline */
    bool assigned;  /* an upload or a repair waits for it */
    bool uploaded;  /* its owner stored it while a job was out */
    bool declines;  /* there is no room for it: the event is ReplicaRemoved */
    bool follows;   /* a large chunk that its owner may be uploading to another holder ... */
    uint32_t idle_rounds; /* ... and fetches in a row that brought nothing */
    bool mends;           /* a large chunk that is stored, with holes */
    bool examined;        /* a large chunk whose report was put off once ... */
    uint64_t report_ms;   /* ... until then; 0: no longer */
    uint8_t reason; /* enum removal */
    struct dsdn_possession due;
    uint64_t since;    /* batches that were applied when it was to go */
    uint64_t ready_ms; /* READY since then */
    uint32_t tries;
    uint64_t next_ms;
    int code; /* 0: no trouble */
    char why[384];
    struct dsdn_node_job *proof; /* READY, SAID */
};

/* A chunk that comes in. */
struct slot {
    bool used, ended, stopped;
    uint8_t chunk[32], content[32];
    uint32_t size;
    bool lengthy;  /* it fetches the whole of a large chunk */
    bool follows;  /* as in struct dsdn_fetch */
    bool advanced; /* a leaf was written */
    bool salvages; /* it began with the intact leaves of a damaged file */
    uint8_t have[DSDN_LARGE_LEAVES_MAX / 8];
    struct dsdn_section *sections;       /* of a large chunk, or NULL; one with leaves does not change */
    uint8_t hashes[DSDN_LEAVES_MAX][32]; /* does not change while jobs are out */
    uint32_t hash_cnt;
    bool open;     /* room is reserved: FETCH is to be said */
    uint32_t jobs; /* leaves that are being written */
    uint8_t *piece;                       /* room for a whole small chunk, once a leaf was decoded ... */
    uint8_t decoded[DSDN_LEAVES_MAX / 8]; /* ... and which leaves are in it */
    bool inconsistent;                    /* they are not the declared ones */
    int code;
    char why[384];
};

#define DSDN_NODE_EVIDENCE_MAX (132 + DSDN_LARGE_PATH * 32)

enum work { WORK_CHECK, WORK_PROVE, WORK_CLAIM, WORK_RESERVE, WORK_LEAF, WORK_DECODED, WORK_PURGE, WORK_TRASH };

struct dsdn_node_job {
    enum work work;
    uint8_t chunk[32], content[32], leaf_root[32];
    uint8_t receipt[32]; /* CLAIM: as PROVE, for it */
    uint32_t size, leaf_size;
    uint64_t time_ms; /* of the log */
    struct dsdn_possession due;
    int code;
    struct dsdn_error error;
    struct dsdn_chunk_have have;                               /* RESERVE, PROVE */
    uint8_t path[DSDN_LARGE_PATH][32], block[DSDN_TREE_BLOCK]; /* PROVE */
    uint32_t path_cnt, block_len;
    const struct slot *slot; /* LEAF, DECODED */
    bool is_leftover;        /* PURGE, TRASH: of no task */
    bool salvages;           /* RESERVE: as in the slot */
    bool lists;              /* CHECK: the directories too, and not only the index */
    const uint8_t *put;      /* LEAF: its bytes */
    const struct dsdn_midstates *midstates; /* LEAF; may be NULL */
    uint8_t hash[32];        /* LEAF of a large chunk: their hash ... */
    const struct dsdn_section *section; /* ... and its section, if a holder gave that */
    uint32_t leaf, len;      /* LEAF: bytes; CHECK: contents, and then those that are not there */
    uint8_t bytes[];
};

/* A receipt that can be claimed, and what has to be shown for it. */
struct claim {
    uint8_t receipt[32];
    bool due; /* the state says so still */
    struct task task;
};

/* A failing claim that gave up its place to another one. */
struct parked {
    uint64_t receipt; /* the first bytes of its key: rows are reused */
    uint64_t next_ms;
    uint32_t tries;
};

enum { CLAIMS = 64, COLLECTIONS = 128 }; /* of a bundle */

/* What owners owe (pay.c). */
struct pay {
    uint32_t collection_cnt, claim_cnt;
    uint64_t ready_ms; /* collections wait since then */
    bool asked;        /* to collect, since the last look */
    uint64_t asked_ms; /* a pot that was collected before this time of the log is due */
    struct claim claims[CLAIMS];
    struct parked *parked; /* by rows `receipt` */
    uint32_t parked_cap;
    struct dsdn_node_unpaid unpaid;
};

/* What the newest look found about the node's subsidy (subsidy.c). */
struct subsidy {
    bool due;
    bool needs_receipt; /* the claim lacks only a proved storage receipt, so the node collects early */
    struct dsdn_subsidy_claim claim;
};

/* What the newest look found about the node's offers and contracts (offer.c). */
enum { CONTRACTS_AT_ONCE = 16 };
struct offers {
    bool cancels, posts;
    uint8_t cancelled[32], id[32];
    struct dsdn_ev_offer_posted offer;
    dsdn_outcome refusal;
    uint8_t due[CONTRACTS_AT_ONCE][32]; /* contracts to collect from */
    uint32_t due_cnt;
    uint32_t sold; /* slots that are kept free for contracts */
};

struct bid {
    uint8_t workload[32];
    uint64_t price, needed_ms, bond;
    uint64_t rank; /* the lowest is preferred */
};

/* The bids that the newest look chose (bid.c). */
struct bidding {
    struct bid bids[DSDN_NODE_COMPUTES_MAX + 1];
    uint32_t cnt;
    struct dsdn_node_bids seen;
};

/* What the newest look found about the node's pin (certificate.c). */
struct node_certificate {
    uint8_t fingerprint[32]; /* of the certificate that it presents; zero: not computed yet */
    bool due;
    uint32_t tries;
    uint64_t next_ms;
};

/* States of a run that a game asks for. */
struct states {
    uint32_t root_cnt, witness_len;
    uint8_t bytes[]; /* roots, 32 bytes each, then the witness */
};

enum purpose {
    ERRAND_PLAY,  /* a game in which it is our turn (play.c) */
    ERRAND_BENCH, /* a benchmark of this node (attest.c) */
    ERRAND_CHECK, /* a matrix product of another node (matrix.c) */
    ERRAND_OWN,   /* a workload of this node: assigned, or done and without a receipt (compute.c) */
    ERRAND_FURTHER, /* a workload that this node computes beside another one (further.c) */
    ERRAND_WATCH,   /* a result of another node (play.c) */
    ERRAND_PURPOSES
};

/* Something about a workload that has to be run first. */
struct errand {
    uint8_t purpose; /* enum purpose */
    uint8_t key[32]; /* the game, or the workload */
    uint8_t workload[32];
    uint64_t assigned_ms; /* OWN ... */
    uint64_t until_ms;    /* ... when it is given up, by our ticks; UINT64_MAX: never ... */
    uint64_t outage_ms;   /* ... the head's when that was computed ... */
    bool drawn;           /* ... FURTHER too, if the node was drawn for it: then it has a deadline as well ... */
    bool alone;             /* ... its result does not count before further nodes have spoken ... */
    uint64_t enough_ms;     /* ... since when enough of them agree, by our ticks; 0: they do not ... */
    bool gives_up, gave_up; /* ... in the bundle that is being made; in one before */
    struct dsdn_node_question question; /* PLAY ... */
    uint64_t due_ms;                    /* ... which is lost then, by the log's time ... */
    uint8_t moves;                      /* ... at this move ... */
    struct states *states;              /* ... and the answer; else NULL */
    bool reserved, promised; /* OWN: it is in a contract; leaving it due would count against the service level, or lose a bond */
    uint8_t *proof;                     /* BENCH and CHECK: from dsdn_node_proved, or NULL */
    uint32_t proof_len;
    uint32_t rounds; /* CHECK: how often it was started again */
    uint8_t party[32];   /* CHECK and WATCH: the operator whose result it is (checks.h) ... */
    uint64_t served_ms;  /* ... when a run for that operator last began or gave way, by our ticks; 0: never ... */
    uint64_t started_ms; /* ... when this one did ... */
    uint8_t yields;      /* ... and how often it had to give way to others */
    uint8_t state; /* of its row, enum dsdn_work_state */
    uint8_t step;  /* REST: to be run; WORK: it runs; READY, SAID: its event */
    bool due;      /* the state says so still */
    bool known;    /* result */
    bool put;      /* in the bundle that is being made */
    uint32_t tries;
    uint64_t next_ms; /* nothing before */
    struct dsdn_node_computed result;
};

/* Each purpose has places of its own: strangers can have a node do much, and a game must never wait for that. */
enum {
    GAMES_AT_ONCE = 16,                             /* those that are due first; the others come by and by */
    ERRANDS_PLAY = 2 * GAMES_AT_ONCE,               /* while others take their places */
    ERRANDS_OWN = 2 * 4 * DSDN_NODE_COMPUTES_MAX,   /* all that the log gives it, and as many that are done */
    ERRANDS_FURTHER = 4 * DSDN_NODE_COMPUTES_MAX,   /* all that the log gives it */
    ERRANDS_OTHERS = 32,                            /* WATCH */
    ERRANDS_BENCH = 2,
    ERRANDS_CHECK = 64,
    ERRANDS = ERRANDS_BENCH + ERRANDS_CHECK + ERRANDS_PLAY + ERRANDS_OWN + ERRANDS_FURTHER + ERRANDS_OTHERS,
    ERRAND_REFUSED_MS = 20000 /* after the log rejected what was said */
};

/* What is run for others is run once.  By rows `workload`: the mark (node_mark) of what was last done with one. */
struct passed {
    uint64_t further, watched;
    uint64_t challenged; /* likewise, of the result about which this node has had a game (play.c) */
};

/* What the next bundle says about this node's GPU and its mining weight (attest.c). */
struct attest {
    bool describes, weighs;
    uint64_t weight, next_ms;
};

struct compute {
    struct attest attest;
    struct errand errands[ERRANDS];
    uint32_t cnt;
    uint8_t told[32];
    struct passed *passed;
    uint32_t passed_cap;
    bool rests;
    enum dsdn_node_images ability;
    bool images; /* it takes them, as of the newest look */
    bool poor; /* there is too little for a bond, so nothing is watched */
    bool other; /* the log has it otherwise what we compute */
};

/* Moving replicas to newer nodes (handover.c). */
struct handover {
    uint8_t cursor[32]; /* the chunk that was examined last */
    uint64_t next_ms;   /* by the log's time */
    bool due;           /* that chunk is to be handed over */
    uint8_t requested[DSDN_NODE_RELEASES][32]; /* release.h */
    uint32_t requested_cnt;
};

/* The transaction with this node's challenges (challenge.c). */
struct challenges {
    uint8_t *bundle; /* NULL: none is pending */
    size_t len;
    uint64_t nonce; /* of the newest one; never reused, because the sequencer may still have that transaction */
    uint64_t valid_until, made_ms, said_ms;
};

struct lost_file {
    uint8_t content[32];
    bool waits; /* this look has no room for its task */
};

enum { DROPS_MAX = 16 };

struct dsdn_node {
    struct dsdn_stripe_sources stripe; /* of the latest FETCH */
    struct dsdn_node_options options;
    uint8_t genesis[32];
    struct task *tasks, *before; /* by chunk */
    uint32_t task_cnt, task_cap, before_cnt, before_cap;
    uint32_t at;       /* next task to look at */
    bool news;         /* since the pass began */
    uint64_t pass_due; /* the earliest time that this pass met */
    uint64_t due_ms;
    struct slot slots[DSDN_NODE_FETCHES_MAX];
    uint32_t jobs, ready;
    struct drops drops;
    uint64_t full_ms;   /* the disk was full: no fetch before */
    uint64_t declined_ms; /* when an assignment was last declined */
    uint64_t log_ms;    /* time of the newest batch */
    uint64_t rollbacks; /* seen */

    struct lost_file *lost; /* to be looked for among the live replicas; the first lost_sorted are in order */
    uint32_t lost_cnt, lost_cap, lost_sorted;
    struct dsdn_node_job *check; /* to go out */
    bool checking;
    bool listed; /* the next check can rely on the store's index */
    bool stale;
    uint64_t check_ms, recheck_ms; /* when the next check is due, and how soon a loss can cause it */
    uint32_t unproved;             /* suspect replicas that it is about to prove, by the newest look */

    struct dsdn_batch_builder *builder;
    uint8_t *bundle; /* the one under way; NULL: none */
    size_t bundle_len;
    uint64_t nonce, valid_until, said_ms;
    uint64_t made_ms; /* of the newest bundle, with duties or challenges */
    struct challenges challenges;
    struct content_index contents;
    uint32_t bundle_tasks; /* how many tasks it has */
    bool squeezed;    /* the last bundle expired although it was due for forced inclusion */
    uint32_t expired; /* bundles that expired since the sequencer last included one from its pool */
    uint64_t free_ms; /* nonce.free_ms when the bundle was made */
    struct {
        bool begun, due, soon; /* soon: the next one need not wait for its time */
        uint64_t begun_ms, made_ms; /* made: the newest one, by our ticks; 0: none yet */
        uint64_t known; /* heartbeats that name this batch, or a later one, are another program's */
        uint8_t root[32];
        uint64_t sequence; /* of the head in the state with that root */
    } beats;
    struct {
        bool there, said; /* said: in the bundle that is under way */
        uint8_t target[32], bytes[DSDN_NODE_EVIDENCE_MAX];
        uint32_t len;
    } evidence;
    struct pay pay;
    struct subsidy subsidy;
    struct offers offers;
    struct bidding bidding;
    struct node_certificate certificate;
    struct compute compute;
    struct handover handover;
    struct give_up give_up;

    struct dsdn_node_counts counts;
};

/* Tasks (node.c).  node_rest: there may be something to do about it.  node_fail: not before a pause, longer
 * each time; node_well ends that.  node_ready: its event waits for a bundle; node_forget: not any more. */
struct dsdn_node_job *node_job(enum work work, const struct task *t, uint64_t time_ms, size_t bytes);
struct task *node_task(struct dsdn_node *n, const uint8_t chunk[32]);
void node_rest(struct dsdn_node *n, struct task *t);
void node_fail(struct dsdn_node *n, struct task *t, int code, const char *why, uint64_t now_ms);
void node_well(struct task *t);
void node_ready(struct dsdn_node *n, struct task *t, uint64_t now_ms);
void node_forget(struct dsdn_node *n, struct task *t);
bool node_same_proof(const struct dsdn_possession *a, const struct dsdn_possession *b);

/* Its bytes are to come.  That they are gone is told meanwhile. */
static inline bool node_lacks(const struct task *t)
{
    return t->aim <= AIM_RESTORE && t->have == HAVE_NO;
}

/* Fetches (fetch.c).  node_slot_end takes the slot back once the transfer has ended and all its leaves are
 * written. _stop and _begin: there is something to say about a transfer. */
struct slot *node_slot(struct dsdn_node *n, const uint8_t chunk[32]);
void node_slot_fail(struct slot *slot, int code, const struct dsdn_error *error);
void node_slot_end(struct dsdn_node *n, struct slot *slot, uint64_t now_ms);
bool node_slot_stop(struct dsdn_node *n, struct dsdn_node_out *out);
bool node_slot_begin(struct dsdn_node *n, const struct dsdn_node_view *v, struct dsdn_node_out *out);
/* node_refute reports that a piece cannot be rebuilt, if the log would accept that from this task. */
bool node_refute(struct dsdn_node *n, struct task *t, uint64_t now_ms);
void node_reserved(struct dsdn_node *n, const struct dsdn_node_job *job, uint64_t now_ms);
void node_leaf_done(struct dsdn_node *n, const struct dsdn_node_job *job, uint64_t now_ms);
struct dsdn_node_job *node_leaf_job(struct dsdn_node *n, const uint8_t chunk[32], uint32_t leaf,
                                    struct dsdn_view bytes, bool copies);

/* Large chunks (large.c).  node_resumes: the store did a part of the job, and the task goes on shortly.
 * node_slot_abort stops a transfer whose leaves cannot be written.  node_mend decides whether a resting task
 * repairs its replica or reports it. */
bool node_resumes(struct dsdn_node *n, struct task *t, const struct dsdn_node_job *job, uint64_t now_ms);
bool node_slot_abort(struct dsdn_node *n, uint64_t now_ms, struct dsdn_node_out *out);
void node_follow_begin(struct slot *slot, struct dsdn_node_out *out);
void node_follow_end(struct dsdn_node *n, struct task *t, const struct slot *slot, uint64_t now_ms);
void node_mend(struct dsdn_node *n, struct task *t, uint64_t now_ms);

/* Pay (pay.c).  node_pay_look compares what is owed with what is being done about it; heard: as node_heard.  _next: there is a
 * proof to be made; _shown: it came back, and is kept (true).  _needs: a proof from this content is still to be made.  _since: when
 * the first event was ready; _put puts all that are into a bundle, _said: it is made; _again: it came too late. */
void node_pay_look(struct dsdn_node *n, const struct dsdn_node_view *v, bool heard);
bool node_pay_next(struct dsdn_node *n, const struct dsdn_node_view *v, struct dsdn_node_out *out);
bool node_pay_shown(struct dsdn_node *n, struct dsdn_node_job *job, uint64_t now_ms);
bool node_pay_needs(const struct dsdn_node *n, const uint8_t content[32]);
uint64_t node_pay_since(const struct dsdn_node *n);
struct saying {
    struct dsdn_node *n;
    const struct dsdn_node_view *v;
    int rc;
    bool large; /* it has a refutation or an opening; a bundle takes one */
};
uint32_t node_pay_put(struct dsdn_node *n, struct saying *s);
void node_pay_said(struct dsdn_node *n);
void node_pay_again(struct dsdn_node *n, uint64_t now_ms);

/* Heartbeats (beat.c), in the same way. */
void node_beat_look(struct dsdn_node *n, const struct dsdn_node_view *v);
uint32_t node_beat_put(struct dsdn_node *n, const struct dsdn_node_view *v, struct saying *s);
void node_beat_said(struct dsdn_node *n);

/* The subsidy (subsidy.c), in the same way.  _look comes before node_pay_look. */
void node_subsidy_look(struct dsdn_node *n, const struct dsdn_node_view *v);
uint32_t node_subsidy_put(struct dsdn_node *n, struct saying *s);

/* Offers and contracts (offer.c), in the same way.  _presses: there is an event to send. */
void node_offer_look(struct dsdn_node *n, const struct dsdn_node_view *v);
bool node_offer_presses(const struct dsdn_node *n);
uint32_t node_offer_put(struct dsdn_node *n, struct saying *s);

/* Bids (bid.c), in the same way. */
void node_bid_look(struct dsdn_node *n, const struct dsdn_node_view *v);
uint32_t node_bid_put(struct dsdn_node *n, struct saying *s);

/* Workloads (compute.c), in the same way. */
void node_compute_look(struct dsdn_node *n, const struct dsdn_node_view *v, bool heard);
bool node_compute_next(struct dsdn_node *n, const struct dsdn_node_view *v, struct dsdn_node_out *out);
uint64_t node_compute_since(const struct dsdn_node *n);
uint32_t node_compute_put(struct dsdn_node *n, const struct dsdn_node_view *v, struct saying *s);
void node_compute_said(struct dsdn_node *n);
void node_compute_again(struct dsdn_node *n, uint64_t now_ms);
void node_compute_counts(const struct dsdn_node *n, struct dsdn_node_counts *counts);
bool node_takes_images(const struct dsdn_node *n, const struct dsdn_state *s);
void node_compute_free(struct dsdn_node *n);

/* Errands: NULL, there is none, or no room. */
struct errand *node_errand(struct dsdn_node *n, enum purpose purpose, const uint8_t key[32]);
struct errand *node_errand_add(struct dsdn_node *n, enum purpose purpose, const uint8_t key[32]);
uint32_t node_errand_count(const struct dsdn_node *n, enum purpose purpose);
void node_errand_forget(struct errand *e); /* frees what it holds */
/* node_mark: a number for something that no other node can foresee, the same after a restart. */
uint64_t node_mark(const struct dsdn_node *n, const uint8_t what[32], uint64_t number);

/* inventory.c.  A look calls _begin and _end around its replicas, and adds their contents to the job, if one is due.  In between,
 * node_lost_file returns the entry of a file that is known to be gone, or NULL. */
struct dsdn_node_job *node_inventory_begin(struct dsdn_node *n, uint32_t replica_cnt, uint64_t now_ms);
void node_inventory_end(struct dsdn_node *n, struct dsdn_node_job *check, uint64_t now_ms);
void node_inventory_done(struct dsdn_node *n, const struct dsdn_node_job *check);
struct lost_file *node_lost_file(const struct dsdn_node *n, const uint8_t content[32]);

/* The number of RewardCollected events that the node should send now (collect.c). */
uint32_t node_collect_events(const struct dsdn_node *n, const struct dsdn_node_view *v);

/* Handovers (handover.c), like heartbeats. */
void node_handover_look(struct dsdn_node *n, const struct dsdn_node_view *v);
uint32_t node_handover_put(struct dsdn_node *n, struct saying *s);

/* Can this node run it?  _takes: and would it, for what the workload pays? */
bool node_compute_fits(const struct dsdn_node *n, const struct dsdn_row_workload *w);
bool node_compute_takes(const struct dsdn_node *n, const struct dsdn_state *s, const struct dsdn_row_workload *w);

/* Workloads of several nodes (further.c).  _awaited: others are still to say their results. */
/* node_errand_mind sets when the errand is given up, shortly before due_ms on the fair clock. */
void node_errand_mind(struct errand *e, const struct dsdn_node_view *v, uint64_t due_ms, uint64_t allowed_ms);
void node_further_look(struct dsdn_node *n, const struct dsdn_node_view *v, bool heard);
bool node_further_put(const struct dsdn_node *n, const struct errand *e, struct saying *s);
bool node_further_awaited(struct errand *e, const struct dsdn_node_view *v, uint32_t workload);
bool node_further_lacks(const struct dsdn_row_workload *w); /* the log would refuse a result now */

/* Games (play.c).  _put adds the event of an errand; false: there is none. */
void node_play_look(struct dsdn_node *n, const struct dsdn_node_view *v, bool heard);
void node_watch_look(struct dsdn_node *n, const struct dsdn_node_view *v);
bool node_play_put(const struct dsdn_node *n, struct errand *e, const struct dsdn_node_view *v, struct saying *s);

/* Matrix products of others (matrix.c), benchmarks and attestation (attest.c), in the same way. */
void node_matrix_look(struct dsdn_node *n, const struct dsdn_node_view *v, bool heard);
bool node_matrix_put(struct dsdn_node *n, struct errand *e, struct saying *s);
void node_attest_look(struct dsdn_node *n, const struct dsdn_node_view *v, bool heard);
uint32_t node_attest_put(struct dsdn_node *n, struct saying *s);
bool node_bench_put(const struct dsdn_node *n, struct errand *e, struct saying *s);

/* challenge.c.  _look comes after node_watch_look.  _pace: no bundle with duties is made before this time. */
void node_challenge_look(struct dsdn_node *n, const struct dsdn_node_view *v);
bool node_challenge_say(struct dsdn_node *n, const struct dsdn_node_view *v, struct dsdn_node_out *out);
uint64_t node_challenge_due(const struct dsdn_node *n);
uint64_t node_challenge_pace(const struct dsdn_node *n);
/* True if the log has accepted this nonce of the node, or never will. */
bool node_nonce_used(const struct dsdn_node *n, const struct dsdn_state *s, uint64_t nonce);

/* say.c.  node_put adds an event to the bundle that is being made.  node_heard: the bundle that was under way is in the log, so all
 * its events were judged. */
void node_put(struct saying *s, int event, const void *fields);
void node_put_bytes(struct saying *s, int event, uint8_t version, const uint8_t *payload, uint32_t len);
/* node_seal signs the bundle that is being made, and replaces *bundle with it. */
int node_seal(struct saying *s, uint8_t **bundle, size_t *len);
uint64_t node_next_nonce(const struct dsdn_node *n, const struct dsdn_state *s);
/* The later of the log's time and the local time. */
uint64_t node_time(const struct dsdn_node_view *v);
/* A bundle is under way, and this state has neither applied it nor let it expire.  It does not wait for a look. */
bool node_awaits_bundle(const struct dsdn_node *n, const struct dsdn_state *s);
bool node_heard(struct dsdn_node *n, const struct dsdn_node_view *v);
bool node_say(struct dsdn_node *n, const struct dsdn_node_view *v, struct dsdn_node_out *out);
/* When node_say has something to do, though nothing came. */
uint64_t node_say_due(const struct dsdn_node *n);
/* How many replicas the node can report missing: those of its quota, and those that it can pay for. */
uint64_t node_reports_left(const struct dsdn_state *s, const uint8_t me[32]);
/* False while the task must wait for the node's allowance or quota to refill. */
bool node_has_spare_gas(const struct dsdn_node *n, const struct dsdn_state *s);
bool node_affords(const struct dsdn_node *n, const struct task *t, const struct dsdn_state *s);

/* ---- certificate.c ---- */

void node_certificate_look(struct dsdn_node *n, const struct dsdn_node_view *v);
/* Whether its event is worth a bundle of its own. */
bool node_certificate_presses(const struct dsdn_node *n);
uint32_t node_certificate_put(struct dsdn_node *n, const struct dsdn_node_view *v, struct saying *s);

#endif
