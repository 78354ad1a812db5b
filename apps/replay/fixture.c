/* fixture.c: the `fixture` commands. */
#include "apps/replay/commands.h"

#include "apps/replay/progress.h"
#include "audit/fixture/fixture.h"
#include "net/clock.h"
#include "roles/fixture/fixture_extracted.h"
#include "views/catalogues.h"
#include "views/output.h"

#define REPORT_MAX  ((size_t)4 << 20)
#define FOLDERS_MAX ((size_t)64 << 20) /* bytes of the paths of all stories under one argument */

/* One command over all its stories. */
struct suite {
    const struct options *options;
    unsigned cnt, failed;
    int code; /* of the first failure */
    struct dsdn_error *first;
    struct dsdn_text report; /* what differs in the current story */
    uint64_t begun_ms;       /* when it was started */
    struct junit junit;
    struct coverage *coverage;
};

static const char *base_name(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash && slash[1] ? slash + 1 : path;
}

/* Plays one story; what differs goes to stdout as a diff, because that is the result. */
static int check(const char *directory, struct suite *t, struct dsdn_error *error)
{
    struct dsdn_fixture_result result = {0};
    int rc = dsdn_fixture_check(catalogue_of_story(directory), directory, &t->report, &result, error);
    if (t->options->junit && output_is_standard(t->options->junit)) return rc;
    if (t->report.len) fwrite(t->report.bytes, 1, t->report.len, stdout);
    if (rc)
        printf("FAIL %s\n", base_name(directory));
    else if (!t->options->quiet)
        printf("ok   %s: %u batch%s, %u refused, %u event%s, %u ways\n", base_name(directory), result.batches,
               result.batches == 1 ? "" : "es", result.refused, result.events, result.events == 1 ? "" : "s",
               result.ways);
    return rc;
}

static int write_expected(const char *directory, bool replace, const struct options *o,
                          struct dsdn_error *error)
{
    int rc = dsdn_fixture_record(catalogue_of_story(directory), directory, replace, error);
    if (!rc && !o->quiet) printf("wrote %s/" DSDN_FIXTURE_EXPECT "\n", directory);
    return rc;
}

static int record(const char *directory, struct suite *t, struct dsdn_error *error)
{
    return write_expected(directory, false, t->options, error);
}

static int bless(const char *directory, struct suite *t, struct dsdn_error *error)
{
    return write_expected(directory, true, t->options, error);
}

static int cover(const char *directory, struct suite *t, struct dsdn_error *error)
{
    return coverage_add(&t->coverage, directory, error);
}

/* A handwritten story goes to stdout: `fixture minimize DIR >other/story.txt`. */
static int minimize(const char *directory, struct suite *t, struct dsdn_error *error)
{
    struct dsdn_text story;
    if (dsdn_extracted_in(directory)) return fixture_reduce(directory, &t->options->audit, error);
    if (t->options->audit.output)
        return dsdn_fail(error, DSDN_E_USAGE, "-o needs an extracted fixture; any other story is printed on standard output");
    if (t->options->audit.where) return dsdn_fail(error, DSDN_E_USAGE, "--where needs an extracted fixture");
    dsdn_text_init(&story, REPORT_MAX, 0);
    int rc = dsdn_fixture_minimize(catalogue_of_story(directory), directory, &story, error);
    if (!rc) fwrite(story.bytes, 1, story.len, stdout);
    dsdn_text_free(&story);
    return rc;
}

/* The folder of a story that is named by its file. */
static const char *folder_of(const char *typed, char folder[4096])
{
    static const char file[] = "/" DSDN_FIXTURE_STORY;
    size_t len = strlen(typed), tail = sizeof file - 1;
    if (strcmp(typed, file + 1) == 0) return ".";
    if (len <= tail || len >= 4096 || strcmp(typed + len - tail, file) != 0) return typed;
    memcpy(folder, typed, len - tail);
    folder[len - tail] = 0;
    return folder;
}

struct verb {
    const char *name;
    int (*run)(const char *, struct suite *, struct dsdn_error *);
    bool searches; /* in subfolders */
};

