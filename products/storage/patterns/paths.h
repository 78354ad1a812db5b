/* paths.h: relates paths that people type to the folder in which patterns apply. */
#ifndef DSDN_STORAGE_PATTERNS_PATHS_H
#define DSDN_STORAGE_PATTERNS_PATHS_H

#include <limits.h>
#include <stdbool.h>

/* pattern_path_clean removes repeated slashes, "." and "NAME/..".  A leading "./" becomes "/". */
void pattern_path_clean(char *path);

/* pattern_path_resolve makes a path absolute, starting from the folder `from`.  It expands ~ and $HOME, and
 * resolves links as far as the folders before the last slash exist.  False: the result is too long. */
bool pattern_path_resolve(const char *from, const char *path, char out[PATH_MAX]);

/* If a path begins with the last components of `top`, which ends with a slash, this returns the rest, from
 * its slash on.  Otherwise NULL. */
const char *pattern_path_after_top(const char *path, const char *top);

/* pattern_path_exists tests a name in a folder, with and without its backslashes. */
bool pattern_path_exists(const char *folder, const char *name);

#endif
