/* What dsdn-replay prints as JSON is what docs/formats/dsdn-replay.schema.json says: every member that is
 * printed stands there, and none that is promised is missing. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "tests/support/scratch.h"

#include <jansson.h>
#include <regex.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static json_t *definitions;
static char bin[4096];
static struct path work;

/* ---- as much of JSON Schema as the schema uses ---- */

static bool fits(const json_t *value, const json_t *schema, const char *path);

static const char *type_of(const json_t *value)
{
    switch (json_typeof(value)) {
    case JSON_OBJECT: return "object";
    case JSON_ARRAY: return "array";
    case JSON_STRING: return "string";
    case JSON_INTEGER: return "integer";
    case JSON_REAL: return "number";
    case JSON_NULL: return "null";
    default: return "boolean";
    }
}

static bool type_is(const json_t *value, const json_t *type)
{
    const char *is = type_of(value), *wanted = json_string_value(type);
    return wanted &&
           (strcmp(is, wanted) == 0 || (strcmp(is, "integer") == 0 && strcmp(wanted, "number") == 0));
}

static bool any(const json_t *value, const json_t *list, bool (*one)(const json_t *, const json_t *))
{
    size_t i;
    json_t *item;
    json_array_foreach(list, i, item) if (one(value, item)) return true;
    return false;
}

static bool equal(const json_t *a, const json_t *b)
{
    return json_equal(a, b);
}

static bool fits_quietly(const json_t *value, const json_t *schema)
{
    return fits(value, schema, NULL);
}

static bool wrong(const char *path, const char *what, const json_t *value)
{
    char *text = path ? json_dumps(value, JSON_ENCODE_ANY) : NULL;
    if (path) print_message("%s: %s: %.300s\n", path, what, text ? text : "?");
    free(text);
    return false;
}

static bool matches(const char *text, const char *pattern)
{
    regex_t r;
    assert_int_equal(regcomp(&r, pattern, REG_EXTENDED | REG_NOSUB), 0);
    bool good = regexec(&r, text, 0, NULL, 0) == 0;
    regfree(&r);
    return good;
}

/* A member that the schema does not name is one that nobody told of. */
static bool object_fits(const json_t *value, const json_t *schema, const char *path)
{
    const json_t *properties = json_object_get(schema, "properties"),
                 *rest = json_object_get(schema, "additionalProperties");
    const char *key;
    json_t *member, *name;
    size_t i;
    bool good = true;
    json_array_foreach(json_object_get(schema, "required"), i,
                       name) if (!json_object_get(value, json_string_value(name))) good =
        wrong(path, json_string_value(name), value);
    json_object_foreach((json_t *)value, key, member)
    {
        char below[512];
        const json_t *known = json_object_get(properties, key);
        snprintf(below, sizeof below, "%s.%s", path ? path : "", key);
        if (!known && !rest) good = wrong(path ? below : NULL, "is not in the schema", member);
        if (known || json_is_object(rest))
            good = fits(member, known ? known : rest, path ? below : NULL) && good;
    }
    return good;
}

static bool fits(const json_t *value, const json_t *schema, const char *path)
{
    const char *ref = json_string_value(json_object_get(schema, "$ref"));
    const json_t *type = json_object_get(schema, "type"), *of = json_object_get(schema, "anyOf");
    const json_t *list = json_object_get(schema, "enum"), *items = json_object_get(schema, "items");
    const char *pattern = json_string_value(json_object_get(schema, "pattern"));
    if (ref) {
        const json_t *target = json_object_get(definitions, ref + strlen("#/$defs/"));
        assert_non_null(target);
        return fits(value, target, path);
    }
    if (of && !any(value, of, fits_quietly)) return wrong(path, "fits none", value);
    if (list && !any(value, list, equal)) return wrong(path, "is not in the list", value);
    if (json_is_array(type) ? !any(value, type, type_is) : type && !type_is(value, type))
        return wrong(path, "has another type", value);
    if (pattern && json_is_string(value) && !matches(json_string_value(value), pattern))
        return wrong(path, pattern, value);
    if (json_is_integer(value) && json_object_get(schema, "minimum") &&
        json_integer_value(value) < json_integer_value(json_object_get(schema, "minimum")))
        return wrong(path, "is too small", value);
    if (json_is_object(value) && !of) return object_fits(value, schema, path);
    size_t i;
    json_t *item;
    bool good = true;
    if (items) json_array_foreach(value, i, item) good = fits(item, items, path) && good;
    return good;
}

/* ---- what the program prints ---- */

/* Are there lines, and is each what the definition says? */
static bool lines_fit(const char *definition, FILE *from)
{
    char *line = NULL;
    size_t cap = 0, lines = 0;
    const json_t *schema = json_object_get(definitions, definition);
    bool good = schema != NULL;
    for (; good && getline(&line, &cap, from) > 0; lines++) {
        json_t *value = json_loads(line, 0, NULL);
        good = value && fits(value, schema, definition);
        json_decref(value);
    }
    free(line);
    return good && lines;
}

