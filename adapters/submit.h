/* submit.h: posting blobs, exactly as often as needed.
 *
 * blob.Submit has no id that a client could choose, and its answer can be lost while the transaction is not.
 * So a submission is one sending, and it ends only when its end is certain: DONE when the blobs were read in
 * a block, FAILED when they are in none and can come into none any more.  Only then may the same blobs be
 * posted again, unless the caller prefers the risk of paying twice to waiting (repost_fee_max).
 *
 * What is certain when: a mempool keeps a transaction for 36 blocks (celestia-app, default_overrides.go), and
 * as long as a call is open the node hands one that fell out in again, with a new life.  So the head is asked
 * for after the call ended, and the blobs must be absent, by verified reads, up to DSDN_SUBMIT_WINDOW above
 * it.  What the chain refused at its door needs no window: submit_outcome.c knows it by code.  One submission
 * is open at a time: more of one account are not reliable.
 *
 * The first part is sans-I/O.  The second drives it against a layer (da.h).  Both are told of verified heights by
 * whoever reads them anyway: give every height to dsdn_submit_saw or dsdn_submitter_saw, in order. */
#ifndef DSDN_ADAPTERS_SUBMIT_H
#define DSDN_ADAPTERS_SUBMIT_H

#include "adapters/da.h"

#define DSDN_SUBMIT_WINDOW     44u /* blocks: a life of 36, and some for the way from mempool to mempool */
#define DSDN_SUBMIT_WINDOW_SHORT 4u /* blocks: a transaction that reached a mempool is nearly always in by then */
#define DSDN_SUBMIT_BLOBS_MAX  64u
#define DSDN_SUBMIT_BYTES_MAX  (7u << 20) /* of all blobs of a call: a transaction has at most 8 MiB */

const char *dsdn_submit_outcome_name(enum dsdn_submit_outcome outcome); /* "LATER" */

/* ---- the state machine ---- */

enum dsdn_submit_phase {
    DSDN_SUBMIT_IDLE,
    DSDN_SUBMIT_READY,   /* to be sent */
    DSDN_SUBMIT_SENT,    /* the call is open */
    DSDN_SUBMIT_LOOKING, /* it ended; the heights are read that the blobs may be in */
    DSDN_SUBMIT_DONE,    /* all blobs were seen, in one height */
    DSDN_SUBMIT_FAILED,  /* they are nowhere, and nothing of it can land any more */
};

struct dsdn_submit {
    enum dsdn_submit_phase phase;
    uint32_t blob_cnt;
    uint8_t commitments[DSDN_SUBMIT_BLOBS_MAX][32];
    uint64_t head0;                          /* head before the sending: the blobs are above it */
    uint64_t read_to;                        /* last height seen; 0: none, and no head was known */
    uint64_t ended;                          /* a head from after the end of the call; 0: not asked for yet */
    uint32_t window;                         /* heights above it that have to be read */
    uint32_t fee;                            /* estimated, in utia; 0: not known */
    uint64_t returned;                       /* height that the node named; 0: none */
    struct dsdn_submit_meaning meaning;      /* of the answer; LOOKING, FAILED */
    struct dsdn_error error;                 /* its words, likewise */
    uint64_t height;                         /* DONE: where the blobs are */
    uint32_t indices[DSDN_SUBMIT_BLOBS_MAX]; /* DONE: their blob indexes, in the order of the call */
};

/* The record to be durable before a sending, little-endian:
 *     0 u32 magic "DSUB"   4 u32 blob_cnt   8 u64 head0   16 u32 fee, 1: not known   20 blob_cnt * 32 commitments
 * and a CRC32C of it all, u32. */
#define DSDN_SUBMIT_RECORD_MAX (24u + DSDN_SUBMIT_BLOBS_MAX * 32u)

/* dsdn_submit_begin: IDLE, DONE or FAILED to READY.  commitments: blob_cnt (1 to DSDN_SUBMIT_BLOBS_MAX)
 * different ones.  USAGE. */
int dsdn_submit_begin(struct dsdn_submit *s, const uint8_t (*commitments)[32], uint32_t blob_cnt,
                      struct dsdn_error *error);

/* dsdn_submit_resume takes a record of an earlier process: what it sent may have landed, so it is LOOKING.
 * next: the height that will be seen first; what is below was read by then, and is not looked at again.
 * MALFORMED, CHECKSUM. */
int dsdn_submit_resume(struct dsdn_submit *s, const uint8_t *record, size_t len, uint64_t next,
                       struct dsdn_error *error);

/* dsdn_submit_send: READY to SENT at the head of now; writes the record, which must be durable before the
 * call is made. Returns its length. */
size_t dsdn_submit_send(struct dsdn_submit *s, uint64_t head, uint8_t record[DSDN_SUBMIT_RECORD_MAX]);

