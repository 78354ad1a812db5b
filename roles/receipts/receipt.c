/* receipt.c: from the reward that is put aside to the committee's signature (docs/rules/receipts.md, "Receipts").
 *
 * The state knows everything that a receipt says, so the committee decides nothing about amounts: it says that it has looked. */
#include "log/hash.h"
#include "roles/blame.h"
#include "roles/chain/effects.h"
#include "roles/chain/queries.h"
#include "roles/committee/queries.h"
#include "roles/economy/effects.h"
#include "roles/receipts/receipts.h"
#include "roles/rent/effects.h"

void dsdn_receipt_place(struct dsdn_context *c, const uint8_t workload[32], const uint8_t node[32],
                        struct dsdn_receipt_place *place)
{
    uint8_t message[72];
    memcpy(message, workload, 32);
    memcpy(message + 32, node, 32);
    dsdn_store64(message + 64, c->time_ms);
    dsdn_tagged("dsdn/receipt/2", message, sizeof message, place->key);
    place->hash = dsdn_key_hash(&c->state->hash_key, place->key, 32);
    dsdn_table_prefetch_slot(&c->state->tables[dsdn_TABLE_receipt], place->hash);
    place->end_ms = dsdn_time_after(c->time_ms, DSDN_SETTING(c->state, claim_ms));
    dsdn_deadline_make(c, DSDN_CLOCK_TIME, place->end_ms, DSDN_DEADLINE_receipt_end, place->key, 32,
                       &place->end);
}

bool dsdn_receipt_free(const struct dsdn_state *s, const struct dsdn_receipt_place *place)
{
    return dsdn_receipt_find_hashed(s, place->key, place->hash) == DSDN_NO_ROW;
}

void dsdn_receipt_make(struct dsdn_context *c, const struct dsdn_receipt_place *place,
                       const struct dsdn_receipt_made *made, uint64_t *promise)
{
    struct dsdn_row_receipt *r =
        dsdn_receipt_edit(c->state, dsdn_receipt_insert_hashed(c->state, place->key, place->hash));
    r->kind = made->kind;
    memcpy(r->workload, made->workload, 32);
    memcpy(r->node, made->node, 32);
    memcpy(r->payer, made->payer, 32);
    if (made->commitment) memcpy(r->commitment, made->commitment, 32);
    r->since_ms = made->since_ms;
    r->agreed = made->agreed;
    r->market = made->market;
    r->made_ms = c->time_ms;
    r->made_outage_ms = dsdn_head(c->state)->outage_ms;
    dsdn_units_pass(c->state, promise, &r->reward, made->reward, DSDN_MOVE_receipt);
    r->end_ms = place->end_ms;
    dsdn_deadline_put(c, &place->end);
}

void dsdn_receipt_give_back(struct dsdn_context *c, uint32_t receipt)
{
    struct dsdn_row_receipt *r = dsdn_receipt_edit(c->state, receipt);
    if (dsdn_receipt_pooled(r))
        dsdn_pot_expired(c->state, r);
    else if (r->kind == DSDN_RECEIPT_STORAGE)
        dsdn_rent_return(c, r->payer, &r->reward);
    else
        dsdn_units_free(c->state, &r->reward, r->payer, r->reward, DSDN_MOVE_refund);
    dsdn_receipt_erase(c->state, receipt);
}

void dsdn_receipt_cancel(struct dsdn_context *c, const uint8_t key[32])
{
    uint32_t row = dsdn_receipt_find(c->state, key);
    if (row != DSDN_NO_ROW && dsdn_receipt_at(c->state, row)->state != DSDN_RECEIPT_PAID) dsdn_receipt_give_back(c, row);
}

static void end_later(struct dsdn_context *c, struct dsdn_row_receipt *r)
{
    r->end_ms = dsdn_time_after(c->time_ms, DSDN_SETTING(c->state, claim_ms));
    dsdn_deadline_set(c, DSDN_CLOCK_TIME, r->end_ms, DSDN_DEADLINE_receipt_end, r->receipt, 32);
}

/* A rejected claim cannot change the state, so self-dealing is recorded when its receipt expires. */
static void record_self_dealing(struct dsdn_state *s, const struct dsdn_row_receipt *r)
{
    uint32_t node = dsdn_node_find(s, r->node);
    if (node != DSDN_NO_ROW && !dsdn_receipt_pooled(r) &&
        dsdn_chain_affinity(s, dsdn_node_at(s, node)->operator, r->payer) & DSDN_AFFINE_SAME_OWNER)
        dsdn_service_fault(s, r->node);
}

void dsdn_fire_receipt_end(struct dsdn_context *c, const uint8_t subject[72])
{
    uint32_t row = dsdn_receipt_find(c->state, subject);
    if (row == DSDN_NO_ROW) return;
    const struct dsdn_row_receipt *r = dsdn_receipt_at(c->state, row);
    if (dsdn_receipt_pooled(r) && r->state == DSDN_RECEIPT_SIGNED) { /* its draws decide it */
        end_later(c, dsdn_receipt_edit(c->state, row));
        return;
    }
    if (dsdn_v4(c) && r->state == DSDN_RECEIPT_READY) record_self_dealing(c->state, r);
    switch (r->state) {
    case DSDN_RECEIPT_PAID: dsdn_receipt_erase(c->state, row); return;
    case DSDN_RECEIPT_CLAIMED: end_later(c, dsdn_receipt_edit(c->state, row)); return;
    default: dsdn_receipt_give_back(c, row);
    }
}

