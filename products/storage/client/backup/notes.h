/* notes.h: short secret records in the log, which only the account's own key can write or remove
 * (docs/formats/backup.md#the-standard).  All within a call.
 *
 * A note is cut into the manifests of empty objects, so it needs no node and no rent.  A new version is
 * declared before the old ones are erased, and the newest whole one counts. */
#ifndef DSDN_STORAGE_CLIENT_BACKUP_NOTES_H
#define DSDN_STORAGE_CLIENT_BACKUP_NOTES_H

#include "client/agent.h"
#include "log/json.h"

struct note_row {
    uint8_t name[32], manifest[32];
};

/* It appends the note, padded with zeros, or nothing if there is none. */
int backup_note_read(struct dsdn *a, struct dsdn_view subject, struct dsdn_text *note,
                     struct dsdn_error *error);

/* These two need the lock of writers. */
int backup_note_write(struct dsdn *a, struct dsdn_view subject, struct dsdn_view note,
                      struct dsdn_error *error);
int backup_note_declare_row(struct dsdn *a, const struct note_row *row, struct dsdn_error *error);

#endif
