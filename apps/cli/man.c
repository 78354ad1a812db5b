/* man.c: the options of a program in the mdoc language.  scripts/man copies them into docs/man/. */
#include "apps/cli/rows.h"

#include <ctype.h>
#include <inttypes.h>
#include <string.h>

/* A longer list of commands would hide the description. */
enum { NAMED_COMMANDS_MAX = 16 };

/* ---- text ---- */

static void put_character(char c, bool is_literal, FILE *out)
{
    if (c == '\\')
        (void)fputs("\\e", out);
    else if (c == '-' && is_literal)
        (void)fputs("\\-", out);
    else
        (void)fputc(c, out);
}

static void put_literal(const char *text, size_t len, FILE *out)
{
    (void)fputs("\\fB", out);
    for (size_t i = 0; i < len; i++) put_character(text[i], true, out);
    (void)fputs("\\fR", out);
}

/* Prints one character, `code` or --option of a line, and returns its length in the text. */
static size_t put_piece(const char *text, FILE *out)
{
    if (*text == '`') {
        size_t len = strcspn(text + 1, "`\n");
        put_literal(text + 1, len, out);
        return 1 + len + (text[1 + len] == '`');
    }
    if (strncmp(text, "--", 2) == 0) {
        size_t len = strspn(text, "-abcdefghijklmnopqrstuvwxyz0123456789");
        put_literal(text, len, out);
        return len;
    }
    if (strncmp(text, "...", 3) == 0) { /* it ends a list, not a sentence */
        (void)fputs("...", out);
        return 3;
    }
    put_character(*text, false, out);
    return 1;
}

/* Prints the text up to its first newline, and returns that place.  In mdoc each sentence begins a line,
 * and a line that begins with a full stop or an apostrophe would be a request. */
static const char *put_paragraph(const char *text, FILE *out)
{
    bool begins_line = true;
    while (*text && *text != '\n') {
        if (begins_line && strchr(".'", *text)) (void)fputs("\\&", out);
        begins_line = text[0] == '.' && text[1] == ' ';
        text += put_piece(text, out);
        if (!begins_line) continue;
        (void)fputc('\n', out);
        text += strspn(text, " ");
    }
    return text;
}

/* A value keeps its spelling, as in "off: refuse ..." or "archive (default) or sqlite". */
static bool begins_with_plain_word(const struct cli_option *o)
{
    size_t len = strspn(o->doc, "abcdefghijklmnopqrstuvwxyz");
    for (const char *word = o->words; word && *word; word += strspn(word, " ")) {
        size_t word_len = strcspn(word, " ");
        if (word_len == len && memcmp(word, o->doc, len) == 0) return false;
        word += word_len;
    }
    return len && o->doc[len] == ' ';
}

static void put_description(const struct cli_option *o, FILE *out)
{
    const char *text = o->doc;
    if (begins_with_plain_word(o)) (void)fputc(toupper((unsigned char)*text++), out);
    text = put_paragraph(text, out);
    (void)fputs(".\n", out);
    while (*text) {
        text = put_paragraph(text + 1, out);
        (void)fputs(*text ? "\n.Pp\n" : "\n", out);
    }
}

/* ---- one option ---- */

static size_t count_commands(const struct cli *cli, const struct cli_option *o)
{
    size_t cnt = 0;
    for (const struct cli_command *c = cli->commands; c->name; c++) cnt += !o || cli_takes(cli, c, o);
    return cnt;
}

static void put_commands(const struct cli *cli, const struct cli_option *o, FILE *out)
{
    size_t all = count_commands(cli, NULL), taking = count_commands(cli, o);
    if (taking == 1 || taking == all) return; /* the heading says it */
    bool names_takers = taking <= all - taking || taking <= NAMED_COMMANDS_MAX / 2;
    if ((names_takers ? taking : all - taking) > NAMED_COMMANDS_MAX) {
        (void)fputs(".br\nCommands: many; each lists it in its \\fB\\-\\-help\\fR.\n", out);
        return;
    }
    const char *before = names_takers ? ".br\nCommands: " : ".br\nCommands: all except ";
    for (const struct cli_command *c = cli->commands; c->name; c++) {
        if (cli_takes(cli, c, o) != names_takers) continue;
        (void)fprintf(out, "%s%s", before, *c->name ? c->name : "(no command)");
        before = ", ";
    }
    (void)fputs(".\n", out);
}

static void put_option(const struct cli *cli, const struct cli_option *o, FILE *out)
{
    (void)fputs(".It ", out);
    if (o->letter) (void)fprintf(out, "Fl %c , ", o->letter);
    (void)fprintf(out, "Fl -%s", o->name);
    for (const struct cli_alias *a = cli->aliases; a && a->alias; a++)
        if (a->name[0] == '-' && strcmp(a->name + 2, o->name) == 0)
            (void)fprintf(out, " , Fl %s", a->alias + 1);
    if (o->argument) (void)fprintf(out, " Ar %s", o->argument);
    if (o->variable) (void)fprintf(out, " Pq Ev %s", o->variable);
    (void)fputc('\n', out);
    put_description(o, out);
    /* Larger limits only keep a number within its type. */
    if ((o->kind == CLI_NUMBER || o->kind == CLI_SMALL) && o->most < INT32_MAX)
        (void)fprintf(out, ".br\nRange: %" PRIu64 " to %" PRIu64 ".\n", o->least, o->most);
    put_commands(cli, o, out);
}

/* ---- sections ---- */

/* Prints those of the rows that `least` to `most` commands take, under a heading if there are any. */
static void put_section(const struct cli *cli, const struct cli_rows *rows, size_t least, size_t most,
                        const char *heading, const char *command, FILE *out)
{
    bool is_open = false;
    CLI_EACH(o, *rows) {
        size_t taking = count_commands(cli, o);
        if (taking < least || taking > most) continue;
        if (!is_open) (void)fprintf(out, ".Ss %s%s\n.Bl -tag -width Ds\n", heading, command);
        is_open = true;
        put_option(cli, o, out);
    }
    if (is_open) (void)fputs(".El\n", out);
}

void cli_mdoc(const struct cli *cli, FILE *out)
{
    const struct cli_rows all = cli_rows_all(cli);
    const size_t cnt = count_commands(cli, NULL);
    (void)fputs("An option overrides its environment variable, which is named in parentheses after it.\n"
                "Parentheses in a description give the default.\n",
                out);
    put_section(cli, &all, cnt, cnt, cnt == 1 ? "General options" : "Options of all commands", "", out);
    put_section(cli, &all, 2, cnt - 1, "Options of several commands", "", out);
    for (const struct cli_command *c = cli->commands; c->name && cnt > 1; c++) {
        const struct cli_rows own = cli_rows_of(cli, c);
        put_section(cli, &own, 1, 1, *c->name ? "Options of " : "Options without a command", c->name, out);
    }
    (void)fputs(".Ss Help\n"
                ".Bl -tag -width Ds\n"
                ".It Fl h , Fl -help\n"
                "Print an overview.\n",
                out);
    if (!*cli->commands->name)
        (void)fputs(".Cm help options\nlists the options that need no command.\n", out);
    if (cnt > 1) (void)fputs(".Cm help Ar COMMAND\nshows the syntax and the options of a command.\n", out);
    (void)fprintf(out,
                  ".Cm completion Ar bash|zsh|fish\n"
                  "prints a completion script.\n"
                  ".It Fl V , Fl -version\n"
                  "Print the version%s.\n"
                  ".El\n",
                  cli->catalogue ? " and the supported protocols" : "");
}
