/* link: --wrap=malloc --wrap=calloc --wrap=realloc --wrap=mmap --wrap=mremap */
/* A check of a story notices what it is for; the stories that there are reach every code; no part of a check
 * minds a failing allocation. */
#include "tests/support/fail_nth.h"
#include "tests/support/story_util.h"
#include "tests/support/scale.h"

#define SHOWS(words)                                                                                         \
    "event SlashEvidenceSubmitted {\"target\": \"$node1\", \"kind\": 2, \"evidence\": \"" words "\"}\n"

static void check_notices_other_outcomes(void **state)
{
    struct path directory = scratch_make();
    struct dsdn_error error = DSDN_ERROR_INIT;
    (void)state;
    assert_int_equal(record_and_check(&directory,
                                      BEGIN NODE "batch\nbundle author=olga nonce=1\n" REGISTER("node1"),
                                      &error),
                     0);
    assert_int_equal(record_and_check(&directory,
                                      BEGIN "batch\nbundle author=olga nonce=1\n"
                                            "event NodeDeregistered {\"node_id\": \"$node1\"}\n",
                                      &error),
                     DSDN_E_TRANSCRIPT);
    assert_non_null(
        strstr(error.message, "line 8: NodeDeregistered gives PRECONDITION/NODE_UNKNOWN; the story expects OK"));
    assert_int_equal(record_and_check(&directory, BEGIN "batch refused=CHAIN\n", &error), DSDN_E_TRANSCRIPT);
    assert_int_equal(record_and_check(&directory, BEGIN "batch\ndamage cut=1\n", &error), DSDN_E_TRANSCRIPT);
    assert_int_equal(record_and_check(&directory, BEGIN "batch refused=FORMAT\ndamage cut=1\n", &error),
                     DSDN_E_TRANSCRIPT);
    /* Two events in one frame line, and one in two: what the story says of each would be about another one.
     */
    assert_int_equal(record_and_check(&directory,
                                      BEGIN "batch\nbundle author=olga nonce=1 count=2 gives=NODE_UNKNOWN\n"
                                            "frame 0901 01 20 $node1 0901 01 20 $node1\n",
                                      &error),
                     DSDN_E_MALFORMED);
    assert_int_equal(record_and_check(&directory,
                                      BEGIN "batch\nbundle author=olga nonce=1 count=1 gives=NODE_UNKNOWN\n"
                                            "frame 0901 01 20 $node1\nframe\n",
                                      &error),
                     DSDN_E_MALFORMED);
    assert_non_null(strstr(error.message, "line 7: the encoded events do not match the lines"));
    assert_int_equal(dsdn_fixture_record(&dsdn_catalogue, directory.text, false, &error), DSDN_E_EXISTS);
    scratch_remove(&directory);
}

static void check_notices_another_text(void **state)
{
    struct path directory = scratch_make(), path = sub(&directory, "expect.txt");
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_fixture_result result;
    struct dsdn_text report;
    uint8_t *text;
    size_t len;
    (void)state;
    assert_int_equal(record_and_check(&directory, BEGIN "batch\n", &error), 0);
    assert_int_equal(dsdn_io_read_file(&dsdn_io_system, path.text, DSDN_FIXTURE_MAX, &text, &len, &error), 0);
    char *copy = calloc(4, len + 1);
    assert_non_null(copy);
    /* Each line after the opening comment changed, then the last line cut short. */
    for (size_t i = (size_t)((uint8_t *)memchr(text, '\n', len) - text) + 1; i <= len; i++) {
        memcpy(copy, text, len);
        copy[len] = 0;
        if (i < len && text[i] != '\n') continue;
        if (i < len)
            copy[i - (i && text[i - 1] != '\n')] = '~';
        else
            copy[len - 2] = 0;
        spew(path.text, (const uint8_t *)copy, strlen(copy));
        dsdn_text_init(&report, DSDN_FIXTURE_MAX, 0);
        assert_int_equal(dsdn_fixture_check(&dsdn_catalogue, directory.text, &report, &result, &error),
                         DSDN_E_ROOT);
        assert_memory_equal(report.bytes, "--- expect.txt\n+++ straight\n@@ line ", 36);
        dsdn_text_free(&report);
    }
    /* Trailing spaces, blank lines and a missing last line end are no difference. */
    char *end = copy;
    for (size_t i = 0; i + 1 < len; i++) end = text[i] == '\n' ? stpcpy(end, " \n\n") : mempcpy(end, text + i, 1);
    spew(path.text, (const uint8_t *)copy, (size_t)(end - copy));
    assert_int_equal(dsdn_fixture_check(&dsdn_catalogue, directory.text, NULL, &result, &error), 0);
    free(copy);
    free(text);
    scratch_remove(&directory);
}

