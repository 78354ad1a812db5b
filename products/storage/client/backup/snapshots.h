/* snapshots.h: the snapshots that `dsdn backup` takes.  Their names say how long they are kept and whether
 * they are complete, as in backup-20260131T031500Z-30d-incomplete, so that any machine can tell. */
#ifndef DSDN_STORAGE_CLIENT_BACKUP_SNAPSHOTS_H
#define DSDN_STORAGE_CLIENT_BACKUP_SNAPSHOTS_H

#include "products/storage/client/folders/folders.h"
#include "products/storage/buckets/history.h"

struct backup_label {
    uint64_t keep_ms; /* whole seconds */
    bool complete;
};

void backup_name_write(uint64_t time_ms, struct backup_label label, char name[BUCKET_SNAPSHOT_NAME_MAX + 1]);
/* False: it is the name of another snapshot. */
bool backup_name_read(const char *name, struct backup_label *label);
/* Two backups in one second get different names. */
int backup_name_choose(struct folders *f, struct bucket *bucket, uint64_t time_ms, struct backup_label label, char name[BUCKET_SNAPSHOT_NAME_MAX + 1], struct dsdn_error *error);

/* These two return NULL if there is none.  `complete`: only those count. */
const struct bucket_snapshot *backup_newest_before(const struct bucket_history *history, uint64_t generation, bool complete);
const struct bucket_snapshot *backup_newest_complete(const struct bucket_history *history);
/* The one of that name, or with NULL the last backup until that time.  NULL: there is none. */
const struct bucket_snapshot *backup_snapshot_at(const struct bucket_history *h, const char *name,
                                                 uint64_t time_ms);
/* The newest backup and the newest complete one never expire. */
bool backup_has_expired(const struct bucket_history *history, const struct bucket_snapshot *snapshot,
                        uint64_t now_ms);

/* backup_delete_expired goes by the log's time, and returns once the log has the deletions.  It spares the
 * snapshots that a dispute keeps, and the last one before a database became a gap. */
int backup_delete_expired(struct folders *f, struct bucket *bucket, uint64_t *deleted,
                          struct dsdn_error *error);

#endif
