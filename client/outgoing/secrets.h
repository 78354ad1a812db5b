/* secrets.h: recognises keys and passwords.  check.h decides what follows.
 *
 * The files of other tools are known by their usual names and a mark in their content, so a page may show a
 * key.  Any other file counts if it begins with a private key.  The values of a .env are sought in
 * any file. */
#ifndef DSDN_CLIENT_OUTGOING_SECRETS_H
#define DSDN_CLIENT_OUTGOING_SECRETS_H

#include "client/file_content.h"
#include "products/compute/client/images/image.h"

/* Both lists end with NULL.  The case of an extension is ignored. */
bool secrets_name_is(const char *const *patterns, const char *name);
bool secrets_has_extension(const char *const *extensions, const char *path);
/* A dump, database, log, backup or server configuration. */
bool secrets_is_working_file(const char *name);
/* The length of the path up to the slash after a folder such as .git or .ssh, or 0. */
size_t secrets_private_folder(const char *path);

enum credential { CREDENTIAL_NONE, CREDENTIAL_LIKELY, CREDENTIAL_PRIVATE_KEY };

/* `names` are the paths under which the file is known, and end with NULL. */
int secrets_examine(const char *const *names, const struct file_content *content, enum credential *found,
                    struct dsdn_error *error);

/* The same for the hidden files of other tools, such as .env. */
int secrets_examine_hidden(const char *const *names, const struct file_content *content,
                           enum credential *found, struct dsdn_error *error);

/* It starts zeroed.  The two lists have the same length. */
struct secret_values {
    struct word_list texts;
    struct word_list labels; /* "the value of API_KEY from .env", or "the text of .env" */
};

/* Such as .env.example or sample.env. */
bool secrets_is_template(const char *file_name);
/* False also for a template. */
bool secrets_is_dotenv(const char *file_name);
/* Adds the secret values of a .env, and its whole text.  The labels call it `name`. */
int secrets_read_dotenv(struct secret_values *values, const char *path, const char *name,
                        struct dsdn_error *error);
/* Whether a short text has only assignments, and one of a secret value.  This is for what has lost its name.
 */
int secrets_reads_as_dotenv(const struct file_content *content, bool *found, struct dsdn_error *error);
/* The two kinds of texts that can also occur by chance: a whole file, and a value that may be a word. */
bool secrets_is_whole_file(const struct secret_values *values, size_t i);
bool secrets_is_word(const struct secret_values *values, size_t i);
void secret_values_free(struct secret_values *values);

#endif
