/* spoil_votes.h: a true header of a test chain with false signatures in its commit. */
#ifndef DSDN_TESTS_SUPPORT_SPOIL_VOTES_H
#define DSDN_TESTS_SUPPORT_SPOIL_VOTES_H

#include "adapters/celestia/verify/proof_format.h"
#include "tests/support/proof_chain.h"

/* A second call restores them. */
static inline void spoil_votes(struct proof_chain *c, uint64_t height)
{
    static struct proof_block step;
    struct dsdn_view rest = proof_chain_at(c, height)->step;
    uint8_t *bytes = c->heights[height - 1].step.bytes;
    if (proof_step(&rest, &step, NULL)) abort();
    for (size_t i = 0; i < step.block.validator_cnt; i++)
        if (step.votes[i].signature.len) bytes[step.votes[i].signature.bytes - bytes] ^= 1;
}

#endif
