/* signed_neutral.c: the neutral catalogue as a module in which anybody may sign an event, as in a ledger.  With
 * it, `dsdn-replay --verify` applies the logs of `bench-contestant sign`. */
#include "statemachine/module.h"

#define DSDN_AUTHOR_AUTHORITY DSDN_AUTHOR_EITHER
#include "roles/neutral/neutral.c" /* NOLINT(bugprone-suspicious-include) */

DSDN_MODULE(neutral_catalogue);
