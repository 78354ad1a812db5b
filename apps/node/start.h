/* start.h: `dsdn-node start NAME DA DIR PORT`, which turns its arguments into the options of `run`
 * (docs/reference/node.md). */
#ifndef DSDN_APPS_NODE_START_H
#define DSDN_APPS_NODE_START_H

#include "apps/cli/cli.h"

enum start_argument { START_NAME, START_DA, START_DIR, START_PORT, START_ARGUMENTS };

/* The variables that it shares with a coordinator. */
extern struct start_settings {
    const char *da_url, *da_namespace, *da_token_file, *coordinator_data;
    uint32_t coordinator_port;
} start_settings;
extern const struct cli_option start_options[];

/* `options` begins with a struct node_options. */
int command_start(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);

/* start_main is cli_main, but also accepts the arguments of `start` without that word. */
int start_main(const struct cli *cli, int argc, char **argv, void *options);

#endif
