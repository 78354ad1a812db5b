/* fallback_names.h: DSDN_FALLBACK is the one setting that names the fallback layers for every role.  The
 * older variables of `dsdn-coordinator serve` are aliases of it. */
#ifndef DSDN_APPS_CLI_FALLBACK_NAMES_H
#define DSDN_APPS_CLI_FALLBACK_NAMES_H

#include <stdbool.h>

struct env_file;

#define FALLBACK_VARIABLE "DSDN_FALLBACK"

bool fallback_is_alias(const char *variable);

/* These read `file`, or the environment if it is NULL. */

/* Whether ENABLE_FALLBACK is set, to anything. */
bool fallback_aliases_decide(const struct env_file *file);
/* What the aliases say, as a value of DSDN_FALLBACK that lasts until the next call; NULL: no fallback. */
const char *fallback_of_aliases(const struct env_file *file);

#endif