/* The first failure becomes the command's error.  Later ones are printed, so that none is hidden. */
static void count(struct suite *t, int rc, const char *directory, struct dsdn_error *found)
{
    if (t->options->junit)
        junit_add(&t->junit, directory, clock_ticks() - t->begun_ms, rc ? found : NULL, t->report.len ? t->report.bytes : NULL);
    dsdn_text_clear(&t->report);
    t->begun_ms = clock_ticks();
    t->cnt++;
    if (!rc) return;
    dsdn_error_at(found, directory, DSDN_NO_OFFSET);
    if (t->failed++) {
        command_error(found, use_color(t->options));
    } else {
        *t->first = *found;
        t->code = rc;
    }
}

static void run_all(const struct verb *verb, const char *directory, struct suite *t)
{
    struct dsdn_error found = DSDN_ERROR_INIT;
    struct dsdn_text folders;
    dsdn_text_init(&folders, FOLDERS_MAX, 0);
    int rc = verb->searches ? dsdn_fixture_find(directory, &folders, &found) : verb->run(directory, t, &found);
    struct dsdn_error below = DSDN_ERROR_INIT;
    if (rc == DSDN_E_NOT_FOUND && !verb->searches && !dsdn_fixture_find(directory, &folders, &below) &&
        strlen(folders.bytes) > strlen(directory)) {
        found = below;
        dsdn_fail(&found, rc, "%s takes the folder of one story, such as %.200s", verb->name, folders.bytes);
    }
    if (rc || !verb->searches) count(t, rc, directory, &found);
    for (size_t at = 0; !rc && at < folders.len && !interrupted; at += strlen(folders.bytes + at) + 1) {
        found = (struct dsdn_error)DSDN_ERROR_INIT;
        count(t, verb->run(folders.bytes + at, t, &found), folders.bytes + at, &found);
    }
    dsdn_text_free(&folders);
}

static void print_verdict(const struct suite *t)
{
    const char *stories = t->cnt == 1 ? "story" : "stories";
    if (t->options->junit && output_is_standard(t->options->junit)) return;
    if (t->failed)
        printf("verdict: FAILED: %u of %u %s failed\n", t->failed, t->cnt, stories);
    else if (!t->options->quiet)
        printf("verdict: %u %s passed\n", t->cnt, stories);
}

static int finish(const struct verb *verb, const struct suite *t, struct dsdn_error *error)
{
    struct dsdn_error unwritten = DSDN_ERROR_INIT;
    if (interrupted) return t->code ? t->code : dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted; run the command again");
    coverage_print(t->coverage, stdout);
    if (verb->run != check) return t->code;
    print_verdict(t);
    int rc = t->options->junit ? junit_write(&t->junit, t->options->junit, stdout, t->code ? &unwritten : error) : DSDN_OK;
    if (rc && t->code) command_error(&unwritten, use_color(t->options));
    return t->code ? t->code : rc;
}

int command_fixture(void *self, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = self;
    static const struct verb verbs[] = {{"check", check, true},    {"record", record, false},     {"bless", bless, true},
                                        {"coverage", cover, true}, {"minimize", minimize, false}, {0}};
    const struct verb *verb = verbs;
    if (o->audit.output && arguments->cnt > 2) return dsdn_fail(error, DSDN_E_USAGE, "-o takes only one source or fixture");
    if (strcmp(arguments->items[0], "extract") == 0) return fixture_extract(arguments->items[1], &o->audit, error);
    while (verb->name && strcmp(arguments->items[0], verb->name) != 0) verb++;
    if (!verb->name)
        return dsdn_fail(error, DSDN_E_USAGE, "expected fixture check, record, bless, coverage, extract or minimize, not \"%.40s\"",
                         arguments->items[0]);
    if (o->state_dir) return dsdn_fail(error, DSDN_E_USAGE, "--state-dir works only with `fixture extract`");
    struct suite t = {.options = o, .first = error, .begun_ms = clock_ticks()};
    dsdn_text_init(&t.report, REPORT_MAX, 0);
    junit_init(&t.junit);
    for (unsigned i = 1; i < arguments->cnt && !interrupted; i++) {
        char folder[4096];
        run_all(verb, folder_of(arguments->items[i], folder), &t);
    }
    int rc = finish(verb, &t, error);
    dsdn_text_free(&t.report);
    dsdn_text_free(&t.junit.cases);
    coverage_free(t.coverage);
    return rc;
}
