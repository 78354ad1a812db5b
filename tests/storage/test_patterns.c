/* Exclusion patterns: the forms that people write, the files that apply, and the patterns that miss. */
#include "products/storage/patterns/exclusions.h"
#include "tests/support/scratch.h"

#include <fnmatch.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))

static struct path dir;
static struct exclusion_options options;
static struct exclusions *x;
static struct dsdn_error error;
static char warning[400];

static void on_warning(void *self, const char *subject, const char *text)
{
    (void)self;
    (void)snprintf(warning, sizeof warning, "%s: %s", subject, text);
}

static int set_up(void **state)
{
    static const struct exclusion_root root = {"site", ""};
    (void)state;
    dir = scratch_make();
    options = (struct exclusion_options){.roots = &root,
                                         .root_cnt = 1,
                                         .address = "dsdn://web/2024/",
                                         .finds_files = true,
                                         .publishes = true,
                                         .warn = on_warning};
    return chdir(dir.text) || mkdir(".git", 0700) || mkdir("site", 0700) || mkdir("site/sub", 0700) ||
           symlink("site", "link") || setenv("HOME", dir.text, 1);
}

static int tear_down(void **state)
{
    (void)state;
    exclusions_close(x);
    x = NULL;
    scratch_remove(&dir);
    return 0;
}

static int reopen(const char *pattern)
{
    static const char *patterns[1];
    exclusions_close(x);
    *warning = 0;
    patterns[0] = pattern;
    options.patterns = patterns;
    options.pattern_cnt = pattern != NULL;
    return exclusions_open(&options, &x, &error);
}

static void expect(const char *pattern, const char *excluded, const char *kept)
{
    assert_int_equal(reopen(pattern), 0);
    if (!exclusions_match(x, excluded) || exclusions_match(x, kept) || exclusions_check(x, false, &error))
        fail_msg("%s should exclude %s and keep %s", pattern ? pattern : "the file", excluded, kept);
}

static void each_form_works_as_an_option_and_in_a_file(void **state)
{
    const struct path absolute = sub(&dir, "link/sub/*.key");
    const char *const cases[][3] = {{"a", "x/a/y", "x/ab"},
                                    {"/a", "a/y", "x/a"},
                                    {"./a", "a", "x/a"},
                                    {"a/", "x/a/", "x/a"},
                                    {"a/b", "a/b/c", "x/a/b"},
                                    {"a/*.c", "a/b.c", "a/b/c.c"},
                                    {"*.c", "a/.b.c", "a.c.h"},
                                    {"**/d/**", "d/x", "d"},
                                    {"**/d/**", "a/b/d/e/x", "a/dd/x"},
                                    {"a/**/b", "a/b", "x/a/b"},
                                    {"a/**.pdf", "a/b/c/d.pdf", "d.pdf"},
                                    {"a//./b/../c", "a/c", "a/b"},
                                    {"site/p/", "p/x", "sub/p/x"},
                                    {"./site/p", "p", "q"},
                                    {"/site/p", "p", "q"},
                                    {"site/*.c", "a.c", "sub/a.c"},
                                    {"~/site/p", "p", "q"},
                                    {"$HOME/site/p", "p", "q"},
                                    {absolute.text, "sub/a.key", "a.key"},
                                    {"*.{a,{b,c}x}", "f.cx", "f.c"},
                                    {"*.a, *.b", "f.b", "f.c"},
                                    {"'a','b'", "b", "c"},
                                    {"\"*.a,*.b\"", "f.a", "f.c"},
                                    {"[,a]x", ",x", "x"},
                                    {"d\\n.txt", "d/n.txt", "n.txt"},
                                    {".\\d\\*.txt", "d/n.txt", "d/n.c"},
                                    {"d\\", "x/d/y", "e"},
                                    {"\\*", "*", "a"},
                                    {"\\#a", "#a", "a"},
                                    {"a\\ ", "a ", "a/b"},
                                    {"a.csv  # no, b", "a.csv", "b"},
                                    {"take #2", "take #2", "take"},
                                    {"\u201Cmy file\u201D", "my file", "my"},
                                    {" a\r", "a", "b"},
                                    {"- *.log", "a.log", "a"},
                                    {"p/[id].js", "p/[id].js", "p/x.js"},
                                    {"[[:digit:]]*", "1a", "a1"},
                                    {"caf\u00E9", "cafe\u0301", "cafe"},
                                    {"cafe\u0301", "caf\u00E9", "cafe"},
                                    {"caf?", "cafe\u0301", "caf"},
                                    {"[\u00E4\u00F6]l", "\u00F6l", "\u00FCl"},
                                    {"*.c", "\xff.c", "\xff.h"}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) expect(cases[i][0], cases[i][1], cases[i][2]);
    expect("dsdn://web/2024/p", "p", "q");
    expect("2024/p", "p", "q");
    for (size_t i = 0; i < COUNT(cases); i++) {
        spew_private("site/.dsdnignore", cases[i][0]);
        expect(NULL, cases[i][1], cases[i][2]);
    }
}

