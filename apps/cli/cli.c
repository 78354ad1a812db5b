#include "apps/cli/cli.h"

#include "apps/cli/fallback_names.h"
#include "apps/cli/scope.h"
#include "log/cpu.h"
#include "log/external_key.h"
#include "log/json_value.h"
#include "log/sign.h"
#include "log/suggest.h"
#include "log/text/duration.h"
#include "log/system/env_file.h"
#include "log/text/node_url.h"
#include "log/text/number.h"
#include "statemachine/catalogue.h"
#include "log/text/truth.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct parse {
    const struct cli *cli;
    const struct cli_command *command;
    void *options;
    struct cli_arguments *arguments;
    const char *env_file;
    const char *node; /* URL of the DA node, once something has named it */
    bool helped;
    struct cli_rows rows;     /* the options that are accepted; all of them until there is a command */
    bool given[CLI_ROWS_MAX]; /* for each of these */
    struct dsdn_error *error;
};

/* The other name of a command or an option, without dashes; NULL: it has none.  `dashes` is 2 for an option. */
static const char *alias_of(const struct cli *cli, const char *name, size_t dashes)
{
    for (const struct cli_alias *a = cli->aliases; a && a->alias; a++)
        if (strspn(a->name, "-") == dashes && strcmp(a->name + dashes, name) == 0) return a->alias + dashes;
    return NULL;
}

static bool is_named(const struct cli *cli, const char *name, size_t dashes, const char *typed, size_t len)
{
    const char *alias = alias_of(cli, name, dashes);
    return (strlen(name) == len && memcmp(name, typed, len) == 0) || (alias && strlen(alias) == len && memcmp(alias, typed, len) == 0);
}

static const struct cli_command *command_find(const struct cli *cli, const char *name)
{
    for (const struct cli_command *c = cli->commands; c->name; c++)
        if (*c->name && is_named(cli, c->name, 0, name, strlen(name))) return c;
    return NULL;
}

static const char *space_before(const char *name)
{
    return *name ? " " : "";
}

static void choose_command(struct parse *p, const struct cli_command *command)
{
    p->command = command;
    p->rows = cli_rows_of(p->cli, command);
}

static void *field_of(const struct parse *p, const struct cli_option *o)
{
    if (o->offset < CLI_OWN_BASE) return (uint8_t *)p->options + o->offset;
    const struct cli_command *owner = p->cli->commands; /* the line may name none */
    while (!cli_takes(p->cli, owner, o)) owner++;
    return (uint8_t *)owner->own + (o->offset - CLI_OWN_BASE);
}

/* ---- one option ---- */

/* `typed` with its dashes; `len` is that of the name. */
static int unknown_option(const struct parse *p, const char *typed, size_t len)
{
    char name[64];
    const struct cli_command *c = p->command;
    const char *hint = strstr(c->usage, "[-- ARGUMENT") ? "  Arguments for your program go after --" : "";
    const char *stop = *hint ? "." : "";
    if (access(typed, F_OK) == 0)
        return dsdn_fail(p->error, DSDN_E_USAGE, "unknown option \"%.80s\"; write the file as ./%.80s", typed,
                         typed);
    if (strchr("0123456789.$", typed[1]) && !*hint) stop = "; a number cannot be negative";
    if (typed[1] != '-') return dsdn_fail(p->error, DSDN_E_USAGE, "unknown option \"%.40s\"%s%s", typed, stop, hint);
    snprintf(name, sizeof name, "%.*s", len < 63 ? (int)len : 63, typed + 2);
    struct dsdn_guess guess = dsdn_guess_for(name);
    const struct cli_rows all = cli_rows_all(p->cli);
    CLI_EACH(o, all) {
        if (!c->run || cli_takes(p->cli, c, o))
            dsdn_guess_offer(&guess, o->name);
        else if (is_named(p->cli, o->name, 2, name, strlen(name)))
            return dsdn_fail(p->error, DSDN_E_USAGE, "--%s is not an option of `%s%s%s`%s%s", name, p->cli->program,
                             space_before(c->name), c->name, stop, hint);
    }
    dsdn_guess_offer(&guess, "help");
    if (guess.name)
        return dsdn_fail(p->error, DSDN_E_USAGE, "unknown option \"--%s\"; did you mean --%s?%s", name, guess.name, hint);
    return dsdn_fail(p->error, DSDN_E_USAGE, "unknown option \"--%s\"; `%s%s%s %s` lists them%s%s", name,
                     p->cli->program, space_before(c->name), c->name, !*c->name && c->run ? "help options" : "--help", stop, hint);
}

