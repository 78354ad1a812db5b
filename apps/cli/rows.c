#include "apps/cli/rows.h"

#include <stdlib.h>
#include <string.h>

size_t cli_row_index(const struct cli_rows *rows, const struct cli_option *option)
{
    size_t i = 0;
    while (i < rows->cnt && rows->items[i] != option) i++;
    return i;
}

/* `bits` 0: the whole list. */
static void add_list(struct cli_rows *rows, const struct cli_option *list, uint64_t bits)
{
    if (cli_row_index(rows, list) < rows->cnt) return;
    for (const struct cli_option *o = list; o->name; o++) {
        if (rows->cnt == CLI_ROWS_MAX) abort(); /* depends on the tables, not on input */
        if (!bits || o->commands & bits) rows->items[rows->cnt++] = o;
    }
}

static void add_lists(struct cli_rows *rows, const struct cli_command *command)
{
    for (size_t i = 0; i < CLI_LISTS_MAX && command->options[i]; i++) add_list(rows, command->options[i], 0);
}

struct cli_rows cli_rows_of(const struct cli *cli, const struct cli_command *command)
{
    struct cli_rows rows = {.cnt = 0};
    add_lists(&rows, command);
    add_list(&rows, cli->options, command->bit);
    return rows;
}

struct cli_rows cli_rows_all(const struct cli *cli)
{
    struct cli_rows rows = {.cnt = 0};
    for (const struct cli_command *c = cli->commands; c->name; c++) add_lists(&rows, c);
    add_list(&rows, cli->options, 0);
    return rows;
}

bool cli_takes(const struct cli *cli, const struct cli_command *command, const struct cli_option *option)
{
    const struct cli_rows rows = cli_rows_of(cli, command);
    return cli_row_index(&rows, option) < rows.cnt;
}

bool cli_has_list(const struct cli_command *command, const struct cli_option *list)
{
    for (size_t i = 0; i < CLI_LISTS_MAX; i++)
        if (command->options[i] == list) return true;
    return false;
}

int cli_summary_len(const struct cli_option *option)
{
    return (int)strcspn(option->doc, "\n");
}
