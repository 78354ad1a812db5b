/* fuzz.c: the command.  Native rules run only in child processes, since a crash is among the things that it
 * looks for. */
#include "products/audit/fuzz/fuzz.h"

#include "products/audit/fixture/draft.h"
#include "products/audit/fuzz/history.h"
#include "log/text/plural.h"
#include "log/typed.h"
#include "statemachine/rules.h"
#include "views/catalogues.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <sys/mman.h>
#include <sys/random.h>

enum { USUAL_SECONDS = 30, EARLIER_CRASHES_MAX = 8 };

struct fuzzing {
    const struct audit_options *options;
    struct subject subject;
    struct search_record *record;
    struct dsdn_text story;
    struct dsdn_error failure; /* of the latest child */
    bool died;
};

__attribute__((format(printf, 2, 3))) static void note(const struct fuzzing *f, const char *format, ...)
{
    char text[1024];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    if (!f->options->quiet)
        (void)fprintf(f->options->err, "note: %.*s\n", (int)dsdn_shown(text, strlen(text)), text);
}

static int read_stories(struct fuzzing *f, const struct dsdn_suite *stories, struct dsdn_error *error)
{
    struct subject *subject = &f->subject;
    const char *left_out;
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < stories->cnt; i++) {
        const struct dsdn_suite_entry *entry = &stories->entries[i];
        if (entry->code)
            return dsdn_fail_at(error, entry->code, entry->path, DSDN_NO_OFFSET, "%s", entry->reason);
        if (entry->reason) continue;
        const struct dsdn_catalogue *own = catalogue_of_story(entry->path);
        if (!subject->catalogue) subject->catalogue = own;
        left_out = "it has another catalogue";
        if (own == subject->catalogue) rc = subject_add_example(subject, entry->path, &left_out, error);
        if (left_out) note(f, "left out %s: %s", entry->path, left_out);
    }
    if (!subject->catalogue)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "fixture fuzz needs --catalogue FILE, a folder with stories, or both");
    return rc || subject->example_cnt ? rc : subject_add_example(subject, NULL, &left_out, error);
}

/* ---- searching ---- */

static void keep_verdict(void *self, const struct dsdn_suite_verdict *v)
{
    struct fuzzing *f = self;
    f->failure = v->error;
    f->died = v->died;
    if (f->story.len) (void)fputs(v->notes, f->options->err);
}

static int search_job(const void *self, const char *path, struct dsdn_text *report,
                      struct dsdn_fixture_result *result, struct dsdn_error *error)
{
    const struct fuzzing *f = self;
    (void)path, (void)report, (void)result;
    return search_run(&f->subject, f->record, error);
}

static bool begins_under_earlier_rules(const struct fuzzing *f)
{
    return dsdn_is_ledger(f->subject.catalogue) &&
           f->record->history.opening.version < f->subject.catalogue->version;
}

static bool ends_under_earlier_rules(const struct fuzzing *f)
{
    for (uint32_t i = 0; i < f->record->history.cnt; i++)
        if (f->record->history.moves[i].kind == MOVE_UPGRADE) return false;
    return begins_under_earlier_rules(f);
}

static bool is_sandboxed(const struct dsdn_catalogue *catalogue)
{
    const struct dsdn_rules *rules = catalogue->rules;
    return rules && rules->module.len && (!rules->past || is_sandboxed(rules->past));
}

/* A native module must keep the mistakes of its earlier rules, so a crash there only restarts the search. */
static int search(struct fuzzing *f, struct dsdn_error *error)
{
    const struct dsdn_catalogue *catalogue = f->subject.catalogue;
    struct dsdn_suite_job job = f->subject.limits;
    job.run = search_job;
    for (unsigned crashes = 0;; crashes++, f->record->earlier_failures++) {
        f->record->plays_upgrades = catalogue->version > DSDN_RULES(1) && crashes < EARLIER_CRASHES_MAX;
        int rc = dsdn_suite_run_one(".", &job, keep_verdict, f, error);
        if (rc) return rc;
        if (!f->died || !ends_under_earlier_rules(f)) break;
    }
    if (f->died && is_sandboxed(catalogue))
        return dsdn_fail(
            error, DSDN_E_INCOMPLETE,
            "the search was cut short after %s, and WebAssembly rules cannot crash it; check the "
            "limits on its memory and time (%.200s)",
            COUNTED(f->record->events, "event", "events"), f->failure.message);
    f->record->found |= f->died;
    if (f->died || !f->failure.code) return DSDN_OK;
    return dsdn_fail(error, f->failure.code, "%s", f->failure.message);
}