static const struct cli_option *option_find(const struct parse *p, const char *name, size_t len)
{
    CLI_EACH(o, p->rows)
        if (is_named(p->cli, o->name, 2, name, len)) return o;
    return NULL;
}

static const struct cli_option *letter_find(const struct parse *p, char letter)
{
    CLI_EACH(o, p->rows)
        if (o->letter == letter) return o;
    return NULL;
}

bool cli_number(const char *text, uint64_t *number)
{
    return text_number(text, number);
}

bool cli_duration(const char *text, uint64_t *ms)
{
    return !strstr(text, "ms") && text_duration(text, strlen(text), ms) && *ms <= CLI_DAYS_MAX * UINT64_C(86400000);
}

/* `by` is how the user said it: "option --seed", or the name of a variable. */
static int option_set(struct parse *p, const struct cli_option *o, const char *by, const char *value)
{
    uint8_t *field = field_of(p, o);
    struct cli_list *list = (struct cli_list *)(void *)field;
    uint64_t number;
    if (o->kind != CLI_FLAG && !*value)
        return dsdn_fail(p->error, DSDN_E_USAGE, "%s expects %s, not an empty value", by, o->argument);
    if (strcmp(o->name, "da") == 0 || strcmp(o->name, "da-rpc-url") == 0) p->node = value;
    switch (o->kind) {
    case CLI_FLAG:
        if (!value)
            *(bool *)field = true;
        else if (!text_truth(value, (bool *)field))
            return dsdn_fail(p->error, DSDN_E_USAGE, "%s expects true or false, not \"%.40s\"", by, value);
        return DSDN_OK;
    case CLI_TEXT: memcpy(field, &value, sizeof value); return DSDN_OK;
    case CLI_ENV: p->env_file = value; return DSDN_OK;
    case CLI_LIST:
        if (list->cnt == CLI_LIST_MAX)
            return dsdn_fail(p->error, DSDN_E_USAGE, "%s is given more than %u times", by, CLI_LIST_MAX);
        list->items[list->cnt++] = value;
        return DSDN_OK;
    case CLI_NUMBER:
    case CLI_SMALL:
        if (!cli_number(value, &number) || number < o->least || number > o->most)
            return dsdn_fail(p->error, DSDN_E_USAGE, "%s expects a number from %llu to %llu, not \"%.40s\"", by,
                             (unsigned long long)o->least, (unsigned long long)o->most, value);
        if (o->kind == CLI_SMALL)
            *(uint32_t *)(void *)field = (uint32_t)number;
        else
            memcpy(field, &number, sizeof number);
        return DSDN_OK;
    default: break;
    }
    return o->read(p->options, value)
               ? DSDN_OK
               : dsdn_fail(p->error, DSDN_E_USAGE, "%s cannot be \"%.200s\": expected %s, %.*s", by, value,
                           o->argument, cli_summary_len(o), o->doc);
}

static bool is_help(const char *typed)
{
    return strcmp(typed, "--help") == 0 || strcmp(typed, "-h") == 0;
}

/* Takes "-lr" if each of its letters is a flag. */
static bool flags_take(struct parse *p, const char *letters)
{
    for (const char *c = letters; *c; c++)
        if (!letter_find(p, *c) || letter_find(p, *c)->kind != CLI_FLAG) return false;
    for (const char *c = letters; *c; c++) {
        const struct cli_option *o = letter_find(p, *c);
        p->given[cli_row_index(&p->rows, o)] = true;
        *(bool *)field_of(p, o) = true;
    }
    return true;
}

