/* trust_file.h: the record of trust in the directory of a saved log (docs/formats/audit-state.md).
 *
 * It takes two files.  `ascent` has the highest header and the anchor; it is small and is rewritten in place
 * as heights are read.  `trust` has the rest, and is replaced atomically.  Releases up to 0.4.0 know only
 * `ascent`, and mark it as theirs whenever they use the directory.  All that was in `trust` is then void,
 * except for a conflict. */
#ifndef DSDN_AUDIT_HEIGHTS_TRUST_FILE_H
#define DSDN_AUDIT_HEIGHTS_TRUST_FILE_H

#include "products/audit/decide/trust.h"

enum trust_file_state { TRUST_FILE_MISSING, TRUST_FILE_DAMAGED, TRUST_FILE_READ };

/* Fills *t in any case.  The anchor comes back as ANCHOR_PRIOR, if there is one.  The log of an earlier
 * release has no vouch, and is exact only above its highest header.  `error` says which file is damaged. */
enum trust_file_state trust_file_load(const char *dir, struct trust *t, struct dsdn_error *error);

/* Both are durable when they return.  The second leaves `ascent` as it is. */
int trust_file_save(const char *dir, const struct trust *t, struct dsdn_error *error);
int trust_file_save_rest(const char *dir, const struct trust *t, struct dsdn_error *error);

/* Opens `ascent`, which must exist, and rewrites it without waiting for the disk. */
int trust_file_open_top(const char *dir, int *fd, struct dsdn_error *error);
int trust_file_write_top(const char *dir, int fd, const struct trust *t, struct dsdn_error *error);

#endif
