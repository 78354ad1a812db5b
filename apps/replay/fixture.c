/* fixture.c: the `fixture` commands.  Rules run only in child processes (roles/fixture/suite.h); this process owns the
 * terminal and the JUnit file. */
#include "apps/replay/commands.h"

#include "apps/replay/progress.h"
#include "products/audit/fixture/fixture.h"
#include "products/audit/fuzz/fuzz.h"
#include "products/audit/plan/ignored.h"
#include "log/text/plural.h"
#include "log/typed.h"
#include "roles/fixture/fixture_extracted.h"
#include "roles/fixture/fixture_newest.h"
#include "roles/fixture/fixture_print.h"
#include "statemachine/ledger.h"
#include "views/modules/catalogue_load.h"
#include "views/output.h"

#include <ctype.h>
#include <unistd.h>

enum verb { CHECK, BLESS, COVERAGE, RECORD, MINIMIZE, EXTRACT, FUZZ, VERB_CNT }; /* the first three search subfolders */
static const char *const verbs[VERB_CNT] = {"check", "bless", "coverage", "record", "minimize", "extract", "fuzz"};

enum { PATH_CAP = 4096 };

/* One command over all its stories. */
struct command {
    const struct options *options;
    enum verb verb;
    unsigned cnt, failed, left_out;
    unsigned unplayed; /* stories that passed, but of which something was not played under the newest protocol */
    struct dsdn_error first; /* failure */
    struct junit junit;
    struct coverage *coverage;
    uint64_t played; /* the newest version in the stories of --catalogue */
    int answer; /* the latest of a review */
};

/* ---- in the child ---- */

static int minimize(const char *directory, const struct audit_options *o, struct dsdn_text *story, struct dsdn_error *error)
{
    if (dsdn_extracted_in(directory)) return fixture_reduce(directory, o, error);
    if (o->output)
        return dsdn_fail(error, DSDN_E_USAGE, "-o needs an extracted fixture; any other story is printed on standard output");
    if (o->where) return dsdn_fail(error, DSDN_E_USAGE, "--where needs an extracted fixture");
    return dsdn_fixture_minimize(catalogue_of_story(directory), directory, story, error);
}

static void suggest_subfolder(const char *verb, const char *directory, struct dsdn_error *error)
{
    struct dsdn_text folders;
    dsdn_text_init(&folders, DSDN_SUITE_REPORT_MAX, 0);
    if (!dsdn_fixture_find(directory, &folders, NULL) && strlen(folders.bytes) > strlen(directory))
        dsdn_fail(error, DSDN_E_NOT_FOUND, "%s takes the folder of one story, such as %.200s", verb, folders.bytes);
    dsdn_text_free(&folders);
}

static int work(const void *self, const char *path, struct dsdn_text *report, struct dsdn_fixture_result *result,
                struct dsdn_error *error)
{
    const struct command *c = self;
    if (c->verb == CHECK && c->options->newest) return dsdn_fixture_check_newest(catalogue_of_story(path), path, report, result, error);
    if (c->verb == CHECK) return dsdn_fixture_check(catalogue_of_story(path), path, report, result, error);
    if (c->verb == COVERAGE) return coverage_play(path, c->options->newest, report, error);
    if (c->verb == EXTRACT) return fixture_extract(path, &c->options->audit, error);
    int rc = c->verb == MINIMIZE ? minimize(path, &c->options->audit, report, error)
                                 : dsdn_fixture_record(catalogue_of_story(path), path, c->verb == BLESS, error);
    if (rc == DSDN_E_NOT_FOUND) suggest_subfolder(verbs[c->verb], path, error);
    return rc;
}

/* ---- verdicts ---- */

static const char *printable(char out[PATH_CAP], const char *text)
{
    (void)snprintf(out, PATH_CAP, "%s", text);
    out[dsdn_shown(out, strlen(out))] = 0;
    return out;
}
#define PRINTABLE(text) printable((char[PATH_CAP]){0}, (text))

static const char *base_name(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash && slash[1] ? slash + 1 : path;
}