static bool may_repeat(const struct cli_option *o)
{
    return o->kind == CLI_FLAG || o->kind == CLI_LIST || o->kind == CLI_READS;
}

static int option_take(struct parse *p, int argc, char **argv, int *i)
{
    const char *typed = argv[*i], *value = NULL;
    const struct cli_option *o;
    char by[80];
    if (is_help(typed)) return p->helped = true, DSDN_OK;
    if (flags_take(p, typed + 1)) return DSDN_OK;
    if (typed[1] == '-') {
        size_t len = strcspn(typed + 2, "=");
        o = option_find(p, typed + 2, len);
        if (!o) return unknown_option(p, typed, len);
        if (typed[2 + len] == '=') value = typed + 3 + len;
    } else {
        o = letter_find(p, typed[1]);
        if (!o || (o->kind == CLI_FLAG && typed[2] && access(typed, F_OK) == 0)) return unknown_option(p, typed, 1);
        if (typed[2]) value = typed + 2;
    }
    snprintf(by, sizeof by, "option --%s", o->name);
    if (o->kind == CLI_FLAG && value) return dsdn_fail(p->error, DSDN_E_USAGE, "%s takes no value", by);
    if (o->kind != CLI_FLAG && !value) {
        if (*i + 1 >= argc)
            return dsdn_fail(p->error, DSDN_E_USAGE, "%s needs a value: %s", by,
                             o->argument);
        value = argv[++*i];
    }
    if (!may_repeat(o) && p->given[cli_row_index(&p->rows, o)])
        return dsdn_fail(p->error, DSDN_E_USAGE, "%s can be given only once: --%s %s (%.*s)", by, o->name, o->argument,
                         cli_summary_len(o), o->doc);
    p->given[cli_row_index(&p->rows, o)] = true;
    return option_set(p, o, by, value);
}

/* ---- the environment ---- */

/* A command with options for the aliases reads them itself, and they win, because a shared file may have DSDN_FALLBACK for the other
 * roles alone.  A file that was merely found must name the layers in so many words. */
static const char *fallback_value(const struct parse *p, const struct env_file *file, const char *value)
{
    const struct cli_option *enable = option_find(p, "enable-fallback", strlen("enable-fallback"));
    if (enable) return p->given[cli_row_index(&p->rows, enable)] || fallback_aliases_decide(file) ? NULL : value;
    return (value && *value) || (env_file_found(file) && p->cli->trusts_found) ? value : fallback_of_aliases(file);
}

/* A file that names a DA node has its token for that node alone.  So the token is left out if the user has chosen another. */
static const char *file_value(const struct parse *p, const struct env_file *file, const char *variable)
{
    const char *own = env_file_value(file, "DSDN_DA"), *alias = env_file_value(file, "DA_RPC_URL");
    const bool is_token = strcmp(variable, "DSDN_TOKEN_FILE") == 0 || strcmp(variable, "DA_TOKEN_FILE") == 0 || strcmp(variable, "DA_AUTH_TOKEN") == 0;
    const bool names_node = (own && *own) || (alias && *alias);
    const bool fits = !p->node || !names_node || (own && node_url_same(own, p->node)) || (alias && node_url_same(alias, p->node));
    return is_token && !fits ? NULL : env_file_value(file, variable);
}

/* Takes what `value` says of each option that nobody has said yet. */
static int take_values(struct parse *p, const struct env_file *file, bool environment)
{
    int rc = DSDN_OK;
    CLI_EACH(o, p->rows) {
        bool *given = &p->given[cli_row_index(&p->rows, o)];
        if (rc || !o->variable || *given) continue;
        const char *value = environment ? getenv(o->variable) : file_value(p, file, o->variable);
        const char *found = env_file_found(file);
        if ((environment || file) && strcmp(o->variable, FALLBACK_VARIABLE) == 0) value = fallback_value(p, file, value);
        if (!value || !*value) continue;
        if (found && p->cli->trusts_found && !p->cli->trusts_found(o->variable))
            return dsdn_fail(p->error, DSDN_E_USAGE,
                             "%s in the working directory sets %s, and may have come with somebody else's files; "
                             "add `--env-file %s` to use it, or `--env-file /dev/null` to ignore it",
                             found, o->variable, found);
        rc = option_set(p, o, o->variable, value);
        *given = true;
    }
    return rc;
}

