#include "products/compute/client/deploy/settings.h"

#include "log/suggest.h"
#include "log/typed.h"

#include <stdio.h>
#include <stdlib.h>
#include <yaml.h>

enum { VALUES_MAX = 5, SHOWN_MAX = 64 };

static const struct {
    const char *name, *choices;
    const char *values[VALUES_MAX + 1];
} keys[INTENT_KEYS] = {[INTENT_TYPE] = {"type", "static, web_app, service, batch or ai", {"static", "web_app", "batch", "ai", "service"}},
                       [INTENT_PRIORITY] = {"priority", "low, normal or high", {"low", "normal", "high"}},
                       [INTENT_VISIBILITY] = {"visibility", "private or public", {"private", "public"}}};

const char *intent_key_name(enum intent_key key)
{
    return keys[key].name;
}

const char *intent_value_name(enum intent_key key, unsigned value)
{
    return keys[key].values[value - 1];
}

unsigned intent_value_of(enum intent_key key, const char *name)
{
    for (unsigned i = 0; keys[key].values[i]; i++)
        if (strcmp(keys[key].values[i], name) == 0) return i + 1;
    return 0;
}

const char *intent_runs_name(enum intent_runs runs)
{
    static const char *const names[] = {"nothing", "here", "gateway", "nodes"};
    return names[runs];
}

/* ---- compiling ---- */

struct intent_spec intent_compile(struct intent intent)
{
    static const uint64_t steps[] = {[INTENT_WEB_APP] = 200000000, [INTENT_BATCH] = 10000000000, [INTENT_AI] = 1ull << 34, [INTENT_SERVICE] = 0};
    bool is_public = intent.visibility == INTENT_PUBLIC, high = intent.priority == INTENT_HIGH;
    struct intent_spec spec = {.encrypted = !is_public,
                               .site = intent.type != INTENT_BATCH && intent.type != INTENT_AI,
                               .copies = high ? 4 : 3,
                               .steps = steps[intent.type]};
    if (intent.type == INTENT_STATIC) return spec;
    if (intent.type == INTENT_SERVICE) {
        spec.runs = INTENT_RUNS_ON_NODES;
        spec.nodes = intent.priority == INTENT_LOW ? 1 : 2;
        return spec;
    }
    spec.runs = !is_public ? INTENT_RUNS_HERE : spec.site ? INTENT_RUNS_AT_GATEWAY : INTENT_RUNS_ON_NODES;
    if (spec.runs != INTENT_RUNS_ON_NODES) return spec;
    spec.nodes = high ? 2 : 1;
    spec.heavy = intent.type == INTENT_AI;
    spec.patient = intent.priority == INTENT_LOW;
    return spec;
}

/* ---- parsing ---- */

struct reader {
    yaml_parser_t parser;
    yaml_event_type_t type; /* of the current event */
    size_t line;
    char text[SHOWN_MAX + 1]; /* of a scalar: its beginning, safe to print */
    char *scalar;             /* all of it; NULL: the event is none, or has a zero byte */
    struct settings *settings;
};

static int next(struct reader *r, struct dsdn_error *error)
{
    yaml_event_t event;
    if (!yaml_parser_parse(&r->parser, &event)) {
        const yaml_parser_t *p = &r->parser;
        if (p->error == YAML_MEMORY_ERROR) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the intent");
        if (p->error == YAML_READER_ERROR) return dsdn_fail(error, DSDN_E_USAGE, "byte %zu: %s", p->problem_offset, p->problem);
        return dsdn_fail(error, DSDN_E_USAGE, "line %zu: %s; each line should look like `type: static`, with quotes around a value that begins with * or @",
                         (p->error == YAML_SCANNER_ERROR && p->context ? p->context_mark.line : p->problem_mark.line) + 1, p->problem);
    }
    size_t len = event.type == YAML_SCALAR_EVENT ? event.data.scalar.length : 0;
    free(r->scalar);
    r->scalar = event.type == YAML_SCALAR_EVENT && !memchr(event.data.scalar.value, 0, len) ? strdup((char *)event.data.scalar.value) : NULL;
    if (len > SHOWN_MAX) len = SHOWN_MAX;
    if (len) memcpy(r->text, event.data.scalar.value, len);
    r->text[dsdn_shown(r->text, len)] = 0;
    r->type = event.type;
    r->line = event.start_mark.line + 1;
    yaml_event_delete(&event);
    return DSDN_OK;
}

