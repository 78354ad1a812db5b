#include "apps/cli/scope.h"

#include <string.h>

/* Returns whether `word` is one of the space-separated `words`. */
static bool listed(const char *words, const char *word)
{
    size_t len = strlen(word);
    for (const char *at = words; len && (at = strstr(at, word)); at += len)
        if ((at == words || at[-1] == ' ') && (!at[len] || at[len] == ' ')) return true;
    return false;
}

static bool option_listed(const char *words, const struct cli_option *option)
{
    char word[64];
    snprintf(word, sizeof word, "--%s", option->name);
    return listed(words, word);
}

/* Returns whether the words have the first argument, the first two as FIRST+SECOND, or the first one's SCHEME://. */
static bool arguments_listed(const char *words, const struct cli_arguments *arguments)
{
    const char *first = arguments->items[0], *slashes = strstr(first, "://");
    char pair[64] = "", scheme[64] = "";
    if (arguments->cnt > 1) snprintf(pair, sizeof pair, "%s+%s", first, arguments->items[1]);
    if (slashes) snprintf(scheme, sizeof scheme, "%.*s://", (int)(slashes - first), first);
    return listed(words, first) || listed(words, pair) || listed(words, scheme);
}

/* Returns whether one of the words is the first argument or an option that is set.  A name in capitals stands for any argument.
 * Options after a "!" are exceptions: if one of them is set, the result is false. */
static bool any_present(const struct cli_usage *u, const char *words)
{
    const char *exceptions = strchr(words, '!');
    for (size_t i = 0; exceptions && i < u->rows->cnt; i++)
        if (u->set[i] && option_listed(exceptions + 1, u->rows->items[i])) return false;
    for (size_t i = 0; i < u->rows->cnt; i++)
        if (u->set[i] && option_listed(words, u->rows->items[i])) return true;
    return u->arguments->cnt && ((*words >= 'A' && *words <= 'Z') || arguments_listed(words, u->arguments));
}

static int refuse(const struct cli_option *option, const char *relation, const char *words, struct dsdn_error *error)
{
    char list[sizeof error->message];
    size_t len = 0;
    for (; *words && words[1] != '!' && len + sizeof "` or `" < sizeof list; words++)
        if (*words == ' ')
            len = (size_t)(stpcpy(list + len, "` or `") - list);
        else
            list[len++] = *words == '+' ? ' ' : *words;
    return dsdn_fail(error, DSDN_E_USAGE, "--%s has no effect %s `%.*s`; leave it out", option->name, relation, (int)len, list);
}

static int check(const struct cli_usage *u, const struct cli_option *option, struct dsdn_error *error)
{
    const struct cli_command *command = u->command;
    for (const struct cli_scope *s = command->scopes ? command->scopes : u->cli->scopes; s && s->options; s++) {
        if (!(command->scopes || s->commands & command->bit) || !option_listed(s->options, option)) continue;
        if (s->only_with && !any_present(u, s->only_with)) return refuse(option, "without", s->only_with, error);
        if (s->not_with && any_present(u, s->not_with)) return refuse(option, "with", s->not_with, error);
    }
    return DSDN_OK;
}

/* The options of the last command line. */
static struct cli_rows typed;

int cli_refuse_unused(const struct cli_usage *usage, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    typed.cnt = 0;
    for (size_t i = 0; i < usage->rows->cnt; i++)
        if (usage->typed[i]) typed.items[typed.cnt++] = usage->rows->items[i];
    for (size_t i = 0; i < typed.cnt && !rc; i++) rc = check(usage, typed.items[i], error);
    return rc;
}

const char *cli_first_typed(const char *options)
{
    for (size_t i = 0; i < typed.cnt; i++)
        if (option_listed(options, typed.items[i])) return typed.items[i]->name;
    return NULL;
}
