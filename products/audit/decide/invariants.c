#include "products/audit/decide/invariants.h"

#include "roles/invariants.h"
#include "roles/invariants/equations.h"
#include "roles/invariants/tally.h"
#include "statemachine/rules.h"

#include <assert.h>
#include <inttypes.h>

static const struct dsdn_invariant *const minting = &dsdn_invariants[DSDN_INVARIANT_minting];

static uint64_t next_batch(const struct dsdn_engine *engine)
{
    return dsdn_head(dsdn_engine_state(engine))->sequence;
}

static int breach(const struct dsdn_invariant *broken, const char *what, uint64_t suspect, uint64_t next,
                  struct dsdn_error *error)
{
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

int invariants_check(const struct dsdn_engine *engine, const struct dsdn_genesis *genesis, uint64_t suspect,
                     struct dsdn_error *error)
{
    char detail[INVARIANT_DETAIL_CAP];
    for (const struct dsdn_invariant *i = dsdn_engine_rules(engine)->invariants; i && i->name; i++)
        if (!invariant_holds(i, engine, genesis, detail))
            return breach(i, *detail ? detail : i->doc, suspect, next_batch(engine), error);
    return DSDN_OK;
}

static int check_changes(struct invariant_checks *checks, const struct dsdn_engine *engine,
                         const struct dsdn_genesis *genesis, uint64_t suspect, struct dsdn_error *error)
{
    bool balanced;
    const int rc =
        dsdn_tally_update(&checks->tally, dsdn_engine_state(engine), &genesis->event, &balanced, error);
    return rc || balanced ? rc : invariants_check(engine, genesis, suspect, error);
}

int invariants_begin(struct invariant_checks *checks, const struct dsdn_engine *engine,
                     const struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    assert(dsdn_engine_rules(engine)->invariants ==
           dsdn_invariants); /* no other built-in catalogue has any */
    checks->minted = dsdn_minted_of(dsdn_engine_state(engine));
    return check_changes(checks, engine, genesis, next_batch(engine), error);
}

int invariants_batch(struct invariant_checks *checks, const struct dsdn_engine *engine,
                     const struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    const uint64_t batch = checks->minted.next;
    if (!dsdn_minted_advance(&checks->minted, dsdn_engine_state(engine), checks->overdraft,
                             sizeof checks->overdraft))
        return breach(minting, checks->overdraft, batch, batch + 1, error);
    return check_changes(checks, engine, genesis, batch, error);
}

bool invariant_was_kept(const struct invariant_checks *checks, const struct dsdn_invariant *invariant,
                        const struct dsdn_engine *engine, const struct dsdn_genesis *genesis,
                        char detail[INVARIANT_DETAIL_CAP])
{
    if (invariant != minting || !*checks->overdraft)
        return invariant_holds(invariant, engine, genesis, detail);
    memcpy(detail, checks->overdraft, INVARIANT_DETAIL_CAP);
    return false;
}

void invariants_free(struct invariant_checks *checks)
{
    dsdn_tally_free(checks->tally);
    *checks = (struct invariant_checks){0};
}