static bool prints_junit(const struct command *c)
{
    return c->options->junit && output_is_standard(c->options->junit);
}

static void print_result(const struct command *c, const struct dsdn_suite_verdict *v)
{
    const bool good = !v->error.code && !v->left_out, talks = good && !c->options->quiet;
    const bool reports_check = c->verb == CHECK && (!good || talks || c->options->newest);
    if (v->report.len && (reports_check || (c->verb == MINIMIZE && good)))
        (void)fwrite(v->report.bytes, 1, v->report.len, stdout);
    if (v->left_out) printf("left out %s: %s\n", PRINTABLE(v->path), PRINTABLE(v->left_out));
    if (c->verb == CHECK && v->error.code) printf("FAIL %s\n", PRINTABLE(base_name(v->path)));
    if (c->verb == CHECK && talks)
        printf("ok   %s: %s, %u refused, %s, %u ways\n", PRINTABLE(base_name(v->path)),
               COUNTED(v->result.batches, "batch", "batches"), v->result.refused,
               COUNTED(v->result.events, "event", "events"), v->result.ways);
    if ((c->verb == RECORD || c->verb == BLESS) && talks) printf("wrote %s/" DSDN_FIXTURE_EXPECT "\n", PRINTABLE(v->path));
    (void)fflush(stdout); /* main looks at the stream's error */
}

static void count_failure(struct command *c, const char *path, struct dsdn_error *failure)
{
    if (c->verb != EXTRACT) dsdn_error_at(failure, path, DSDN_NO_OFFSET); /* a source's name can have a token */
    command_error(failure, use_color(c->options));
    if (!c->failed++) c->first = *failure;
}

/* The newest of --catalogue, or NULL. */
static const struct dsdn_catalogue *given_catalogue(void)
{
    return catalogue_loaded(catalogue_loaded(1) != NULL);
}

/* The story has passed under its own protocol, so the way that --newest left out is a test case of its own. */
static void count_unplayed(struct command *c, const struct dsdn_suite_verdict *v)
{
    char name[PATH_CAP + sizeof " (newest protocol)"], reason[PATH_CAP];
    c->unplayed++;
    if (!c->options->junit || !c->options->newest) return;
    (void)snprintf(name, sizeof name, "%s (newest protocol)", v->path);
    (void)snprintf(reason, sizeof reason, "%.*s", (int)v->report.len - 1, (const char *)v->report.bytes);
    junit_add(&c->junit, &(struct dsdn_suite_verdict){.path = name, .left_out = reason, .notes = ""});
}

static void heard(void *self, const struct dsdn_suite_verdict *v)
{
    struct command *c = self;
    struct dsdn_error failure = v->error;
    c->left_out += v->left_out != NULL;
    c->cnt += !v->left_out;
    if (given_catalogue() && v->version > c->played && catalogue_of_story(v->path) == given_catalogue()) c->played = v->version;
    if (c->options->junit) junit_add(&c->junit, v);
    if (c->verb == CHECK && !v->error.code && v->report.len) count_unplayed(c, v);
    if (!prints_junit(c)) print_result(c, v);
    if (c->verb == COVERAGE && v->report.len) failure.code = coverage_add(&c->coverage, v->path, v->report, &failure);
    if (v->warning.code)
        (void)fprintf(stderr, "warning: %s: %s\n", PRINTABLE(v->warning.file), PRINTABLE(v->warning.message));
    if (failure.code)
        count_failure(c, v->path, &failure);
    else if (*v->notes)
        (void)fprintf(stderr, "%s printed:\n", PRINTABLE(v->path));
    (void)fputs(v->notes, stderr);
}

static struct dsdn_suite_job job_of(const struct command *c)
{
    return (struct dsdn_suite_job){.run = work,
                                   .self = c,
                                   .rule_ms = c->options->audit.timeout * 1000,
                                   .memory_mib = c->options->max_memory,
                                   .stop = &interrupted};
}

/* ---- bless --review ---- */