static int prepare(struct fuzzing *f, uint64_t seconds, struct dsdn_error *error)
{
    const struct audit_options *o = f->options;
    const struct dsdn_catalogue *catalogue = f->subject.catalogue;
    struct search_record *r = f->record;
    uint32_t drawn = 0, own = 0;
    for (uint32_t i = 0; i < catalogue->events->event_cnt; i++) {
        own += covered_is_own(catalogue, i);
        if (f->subject.expected_traps[i])
            note(f, "a story expects %s to trap, so such traps are not reported",
                 catalogue->events->events[i].name);
    }
    if (!own) return dsdn_fail(error, DSDN_E_USAGE, "the catalogue %s has no events", catalogue->name);
    if (o->seed == SEED_NONE && getrandom(&drawn, sizeof drawn, 0) != sizeof drawn)
        return dsdn_fail_errno(error, errno, "cannot get random bytes for the seed");
    if (!seconds && !o->events) seconds = USUAL_SECONDS;
    r->seed = o->seed == SEED_NONE ? drawn : o->seed;
    r->most_events = o->events ? o->events : UINT64_MAX;
    r->end_ms = seconds ? search_clock_ms() + 1000 * seconds : UINT64_MAX;
    note(f, "searching with --seed %" PRIu64, r->seed);
    return DSDN_OK;
}

/* ---- results ---- */

static int report_no_failure(const struct fuzzing *f, struct dsdn_error *error)
{
    const struct dsdn_catalogue *catalogue = f->subject.catalogue;
    const struct search_record *r = f->record;
    uint32_t accepted = 0, missed = 0;
    for (uint32_t i = 0; i < catalogue->events->event_cnt; i++)
        if (covered_is_own(catalogue, i)) ++*(r->covered.events[i].accepted ? &accepted : &missed);
    if (!f->options->quiet)
        covered_print(&r->covered, catalogue, COUNTED(r->histories, "history", "histories"), f->options->out);
    if (r->earlier_failures)
        note(f, "%s failed under earlier rules, which does not count",
             COUNTED(r->earlier_failures, "history", "histories"));
    if (!catalogue->bookkeeping && !(catalogue->invariants && catalogue->invariants->name))
        note(f, "the catalogue declares neither books nor invariants, so a wrong row goes unnoticed");
    if (!accepted)
        return dsdn_fail(
            error, DSDN_E_INCOMPLETE,
            "no event was accepted, so the rules are untested; name a folder with a story in which some are");
    if (missed)
        (void)fprintf(f->options->err,
                      "warning: %s never accepted; the search can start from a story that shows how\n",
                      COUNTED(missed, "event was", "events were"));
    if (!f->options->quiet)
        (void)fprintf(f->options->out, "verdict: no rule failed in %s\n",
                      COUNTED(r->events, "event", "events"));
    return DSDN_OK;
}

static int check_job(const void *self, const char *path, struct dsdn_text *report,
                     struct dsdn_fixture_result *result, struct dsdn_error *error)
{
    const struct fuzzing *f = self;
    struct dsdn_story story;
    (void)report;
    int rc = dsdn_story_init(&story, path, error);
    if (!f->options->output) story.path[0] = 0;
    if (!rc) rc = dsdn_story_compile(&story, f->subject.catalogue, f->story.bytes, f->story.len, error);
    if (!rc) rc = dsdn_story_ways(&story, result, error);
    dsdn_story_close(&story);
    return rc;
}

