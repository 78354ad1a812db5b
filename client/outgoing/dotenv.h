/* dotenv.h: the .env files of applications.  Unlike our own settings, their values may have escapes and span
 * lines. */
#ifndef DSDN_CLIENT_OUTGOING_DOTENV_H
#define DSDN_CLIENT_OUTGOING_DOTENV_H

#include "products/compute/client/images/image.h"

/* The length of the name of an environment variable at the start of `text`. */
size_t variable_name_len(const char *text);

/* Adds NAME=VALUE for each variable of a .env file.  MALFORMED names the line, not its text.
 * `doubtful` gets the names of those whose value has a $NAME, which is not replaced. */
int dotenv_parse(const char *text, struct word_list *variables, struct word_list *doubtful,
                 struct dsdn_error *error);

#endif