/* The end of the input means q. */
static int ask(const char *path)
{
    for (char line[256];;) {
        (void)fprintf(stderr, "Accept the result of %s? [y]es, [n]o, [a]ll, [q]uit: ", PRINTABLE(path));
        if (!fgets(line, sizeof line, stdin)) memcpy(line, "q\n", sizeof "q\n");
        if (!isatty(STDIN_FILENO) || feof(stdin)) (void)fputc('\n', stderr);
        int answer = tolower((unsigned char)*line);
        if (answer && strchr("ynaq", answer)) return answer;
    }
}

/* Takes the verdict of a check.  A new expect.txt can mend only a failure of the first way. */
static void review(void *self, const struct dsdn_suite_verdict *v)
{
    struct command *c = self;
    struct dsdn_error failure = v->error;
    bool is_new = failure.code == DSDN_E_NOT_FOUND && is_regular(DSDN_FILE_IN(v->path, DSDN_FIXTURE_STORY)) &&
                  !is_regular(DSDN_FILE_IN(v->path, DSDN_FIXTURE_EXPECT));
    bool differs = failure.code == DSDN_E_ROOT && v->result.ways == 1 && v->report.len;
    if ((!is_new && !differs) || c->answer == 'q') {
        heard(c, v);
        return;
    }
    printf("%s %s\n%s", is_new ? "new" : "changed", PRINTABLE(v->path), differs ? (const char *)v->report.bytes : "");
    (void)fflush(stdout); /* main looks at the stream's error */
    if (c->answer != 'a') c->answer = ask(v->path);
    if (c->answer == 'n' || c->answer == 'q') {
        heard(c, &(struct dsdn_suite_verdict){.path = v->path, .error = failure, .notes = ""});
        return;
    }
    const struct dsdn_suite_job job = job_of(c);
    c->verb = BLESS;
    if (dsdn_suite_run_one(v->path, &job, heard, c, &failure)) count_failure(c, v->path, &failure);
    c->verb = CHECK;
}

/* ---- the command ---- */

/* The folder of a story that is named by its file. */
static const char *folder_of(const char *typed, char folder[PATH_CAP])
{
    static const char file[] = "/" DSDN_FIXTURE_STORY;
    size_t len = strlen(typed), tail = sizeof file - 1;
    if (strcmp(typed, file + 1) == 0) return ".";
    if (len <= tail || len >= PATH_CAP || strcmp(typed + len - tail, file) != 0) return typed;
    memcpy(folder, typed, len - tail);
    folder[len - tail] = 0;
    return folder;
}

/* These two talk while they work, unless a handwritten story is minimized to standard output. */
static int run_in_turn(struct command *c, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct dsdn_suite_job job = job_of(c);
    int rc = DSDN_OK;
    for (unsigned i = 1; !rc && i < arguments->cnt; i++) {
        char folder[PATH_CAP];
        const char *path = c->verb == EXTRACT ? arguments->items[i] : folder_of(arguments->items[i], folder);
        job.attached = c->verb == EXTRACT || dsdn_extracted_in(path);
        rc = dsdn_suite_run_one(path, &job, heard, c, error);
    }
    return rc;
}

static int run_suite(struct command *c, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct dsdn_suite_job job = job_of(c);
    struct dsdn_suite suite = {0};
    int rc = DSDN_OK;
    for (unsigned i = 1; !rc && i < arguments->cnt; i++) {
        char folder[PATH_CAP];
        const char *path = folder_of(arguments->items[i], folder);
        rc = c->verb == RECORD ? dsdn_suite_add(&suite, path, NULL, DSDN_OK, error) : dsdn_suite_search(&suite, path, error);
    }
    if (!rc && c->verb == FUZZ)
        rc = fixture_fuzz(given_catalogue(), &suite, &job, c->options->seconds, &c->options->audit, error);
    else if (!rc && c->options->review)
        rc = dsdn_suite_run(&suite, &job, 1, review, c, error);
    else if (!rc)
        rc = dsdn_suite_run(&suite, &job, options_jobs(&c->options->audit), heard, c, error);
    dsdn_suite_free(&suite);
    return rc;
}

