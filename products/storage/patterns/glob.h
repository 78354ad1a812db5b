/* glob.h: matches a path against one glob, by the rules of .gitignore.
 *
 * fnmatch(3) matches each component, and a component of two or more stars stands for any number of them.  The
 * time is at most the product of the two lengths.  The result does not depend on the locale: ? and classes
 * match a byte or a UTF-8 character. */
#ifndef DSDN_STORAGE_PATTERNS_GLOB_H
#define DSDN_STORAGE_PATTERNS_GLOB_H

#include <stdbool.h>
#include <stddef.h>

/* One component of a path. */
struct glob_name {
    char *text;
    char *composed; /* in NFC; NULL if the text is ASCII, or not UTF-8 */
    char *folded;   /* without case */
    size_t len, folded_len;
};

/* False: out of memory. */
bool glob_name_init(struct glob_name *name, const char *text, size_t len);
void glob_name_free(struct glob_name *name);

struct glob_path {
    const struct glob_name *names;
    size_t cnt; /* at least 1 */
    bool is_folder;
};

struct glob;

/* The result is for free().  NULL: out of memory. */
struct glob *glob_new(const char *text, bool ignores_case);
/* glob_matches tests the path itself, not the folders that it is in. */
bool glob_matches(const struct glob *glob, struct glob_path path);

/* glob_token_len is the length of the class, escaped character or byte that a non-empty text begins with. */
size_t glob_token_len(const char *text);

#endif
