#include "audit/verdict/invariants.h"

#include "log/typed.h"
#include "statemachine/engine/books.h"
#include "statemachine/rules.h"

#include <assert.h>
#include <inttypes.h>

enum { ROWS_PER_BATCH = 256 }; /* what the checks may read, on average */

bool invariants_due(const struct dsdn_state *state)
{
    assert(dsdn_head(state)->sequence > 0);
    const uint64_t sequence = dsdn_head(state)->sequence - 1;
    uint64_t stride = (uint64_t)DSDN_SETTING(state, attest_every), rows = 0;
    if (!stride || sequence % stride) return false;
    for (uint32_t i = 0; i < state->table_cnt; i++) rows += state->tables[i].live_cnt;
    while (stride < rows / ROWS_PER_BATCH) stride *= 2;
    return sequence % stride == 0;
}

bool invariant_holds(const struct dsdn_catalogue *catalogue, const struct dsdn_invariant *invariant,
                     const struct dsdn_state *state, const struct dsdn_genesis *genesis,
                     char detail[INVARIANT_DETAIL_CAP])
{
    *detail = 0;
    bool holds =
        dsdn_invariant_holds(catalogue, invariant, state, &genesis->event, detail, INVARIANT_DETAIL_CAP);
    detail[dsdn_shown(detail, strnlen(detail, INVARIANT_DETAIL_CAP - 1))] = 0;
    return holds;
}

int invariants_check_movements(const struct dsdn_engine *engine, const struct dsdn_prepared *batch,
                               struct dsdn_error *error)
{
    const uint64_t sequence = batch->batch.header.sequence;
    const struct dsdn_movement *list;
    char what[sizeof error->message];
    size_t cnt;
    if (!dsdn_engine_books(engine)->bookkeeping) return DSDN_OK;
    int rc = dsdn_engine_movements(engine, &list, &cnt, error);
    if (rc || !dsdn_ledger_books_unexplained(engine, batch, what, sizeof what)) return rc;
    rc = dsdn_fail(error, DSDN_E_INVARIANT, "batch %" PRIu64 " breaks the invariant \"movements\": %s",
                   sequence, what);
    dsdn_error_in(error, sequence);
    return rc;
}

int invariants_check(const struct dsdn_engine *engine, const struct dsdn_genesis *genesis, uint64_t suspect,
                     struct dsdn_error *error)
{
    const struct dsdn_state *state = dsdn_engine_state(engine);
    const uint64_t next = dsdn_head(state)->sequence;
    char detail[INVARIANT_DETAIL_CAP];
    const struct dsdn_invariant *broken = dsdn_engine_rules(engine)->invariants;
    while (broken && broken->name &&
           invariant_holds(dsdn_engine_rules(engine), broken, state, genesis, detail))
        broken++;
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
