/* Messages for others name files without their directories. */
#include "tests/support/scratch.h"

#include "log/text/paths.h"

static void only_paths_are_shortened(void **unused)
{
    static const char *const cases[][2] = {
        {"writing /srv/dsdn/pool: Input/output error", "writing pool: Input/output error"},
        {"/a/b is damaged, see notes/x/y", "b is damaged, see notes/x/y"},
        {"cannot rename /a/b.tmp to /a/b; 1/2", "cannot rename b.tmp to b; 1/2"},
        {"/home/A B/dsdn (2)/log is locked", "log is locked"},
        {"(file /a//b/) 1/2", "(file b/) 1/2"},
        {"./a/b and ../../c/d/ too", "b and d/ too"},
        {"(/a/b) '/c/d' `/e/f` 1/2 x=/g/h", "(b) 'd' `f` 1/2 x=h"},
        {"{\"message\":\"/a/b\",\"advice\":\"1/2\"}", "{\"message\":\"b\",\"advice\":\"1/2\"}"},
        {"", NULL},
        {"/", NULL},
        {"/network lists them", NULL},
        {"rejected / ditolak 1/2", NULL},
        {"https://example.org/a/b: timeout", NULL},
        {"GET /a/b or POST /c/d", NULL},
    };
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        assert_string_equal(WITHOUT_PATHS(cases[i][0]), cases[i][1] ? cases[i][1] : cases[i][0]);
}

static void the_copy_is_cut_to_fit(void **unused)
{
    char out[4];
    (void)unused;
    assert_string_equal(without_paths(out, sizeof out, "/srv/dsdn/pool"), "poo");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_paths_are_shortened),
                                       cmocka_unit_test(the_copy_is_cut_to_fit)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
