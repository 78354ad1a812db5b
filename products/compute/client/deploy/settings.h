/* settings.h: the keys of dsdn.yaml other than type, priority and visibility (docs/reference/deploy.md and
 * services.md).  intent.c reads the YAML.  Pure functions. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_SETTINGS_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_SETTINGS_H

#include "client/outgoing/dotenv.h"
#include "products/compute/client/deploy/intent.h"
#include "products/compute/client/images/image.h"

enum setting {
    SETTING_TIER,     /* enum storage_tier */
    SETTING_MAX_COST, /* base units */
    SETTING_BUILD_FILES,
    /* From here on they are for programs that run in an image. */
    SETTING_COMMAND,
    SETTING_IMAGE,
    SETTING_MEMORY, /* MiB */
    SETTING_ENV,
    /* The others are only for services. */
    SETTING_MODEL,
    SETTING_DISK, /* MiB */
    SETTING_PROCESSORS,
    SETTING_OUTBOUND,
    SETTING_PORT,
    SETTING_HEALTH,
    SETTING_MAX_PRICE, /* base units */
    SETTING_SAVE_LIMIT, /* base units */
    SETTING_SAVE_S,
    SETTING_PROBE_S,
    SETTING_START_S,
    SETTING_RELEASE,
    SETTING_WORKERS,
    SETTING_SCHEDULE,
    SETTING_DOCKERFILE,
    SETTING_KEEP,
    SETTINGS
};

/* It starts zeroed. */
struct settings {
    struct word_list words[SETTINGS]; /* as written; empty: not set */
    uint64_t numbers[SETTINGS];
    bool command_is_list; /* otherwise it is a line for the shell */
};

const char *setting_name(enum setting key);
bool setting_takes_list(enum setting key);
/* settings_add checks a value, or one item of a list; NULL stands for one that is not text.  USAGE. */
int settings_add(struct settings *s, enum setting key, const char *value, struct dsdn_error *error);
/* NULL: it is not set. */
const char *settings_text(const struct settings *s, enum setting key);
/* False for `port: none`. */
bool settings_has_port(const struct settings *s);
void settings_free(struct settings *s);

/* intent.c: intent_parse, with these keys.  The settings are freed after a failure too. */
int intent_parse_settings(const uint8_t *text, size_t len, struct intent *intent, struct settings *settings,
                          struct dsdn_error *error);

#endif
