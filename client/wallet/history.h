/* history.h: answers that need the past: this home's copy of the log, replayed from the nearest checkpoint.  Call these between
 * agent_begin and agent_end.  INCOMPLETE: the copy no longer has the batches in question. */
#ifndef DSDN_CLIENT_WALLET_HISTORY_H
#define DSDN_CLIENT_WALLET_HISTORY_H

#include "client/agent.h"
#include "statemachine/movements.h"
#include "views/statement.h"
#include "views/client/transaction.h"

/* ---- replay.c ---- */

struct wallet_log {
    struct dsdn_store *store;
    const char *dir;
    uint64_t first, end; /* it has the batches [first, end) */
    uint64_t settled;    /* those below are final */
    const struct dsdn_options *options; /* for cancelling; may be NULL */
};

/* wallet_log_open makes all applied batches readable.  The result is valid until the client's next turn. */
int wallet_log_open(struct dsdn *a, struct wallet_log *log, struct dsdn_error *error);
int wallet_log_read(const struct wallet_log *log, uint64_t sequence, struct dsdn_buffer *buffer, struct dsdn_batch *batch, struct dsdn_error *error);
/* wallet_log_find_time sets *first to the first batch at or after a time, or to log->end. */
int wallet_log_find_time(const struct wallet_log *log, uint64_t time_ms, uint64_t *first, struct dsdn_error *error);
int wallet_fail_pruned(const struct wallet_log *log, struct dsdn_error *error);

struct wallet_step {
    const struct dsdn_state *state; /* after the step */
    const struct dsdn_prepared *batch;
    const struct dsdn_step *step;
    const struct dsdn_prepared_bundle *own; /* the account's transaction that the step belongs to, or NULL */
    uint64_t fee;                           /* what the step charged the account */
};

struct wallet_watcher {
    const uint8_t *account;
    /* Called before each batch, and after the last one with NULL.  False ends the replay. */
    bool (*before)(void *self, const struct dsdn_state *s, const struct dsdn_header *next);
    void (*step)(void *self, const struct wallet_step *step); /* may be NULL */
    void *self;
    /* If set, it is called with the first state and NULL, and then after each batch.  The tables list their changed rows. */
    void (*changed)(void *self, const struct dsdn_state *s, const struct dsdn_prepared *batch);
    bool begins_at_checkpoint; /* it also wants the batches between the nearest checkpoint and `from` */
};

/* wallet_replay shows the watcher the batches from `from` on. */
int wallet_replay(const struct wallet_log *log, uint64_t from, const struct wallet_watcher *watcher, struct dsdn_error *error);

/* ---- lookup.c ---- */

/* wallet_search fills *tx with the transaction in the log whose ID begins with `prefix` (lower-case hex).  NOT_FOUND; USAGE if there are several. */
int wallet_search(const struct wallet_log *log, const uint8_t genesis[32], const char *prefix, struct transaction *tx, struct dsdn_error *error);

/* wallet_trace finds out what became of a transaction whose nonce was used in batch `since` or later.  tx->id and tx->bundle are set. */
int wallet_trace(const struct wallet_log *log, uint64_t since, struct transaction *tx, struct dsdn_error *error);

/* ---- invoice.c ---- */

/* wallet_statement fills in the lines of a statement whose type, owner and month are set.  An invoice gets a part for each key
 * that the log ties to the owner, beside the parts that the caller has added. */
int wallet_statement(const struct wallet_log *log, struct statement *statement, struct dsdn_error *error);

#endif
