#include "products/network/coordinator/parameters.h"

#include "log/base.h"
#include "log/timing/block_time.h"
#include "roles/economy/tariff.h"
#include "roles/gas/queries.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

bool parameters_add(struct parameters *p, const char *text)
{
    const char *equals = strchr(text, '=');
    const struct dsdn_parameter_desc *rule = equals ? dsdn_parameter_rule(text, (size_t)(equals - text)) : NULL;
    char *end;
    if (!rule || rule < dsdn_parameters || rule >= dsdn_parameters + DSDN_PARAMETER_CNT) return false;
    errno = 0;
    long long value = strtoll(equals + 1, &end, 10);
    if (errno || end == equals + 1 || *end || value < rule->least || value > rule->most) return false;
    p->chosen[rule - dsdn_parameters] = true;
    p->value[rule - dsdn_parameters] = value;
    return true;
}

#define DAY_MS INT64_C(86400000)

enum { TOKEN_NANO_USD = 50000000, ROW_PRICE = 1000000 /* 0.01 tokens */, SUBSIDY_CAP_BPS = 2800 };

/* With the prices that follow the tariff.  The tariff raises rent by at most a fifth in each rent_grace_ms. */
static const struct profile_setting public_settings[] = {
    {DSDN_PARAMETER_attest_every, 4000},
    {DSDN_PARAMETER_rent_grace_ms, 30 * DAY_MS},
    {DSDN_PARAMETER_row_deposit, ROW_PRICE},
    {DSDN_PARAMETER_row_fee, ROW_PRICE},
    {DSDN_PARAMETER_validator_absence_ms, 14 * DAY_MS},
};

/* A tenth of the stake draws three of the default four seats about once in ten weeks (docs/explanation/committees.md). */
enum { PUBLIC_SEATS = 13 };

/* A sequencer can hold the fair clock back by origin_lag_max heights, about an hour, and then run it forward at once.  That
 * must not use up the time for challenging a result, or a challenger's turn in the dispute. */
enum { PUBLIC_CHALLENGE_MS = 3 * 3600000 };

/* The delegation to a validator that replaces a lost one counts after up to two epochs. */
enum { PUBLIC_EPOCH_MS = 300000 };

static int64_t recommended(const struct dsdn_parameter_desc *rule, bool devnet)
{
    if (devnet) return rule->devnet;
    if (rule == &dsdn_parameters[DSDN_PARAMETER_gas_price_min]) return DSDN_GAS_PRICE_PUBLIC;
    if (rule == &dsdn_parameters[DSDN_PARAMETER_publisher_reward_bps]) return DSDN_PUBLISHER_REWARD_BPS_PUBLIC;
    if (rule == &dsdn_parameters[DSDN_PARAMETER_committee_seats]) return PUBLIC_SEATS;
    bool disputes = rule == &dsdn_parameters[DSDN_PARAMETER_challenge_ms] || rule == &dsdn_parameters[DSDN_PARAMETER_turn_ms];
    if (disputes) return PUBLIC_CHALLENGE_MS;
    if (rule == &dsdn_parameters[DSDN_PARAMETER_validator_epoch_ms]) return PUBLIC_EPOCH_MS;
    if (rule == &dsdn_parameters[DSDN_PARAMETER_leave_ms]) return DAY_MS;
    if (rule == &dsdn_parameters[DSDN_PARAMETER_subsidy_cap_bps]) return SUBSIDY_CAP_BPS;
    return rule->value;
}

static void override(const struct parameters *p, int64_t values[DSDN_PARAMETER_CNT])
{
    for (uint32_t i = 0; i < DSDN_PARAMETER_CNT; i++)
        if (p->chosen[i]) values[i] = p->value[i];
}

static void follow_tariff(const struct parameters *p, int64_t values[DSDN_PARAMETER_CNT])
{
    struct dsdn_tariff_target targets[DSDN_TARIFF_PRICES];
    int64_t *token = &values[DSDN_PARAMETER_price_emergency];
    for (size_t i = 0; i < sizeof public_settings / sizeof *public_settings; i++)
        values[public_settings[i].parameter] = public_settings[i].value;
    override(p, values); /* the tariff itself may be chosen */
    if (p->token_nano_usd) *token = p->token_nano_usd;
    if (!*token) *token = TOKEN_NANO_USD;
    if (!dsdn_tariff_targets(NULL, values, targets)) return;
    for (size_t i = 0; i < DSDN_TARIFF_PRICES; i++) values[targets[i].fixed] = (int64_t)targets[i].price;
}

