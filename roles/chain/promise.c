/* promise.c: money that is promised and not paid yet: the pot `held`. */
#include "roles/chain/effects.h"
#include "roles/chain/escrow.h"
#include "roles/chain/ledger.h"
#include "roles/chain/queries.h"
#include "roles/gas/effects.h"

void dsdn_units_hold(struct dsdn_state *s, const uint8_t account[32], uint64_t *promise, uint64_t units, enum dsdn_move_reason reason)
{
    uint32_t row = dsdn_account_find(s, account);
    if (row != DSDN_NO_ROW) dsdn_units_move(s, dsdn_purse_account(s, row), dsdn_purse_held(promise), units, reason);
}

void dsdn_units_free(struct dsdn_state *s, uint64_t *promise, const uint8_t account[32], uint64_t units, enum dsdn_move_reason reason)
{
    uint32_t row = dsdn_account_find(s, account);
    dsdn_units_move(s, dsdn_purse_held(promise),
                    row == DSDN_NO_ROW ? dsdn_purse_treasury() : dsdn_purse_account(s, row), units, reason);
}

void dsdn_units_forfeit(struct dsdn_state *s, uint64_t *promise, uint64_t units, enum dsdn_move_reason reason)
{
    dsdn_units_move(s, dsdn_purse_held(promise), dsdn_purse_treasury(), units, reason);
}

void dsdn_units_award(struct dsdn_state *s, const uint8_t account[32], uint64_t units, enum dsdn_move_reason reason)
{
    uint32_t row = dsdn_account_find(s, account);
    if (row != DSDN_NO_ROW) dsdn_units_move(s, dsdn_purse_treasury(), dsdn_purse_account(s, row), units, reason);
}

void dsdn_units_share(struct dsdn_context *c, uint64_t *promise, uint64_t units, enum dsdn_move_reason reason)
{
    uint32_t supply = dsdn_supply_find(c->state, "\0");
    if (supply == DSDN_NO_ROW) return;
    dsdn_units_pass(c->state, promise, &dsdn_supply_edit(c->state, supply)->shared, units, reason);
    dsdn_epoch_due(c);
}

struct dsdn_reward_split dsdn_reward_split(uint64_t reward)
{
    enum { NODE_BPS = 7000, VALIDATORS_BPS = 2000 };
    struct dsdn_reward_split split = {.node = dsdn_bps_of(reward, NODE_BPS), .validators = dsdn_bps_of(reward, VALIDATORS_BPS)};
    split.treasury = reward - split.node - split.validators;
    return split;
}

uint64_t dsdn_units_reward(struct dsdn_context *c, uint64_t *promise, const uint8_t account[32])
{
    struct dsdn_state *s = c->state;
    struct dsdn_reward_split split = dsdn_reward_split(*promise);
    uint64_t reward = *promise;
    dsdn_units_free(s, promise, account, split.node, DSDN_MOVE_reward);
    dsdn_units_share(c, promise, split.validators, DSDN_MOVE_reward_share);
    dsdn_publisher_reward(c, promise, reward);
    dsdn_units_forfeit(s, promise, *promise, DSDN_MOVE_reward_share);
    return split.node;
}

#define ESCROW(table, column, purpose)                                                                       \
    static uint64_t table##_##column(const struct dsdn_state *s, uint32_t row)                               \
    {                                                                                                        \
        return dsdn_table_live(&s->tables[dsdn_TABLE_##table], row) ? dsdn_##table##_at(s, row)->column : 0; \
    }
#include "roles/chain/escrow.def"

const struct dsdn_escrow dsdn_escrows[DSDN_ESCROW_CNT] = {
#define ESCROW(table, column, purpose) {dsdn_TABLE_##table, DSDN_FOR_##purpose, table##_##column},
#include "roles/chain/escrow.def"
};

bool dsdn_units_promised(const struct dsdn_state *s, uint64_t *sum)
{
    uint32_t supply = dsdn_supply_find(s, "\0");
    *sum = supply == DSDN_NO_ROW ? 0 : dsdn_supply_at(s, supply)->shared;
    for (const struct dsdn_escrow *e = dsdn_escrows; e < dsdn_escrows + DSDN_ESCROW_CNT; e++)
        for (uint32_t row = 0; row < s->tables[e->table].row_end; row++)
            if (__builtin_add_overflow(*sum, e->held(s, row), sum)) return false;
    return true;
}
