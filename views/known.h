/* known.h: a list of hashes or keys that an auditor keeps in a file, such as those of --known and --rules.
 *
 * Each line begins with 64 hex digits, and the rest of it is a comment.  So the output of sha256sum will do.
 */
#ifndef DSDN_VIEWS_KNOWN_H
#define DSDN_VIEWS_KNOWN_H

#include "log/error.h"

/* Zeroed, it is empty. */
struct known {
    uint8_t (*sorted)[32];
    size_t cnt;
    uint64_t stamp[4]; /* of the file, when known_refresh last tried it */
};

/* Where a list comes from.  A NULL path is no file. */
struct known_file {
    const char *path;
    const char *option, *entry; /* for messages: "--known", "the ID or key" */
};

/* Replaces the list, which stays as it was after a failure.  USAGE names the file and the line. */
int known_load(struct known *known, struct known_file file, struct dsdn_error *error);
/* The same if the file has changed since the last call.  A pipe is left alone. */
int known_refresh(struct known *known, struct known_file file, struct dsdn_error *error);
void known_free(struct known *known); /* leaves it zeroed */

int known_order(const void *a, const void *b);
bool known_lists(const struct known *known, const uint8_t value[32]);

#endif