/* These bound what a batch adds to the state and to the time of every later audit. */
static void limit_costs(const struct profile *profile, int64_t values[DSDN_PARAMETER_CNT])
{
    enum { BATCH_GAS = 50000000 };
    values[DSDN_PARAMETER_row_fee] = values[DSDN_PARAMETER_row_deposit] = ROW_PRICE;
    if (!profile) return;
    values[DSDN_PARAMETER_batch_gas] = BATCH_GAS;
    values[DSDN_PARAMETER_bench_every_ms] = 28 * DAY_MS;
}

/* A ceremony waits a whole round for a lost host, and a jailed one is missed for as long as it is in jail. */
static void shorten_repairs(int64_t values[DSDN_PARAMETER_CNT])
{
    enum { CEREMONY_MS = 300000, JAIL_MS = 3600000 };
    values[DSDN_PARAMETER_ceremony_ms] = CEREMONY_MS;
    values[DSDN_PARAMETER_jail_ms] = JAIL_MS;
}

/* A scaled default gives way to a chosen value, because fork_window must cover origin_lag_max. */
static void follow_block_time(const struct parameters *p, int64_t values[DSDN_PARAMETER_CNT])
{
    const uint32_t lag = DSDN_PARAMETER_origin_lag_max, window = DSDN_PARAMETER_fork_window;
    bool was_covered = values[lag] <= values[window];
    for (uint32_t i = 0; i < DSDN_PARAMETER_CNT; i++)
        if (!p->chosen[i] && strcmp(dsdn_parameters[i].unit, "heights") == 0)
            values[i] = (int64_t)block_time_scale((uint64_t)values[i], block_time_nominal(p->block_ms));
    if (was_covered && values[lag] > values[window]) values[lag] = values[window] = values[p->chosen[lag] ? lag : window];
}

static void resolve(const struct parameters *p, const struct profile *profile, bool devnet, int64_t values[DSDN_PARAMETER_CNT])
{
    for (uint32_t i = 0; i < DSDN_PARAMETER_CNT; i++)
        if (!profile_setting(profile, i, &values[i])) values[i] = recommended(&dsdn_parameters[i], devnet);
    if (!devnet) limit_costs(profile, values);
    if (!devnet && profile) shorten_repairs(values);
    if (profile_is_public(profile)) follow_tariff(p, values);
    override(p, values);
    if (!devnet) follow_block_time(p, values);
}

int64_t parameters_initial(uint32_t index, const struct profile *profile, bool devnet)
{
    const struct parameters none = {.token_nano_usd = 0};
    int64_t values[DSDN_PARAMETER_CNT];
    resolve(&none, profile, devnet, values);
    return values[index];
}

/* They stand in the order of their names there, as in the table. */
struct dsdn_list parameters_list(struct parameters *p, const struct profile *profile, uint64_t protocol, bool devnet)
{
    uint8_t *at = p->bytes;
    uint32_t cnt = 0;
    int64_t values[DSDN_PARAMETER_CNT];
    resolve(p, profile, devnet, values);
    for (uint32_t i = 0; i < DSDN_PARAMETER_CNT; i++) {
        const struct dsdn_parameter_desc *rule = &dsdn_parameters[i];
        int64_t value = values[i];
        bool is_pinned = i == DSDN_PARAMETER_max_validators && p->chosen[i];
        is_pinned |= i == DSDN_PARAMETER_gate_pilot && p->asks_for_daily_cost;
        if ((value == rule->value && !is_pinned) || (rule->since > protocol && !p->chosen[i])) continue;
        size_t len = strlen(rule->name);
        *at++ = (uint8_t)len;
        memcpy(at, rule->name, len);
        dsdn_store64(at + len, (uint64_t)value);
        at += len + 8;
        cnt++;
    }
    return (struct dsdn_list){p->bytes, cnt, (uint32_t)(at - p->bytes)};
}
