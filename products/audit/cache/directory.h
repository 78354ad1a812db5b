/* directory.h: where the cache of a log is kept, and for how long. */
#ifndef DSDN_AUDIT_CACHE_DIRECTORY_H
#define DSDN_AUDIT_CACHE_DIRECTORY_H

#include "products/audit/derive/source.h"

#define CACHE_PATH_MAX (INPUT_DIR_MAX + 64u)

/* The files in one directory come from one program, catalogue, genesis and starting state, and had the same checks. */
struct cache_directory {
    char path[INPUT_DIR_MAX];
    uint64_t begin; /* the first batch after the starting state */
};

/* An archive, or the proofs and batches of a data directory.  Any write to them alters `changes`. */
struct cache_files {
    uint64_t bytes, changes;
};
struct cache_files cache_files_of(const struct input *in);

/* Creates $XDG_CACHE_HOME/dsdn/NAME, as in the XDG Base Directory Specification. */
bool cache_home_make(char dir[INPUT_DIR_MAX], const char *name);

/* Creates the directory of an input, below --state or in the user's cache.  False: this input gets none. */
bool cache_directory_make(struct cache_directory *d, const struct input *in);

/* Mentions --state if the log is too large to get a directory without it. */
void cache_directory_suggest(const struct input *in);

/* The path of the file NUMBER.KIND. */
void cache_directory_file(const struct cache_directory *d, uint64_t number, const char *kind,
                          char path[CACHE_PATH_MAX]);

/* Deletes the least recently used directories beside this one while all of them exceed the size limit. */
void cache_directory_evict_others(const struct cache_directory *d);

#endif
