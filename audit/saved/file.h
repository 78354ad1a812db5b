/* file.h: the one form in which an audit saves its progress (docs/formats/audit-state.md).
 *
 * It is a JSON object that names the program that wrote it, and ends with its own hash.  Another release may
 * have checked less, so its progress is outdated: the work is done again, and nothing is taken over.
 *
 *   snapshot.h   a state, and what was found up to it
 *   series.h     the snapshots of a saved log
 *   resume.c     the snapshot of an interrupted run
 *   ranges.c     the finished ranges of a parallel audit, which need no state
 *   heights/bookmark.h   how far stored proofs have been read */
#ifndef DSDN_AUDIT_SAVED_FILE_H
#define DSDN_AUDIT_SAVED_FILE_H

#include "log/io.h"
#include "log/json.h"
#include "log/json_value.h"

#define SAVED_FORMAT 4u /* raise it whenever an audit finds something that it did not find before */

/* The caller adds its members between these two.  saved_write replaces the file atomically and durably, and
 * frees the text. */
void saved_begin(struct dsdn_text *text);
int saved_write(struct dsdn_text *text, const char *path, struct dsdn_error *error);
int saved_write_by(const struct dsdn_io *io, struct dsdn_text *text, const char *path,
                   struct dsdn_error *error);

/* NOT_FOUND; FORMAT if it is outdated; MALFORMED if it is damaged.  Unload the document after a success. */
int saved_read(const char *path, struct dsdn_json_document *document, struct dsdn_error *error);

/* The same, but the caller refuses a file whose hash is wrong, since it may find a more exact cause. */
int saved_parse(const char *path, struct dsdn_json_document *document, bool *intact,
                struct dsdn_error *error);

/* Fails with MALFORMED, for a member that is missing or makes no sense. */
int saved_damaged(const char *path, struct dsdn_error *error);

bool member_number(const json_t *object, const char *key, uint64_t *number);
bool member_hash(const json_t *object, const char *key, uint8_t hash[32]);

#endif
