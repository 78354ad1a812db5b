#include "apps/dsdn/language.h"

#include "apps/cli/cli.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const struct {
    const char *english, *indonesian;
} texts[] = {
#include "views/reports/messages.def"
};

static bool indonesian;

bool language_choose(const char *name)
{
    static const char *const variables[] = {"LC_ALL", "LC_MESSAGES", "LANG"};
    for (int i = 0; !name && i < 3; i++) {
        name = getenv(variables[i]);
        if (name && !*name) name = NULL;
    }
    size_t len = name ? strcspn(name, "_.@-") : 0;
    indonesian = len == 2 && strncasecmp(name, "id", 2) == 0;
    return indonesian || (len == 2 && strncasecmp(name, "en", 2) == 0);
}

const char *spoken(const char *english)
{
    for (size_t i = 0; indonesian && i < sizeof texts / sizeof *texts; i++)
        if (strcmp(texts[i].english, english) == 0) return texts[i].indonesian;
    return english;
}

bool language_is_indonesian(void)
{
    return indonesian;
}

void say_line(const char *format, ...)
{
    va_list args;
    va_start(args, format);
    vprintf(format, args);
    va_end(args);
    putchar('\n');
}

int refuse_unused(const char *options, const char *whom, struct dsdn_error *error)
{
    const char *name = cli_first_typed(options);
    return name ? dsdn_fail(error, DSDN_E_USAGE, "--%s has no effect: it applies only to %s", name, whom) : DSDN_OK;
}
