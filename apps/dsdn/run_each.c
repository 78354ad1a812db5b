#include "apps/dsdn/run_each.h"

#include "apps/dsdn/image.h"
#include "apps/dsdn/privacy.h"
#include "apps/dsdn/result_bucket.h"
#include "products/storage/client/buckets/bucket_pins.h"
#include "products/compute/client/deploy/each/each.h"
#include "products/storage/client/folders/address.h"
#include "client/key_backup.h"
#include "views/tokens.h"

#include <inttypes.h>
#include <unistd.h>

enum { LISTED_FAILURES = 100, LINE_CAP = 256 };

const struct cli_option each_options[] = {
    {"each", 0, CLI_TEXT, "dsdn://BUCKET/FOLDER", AT(each.address),
     .doc = "script, project or image: run one job for each file of this folder, which it finds in /in\n"
            "It needs a bucket as --output. Repeating the command runs only the jobs that are not finished."},
    {"group", 0, CLI_SMALL, "N", AT(each.group), 1, EACH_GROUP_MAX, .doc = "give each job up to N files (1)"},
    {.name = NULL}};

const struct cli_option max_cost_option[] = {
    {"max-cost", 0, CLI_TEXT, "TOKENS", AT(each.max_cost),
     .doc = "the most that the run, or all jobs of --each, may cost with their files and reads"},
    {.name = NULL}};

uint64_t max_cost_of(const struct options *o)
{
    uint64_t units;
    return o->each.max_cost && cli_tokens(o->each.max_cost, &units) ? units : 0;
}

int check_each_options(const struct options *o, struct dsdn_error *error)
{
    if (o->each.max_cost && !max_cost_of(o))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--max-cost must be a positive number of tokens, such as 5 or 0.25");
    if (!o->each.address) return o->local ? refuse_unused("--max-cost", "runs on nodes", error) : DSDN_OK;
    if (!folder_is_address(o->each.address))
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "--each needs a folder of a bucket; store %.200s with `dsdn sync FOLDER dsdn://BUCKET`",
            o->each.address);
    if (o->local)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "--each spreads jobs over nodes, and this run is local; add --private, or --on NODE");
    if (output_is_bucket(o)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE,
                     "--each needs a bucket for the outputs; add --output dsdn://BUCKET/FOLDER");
}

struct watcher {
    struct session *session;
    struct each_totals shown;
    uint64_t failures;
};

/* A terminal gets one line that changes.  A log gets a line whenever jobs have ended. */
static void on_progress(void *self, const struct each_totals *t)
{
    struct watcher *w = self;
    const bool has_ended = t->finished != w->shown.finished || t->failed != w->shown.failed;
    const bool on_terminal = isatty(STDERR_FILENO);
    char line[LINE_CAP], spent[CLI_TOKENS_LEN];
    w->shown = *t;
    if (w->session->options->quiet || t->earlier == t->jobs || (!on_terminal && !has_ended)) return;
    (void)snprintf(line, sizeof line,
                   spoken("%llu of %llu jobs finished, %llu running, %llu failed; up to %s tokens spent"),
                   (unsigned long long)t->finished, (unsigned long long)t->jobs,
                   (unsigned long long)t->running, (unsigned long long)t->failed,
                   cli_tokens_text(t->spent, spent));
    session_clear_line(w->session);
    (void)fprintf(stderr, on_terminal ? "%s" : "%s\n", line);
    w->session->line_open = on_terminal;
}

/* Jobs mostly fail for one reason, so only the first one's log is shown. */
static void on_failed(void *self, const struct each_failure *f)
{
    struct watcher *w = self;
    const struct dsdn *a = w->session->client;
    char hex[17];
    dsdn_hex_encode(f->workload, 8, hex);
    session_clear_line(w->session);
    if (!w->failures++ && f->result && !w->session->options->quiet)
        (void)print_bytes((struct dsdn_view){f->result->log, f->result->log_len}, stderr, NULL);
    agent_warn(a, spoken("failed: the job of %s, workload %s: %s"), f->first, hex, f->why);
    if (w->failures > LISTED_FAILURES) return;
    struct dsdn_text *t = answer_item("failures");
    client_describe_name(t, "input", f->first);
    client_describe_id(t, "workload", f->workload);
    client_describe_name(t, "message", f->why);
}

static void describe(const struct each_totals *t, const char *address)
{
    struct dsdn_text *details = answer_details();
    answer_list("failures");
    client_describe_name(details, "output_folder", address);
    dsdn_text_member_u64(details, "inputs", t->inputs);
    dsdn_text_member_u64(details, "jobs", t->jobs);
    dsdn_text_member_u64(details, "finished", t->finished);
    dsdn_text_member_u64(details, "finished_before", t->earlier);
    dsdn_text_member_u64(details, "failed", t->failed);
    dsdn_text_member_decimal(details, "cost_limit", t->limit);
    dsdn_text_member_decimal(details, "spent_at_most", t->spent);
}

int run_jobs_of(struct session *s, struct program *program, struct dsdn_error *error)
{
    const struct options *o = s->options;
    struct run_output output = bucket_output_of(o, s->client);
    struct watcher watcher = {.session = s};
    output.is_public = program->options.is_public;
    struct privacy privacy = privacy_of(o, &o->on);
    const struct work_terms terms = {.contract = o->market.contract,
                                     .privacy = program->options.is_public ? NULL : &privacy};
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct each_totals t;
    const struct each_request request = {.program = program,
                                         .terms = &terms,
                                         .address = o->each.address,
                                         .group = o->each.group ? o->each.group : 1,
                                         .limit = max_cost_of(o),
                                         .output = &output,
                                         .self = &watcher,
                                         .progress = on_progress,
                                         .failed = on_failed};
    s->says_once = true;
    const int rc = each_run(&request, &t, &why);
    s->says_once = false;
    client_pins_release(s->client);
    describe(&t, o->output);
    if (t.finished > t.earlier) client_key_backup_remind(s->client);
    if (!rc) agent_info(s->client, spoken("all jobs are finished, and their outputs are in %s"), o->output);
    if (!rc || !t.jobs) return rc ? client_fail(error, &why) : DSDN_OK;
    return dsdn_fail(
        error, rc, "%.330s.  Finished: %" PRIu64 " of %" PRIu64 " jobs; the same command does the rest",
        rc == DSDN_E_INTERRUPTED ? "stopped; the running jobs continue" : why.message, t.finished, t.jobs);
}

int run_each(struct session *s, const struct dsdn_run_options *run, struct dsdn_error *error)
{
    struct program program;
    const int rc = open_program(&program, s->options, run, &s->client->options, s->client, error);
    return program_close(&program, rc ? rc : run_jobs_of(s, &program, error));
}
