/* seats.c: a change of parameters must not put the committee or the roots within reach of a small stake. */
#include "sinks/safety/private.h"

#include "roles/duties/margin.h"

#include <inttypes.h>

enum { TOKEN = 100000000 };

int seats_check(const struct dsdn_state *s, const struct configuration *before,
                const struct configuration *after, struct dsdn_error *error)
{
    const struct dsdn_stake_prices old = dsdn_stake_prices(s, before->values),
                                   new = dsdn_stake_prices(s, after->values);
    if (!new.is_cheap || new.least[new.cheapest] >= old.least[old.cheapest]) return DSDN_OK;
    /* Nobody can delegate before there are validators. */
    bool only_warns = !s->tables[dsdn_sys_TABLE_validator].live_cnt;
    return dsdn_fail(
        error, only_warns ? DSDN_E_INCOMPLETE : DSDN_E_USAGE,
        "this change is unsafe: a stake of %" PRIu64 " tokens, under 2 %% of the supply, could then %s. "
        "Delegate 2.5 %% of the supply to a validator for each of the %" PRId64 " places (max_validators)",
        new.least[new.cheapest] / TOKEN, dsdn_attack_words(new.cheapest),
        after->values[PARAM(max_validators)]);
}
