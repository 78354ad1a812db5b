/* publisher.c: divides fees, and reimburses whoever pays the DA layer.
 *
 * The sequencer gets fixed shares of what others pay.  Nothing depends on the size or number of batches, so padding them earns
 * nothing. */
#include "roles/amount.h"
#include "roles/chain/effects.h"
#include "roles/gas/effects.h"
#include "roles/gas/queries.h"

enum { PUBLISHER_BPS = 5000, VALIDATORS_BPS = 4000 }; /* of a fee; the treasury gets the rest */

uint32_t dsdn_publishers(const struct dsdn_state *s, const uint8_t *accounts[DSDN_PUBLISHERS_MAX])
{
    uint8_t epoch[8];
    uint32_t cnt = 0;
    struct dsdn_walk w;
    accounts[0] = dsdn_head(s)->authority;
    if (!s->tables[dsdn_sys_TABLE_committee_member].live_cnt) return 1;
    dsdn_store64_be(epoch, dsdn_head(s)->authority_epoch);
    dsdn_walk_begin(&w, &s->tables[dsdn_sys_TABLE_committee_member], 0, epoch, sizeof epoch);
    for (uint32_t row; cnt < DSDN_PUBLISHERS_MAX && (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;)
        accounts[cnt++] = dsdn_sys_committee_member_at(s, row)->coordinator_id;
    return cnt ? cnt : 1;
}

struct dsdn_row_fee_total dsdn_fee_totals(const struct dsdn_state *s)
{
    uint32_t row = dsdn_fee_total_find(s, "\0");
    return row == DSDN_NO_ROW ? (struct dsdn_row_fee_total){.fees = 0} : *dsdn_fee_total_at(s, row);
}

static struct dsdn_row_fee_total *edit_totals(struct dsdn_state *s)
{
    uint32_t row = dsdn_fee_total_find(s, "\0");
    return dsdn_fee_total_edit(s, row == DSDN_NO_ROW ? dsdn_fee_total_insert(s, "\0") : row);
}

/* Pays equal parts of `units` out of a promise.  Returns what was paid; the remainder of the division stays in the promise. */
static uint64_t pay_publishers(struct dsdn_state *s, uint64_t *promise, uint64_t units, enum dsdn_move_reason reason)
{
    const uint8_t *accounts[DSDN_PUBLISHERS_MAX];
    uint32_t cnt = dsdn_publishers(s, accounts);
    uint64_t part = units / cnt;
    for (uint32_t i = 0; part && i < cnt; i++) {
        if (dsdn_account_find(s, accounts[i]) == DSDN_NO_ROW) dsdn_account_insert(s, accounts[i]);
        dsdn_units_free(s, promise, accounts[i], part, reason);
    }
    return part * cnt;
}

/* Gives the treasury what is left of a fee, of which the sequencer got `paid`. */
static void close_fee(struct dsdn_state *s, uint64_t *held, uint64_t fee, uint64_t paid)
{
    dsdn_units_forfeit(s, held, *held, DSDN_MOVE_fee_share);
    struct dsdn_row_fee_total *totals = edit_totals(s);
    totals->fees = dsdn_capped_add(totals->fees, fee);
    totals->publisher_fees = dsdn_capped_add(totals->publisher_fees, paid);
}

/* Divides a fee that supply.held already counts. */
static void divide_fee(struct dsdn_context *c, uint64_t fee)
{
    uint64_t held = fee;
    uint64_t paid = pay_publishers(c->state, &held, dsdn_bps_of(fee, PUBLISHER_BPS), DSDN_MOVE_fee_share);
    dsdn_units_share(c, &held, dsdn_bps_of(fee, VALIDATORS_BPS), DSDN_MOVE_fee_share);
    uint64_t rest = held;
    close_fee(c->state, &held, fee, paid);
    if (DSDN_SETTING(c->state, fee_model)) dsdn_units_burn(c->state, rest);
}

void dsdn_publisher_pay(struct dsdn_context *c, uint64_t fee)
{
    uint64_t held = 0;
    dsdn_units_hold(c->state, c->author, &held, fee, DSDN_MOVE_proof_fee);
    uint64_t paid = pay_publishers(c->state, &held, fee, DSDN_MOVE_fee_share);
    close_fee(c->state, &held, fee, paid);
}

void dsdn_fee_pay(struct dsdn_context *c, uint64_t fee)
{
    uint64_t held = 0;
    dsdn_units_hold(c->state, c->author, &held, fee, DSDN_MOVE_gas);
    divide_fee(c, held);
}

uint64_t dsdn_fee_deduct(struct dsdn_context *c, uint64_t *promise, uint64_t gas, uint64_t most)
{
    uint64_t fee = dsdn_capped_mul(gas, dsdn_gas_price(c->state));
    if (fee > most) fee = most;
    if (!fee) return 0;
    uint64_t held = 0;
    dsdn_units_pass(c->state, promise, &held, fee, DSDN_MOVE_gas);
    divide_fee(c, held);
    return fee;
}

void dsdn_publisher_reward(struct dsdn_context *c, uint64_t *promise, uint64_t reward)
{
    uint64_t share = dsdn_v3(c) ? dsdn_bps_of(reward, dsdn_whole(DSDN_SETTING(c->state, publisher_reward_bps))) : 0;
    uint64_t paid = share ? pay_publishers(c->state, promise, share, DSDN_MOVE_reward_share) : 0;
    if (!paid) return;
    struct dsdn_row_fee_total *totals = edit_totals(c->state);
    totals->publisher_rewards = dsdn_capped_add(totals->publisher_rewards, paid);
}
