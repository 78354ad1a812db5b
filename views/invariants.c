#include "views/invariants.h"

#include "log/typed.h"
#include "statemachine/rules.h"

#include <assert.h>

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

bool invariant_holds(const struct dsdn_invariant *invariant, const struct dsdn_engine *engine,
                     const struct dsdn_genesis *genesis, char detail[INVARIANT_DETAIL_CAP])
{
    *detail = 0;
    bool holds = dsdn_invariant_holds(dsdn_engine_rules(engine), invariant, dsdn_engine_state(engine),
                                      &genesis->event, detail, INVARIANT_DETAIL_CAP);
    detail[dsdn_shown(detail, strnlen(detail, INVARIANT_DETAIL_CAP - 1))] = 0;
    return holds;
}
