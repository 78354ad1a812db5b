/* scope.h: options that a command accepts and that only some of its forms use.  Giving one where it has no
 * effect is refused, unless it came from a variable or a file, which several commands may share.
 * A word of a cli_scope can also be two arguments, as in key+add, or the scheme of the first, as in dsdn://. */
#ifndef DSDN_APPS_CLI_SCOPE_H
#define DSDN_APPS_CLI_SCOPE_H

#include "apps/cli/rows.h"

/* What the parser found.  Both arrays are indexed like the rows. */
struct cli_usage {
    const struct cli *cli;
    const struct cli_command *command;
    const struct cli_arguments *arguments;
    const struct cli_rows *rows;
    const bool *typed; /* on the command line */
    const bool *set;   /* from any source; for a flag: it is true */
};

/* USAGE for the first typed option that has no effect. */
int cli_refuse_unused(const struct cli_usage *usage, struct dsdn_error *error);

#endif