/* Two bans end together and the budget is one: how many are over depends on the number of batches, and a
 * story that does not say so is caught. */
static void check_notices_what_depends_on_the_cut(void **state)
{
#define BANS                                                                                                 \
    "parameter deadline_budget 1\n" NODE "batch\nbundle author=olga nonce=1\n" REGISTER("node1")             \
        REGISTER("node2") "authority\nevent NodeStatusSet {\"node_id\": \"$node1\", \"status\": 3, "         \
                          "\"reason\": 0, \"until\": \"@1h\"}\n"                                             \
                          "event NodeStatusSet {\"node_id\": \"$node2\", \"status\": 3, \"reason\": 0, "     \
                          "\"until\": \"@1h\"}\n"                                                            \
                          "batch time=1h\nbatch time=1h\n"
    struct path directory = scratch_make();
    struct dsdn_error error = DSDN_ERROR_INIT;
    (void)state;
    assert_int_equal(record_and_check(&directory, BEGIN BANS, &error), DSDN_E_ROOT);
    assert_non_null(strstr(error.message, "merged: at the end the root of role coordinator differs"));
    assert_int_equal(record_and_check(&directory, BEGIN "recut no: drains\n" BANS, &error), 0);
    scratch_remove(&directory);
}

/* ---- the fixtures there are ---- */

/* Does `name` stand alone as a word at the end of a line? */
static bool ends_a_line(const char *text, const char *name)
{
    for (const char *at = text; (at = strstr(at, name)); at++)
        if (at > text && (at[-1] == ' ' || at[-1] == '/') && at[strlen(name)] == '\n') return true;
    return false;
}

/* All expect.txt together reach every code and outcome that can occur, and the README lists every story. */
static void stories_reach_every_code_and_stand_in_the_readme(void **state)
{
    static const char folder[] = DSDN_SOURCE_DIR "/replay-fixtures";
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_text all, link;
    char path[1024];
    uint8_t *text;
    size_t len;
    unsigned stories = 0;
    (void)state;
    struct dsdn_text readme;
    dsdn_text_init(&readme, DSDN_FIXTURE_MAX, 0);
    dsdn_text_init(&all, 64u << 20, 0);
    dsdn_text_init(&link, 4096, 0);
    snprintf(path, sizeof path, "%s/README.md", folder);
    assert_int_equal(dsdn_io_read_file(&dsdn_io_system, path, DSDN_FIXTURE_MAX, &text, &len, &error), 0);
    dsdn_text_put(&readme, text, len);
    free(text);
    DIR *d = opendir(folder);
    assert_non_null(d);
    for (struct dirent *entry; (entry = readdir(d));) {
        snprintf(path, sizeof path, "%s/%s/expect.txt", folder, entry->d_name);
        if (entry->d_name[0] == '.' || strcmp(entry->d_name, "README.md") == 0) continue;
        if (dsdn_io_read_file(&dsdn_io_system, path, DSDN_FIXTURE_MAX, &text, &len, &error))
            fail_msg("%s was not recorded", entry->d_name);
        dsdn_text_put(&all, text, len);
        free(text);
        dsdn_text_clear(&link);
        dsdn_text_format(&link, "[%s](%s/story.txt)", entry->d_name, entry->d_name);
        if (!strstr(readme.bytes, link.bytes)) fail_msg("README.md does not list %s", entry->d_name);
        stories++;
    }
    closedir(d);
    assert_true(stories >= 50);
    for (const struct dsdn_code_name *c = dsdn_catalogue.codes; c->name; c++)
        if (!ends_a_line(all.bytes, c->name)) fail_msg("no story reaches %s", c->name);
    for (uint8_t i = 0; i < DSDN_OUTCOME_CNT; i++) {
        bool coded = i == DSDN_OUTCOME_PRECONDITION; /* has a code behind it */
        if (!coded && !ends_a_line(all.bytes, dsdn_outcome_name(i)))
            fail_msg("no story reaches %s", dsdn_outcome_name(i));
    }
    dsdn_text_free(&all);
    dsdn_text_free(&link);
    dsdn_text_free(&readme);
}

/* ---- memory ---- */

/* The parts of a check, each tried alone: what they allocate multiplies otherwise. */
enum part { COMPILE, PLAY, SPLIT, MERGED, REPEATED, SOURCE, PART_CNT };

