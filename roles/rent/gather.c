/* gather.c: moves what holdings have earned from their leases to the nodes' pots (protocol 3.0.0). */
#include "roles/chain/effects.h"
#include "roles/receipts/effects.h"
#include "roles/rent/effects.h"
#include "roles/rent/rent.h"

/* The lease will not be topped up for this debt, so its holdings share what is left and the rest is written off. */
static bool insolvent(const struct dsdn_row_lease *lease)
{
    return lease->funds * DSDN_RENT_Q < dsdn_rent_used(lease) && (lease->over || !lease->bytes);
}

/* What a settled holding can be paid.  A deficit is borne in proportion to the bytes that are running it up, so a node gains
 * nothing by gathering first or often. */
static uint64_t payable(const struct dsdn_row_lease *lease, const struct dsdn_row_holding *holding)
{
    uint64_t earned = dsdn_rent_units(dsdn_rent_used(holding), false), owed = dsdn_rent_units(dsdn_rent_used(lease), true);
    if (insolvent(lease)) return dsdn_part_of(lease->funds, earned, owed);
    if (owed > lease->funds) earned = dsdn_capped_sub(earned, dsdn_part_of(owed - lease->funds, holding->bytes, lease->bytes));
    return earned < lease->funds ? earned : lease->funds;
}

uint64_t dsdn_rent_gatherable(const struct dsdn_state *s, uint32_t held, uint64_t time_ms)
{
    struct dsdn_row_holding holding = *dsdn_holding_at(s, held);
    uint32_t row = dsdn_lease_find(s, holding.owner);
    if (row == DSDN_NO_ROW) return 0;
    struct dsdn_row_lease lease = *dsdn_lease_at(s, row);
    dsdn_lease_settle(s, &lease, time_ms);
    dsdn_holding_settle(&holding, &lease);
    return payable(&lease, &holding);
}

static void gather(struct dsdn_context *c, struct dsdn_row_lease *lease, uint32_t held, bool last, uint64_t *promise)
{
    struct dsdn_row_holding *holding = dsdn_holding_edit(c->state, held);
    dsdn_holding_settle(holding, lease);
    uint64_t units = payable(lease, holding);
    dsdn_u128 used = dsdn_rent_used(holding), taken = units * DSDN_RENT_Q;
    bool ends = !holding->bytes && (last || insolvent(lease) || used < taken + DSDN_RENT_Q);
    if (ends || insolvent(lease)) taken = used;
    dsdn_rent_use(holding, used - taken);
    dsdn_lease_take(lease, taken);
    dsdn_units_pass(c->state, &lease->funds, promise, units, DSDN_MOVE_rent);
    holding->paid_ms = c->time_ms;
    if (!ends) return;
    lease->holdings -= lease->holdings != 0;
    dsdn_holding_erase(c->state, held);
}

void dsdn_rent_gather(struct dsdn_context *c, uint32_t held, uint64_t *promise)
{
    uint32_t row = dsdn_lease_find(c->state, dsdn_holding_at(c->state, held)->owner);
    if (row == DSDN_NO_ROW) return; /* only in an unverified checkpoint */
    struct dsdn_row_lease *lease = dsdn_lease_edit(c->state, row);
    dsdn_lease_settle(c->state, lease, c->time_ms);
    gather(c, lease, held, false, promise);
}

void dsdn_holding_expire(struct dsdn_context *c, struct dsdn_row_lease *lease, uint32_t held)
{
    uint8_t node[32];
    uint64_t units = 0;
    memcpy(node, dsdn_holding_at(c->state, held)->node, 32);
    gather(c, lease, held, true, &units);
    dsdn_pot_credit(c->state, node, &units, units, DSDN_MOVE_rent);
}