/* The clients and the log output read these from the environment themselves, so a file has to pass them on. */
static const char *const client_variables[] = {"DA_AUTH_TOKEN", "DA_TIMEOUT_MS", "DA_RETRY_COUNT",
                                               "DA_RETRY_DELAY_MS", "DA_ALLOW_PLAIN_HTTP", "DA_AVAIL_RPC_URL", "DSDN_IDS", "RUST_LOG", NULL};

static int export_client_variables(const struct parse *p, const struct env_file *file)
{
    for (const char *const *name = client_variables; *name; name++) {
        const char *value = file_value(p, file, *name), *present = getenv(*name);
        if (value && !(present && *present) && setenv(*name, value, 1) != 0)
            return dsdn_fail_errno(p->error, errno, "setting %s", *name);
    }
    return DSDN_OK;
}

static bool reads_variable(const void *rows, const char *variable)
{
    CLI_EACH(o, *(const struct cli_rows *)rows)
        if (o->variable && strcmp(o->variable, variable) == 0) return true;
    for (const char *const *name = client_variables; *name; name++)
        if (strcmp(*name, variable) == 0) return true;
    return fallback_is_alias(variable);
}

static int take_environment(struct parse *p)
{
    const struct cli_rows all = cli_rows_all(p->cli);
    struct env_file *file = NULL;
    int rc = take_values(p, NULL, true);
    if (!rc && (p->env_file || (p->cli->finds_env_file && option_find(p, "env-file", 8))))
        rc = env_file_load_own(p->env_file, &(struct env_names){reads_variable, &all}, &file, p->error);
    if (!rc) rc = take_values(p, file, false);
    if (!rc) rc = export_client_variables(p, file);
    /* Only now it is known where the settings are. */
    const char *path = !rc && p->cli->settings ? p->cli->settings(p->options) : NULL;
    if (path && access(path, F_OK) == 0) rc = env_file_load(path, &file, p->error);
    return rc || !path ? rc : take_values(p, file, false);
}

/* ---- the whole line ---- */

const char *cli_suggest(const struct cli *cli, const char *typed)
{
    struct dsdn_guess guess = dsdn_guess_for(typed);
    for (const struct cli_command *c = cli->commands; c->name; c++)
        if (*c->name) dsdn_guess_offer(&guess, c->name);
    return guess.name;
}

/* Whether the word, with dashes, is an option of what the program does without a command. */
static bool lacks_dashes(const struct cli *cli, const char *typed)
{
    const struct cli_rows rows = cli_rows_of(cli, cli->commands);
    CLI_EACH(o, rows)
        if (!*cli->commands->name && strcmp(o->name, typed) == 0) return true;
    return false;
}

/* Whether a line of the command's usage has the word right after the command, as in "bucket share|unshare NAME". */
static bool has_subcommand(const struct cli_command *c, const char *typed)
{
    size_t name_len = strlen(c->name), len = strlen(typed);
    for (const char *at = c->usage; name_len && *typed >= 'a' && *typed <= 'z' && at; at = strchr(at, '\n')) {
        at += *at == '\n';
        if (strncmp(at, c->name, name_len) != 0 || at[name_len] != ' ') continue;
        at += name_len;
        do {
            size_t word = strcspn(++at, "| \n");
            if (word == len && memcmp(at, typed, len) == 0) return true;
            at += word;
        } while (*at == '|');
    }
    return false;
}

/* NULL: no command has this subcommand, or several do. */
static const struct cli_command *parent_of(const struct cli *cli, const char *typed)
{
    const struct cli_command *parent = NULL;
    for (const struct cli_command *c = cli->commands; c->name; c++) {
        if (!has_subcommand(c, typed)) continue;
        if (parent) return NULL;
        parent = c;
    }
    return parent;
}

