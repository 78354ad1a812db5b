/* tables.c: the system's tables and DSDN's, without the decoders of the latter.  Only checkpoints need those,
 * and they would add 7 KB to the download.  Proofs decode a system row. */
#include "statemachine/state/system.c" /* NOLINT(bugprone-suspicious-include) */

/* A decoder begins by taking the key, so the compiler drops the rest. */
#undef DSDN_TAKE_array
#define DSDN_TAKE_array(name, width) __builtin_trap();

#include "roles/tables.c" /* NOLINT(bugprone-suspicious-include) */
