#include "products/network/coordinator/tuning.h"

#include "roles/amount.h"
#include "roles/duties/margin.h"
#include "roles/protocol.h"
#include "roles/rent/queries.h"
#include "products/network/coordinator/coordinator.h"
#include "products/network/coordinator/parameters.h"

#include <inttypes.h>

#define PARAM(name)         DSDN_PARAMETER_##name
#define SMALL_NETWORK_BYTES UINT64_C(300000000000000) /* 100 TB in three copies */

static const struct advice {
    uint32_t parameter, needs; /* it matters only while `needs` is not 0 */
    int64_t enough;
    const char *harm;
} advice[] = {
    {PARAM(leave_ms), PARAM(leave_ms), 43200000,
     "a node that is offline for one night has all its replicas rebuilt"},
    {PARAM(row_deposit), PARAM(storage_price), 1, "the rows of files cost a fee that is never returned"},
    {PARAM(network_price), PARAM(storage_price), 1000000, "nodes are not paid for downloads"},
    {PARAM(rent_grace_ms), PARAM(tariff_mode), 2592000000,
     "a live tariff can raise rent by more than a fifth a month"},
    {PARAM(price_emergency), PARAM(tariff_mode), 1,
     "a live tariff refuses uploads while validators are absent"},
    {PARAM(subsidy_cap_bps), PARAM(subsidy_pool), 1, "a node gains subsidy by storing its own junk"},
    {PARAM(validator_absence_ms), PARAM(duty_ms), 1, "validators that are gone can stop rewards for good"},
};

static void advise_parameters(const struct coordinator *c, const struct dsdn_state *s)
{
    const struct profile *mainnet;
    if (profile_find("mainnet", &mainnet, NULL)) return;
    for (const struct advice *a = advice; a < advice + sizeof advice / sizeof *advice; a++) {
        int64_t value = dsdn_parameter(s, a->parameter);
        if (value >= a->enough || !dsdn_parameter(s, a->needs) ||
            (a->needs != a->parameter && !dsdn_rent_known(s)))
            continue;
        dsdn_line(c->seq.lines, DSDN_WARN, "upgrade",
                  "%s is still %" PRId64 ", so %s; new public networks have %" PRId64
                  " (docs/reference/profiles.md, \"Upgraded networks\")",
                  dsdn_parameters[a->parameter].name, value, a->harm,
                  parameters_initial(a->parameter, mainnet, false));
    }
}

static void advise_delay(const struct coordinator *c, const struct dsdn_state *s)
{
    const struct dsdn_table *nodes = &s->tables[dsdn_TABLE_node];
    uint64_t used = 0;
    if (c->seq.options->delay_ms || c->committee || DSDN_SETTING(s, batch_interval_ms)) return;
    for (uint32_t row = 0; row < nodes->row_end; row++)
        if (dsdn_table_live(nodes, row)) used = dsdn_capped_add(used, dsdn_node_at(s, row)->used_bytes);
    if (used < SMALL_NETWORK_BYTES)
        dsdn_line(c->seq.lines, DSDN_INFO, "publisher",
                  "below 100 TB, frequent batches can cost more in Celestia fees than they earn; --delay "
                  "10000 makes fewer, and a commit then takes about 30 s");
}

static void advise_stake(const struct coordinator *c, const struct dsdn_state *s)
{
    const struct dsdn_stake_prices prices = dsdn_stake_prices(s, s->parameters);
    if (prices.is_cheap)
        dsdn_line(c->seq.lines, DSDN_WARN, "margins", "a stake under 2%% of the supply could %s; `dsdn network status` prints the commands that prevent it",
                  dsdn_attack_words(prices.cheapest));
}

void tuning_turn(struct coordinator *c)
{
    const struct dsdn_ev_genesis_declared *g = &c->seq.genesis.event;
    if (c->advised || !c->seq.host.has_state || g->chain_profile == DSDN_PROFILE_DEVNET) return;
    const struct dsdn_state *s = host_state(&c->seq.host);
    if (dsdn_protocol_is_outdated(dsdn_head(s)->version) || publish_lags(&c->seq)) return;
    c->advised = true;
    /* An upgrade changes no parameter, so a network keeps the values with which its first version began. */
    if (dsdn_genesis_version(g) < DSDN_PROTOCOL(6, 0, 0)) advise_parameters(c, s);
    if (dsdn_genesis_version(g) < DSDN_PROTOCOL(7, 0, 0)) advise_stake(c, s);
    if (g->chain_profile == DSDN_PROFILE_MAINNET) advise_delay(c, s);
}
