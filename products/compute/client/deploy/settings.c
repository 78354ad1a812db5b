#include "products/compute/client/deploy/settings.h"

#include "products/compute/client/deploy/layout.h"
#include "products/compute/client/images/context.h"
#include "log/text/number.h"
#include "net/proxy/destinations.h"
#include "roles/duties/tier.h"
#include "products/compute/service/description.h"
#include "products/compute/service/schedule.h"
#include "views/tokens.h"

#include <ctype.h>
#include <stdlib.h>

enum { MEMORY_MAX_MB = 1 << 20, PROCESSORS_MAX = 64, WORD_CAP = 64 };

#define SECONDS "a number of seconds from 5 to 86400"

static const struct {
    const char *name, *form;
} keys[SETTINGS] = {
    [SETTING_TIER] = {"tier", "bronze, silver or gold"},
    [SETTING_MAX_COST] = {"max_cost", "a number of tokens, such as 5 or 0.25"},
    [SETTING_BUILD_FILES] = {CONTEXT_SETTING, "a list of names or patterns, such as [.env.production]"},
    [SETTING_COMMAND] = {"command", "a line for the shell, or a list of words"},
    [SETTING_IMAGE] = {"image", "docker://NAME, oci:FOLDER, oci-archive:FILE or docker-archive:FILE"},
    [SETTING_MEMORY] = {"memory", "a size of at least 32 MiB, such as 512M or 2G"},
    [SETTING_ENV] = {"env", "followed by indented lines, such as `NAME: value`"},
    [SETTING_MODEL] = {"model", "the name of a model, or a folder"},
    [SETTING_DISK] = {"disk", "a size of at least 32 MiB, such as 512M or 2G"},
    [SETTING_PROCESSORS] = {"processors", "a number from 1 to 64"},
    [SETTING_OUTBOUND] = {"outbound", "a list of hosts, such as [api.example.com, example.net:8443]"},
    [SETTING_PORT] = {"port", "a number from 1 to 65535, or none"},
    [SETTING_HEALTH] = {"health", "a path without spaces, such as /health"},
    [SETTING_MAX_PRICE] = {"max_price", "tokens for one node and one hour, such as 0.05"},
    [SETTING_SAVE_LIMIT] = {"save_limit", "tokens for 30 days, such as 500"},
    [SETTING_SAVE_S] = {"save_seconds", SECONDS},
    [SETTING_PROBE_S] = {"probe_seconds", SECONDS},
    [SETTING_START_S] = {"start_seconds", SECONDS},
    [SETTING_DOCKERFILE] = {"dockerfile", "the path of a file in the project, or none"},
    [SETTING_KEEP] = {"keep", "auto, none, or a list of folders and files without colons or patterns, such as [uploads, app.db]"},
    [SETTING_RELEASE] = {"release", "a line for the shell"},
    [SETTING_WORKERS] = {"workers", "a list of at most 8 lines for the shell"},
    [SETTING_SCHEDULE] = {"schedule",
                          "a list of at most 16 lines of a crontab, such as \"30 3 * * * python3 clean.py\""},
};

const char *setting_name(enum setting key)
{
    return keys[key].name;
}

bool setting_takes_list(enum setting key)
{
    return key == SETTING_COMMAND || key == SETTING_ENV || key == SETTING_OUTBOUND ||
           key == SETTING_WORKERS || key == SETTING_SCHEDULE || key == SETTING_BUILD_FILES || key == SETTING_KEEP;
}

static bool read_memory(const char *text, uint64_t *mb)
{
    static const char *const mega[] = {"", "m", "mb", "mi", "mib", NULL}, *const giga[] = {"g", "gb", "gi",
                                                                                           "gib", NULL};
    char *unit;
    double size = strtod(text, &unit);
    unit += *unit == ' ';
    size *= layout_is_one_of(unit, giga) ? 1024 : layout_is_one_of(unit, mega);
    bool in_range = size >= SERVICE_MEMORY_MIN_MB && size <= MEMORY_MAX_MB;
    *mb = in_range ? (uint64_t)size : 0;
    return in_range;
}

static bool read_tier(const char *text, uint64_t *number)
{
    uint8_t tier = TIER_NONE;
    *number = tier_parse(text, &tier, NULL) ? TIER_NONE : tier;
    return *number != TIER_NONE;
}

static bool is_path(const char *text)
{
    size_t len = 0;
    while (isgraph((unsigned char)text[len])) len++;
    return *text == '/' && !text[len] && len <= SERVICE_HEALTH_MAX;
}

/* `first` is an earlier item, or NULL.  What looks like a switch or a list is not taken for a folder's name. */
static bool can_keep(const char *text, const char *first)
{
    static const char *const switches[] = {"true", "false", "yes", "no", "on", "off", "all", "null", "~", NULL};
    if (first && (strcmp(first, "none") == 0 || strcmp(text, "none") == 0)) return false;
    return *text && !strpbrk(text, ":,*?$\n") && !layout_is_one_of(text, switches);
}

