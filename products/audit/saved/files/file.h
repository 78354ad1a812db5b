/* file.h: the one form in which an audit saves its progress (docs/formats/audit-state.md).
 *
 * It is a JSON object that names the program that wrote it, and ends with its own hash.  Another release may
 * have checked less, so its progress is outdated: the work is done again, and nothing is taken over.
 *
 *   snapshot.h              a range from the base, and its last state
 *   series.h                the snapshots of a saved log
 *   check/resume.c          the snapshot of an interrupted run
 *   parallel/unfinished.c   the ranges of an interrupted parallel audit, which need no state
 *   heights/bookmark.h      how far stored proofs have been read */
#ifndef DSDN_AUDIT_SAVED_FILES_FILE_H
#define DSDN_AUDIT_SAVED_FILES_FILE_H

#include "products/audit/saved/files/members.h"
#include "log/io.h"

#define SAVED_FORMAT 5u

/* The caller adds its members between these two.  saved_write replaces the file atomically, and frees the
 * text. */
void saved_begin(struct dsdn_text *text);
int saved_write(const struct dsdn_io *io, struct dsdn_text *text, const char *path, struct dsdn_error *error);

/* A writer with this waits for no disk.  A power loss may leave the file damaged, which its reader notices.
 */
const struct dsdn_io *saved_without_syncs(void);

/* NOT_FOUND; FORMAT if it is outdated; MALFORMED if it is damaged.  Unload the document after a success. */
int saved_read(const char *path, struct dsdn_json_document *document, struct dsdn_error *error);

/* Fails with MALFORMED, for a member that is missing or makes no sense. */
int saved_damaged(const char *path, struct dsdn_error *error);

#endif