static void warn_of_unplayed_rules(const struct command *c)
{
    const struct dsdn_catalogue *given = given_catalogue();
    if (!c->played || !dsdn_is_ledger(given) || c->played >= given->version) return;
    const unsigned rules = DSDN_RULES_NUMBER(given->version);
    (void)fprintf(stderr, "warning: no story plays rules %u, the module's newest; add `protocol 5.%u.0` or `upgrade %u` to one\n",
                  rules, rules, rules);
}

static void print_verdict(const struct command *c)
{
    if (prints_junit(c) || (!c->failed && c->options->quiet)) return;
    if (c->failed)
        printf("verdict: FAILED: %u of %s failed", c->failed, COUNTED(c->cnt, "story", "stories"));
    else
        printf("verdict: %s passed", COUNTED(c->cnt, "story", "stories"));
    if (c->unplayed)
        printf(", %u %s", c->unplayed, c->options->newest ? "not played under the newest protocol" : "with lines that only --newest plays");
    if (c->left_out) printf(", %u left out", c->left_out);
    printf("\n");
}

void fixture_outdate_junit(const char *path)
{
    struct dsdn_suite_verdict unfinished = {.path = "fixture check", .notes = ""};
    struct junit junit;
    if (output_is_stream(path) || !is_regular(path)) return;
    dsdn_fail(&unfinished.error, DSDN_E_INCOMPLETE, "the run has not finished; see its messages");
    junit_init(&junit);
    junit_add(&junit, &unfinished);
    if (junit_write(&junit, path, stdout, NULL)) (void)!truncate(path, 0);
    dsdn_text_free(&junit.cases);
}

int command_fixture(void *self, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    dsdn_fixture_print_to(stderr);
    const struct options *o = self;
    struct command c = {.options = o};
    while (c.verb < VERB_CNT && strcmp(arguments->items[0], verbs[c.verb]) != 0) c.verb++;
    if (c.verb == VERB_CNT)
        return dsdn_fail(error, DSDN_E_USAGE, "expected fixture check, record, bless, coverage, fuzz, extract or minimize, not \"%.40s\"",
                         arguments->items[0]);
    if (arguments->cnt < 2 && c.verb != FUZZ)
        return dsdn_fail(error, DSDN_E_USAGE, "too few arguments: fixture %s needs %s", verbs[c.verb], c.verb == EXTRACT ? "a source" : "a folder");
    if (o->audit.output && arguments->cnt > 2 && c.verb != FUZZ) return dsdn_fail(error, DSDN_E_USAGE, "-o takes only one source or fixture");
    if (o->state_dir && c.verb != EXTRACT) return dsdn_fail(error, DSDN_E_USAGE, "--state-dir works only with `fixture extract`");
    if (o->review && c.verb != BLESS) return dsdn_fail(error, DSDN_E_USAGE, "--review works only with `fixture bless`");
    if (o->newest && c.verb != CHECK && c.verb != COVERAGE)
        return dsdn_fail(error, DSDN_E_USAGE, "--newest works only with `fixture check` and `fixture coverage`");
    if (c.verb != EXTRACT && refuse_other_pins(&o->audit, 0, error)) return error->code;
    if (o->review) c.verb = CHECK;
    junit_init(&c.junit);
    int rc = c.verb == MINIMIZE || c.verb == EXTRACT ? run_in_turn(&c, arguments, error) : run_suite(&c, arguments, error);
    if (!rc) coverage_print(c.coverage, stdout);
    if (!rc && c.verb == CHECK) warn_of_unplayed_rules(&c);
    if (!rc && c.verb == CHECK) print_verdict(&c);
    if (!rc && c.verb == CHECK && o->junit) rc = junit_write(&c.junit, o->junit, stdout, error);
    dsdn_text_free(&c.junit.cases);
    coverage_free(c.coverage);
    if (!c.failed) return rc;
    if (rc) command_error(error, use_color(o));
    *error = c.first;
    return error->code;
}
