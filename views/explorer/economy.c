/* economy.c: the network's totals, its money, and charts over time. */
#include "views/explorer/private.h"

#include "roles/economy/queries.h"
#include "roles/gas/queries.h"

#include <stdio.h>

enum { CHART_POINTS = 96 };

int route_overview(struct reply *r)
{
    const struct batch_record *last = &r->e->last;
    uint64_t version = dsdn_head(r->s)->version;
    char protocol[32];
    (void)snprintf(protocol, sizeof protocol, "%u.%u.%u", (unsigned)(version >> 32), (unsigned)(version >> 16 & 0xffff), (unsigned)(version & 0xffff));
    dsdn_text_member_string(r->t, "protocol", protocol);
    dsdn_text_member_u64(r->t, "first", r->e->first);
    dsdn_text_member_u64(r->t, "transactions", last->first_transaction + last->transactions);
    dsdn_text_member_u64(r->t, "events", dsdn_head(r->s)->event_count);
    dsdn_text_member_u64(r->t, "accounts", r->s->tables[dsdn_TABLE_account].live_cnt);
    dsdn_text_member_u64(r->t, "files", r->s->tables[dsdn_TABLE_object].live_cnt);
    dsdn_text_member_u64(r->t, "stored", last->stored);
    dsdn_text_member_u64(r->t, "nodes", r->s->tables[dsdn_TABLE_node].live_cnt);
    dsdn_text_member_u64(r->t, "nodes_active", last->nodes_active);
    dsdn_text_member_decimal(r->t, "issued", last->issued);
    put_validator_totals(r);
    return DSDN_OK;
}

/* ---- money ---- */

static void put_pool(const struct reply *r, const char *key, int64_t size, uint64_t minted)
{
    open_member(r->t, key, '{');
    dsdn_text_member_decimal(r->t, "size", (uint64_t)size);
    dsdn_text_member_decimal(r->t, "minted", minted);
    dsdn_text_close(r->t, '}');
}

static void put_price(const struct reply *r, const char *key, int64_t nano_usd, uint64_t shadow, uint64_t charged)
{
    open_member(r->t, key, '{');
    dsdn_text_member_decimal(r->t, "nano_usd", (uint64_t)nano_usd);
    dsdn_text_member_decimal(r->t, "shadow", shadow);
    dsdn_text_member_decimal(r->t, "charged", charged);
    dsdn_text_close(r->t, '}');
}

int route_economy(struct reply *r)
{
    static const char *const modes[] = {"fixed", "shadow", "live"};
    const struct dsdn_state *s = r->s;
    const struct dsdn_row_economy *economy = dsdn_economy_of(s);
    const struct dsdn_row_tariff *tariff = dsdn_tariff_of(s);
    put_row(r, "supply", dsdn_TABLE_supply, dsdn_supply_find(s, ""));
    dsdn_text_member_decimal(r->t, "supply_cap", (uint64_t)DSDN_SETTING(s, supply_cap));
    put_pool(r, "reward_pool", DSDN_SETTING(s, reward_pool), economy->rewards_minted);
    put_pool(r, "subsidy_pool", DSDN_SETTING(s, subsidy_pool), economy->subsidy_minted);
    dsdn_text_member_decimal(r->t, "gas_price", dsdn_gas_price(s));
    dsdn_text_member_decimal(r->t, "gas_fees", dsdn_fee_totals(s).fees);
    open_member(r->t, "tariff", '{');
    dsdn_text_member_string(r->t, "mode", modes[(uint64_t)DSDN_SETTING(s, tariff_mode) % 3]);
    put_optional(r->t, "price_ms", tariff->price > 0, dsdn_clock_wall(s, tariff->price_at));
    put_optional(r->t, "cost_index_bps", tariff->cost_index > 0, tariff->cost_index);
    put_price(r, "storage", DSDN_SETTING(s, usd_storage), tariff->shadow_storage, dsdn_storage_price(s));
    put_price(r, "compute", DSDN_SETTING(s, usd_compute), tariff->shadow_compute, dsdn_cycle_price(s));
    put_price(r, "network", DSDN_SETTING(s, usd_network), tariff->shadow_network, dsdn_network_price(s));
    dsdn_text_close(r->t, '}');
    return DSDN_OK;
}

/* ---- charts ---- */

/* The shortest round interval of which CHART_POINTS cover this time. */
static uint64_t round_step(uint64_t span_ms)
{
    static const uint32_t seconds[] = {1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 10800, 21600, 43200, 86400};
    const uint64_t day_ms = 86400000, least = span_ms / CHART_POINTS + (span_ms % CHART_POINTS > 0);
    for (size_t i = 0; i < sizeof seconds / sizeof *seconds; i++)
        if (seconds[i] * 1000ull >= least) return seconds[i] * 1000ull;
    return (least / day_ms + 1) * day_ms;
}

static void put_point(struct dsdn_text *t, uint64_t time_ms, const struct batch_record *b, uint64_t events, uint64_t rejected)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "time_ms", time_ms);
    dsdn_text_member_u64(t, "events", events);
    dsdn_text_member_u64(t, "rejected", rejected);
    dsdn_text_member_u64(t, "stored", b->stored);
    dsdn_text_member_u64(t, "nodes_active", b->nodes_active);
    dsdn_text_member_u64(t, "nodes_quarantined", b->nodes_quarantined);
    dsdn_text_member_decimal(t, "issued", b->issued);
    dsdn_text_member_decimal(t, "bonded", b->bonded);
    dsdn_text_member_decimal(t, "treasury", b->treasury);
    dsdn_text_member_decimal(t, "price", b->price);
    dsdn_text_close(t, '}');
}

/* A point has the state at its time, and the events of the interval that ends there.  The last point is the newest batch. */
int route_charts(struct reply *r)
{
    struct batch_record first = r->e->last, b;
    uint64_t end_ms = r->e->last.time_ms, span_ms = UINT64_MAX;
    if (*r->query->text && !parse_decimal(r->query->text, &span_ms))
        return dsdn_fail(r->error, DSDN_E_USAGE, "q must be the length of the period in milliseconds");
    (void)batch_at(r->e, r->e->first, &first);
    if (span_ms > end_ms - first.time_ms) span_ms = end_ms - first.time_ms;
    uint64_t step_ms = round_step(span_ms), steps = span_ms / step_ms, time_ms = end_ms - steps * step_ms;
    uint64_t events = first.first_event, rejected = 0;
    if (time_ms >= step_ms && batch_at_time(r->e, time_ms - step_ms, &b)) {
        events = b.first_event + b.events;
        rejected = b.first_rejected + b.rejected;
    }
    dsdn_text_member_u64(r->t, "step_ms", step_ms);
    open_member(r->t, "points", '[');
    for (uint64_t i = 0; i <= steps && batch_at_time(r->e, time_ms, &b); i++, time_ms += step_ms) {
        put_point(r->t, time_ms, &b, b.first_event + b.events - events, b.first_rejected + b.rejected - rejected);
        events = b.first_event + b.events;
        rejected = b.first_rejected + b.rejected;
    }
    dsdn_text_close(r->t, ']');
    return DSDN_OK;
}
