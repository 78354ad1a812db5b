/* surroundings.h: what the user's folders say about the files that are sent: the secrets in their .env
 * files, and what .gitignore and .dockerignore list.
 *
 * A layer of packages or of a container has lost the names of the user's files.  Such a file is therefore
 * traced back to its original by its content. */
#ifndef DSDN_CLIENT_OUTGOING_SURROUNDINGS_H
#define DSDN_CLIENT_OUTGOING_SURROUNDINGS_H

#include "client/dsdn.h"
#include "client/outgoing/secrets.h"
#include "products/storage/patterns/exclusions.h"
#include "views/reports/report.h"

enum ignore_file { IGNORE_GIT, IGNORE_DOCKER, IGNORE_FILES };
extern const char *const ignore_file_names[IGNORE_FILES];

struct surroundings {
    const struct dsdn_options *client;
    report_words *words;
    struct exclusions *allowed; /* the patterns of build_files; NULL: none.  Its owner closes it */
    struct secret_values values;
    struct word_list dotenvs; /* that have been read */
    struct word_list unread;  /* of each that is damaged: its name, and why */
    struct original *originals;
    size_t original_cnt, original_cap;
    bool originals_are_sorted;
    char folder[PATH_MAX]; /* to which the lists belong */
    struct exclusion_root root;
    struct exclusions *lists[IGNORE_FILES]; /* NULL: it does not count */
};

/* The client gets the warnings, and may be NULL. */
static inline struct surroundings surroundings_for(const struct dsdn_options *client)
{
    return (struct surroundings){.client = client, .words = client ? client->translate : NULL};
}

void surroundings_warn(const struct surroundings *s, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* surroundings_learn reads the .env files in a folder and above it, up to the top of a Git repository.  With
 * `descends` it also reads those below it, and notes every file as a possible original, whose name begins
 * with `prefix`.  A .env that is closed to this user gives a warning. */
int surroundings_learn(struct surroundings *s, const char *folder, const char *prefix, bool descends,
                       struct dsdn_error *error);
/* The working folder, and the folder of a file.  They do not descend, and `file` may be NULL. */
int surroundings_learn_here(struct surroundings *s, struct dsdn_error *error);
int surroundings_learn_beside(struct surroundings *s, const char *file, struct dsdn_error *error);
void surroundings_free(struct surroundings *s);

/* Sets *name to that of the user's file with this content, or to NULL.  `path` decides between several. */
int surroundings_trace(struct surroundings *s, const char *path, const struct file_content *content,
                       const char **name, struct dsdn_error *error);

/* surroundings_enter opens the lists of a folder, in place of earlier ones. */
void surroundings_enter(struct surroundings *s, const char *folder);
void surroundings_enter_git(struct surroundings *s, const char *folder); /* only that list */
void surroundings_drop_list(struct surroundings *s, enum ignore_file list);
/* The length of the listed part of a name, which may be a folder with its slash.  0: it is not listed. */
size_t surroundings_listed(struct surroundings *s, enum ignore_file list, const char *name);

#endif
