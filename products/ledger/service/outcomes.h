/* outcomes.h: what became of each transaction of a ledger, and when it is safe to say "never"
 * (docs/reference/ledger-api.md).
 *
 * The index is derived from the log, so every server of a ledger has the same.  The rows of new batches are
 * in memory, where a rollback can remove them.  Final rows go to a file in large groups, on a worker thread.
 * IDs are random, so a write for each batch would cost a page for each transaction.  A crash loses the rows
 * in memory, and the follower applies their batches again: its restart point (statemachine/final.h) is saved
 * only when the file has reached it.
 *
 * Whatever else the file lacks is replayed from the log in short steps, while requests are served.  That
 * fills the file after an upgrade, and after it was deleted or damaged.
 *
 * "Never" makes an application sign again, so a wrong one pays twice.  It needs one of two proofs, both from
 * the final state:
 *   - The nonce is not spent there, so no batch has run the transaction, and the state's time is past its
 *     expiry.
 *   - The nonce is spent there, and the index has no outcome although it covers every batch that could have
 *     used the nonce. */
#ifndef DSDN_LEDGER_SERVICE_OUTCOMES_H
#define DSDN_LEDGER_SERVICE_OUTCOMES_H

#include "net/lines.h"
#include "products/ledger/service/outcome_rows.h"
#include "statemachine/follow.h"

struct outcomes;
struct workers;

/* All of this outlives the index. */
struct outcomes_options {
    struct dsdn_follow *follow; /* it has `changes`, and has applied nothing since it was opened */
    const struct dsdn_catalogue *catalogue;
    const struct dsdn_lines *lines;
    const char *data, *log_dir;
    uint32_t first_replay_ms; /* how long opening may spend on what the file lacks */
    bool is_private;          /* its messages must not quote the rules */
};

/* A file that cannot be used is reported, and does not prevent opening. */
int outcomes_open(const struct outcomes_options *options, struct outcomes **out, struct dsdn_error *error);
/* Saves the final rows.  Call it after the workers have ended, and before the follower is closed. */
void outcomes_close(struct outcomes *o);

/* Must be told of every batch that the follower applies.  After a failure, the index can only be closed. */
int outcomes_add(struct outcomes *o, const struct dsdn_engine *e, const struct dsdn_prepared *batch,
                 struct dsdn_error *error);

/* Saves and rebuilds a little.  Without workers, it waits for the disk. */
void outcomes_turn(struct outcomes *o, struct workers *workers);

/* The follower need not apply the batches below this one again after a restart. */
uint64_t outcomes_saved(const struct outcomes *o);

/* Whether it covers every batch of the log. */
bool outcomes_are_complete(const struct outcomes *o);

/* ---- questions ---- */

/* Where the log stands.  It is valid until the follower is fed. */
struct outcomes_view {
    struct outcomes *outcomes;
    const struct dsdn_state *state;
    uint64_t included, final; /* both count only batches that are durable here */
    uint64_t final_time_ms;
};

struct outcomes_view outcomes_view(struct outcomes *o);

struct transaction_terms {
    uint8_t id[32], author[32];
    uint64_t nonce, valid_until;
};

enum fate {
    FATE_OPEN,       /* it can still take effect */
    FATE_ARRIVING,   /* it may have an outcome in a batch that is not on Celestia, durable or indexed */
    FATE_DISPLACED,  /* its nonce is spent without it, but not in the final state */
    FATE_REBUILDING, /* its nonce is spent for good, and the index will tell by whom */
    FATE_UNKNOWN,    /* the same, but this server cannot tell */
    FATE_INCLUDED,   /* these two have an outcome */
    FATE_FINAL,
    FATE_NEVER_NONCE_USED,
    FATE_NEVER_EXPIRED
};

/* Sets *row if the transaction has an outcome. */
enum fate outcomes_fate(const struct outcomes_view *v, const struct transaction_terms *t,
                        struct outcome_row *row);

/* Finds the outcome of a transaction in an included batch, or else an attempt (outcome_replay.h).  False
 * proves nothing. */
bool outcomes_find(const struct outcomes_view *v, const uint8_t id[32], struct outcome_row *row);

/* The rows that the transaction at this place of the log has changed (statemachine/engine/changed_rows.h),
 * until the next question.  Empty: this server cannot tell. */
struct dsdn_view outcomes_changes(struct outcomes *o, uint64_t sequence, uint32_t bundle);

#endif
