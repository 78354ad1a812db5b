#include "products/network/coordinator/profiles.h"

#include "products/network/coordinator/parameters.h"

#define TOKENS(n)   (INT64_C(100000000) * (n))
#define MILLIONS(n) (TOKENS(1000000) * (n))
#define YEARS(n)    (UINT64_C(365) * 86400 * (n))

/* clang-format off */
#define SET(name, value) {DSDN_PARAMETER_##name, (value)}
#define END              {DSDN_PARAMETER_CNT, 0}

static const struct profile_setting mainnet[] = {
    SET(supply_cap, MILLIONS(1000)), SET(reward_pool, MILLIONS(500)), SET(subsidy_pool, MILLIONS(100)),
    SET(issue_model, 2), SET(reward_years, 20),
    SET(duty_ms, 900000), SET(uptime_min_bps, 7500),
    SET(slash_first_bps, 50), SET(slash_second_bps, 100), SET(slash_third_bps, 500),
    SET(worker_score_min, 70), SET(worker_vram_mb_min, 16384),
    SET(governance_start, 1), SET(tariff_mode, 1), SET(rotation, 1), END};

static const struct profile_setting pilot[] = {
    SET(subsidy_pool, 0), SET(tariff_mode, 0), SET(gate_pilot, 1), SET(market_listed, 1), SET(challenge_ms, 14400000), END};

static const struct profile_setting computechain[] = {
    SET(supply_cap, MILLIONS(1000)), SET(reward_pool, MILLIONS(500)),
    SET(issue_model, 1), SET(reward_years, 0), SET(miner_bps, 3000),
    SET(duty_ms, 900000), SET(uptime_min_bps, 7500),
    SET(slash_first_bps, 500), SET(slash_second_bps, 1000), SET(slash_third_bps, 10000), SET(slash_burn_bps, 10000),
    SET(governance_start, 3), SET(fee_model, 1), SET(rotation, 1),
    SET(batch_bundles, 500), SET(batch_gas, 50000000), SET(batch_interval_ms, 5000), END};

static const struct profile_setting testnet[] = {
    SET(slash_first_bps, 500), SET(slash_second_bps, 1000), SET(slash_third_bps, 10000),
    SET(stake_min_validator, TOKENS(100000)), SET(max_validators, 100),
    SET(worker_score_min, 60), SET(worker_vram_mb_min, 12288),
    SET(validator_epoch_ms, 3600000), SET(vote_ms, 86400000), END};

/* The other times are those of the column `devnet` in log/parameters.def. */
static const struct profile_setting devnet[] = {
    SET(worker_score_min, 0), SET(worker_vram_mb_min, 0), SET(rotation, 0),
    SET(duty_ms, 20000), SET(day_ms, 60000), SET(validator_epoch_ms, 10000), SET(vote_ms, 20000), END};

enum { MAINNET, PILOT, COMPUTECHAIN, TESTNET, DEVNET, PROFILE_CNT };

static const struct profile profiles[PROFILE_CNT] = {
    [MAINNET] = {"mainnet", "A public network: rewards by a yearly rate, a subsidy for storage nodes, and the tariff in shadow mode",
                 NULL, mainnet, DSDN_PROFILE_MAINNET, {{"genesis", MILLIONS(400), 0}}, TOKENS(55000), false},
    [PILOT] = {"pilot", "Like mainnet, with fixed prices, no subsidy, and only listed operators and traders",
               &profiles[MAINNET], pilot, DSDN_PROFILE_MAINNET, {{"genesis", MILLIONS(400), 0}}, TOKENS(55000), false},
    [COMPUTECHAIN] = {"computechain", "Governed by validators from the start: fixed rewards, burnt slashes, and a batch every 5 seconds",
                      NULL, computechain, DSDN_PROFILE_MAINNET,
                      {{"foundation", MILLIONS(200), 0}, {"team", MILLIONS(200), YEARS(4)}, {"supporters", MILLIONS(100), YEARS(2)}},
                      TOKENS(55000), false},
    [TESTNET] = {"testnet", "Like mainnet, with a faucet and higher slashes",
                 &profiles[MAINNET], testnet, DSDN_PROFILE_TESTNET, {{"genesis", MILLIONS(400), 0}}, TOKENS(1000000), true},
    [DEVNET] = {"devnet", "Like testnet, with times of seconds and without gas",
                &profiles[TESTNET], devnet, DSDN_PROFILE_DEVNET, {{"genesis", MILLIONS(400), 0}}, TOKENS(1000000), true}};
