/* overlap.h: keeps two runs that write to one bucket at the same time from harming each other.
 *
 * Machines that share a bucket have their timers at the same minute, and the bucket merges their writes key
 * by key.  A lease would outlast a killed night and cost a commit, so a run checks afterwards instead:
 *
 *   - It replaces the record only if that is still the one which it has read.  Of two runs, one therefore
 *     wins, and the other starts again from the winner's record.
 *   - What restic wants to delete is part of that transaction, so the loser deletes nothing.
 *   - If another process has committed meanwhile, the run verifies that its own paths are as it has left
 * them, before the record and again after the snapshot.  If they are not, it starts again. */
#ifndef DSDN_STORAGE_CLIENT_BACKUP_OVERLAP_H
#define DSDN_STORAGE_CLIENT_BACKUP_OVERLAP_H

#include "products/storage/client/backup/record.h"

/* 0 if the bucket has no commit yet. */
uint64_t backup_head_generation(const struct folders *f, const struct folder_place *top);
/* Whether another machine has committed after that generation. */
bool backup_head_has_moved(const struct folder_place *top, uint64_t generation);

/* As folder_finish, except that a write may have lost against another machine's. */
int backup_flush(struct folders *f, struct dsdn_error *error);
/* Writes the record and deletes the keys, which may be NULL, and returns once the log has that.  EXISTS:
 * another run has written the record since it was read, so neither has happened. */
int backup_publish_record(struct folders *f, const struct folder_place *top, struct backup_record *record,
                          const struct word_list *deleted, struct dsdn_error *error);

/* For the plain mode.  EXISTS: another machine has changed the result's entries after that generation. */
int backup_check_undisturbed(struct folders *f, const struct folder_place *top,
                             const struct backup_result *result, uint64_t generation,
                             struct dsdn_error *error);
/* The bucket keeps a copy of each write that has lost.  A backup has no use for its own. */
int backup_remove_own_conflicts(struct folders *f, const struct folder_place *top, struct dsdn_error *error);

uint64_t backup_steady_ms(void);
/* Waits for a random time, so that two runs which have disturbed each other do not do so again. */
int backup_give_way(struct folders *f, unsigned attempt, uint64_t attempt_ms, struct dsdn_error *error);

#endif
