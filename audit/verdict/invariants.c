#include "audit/verdict/invariants.h"

#include "statemachine/rules.h"

#include <inttypes.h>

int invariants_check(const struct dsdn_engine *engine, const struct dsdn_genesis *genesis, uint64_t suspect,
                     struct dsdn_error *error)
{
    const struct dsdn_state *state = dsdn_engine_state(engine);
    const uint64_t next = dsdn_head(state)->sequence;
    char detail[INVARIANT_DETAIL_CAP];
    const struct dsdn_invariant *broken = dsdn_engine_rules(engine)->invariants;
    while (broken && broken->name && invariant_holds(broken, engine, genesis, detail)) broken++;
    if (!broken || !broken->name) return DSDN_OK;

    const char *what = *detail ? detail : broken->doc;
    if (suspect >= next)
        dsdn_fail(error, DSDN_E_INVARIANT,
                  "the state before batch %" PRIu64 " breaks the invariant \"%s\": %s", next, broken->name,
                  what);
    else if (suspect + 1 == next)
        dsdn_fail(error, DSDN_E_INVARIANT, "batch %" PRIu64 " breaks the invariant \"%s\": %s", suspect,
                  broken->name, what);
    else
        dsdn_fail(error, DSDN_E_INVARIANT,
                  "one of the batches %" PRIu64 " to %" PRIu64 " breaks the invariant \"%s\": %s", suspect,
                  next - 1, broken->name, what);
    if (next) dsdn_error_in(error, next - 1);
    return DSDN_E_INVARIANT;
}
