/* series.h: snapshots along a log, in DIR/audited, so that an audit starts near the batches that it is asked
 * for.
 *
 * Each comes from an audit that began at the genesis, and is named by its number of batches.  It may be taken
 * before its last batch is final, so it is used only if the log still has that batch.  The series is thinned
 * to a limit after each new one.  Any failure here costs only time. */
#ifndef DSDN_AUDIT_SAVED_FILES_SERIES_H
#define DSDN_AUDIT_SAVED_FILES_SERIES_H

#include "products/audit/saved/files/snapshot.h"

/* Zeroed, but for the first three members. */
struct series {
    struct rules rules;
    const char *dir;
    bool lasts;           /* the directory is that of --state */
    uint64_t saved_bytes; /* of the batches before the snapshot that was last restored or taken */
    uint64_t due_ms;      /* without --state: the time of the next one */
};

/* Restores the newest snapshot of this log with at most `latest` batches, as snapshot_restore does. */
bool series_restore(struct series *s, struct dsdn_source *log, uint64_t latest, struct range *past);

/* Takes a snapshot if one is due.  The first `settled` batches are final.  `is_last`: no later state will be
 * final by the end of the run. */
void series_offer(struct series *s, const struct audited *done, struct dsdn_engine *engine, uint64_t settled,
                  bool is_last);

/* A range takes snapshots in the same way, in a directory of its own.  This moves them into the series, as
 * snapshot_adopt does.  They are not durable. */
void series_adopt(struct series *s, const struct range *chain, const char *dir, uint64_t settled);

/* Names the newest snapshot with at most `latest` batches, without reading it. */
bool series_newest(const struct series *s, uint64_t latest, struct snapshot_files *files);

#endif
