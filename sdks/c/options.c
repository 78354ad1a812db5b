#include "sdks/c/options.h"

#include "log/suggest.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

static const char *const operations[] = {
#define X(NAME, name) #name,
    SDK_OPERATIONS(X)
#undef X
};

/* Sets of operations. */
enum {
#define X(NAME, name) NAME = 1 << SDK_##NAME,
    SDK_OPERATIONS(X)
#undef X
        STORING = UPLOAD | PUT | SYNC,
    HISTORY = VERSIONING | VERSIONS | UNDELETE | RESTORE
};

enum kind { TEXT, FLAG, NUMBER, STRINGS, VARIABLES };

#define AT(member) offsetof(struct sdk_options, member)

static const struct option {
    const char *name;
    enum kind kind;
    size_t offset;
    unsigned taken_by, required_by;
    uint64_t min, max; /* of a number */
} table[] = {
    {"home", TEXT, AT(home), CONNECT, 0, 0, 0},
    {"network", TEXT, AT(network), CONNECT, 0, 0, 0},
    {"join", TEXT, AT(join), CONNECT, 0, 0, 0},
    {"key_file", TEXT, AT(key_file), CONNECT, 0, 0, 0},
    {"gateway", TEXT, AT(gateway), CONNECT, 0, 0, 0},
    {"space", NUMBER, AT(space), CONNECT, 0, 0, UINT16_MAX},
    {"timeout", NUMBER, AT(timeout), CONNECT, 0, 1, 86400},
    {"read_budget", NUMBER, AT(read_budget), CONNECT, 0, 1, UINT64_MAX},
    {"gas_price", NUMBER, AT(gas_price), CONNECT, 0, 1, UINT64_MAX},
    {"full", FLAG, AT(full), CONNECT, 0, 0, 0},
    {"soft", FLAG, AT(soft), SEND, 0, 0, 0},

    {"name", TEXT, AT(name), UPLOAD | DOWNLOAD | REMOVE | DEPLOY | LOCK, DOWNLOAD | LOCK, 0, 0},
    {"path", TEXT, AT(path), UPLOAD | DOWNLOAD | PUT | GET | DEPLOY, DEPLOY, 0, 0},
    {"owner", TEXT, AT(owner), BALANCE | DOWNLOAD, 0, 0, 0},
    {"public", FLAG, AT(is_public), STORING | DEPLOY, 0, 0, 0},
    {"allow_secrets", FLAG, AT(allow_secrets), STORING | RUN, 0, 0, 0},
    {"readers", STRINGS, AT(readers), UPLOAD, 0, 0, 0},
    {"type", TEXT, AT(type), UPLOAD | PUT, 0, 0, 0},
    {"cipher", TEXT, AT(cipher), STORING, 0, 0, 0},
    {"tier", TEXT, AT(tier), UPLOAD, 0, 0, 0},
    {"erasure", TEXT, AT(erasure), UPLOAD, 0, 0, 0},
    {"lock", TEXT, AT(lock), UPLOAD, 0, 0, 0},
    {"duration", TEXT, AT(lock), LOCK, LOCK, 0, 0},
    {"copies", NUMBER, AT(copies), STORING | RUN, 0, 1, 16},
    {"days", NUMBER, AT(days), STORING | RUN | DEPLOY, 0, 1, 36500},
    {"replace", FLAG, AT(replace), DOWNLOAD | GET, 0, 0, 0},
    {"offset", NUMBER, AT(offset), DOWNLOAD | GET, 0, 0, INT64_MAX},
    {"length", NUMBER, AT(length), DOWNLOAD | GET, 0, 1, INT64_MAX},
    {"all", FLAG, AT(all), REMOVE, 0, 0, 0},

    {"bucket", TEXT, AT(bucket), PUT | GET | LIST | REMOVE | HISTORY, PUT | GET | HISTORY, 0, 0},
    {"key", TEXT, AT(key), PUT | GET | REMOVE | UNDELETE, PUT | GET, 0, 0},
    {"prefix", TEXT, AT(prefix), LIST | VERSIONS | RESTORE, 0, 0, 0},
    {"recursive", FLAG, AT(recursive), LIST | REMOVE, 0, 0, 0},
    {"flush", FLAG, AT(flush), PUT | REMOVE, 0, 0, 0},
    {"source", TEXT, AT(source), SYNC, SYNC, 0, 0},
    {"destination", TEXT, AT(destination), SYNC, SYNC, 0, 0},
    {"delete", FLAG, AT(deletes), SYNC | RESTORE, 0, 0, 0},
    {"force", FLAG, AT(force), FLUSH | PUT | SYNC | DEPLOY, 0, 0, 0},
    {"checksum", FLAG, AT(checksum), SYNC, 0, 0, 0},
    {"dry_run", FLAG, AT(dry_run), SYNC | LOCK | UNDELETE | RESTORE, 0, 0, 0},
    {"no_ignore", FLAG, AT(no_ignore), SYNC, 0, 0, 0},
    {"exclude_from", TEXT, AT(exclude_from), SYNC, 0, 0, 0},
    {"exclude", STRINGS, AT(exclude), SYNC, 0, 0, 0},
    {"version_id", TEXT, AT(version_id), GET | REMOVE | UNDELETE, 0, 0, 0},
    {"bypass_governance", FLAG, AT(bypass_governance), REMOVE, 0, 0, 0},
    {"state", TEXT, AT(state), VERSIONING, VERSIONING, 0, 0},
    {"deleted", FLAG, AT(deleted), VERSIONS, 0, 0, 0},
    {"at", TEXT, AT(at), RESTORE, RESTORE, 0, 0},

    {"program", TEXT, AT(program), RUN, RUN, 0, 0},
    {"audience", TEXT, AT(audience), RUN, 0, 0, 0},
    {"input_path", TEXT, AT(input_path), RUN, 0, 0, 0},
    {"output", TEXT, AT(output), RUN | WAIT, 0, 0, 0},
    {"args", STRINGS, AT(args), RUN, 0, 0, 0},
    {"env", VARIABLES, AT(env), RUN, 0, 0, 0},
    {"dirs", STRINGS, AT(dirs), RUN, 0, 0, 0},
    {"on", STRINGS, AT(on), RUN | DEPLOY, 0, 0, 0},
    {"seed", TEXT, AT(seed), RUN, 0, 0, 0},
    {"time", NUMBER, AT(time), RUN, 0, 1, INT64_MAX},
    {"priority", TEXT, AT(priority), RUN, 0, 0, 0},
    {"mode", TEXT, AT(mode), RUN, 0, 0, 0},
    {"requirements", TEXT, AT(requirements), RUN, 0, 0, 0},
    {"base", TEXT, AT(base), RUN, 0, 0, 0},
    {"image_publisher", TEXT, AT(image_publisher), RUN, 0, 0, 0},
    {"nodes", NUMBER, AT(nodes), RUN, 0, 1, 3},
    {"steps", NUMBER, AT(steps), RUN, 0, 1, INT64_MAX},
    {"seconds", NUMBER, AT(seconds), RUN, 0, 1, UINT32_MAX},
    {"processes", NUMBER, AT(processes), RUN, 0, 1, UINT16_MAX},
    {"memory", NUMBER, AT(memory), RUN, 0, 1, UINT32_MAX},
    {"max_fee", NUMBER, AT(max_fee), RUN | LOCK, 0, 1, UINT64_MAX},
    {"workload", TEXT, AT(workload), WAIT | CANCEL | STATUS, WAIT | CANCEL, 0, 0},
    {"check", FLAG, AT(check), WAIT, 0, 0, 0},
    {"file", TEXT, AT(file), STATUS, 0, 0, 0},
    {"deployment", TEXT, AT(deployment), STATUS, 0, 0, 0},
};
enum { OPTION_CNT = sizeof table / sizeof *table };

