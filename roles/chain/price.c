/* price.c: rows that stay are paid for by whoever has them made. */
#include "roles/chain/effects.h"

#include "roles/blame.h"
#include "roles/chain/ledger.h"
#include "roles/chain/price.h"
#include "roles/chain/queries.h"
#include "roles/rules.h"

bool dsdn_rows_priced(const struct dsdn_state *s)
{
    return dsdn_head(s)->feature_level >= 1 && DSDN_SETTING(s, row_fee) > 0;
}

uint64_t dsdn_row_price(const struct dsdn_state *s, uint64_t rows)
{
    if (!dsdn_state_rule(s, rows_cost_a_fee) || !dsdn_rows_priced(s)) return 0;
    return dsdn_capped_mul(dsdn_whole(DSDN_SETTING(s, row_fee)), rows);
}

uint64_t dsdn_price_of(const struct dsdn_context *c, uint32_t rows)
{
    return dsdn_from_authority(c) ? 0 : dsdn_row_price(c->state, rows);
}

dsdn_outcome dsdn_price(struct dsdn_context *c, uint32_t rows)
{
    uint64_t price = dsdn_price_of(c, rows);
    if (!price) return DSDN_RESULT(OK);
    if (price > dsdn_chain_spendable(c->state, c->author, c->time_ms)) return dsdn_author_short_of(c, price);
    dsdn_chain_charge(c->state, c->author, price, DSDN_MOVE_row_fee);
    return DSDN_RESULT(OK);
}
