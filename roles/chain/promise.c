/* promise.c: money that is promised and not paid yet: the pot `held`. */
#include "roles/chain/effects.h"
#include "roles/chain/ledger.h"
#include "roles/chain/queries.h"
#include "roles/gas/effects.h"

void dsdn_units_hold(struct dsdn_state *s, const uint8_t account[32], uint64_t *promise, uint64_t units)
{
    uint32_t row = dsdn_account_find(s, account);
    if (row != DSDN_NO_ROW) dsdn_units_move(s, dsdn_purse_account(s, row), dsdn_purse_held(promise), units);
}

void dsdn_units_free(struct dsdn_state *s, uint64_t *promise, const uint8_t account[32], uint64_t units)
{
    uint32_t row = dsdn_account_find(s, account);
    dsdn_units_move(s, dsdn_purse_held(promise),
                    row == DSDN_NO_ROW ? dsdn_purse_treasury() : dsdn_purse_account(s, row), units);
}

void dsdn_units_forfeit(struct dsdn_state *s, uint64_t *promise, uint64_t units)
{
    dsdn_units_move(s, dsdn_purse_held(promise), dsdn_purse_treasury(), units);
}

void dsdn_units_award(struct dsdn_state *s, const uint8_t account[32], uint64_t units)
{
    uint32_t row = dsdn_account_find(s, account);
    if (row != DSDN_NO_ROW) dsdn_units_move(s, dsdn_purse_treasury(), dsdn_purse_account(s, row), units);
}

void dsdn_units_share(struct dsdn_context *c, uint64_t *promise, uint64_t units)
{
    uint32_t supply = dsdn_supply_find(c->state, "\0");
    if (supply == DSDN_NO_ROW) return;
    *promise -= units; /* from one promise to another */
    dsdn_supply_edit(c->state, supply)->shared += units;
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
    dsdn_units_free(s, promise, account, split.node);
    dsdn_units_share(c, promise, split.validators);
    dsdn_publisher_reward(c, promise, reward);
    dsdn_units_forfeit(s, promise, *promise);
    return split.node;
}

static bool add(uint64_t *sum, uint64_t units)
{
    return !__builtin_add_overflow(*sum, units, sum);
}

bool dsdn_units_promised(const struct dsdn_state *s, uint64_t *sum)
{
    const struct dsdn_table *leases = &s->tables[dsdn_TABLE_lease], *receipts = &s->tables[dsdn_TABLE_receipt],
                            *workloads = &s->tables[dsdn_TABLE_workload], *games = &s->tables[dsdn_TABLE_game];
    uint32_t supply = dsdn_supply_find(s, "\0");
    *sum = supply == DSDN_NO_ROW ? 0 : dsdn_supply_at(s, supply)->shared;
    for (uint32_t i = 0; i < leases->row_end; i++)
        if (dsdn_table_live(leases, i) && !add(sum, dsdn_lease_at(s, i)->funds)) return false;
    for (uint32_t i = 0; i < s->tables[dsdn_TABLE_pot].row_end; i++)
        if (dsdn_table_live(&s->tables[dsdn_TABLE_pot], i) && !add(sum, dsdn_pot_at(s, i)->funds)) return false;
    for (uint32_t i = 0; i < receipts->row_end; i++)
        if (dsdn_table_live(receipts, i) && !add(sum, dsdn_receipt_at(s, i)->reward)) return false;
    for (uint32_t i = 0; i < workloads->row_end; i++)
        if (dsdn_table_live(workloads, i) && !add(sum, dsdn_workload_at(s, i)->escrow)) return false;
    for (uint32_t i = 0; i < games->row_end; i++)
        if (dsdn_table_live(games, i) && !add(sum, dsdn_game_at(s, i)->bond)) return false;
    for (uint32_t i = 0; i < s->tables[dsdn_TABLE_proposal].row_end; i++)
        if (dsdn_table_live(&s->tables[dsdn_TABLE_proposal], i) && !add(sum, dsdn_proposal_at(s, i)->deposit)) return false;
    for (uint32_t i = 0; i < s->tables[dsdn_TABLE_quote].row_end; i++)
        if (dsdn_table_live(&s->tables[dsdn_TABLE_quote], i) && !add(sum, dsdn_quote_at(s, i)->escrow)) return false;
    for (uint32_t i = 0; i < s->tables[dsdn_TABLE_contract].row_end; i++)
        if (dsdn_table_live(&s->tables[dsdn_TABLE_contract], i) && !add(sum, dsdn_contract_at(s, i)->escrow)) return false;
    for (uint32_t i = 0; i < s->tables[dsdn_TABLE_auction].row_end; i++)
        if (dsdn_table_live(&s->tables[dsdn_TABLE_auction], i) && !add(sum, dsdn_auction_at(s, i)->bond)) return false;
    for (uint32_t i = 0; i < s->tables[dsdn_TABLE_task_dispute].row_end; i++)
        if (dsdn_table_live(&s->tables[dsdn_TABLE_task_dispute], i) && !add(sum, dsdn_task_dispute_at(s, i)->bond)) return false;
    return true;
}