/* Options that would have no effect: the first one `needs` the second, or otherwise excludes it.  False counts as not given. */
static const struct {
    unsigned operations;
    bool needs;
    const char *option, *other;
} rules[] = {
    {DOWNLOAD | GET, true, "replace", "path"},  {UPLOAD, false, "readers", "public"},
    {UPLOAD, false, "erasure", "copies"},       {LIST, true, "prefix", "bucket"},
    {LIST | REMOVE, true, "recursive", "bucket"}, {REMOVE, true, "bucket", "key"},
    {REMOVE, true, "key", "bucket"},            {REMOVE, false, "name", "bucket"},
    {REMOVE, true, "all", "name"},              {STATUS, false, "workload", "file"},
    {STATUS, false, "workload", "deployment"},  {STATUS, false, "file", "deployment"},
    {REMOVE | UNDELETE, true, "version_id", "key"}, {REMOVE, false, "version_id", "recursive"},
    {REMOVE, true, "bypass_governance", "version_id"}, {STORING, true, "allow_secrets", "public"},
};

/* ---- values ---- */

static int fail_type(const struct option *option, const char *wanted, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_USAGE, "the option \"%s\" must be %s", option->name, wanted);
}

static int fail_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the options");
}

/* A decimal string is accepted too, because JavaScript rounds large numbers. */
static int read_number(const struct option *option, const json_t *value, uint64_t *number, struct dsdn_error *error)
{
    int64_t small;
    bool is_integer = dsdn_json_integer(value, 0, INT64_MAX, &small);
    if (is_integer) *number = (uint64_t)small;
    if ((is_integer || dsdn_json_decimal(value, false, number)) && *number >= option->min && *number <= option->max) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "the option \"%s\" must be a whole number from %" PRIu64 " to %" PRIu64, option->name, option->min,
                     option->max);
}

