#include "services/coordinator/parameters.h"

#include "log/base.h"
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

/* The protocol's default of an hour would start the repair of a dead node 68 minutes after its death. */
enum { LEAVE_MS = 1200000 };

/* A tenth of the stake draws three of the default four seats about once in ten weeks (docs/explanation/committees.md). */
enum { PUBLIC_SEATS = 13 };

/* A sequencer can hold the fair clock back by origin_lag_max heights, about an hour, and then run it forward at once.  That
 * must not use up the time for challenging a result, or a challenger's turn in the dispute. */
enum { PUBLIC_CHALLENGE_MS = 3 * 3600000 };

static int64_t recommended(const struct dsdn_parameter_desc *rule, uint64_t protocol, bool devnet)
{
    if (devnet) return rule->devnet;
    if (rule == &dsdn_parameters[DSDN_PARAMETER_gas_price_min]) return DSDN_GAS_PRICE_PUBLIC;
    if (rule == &dsdn_parameters[DSDN_PARAMETER_publisher_reward_bps]) return DSDN_PUBLISHER_REWARD_BPS_PUBLIC;
    if (rule == &dsdn_parameters[DSDN_PARAMETER_committee_seats] && protocol >= DSDN_PROTOCOL(3, 0, 0)) return PUBLIC_SEATS;
    bool disputes = rule == &dsdn_parameters[DSDN_PARAMETER_challenge_ms] || rule == &dsdn_parameters[DSDN_PARAMETER_turn_ms];
    if (disputes && protocol >= DSDN_PROTOCOL(3, 0, 0)) return PUBLIC_CHALLENGE_MS;
    return strcmp(rule->name, "leave_ms") == 0 ? LEAVE_MS : rule->value;
}

int64_t parameters_initial(uint32_t index, const struct profile *profile, uint64_t protocol, bool devnet)
{
    int64_t value;
    return profile_setting(profile, index, &value) ? value : recommended(&dsdn_parameters[index], protocol, devnet);
}

/* They stand in the order of their names there, as in the table. */
struct dsdn_list parameters_list(struct parameters *p, const struct profile *profile, uint64_t protocol, bool devnet)
{
    uint8_t *at = p->bytes;
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < DSDN_PARAMETER_CNT; i++) {
        const struct dsdn_parameter_desc *rule = &dsdn_parameters[i];
        int64_t value = p->chosen[i] ? p->value[i] : parameters_initial(i, profile, protocol, devnet);
        if (value == rule->value || (rule->since > protocol && !p->chosen[i])) continue;
        size_t len = strlen(rule->name);
        *at++ = (uint8_t)len;
        memcpy(at, rule->name, len);
        dsdn_store64(at + len, (uint64_t)value);
        at += len + 8;
        cnt++;
    }
    return (struct dsdn_list){p->bytes, cnt, (uint32_t)(at - p->bytes)};
}
