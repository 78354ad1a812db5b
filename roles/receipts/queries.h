/* queries.h: receipts: pure functions of the state.  Rules: docs/rules/receipts.md, "Receipts". */
#ifndef DSDN_ROLES_RECEIPTS_QUERIES_H
#define DSDN_ROLES_RECEIPTS_QUERIES_H

#include "roles/chain/queries.h"
#include "roles/receipts/pot.h"
#include "roles/tables.h"
#include "statemachine/catalogue.h"

enum dsdn_receipt_kind { DSDN_RECEIPT_STORAGE = 1, DSDN_RECEIPT_COMPUTE = 2 };

enum dsdn_receipt_state {
    DSDN_RECEIPT_OPEN = 0,
    DSDN_RECEIPT_SIGNED = 1, /* what to show is not drawn yet; of a pooled receipt: or not proved yet */
    DSDN_RECEIPT_READY = 2,
    DSDN_RECEIPT_CLAIMED = 3, /* of computing: it can be challenged */
    DSDN_RECEIPT_PAID = 4,
};

/* A storage receipt of protocol 3.0.0, which covers all of a node's holdings and has no single payer (pot.h). */
static inline bool dsdn_receipt_pooled(const struct dsdn_row_receipt *r)
{
    return r->kind == DSDN_RECEIPT_STORAGE && dsdn_zero32(r->payer);
}

/* dsdn_claim_refusal says why a claim of a receipt (a row) would be refused at time_ms, whatever it shows; OK: it would not.
 * ClaimSubmitted decides by the same function. */
dsdn_outcome dsdn_claim_refusal(const struct dsdn_state *s, uint32_t receipt, uint64_t time_ms);

/* dsdn_payee_refusal is the part of it that goes by node (a row) and payer, whatever the receipt's state. */
dsdn_outcome dsdn_payee_refusal(const struct dsdn_state *s, uint32_t node, const uint8_t payer[32], uint64_t time_ms);

/* What ClaimSubmitted has to show: block number `block`, of 1,024 bytes, of `blocks` of a chunk (a key). */
struct dsdn_claim_due {
    const uint8_t *chunk; /* NULL: nothing */
    uint32_t block, blocks;
};
struct dsdn_claim_due dsdn_claim_due(const struct dsdn_state *s, uint32_t receipt);

/* dsdn_receipts_by_state and _by_node begin a walk (dsdn_walk_next) through rows `receipt`: of a state, or of a node, by state;
 * _from leaves out the states before one.  The first of them makes an index. */
void dsdn_receipts_by_state(struct dsdn_walk *w, const struct dsdn_state *s, uint8_t state);
void dsdn_receipts_by_node(struct dsdn_walk *w, const struct dsdn_state *s, const uint8_t node[32]);
void dsdn_receipts_from(struct dsdn_walk *w, const struct dsdn_state *s, const uint8_t node[32], uint8_t state);

/* dsdn_receipt_split divides a receipt's reward.  For an auction or a contract (`market`), the treasury gets
 * nothing and the rest is burnt. */
struct dsdn_reward_split dsdn_receipt_split(uint64_t reward, bool market);

/* dsdn_earned: what a node was paid, in base units; 0 when it never was. */
uint64_t dsdn_earned(const struct dsdn_state *s, const uint8_t node[32]);

#endif
