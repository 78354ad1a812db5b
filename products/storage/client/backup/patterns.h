/* patterns.h: compares the patterns of plans, without the files that they apply to. */
#ifndef DSDN_STORAGE_CLIENT_BACKUP_PATTERNS_H
#define DSDN_STORAGE_CLIENT_BACKUP_PATTERNS_H

#include "products/storage/client/backup/plan.h"
#include "log/lines.h"

/* It reports each pattern that excludes.  Its digest also covers the exceptions that override it, so a plan
 * whose digests another plan has too leaves out no more than that one. */
void backup_patterns_each(const struct backup_plan *plan,
                          void (*each)(void *self, struct dsdn_line pattern, uint64_t digest), void *self);
/* Of all of them.  0: there are none. */
uint64_t backup_patterns_digest(const struct backup_plan *plan);

#endif
