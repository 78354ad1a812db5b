/* snapshots.h: the names of the snapshots of /data, and which of them are kept.  Pure functions.
 *
 * A name has the kind and the time in UTC, as in daily-20270131T120000Z.  The bucket's own time would not
 * survive the copy that a change of the key makes. */
#ifndef DSDN_COMPUTE_SERVICE_SNAPSHOTS_H
#define DSDN_COMPUTE_SERVICE_SNAPSHOTS_H

#include "products/storage/buckets/history.h"

enum service_snapshot_kind {
    SERVICE_SNAPSHOT_DAILY,
    SERVICE_SNAPSHOT_DEPLOY,  /* before a new version */
    SERVICE_SNAPSHOT_RESTORE, /* before a restore */
    SERVICE_SNAPSHOT_WEEKLY,  /* exists only for its long lock */
    SERVICE_SNAPSHOT_KINDS
};

void service_snapshot_name(enum service_snapshot_kind kind, uint64_t time_ms,
                           char name[BUCKET_SNAPSHOT_NAME_MAX + 1]);
/* 0: it has no such name. */
uint64_t service_snapshot_time(const struct bucket_snapshot *snapshot);

/* A day has passed since the last daily one, and /data has been saved since then. */
bool service_snapshot_is_due(const struct bucket_history *history, uint64_t saved_ms, uint64_t now_ms);
/* For how long the log is to lock a new one; 0: not at all. */
uint64_t service_snapshot_lock_ms(enum service_snapshot_kind kind);
/* The longest lock has run for a week, or there is none. */
bool service_snapshot_lock_is_due(const struct bucket_history *history, uint64_t now_ms);
/* The oldest without a lock, of those that a kind has too many; or NULL.  They are counted, so none ends
 * merely by its age.  One from before a deployment or a restore stays for at least a week. */
const struct bucket_snapshot *service_snapshot_surplus(const struct bucket_history *history, uint64_t now_ms);

#endif
