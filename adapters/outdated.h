/* outdated.h: a celestia-node refuses the headers of an app version that it does not know.  Its head then
 * stands still, while it goes on posting blobs through a consensus node. */
#ifndef DSDN_ADAPTERS_OUTDATED_H
#define DSDN_ADAPTERS_OUTDATED_H

#include <stdbool.h>
#include <string.h>

#define CELESTIA_OUTDATED_ADVICE                                                                             \
    "update celestia-node: an outdated one stops at the first block of a new app version"

/* Whether an error of the node is that refusal. */
static inline bool celestia_says_outdated(const char *message)
{
    return strstr(message, "node supports up to version") != NULL;
}

#endif
