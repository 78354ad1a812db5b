/* env_file.h: a file of NAME=value lines, as other tools read them: comments after #, `export` before a name,
 * values in single or double quotes. */
#ifndef DSDN_LOG_SYSTEM_ENV_FILE_H
#define DSDN_LOG_SYSTEM_ENV_FILE_H

#include "log/lines.h"

struct env_file;

/* env_file_load reads path; NULL: .env.mainnet, else .env of the working directory, else none (*file is then
 * NULL).  It is kept until the process ends.  NOT_FOUND for a path that was given; MALFORMED names the line,
 * not its text: it may be a secret. */
int env_file_load(const char *path, struct env_file **file, struct dsdn_error *error);

/* The names that a program reads. */
struct env_names {
    bool (*has)(const void *self, const char *name);
    const void *self;
};

/* env_file_load_own is the same, but a file that is found, or is called .env, is shared with other programs.
 * Their lines are skipped, whatever their syntax. */
int env_file_load_own(const char *path, const struct env_names *own, struct env_file **file,
                      struct dsdn_error *error);

/* env_file_free ends that earlier, and with it all of its values.  `file` may be NULL. */
void env_file_free(struct env_file *file);

/* env_file_found gives the name of a file that was not named but found in the working directory, and otherwise NULL. */
const char *env_file_found(const struct env_file *file);

/* The value of a name, NULL without one; `file` may be NULL. */
const char *env_file_value(const struct env_file *file, const char *name);

/* env_text_find looks a name up in the text of such a file, and skips malformed lines.  False: it is unset or
 * empty.  Unlike the functions above, it is thread-safe. */
bool env_text_find(const char *text, const char *wanted, struct dsdn_line *found);

#endif
