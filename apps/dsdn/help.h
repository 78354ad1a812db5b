/* help.h: the short help of `dsdn`.  It shows parts of the same tables that `--help` shows in full. */
#ifndef DSDN_APPS_DSDN_HELP_H
#define DSDN_APPS_DSDN_HELP_H

#include "apps/cli/cli.h"

/* help_or_run answers an empty command line, `help options` and `help COMMAND [SUBCOMMAND]`, and leaves all
 * else to cli_run. */
int help_or_run(const struct cli *cli, int argc, char **argv, void *options, struct dsdn_error *error);

#endif
