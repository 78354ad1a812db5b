/* complete.c: what makes shells complete a program, from its own tables. */
#include "apps/cli/rows.h"

#include <string.h>

/* As one word between single quotes; control characters do not come from tables. */
static void put_quoted(FILE *out, const char *text, size_t len)
{
    fputc('\'', out);
    for (; len--; text++) {
        if (*text == '\'')
            fputs("'\\''", out);
        else
            fputc(*text, out);
    }
    fputc('\'', out);
}

static size_t first_sentence(const char *text)
{
    return strcspn(text, ".\n");
}

static bool is_path(const char *words)
{
    return strcmp(words, "FILE") == 0 || strcmp(words, "DIR") == 0;
}

/* `command` NULL: only --help. */
static void put_options(const struct cli *cli, const struct cli_command *command, FILE *out)
{
    if (command) {
        const struct cli_rows rows = cli_rows_of(cli, command);
        CLI_EACH(o, rows) fprintf(out, "--%s ", o->name);
    }
    fputs("--help", out);
}

/* The name of the function that completes in bash. */
static void name_function(const struct cli *cli, char name[64])
{
    snprintf(name, 64, "_%s", cli->program);
    for (char *c = name; *c; c++)
        if (*c == '-') *c = '_';
}

/* Where nothing matches, -o default offers files. */
static void bash(const struct cli *cli, FILE *out)
{
    char name[64];
    name_function(cli, name);
    fprintf(out,
            "%s() {\n    local word=${COMP_WORDS[COMP_CWORD]} options words\n    case ${COMP_WORDS[1]} in\n",
            name);
    const struct cli_command *rest = NULL;
    for (const struct cli_command *c = cli->commands; c->name; c++) {
        if (!*c->name) {
            rest = c;
            continue;
        }
        fprintf(out, "    %s) options='", c->name);
        put_options(cli, c, out);
        fputs("' ;;\n", out);
    }
    fputs("    *) options='", out);
    put_options(cli, rest, out);
    fputs("' ;;\n    esac\n    case ${COMP_WORDS[COMP_CWORD-1]} in\n", out);
    const struct cli_rows all = cli_rows_all(cli);
    CLI_EACH(o, all) {
        if (!o->argument) continue;
        fprintf(out, o->letter ? "    --%s | -%c) " : "    --%s) ", o->name, o->letter);
        fprintf(out, "words='%s' ;;\n", o->words && !is_path(o->words) ? o->words : "");
    }
    fputs("    *)\n        words=$options\n        [ \"$COMP_CWORD\" = 1 ] && words=\"$words help", out);
    for (const struct cli_command *c = cli->commands; c->name; c++)
        if (*c->name) fprintf(out, " %s", c->name);
    fprintf(out,
            "\"\n        ;;\n    esac\n    COMPREPLY=($(compgen -W \"$words\" -- \"$word\"))\n}\ncomplete -o "
            "default -F %s %s\n",
            name, cli->program);
}

/* The condition for an option: behind one of its commands or, when it needs none, not behind one of the
 * others. */
static void fish_commands(const struct cli *cli, const struct cli_option *option, FILE *out)
{
    const struct cli_command *first = cli->commands;
    bool bare = !*first->name && cli_takes(cli, first, option);
    const char *before = bare ? " -n 'not __fish_seen_subcommand_from" : " -n '__fish_seen_subcommand_from",
               *end = "";
    for (const struct cli_command *c = first; c->name; c++) {
        if (!*c->name || cli_takes(cli, c, option) == bare) continue;
        fprintf(out, "%s %s", before, c->name);
        before = "";
        end = "'";
    }
    fputs(end, out);
}

static void fish(const struct cli *cli, FILE *out)
{
    for (const struct cli_command *c = cli->commands; c->name; c++) {
        if (!*c->name) continue;
        fprintf(out, "complete -c %s -n __fish_use_subcommand -a %s -d ", cli->program, c->name);
        put_quoted(out, c->doc, first_sentence(c->doc));
        fputc('\n', out);
    }
    const struct cli_rows all = cli_rows_all(cli);
    CLI_EACH(o, all) {
        fprintf(out, "complete -c %s", cli->program);
        fish_commands(cli, o, out);
        fprintf(out, " -l %s", o->name);
        if (o->letter) fprintf(out, " -s %c", o->letter);
        if (o->argument) fputs(o->words && is_path(o->words) ? " -rF" : " -x", out);
        if (o->words && !is_path(o->words)) fprintf(out, " -a '%s'", o->words);
        fputs(" -d ", out);
        put_quoted(out, o->doc, (size_t)cli_summary_len(o));
        fputc('\n', out);
    }
}

/* zsh takes the script for bash.  When it found the file by its name it runs it as the function that
 * completes, so the last line does what was asked for. */
static void zsh(const struct cli *cli, FILE *out)
{
    char name[64];
    name_function(cli, name);
    fprintf(out, "#compdef %s\nautoload -U +X bashcompinit && bashcompinit\n", cli->program);
    bash(cli, out);
    fprintf(out, "[ \"${funcstack[1]}\" != _%s ] || _bash_complete -o default -F %s\n", cli->program, name);
}

bool cli_complete(const struct cli *cli, const char *shell, FILE *out)
{
    if (strcmp(shell, "bash") == 0) {
        bash(cli, out);
    } else if (strcmp(shell, "zsh") == 0) {
        zsh(cli, out);
    } else if (strcmp(shell, "fish") == 0) {
        fish(cli, out);
    } else
        return false;
    return true;
}