/* The only command that has the flag --TYPED, or NULL. */
static const struct cli_command *command_with_flag(const struct cli *cli, const char *typed)
{
    const struct cli_command *found = NULL;
    for (const struct cli_command *c = cli->commands; c->name; c++) {
        const struct cli_rows rows = cli_rows_of(cli, c);
        CLI_EACH(o, rows) {
            if (o->argument || strcmp(o->name, typed) != 0) continue;
            if (found || !*c->name) return NULL;
            found = c;
        }
    }
    return found;
}

static int unknown_command(const struct cli *cli, const char *typed, struct dsdn_error *error)
{
    const char *meant = cli_suggest(cli, typed);
    if (command_find(cli, typed))
        return dsdn_fail(error, DSDN_E_USAGE, "the command must come before its options: %s %s ...", cli->program, typed);
    if (lacks_dashes(cli, typed))
        return dsdn_fail(error, DSDN_E_USAGE, "unknown command \"%s\"; did you mean --%s?", typed, typed);
    const struct cli_command *parent = parent_of(cli, typed);
    if (parent)
        return dsdn_fail(error, DSDN_E_USAGE, "unknown command \"%s\"; did you mean `%s %s %s`?", typed, cli->program, parent->name, typed);
    if (meant) return dsdn_fail(error, DSDN_E_USAGE, "unknown command \"%.80s\"; did you mean %s?", typed, meant);
    if ((parent = command_with_flag(cli, typed)))
        return dsdn_fail(error, DSDN_E_USAGE, "unknown command \"%s\"; did you mean `%s %s --%s`?", typed, cli->program, parent->name, typed);
    return dsdn_fail(error, DSDN_E_USAGE, "unknown command \"%.80s\"; `%s --help` lists them", typed,
                     cli->program);
}

static int wrong_count(const struct parse *p, const char *what)
{
    const char *usage = p->command->usage, *typed = p->arguments->cnt ? p->arguments->items[0] : "";
    /* A mistyped command is an argument of what the program does without one. */
    if (!*p->command->name && *typed && access(typed, F_OK) != 0 && (cli_suggest(p->cli, typed) || lacks_dashes(p->cli, typed)))
        return unknown_command(p->cli, typed, p->error);
    return dsdn_fail(p->error, DSDN_E_USAGE, "too %s arguments: %s %.*s", what, p->cli->program,
                     (int)strcspn(usage, "\n"), usage);
}

static int take_all(struct parse *p, int argc, char **argv)
{
    bool ended = false;
    int rc = DSDN_OK;
    for (int i = 0; i < argc && !rc; i++) {
        const char *typed = argv[i];
        if (strnlen(typed, CLI_ARGUMENT_MAX) == CLI_ARGUMENT_MAX)
            return dsdn_fail(p->error, DSDN_E_USAGE, "an argument is longer than %u bytes", CLI_ARGUMENT_MAX);
        if (ended || typed[0] != '-' || !typed[1]) {
            if (p->arguments->cnt == CLI_ARGUMENTS_MAX ||
                (!p->helped && p->arguments->cnt == p->command->most))
                return wrong_count(p, "many");
            p->arguments->items[p->arguments->cnt++] = typed;
        } else if (strcmp(typed, "--") == 0)
            ended = true;
        else
            rc = option_take(p, argc, argv, &i);
    }
    if (!rc && !p->helped && p->arguments->cnt < p->command->least) rc = wrong_count(p, "few");
    return rc;
}

/* Whether the next word belongs to this one. */
static bool wants_word(const struct parse *p, const char *typed)
{
    size_t len = strcspn(typed, "=");
    const struct cli_option *o =
        typed[1] == '-' ? option_find(p, typed + 2, len - 2) : letter_find(p, typed[1]);
    return o && o->kind != CLI_FLAG && !typed[typed[1] == '-' ? len : 2];
}

