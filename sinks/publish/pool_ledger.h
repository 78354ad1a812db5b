/* pool_ledger.h: the pool of a ledger, which has no fees and shares out work instead
 * (docs/reference/ledger-pool.md).
 *
 * All of it is the sequencer's policy.  Any choice of waiting transactions makes a valid batch.
 *
 * A batch is filled in two passes.  dsdn_pool_fill_batch proposes candidates, as many as its size allows.
 * Fuel is known only after a transaction has run, so dsdn_pool_choose then hands them to the engine one by
 * one, until the budget is used.
 *
 * If the engine has an open batch (statemachine/engine/pause.h), both passes are repeated for each group of
 * it.  The limits, the fuel and the shares are still those of the whole batch. */
#ifndef DSDN_SINKS_PUBLISH_POOL_LEDGER_H
#define DSDN_SINKS_PUBLISH_POOL_LEDGER_H

#include "sinks/publish/pool.h"

#define DSDN_POOL_BATCH_FUEL    200000000u
#define DSDN_POOL_REFILL_MS     2000u /* keys without priority get half of a batch's fuel in this time */
#define DSDN_POOL_SPILL_BUNDLES 16384u
#define DSDN_POOL_GROUP         32u /* signatures that are verified together */

struct dsdn_pool_policy {
    struct dsdn_view priority_keys; /* 32 bytes each, all different; they outlive the pool */
    uint64_t batch_fuel;            /* 0: DSDN_POOL_BATCH_FUEL */
    /* The most fuel that a transaction can use.  Without priority, more than batch_fuel is refused.  NULL:
     * none is refused. */
    uint64_t (*fuel_bound)(const struct dsdn_prepared *transaction);
    /* A transaction with a higher nonce waits.  It may call dsdn_pool_find.  May be NULL. */
    uint64_t (*ceiling)(void *self, const struct dsdn_state *s, const uint8_t author[32]);
    const char *spill_dir;  /* for published transactions that are not final; outlives the pool */
    uint32_t spill_bundles; /* so many of them make a file; 0: DSDN_POOL_SPILL_BUNDLES */
    /* Long work calls this with the bytes of the transactions that it has handled since the last call.  It
     * may offer transactions, sync the pool and read it.  May be NULL. */
    void (*pause)(void *self, size_t bytes);
    /* Stands for `ended` of the pool's options, for transactions that end together.  May be NULL. */
    void (*ended)(void *self, const struct dsdn_pool_end *ends, uint32_t cnt);
};

/* Call it right after dsdn_pool_open.  CHECKSUM: a file in spill_dir is damaged. */
int dsdn_pool_serve_ledger(struct dsdn_pool *pool, const struct dsdn_pool_policy *policy,
                           struct dsdn_error *error);

bool dsdn_pool_has_priority(const struct dsdn_pool *pool, const uint8_t author[32]);

/* A nonce that none of the key's transactions in the pool exceeds; 0 if there are none. */
uint64_t dsdn_pool_highest_nonce(const struct dsdn_pool *pool, const uint8_t author[32]);

/* Verifies up to DSDN_POOL_GROUP transactions that are about to be offered, several times as fast as
 * dsdn_pool_offer would.  It leaves out those that will be refused or known without that. */
void dsdn_pool_verify_ahead(struct dsdn_pool *pool, const struct dsdn_engine *e, uint64_t now_ms,
                            const struct dsdn_bundle *bundles, uint32_t cnt);

/* Nothing can displace the batches below `next`, so the pool treats them as settled. */
void dsdn_pool_set_final(struct dsdn_pool *pool, uint64_t next);

/* Calls the policy's `pause`.  Transactions that arrive while a batch is being made wait for the next one. */
void dsdn_pool_pause(struct dsdn_pool *pool, size_t bytes);

/* Sets how many more bytes the keys without priority may publish.  At first there is no limit. */
void dsdn_pool_allow_bytes(struct dsdn_pool *pool, uint64_t bytes);

/* Call it before filling, with the state of a follower that has caught up.  What that log lacks waits again.
 * After a failure the pool must be closed. */
int dsdn_pool_follow(struct dsdn_pool *pool, const struct dsdn_state *s, uint64_t settled, uint64_t now_ms,
                     struct dsdn_error *error);

/* Gives the place of the next transaction among the candidates.  `fuel` is what the previous one has used.
 * False: the batch is complete, and dsdn_pool_took will take the chosen ones. */
bool dsdn_pool_choose(struct dsdn_pool *pool, uint64_t fuel, uint32_t *candidate);

#endif
