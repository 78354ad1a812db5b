/* context.h: the part of a folder that a build may use.
 *
 * Build tools know nothing of the list in products/storage/patterns/private_files.h.  Those that take a
 * folder whole, the container tools and pip, get a copy without the private files.  The others run in the
 * folder itself, and products/compute/client/deploy/build_watch.h checks that they read none. */
#ifndef DSDN_COMPUTE_CLIENT_IMAGES_CONTEXT_H
#define DSDN_COMPUTE_CLIENT_IMAGES_CONTEXT_H

#include "products/compute/client/images/image.h"

#define CONTEXT_SETTING "build_files"

struct build_context {
    const char *folder;
    const struct word_list *allowed; /* the patterns of CONTEXT_SETTING; may be NULL */
};

/* Copies the context to the new folder `target`, with its links, modes and times.  It also lacks installed
 * packages, and hidden files other than the settings of build tools.  `left_out` gets the names of all that
 * it lacks, a folder's with a slash. */
int context_copy(struct build_context c, const char *target, struct word_list *left_out,
                 struct dsdn_error *error);

/* Lists the private files that a tool has no reason to read: not its own settings, caches or history. */
int context_list_private(struct build_context c, struct word_list *names, struct dsdn_error *error);

/* Fails with the message for a build that needs the file `name`. */
int context_refuse(const char *name, struct dsdn_error *error);

/* Sets image->private_file if one of these files of `folder`, or the file that it leads to, is private. */
int context_note_imports(const char *folder, char *const *names, size_t cnt, struct local_image *image,
                         struct dsdn_error *error);

/* Whether a name matches one of the patterns, which end with NULL. */
bool context_matches(const char *const *patterns, const char *name);

#endif