/* ---- signatures ---- */

dsdn_outcome dsdn_reduce_optimistic_receipt_published(struct dsdn_context *c,
                                                      const struct dsdn_ev_optimistic_receipt_published *e)
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_receipt_find_hashed(s, e->receipt, c->hash[0]);
    if (row == DSDN_NO_ROW) return DSDN_UNMET(RECEIPT_UNKNOWN);
    if (!dsdn_equal32(c->author, dsdn_head(s)->authority) &&
        !dsdn_committee_seated(s, dsdn_head(s)->authority_epoch, c->author))
        return DSDN_RESULT(NOT_AUTHORISED);
    if (dsdn_receipt_at(s, row)->state != DSDN_RECEIPT_OPEN)
        return DSDN_UNMET_BY(s, RECEIPT_STATE, dsdn_receipt_at(s, row)->state);
    if (dsdn_receipt_at(s, row)->vouched_ms) return DSDN_RESULT_BY(s, NO_EFFECT, dsdn_receipt_at(s, row)->vouched_ms);

    struct dsdn_row_receipt *r = dsdn_receipt_edit(s, row);
    r->vouched_ms = c->time_ms;
    memcpy(r->voucher, c->author, 32);
    return DSDN_RESULT(OK);
}

/* Does the event say what the state does? */
static dsdn_outcome same(const struct dsdn_row_receipt *r, const struct dsdn_ev_receipt_signed *e)
{
    static const uint8_t zero[32];
    if (e->kind != r->kind) return DSDN_UNMET(RECEIPT_KIND);
    if (!dsdn_equal32(e->workload, r->workload)) return DSDN_UNMET(RECEIPT_WORKLOAD);
    if (!dsdn_equal32(e->node, r->node)) return DSDN_UNMET(RECEIPT_NODE);
    if (!dsdn_equal32(e->payer, r->payer)) return DSDN_UNMET(RECEIPT_PAYER);
    if (e->reward.asset || e->reward.units != r->reward) return DSDN_UNMET(RECEIPT_REWARD);
    if (e->made_ms != r->made_ms) return DSDN_UNMET(RECEIPT_TIME);
    if ((e->commitment != NULL) != (r->kind == DSDN_RECEIPT_COMPUTE) ||
        !dsdn_equal32(e->commitment ? e->commitment : zero, r->commitment))
        return DSDN_UNMET(RECEIPT_COMMITMENT);
    return DSDN_RESULT(OK);
}

void dsdn_receipt_accept(struct dsdn_context *c, uint32_t receipt, uint64_t epoch, struct dsdn_view signers)
{
    struct dsdn_row_receipt *r = dsdn_receipt_edit_indexed(c->state, receipt);
    bool storage = r->kind == DSDN_RECEIPT_STORAGE, draws = storage && !dsdn_receipt_pooled(r);
    struct dsdn_deadline draw;
    /* Not now: what is drawn may not depend on how the events of one moment are cut into batches. */
    if (draws)
        dsdn_deadline_make(c, DSDN_CLOCK_TIME, dsdn_time_after(c->time_ms, 1), DSDN_DEADLINE_receipt_draw,
                           r->receipt, 32, &draw);
    r->state = storage ? DSDN_RECEIPT_SIGNED : DSDN_RECEIPT_READY;
    r->epoch = epoch;
    r->signed_ms = c->time_ms;
    if (signers.len) memcpy(r->signers, signers.bytes, signers.len);
    r->signers_len = (uint8_t)signers.len;
    if (draws)
        dsdn_deadline_put(c, &draw);
    else if (storage)
        dsdn_pot_signed(c, r);
}

dsdn_outcome dsdn_reduce_receipt_signed(struct dsdn_context *c, const struct dsdn_ev_receipt_signed *e)
{
    struct dsdn_state *s = c->state;
    struct dsdn_committee_key key;
    uint32_t row = dsdn_receipt_find_hashed(s, e->receipt, c->hash[0]);
    if (row == DSDN_NO_ROW) return DSDN_UNMET(RECEIPT_UNKNOWN);
    const struct dsdn_row_receipt *known = dsdn_receipt_at(s, row);
    if (known->state != DSDN_RECEIPT_OPEN)
        return known->epoch == e->epoch ? DSDN_RESULT(NO_EFFECT) : DSDN_UNMET(RECEIPT_STATE);
    dsdn_outcome outcome = same(known, e);
    if (outcome) return outcome;
    if (!dsdn_committee_signs(s, e->epoch, c->time_ms, &key)) return DSDN_UNMET(RECEIPT_EPOCH);
    if (!dsdn_equal32(e->group, key.group)) return DSDN_UNMET(RECEIPT_GROUP);
    if (!dsdn_committee_enough(&e->signers, &key)) return DSDN_UNMET(RECEIPT_SIGNERS);
    if (!dsdn_embedded_valid(c, "signature", e->group, e->signature)) return DSDN_RESULT(BAD_SIGNATURE);

    dsdn_receipt_accept(c, row, e->epoch, e->signers);
    return DSDN_RESULT(OK);
}
