/* exclusions.h: decides which names of a tree are left out, by --exclude and .dsdnignore
 * (docs/reference/patterns.md).
 *
 *     exclusions_open(&options, &x, error);
 *     if (!exclusions_match(x, "docs/notes.txt")) ...      for each name, on both sides of a copy
 *     exclusions_check(x, false, error);                    before anything is changed
 *
 * Names may come in any order.  The folders that a name shares with the one before it are not tested again.
 */
#ifndef DSDN_STORAGE_PATTERNS_EXCLUSIONS_H
#define DSDN_STORAGE_PATTERNS_EXCLUSIONS_H

#include "log/error.h"

#include <stdbool.h>
#include <stddef.h>

#define EXCLUSIONS_FILE ".dsdnignore"
enum { EXCLUSIONS_FILE_MAX = 64 << 10 };

/* A local folder or file, which need not exist. */
struct exclusion_root {
    const char *path;
    const char *name; /* its name in the tree; "": it is the tree, and the only root */
};

/* The strings of the patterns and roots outlive the exclusions. */
struct exclusion_options {
    const char *const *patterns, *const *built_in; /* only the former are the user's, and are checked */
    size_t pattern_cnt, built_in_cnt;
    const struct exclusion_root *roots;
    size_t root_cnt;
    const char *address; /* of the tree in a bucket, with a final slash; may be NULL */
    const char *pattern_file; /* its lines apply from the top of the tree; may be NULL */
    bool finds_files; /* each .dsdnignore in, below and above the roots applies, and is left out itself */
    const char *file_name; /* of another tool's files, which are found in place of those; may be NULL */
    bool publishes, deletes; /* what may happen to a name that is not excluded */
    void (*warn)(void *self, const char *subject, const char *text); /* may be NULL */
    void *self;
};

struct exclusions;

/* *out is NULL after a failure. */
int exclusions_open(const struct exclusion_options *options, struct exclusions **out,
                    struct dsdn_error *error);
void exclusions_close(struct exclusions *x);

/* A folder's name ends with a slash.  Once a .dsdnignore cannot be read, everything is excluded, and
 * exclusions_check fails. */
bool exclusions_match(struct exclusions *x, const char *name);
/* exclusions_first_ignored is the first name that a .dsdnignore left out, or NULL. */
const char *exclusions_first_ignored(const struct exclusions *x);
/* exclusions_failure reports a .dsdnignore that could not be read. */
int exclusions_failure(const struct exclusions *x, struct dsdn_error *error);
/* If exclusions_narrow returns true, match the names that would be destroyed once more.  Only a pattern that
 * misses one of those then fails the check. */
bool exclusions_narrow(struct exclusions *x);
/* exclusions_check does so too, and fails with USAGE if a pattern seems to have missed what it was written
 * for.  With `force`, that is a warning. */
int exclusions_check(const struct exclusions *x, bool force, struct dsdn_error *error);

#endif