/* Runs the program in the work folder and holds its output against a definition. */
static void check(const char *definition, const char *arguments)
{
    char command[9000];
    snprintf(command, sizeof command, "cd %s && %s/dsdn-replay %s 2>/dev/null", work.text, bin, arguments);
    FILE *out = popen(command, "r");
    assert_non_null(out);
    bool good = lines_fit(definition, out);
    pclose(out);
    if (!good) fail_msg("not a %s: dsdn-replay %s", definition, arguments);
}

static void test_printed(void **state)
{
    static const char *const runs[][2] = {
        {"replay", "log --json"},
        {"replay", "log --json --receipts"},
        {"replay", "--verify log --json --root-every 7 --fingerprint"},
        {"replay", "--verify bad --json --max-errors 5"},
        {"replay", "--verify nothing --json"},
        {"replay", "--verify log --json --to seq:999"},
        {"replay", "--verify tail --from checkpoint:half --json"},
        {"report", "report log --json"},
        {"report", "report bad --json"},
        {"diff", "diff log log --json"},
        {"diff", "diff log log@seq:20 --json"},
        {"bisect", "bisect log log --json"},
        {"bisect", "bisect log head --json"},
        {"whatif", "whatif log --without 0.3 --json"},
        {"checkpoint", "checkpoint info half --json"},
        {"checkpoints", "checkpoint list dir --json"},
        {"checkpoint", "snapshot info half --json"},
        {"audit", "audit records log --json"},
        {"audit", "audit records head --json"},
        {"event", "inspect log --format ndjson"},
        {"row", "query log --table node --format ndjson"},
        {"row", "query log --table chunk --format ndjson"},
        {"row", "query log --view gate --format ndjson"},
        {"change", "why log --table head --key 0 --format ndjson"},
        {"change", "why log --table supply --key 0 --format ndjson"},
        {"refusal", "why log --event 0.0.0 --format ndjson"},
        {"refusal", "why log --event $(cat refused) --format ndjson"},
        {"proof", "prove log --table supply --key 0 -o proof --force"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof runs / sizeof *runs; i++) check(runs[i][0], runs[i][1]);
}

/* The test itself: what is not promised, or not kept, is seen. */
static void test_strict(void **state)
{
    static const char *const bad[] = {
        "{\"seq\":1}",
        "{\"from\":1,\"to\":2,\"why\":3}",
        "{\"from\":-1,\"to\":2,\"why\":\"\"}",
        "{\"from\":1,\"to\":2,\"why\":\"\",\"more\":1}",
    };
    const json_t *schema = json_object_get(json_object_get(definitions, "replay"), "properties");
    schema = json_object_get(json_object_get(schema, "unverified"), "items");
    (void)state;
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        json_t *value = json_loads(bad[i], 0, NULL);
        assert_false(fits(value, schema, NULL));
        json_decref(value);
    }
}

static int shell(const char *format, ...)
{
    char command[16384];
    va_list args;
    va_start(args, format);
    vsnprintf(command, sizeof command, format, args);
    va_end(args);
    return system(command);
}

static bool load_schema(void)
{
    static json_t *schema; /* definitions are a part of it */
    schema =
        json_load_file(DSDN_SOURCE_DIR "/docs/formats/dsdn-replay.schema.json", JSON_REJECT_DUPLICATES, NULL);
    definitions = json_object_get(schema, "$defs");
    return definitions != NULL;
}

static int setup(void **state)
{
    (void)state;
    ssize_t len = readlink("/proc/self/exe", bin, sizeof bin - 1);
    if (len <= 0) return -1;
    work = scratch_make();
    bin[len] = 0;
    *strrchr(bin, '/') = 0;
    return shell(
        "cd %s && r=%s/dsdn-replay && {\n"
        "$r generate --seed 11 --events 3000 --events-per-batch 50 -o log\n"
        "cp log bad; printf xx | dd of=bad bs=1 seek=100000 conv=notrunc\n"
        "$r export log -o head --to seq:20; $r export log -o tail --from seq:21; $r export log -o dir/\n"
        "$r checkpoint create log --at seq:20 -o half; $r checkpoint import half dir; $r audit log >records\n"
        "$r inspect log --where 'outcome != OK' -o listed; sed -n '2s/ .*//p' listed >refused\n"
        "} >/dev/null 2>&1; test -s refused",
        work.text, bin);
}

static int teardown(void **state)
{
    (void)state;
    scratch_remove(&work);
    return 0;
}

/* test_schema DEFINITION <FILE: for scripts that have a primary to ask. */
int main(int argc, char **argv)
{
    if (!load_schema()) return 1;
    if (argc == 2) return !lines_fit(argv[1], stdin);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_printed),
        cmocka_unit_test(test_strict),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
