/* Environment files: their syntax, their limit, and which one is found. */
#include "log/system/env_file.h"
#include "tests/support/scratch.h"

static struct path dir;

static int set_up(void **state)
{
    (void)state;
    dir = scratch_make();
    return chdir(dir.text);
}

static int tear_down(void **state)
{
    (void)state;
    scratch_remove(&dir);
    return 0;
}

/* The value of A, or the error, is `expected`. */
static void assert_reads(const char *path, const char *expected)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct env_file *file;
    int rc = env_file_load(path, &file, &error);
    const char *value = rc ? error.message : env_file_value(file, "A");
    assert_string_equal(value ? value : "unset", expected);
    assert_int_equal(error.code, rc);
    assert_int_equal(env_file_found(file) != NULL, file && !path);
    env_file_free(file);
}

static void lines_are_read_or_refused(void **state)
{
    static const char wrong[] = "line 2 of an environment file is not NAME=value";
    static const char *const cases[][2] = {{"A=", ""},
                                           {" \texport\t A\t= b c\t# d", "b c"},
                                           {"A=b#c=d", "b#c=d"},
                                           {"A= # b", ""},
                                           {"A=' \"#' # b", " \"#"},
                                           {"A=\"'\"", "'"},
                                           {"A=1\nA=2\nAB=3\n_a9=4", "2"},
                                           {"exportA=1\n #A=1", "unset"},
                                           {"\nA='b", wrong},
                                           {"\nA='b'c", wrong},
                                           {"\nA", wrong},
                                           {"\n=1", wrong},
                                           {"\n0A=1", wrong},
                                           {"\n9A=1", wrong},
                                           {"\nA-B=1", wrong}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        spew_private("file", cases[i][0]);
        assert_reads("file", cases[i][1]);
    }
}

static void a_file_sets_at_most_256_names(void **state)
{
    char text[4 * 257 + 1], *end = text;
    (void)state;
    for (int i = 0; i < 257; i++) end = stpcpy(end, "A=1\n");
    spew_private("file", text + 4);
    assert_reads("file", "1");
    spew_private("file", text);
    assert_reads("file", "line 257: an environment file may set at most 256 names");
}

static void the_search_skips_directories(void **state)
{
    struct env_file *file;
    (void)state;
    assert_reads(NULL, "unset");
    assert_int_equal(env_file_load(".env", &file, NULL), DSDN_E_NOT_FOUND);
    assert_int_equal(mkdir(".env", 0700), 0);
    assert_reads(NULL, "unset");
    assert_int_not_equal(env_file_load(".env", &file, NULL), 0);
    assert_int_equal(rename(".env", ".env.mainnet"), 0);
    spew_private(".env", "A=1");
    assert_reads(NULL, "1");
}

static void the_mainnet_file_goes_first_and_errors_name_their_file(void **state)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct env_file *found, *named;
    (void)state;
    (void)remove(".env.mainnet");
    spew_private(".env.mainnet", "A=1\r\na=3");
    spew_private(".env", "A=2");
    assert_int_equal(env_file_load(NULL, &found, NULL), 0);
    assert_int_equal(env_file_load(".env", &named, NULL), 0);
    assert_string_equal(env_file_found(found), ".env.mainnet");
    assert_string_equal(env_file_value(found, "A"), "1");
    env_file_free(found);
    assert_string_equal(env_file_value(named, "A"), "2");
    env_file_free(named);
    for (int searches = 0; searches < 2; searches++) {
        const char *path = searches ? ".env.mainnet" : "file";
        spew_private(path, "A");
        assert_int_equal(env_file_load(searches ? NULL : path, &found, &error), DSDN_E_MALFORMED);
        assert_string_equal(error.file, path);
    }
}

static bool is_a(const void *self, const char *name)
{
    (void)self;
    return strcmp(name, "A") == 0;
}

static void the_lines_of_other_programs_are_skipped(void **state)
{
    char many[4 * 300 + 4], *end = many;
    for (int i = 0; i < 300; i++) end = stpcpy(end, "B=1\n");
    strcpy(end, "A=1");
    const char *const cases[][2] = {{"A=1\nPEM=\"x\nA=2\ny\"", "1"},
                                    {"J=\"{\\\"\"\nA=1", "1"},
                                    {"FLAG\nb.c=d\nA=1", "1"},
                                    {"B='open\nA='1'", "1"},
                                    {many, "1"},
                                    {"B=caf\xe9", "unset"},
                                    {"B=caf\xe9\nA=1", "refused"},
                                    {"set A=1", "refused"},
                                    {"A='1", "refused"}};
    (void)state;
    (void)remove(".env.mainnet");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct env_file *file;
        spew_private(".env", cases[i][0]);
        const char *value = env_file_load_own(NULL, &(struct env_names){is_a, NULL}, &file, NULL)
                                ? "refused"
                                : env_file_value(file, "A");
        assert_string_equal(value ? value : "unset", cases[i][1]);
        env_file_free(file);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lines_are_read_or_refused), cmocka_unit_test(a_file_sets_at_most_256_names),
        cmocka_unit_test(the_search_skips_directories),
        cmocka_unit_test(the_mainnet_file_goes_first_and_errors_name_their_file),
        cmocka_unit_test(the_lines_of_other_programs_are_skipped)};
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
