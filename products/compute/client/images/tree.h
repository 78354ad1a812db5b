/* tree.h: prepares the folder that becomes a layer.  No walk follows a symbolic link. */
#ifndef DSDN_COMPUTE_CLIENT_IMAGES_TREE_H
#define DSDN_COMPUTE_CLIENT_IMAGES_TREE_H

#include "log/error.h"

#include <fts.h>
#include <limits.h>
#include <time.h>

#define TREE_TIME        1767225600 /* 2026-01-01, when the clock of an exact run starts */
#define TREE_BLOCK_BYTES 4096u

/* Writes PARENT/NAME to `path`, and creates that folder and its parents with mode 0700. */
int tree_make_folder(const char *parent, const char *name, char path[PATH_MAX], struct dsdn_error *error);
/* The same, but it creates only the parents. */
int tree_make_parents(const char *parent, const char *name, char path[PATH_MAX], struct dsdn_error *error);

/* Copies a regular file's content, and whether it is executable. */
int tree_copy_file(const char *from, const char *to, struct dsdn_error *error);
int tree_hash_file(const char *path, uint8_t hash[32], struct dsdn_error *error);

/* Visits in the order of names, and a folder both before and after its content.  `name` is "" for the root,
 * and otherwise starts with a slash.  A visitor returns 0 or an errno value. */
typedef int tree_visitor(void *self, const FTSENT *entry, const char *name);
int tree_walk(const char *root, tree_visitor *visit, void *self, struct dsdn_error *error);

/* The hash of the names and contents of the regular files. */
int tree_hash(const char *root, uint8_t hash[32], struct dsdn_error *error);

struct tree_style {
    time_t time;          /* of everything */
    bool keep_file_times; /* except regular files */
    bool keep_modes;      /* otherwise they become 0644 and 0755 */
};

struct tree_summary {
    uint64_t bytes, padding_bytes; /* of regular files; the padding fills their last blocks */
    time_t newest;
};

/* Makes a tree independent of the umask and the clock, and readable by its owner.  Removes special files and
 * set-ID bits. */
int tree_normalize(const char *root, struct tree_style style, struct tree_summary *summary,
                   struct dsdn_error *error);

/* Removes from `root` what `base` has too, so that an overlay of both equals the original.  If that is
 * impossible, because `root` lacks something of `base`, it changes nothing and names that path in `missing`,
 * which is otherwise "". */
int tree_subtract(const char *root, const char *base, char missing[PATH_MAX], struct dsdn_error *error);

#endif