static int read_key(const struct reader *r, enum intent_key *key, struct dsdn_error *error)
{
    struct dsdn_guess guess = dsdn_guess_for(r->text);
    for (*key = 0; *key < INTENT_KEYS; ++*key) {
        if (strcmp(keys[*key].name, r->text) == 0) return DSDN_OK;
        dsdn_guess_offer(&guess, keys[*key].name);
    }
    for (enum setting other = 0; other < SETTINGS; other++) dsdn_guess_offer(&guess, setting_name(other));
    if (guess.name) return dsdn_fail(error, DSDN_E_USAGE, "line %zu: unknown key \"%s\"; did you mean %s?", r->line, r->text, guess.name);
    char names[sizeof error->message] = "type, priority, visibility";
    for (enum setting other = 0; other < SETTINGS; other++) (void)snprintf(names + strlen(names), sizeof names - strlen(names), ", %s", setting_name(other));
    return dsdn_fail(error, DSDN_E_USAGE, "line %zu: unknown key \"%s\"; the keys are %s", r->line, r->text, names);
}

static int read_value(struct reader *r, enum intent_key key, unsigned *value, struct dsdn_error *error)
{
    size_t line = r->line;
    if (*value) return dsdn_fail(error, DSDN_E_USAGE, "line %zu: %s is set twice", line, keys[key].name);
    int rc = next(r, error);
    if (rc || (*value = intent_value_of(key, r->text))) return rc;
    struct dsdn_guess guess = dsdn_guess_for(r->text);
    for (const char *const *name = keys[key].values; *name && *r->text; name++) dsdn_guess_offer(&guess, *name);
    if (guess.name) return dsdn_fail(error, DSDN_E_USAGE, "line %zu: unknown %s \"%s\"; did you mean %s?", line, keys[key].name, r->text, guess.name);
    return dsdn_fail(error, DSDN_E_USAGE, "line %zu: %s must be %s", line, keys[key].name, keys[key].choices);
}

static int add_setting(const struct reader *r, enum setting key, const char *value, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = settings_add(r->settings, key, value, &why);
    return rc ? dsdn_fail(error, rc, "line %zu: %s", r->line, why.message) : DSDN_OK;
}

static int read_variable(struct reader *r, struct dsdn_error *error)
{
    char *name = r->scalar, *assignment = NULL;
    r->scalar = NULL;
    int rc = next(r, error);
    if (!rc && name && r->scalar && asprintf(&assignment, "%s=%s", name, r->scalar) < 0) assignment = NULL;
    if (!rc) rc = add_setting(r, SETTING_ENV, assignment, error);
    free(assignment);
    free(name);
    return rc;
}

static int read_setting(struct reader *r, enum setting key, struct dsdn_error *error)
{
    if (settings_text(r->settings, key)) return dsdn_fail(error, DSDN_E_USAGE, "line %zu: %s is set twice", r->line, setting_name(key));
    int rc = next(r, error);
    if (rc) return rc;
    if (r->type == YAML_MAPPING_START_EVENT && key == SETTING_ENV) {
        while (!rc && !(rc = next(r, error)) && r->type != YAML_MAPPING_END_EVENT) rc = read_variable(r, error);
        return rc;
    }
    if (r->type != YAML_SEQUENCE_START_EVENT || !setting_takes_list(key)) return add_setting(r, key, r->scalar, error);
    while (!rc && !(rc = next(r, error)) && r->type != YAML_SEQUENCE_END_EVENT) {
        rc = add_setting(r, key, r->scalar, error);
        r->settings->command_is_list |= key == SETTING_COMMAND;
    }
    if (!rc && key == SETTING_KEEP && !settings_text(r->settings, key)) rc = settings_add(r->settings, key, "none", error);
    return rc;
}