/* Options may stand before the command, where a word cannot be an argument: the command then moves to the
 * front. */
static void command_first(const struct parse *p, int argc, char **argv)
{
    int at = 1;
    if (!*p->cli->commands[0].name && p->cli->commands[0].most) return;
    while (at < argc && argv[at][0] == '-' && argv[at][1]) at += 1 + wants_word(p, argv[at]);
    if (at >= argc || !command_find(p->cli, argv[at])) return;
    char *name = argv[at];
    memmove(argv + 2, argv + 1, (size_t)(at - 1) * sizeof *argv);
    argv[1] = name;
}

/* Completes the options from the environment, and refuses those that would have no effect. */
static int finish(struct parse *p)
{
    bool typed[CLI_ROWS_MAX];
    memcpy(typed, p->given, sizeof typed);
    int rc = take_environment(p);
    if (rc) return rc;
    CLI_EACH(o, p->rows)
        if (o->kind == CLI_FLAG && !*(const bool *)field_of(p, o)) p->given[cli_row_index(&p->rows, o)] = false;
    return cli_refuse_unused(&(struct cli_usage){p->cli, p->command, p->arguments, &p->rows, typed, p->given}, p->error);
}

/* The command of a line that names none: the first one, or cli.implied if the line has an option that only that one takes. */
static const struct cli_command *unnamed_command(const struct cli *cli, int argc, char **argv)
{
    struct parse plain = {.cli = cli}, implied = {.cli = cli};
    const struct cli_command *other = cli->implied ? command_find(cli, cli->implied) : NULL;
    choose_command(&plain, cli->commands);
    if (other) choose_command(&implied, other);
    for (int at = 1; implied.command && at < argc && argv[at][0] == '-' && argv[at][1]; at += 1 + wants_word(&plain, argv[at])) {
        const char *name = argv[at] + 2;
        size_t len = strcspn(name, "=");
        if (argv[at][1] == '-' && !option_find(&plain, name, len) && option_find(&implied, name, len)) return implied.command;
    }
    return plain.command;
}

int cli_parse(const struct cli *cli, int argc, char **argv, void *options, const struct cli_command **command,
              struct cli_arguments *arguments, bool *helped, struct dsdn_error *error)
{
    static const struct cli_command none = {.name = "", .usage = "COMMAND"};
    const struct cli_command *first = &cli->commands[0];
    struct parse p = {
        .cli = cli, .command = &none, .options = options, .arguments = arguments, .error = error};
    *arguments = (struct cli_arguments){.cnt = 0};
    p.rows = cli_rows_all(cli);
    command_first(&p, argc, argv);
    const struct cli_command *found = argc > 1 ? command_find(cli, argv[1]) : NULL;
    int skip = found ? 2 : 1;
    if (!found && argc > 1 && *argv[1] != '-' && (*first->name || !first->most))
        return unknown_command(cli, argv[1], error);
    if (!found && !*first->name) found = unnamed_command(cli, argc, argv);
    if (found) choose_command(&p, found);
    int rc = take_all(&p, argc - skip, argv + skip);
    *command = found;
    *helped = p.helped;
    if (rc || p.helped) return rc;
    return found
               ? finish(&p)
               : dsdn_fail(error, DSDN_E_USAGE, "a command is missing; `%s --help` lists them", cli->program);
}

/* ---- main ---- */

/* What `help` calls a command. */
static const char *called(const struct cli *cli, const struct cli_command *command)
{
    const char *dash = strrchr(cli->program, '-');
    return *command->name ? command->name : dash ? dash + 1 : cli->program;
}

static int answer_help(const struct cli *cli, const char *about, struct dsdn_error *error)
{
    for (const struct cli_command *c = cli->commands; about && c->name; c++)
        if (is_named(cli, called(cli, c), 0, about, strlen(about))) return cli_help(cli, c, stdout), DSDN_OK;
    if (about && !*cli->commands->name && strcmp(about, "options") == 0)
        return cli_help(cli, cli->commands, stdout), DSDN_OK;
    if (about && strcmp(about, "--man") == 0) return cli_man(cli, stdout), DSDN_OK;
    if (about && strcmp(about, "--mdoc") == 0) return cli_mdoc(cli, stdout), DSDN_OK;
    if (about && !is_help(about)) return unknown_command(cli, about, error);
    cli_overview(cli, stdout);
    return DSDN_OK;
}