static int run_part(enum part part, struct dsdn_story *s, const char *text, const struct dsdn_roots *roots,
                    struct dsdn_error *error)
{
    static const struct dsdn_play_options twice = {.twice = true};
    struct dsdn_story again;
    struct dsdn_source *source = NULL;
    struct dsdn_text out;
    int rc;
    switch (part) {
    case COMPILE:
        rc = compile(&again, text, error);
        dsdn_story_close(&again);
        return rc;
    case PLAY:
        dsdn_text_init(&out, DSDN_FIXTURE_MAX, 0);
        rc = dsdn_story_play(s, &twice, &out, NULL, NULL, error);
        dsdn_text_free(&out);
        return rc;
    case SOURCE:
        rc = dsdn_story_source(s, &source, error);
        dsdn_source_close(source);
        return rc;
    default: return dsdn_story_recut(s, (enum dsdn_recut)(part - SPLIT), roots, error);
    }
}

static void every_allocation_may_fail(void **state)
{
    static const char text[] = BEGIN NODE
        "quorum olga\naccount olga 5\nallow olga\nvalidators olga\n"
        "batch\nbundle author=olga nonce=1 name=b\n" REGISTER(
            "node1") "rollback genesis\nbatch\nagain b\n"
                     "bundle author=olga nonce=2\n" NAMES("olga node1", "") "bundle author=olga nonce=3 "
                                                                            "gives=DISABLED\n" SHOWS(
                                                                                "served:node1:%tls:0:%"
                                                                                "tls") "batch "
                                                                                       "certificate=0:"
                                                                                       "olga\nauthority\n"
                                                                                       "event "
                                                                                       "ReplicaAssigned "
                                                                                       "gives=CHUNK_"
                                                                                       "UNKNOWN "
                                                                                       "{\"chunk\": "
                                                                                       "\"%tls\", "
                                                                                       "\"node\": "
                                                                                       "\"$node1\", "
                                                                                       "\"zone\": "
                                                                                       "\"zone:$node1\", "
                                                                                       "\"deadline\": "
                                                                                       "\"0\"}\n";
    static const struct dsdn_play_options straight = {.seed = 0};
    struct dsdn_story s;
    struct dsdn_text out;
    struct dsdn_roots roots;
    struct dsdn_error error = DSDN_ERROR_INIT;
    (void)state;
    compile_good(&s, text);
    dsdn_text_init(&out, DSDN_FIXTURE_MAX, 0);
    assert_int_equal(dsdn_story_play(&s, &straight, &out, &roots, NULL, &error), 0);
    dsdn_text_free(&out);
    for (int part = COMPILE; part < PART_CNT; part++) {
        unsigned n = 1;
        for (;; n += (unsigned)test_stride()) {
            fail_nth(n);
            int rc = run_part((enum part)part, &s, text, &roots, &error);
            if (fail_nth(0)) {
                assert_int_equal(rc, 0);
                break;
            }
            if (rc != DSDN_E_NO_MEMORY) fail_msg("part %d, allocation %u: %d %s", part, n, rc, error.message);
        }
        assert_true(n > (part == SOURCE ? 2u : 20u));
    }
    dsdn_story_close(&s);
}

/* ---- reports ---- */

static void a_minimized_story_keeps_only_what_its_failure_needs(void **unused)
{
#define FAILING "  bundle author=olga nonce=2\n    event NodeDeregistered {\n\"node_id\": \"$node1\"}"
    static const char story[] =
        BEGIN "batch\n\tbundle author=olga nonce=1\n\t\tevent NodeDeregistered gives=NODE_UNKNOWN "
              "{\"node_id\": \"$node2\"}\n\n# a remark\nbatch\n" FAILING;
    static const char *const passing[] = {BEGIN "batch\n", "nonsense", ""};
    struct path directory = scratch_make(), file = sub(&directory, "story.txt");
    struct dsdn_text out;
    (void)unused;
    dsdn_text_init(&out, DSDN_FIXTURE_MAX, 0);
    for (size_t i = 0; i < sizeof passing / sizeof *passing; i++) {
        spew(file.text, (const uint8_t *)passing[i], strlen(passing[i]));
        assert_int_equal(dsdn_fixture_minimize(&dsdn_catalogue, directory.text, &out, NULL),
                         DSDN_E_NOT_FOUND);
    }
    spew(file.text, (const uint8_t *)story, sizeof story - 1);
    assert_int_equal(dsdn_fixture_minimize(&dsdn_catalogue, directory.text, &out, NULL), DSDN_OK);
    assert_string_equal(out.bytes, "title t\nwhy w\nprotocol 1.0.0\nkeys olga node1 node2\nbatch\n" FAILING "\n");
    dsdn_text_free(&out);
    scratch_remove(&directory);
}

