/* signed_neutral.c: the neutral catalogue as a module in which anybody may sign an event, as in a ledger.
 * With it, `dsdn-replay --verify` applies the logs of `bench-contestant sign`. */
#include "statemachine/module.h"

#define DSDN_AUTHOR_AUTHORITY DSDN_AUTHOR_EITHER
#include "roles/neutral/neutral.c" /* NOLINT(bugprone-suspicious-include) */

static const struct dsdn_catalogue signed_neutral = {
    .name = "signed_neutral",
    .events = &neutral_event_table,
    .reducers = neutral_reducers,
    .tables = neutral_tables,
    .table_cnt = neutral_TABLE_END - DSDN_SYSTEM_TABLES,
    .codes = codes,
    .version = DSDN_PROTOCOL(1, 0, 0),
};
DSDN_MODULE(signed_neutral);
