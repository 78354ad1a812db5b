#include "roles/storage/weight.h"

#include "roles/chain/queries.h"
#include "roles/storage/effects.h"

static bool weights_are_on(const struct dsdn_state *s)
{
    return DSDN_SETTING(s, stake_weight_cap) > 1 && DSDN_SETTING(s, stake_min_reguler) > 0;
}

uint32_t dsdn_weight_cap(const struct dsdn_state *s, uint32_t parity)
{
    return DSDN_WEIGHT_ONE * (parity && weights_are_on(s) ? (uint32_t)DSDN_SETTING(s, stake_weight_cap) : 1);
}

/* The head has the number of the batch that is being applied, and between batches that of the next. */
static bool changed_in_this_batch(const struct dsdn_state *s, const struct dsdn_row_stake *stake)
{
    return stake->weighs_from > dsdn_head(s)->sequence;
}

uint32_t dsdn_weight_of(const struct dsdn_state *s, uint32_t node, uint32_t cap)
{
    if (cap == DSDN_WEIGHT_ONE) return cap;
    const struct dsdn_row_node *n = dsdn_node_at(s, node);
    const struct dsdn_row_stake *stake = dsdn_chain_stake(s, n->id, n->operator);
    if (!stake || stake->role != DSDN_NODE_ROLE_STORAGE) return DSDN_WEIGHT_ONE;
    uint64_t amount = changed_in_this_batch(s, stake) ? stake->amount_before : stake->amount;
    uint64_t weight = dsdn_mul_div(amount, DSDN_WEIGHT_ONE, dsdn_whole(DSDN_SETTING(s, stake_min_reguler)));
    if (weight < DSDN_WEIGHT_ONE) return DSDN_WEIGHT_ONE;
    return weight < cap ? (uint32_t)weight : cap;
}

void dsdn_weight_hold(struct dsdn_state *s, uint32_t stake)
{
    const struct dsdn_row_stake *known = dsdn_stake_at(s, stake);
    if (!weights_are_on(s) || known->role != DSDN_NODE_ROLE_STORAGE || changed_in_this_batch(s, known))
        return;
    struct dsdn_row_stake *row = dsdn_stake_edit(s, stake);
    row->weighs_from = dsdn_head(s)->sequence + 1;
    row->amount_before = row->amount;
}
