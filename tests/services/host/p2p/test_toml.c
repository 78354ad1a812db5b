/* The C interface to toml++. */
#include "tests/support/scratch.h"

#include "services/host/p2p/toml.h"

static char seen[512];
static struct toml_failure failure;

static bool note(void *self, const struct toml_item *item)
{
    static const char *const types[] = {"table", "array", "string", "integer", "other"};
    size_t len = strlen(seen);
    (void)self;
    (void)snprintf(seen + len, sizeof seen - len, "%s.%s%s %s %.8s%lld;", item->table ? item->table : "",
                   item->key, item->is_element ? "[]" : "", types[item->type], item->string,
                   (long long)item->integer);
    return item->integer != -1;
}

static bool read_text(const char *text)
{
    seen[0] = 0;
    return toml_read(text, strlen(text), note, NULL, &failure);
}

static void two_levels_are_visited_until_the_visitor_stops(void **state)
{
    static const char *const cases[][2] = {
        {"a=[1]\nb=true", ".a array 0;.b other 0;"},
        {"t.a.b=1", ".t table 0;t.a table 0;"},
        {"t.a=[[1],4294967296]", ".t table 0;t.a array 0;t.a[] array 0;t.a[] integer 4294967296;"},
        {"\"a\\u0000b\"=\"c\\u0000d\"", ".a\1b string c\1d0;"},
        {"t.a=[-1,2]\nt.b=3\nu=4", ".t table 0;t.a array 0;t.a[] integer -1;"}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_true(read_text(cases[i][0]));
        assert_string_equal(seen, cases[i][1]);
    }
}

static void only_dots_outside_strings_and_comments_are_limited(void **state)
{
    static const char *const first_lines[] = {"# '.",        "s='.#\"'",           "s='.\\'",
                                              "s=\"\\\".\"", "s=\".\\\\\"",        "s='''.'.'''",
                                              "s='''.''''",  "s=\"\"\".\".\"\"\"", "s=''"};
    char text[400];
    (void)state;
    for (size_t i = 0; i < sizeof first_lines / sizeof *first_lines; i++) {
        char *end = stpcpy(stpcpy(text, first_lines[i]), "\n");
        for (int dots = 0; dots < 128; dots++) end = stpcpy(end, "a.");
        memcpy(end, "a=1", 4);
        assert_true(read_text(text));
        memcpy(end, "a.a=1", 6);
        assert_false(read_text(text));
        assert_string_equal(failure.message, "too many dotted keys");
        assert_true(failure.place.line == 2 && failure.place.column == 258 && !seen[0]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(two_levels_are_visited_until_the_visitor_stops),
                                       cmocka_unit_test(only_dots_outside_strings_and_comments_are_limited)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
