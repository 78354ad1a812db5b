/* surroundings.h: what the user's folders say about the files that are sent: the secrets in their .env
 * files, and what .gitignore and .dockerignore list.
 *
 * A layer of packages or of a container has lost the names of the user's files.  Such a file is therefore
 * traced back to its original by its content. */
#ifndef DSDN_CLIENT_DEPLOY_SURROUNDINGS_H
#define DSDN_CLIENT_DEPLOY_SURROUNDINGS_H

#include "client/agent.h"
#include "client/deploy/secrets.h"
#include "sinks/patterns/exclusions.h"

enum ignore_file { IGNORE_GIT, IGNORE_DOCKER, IGNORE_FILES };
extern const char *const ignore_file_names[IGNORE_FILES];

/* Set `client`, and zero the rest. */
struct surroundings {
    const struct dsdn *client;
    struct exclusions *allowed; /* the patterns of build_files; NULL: none.  Its owner closes it */
    struct secret_values values;
    struct word_list dotenvs; /* that have been read */
    struct original *originals;
    size_t original_cnt, original_cap;
    bool originals_are_sorted;
    char folder[PATH_MAX]; /* to which the lists belong */
    struct exclusion_root root;
    struct exclusions *lists[IGNORE_FILES]; /* NULL: it does not count */
};

/* surroundings_learn reads the .env files in a folder and above it, up to the top of a Git repository.  With
 * `descends` it also reads those below it, and notes every file as a possible original, whose name begins
 * with `prefix`.  A .env that cannot be read gives a warning. */
int surroundings_learn(struct surroundings *s, const char *folder, const char *prefix, bool descends,
                       struct dsdn_error *error);
void surroundings_free(struct surroundings *s);

/* Sets *name to that of the user's file with this content, or to NULL.  `path` decides between several. */
int surroundings_trace(struct surroundings *s, const char *path, const struct file_content *content,
                       const char **name, struct dsdn_error *error);

/* surroundings_enter opens the lists of a folder, in place of earlier ones. */
void surroundings_enter(struct surroundings *s, const char *folder);
void surroundings_drop_list(struct surroundings *s, enum ignore_file list);
/* The length of the listed part of a name, which may be a folder with its slash.  0: it is not listed. */
size_t surroundings_listed(struct surroundings *s, enum ignore_file list, const char *name);

#endif
