/* proofs.c: whoever causes a first proof of a replica pays the sequencer for publishing it.
 *
 * An owner causes one for each copy of a chunk, and a node for each replica that it gives up.  A node's key has no balance, so it
 * has a quota: all its replicas at once, as after a disk failure, and one more every five minutes. */
#include "roles/amount.h"
#include "roles/blame.h"
#include "roles/chain/effects.h"
#include "roles/chain/queries.h"
#include "roles/gas/effects.h"
#include "roles/gas/queries.h"

enum {
    PROOF_GAS = 14000, /* 1,750 bytes, at the sequencer's half of the gas of a byte */
    REFILL_MS = 300000,
    QUOTA_BASE = 288 /* a day's refill */
};

uint64_t dsdn_proof_fee(const struct dsdn_state *s)
{
    return dsdn_capped_mul(dsdn_gas_price(s), PROOF_GAS);
}

dsdn_outcome dsdn_proofs_price(struct dsdn_context *c, uint32_t proofs, uint32_t rows)
{
    uint64_t fee = dsdn_capped_mul(dsdn_proof_fee(c->state), proofs);
    if (fee && dsdn_capped_add(fee, dsdn_price_of(c, rows)) > dsdn_chain_spendable(c->state, c->author, c->time_ms))
        return dsdn_author_short_of(c, dsdn_capped_add(fee, dsdn_price_of(c, rows)));
    dsdn_outcome outcome = dsdn_price(c, rows);
    if (!outcome && fee) dsdn_publisher_pay(c, fee);
    return outcome;
}

uint64_t dsdn_quota_left(const struct dsdn_state *s, const struct dsdn_row_node *node, uint64_t time_ms)
{
    if (!dsdn_gas_price(s)) return UINT64_MAX;
    uint32_t row = dsdn_allowance_find(s, node->id);
    uint64_t used_ms = row == DSDN_NO_ROW ? 0 : dsdn_capped_sub(dsdn_allowance_at(s, row)->quota_ms, time_ms);
    return dsdn_capped_sub((uint64_t)QUOTA_BASE + node->replica_cnt, dsdn_capped_add(used_ms, REFILL_MS - 1) / REFILL_MS);
}

dsdn_outcome dsdn_quota_use(struct dsdn_context *c, const struct dsdn_row_node *node)
{
    struct dsdn_state *s = c->state;
    if (!dsdn_gas_price(s)) return DSDN_RESULT(OK);
    if (!dsdn_quota_left(s, node, c->time_ms)) return dsdn_proofs_price(c, 1, 0);
    uint32_t row = dsdn_allowance_find(s, node->id);
    struct dsdn_row_allowance *a = dsdn_allowance_edit(s, row == DSDN_NO_ROW ? dsdn_allowance_insert(s, node->id) : row);
    a->quota_ms = dsdn_capped_add(a->quota_ms > c->time_ms ? a->quota_ms : c->time_ms, REFILL_MS);
    return DSDN_RESULT(OK);
}
