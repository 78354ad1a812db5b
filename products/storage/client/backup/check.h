/* check.h: `backup --check` (docs/reference/backups.md#the-check).
 *
 *     choice.h     finds a snapshot that fulfils the plan, which the server publishes
 *     standard.h   compares that plan with what the owner has accepted
 *     contents.h   measures the snapshot's files, and restores a few
 *
 * The standard first rises with the snapshots since the last check.  It is stored also if the check fails, so
 * that it outlasts their locks.  Whatever is below it fails the check, with any key.
 *
 * A command needs no acceptance if it was given with the key that checks, since whoever has that key could
 * accept it too.  What happens to the files always does.  A server cannot read what its owner has accepted,
 * so its own check compares the files only with those of the last days. */
#ifndef DSDN_STORAGE_CLIENT_BACKUP_CHECK_H
#define DSDN_STORAGE_CLIENT_BACKUP_CHECK_H

#include "products/storage/client/backup/choice.h"
#include "products/storage/client/backup/restic.h"
#include "products/storage/client/backup/standard.h"

/* Keeps the bytes of a standard where no server can change them. */
struct standard_store {
    void *self;
    int (*load)(void *self, struct dsdn_text *bytes, struct dsdn_error *error);
    int (*save)(void *self, struct dsdn_view bytes, struct dsdn_error *error);
};

/* The caller sets the first group and zeroes the rest. */
struct backup_check {
    struct backup_choice choice;
    const struct restic_host *restic;
    const struct standard_store *store; /* NULL: the key is a server's */
    uint64_t enrolled_ms;               /* if it is delegated */
    bool accepts;                       /* the backup as it is becomes the standard */

    struct word_list findings; /* sentences about what is below the standard */
    uint64_t sampled_packs, restored_files;
    bool has_saved, has_accepted;
};

/* INCOMPLETE, with the reason.  Findings are also warnings of `f`, unless they are accepted. */
int backup_check(struct backup_check *check, struct dsdn_error *error);
/* After backup_choose, this warns if the plan or the sizes are below the standard. */
void backup_warn_of_weakening(struct backup_check *check);
void backup_check_free(struct backup_check *check);

#endif
