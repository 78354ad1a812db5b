/* outcome_replay.h: makes the rows of the index of outcomes (outcomes.h), from a batch that was just applied
 * or from the log.
 *
 * There are three kinds of rows:
 *   - An *outcome* has a transaction's ID as its key, and describes the occurrence that used the nonce.
 *   - An *attempt* describes an occurrence that the sequencer put into a batch, but that did not use the
 *     nonce.  It decides nothing, since the transaction may come again.  GET /transaction shows it if there
 *     is no outcome.
 *   - A *floor* has an author's nonces in the state at which the log begins, if that is not the genesis.  A
 *     transaction whose nonce was not spent there cannot have had its outcome earlier.
 *
 * The keys of the last two are hashes with a tag of their own. */
#ifndef DSDN_LEDGER_SERVICE_OUTCOME_REPLAY_H
#define DSDN_LEDGER_SERVICE_OUTCOME_REPLAY_H

#include "products/ledger/service/outcome_changes.h"
#include "products/ledger/service/outcome_rows.h"
#include "statemachine/follow.h"

void outcome_attempt_key(const uint8_t id[32], uint8_t key[32]);
void outcome_floor_key(const uint8_t author[32], uint8_t key[32]);

/* Adds the outcomes and attempts of the batch that the engine applied last, and what each has changed. */
int outcome_rows_add_batch(struct outcome_rows *t, struct outcome_changes *changes,
                           const struct dsdn_engine *e, const struct dsdn_prepared *batch,
                           struct dsdn_error *error);

/* Applies the follower's final batches again, on an engine of its own.  Zeroed, it has not begun. */
struct outcome_replay {
    struct dsdn_engine *engine;
    uint64_t from;                  /* the first batch whose rows are wanted */
    struct outcome_rows rows;       /* the caller takes them out, */
    struct outcome_changes changes; /* and these too */
    struct dsdn_prepared batch;
    struct dsdn_buffer bytes;
};

/* Restores the newest state with at most `from` batches.  `floors` needs a log that begins at `from`, and
 * adds those rows. */
int outcome_replay_begin(struct outcome_replay *r, struct dsdn_follow *follow,
                         const struct dsdn_catalogue *catalogue, const char *log_dir, uint64_t from,
                         bool floors, struct dsdn_error *error);
/* Applies one batch. */
int outcome_replay_step(struct outcome_replay *r, struct dsdn_follow *follow,
                        const struct dsdn_catalogue *catalogue, struct dsdn_error *error);
void outcome_replay_end(struct outcome_replay *r);

#endif