static bool asks_version(int argc, char **argv)
{
    int i = 1;
    if (argc == 2 && strcmp(argv[1], "-V") == 0) return true;
    while (i < argc && strcmp(argv[i], "--") != 0 && strcmp(argv[i], "--version") != 0) i++;
    return i < argc && argv[i][2];
}

/* A file that we open must not take the number of a closed standard stream.  Using the stream still fails with EBADF. */
static void hold_closed_streams(void)
{
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
        if (fcntl(fd, F_GETFD) < 0) (void)open("/dev/null", fd == STDIN_FILENO ? O_WRONLY : O_RDONLY);
}

int cli_run(const struct cli *cli, int argc, char **argv, void *options, struct dsdn_error *error)
{
    static struct cli_arguments arguments;
    const struct cli_command *command;
    bool helped;
    const char *first = argc > 1 ? argv[1] : "", *second = argc > 2 ? argv[2] : NULL;
    hold_closed_streams();
    dsdn_json_guard_allocations();
    if (asks_version(argc, argv)) {
        cli_version(cli, stdout);
        return DSDN_OK;
    }
    if (strcmp(first, "help") == 0 && argc <= 3) return answer_help(cli, second, error);
    if (strcmp(first, "completion") == 0 && argc == 3) {
        if (cli_complete(cli, second, stdout)) return DSDN_OK;
        return dsdn_fail(error, DSDN_E_USAGE, "completion is available for bash, zsh and fish, not for \"%.40s\"",
                         second);
    }
    if (argc < 2 && (*cli->commands[0].name || cli->commands[0].least)) {
        cli_overview(cli, stderr);
        return DSDN_E_USAGE;
    }
    int rc = dsdn_cpu_start(argv, error);
    if (!rc) rc = cli_parse(cli, argc, argv, options, &command, &arguments, &helped, error);
    if (rc) return rc;
    if (helped) {
        if (command && (*command->name || arguments.cnt))
            cli_help(cli, command, stdout);
        else
            cli_overview(cli, stdout);
        return DSDN_OK;
    }
    /* Whose cryptography is wrong shall not begin. */
    rc = dsdn_sign_self_test(error);
    if (!rc && cli->prepare) rc = cli->prepare(options, command, &arguments, error);
    return rc ? rc : command->run(options, &arguments, error);
}

static void print_error(const char *program, const struct dsdn_error *error)
{
    char text[1024];
    dsdn_error_format(error, text, sizeof text);
    fprintf(stderr, "%s: error %s\n", program, text);
}

/* An external signer has failed.  Every program can be restarted after a kill, so it may end here. */
static void end_unsigned(const struct dsdn_error *error)
{
    print_error(program_invocation_short_name, error);
    _Exit(dsdn_error_exit(error->code));
}

int cli_main(const struct cli *cli, int argc, char **argv, void *options)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    dsdn_sign_on_failure(end_unsigned);
    int rc = cli_run(cli, argc, argv, options, &error);
    int unwritten = fflush(stdout) != 0 ? errno : ferror(stdout) ? EIO : 0;
    if (unwritten && !rc) rc = dsdn_fail_errno(&error, unwritten, "cannot write to standard output");
    if (!rc) return 0;
    if (error.code) print_error(cli->program, &error);
    return dsdn_error_exit(rc);
}

/* ---- help ---- */

/* Text line by line, the first behind `before`, the others behind `below`. */
static void print_lines(FILE *out, const char *text, const char *before, const char *below)
{
    for (;; before = below) {
        size_t len = strcspn(text, "\n");
        fprintf(out, "%s%.*s\n", before, (int)len, text);
        if (!text[len]) return;
        text += len + 1;
    }
}