/* clang-format on */

int profile_find(const char *name, const struct profile **profile, struct dsdn_error *error)
{
    for (*profile = profiles; *profile < profiles + PROFILE_CNT; ++*profile)
        if (strcmp((*profile)->name, name) == 0) return DSDN_OK;
    *profile = NULL;
    return dsdn_fail(error, DSDN_E_USAGE, "there is no such profile; the profiles are: " PROFILE_NAMES);
}

bool profile_setting(const struct profile *profile, uint32_t parameter, int64_t *value)
{
    for (; profile; profile = profile->base)
        for (const struct profile_setting *s = profile->settings; s->parameter != DSDN_PARAMETER_CNT; s++)
            if (s->parameter == parameter) {
                *value = s->value;
                return true;
            }
    return false;
}

bool profile_needs_recovery(const struct profile *profile)
{
    return profile == &profiles[MAINNET] || profile == &profiles[COMPUTECHAIN];
}

bool profile_is_public(const struct profile *profile)
{
    return profile && profile->chain_profile != DSDN_PROFILE_DEVNET;
}

uint64_t profile_stake(const struct profile *profile, const struct dsdn_ev_genesis_declared *g)
{
    uint64_t least = (uint64_t)dsdn_genesis_parameter(g, DSDN_PARAMETER_stake_min_validator), with_margin = least + least / 10;
    return profile && profile->stake > with_margin ? profile->stake : with_margin;
}

static void write_pools(const struct profile *p, struct dsdn_text *out)
{
    dsdn_text_key(out, "pools");
    dsdn_text_open(out, '[');
    for (uint32_t i = 0; i < PROFILE_POOLS_MAX && p->pools[i].name; i++) {
        dsdn_text_open(out, '{');
        dsdn_text_member_string(out, "name", p->pools[i].name);
        dsdn_text_member_decimal(out, "units", p->pools[i].units);
        dsdn_text_member_decimal(out, "vest_s", p->pools[i].vest_s);
        dsdn_text_close(out, '}');
    }
    dsdn_text_close(out, ']');
}

static void write_parameters(const struct profile *p, struct dsdn_text *out)
{
    dsdn_text_key(out, "parameters");
    dsdn_text_open(out, '{');
    for (uint32_t i = 0; i < DSDN_PARAMETER_CNT; i++) {
        int64_t value;
        if (!profile_setting(p, i, &value)) {
            value = parameters_initial(i, p, p->chain_profile == DSDN_PROFILE_DEVNET);
            if (value == dsdn_parameters[i].value) continue;
        }
        dsdn_text_member_decimal(out, dsdn_parameters[i].name, (uint64_t)value);
    }
    dsdn_text_close(out, '}');
}

int profile_write(const char *name, struct dsdn_text *out, struct dsdn_error *error)
{
    const struct profile *p = NULL;
    int rc = name ? profile_find(name, &p, error) : DSDN_OK;
    if (rc) return rc;
    dsdn_text_open(out, '{');
    if (p) {
        dsdn_text_member_string(out, "name", p->name);
        dsdn_text_member_string(out, "summary", p->summary);
        write_pools(p, out);
        dsdn_text_member_decimal(out, "stake", p->stake);
        dsdn_text_key(out, "faucet");
        dsdn_text_bool(out, p->faucet);
        write_parameters(p, out);
    } else {
        for (uint32_t i = 0; i < PROFILE_CNT; i++) dsdn_text_member_string(out, profiles[i].name, profiles[i].summary);
    }
    dsdn_text_close(out, '}');
    return DSDN_OK;
}
