/* restore.h: makes the tree of a backup's snapshot.  Each gap, whether the backup or the restore has left it,
 * is a failure among the events of `f`. */
#ifndef DSDN_STORAGE_CLIENT_BACKUP_RESTORE_H
#define DSDN_STORAGE_CLIENT_BACKUP_RESTORE_H

#include "products/storage/client/backup/restic.h"

struct backup_source {
    struct folders *f;
    struct folder_place *state; /* the whole bucket in the snapshot */
    const char *snapshot;
    const char *folder; /* the key of the part that is wanted; "": all */
    const struct restic_host *restic;
    uint32_t space; /* the number of the bucket's space, for advice */
};

/* `target` must be missing or empty, unless f->options.force is set.  USAGE: f->options.deletes could remove
 * what the backup does not cover. */
int backup_restore(const struct backup_source *source, const char *target, struct dsdn_error *error);
/* For one who has copied the snapshot in another way. */
int backup_report_gaps(const struct backup_source *source, struct dsdn_error *error);

#endif