static void a_name_that_exists_is_taken_as_written(void **state)
{
    (void)state;
    spew_private("site/Smith, John", "");
    expect("Smith, John", "Smith, John", "Smith");
    assert_int_equal(mkdir("site/site", 0700), 0);
    spew_private("site/site/a", "");
    expect("site/a", "a", "b");
    assert_true(exclusions_match(x, "site/a") && !exclusions_check(x, false, &error) &&
                strstr(warning, "also leaves out a"));
    options.publishes = false;
    expect("site/a", "site/a", "a");
}

static void a_near_miss_stops_only_what_cannot_be_undone(void **state)
{
    static const char *const cases[][2] = {{"*.jpg", "a/B.JPG"},
                                           {"d/private", "x/d/private/a"},
                                           {"*/.git/*", ".git/HEAD"},
                                           {"d/*.pdf", "d/e/f.pdf"},
                                           {".bak", "a.bak"},
                                           {"\\.bak$", "a.bak"},
                                           {".*\\.bak", "a.bak"},
                                           {"*.a *.b", "f.b"},
                                           {"*.a|*.b", "f.b"},
                                           {"draft", "drafts/a"},
                                           {"d/secert", "d/secret"},
                                           {"log{1..3}", "log2"},
                                           {"*.{a,b", "f.a"},
                                           {"key[12", "key1"},
                                           {"C:\\x\\pay.csv", "pay.csv"},
                                           {"a.csv// no", "a.csv"},
                                           {"/elsewhere/site/p/", "p/a"},
                                           {"pay.csv/", "pay.csv"},
                                           {"*.(a|b)", "f.a"}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++)
        for (int mode = 0; mode < 4; mode++) {
            options.publishes = mode == 0 || mode == 2;
            options.deletes = mode == 1;
            assert_int_equal(reopen(cases[i][0]), 0);
            if (exclusions_match(x, cases[i][1]) ||
                exclusions_check(x, mode == 2, &error) != (mode < 2 ? DSDN_E_USAGE : 0) ||
                !strstr(mode < 2 ? error.message : warning, "resembles"))
                fail_msg("%s in mode %d", cases[i][0], mode);
        }
}

static void a_prefix_of_borg_stops_publishing(void **state)
{
    (void)state;
    for (int mode = 0; mode < 3; mode++) {
        options.publishes = mode < 2;
        assert_int_equal(reopen("sh:**/*.pdf"), 0);
        assert_false(exclusions_match(x, "a.pdf"));
        assert_int_equal(exclusions_check(x, mode == 1, &error), mode ? 0 : DSDN_E_USAGE);
        assert_non_null(strstr(mode ? warning : error.message, "Borg's prefixes"));
    }
}

static void a_precaution_that_matches_nothing_only_warns(void **state)
{
    static const char *const cases[][2] = {{".DS_Store", "a"},           {"/build", "src/build/a"},
                                           {"page1.html", "page2.html"}, {".*", "a.b"},
                                           {"My Notes", "notes/a"},      {"*.log", "log"},
                                           {".git", ".gitignore"},       {"build/", "build"},
        {"site/*", "a"}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++)
        if (reopen(cases[i][0]) || exclusions_match(x, cases[i][1]) || exclusions_check(x, false, &error) ||
            !strstr(warning, "matches nothing"))
            fail_msg("%s", cases[i][0]);
}

static void files_apply_above_and_below(void **state)
{
    (void)state;
    spew_private(".dsdnignore", "site/\nsite/**\nsite/a\n*.log\npublic/pay.csv\n");
    spew_private("site/sub/.dsdnignore", "!*.log\n/b\n");
    expect(NULL, "a", "sub/a");
    expect(NULL, "x.log", "sub/x.log");
    expect(NULL, "sub/.dsdnignore", "b");
    expect("x.log", "sub/x.log", "sub/y.log");
    options.finds_files = false;
    options.pattern_file = "list";
    spew_private("list", "*.c\n!keep.c\nsite/z\n");
    expect(NULL, "z", "sub/b");
    expect(NULL, "sub/a.c", "keep.c");
    expect("keep.c", "keep.c", "x.log");
    spew_private("list", "+ keep.c\n- *\n");
    assert_int_equal(reopen(NULL), DSDN_E_USAGE);
    options.pattern_file = NULL;
    options.finds_files = true;
    options.roots = (struct exclusion_root[]){{"site/sub/", "sub"}, {"link", "link"}};
    options.root_cnt = 2;
    expect(NULL, "link/sub/b", "other/b");
    expect("site/sub/c", "sub/c", "link/c");
    assert_int_equal(mkdir("dist", 0700), 0);
    options.roots = &(struct exclusion_root){"dist", ""};
    options.root_cnt = 1;
    expect(NULL, "pay.csv", "a");
}