static int read_strings(const struct option *option, const json_t *value, struct sdk_strings *list, struct dsdn_error *error)
{
    if (!json_is_array(value)) return fail_type(option, "an array of strings", error);
    if (!(list->items = calloc(json_array_size(value) + 1, sizeof *list->items))) return fail_memory(error);
    for (; list->cnt < json_array_size(value); list->cnt++) {
        const char *item = json_string_value(json_array_get(value, list->cnt));
        if (!item) return fail_type(option, "an array of strings", error);
        if (!(list->items[list->cnt] = strdup(item))) return fail_memory(error);
    }
    return DSDN_OK;
}

static int read_variables(const struct option *option, json_t *value, struct sdk_strings *list, struct dsdn_error *error)
{
    const char *name;
    json_t *item;
    if (!json_is_object(value)) return fail_type(option, "an object of strings", error);
    if (!(list->items = calloc(json_object_size(value) + 1, sizeof *list->items))) return fail_memory(error);
    json_object_foreach(value, name, item) {
        if (!json_is_string(item)) return fail_type(option, "an object of strings", error);
        if (!*name || strchr(name, '=')) return fail_type(option, "an object whose names are not empty and have no =", error);
        if (asprintf(&list->items[list->cnt], "%s=%s", name, json_string_value(item)) < 0) return fail_memory(error);
        list->cnt++;
    }
    return DSDN_OK;
}

static int read_value(struct sdk_options *o, const struct option *option, json_t *value, struct dsdn_error *error)
{
    void *member = (char *)o + option->offset;
    switch (option->kind) {
    case TEXT:
        *(const char **)member = json_string_value(value);
        return json_is_string(value) ? DSDN_OK : fail_type(option, "a string", error);
    case FLAG:
        *(bool *)member = json_is_true(value);
        return json_is_boolean(value) ? DSDN_OK : fail_type(option, "true or false", error);
    case NUMBER: return read_number(option, value, member, error);
    case STRINGS: return read_strings(option, value, member, error);
    default: return read_variables(option, value, member, error);
    }
}

/* ---- names ---- */

static int fail_unknown(const char *owner, const char *what, const struct dsdn_guess *guess, struct dsdn_error *error)
{
    if (!guess->name) return dsdn_fail(error, DSDN_E_USAGE, "%s has no %s \"%.80s\"", owner, what, guess->wanted);
    return dsdn_fail(error, DSDN_E_USAGE, "%s has no %s \"%.80s\"; did you mean \"%s\"?", owner, what, guess->wanted, guess->name);
}

static int read_operation(struct sdk_options *o, const char *name, struct dsdn_error *error)
{
    struct dsdn_guess guess = dsdn_guess_for(name);
    for (int i = 0; i < SDK_OPERATION_CNT; i++) {
        o->operation = (enum sdk_operation)i;
        if (strcmp(name, operations[i]) == 0) return DSDN_OK;
        dsdn_guess_offer(&guess, operations[i]);
    }
    return fail_unknown("the SDK", "operation", &guess, error);
}

