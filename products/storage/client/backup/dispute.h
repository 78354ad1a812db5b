/* dispute.h: the paths of a record that two machines have backed up (writer.h).
 *
 * A dispute keeps two snapshots: the last one before it began, and the last one before the path changed hands
 * most recently.  With the newest snapshot, that is the last state of either machine, however long the owner
 * takes to choose. */
#ifndef DSDN_STORAGE_CLIENT_BACKUP_DISPUTE_H
#define DSDN_STORAGE_CLIENT_BACKUP_DISPUTE_H

#include "products/storage/client/backup/record.h"

/* Begins a dispute, or notes that the path has changed hands again. */
int backup_dispute_add(struct folders *f, const struct folder_place *top, struct backup_record *record,
                       const char *path, const char *why, struct dsdn_error *error);
/* Ends the disputes about a path and all that is in it.  False: there was none. */
bool backup_dispute_remove(struct backup_record *record, const char *path);
/* Ends those about paths that the record no longer has. */
void backup_dispute_prune(struct backup_record *record);
bool backup_dispute_keeps(const struct backup_record *record, const char *snapshot);

/* Warns of each dispute that touches a path, with the snapshots to choose from.  Returns the path of one of
 * them, or NULL. */
const char *backup_dispute_warn(struct folders *f, const struct backup_record *record, const char *path);
/* INCOMPLETE, with the way to end the dispute about that path. */
int backup_dispute_fail(const char *path, struct dsdn_error *error);

#endif