static void a_file_that_cannot_be_read_whole_stops_everything(void **state)
{
    static const struct {
        const char *bytes;
        size_t len;
    } cases[] = {{"ab\nc\0\r\0\n\0", 9},
                 {"\xff\xfe"
                  "a\0\n\0late.md\n",
                  14},
                 {"caf\xe9\n", 5}};
    (void)state;
    spew("site/sub/.dsdnignore",
         (const uint8_t *)"\xff\xfe"
                          "a\0\r\0\n\0\xff\xfe"
                          "b\0",
         12);
    expect(NULL, "sub/b", "sub/c");
    for (size_t i = 0; i < COUNT(cases); i++) {
        spew("site/sub/.dsdnignore", (const uint8_t *)cases[i].bytes, cases[i].len);
        assert_true(!reopen(NULL) && exclusions_match(x, "sub/z"));
        assert_int_equal(exclusions_check(x, false, &error), DSDN_E_MALFORMED);
        assert_true(strstr(error.file, "sub/.dsdnignore") && strstr(error.message, "as UTF-8"));
    }
}

static const char *repeated(char *out, const char *part, int times, const char *end)
{
    char *at = out;
    while (times--) at = stpcpy(at, part);
    strcpy(at, end);
    return out;
}

/* With exponential matching or expansion, this would never end. */
static void hard_patterns_end(void **state)
{
    char pattern[4000], name[1000];
    (void)state;
    assert_false(reopen(repeated(pattern, "*a", 60, "*b*")) ||
                 exclusions_match(x, repeated(name, "a", 250, "")));
    assert_false(reopen(repeated(pattern, "**/a/", 60, "b/**")) ||
                 exclusions_match(x, repeated(name, "a/", 250, "a")));
    assert_int_equal(reopen(repeated(pattern, "{a,b}", 60, "")), DSDN_E_TOO_LARGE);
    assert_int_equal(reopen(repeated(pattern, "a**", 60, "/b")), DSDN_E_TOO_LARGE);
    assert_int_equal(reopen(repeated(pattern, "a", 2049, "")), DSDN_E_TOO_LARGE);
}

static void draw(char *out, const char *const *parts, size_t cnt)
{
    for (long left = 1 + random() % 5; left--;) out = stpcpy(out, parts[(size_t)random() % cnt]);
}

/* Earlier releases gave patterns to fnmatch. */
static void what_fnmatch_matches_stays_excluded(void **state)
{
    static const char *const parts[] = {"a", "/", "b",  ",", "!", " ", "\u00E9", "[", "]",    "{",
                                        "}", "#", "\\", "'", "*", "*", "**",     "?", "[^/]", "[!a]"};
    unsigned seed = getenv("DSDN_SEED") ? (unsigned)atoi(getenv("DSDN_SEED")) : 1, matched = 0;
    (void)state;
    print_message("seed %u\n", seed);
    srandom(seed);
    options.root_cnt = 0;
    for (int round = 0; round < 3000; round++) {
        char pattern[40], name[40];
        draw(pattern, parts, COUNT(parts));
        assert_int_equal(reopen(pattern), 0);
        for (int i = 0; i < 60; i++) {
            draw(name, parts, i % 2 ? 3 : 14);
            if (!i) strcpy(name, pattern);
            if (*name == '/' || name[strlen(name) - 1] == '/' ||
                fnmatch(pattern + (*pattern == '/'), name, FNM_PATHNAME) != 0)
                continue;
            if (!exclusions_match(x, name)) fail_msg("<%s> no longer excludes <%s>", pattern, name);
            matched++;
        }
    }
    assert_true(matched > 1000);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {TEST(each_form_works_as_an_option_and_in_a_file),
                                       TEST(a_name_that_exists_is_taken_as_written),
                                       TEST(a_near_miss_stops_only_what_cannot_be_undone),
                                       TEST(a_prefix_of_borg_stops_publishing),
                                       TEST(a_precaution_that_matches_nothing_only_warns),
                                       TEST(files_apply_above_and_below),
                                       TEST(a_file_that_cannot_be_read_whole_stops_everything),
                                       TEST(hard_patterns_end),
                                       TEST(what_fnmatch_matches_stays_excluded)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