static int read_option(struct sdk_options *o, const char *name, json_t *value, struct dsdn_error *error)
{
    struct dsdn_guess guess = dsdn_guess_for(name);
    for (const struct option *option = table; option < table + OPTION_CNT; option++) {
        if (!(option->taken_by >> o->operation & 1)) continue;
        if (strcmp(name, option->name) == 0) return json_is_null(value) ? DSDN_OK : read_value(o, option, value, error);
        dsdn_guess_offer(&guess, option->name);
    }
    return fail_unknown(operations[o->operation], "option", &guess, error);
}

/* ---- the whole ---- */

bool sdk_options_has(const struct sdk_options *o, const char *name)
{
    const json_t *value = json_object_get(o->document.root, name);
    return value && !json_is_null(value) && !json_is_false(value) && !(json_is_array(value) && !json_array_size(value));
}

static int check_together(const struct sdk_options *o, bool with_bytes, struct dsdn_error *error)
{
    const char *name = operations[o->operation];
    unsigned bit = 1u << o->operation;
    for (const struct option *option = table; option < table + OPTION_CNT; option++)
        if (option->required_by & bit && !sdk_options_has(o, option->name))
            return dsdn_fail(error, DSDN_E_USAGE, "%s needs the option \"%s\"", name, option->name);
    for (size_t i = 0; i < sizeof rules / sizeof *rules; i++)
        if (rules[i].operations & bit && sdk_options_has(o, rules[i].option) && sdk_options_has(o, rules[i].other) != rules[i].needs)
            return dsdn_fail(error, DSDN_E_USAGE, "the option \"%s\" %s \"%s\"", rules[i].option,
                             rules[i].needs ? "needs" : "cannot be used with", rules[i].other);
    if (bit == REMOVE && !o->name && !o->bucket) return dsdn_fail(error, DSDN_E_USAGE, "remove needs \"bucket\" and \"key\", or \"name\"");
    if (bit == REMOVE && o->name && !o->flush) return dsdn_fail(error, DSDN_E_USAGE, "the option \"flush\" needs \"bucket\"");
    if (bit == UPLOAD && !o->name && !o->path) return dsdn_fail(error, DSDN_E_USAGE, "an upload of bytes needs the option \"name\"");
    if (bit == SEND && !with_bytes) return dsdn_fail(error, DSDN_E_USAGE, "send needs the events as its bytes");
    if (with_bytes && !(bit & (SEND | UPLOAD | PUT | RUN))) return dsdn_fail(error, DSDN_E_USAGE, "%s takes no bytes", name);
    if (with_bytes && (o->path || o->input_path)) return dsdn_fail(error, DSDN_E_USAGE, "%s takes bytes or a path, not both", name);
    return DSDN_OK;
}

int sdk_options_read(struct sdk_options *o, const char *operation, const char *json, bool with_bytes, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    const char *name;
    json_t *value;
    *o = (struct sdk_options){.flush = true, .check = true, .length = UINT64_MAX};
    int rc = read_operation(o, operation ? operation : "", error);
    if (rc) return rc;
    if (!json) json = "{}";
    size_t len = strnlen(json, SDK_OPTIONS_MAX + 1);
    if (len > SDK_OPTIONS_MAX) return dsdn_fail(error, DSDN_E_USAGE, "the options are longer than 1 MiB");
    if ((rc = dsdn_json_load(&o->document, json, len, &why))) {
        o->document = (struct dsdn_json_document){NULL, NULL};
        return rc == DSDN_E_NO_MEMORY ? fail_memory(error) : dsdn_fail(error, DSDN_E_USAGE, "the options are not a JSON object: %s", why.message);
    }
    if (!json_is_object(o->document.root)) return dsdn_fail(error, DSDN_E_USAGE, "the options are not a JSON object");
    json_object_foreach(o->document.root, name, value) {
        if ((rc = read_option(o, name, value, error))) return rc;
    }
    return check_together(o, with_bytes, error);
}

void sdk_options_free(struct sdk_options *o)
{
    for (const struct option *option = table; option < table + OPTION_CNT; option++) {
        if (option->kind != STRINGS && option->kind != VARIABLES) continue;
        struct sdk_strings *list = (void *)((char *)o + option->offset);
        while (list->cnt) free(list->items[--list->cnt]);
        free(list->items);
        list->items = NULL;
    }
    dsdn_json_unload(&o->document);
    o->document = (struct dsdn_json_document){NULL, NULL};
}
