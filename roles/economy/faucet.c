/* faucet.c: an ordinary account that pays each recipient a limited amount, at most once in its cooldown. */
#include "roles/blame.h"
#include "roles/chain/effects.h"
#include "roles/chain/queries.h"
#include "roles/economy/economy.h"

dsdn_outcome dsdn_reduce_faucet_opened(struct dsdn_context *c, const struct dsdn_ev_faucet_opened *e)
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_faucet_find(s, c->author);
    if (e->limit.asset) return DSDN_UNMET(ASSET_UNKNOWN);
    if (!e->limit.units) {
        if (row == DSDN_NO_ROW) return DSDN_UNMET(FAUCET_UNKNOWN);
        dsdn_faucet_erase(s, row);
        return DSDN_RESULT(OK);
    }
    if (row != DSDN_NO_ROW && dsdn_faucet_at(s, row)->limit == e->limit.units && dsdn_faucet_at(s, row)->cooldown_ms == e->cooldown_ms)
        return DSDN_RESULT(NO_EFFECT);
    dsdn_outcome paid = dsdn_price(c, row == DSDN_NO_ROW);
    if (paid) return paid;

    struct dsdn_row_faucet *faucet = dsdn_faucet_edit(s, row == DSDN_NO_ROW ? dsdn_faucet_insert(s, c->author) : row);
    faucet->limit = e->limit.units;
    faucet->cooldown_ms = e->cooldown_ms;
    return DSDN_RESULT(OK);
}

static void begin_cooldown(struct dsdn_context *c, const uint8_t key[dsdn_KEY_LEN_faucet_grant], uint64_t cooldown_ms)
{
    uint64_t until_ms = dsdn_capped_add(c->time_ms, cooldown_ms);
    dsdn_faucet_grant_edit(c->state, dsdn_faucet_grant_insert(c->state, key))->until_ms = until_ms;
    dsdn_deadline_set(c, DSDN_CLOCK_TIME, until_ms, DSDN_DEADLINE_faucet_cooldown_end, key, dsdn_KEY_LEN_faucet_grant);
}

dsdn_outcome dsdn_reduce_faucet_dispensed(struct dsdn_context *c, const struct dsdn_ev_faucet_dispensed *e)
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_faucet_find(s, c->author);
    uint8_t key[dsdn_KEY_LEN_faucet_grant];
    memcpy(key, c->author, 32);
    memcpy(key + 32, e->to, 32);
    if (row == DSDN_NO_ROW) return DSDN_UNMET(FAUCET_UNKNOWN);
    const struct dsdn_row_faucet *faucet = dsdn_faucet_at(s, row);
    if (e->amount.asset) return DSDN_UNMET(ASSET_UNKNOWN);
    if (!e->amount.units) return DSDN_UNMET(AMOUNT_ZERO);
    if (dsdn_equal32(e->to, c->author)) return DSDN_UNMET(TRANSFER_SELF);
    if (e->amount.units > faucet->limit)
        return dsdn_blame_amounts(s, DSDN_UNMET(EXCEEDS_LIMIT), &faucet->limit, "pays at most", faucet->limit, "but the amount is", e->amount.units);
    uint32_t grant = dsdn_faucet_grant_find(s, key);
    if (grant != DSDN_NO_ROW) return DSDN_UNMET_BY(s, COOLDOWN_ACTIVE, dsdn_faucet_grant_at(s, grant)->until_ms);
    bool new_account = dsdn_account_find(s, e->to) == DSDN_NO_ROW;
    uint64_t flat = dsdn_whole(DSDN_SETTING(s, transfer_fee));
    uint64_t fee = dsdn_capped_add(flat, dsdn_price_of(c, (uint32_t)new_account + (faucet->cooldown_ms != 0)));
    uint64_t spendable = dsdn_chain_spendable(s, c->author, c->time_ms), held = 0;
    if (fee > spendable || e->amount.units > spendable - fee)
        return dsdn_short_of(s, DSDN_UNMET(FAUCET_EMPTY), c->author, c->time_ms, dsdn_capped_add(e->amount.units, fee));

    if (new_account) dsdn_account_insert(s, e->to);
    dsdn_chain_charge(s, c->author, flat, DSDN_MOVE_transfer_fee);
    dsdn_chain_charge(s, c->author, fee - flat, DSDN_MOVE_row_fee);
    dsdn_units_hold(s, c->author, &held, e->amount.units, DSDN_MOVE_faucet);
    dsdn_units_free(s, &held, e->to, held, DSDN_MOVE_faucet);
    if (faucet->cooldown_ms) begin_cooldown(c, key, faucet->cooldown_ms);
    return DSDN_RESULT(OK);
}

void dsdn_fire_faucet_cooldown_end(struct dsdn_context *c, const uint8_t subject[72])
{
    uint32_t row = dsdn_faucet_grant_find(c->state, subject);
    if (row != DSDN_NO_ROW) dsdn_faucet_grant_erase(c->state, row);
}
