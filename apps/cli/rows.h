/* rows.h: which options a command takes, whether by its lists or by its bit. */
#ifndef DSDN_APPS_CLI_ROWS_H
#define DSDN_APPS_CLI_ROWS_H

#include "apps/cli/cli.h"

#define CLI_ROWS_MAX 512u /* options of one program */

struct cli_rows {
    const struct cli_option *items[CLI_ROWS_MAX + 1]; /* ends with NULL */
    size_t cnt;
};

/* A loop in which `o` points to each option. */
#define CLI_EACH(o, rows) \
    for (const struct cli_option *const *o##_at = (rows).items, *(o); ((o) = *o##_at); o##_at++)

/* The options of a command, in the order of its help. */
struct cli_rows cli_rows_of(const struct cli *cli, const struct cli_command *command);
/* Every option of the program, once. */
struct cli_rows cli_rows_all(const struct cli *cli);
/* Returns rows->cnt if the option is not there. */
size_t cli_row_index(const struct cli_rows *rows, const struct cli_option *option);
bool cli_takes(const struct cli *cli, const struct cli_command *command, const struct cli_option *option);
bool cli_has_list(const struct cli_command *command, const struct cli_option *list);

/* The length of the part of option->doc that --help and messages show, for "%.*s". */
int cli_summary_len(const struct cli_option *option);

#endif