static void a_minimized_story_keeps_the_numbers_of_its_failure(void **unused)
{
#define USES(nonce)                                                                                          \
    "batch\n  bundle author=olga nonce=" #nonce                                                              \
    " gives=NODE_UNKNOWN\n    event NodeDeregistered {\"node_id\": \"$node1\"}\n"
    struct path directory = scratch_make();
    struct dsdn_text out;
    (void)unused;
    dsdn_text_init(&out, DSDN_FIXTURE_MAX, 0);
    spew_private(sub(&directory, "story.txt").text,
                 BEGIN USES(1) USES(2) "expect nonce $olga {\"highest\": 3}\n");
    assert_int_equal(dsdn_fixture_minimize(&dsdn_catalogue, directory.text, &out, NULL), DSDN_OK);
    assert_true(strstr(out.bytes, "nonce=2") && !strstr(out.bytes, "nonce=1"));
    dsdn_text_free(&out);
    scratch_remove(&directory);
}

static void a_difference_is_shown_with_its_line_and_section(void **unused)
{
#define ZONE "\ntable coordinator.zone\n{\"name\":\"z\""
    static const char *const cases[][3] = {
        {"a\n", "a\nb\n", "@@ line 2 @@ genesis\n+b\n"},
        {"refused 1\nb\n", "refused 1\n", "@@ line 2 @@ refused 1\n-b\n"},
        {"# c\na\n", "b", "@@ line 2 @@ genesis\n-a\n+b\n"},
        {ZONE "}\n", ZONE ",\"node_cnt\":1}\n", "  node_cnt: (not set) -> 1\n"},
        {ZONE ",\"node_cnt\":1}\n", ZONE "}\n", "  node_cnt: 1 -> (not set)\n"}};
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_story s;
    struct dsdn_text report;
    (void)unused;
    compile_good(&s, BEGIN "batch\n");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct dsdn_word recorded = {cases[i][0], strlen(cases[i][0])},
                               played = {cases[i][1], strlen(cases[i][1])};
        dsdn_text_init(&report, DSDN_FIXTURE_MAX, 0);
        assert_int_equal(dsdn_story_compare(&s, "straight", recorded, played, &report, &error), DSDN_E_ROOT);
        assert_true(strstr(report.bytes, cases[i][2]) && strstr(error.message, "bless"));
        assert_int_equal(dsdn_story_compare(&s, "doubled", recorded, played, NULL, &error), DSDN_E_ROOT);
        assert_null(strstr(error.message, "bless"));
        dsdn_text_free(&report);
    }
    dsdn_story_close(&s);
}

static void checkpoints_of_a_check_go_to_tmpdir(void **unused)
{
    struct path directory = scratch_make();
    struct dsdn_error error = DSDN_ERROR_INIT;
    const char *before = getenv("TMPDIR");
    char *saved = strdup(before ? before : "/tmp");
    (void)unused;
    assert_int_equal(setenv("TMPDIR", sub(&directory, "absent").text, 1), 0);
    assert_int_equal(record_and_check(&directory, BEGIN "batch\n", &error), DSDN_E_IO);
    assert_int_equal(setenv("TMPDIR", directory.text, 1), 0);
    assert_int_equal(record_and_check(&directory, BEGIN "batch\n", &error), DSDN_OK);
    assert_int_equal(scratch_count(directory.text), 2);
    assert_int_equal(setenv("TMPDIR", saved, 1), 0);
    free(saved);
    scratch_remove(&directory);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(check_notices_other_outcomes),
        cmocka_unit_test(check_notices_another_text),
        cmocka_unit_test(check_notices_what_depends_on_the_cut),
        cmocka_unit_test(stories_reach_every_code_and_stand_in_the_readme),
        cmocka_unit_test(every_allocation_may_fail),
        cmocka_unit_test(a_minimized_story_keeps_only_what_its_failure_needs),
        cmocka_unit_test(a_minimized_story_keeps_the_numbers_of_its_failure),
        cmocka_unit_test(a_difference_is_shown_with_its_line_and_section),
        cmocka_unit_test(checkpoints_of_a_check_go_to_tmpdir),
    };
    struct dsdn_error error = DSDN_ERROR_INIT;
    return dsdn_sign_self_test(&error) || cmocka_run_group_tests(tests, NULL, NULL);
}
