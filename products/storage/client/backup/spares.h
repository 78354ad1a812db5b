/* spares.h: finds the bucket of a backup, which is a spare one while its own has lost its index
 * (products/storage/buckets/loss.h).
 *
 * Nothing records that choice.  A night takes the first bucket that can go on, so it returns to its own when
 * the nodes do.  A reader takes the one with the newest snapshot.  Each call sets *top, for folder_release.
 */
#ifndef DSDN_STORAGE_CLIENT_BACKUP_SPARES_H
#define DSDN_STORAGE_CLIENT_BACKUP_SPARES_H

#include "products/storage/client/folders/folders.h"

/* `wanted` names the backup.  For a new spare, it gets the redundancy of the lost bucket if that can be read.
 */
int backup_find_target(struct folders *f, struct folder_bucket *wanted, struct folder_place *top,
                       struct dsdn_error *error);
/* Stores again what only this machine has of the index. */
int backup_mend_index(struct folders *f, const struct folder_place *top, struct dsdn_error *error);

/* `snapshot` and `time_ms` are as for backup_snapshot_at.  NOT_FOUND: there is no such bucket. */
int backup_find_source(struct folders *f, const char *name, const char *snapshot, uint64_t time_ms,
                       struct folder_place *top, struct dsdn_error *error);

#endif
