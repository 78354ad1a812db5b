/* fee.c: the fee of a pool bundle. */
#include "roles/amount.h"
#include "roles/blame.h"
#include "roles/chain/queries.h"
#include "roles/gas/effects.h"
#include "roles/gas/queries.h"
#include "statemachine/clock.h"

bool dsdn_gas_charged(const struct dsdn_state *s)
{
    return dsdn_state_v3(s) && dsdn_head(s)->feature_level >= 1;
}

uint64_t dsdn_gas_price(const struct dsdn_state *s)
{
    return dsdn_gas_charged(s) ? dsdn_whole(DSDN_SETTING(s, gas_price_min)) : 0;
}

struct dsdn_fee_terms dsdn_fee_terms(const struct dsdn_reducer *reducers, const struct dsdn_bundle *bundle, const struct dsdn_op *ops)
{
    struct dsdn_fee_terms terms = {.weight = dsdn_weigh(reducers, bundle, ops)};
    struct dsdn_ev_fee_offered offer;
    if (ops->event == dsdn_EVENT_fee_offered && !ops->left_out && dsdn_decode_fee_offered(ops->payload, ops->payload + ops->len, ops->version, &offer)) {
        terms.offered = true;
        terms.limit = offer.limit;
        terms.price = offer.price;
    }
    return terms;
}

dsdn_outcome dsdn_fee_due(const struct dsdn_fee_terms *terms, uint64_t least, uint64_t *fee)
{
    uint64_t gas = terms->weight.gas, limit = terms->offered ? terms->limit : gas, price = terms->offered ? terms->price : least;
    *fee = dsdn_capped_mul(gas < limit ? gas : limit, price);
    if (price < least) return DSDN_UNMET(FEE_TOO_LOW);
    return gas > limit ? DSDN_UNMET(OUT_OF_GAS) : DSDN_RESULT(OK);
}

void dsdn_gas_rows(const struct dsdn_state *s, uint32_t bundles, uint32_t events, uint32_t *rows)
{
    if (dsdn_head(s)->feature_level < 1) return;
    rows[dsdn_TABLE_account] += DSDN_PUBLISHERS_MAX + events; /* each event may be a failover or dismissal that names a new key */
    rows[dsdn_TABLE_fee_total] += 1;
    if (!bundles) return;
    rows[dsdn_sys_TABLE_deadline] += 1;
    /* A scheduled change may turn gas on in this batch. */
    if (DSDN_SETTING(s, gas_price_min) || s->tables[dsdn_sys_TABLE_pending_param].live_cnt) rows[dsdn_TABLE_allowance] += bundles + events;
}

dsdn_outcome dsdn_gas_charge(struct dsdn_context *c, const struct dsdn_bundle *bundle, const struct dsdn_op *ops, bool *exempt)
{
    const struct dsdn_state *s = c->state;
    uint64_t least = dsdn_gas_price(s), fee;
    if (!least && (ops->event != dsdn_EVENT_fee_offered || !dsdn_gas_charged(s))) return DSDN_RESULT(OK);
    struct dsdn_fee_terms terms = dsdn_fee_terms(c->reducers, bundle, ops);
    *exempt = terms.weight.duties && dsdn_gas_exempt(s, c->author, c->time_ms, 0);
    if (*exempt) return DSDN_RESULT(OK);

    dsdn_outcome outcome = dsdn_fee_due(&terms, least, &fee);
    if (outcome == DSDN_UNMET(FEE_TOO_LOW))
        return dsdn_blame_amounts(s, outcome, NULL, "the offered gas price is", terms.price, "but gas_price_min is", least);
    if (outcome) return outcome;
    if (fee > dsdn_chain_spendable(s, c->author, c->time_ms))
        return dsdn_short_of(s, DSDN_UNMET(FEE_TOO_LOW), c->author, c->time_ms, fee);
    if (fee) dsdn_fee_pay(c, fee);
    return DSDN_RESULT(OK);
}

/* dsdn_gas_charge has acted on the offer already. */
dsdn_outcome dsdn_reduce_fee_offered(struct dsdn_context *c, const struct dsdn_ev_fee_offered *e)
{
    (void)e;
    return c->ordinal == c->bundle_ordinal ? DSDN_RESULT(OK) : DSDN_UNMET(FEE_MISPLACED);
}
