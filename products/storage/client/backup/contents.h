/* contents.h: the files that a snapshot really has, in either mode, whatever its record says of them.
 *
 * Nothing is written to the disk, since a thief may have made the snapshot. */
#ifndef DSDN_STORAGE_CLIENT_BACKUP_CONTENTS_H
#define DSDN_STORAGE_CLIENT_BACKUP_CONTENTS_H

#include "products/storage/client/backup/restic.h"
#include "products/storage/client/backup/standard.h"

enum { BACKUP_SAMPLE_FILES = 3, BACKUP_SAMPLE_BYTES = 4 << 20 /* of each, at most */ };

/* The caller sets the first group and zeroes the rest. */
struct backup_contents {
    struct folders *f;
    struct folder_place *state; /* the whole bucket in the snapshot */
    const struct backup_record *record;
    const struct restic_host *restic;
    struct backup_standard *standard; /* gets the `size` of each folder */
    bool restores;                    /* random files of those folders, or without folders of all */

    uint64_t restored; /* files */
};

int backup_contents_read(struct backup_contents *contents, struct dsdn_error *error);
/* False for the name of a database's companion, which comes and goes. */
bool backup_size_counts(const char *name);

#endif