static int read_pair(struct reader *r, unsigned values[INTENT_KEYS], struct dsdn_error *error)
{
    enum intent_key key;
    for (enum setting setting = 0; setting < SETTINGS; setting++)
        if (strcmp(setting_name(setting), r->text) == 0) return read_setting(r, setting, error);
    int rc = read_key(r, &key, error);
    return rc ? rc : read_value(r, key, &values[key], error);
}

/* The keys may also stand under `intent:`. */
static int read_section(struct reader *r, unsigned values[INTENT_KEYS], struct dsdn_error *error)
{
    size_t line = r->line;
    int rc = next(r, error);
    if (rc || (r->type == YAML_SCALAR_EVENT && !*r->text)) return rc;
    if (r->type != YAML_MAPPING_START_EVENT)
        return dsdn_fail(error, DSDN_E_USAGE, "line %zu: `intent:` must be followed by indented lines, such as `type: static`", line);
    while (!rc && !(rc = next(r, error)) && r->type != YAML_MAPPING_END_EVENT) rc = read_pair(r, values, error);
    return rc;
}

/* It stops at the first event that is out of place, so nesting and aliases cost nothing. */
static int read_document(struct reader *r, unsigned values[INTENT_KEYS], struct dsdn_error *error)
{
    int rc = next(r, error);
    if (rc || (r->type == YAML_SCALAR_EVENT && !*r->text)) return rc;
    if (r->type != YAML_MAPPING_START_EVENT)
        return dsdn_fail(error, DSDN_E_USAGE, "line %zu: expected a key, a colon, a space and a value, such as `type: static`", r->line);
    while (!rc && !(rc = next(r, error)) && r->type != YAML_MAPPING_END_EVENT)
        rc = strcmp(r->text, "intent") == 0 ? read_section(r, values, error) : read_pair(r, values, error);
    return rc;
}

static int read_stream(struct reader *r, unsigned values[INTENT_KEYS], struct dsdn_error *error)
{
    int rc;
    for (bool first = true; !(rc = next(r, error)) && r->type != YAML_STREAM_END_EVENT;) {
        if (r->type != YAML_DOCUMENT_START_EVENT) continue;
        if (!first) return dsdn_fail(error, DSDN_E_USAGE, "line %zu: a second document begins here; an intent has only one", r->line);
        first = false;
        if ((rc = read_document(r, values, error))) break;
    }
    return rc;
}

int intent_parse(const uint8_t *text, size_t len, struct intent *intent, struct dsdn_error *error)
{
    struct settings settings = {.command_is_list = false};
    int rc = intent_parse_settings(text, len, intent, &settings, error);
    settings_free(&settings);
    return rc;
}

int intent_parse_settings(const uint8_t *text, size_t len, struct intent *intent, struct settings *settings, struct dsdn_error *error)
{
    unsigned values[INTENT_KEYS] = {0};
    struct reader r = {.settings = settings};
    *intent = (struct intent){0};
    if (!len) return DSDN_OK;
    if (len > INTENT_TEXT_MAX) return dsdn_fail(error, DSDN_E_TOO_LARGE, "an intent has at most %d bytes", INTENT_TEXT_MAX);
    if (!yaml_parser_initialize(&r.parser)) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the intent");
    yaml_parser_set_input_string(&r.parser, text, len);
    int rc = read_stream(&r, values, error);
    yaml_parser_delete(&r.parser);
    free(r.scalar);
    if (!rc) *intent = (struct intent){values[INTENT_TYPE], values[INTENT_PRIORITY], values[INTENT_VISIBILITY]};
    return rc;
}
