/* reserve.c: the part of an operator's stake that pays for a lost last replica (docs/rules/chain.md, "The reserve").
 *
 * From protocol 3.0.0 on, every live replica is backed by its node's reserve.  The reserve is not paid out while the node can
 * still be slashed for a replica, and a node whose reserve has been paid out cannot make a replica live again. */
#include "roles/amount.h"
#include "roles/chain/queries.h"
#include "roles/reducers.h"
#include "statemachine/clock.h"

enum { BPS_ALL = 10000 };

/* It follows from the minimum stake, because an operator can withdraw anything above that while its node is in service. */
static uint64_t reserve_of(const struct dsdn_state *s, const struct dsdn_row_node *node)
{
    return dsdn_bps_of(dsdn_stake_minimum(s, node->role, node->node_class), dsdn_whole(DSDN_SETTING(s, slash_abandon_bps)));
}

static uint64_t slashable(const struct dsdn_state *s, const struct dsdn_row_node *node)
{
    const struct dsdn_row_stake *stake = dsdn_chain_stake(s, node->id, node->operator);
    return stake ? dsdn_capped_add(stake->amount, stake->unbonding) : 0;
}

uint64_t dsdn_reserve_payable(const struct dsdn_state *s, const uint8_t beneficiary[32], const uint8_t staker[32])
{
    uint32_t row = dsdn_node_find(s, beneficiary);
    const struct dsdn_row_node *node = row == DSDN_NO_ROW ? NULL : dsdn_node_at(s, row);
    if (!node || !node->liable_cnt || !dsdn_equal32(node->operator, staker)) return UINT64_MAX;
    return dsdn_capped_sub(slashable(s, node), reserve_of(s, node));
}

/* While liable_cnt is not 0 nothing of the reserve has been paid out, although other slashes may have reduced it. */
bool dsdn_reserve_backs(const struct dsdn_state *s, const struct dsdn_row_node *node)
{
    return dsdn_state_v3(s) && (node->liable_cnt || !dsdn_stake_judged(s) || slashable(s, node) >= reserve_of(s, node));
}

/* A node that was slashed for a last replica has paid its reserve, so a sequencer cannot end a pledge by having it slashed. */
bool dsdn_reserve_pledged(const struct dsdn_state *s, const struct dsdn_row_node *node)
{
    return dsdn_state_v3(s) &&
           (node->status == DSDN_NODE_ACTIVE || node->forfeit_ms || !dsdn_stake_judged(s) || slashable(s, node) >= reserve_of(s, node));
}

uint64_t dsdn_reserve_slash_bps(const struct dsdn_state *s, const struct dsdn_row_node *node)
{
    uint64_t bps = dsdn_whole(DSDN_SETTING(s, slash_abandon_bps));
    uint64_t reserve_bps = dsdn_part_of(BPS_ALL, reserve_of(s, node), slashable(s, node));
    return reserve_bps > bps ? reserve_bps : bps;
}