static void print_usage(const struct cli *cli, const char *usage, FILE *out)
{
    char before[64], below[64];
    snprintf(below, sizeof below, "       %s ", cli->program);
    snprintf(before, sizeof before, "usage: %s ", cli->program);
    print_lines(out, usage, before, below);
}

static void print_options(const struct cli *cli, const struct cli_command *command, FILE *out)
{
    const struct cli_rows rows = cli_rows_of(cli, command);
    CLI_EACH(o, rows) {
        char left[64];
        int len = o->letter ? snprintf(left, sizeof left, "-%c, --%s", o->letter, o->name)
                            : snprintf(left, sizeof left, "    --%s", o->name);
        if (o->argument) snprintf(left + len, sizeof left - (size_t)len, " %s", o->argument);
        if (strlen(left) > 27) fprintf(out, "  %s\n", left), *left = 0; /* the text stands below it */
        fprintf(out, "  %-27s %.*s", left, cli_summary_len(o), o->doc);
        if (alias_of(cli, o->name, 2)) fprintf(out, "; alias: --%s", alias_of(cli, o->name, 2));
        fprintf(out, o->variable ? " [%s]\n" : "\n", o->variable);
    }
    fprintf(out, "  %-27s %s\n", "-h, --help", "show this help");
}

void cli_help(const struct cli *cli, const struct cli_command *command, FILE *out)
{
    print_usage(cli, command->usage, out);
    fputc('\n', out);
    print_lines(out, command->doc, "", "");
    if (alias_of(cli, command->name, 0)) fprintf(out, "Alias: %s %s\n", cli->program, alias_of(cli, command->name, 0));
    fputs("\noptions:\n", out);
    print_options(cli, command, out);
}

static void print_summaries(const struct cli_summary *lines, FILE *out)
{
    size_t width = 0;
    for (const struct cli_summary *s = lines; s->subject; s++)
        if (s->purpose && strlen(s->subject) > width) width = strlen(s->subject);
    for (const struct cli_summary *s = lines; s->subject; s++)
        if (s->purpose)
            fprintf(out, "  %-*s  %s\n", (int)width, s->subject, s->purpose);
        else
            fprintf(out, "\n%s:\n", s->subject);
}

void cli_overview(const struct cli *cli, FILE *out)
{
    fprintf(out, "%s\n\n", cli->about);
    print_usage(cli, cli->usage ? cli->usage : "COMMAND [options]", out);
    if (cli->overview) print_summaries(cli->overview, out);
    fputc('\n', out);
    if (!*cli->commands[0].name) fprintf(out, "Run `%s help options` for all options.\n", cli->program);
    if (cli->commands[1].name)
        fprintf(out, "Run `%s help COMMAND` for the syntax and options of a command.\n", cli->program);
    fprintf(out, "-h, --help shows this text; -V, --version shows the version.  See also `man %s`.\n", cli->program);
    if (cli->after) print_lines(out, cli->after, "", "");
}

static void print_protocol(const char *before, uint64_t version, FILE *out)
{
    fprintf(out, "%s%u.%u.%u", before, (unsigned)(version >> 32), (unsigned)(version >> 16 & 0xffff),
            (unsigned)(version & 0xffff));
}

void cli_version(const struct cli *cli, FILE *out)
{
    fprintf(out, "%s %s", cli->program, cli->version);
    if (cli->catalogue) {
        print_protocol(" (protocols ", cli->catalogue->versions[0], out);
        print_protocol(" to ", cli->catalogue->version, out);
        fputc(')', out);
    }
    fputc('\n', out);
}

void cli_man(const struct cli *cli, FILE *out)
{
    for (const struct cli_command *c = cli->commands; c->name; c++) {
        const struct cli_rows rows = cli_rows_of(cli, c);
        CLI_EACH(o, rows) {
            const char *alias = alias_of(cli, o->name, 2);
            fprintf(out, "%s %s\n", called(cli, c), o->name);
            if (alias) fprintf(out, "%s %s\n", called(cli, c), alias);
        }
    }
}
