#include "apps/cli/fallback_names.h"

#include "log/system/env_file.h"
#include "log/text/truth.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ENABLE, TYPE, VALIDATORS, STORE, ALIASES };
static const char *const aliases[ALIASES] = {"ENABLE_FALLBACK", "FALLBACK_DA_TYPE", "QUORUM_VALIDATORS",
                                             "EMERGENCY_DA_URL"};

bool fallback_is_alias(const char *variable)
{
    for (int i = 0; i < ALIASES; i++)
        if (strcmp(variable, aliases[i]) == 0) return true;
    return false;
}

static const char *value_of(const struct env_file *file, int alias)
{
    const char *value = file ? env_file_value(file, aliases[alias]) : getenv(aliases[alias]);
    return value ? value : "";
}

bool fallback_aliases_decide(const struct env_file *file)
{
    return *value_of(file, ENABLE);
}

const char *fallback_of_aliases(const struct env_file *file)
{
    static char *layers;
    const char *validators = strcmp(value_of(file, TYPE), "quorum") == 0 ? value_of(file, VALIDATORS) : "";
    const char *store = value_of(file, STORE);
    bool is_enabled = false;
    if (!text_truth(value_of(file, ENABLE), &is_enabled) || !is_enabled || (!*validators && !*store))
        return NULL;
    free(layers);
    if (asprintf(&layers, "%s%s%s%s%s", *validators ? "quorum:" : "", validators,
                 *validators && *store ? " " : "", *store ? "emergency:" : "", store) < 0)
        layers = NULL;
    return layers;
}
