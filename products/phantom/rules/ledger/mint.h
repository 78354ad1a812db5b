/* mint.h: new coins for proof of work (docs/formats/phantom-ledger.md).  Functions that take a state need the hub's. */
#ifndef PHANTOM_RULES_LEDGER_MINT_H
#define PHANTOM_RULES_LEDGER_MINT_H

#include "products/phantom/crypto/pow.h"
#include "products/phantom/rules/profile.h"

#define PHANTOM_MINT_LEN 138u /* bytes of the payload */

static inline const struct phantom_row_mint *phantom_mint(const struct dsdn_state *s)
{
    return phantom_mint_at(s, 0);
}

/* The value of mint number n, counted from 0; 0 after the last. */
uint64_t phantom_mint_value(const struct phantom_row_profile *profile, uint64_t n);
/* The sum of all mints before mint 0 is raised to reach the cap; UINT64_MAX if it overflows. */
uint64_t phantom_mint_schedule_sum(const struct phantom_row_profile *profile);
/* The index at which a mint of anchor `index` can be spent. */
uint64_t phantom_mint_mature_at(const struct phantom_row_profile *profile, uint64_t index);

/* Computes the proof-of-work hash of a mint from its other fields.  The errors are those of phantom_pow_hash. */
int phantom_mint_hash(const struct phantom_ev_mint_submitted *mint, const uint8_t genesis[32], uint8_t hash[32],
                      struct dsdn_error *error);
/* The id of a mint.  Its output is (id, 0). */
void phantom_mint_id(const struct phantom_ev_mint_submitted *mint, const uint8_t genesis[32], uint8_t id[32]);

int phantom_mint_check(const struct phantom_ev_mint_submitted *mint, const uint8_t genesis[32], struct dsdn_error *error);
/* The outcome that the mint would have if its hash is correct.  It accepts the state of any shard. */
dsdn_outcome phantom_mint_judge(const struct dsdn_state *s, const struct phantom_ev_mint_submitted *mint);

/* Restricts this process to the current and the previous key (phantom_pow_restrict).  Call it after each batch of the hub. */
void phantom_mint_restrict(const struct dsdn_state *s);

void phantom_mint_genesis(struct dsdn_context *c);
/* Called when an epoch of the hub begins.  The seed of every key_epochs-th epoch becomes the key. */
void phantom_mint_on_epoch(struct dsdn_context *c, uint64_t epoch, const uint8_t seed[32]);

#endif
