/* chain.h: the simulated Celestia chain, as its client (celestia.c) sees it. */
#ifndef DSDN_TESTS_SIMULATOR_PLATFORM_CHAIN_H
#define DSDN_TESTS_SIMULATOR_PLATFORM_CHAIN_H

#include "adapters/primary.h"
#include "tests/simulator/platform/private.h"

enum { MEMPOOL_BLOCKS = 36 };

/* Blobs that are included together. */
struct transaction {
    struct transaction *next;
    uint8_t ns[DSDN_NAMESPACE_LEN];
    uint64_t due_height;
    void (*included)(void *sender, uint64_t height); /* NULL: nobody waits */
    void *sender;
    uint32_t cnt;
    struct dsdn_da_blob blobs[]; /* their bytes follow */
};

struct transaction *chain_transaction_new(const uint8_t *ns, const struct dsdn_view *blobs, uint32_t cnt);
/* The chain takes the transaction and includes it after `delay` other blocks. */
void chain_submit(struct transaction *t, uint32_t delay);
/* Stops calling `included` for this sender. */
void chain_forget(const void *sender);
/* Of a height from celestia.tail to celestia.height. */
const struct transaction *chain_transactions(uint64_t height);

/* Called by the chain for a block that holds more than empty batches and heartbeats. */
void celestia_alert_readers(void);

/* ---- proofs.c; without proofs_begin, a block has no proof, and its hash is a mere number ---- */

/* Only blobs of this namespace are proved. */
void proofs_begin(const uint8_t ns[DSDN_NAMESPACE_LEN]);
void proofs_end(void);
void proofs_add(uint64_t time_ms, const struct transaction *transactions);
/* NULL: there are no proofs. */
const struct dsdn_da_height *proofs_at(uint64_t height);
/* Sets the blob's commitment. */
void proofs_commit(const uint8_t *ns, struct dsdn_da_blob *blob);

#endif