/* dsdn_submit_answered: SENT to LOOKING, or to FAILED after REFUSED.  height: INCLUDED; error: else why. */
void dsdn_submit_answered(struct dsdn_submit *s, struct dsdn_submit_meaning meaning, uint64_t height,
                          const struct dsdn_error *error);

/* dsdn_submit_ended: a head that was asked for after the call ended.  The lowest one counts: a node that once
 * names an impossible head must not be waited for. */
void dsdn_submit_ended(struct dsdn_submit *s, uint64_t head);

/* dsdn_submit_saw: a verified height.  Blobs that are found make it DONE, from whatever phase; absence from
 * all heights that count makes LOOKING FAILED.  A duplicate of a blob seen before is nothing. */
void dsdn_submit_saw(struct dsdn_submit *s, const struct dsdn_da_height *height);

/* ---- the shell ---- */

struct dsdn_genesis;

struct dsdn_submitter_options {
    struct dsdn_da_post_options post;
    /* Of the log whose batches are posted; it outlives the submitter.  A private ledger's are sealed here, so that
     * none leaves in plain.  NULL: no batches are posted. */
    const struct dsdn_genesis *genesis;
    uint32_t window; /* after so many heights without the blobs they may be posted again, and can then land
                        twice; 0: DSDN_SUBMIT_WINDOW, when they cannot */
    /* After an unknown outcome, blobs are posted again after DSDN_SUBMIT_WINDOW_SHORT heights if repost.h allows that,
     * with an advance of this many utia.  A call that stays unanswered for 8 blocks and 20 s is then ended too.
     * 0: never. */
    uint64_t repost_fee_max;
    uint32_t pause_max_ms; /* after failures in a row; 0: a minute */
    uint64_t seed;       /* of the pauses; 0: from the system */
    /* makes the record of the open submission durable; its code is passed on and nothing is sent.  len 0:
     * there is none open any more.  NULL: no record. */
    int (*save)(void *self, const uint8_t *record, size_t len, struct dsdn_error *error);
    uint64_t (*clock_ms)(void *self); /* NULL: the system's monotonic clock */
    void *self;
};

struct dsdn_submitter;

/* Free it before its layer. */
int dsdn_submitter_new(struct dsdn_da *da, const struct dsdn_submitter_options *options, struct dsdn_submitter **submitter,
                       struct dsdn_error *error);
void dsdn_submitter_free(struct dsdn_submitter *submitter);

/* dsdn_submitter_free_to_post: no submission is open, and the pause after one that failed is over.  The pause
 * doubles from a block to pause_max_ms. */
bool dsdn_submitter_free_to_post(const struct dsdn_submitter *submitter);

/* dsdn_submitter_post begins to post blobs, in this order, all in one transaction; they are copied.
 * USAGE when one is open, for no blobs, too many, too large, or two alike; NO_MEMORY; the errors of dsdn_batch_seal. */
int dsdn_submitter_post(struct dsdn_submitter *submitter, const struct dsdn_view *blobs, uint32_t blob_cnt,
                        struct dsdn_error *error);

/* dsdn_submitter_resume goes on with what a record says was being posted; next: as dsdn_submit_resume. */
int dsdn_submitter_resume(struct dsdn_submitter *submitter, const uint8_t *record, size_t len, uint64_t next,
                          struct dsdn_error *error);

/* dsdn_submitter_saw: as dsdn_submit_saw. */
void dsdn_submitter_saw(struct dsdn_submitter *submitter, const struct dsdn_da_height *height);

/* dsdn_submitter_run moves on, waiting at most timeout_ms for an answer.  head: the newest known height, for
 * the record of a sending.  0, and dsdn_submitter_state tells the phase; else what save or memory said. */
int dsdn_submitter_run(struct dsdn_submitter *submitter, uint64_t head, uint32_t timeout_ms,
                       struct dsdn_error *error);
const struct dsdn_submit *dsdn_submitter_state(const struct dsdn_submitter *submitter);

/* What keeps blobs from being posted: the last answer that was no height, until blobs are seen in a block. */
struct dsdn_submitter_trouble {
    uint32_t cnt; /* such answers in a row; 0: none, and the rest says nothing */
    struct dsdn_submit_meaning meaning;
    struct dsdn_error error;
};
const struct dsdn_submitter_trouble *dsdn_submitter_trouble(const struct dsdn_submitter *submitter);

/* Fees of all sendings that were included, in utia, by cost.h and the configured price (the node's minimum
 * when none is set); gas likewise. */
struct dsdn_submitter_spent {
    uint64_t submissions, blobs, bytes, gas, utia;
};
struct dsdn_submitter_spent dsdn_submitter_spent(const struct dsdn_submitter *submitter);

#endif