static int make_story(struct fuzzing *f, struct dsdn_error *error)
{
    struct dsdn_text untrimmed;
    char why[128];
    (void)snprintf(why, sizeof why, "`fixture fuzz --seed %" PRIu64 "` found that one did.", f->record->seed);
    dsdn_text_init(&untrimmed, DSDN_FIXTURE_MAX, 0);
    int rc = history_shrink(&f->subject, &f->record->history, error);
    if (!rc) rc = history_write(&f->subject, &f->record->history, why, &untrimmed, error);
    if (!rc && dsdn_story_trim(f->subject.catalogue, (struct dsdn_word){untrimmed.bytes, untrimmed.len},
                               OPENING_LINES, &f->subject.limits, &f->story, NULL))
        dsdn_text_put(&f->story, untrimmed.bytes, untrimmed.len); /* its check will say why */
    dsdn_text_free(&untrimmed);
    return rc ? rc : dsdn_text_status(&f->story, error);
}

static int save_story(const struct fuzzing *f, struct dsdn_error *error)
{
    struct draft draft;
    int rc = draft_open(&draft, f->options->output, f->options->force, error);
    if (!rc)
        rc = dsdn_io_write_file(&dsdn_io_system, DSDN_FILE_IN(draft.folder, DSDN_FIXTURE_STORY),
                                f->story.bytes, f->story.len, error);
    return draft_close(&draft, rc, error);
}

static int report_failure(struct fuzzing *f, struct dsdn_error *error)
{
    const struct audit_options *o = f->options;
    const struct dsdn_rules *rules = f->subject.catalogue->rules;
    struct dsdn_suite_job job = f->subject.limits;
    const struct dsdn_error death = f->failure;
    job.run = check_job;
    note(f, "a rule failed after %s; minimizing", COUNTED(f->record->events, "event", "events"));
    int rc = make_story(f, error);
    if (rc) return rc;
    (void)fputs(f->story.bytes, o->out);
    if (o->output) rc = save_story(f, error);
    if (!rc) rc = dsdn_suite_run_one(o->output ? o->output : ".", &job, keep_verdict, f, error);
    if (rc) return rc;
    if (begins_under_earlier_rules(f) && rules && rules->module.len && !rules->past)
        note(
            f,
            "this module also ran the batches before `upgrade`; to use the real one, give --catalogue OLD --catalogue NEW");
    if (!f->failure.code && death.code)
        return dsdn_fail(
            error, DSDN_E_ROOT,
            "the search ended (%.200s), but no rule fails when its history is played again; look for "
            "static variables, uninitialised memory, and limits on its memory and time",
            death.message);
    if (!f->failure.code)
        return dsdn_fail(
            error, DSDN_E_ROOT,
            "a rule failed in this history, but not when it was played again; look for static variables and uninitialised memory");
    *error = f->failure;
    return error->code;
}

int fixture_fuzz(const struct dsdn_catalogue *catalogue, const struct dsdn_suite *stories,
                 const struct dsdn_suite_job *limits, uint64_t seconds, const struct audit_options *options,
                 struct dsdn_error *error)
{
    struct fuzzing f = {.options = options, .subject = {.catalogue = catalogue, .limits = *limits}};
    f.subject.limits.self = &f;
    f.subject.limits.trial = true;
    f.record = mmap(NULL, sizeof *f.record, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (f.record == MAP_FAILED) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the search");
    dsdn_text_init(&f.story, DSDN_FIXTURE_MAX, 0);
    int rc = options->output
                 ? output_taken(DSDN_FILE_IN(options->output, DSDN_FIXTURE_STORY), options->force, error)
                 : DSDN_OK;
    if (!rc) rc = read_stories(&f, stories, error);
    if (!rc) rc = prepare(&f, seconds, error);
    if (!rc) rc = search(&f, error);
    if (!rc) rc = f.record->found ? report_failure(&f, error) : report_no_failure(&f, error);
    dsdn_text_free(&f.story);
    subject_free(&f.subject);
    (void)munmap(f.record, sizeof *f.record);
    return rc;
}
