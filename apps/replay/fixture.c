/* fixture.c: `fixture check | record | bless | minimize`. */
#include "apps/replay/commands.h"

#include "apps/replay/progress.h"
#include "roles/fixture/fixture.h"
#include "views/catalogues.h"

#define REPORT_MAX  ((size_t)4 << 20)
#define FOLDERS_MAX ((size_t)64 << 20) /* bytes of the paths of all stories under one argument */

static const char *base_name(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash && slash[1] ? slash + 1 : path;
}

/* Plays one story; what differs goes to stdout as a diff, because that is the result. */
static int check(const char *directory, const struct options *o, struct dsdn_error *error)
{
    struct dsdn_fixture_result result = {0};
    struct dsdn_text report;
    dsdn_text_init(&report, REPORT_MAX, 0);
    int rc = dsdn_fixture_check(catalogue_of_story(directory), directory, &report, &result, error);
    if (report.len) fwrite(report.bytes, 1, report.len, stdout);
    if (rc)
        printf("FAIL %s\n", base_name(directory));
    else if (!o->quiet)
        printf("ok   %s: %u batch%s, %u refused, %u event%s, %u ways\n", base_name(directory), result.batches,
               result.batches == 1 ? "" : "es", result.refused, result.events, result.events == 1 ? "" : "s",
               result.ways);
    dsdn_text_free(&report);
    return rc;
}

static int write_expected(const char *directory, bool replace, const struct options *o,
                          struct dsdn_error *error)
{
    int rc = dsdn_fixture_record(catalogue_of_story(directory), directory, replace, error);
    if (!rc && !o->quiet) printf("wrote %s/" DSDN_FIXTURE_EXPECT "\n", directory);
    return rc;
}

static int record(const char *directory, const struct options *o, struct dsdn_error *error)
{
    return write_expected(directory, false, o, error);
}

static int bless(const char *directory, const struct options *o, struct dsdn_error *error)
{
    return write_expected(directory, true, o, error);
}

/* The story goes to stdout: `fixture minimize DIR >other/story.txt`. */
static int minimize(const char *directory, const struct options *o, struct dsdn_error *error)
{
    struct dsdn_text story;
    (void)o;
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
    int (*run)(const char *, const struct options *, struct dsdn_error *);
    bool searches; /* in subfolders */
};

struct tally {
    unsigned cnt, failed;
    int code; /* of the first failure */
    struct dsdn_error *first;
};

/* The first failure becomes the command's error.  Later ones are printed, so that none is hidden. */
static void count(struct tally *t, int rc, const char *directory, struct dsdn_error *found, const struct options *o)
{
    t->cnt++;
    if (!rc) return;
    dsdn_error_at(found, directory, DSDN_NO_OFFSET);
    if (t->failed++) {
        command_error(found, use_color(o));
    } else {
        *t->first = *found;
        t->code = rc;
    }
}

static void run_all(const struct verb *verb, const char *directory, const struct options *o, struct tally *t)
{
    struct dsdn_error found = DSDN_ERROR_INIT;
    struct dsdn_text folders;
    dsdn_text_init(&folders, FOLDERS_MAX, 0);
    int rc = verb->searches ? dsdn_fixture_find(directory, &folders, &found) : verb->run(directory, o, &found);
    struct dsdn_error below = DSDN_ERROR_INIT;
    if (rc == DSDN_E_NOT_FOUND && !verb->searches && !dsdn_fixture_find(directory, &folders, &below) &&
        strlen(folders.bytes) > strlen(directory)) {
        found = below;
        dsdn_fail(&found, rc, "%s takes the folder of one story, such as %.200s", verb->name, folders.bytes);
    }
    if (rc || !verb->searches) count(t, rc, directory, &found, o);
    for (size_t at = 0; !rc && at < folders.len && !interrupted; at += strlen(folders.bytes + at) + 1) {
        found = (struct dsdn_error)DSDN_ERROR_INIT;
        count(t, verb->run(folders.bytes + at, o, &found), folders.bytes + at, &found, o);
    }
    dsdn_text_free(&folders);
}

int command_fixture(void *self, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = self;
    static const struct verb verbs[] = {
        {"check", check, true}, {"record", record, false}, {"bless", bless, true}, {"minimize", minimize, false}, {0}};
    const struct verb *verb = verbs;
    while (verb->name && strcmp(arguments->items[0], verb->name) != 0) verb++;
    if (!verb->name)
        return dsdn_fail(error, DSDN_E_USAGE, "expected fixture check, record, bless or minimize, not \"%.40s\"",
                         arguments->items[0]);
    struct tally t = {.first = error};
    for (unsigned i = 1; i < arguments->cnt && !interrupted; i++) {
        char folder[4096];
        run_all(verb, folder_of(arguments->items[i], folder), o, &t);
    }
    if (verb->run == check && !interrupted) {
        const char *stories = t.cnt == 1 ? "story" : "stories";
        if (t.failed)
            printf("verdict: FAILED: %u of %u %s failed\n", t.failed, t.cnt, stories);
        else if (!o->quiet)
            printf("verdict: %u %s passed\n", t.cnt, stories);
    }
    return t.code || !interrupted ? t.code : dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted; run the command again");
}
