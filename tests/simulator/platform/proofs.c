/* proofs.c: real headers, commits and proofs for the simulated chain, which peers need.  The chain of
 * dsdn-devnet makes them. */
#include "tests/simulator/platform/chain.h"

#include "log/hash.h"
#include "tests/support/proof_chain.h"

static struct proof_chain *proved;

void proofs_begin(const uint8_t ns[DSDN_NAMESPACE_LEN])
{
    struct dsdn_devnet_config config = proof_chain_config();
    (void)strcpy(config.chain_id, "celestia");
    config.step_ms = 0;
    config.validator_cnt = 1; /* its signatures are real */
    proved = proof_chain_new(NULL, &config, 0);
    memcpy(proved->ns, ns, DSDN_NAMESPACE_LEN);
}

void proofs_end(void)
{
    proof_chain_free(proved);
    proved = NULL;
}

void proofs_add(uint64_t time_ms, const struct transaction *transactions)
{
    if (!proved) return;
    for (const struct transaction *t = transactions; t; t = t->next)
        for (uint32_t i = 0; i < t->cnt && memcmp(t->ns, proved->ns, DSDN_NAMESPACE_LEN) == 0; i++)
            proof_chain_submit(proved, (struct dsdn_view){t->blobs[i].bytes, t->blobs[i].len});
    proved->now = dsdn_celestia_time_of(time_ms);
    if (!proved->chain->head) proved->chain->config.genesis_time = dsdn_celestia_time_of(time_ms - 1);
    proof_chain_produce(proved);
    SIM_CHECK(!proved->chain->pool_cnt && proofs_at(proved->chain->head)->time_ms == time_ms,
              "a block has no proof");
}

const struct dsdn_da_height *proofs_at(uint64_t height)
{
    return proved ? proof_chain_at(proved, height) : NULL;
}

void proofs_commit(const uint8_t *ns, struct dsdn_da_blob *blob)
{
    if (proved)
        SIM_CHECK(!dsdn_commitment_data(ns, 0, NULL, blob->bytes, blob->len, blob->commitment, NULL),
                  "out of memory");
    else
        dsdn_sha256(blob->bytes, blob->len, blob->commitment);
}