static bool is_schedule(const char *text)
{
    struct service_schedule schedule;
    return service_schedule_parse((struct dsdn_view){(const uint8_t *)text, strlen(text)}, &schedule);
}

/* Each of these would be taken for a path, and so turn `auto` off. */
static const char *misreading_of_keep(const char *value)
{
    static const char *const words[] = {"auto", "automatic", "default", "everything", "none", "nothing", NULL};
    if (strcmp(value, "auto") == 0 || strcmp(value, "none") == 0) return NULL;
    if (layout_is_one_of(value, words)) return "its only words are auto and none, in lower case; put ./ before a folder of that name";
    return *value == '!' || *value == '-' ? "it cannot leave files out; put ./ before a name that begins like that" : NULL;
}

/* Why a line that can be parsed would not run as it is meant; NULL: it would. */
static const char *misreading(enum setting key, const char *value)
{
    static const char *const users[] = {"root", "www-data", "nobody", "daemon", "ubuntu", NULL};
    struct service_schedule schedule;
    char first[WORD_CAP];
    if (key == SETTING_KEEP) return misreading_of_keep(value);
    if (key == SETTING_WORKERS && !value[strspn(value, "0123456789")]) return "it takes commands, and not their number";
    if (key != SETTING_SCHEDULE || !service_schedule_parse((struct dsdn_view){(const uint8_t *)value, strlen(value)}, &schedule)) return NULL;
    const char *command = (const char *)schedule.command.bytes;
    const size_t len = strcspn(command, " \t");
    (void)snprintf(first, sizeof first, "0 0 * * %.*s :", (int)len, command);
    if (strspn(command, "0123456789*?/,-") >= len || is_schedule(first)) return "it has more than five fields for the time; there is none for seconds or years";
    (void)snprintf(first, sizeof first, "%.*s", (int)len, command);
    if (command[len] && layout_is_one_of(first, users)) return "it names a user before the command";
    return NULL;
}

static bool read_value(struct settings *s, enum setting key, const char *value)
{
    uint64_t *number = &s->numbers[key];
    switch (key) {
    case SETTING_COMMAND:
    case SETTING_MODEL: return *value || s->words[key].cnt;
    case SETTING_IMAGE: return local_image_is_reference(value);
    case SETTING_DISK:
    case SETTING_MEMORY: return read_memory(value, number);
    case SETTING_ENV: return *value != '=' && value[variable_name_len(value)] == '=';
    case SETTING_OUTBOUND: return *value && !destinations_check(value, NULL);
    case SETTING_PROCESSORS: return text_number(value, number) && *number && *number <= PROCESSORS_MAX;
    case SETTING_PORT:
        return strcmp(value, "none") == 0 || (text_number(value, number) && *number && *number <= UINT16_MAX);
    case SETTING_BUILD_FILES:
    case SETTING_DOCKERFILE:
    case SETTING_RELEASE: return *value;
    case SETTING_WORKERS: return *value && !strchr(value, '\n') && s->words[key].cnt < SERVICE_WORKERS_MAX;
    case SETTING_SCHEDULE:
        return is_schedule(value) && !strchr(value, '\n') && s->words[key].cnt < SERVICE_SCHEDULE_MAX;
    case SETTING_KEEP: return can_keep(value, settings_text(s, key));
    case SETTING_HEALTH: return is_path(value);
    case SETTING_TIER: return read_tier(value, number);
    case SETTING_MAX_COST:
    case SETTING_MAX_PRICE: return cli_tokens(value, number);
    case SETTING_SAVE_LIMIT: return cli_tokens(value, number) && *number;
    default:
        return text_number(value, number) && *number >= SERVICE_TIME_MIN_S && *number <= SERVICE_TIME_MAX_S;
    }
}

int settings_add(struct settings *s, enum setting key, const char *value, struct dsdn_error *error)
{
    if (!value || !read_value(s, key, value))
        return dsdn_fail(error, DSDN_E_USAGE, "%s must be %s", keys[key].name, keys[key].form);
    const char *why = misreading(key, value);
    if (why) return dsdn_fail(error, DSDN_E_USAGE, "%s would not run as written: %s", keys[key].name, why);
    word_list_add(&s->words[key], "%s", value);
    return s->words[key].failed ? dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the intent")
                                : DSDN_OK;
}

const char *settings_text(const struct settings *s, enum setting key)
{
    return s->words[key].cnt ? s->words[key].items[0] : NULL;
}

bool settings_has_port(const struct settings *s)
{
    return !s->words[SETTING_PORT].cnt || s->numbers[SETTING_PORT];
}

void settings_free(struct settings *s)
{
    for (enum setting key = 0; key < SETTINGS; key++) word_list_free(&s->words[key]);
}
