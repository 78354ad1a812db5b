/* scope.h: options that a command accepts and that only some of its forms use.  Giving one where it has no
 * effect draws a warning, not an error, because scripts written for earlier releases must keep working.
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
    const bool *typed; /* on the command line; variables are often shared between programs, so they draw none */
    const bool *set;   /* from any source; for a flag: it is true */
};

/* Prints one line for each typed option that has no effect. */
void cli_warn_unused(const struct cli_usage *usage, FILE *out);

#endif
