#include "apps/dsdn/help.h"

#include "apps/cli/rows.h"
#include "apps/dsdn/options.h"

#include <assert.h>
#include <ctype.h>

enum { TEXT_CAP = 8192, WORDS_CAP = 128 };

static const char *const examples[] = {
#include "apps/dsdn/examples.def"
    NULL};

static const struct cli_command shared = {
    .name = "options",
    .usage = "COMMAND [options]",
    .doc =
        "Commands share these options for the network and for output.  `COMMAND --help` lists those that one takes.",
    .options = {PAYMENT_OPTIONS, NETWORK_OPTIONS}};

static void print_first_day(const struct cli *cli)
{
    static const struct cli_summary lines[] = {
        {"dev start", "Run a network with test tokens on this machine"},
        {"init --join TICKET", "Or join an existing network"},
        {"sync FOLDER dsdn://NAME", "Store a folder, or what has changed in it"},
        {"ls dsdn://NAME", "List its files"},
        {"get dsdn://NAME/FILE", "Download one"},
        {"status dsdn://NAME", "See how safely they are stored"},
        {"backup PATH --lock 30d", "Make a locked backup"},
        {"deploy FOLDER", "Deploy a site, server or program"},
        {"help COMMAND", "Show an example, and the options"},
        {"--help", "List all commands"},
        {NULL, NULL}};
    (void)fprintf(stderr, "%s\n\nusage: %s COMMAND [options]\n\n", cli->about, cli->program);
    for (const struct cli_summary *line = lines; line->subject; line++)
        (void)fprintf(stderr, "  %s %-24s %s\n", cli->program, line->subject, line->purpose);
}

/* ---- one subcommand ---- */

/* Whether the text before `end` has the word.  Of a scope's FIRST+SECOND, only the first counts. */
static bool has_word(const char *text, const char *end, const char *word)
{
    for (; text < end; text += strcspn(text, " ,|\n") + 1) {
        size_t len = strcspn(text, " ,|\n+");
        if (len && len == strlen(word) && memcmp(text, word, len) == 0) return true;
    }
    return false;
}

static bool lists(const char *words, const char *word)
{
    return words && has_word(words, words + strlen(words), word);
}

/* "bucket share|unshare NAME KEY" */
static bool is_usage_of(const char *line, const char *subcommand)
{
    const char *second = line + strcspn(line, " \n");
    return *second++ == ' ' && has_word(second, second + strcspn(second, " \n"), subcommand);
}

/* "  share, unshare    let the owner ..." */
static bool is_doc_of(const char *line, const char *subcommand)
{
    const char *gap = strncmp(line, "  ", 2) == 0 ? strstr(line + 2, "  ") : NULL;
    return gap && gap < line + strcspn(line, "\n") && has_word(line, gap, subcommand);
}

/* False: no line is about it. */
static bool select_lines(const char *text, bool (*is_about)(const char *, const char *),
                         const char *subcommand, char out[TEXT_CAP])
{
    size_t used = 0;
    assert(strlen(text) < TEXT_CAP);
    while (*text) {
        int len = (int)strcspn(text, "\n");
        if (is_about(text, subcommand))
            used += (size_t)snprintf(out + used, TEXT_CAP - used, "%s%.*s", used ? "\n" : "", len, text);
        text += len + (text[len] != 0);
    }
    return used != 0;
}

static bool names_only_subcommands(const char *words)
{
    return words && islower((unsigned char)*words) && !strstr(words, "--") && !strstr(words, "://");
}

static bool applies(const struct cli_command *command, const char *option, const char *subcommand)
{
    for (const struct cli_scope *s = command->scopes; s && s->options; s++) {
        if (!lists(s->options, option)) continue;
        if (names_only_subcommands(s->only_with) && !lists(s->only_with, subcommand)) return false;
        if (lists(s->not_with, subcommand) && !strchr(s->not_with, '+')) return false;
    }
    return true;
}

/* ---- one command; `subcommand` may be NULL ---- */

/* A shared option stays if the command's text speaks of it. */
static void select_options(const struct cli *cli, const struct cli_command *command, const char *subcommand,
                           struct cli_option *out)
{
    const struct cli_rows rows = cli_rows_of(cli, command);
    CLI_EACH(o, rows) {
        char typed[WORDS_CAP];
        (void)snprintf(typed, sizeof typed, "--%s", o->name);
        bool is_own =
            !cli_takes(cli, &shared, o) || strstr(command->usage, typed) || strstr(command->doc, typed);
        if (is_own && (!subcommand || applies(command, typed, subcommand))) *out++ = *o;
    }
    *out = (struct cli_option){.name = NULL};
}

static const char *find_example(const char *command, const char *subcommand)
{
    for (const char *const *line = examples; *line; line++)
        if (has_word(*line, strchr(*line, ' '), command) && (!subcommand || is_usage_of(*line, subcommand)))
            return *line;
    return NULL;
}

static int print_command(const struct cli *cli, const struct cli_command *command, const char *subcommand,
                         struct dsdn_error *error)
{
    static struct cli_option options[CLI_ROWS_MAX + 1];
    char usage[TEXT_CAP], doc[TEXT_CAP];
    struct cli_command shown = {
        .name = command->name, .usage = subcommand ? usage : command->usage, .doc = command->doc};
    struct cli program = *cli;
    if (subcommand && !select_lines(command->usage, is_usage_of, subcommand, usage))
        return dsdn_fail(error, DSDN_E_USAGE, "unknown subcommand `%s %.40s`; see `%s help %s`",
                         command->name, subcommand, cli->program, command->name);
    if (subcommand && select_lines(command->doc, is_doc_of, subcommand, doc)) shown.doc = doc;
    select_options(cli, command, subcommand, options);
    program.options = options;
    cli_help(&program, &shown, stdout);
    const char *example = find_example(command->name, subcommand);
    if (example) printf("\nexample: %s %s\n", cli->program, example);
    printf("\nRun `%s help options` for the options that commands share.\n", cli->program);
    return DSDN_OK;
}

static const struct cli_command *find_command(const struct cli *cli, const char *name)
{
    for (const struct cli_alias *a = cli->aliases; a->alias; a++)
        if (strcmp(a->alias, name) == 0) name = a->name;
    for (const struct cli_command *c = cli->commands; c->name; c++)
        if (strcmp(c->name, name) == 0) return c;
    return NULL;
}

int help_or_run(const struct cli *cli, int argc, char **argv, void *options, struct dsdn_error *error)
{
    if (argc < 2) {
        print_first_day(cli);
        return DSDN_E_USAGE;
    }
    bool has_subject = strcmp(argv[1], "help") == 0 && (argc == 3 || (argc == 4 && *argv[3] != '-'));
    if (has_subject && argc == 3 && strcmp(argv[2], shared.name) == 0) {
        cli_help(cli, &shared, stdout);
        return DSDN_OK;
    }
    const struct cli_command *command = has_subject ? find_command(cli, argv[2]) : NULL;
    return command ? print_command(cli, command, argc == 4 ? argv[3] : NULL, error)
                   : cli_run(cli, argc, argv, options, error);
}
