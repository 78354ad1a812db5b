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

static void warn(const struct cli_usage *u, const struct cli_option *option, const char *relation,
                 const char *words, FILE *out)
{
    fprintf(out, "%s: warning: --%s has no effect %s `", u->cli->program, option->name, relation);
    for (; *words && words[1] != '!'; words++)
        if (*words == ' ')
            fputs("` or `", out);
        else
            fputc(*words == '+' ? ' ' : *words, out);
    fputs("`\n", out);
}

static void check(const struct cli_usage *u, const struct cli_option *option, FILE *out)
{
    const struct cli_command *command = u->command;
    if (!cli_takes(u->cli, command, option)) {
        warn(u, option, "with", *command->name ? command->name : u->cli->program, out);
        return;
    }
    for (const struct cli_scope *s = command->scopes ? command->scopes : u->cli->scopes; s && s->options; s++) {
        if (!(command->scopes || s->commands & command->bit) || !option_listed(s->options, option)) continue;
        if (s->only_with && !any_present(u, s->only_with))
            warn(u, option, "without", s->only_with, out);
        else if (s->not_with && any_present(u, s->not_with))
            warn(u, option, "with", s->not_with, out);
        else
            continue;
        return;
    }
}

void cli_warn_unused(const struct cli_usage *usage, FILE *out)
{
    for (size_t i = 0; i < usage->rows->cnt; i++)
        if (usage->typed[i]) check(usage, usage->rows->items[i], out);
}
