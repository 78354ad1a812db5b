/* supply.c: the supply invariant. */
#include "products/phantom/rules/ledger/supply.h"

#include "products/phantom/rules/seats/queries.h"
#include "products/phantom/rules/shards/shard.h"

#include <inttypes.h>

int phantom_supply_check(const struct dsdn_state *s, struct phantom_supply *supply, struct dsdn_error *error)
{
    const struct phantom_row_ledger *ledger = phantom_ledger(s);
    const struct dsdn_table *outputs = &s->tables[phantom_TABLE_output];
    *supply = (struct phantom_supply){.output_cnt = outputs->live_cnt,
                                      .held = ledger->fees + phantom_seats_held(s),
                                      .minted = ledger->minted,
                                      .imported = ledger->imported,
                                      .exported = ledger->exported};
    for (uint32_t row = 0; row < outputs->row_end; row++) {
        if (!dsdn_table_live(outputs, row)) continue;
        const struct phantom_row_output *output = phantom_output_at(s, row);
        supply->outputs += output->value;
        if (output->mature_at > ledger->index) supply->immature += output->value;
    }
    for (uint32_t n = 0; phantom_shard(s, n); n++) supply->balances += phantom_shard(s, n)->balance;

    if (supply->outputs + supply->held != supply->minted + supply->imported - supply->exported)
        return dsdn_fail(error, DSDN_E_ROOT,
                         "the supply does not add up: outputs %" PRIu64 " + held %" PRIu64 " differs from minted %" PRIu64
                         " + imported %" PRIu64 " - exported %" PRIu64,
                         supply->outputs, supply->held, supply->minted, supply->imported, supply->exported);
    if (supply->balances != supply->minted || supply->minted > phantom_profile(s)->cap)
        return dsdn_fail(error, DSDN_E_ROOT, "the supply does not add up: the shards hold %" PRIu64 ", %" PRIu64 " were minted, and the cap is %" PRIu64,
                         supply->balances, supply->minted, phantom_profile(s)->cap);
    return DSDN_OK;
}
