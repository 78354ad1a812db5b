/* replay.c: `dsdn-replay [--verify] SOURCE`, and `report`. */
#include "products/audit/audit.h"
#include "products/audit/check/conduct_text.h"
#include "products/audit/check/events_file.h"
#include "products/audit/heights/confirm.h"
#include "products/audit/heights/days.h"
#include "products/audit/heights/review.h"
#include "views/output.h"
#include "products/audit/driver/monitor.h"
#include "products/audit/parallel/head_start.h"
#include "products/audit/parallel/parallel.h"
#include "products/audit/tell/preconfirmed_text.h"
#include "products/audit/sample/sample.h"
#include "products/audit/check/scan.h"
#include "products/audit/check/stored_states.h"

#include "log/typed.h"
#include "roles/neutral/neutral.h"
#include "net/clock.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* ---- what is asked for ----------------------------------------------------------------------- */

static int read_vouchers(struct run *run, const char *list, struct dsdn_error *error)
{
    uint32_t most = 1;
    for (const char *at = list; *at; at++) most += *at == ',';
    run->vouchers = calloc(most, sizeof *run->vouchers);
    if (!run->vouchers) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %u validators", most);
    for (;;) {
        size_t len = strcspn(list, ",");
        uint8_t *key = run->vouchers[run->voucher_cnt].key;
        int rc = dsdn_typed_hex("--trusted-validators", list, len, key, 32, error);
        for (uint32_t i = 0; !rc && i < run->voucher_cnt; i++)
            if (dsdn_equal32(run->vouchers[i].key, key))
                rc = dsdn_fail(error, DSDN_E_USAGE, "--trusted-validators lists %.64s twice", list);
        if (rc) return rc;
        run->voucher_cnt++;
        if (!list[len]) return DSDN_OK;
        list += len + 1;
    }
}

static struct errand errand_of(const struct run *run)
{
    return (struct errand){.kind = ERRAND_RUN,
                           .sees_batches = run->picture || run->hooks.self,
                           .needs_replay = run->hooks.self,
                           .brings_ranges = run->hooks.ranges,
                           .signs = run->signature_out};
}

/* Makes the plan, and reads the files that the options name, so that a mistake shows before the long part. */
static int prepare(struct run *run, const struct audit_options *o, struct dsdn_error *error)
{
    run->options = o;
    run->events_fd = -1;
    run->end = UINT64_MAX;
    run->begun = clock_ticks();
    run->conditions = conditions_make(o);
    int rc = plan_make(o, errand_of(run), source_kind_of(o->arguments.items[0]), run->conditions.jobs, &run->plan, error);
    run->from = run->plan.from;
    run->to = run->plan.to;
    if (!rc && o->trusted_validators) rc = read_vouchers(run, o->trusted_validators, error);
    if (!rc && o->objects && !is_directory(o->objects))
        rc = dsdn_fail_at(error, DSDN_E_NOT_FOUND, o->objects, DSDN_NO_OFFSET, "--objects must be a directory");
    if (!rc && o->preconfirmation) rc = preconfirmed_load(&run->preconfirmed, o->preconfirmation, error);
    if (!rc && o->keep_checkpoints && o->reading_key && days_named(o->keep_checkpoints))
        rc = dsdn_fail(error, DSDN_E_USAGE,
                       "a folder of days may be published, and a private ledger's checkpoints have plain rows; "
                       "give --keep-checkpoints another directory");
    if (!rc && o->keep_checkpoints && !is_directory(o->keep_checkpoints) && mkdir(o->keep_checkpoints, 0777) != 0)
        rc = dsdn_fail_errno(error, errno, "cannot create --keep-checkpoints %.200s", o->keep_checkpoints);
    if (!rc && o->witness.cnt) rc = witnesses_probe(o, NULL, error);
    if (!rc) rc = known_load(&run->known, conduct_file(o->known), error);
    if (!rc) rc = acknowledged_load(&run->acknowledged, o->rules, o->trust_approver.items, o->trust_approver.cnt, error);
    return rc ? rc : cosign_prepare(run, error);
}

static int check_options(const struct run *run, struct dsdn_error *error)
{
    const struct audit_options *o = run->options;
    if (o->repeat > 1 && run->input.kind == INPUT_STREAM)
        return dsdn_fail(error, DSDN_E_USAGE, "--repeat cannot be used with standard input, which can be read only once");
    if (o->digest && run->input.catalogue != &neutral_catalogue)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--digest requires a log that was imported from a neutral bench file");
    if (o->receipts && !catalogue_has(run->input.catalogue, CATALOGUE_MONEY))
        return dsdn_fail(error, DSDN_E_USAGE, "--receipts requires a DSDN log");
    if (o->reexecute && !o->optional)
        return dsdn_fail(error, DSDN_E_USAGE, "--reexecute was left out of this build");
    if (o->reexecute && !catalogue_has(run->input.catalogue, CATALOGUE_COMPUTING))
        return dsdn_fail(error, DSDN_E_USAGE, "--reexecute requires a DSDN log");
    return report_roles(run, error);
}

/* A period without batches has no assurance of its own, but the faults and cases before it count.  False: no batch precedes it. */
static bool place_empty_period(struct run *run)
{
    const struct dsdn_source *s = run->input.source;
    if (run->from.kind != PLACE_TIME) return run->from.kind == PLACE_SEQUENCE && run->to.kind == PLACE_SEQUENCE;
    run->from = (struct place){PLACE_SEQUENCE, s->first + s->count, NULL}; /* it begins after the source's end */
    if (run->to.kind != PLACE_SEQUENCE) run->to.kind = PLACE_NONE;
    return s->count > 0;
}

/* What depends on what the source is.  *empty says why an audited period has no batches. */
static int read_places(struct run *run, struct dsdn_error *empty, struct dsdn_error *error)
{
    int rc = (run->hooks.answer ? input_period : input_range)(&run->input, &run->from, &run->to, error);
    if (rc == DSDN_E_INCOMPLETE && run->options->verify && !run->options->follow && place_empty_period(run)) {
        *empty = *error;
        *error = (struct dsdn_error)DSDN_ERROR_INIT;
        rc = dsdn_source_seek(run->input.source, run->input.source->first, error);
    }
    if (!rc && run->to.kind == PLACE_SEQUENCE) run->end = run->to.number + 1;
    return rc;
}

/* Batches to come, for the bar; 0 when nobody knows. */
static uint64_t expected_batches(const struct run *run)
{
    const struct dsdn_source *s = run->input.source;
    if (run->end != UINT64_MAX) return run->end;
    return s->count == UINT64_MAX ? 0 : s->first + s->count;
}

/* ---- repetitions ----------------------------------------------------------------------------- */

/* Other conditions for repetition i: everything that must not matter. */
static void perturb(struct run *run, uint64_t i)
{
    static const uint32_t rows[] = {0, 1, 1000, 17, 65536, 300};
    unsigned most = options_jobs(run->options) < 2 ? 2 : options_jobs(run->options);
    run->conditions.jobs = 1 + (unsigned)(i % most);
    run->conditions.initial_rows = rows[i % (sizeof rows / sizeof rows[0])];
    run->conditions.hash_seed =
        run->conditions.hash_seed * UINT64_C(6364136223846793005) + 1442695040888963407u;
}

static int compare(const struct dsdn_roots *a, const struct dsdn_roots *b, uint64_t i, uint64_t sequence,
                   struct dsdn_error *error)
{
    if (dsdn_equal32(a->state, b->state)) return DSDN_OK;
    const char *role = "?";
    for (uint32_t r = 0; r < a->role_cnt; r++)
        if (r >= b->role_cnt || !dsdn_equal32(a->roles[r].root, b->roles[r].root)) {
            role = a->roles[r].name;
            break;
        }
    dsdn_fail(error, DSDN_E_ROOT, "repetition %llu produced a different state root; role %s differs",
              (unsigned long long)i, role);
    return dsdn_error_in(error, sequence), DSDN_E_ROOT;
}

static int repeat(struct run *run, struct dsdn_error *error)
{
    struct dsdn_roots first;
    uint8_t transcript[32];
    int rc = run_span(run, error);
    if (rc || run->finding_cnt) return rc;
    first = run->roots;
    memcpy(transcript, dsdn_head(dsdn_engine_state(run->session.engine))->transcript, 32);
    for (uint64_t i = 2; !rc && i <= run->options->repeat; i++) {
        size_t shift = run->options->perturb ? (size_t)(i * 1048583u % 33554432u) : 1;
        void *moved = malloc(shift); /* held during the run, so that what comes later lies elsewhere */
        run_reset(run);
        if (run->options->perturb) perturb(run, i);
        rc = moved ? run_span(run, error) : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
        free(moved);
        if (rc) break;
        rc = compare(&first, &run->roots, i, run->done.next ? run->done.next - 1 : 0, error);
        if (!rc && !dsdn_equal32(transcript, dsdn_head(dsdn_engine_state(run->session.engine))->transcript))
            rc = dsdn_fail(error, DSDN_E_TRANSCRIPT, "repetition %llu produced a different outcome transcript",
                           (unsigned long long)i);
        rc = finding_note(run, rc, error);
    }
    return rc;
}

/* ---- the run --------------------------------------------------------------------------------- */

static int verify_copy(const char *dir, const struct audit_options *o, int (*applied)(void *, const struct dsdn_record *, struct dsdn_error *),
                       void *self, struct dsdn_error *error)
{
    struct audit_options plain = options_plain(o);
    plain.arguments = (struct audit_list){{dir}, 1};
    plain.require = "authorised";
    plain.out = plain.err = fopen("/dev/null", "we");
    if (!plain.out) return dsdn_fail_errno(error, errno, "cannot open /dev/null");
    const int rc = replay_hooked(&plain, &(struct run_hooks){.self = self, .applied = applied}, error);
    (void)fclose(plain.out);
    return rc;
}

static int open_source(struct run *run, struct dsdn_error *error)
{
    const struct audit_options *o = run->options;
    const struct audit_plan *plan = &run->plan;
    if (plan->one_pass) return dsdn_fail(error, DSDN_E_USAGE, "--checkpoints has no effect with %s; leave it out", plan->one_pass);
    int rc = plan->division == DIVIDE_IN_RANGES ? parallel_open(run, error) : DSDN_OK;
    if (rc) return rc;
    if (!run->adopted) {
        const struct input_aids aids = {.watcher = watch_begin(run),
                                        .head_start = plan->division == DIVIDE_FOR_HEAD_START ? head_start : NULL,
                                        .verify_copy = o->verify ? verify_copy : NULL};
        rc = input_open_planned(&run->input, o->arguments.items[0], o, plan, &aids, error);
        if (!rc) rc = input_await(&run->input, &run->to, clock_ticks() - run->begun, error);
        if (!rc) rc = stored_derive(&run->input, error);
    }
    int ended = watch_end(run, !rc || (rc == DSDN_E_INTERRUPTED && run->input.bookmarked), error);
    if (!rc) rc = ended;
    if (run->input.untouched) return rc;
    if (!rc) rc = review_input(&run->input, o->follow, error); /* --follow has no end at which to say so */
    if (rc == DSDN_E_INTERRUPTED && o->state && (plan->source == SOURCE_NODE || plan->source == SOURCE_TICKET))
        options_again(o, run->resume, sizeof run->resume); /* the log in the directory goes on by itself */
    if (dsdn_error_exit(rc) == 6) (void)findings_gather(run, NULL); /* withholding a later part hides no evidence */
    return finding_note(run, rc, error);
}

/* Behind the batches, which name their damage better. */
static int check_container(struct run *run, struct dsdn_error *error)
{
    const struct input *in = &run->input;
    const bool is_own_copy = in->kind == INPUT_DA && !run->options->follow;
    const bool concerns_a_part = in->da && in->da->closed_end;
    if (is_own_copy || concerns_a_part) return DSDN_OK; /* what the run has read, it has checked */
    return finding_note(run, input_check(&run->input, error), error);
}

/* A batch that closes the period on its signature alone must be genuine. */
static int check_coverage(struct run *run, struct dsdn_error *error)
{
    struct input *in = &run->input;
    run_cover(run);
    if (!run->options->verify || run->coverage.end != CLOSURE_SIGNED || in->derived || proven_below(in->da, run->done.next + 1)) return DSDN_OK;
    const int rc = finding_note(run, scan_successor(in, run->session.engine, error), error);
    if (rc) run->coverage.end = CLOSURE_NONE;
    return rc;
}

/* Saves what can be saved, and says so. */
static int interrupted(struct run *run, struct dsdn_error *error)
{
    unsigned long long next = session_next(&run->session);
    if (run->signature_out || run->cosigners) /* saved progress would be taken on trust */
        return dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted before batch %llu; run the command again", next);
    if (run->hooks.self || run->preconfirmed.cnt) return dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted; run the command again");
    int rc = resume_save(run, error);
    if (rc) return rc;
    return dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted before batch %llu; %s", next,
                     run->saved ? "progress is saved" : "progress was not saved (use --state DIR)");
}

/* The follower of stored proofs can go on.  What the run has counted meanwhile is saved with it. */
static int interrupted_following(struct run *run, struct dsdn_error *error)
{
    options_resume(run->options, run->resume, sizeof run->resume);
    if (!run->options->resume) resume_forget(run); /* of another run */
    if (!run->adopted || !audited_batches(&run->done)) return DSDN_E_INTERRUPTED;
    run->started = true;
    int rc = findings_release(run, error);
    return rc ? rc : interrupted(run, error);
}

static int work(struct run *run, struct dsdn_error *error)
{
    const struct audit_options *o = run->options;
    struct dsdn_error empty = DSDN_ERROR_INIT;
    int rc = run->hooks.before ? run->hooks.before(run->hooks.self, error) : DSDN_OK;
    if (!rc) rc = open_source(run, error);
    if (rc == DSDN_E_INTERRUPTED && run->input.bookmarked) return interrupted_following(run, error);
    if (!rc && run->hooks.opened) rc = run->hooks.opened(run->hooks.self, run, error);
    if (!rc) rc = check_options(run, error);
    if (!rc) rc = read_places(run, &empty, error);
    if (!rc) rc = run_place_checkpoint(run, error);
    if (!rc && run->signature_out) rc = cosign_from_genesis(run, error);
    if (!rc)
        progress_start(&run->progress, o, o->verify ? "verifying" : "replaying", expected_batches(run));
    if (rc && run->adopted) run_forget(run);
    if (rc) return rc;
    run_choose_checks(run, run->input.catalogue, &run->input.genesis);
    rc = repeat(run, error);
    run->whole = !rc && !run->finding_cnt;
    if (run->whole && o->verify && !run->container_checked) rc = check_container(run, error);
    if (!rc && run->whole && o->verify && run->input.kind == INPUT_LOG)
        rc = finding_note(run, stored_states_check(run, error), error);
    if (!rc && run->whole) rc = check_coverage(run, error);
    if (empty.code) run->coverage.lack = empty;
    if (!rc && run->whole && run->cosigners && audited_batches(&run->done)) cosign_require(run);
    return rc == DSDN_E_INTERRUPTED ? interrupted(run, error) : rc;
}

/* Gets the verdict, and does what depends on it.  `rc` is how the work ended. */
static int conclude(struct run *run, int rc, struct dsdn_error *error)
{
    const struct verdict *v = &run->verdict;
    run->subject = subject_find(run);
    int status = run_decide(run, rc, error);
    if (!rc && run->results && (!v->log.code || dsdn_error_exit(v->log.code) == 6)) {
        run->reexecuted.code = run->options->optional->results_run(run->results, run->options, &run->reexecuted);
        status = run_decide(run, rc, error);
    }
    if (run->preconfirmed.cnt) {
        const int failed = run_decide_preconfirmed(run, error);
        status = run_decide(run, failed ? failed : rc, error);
    }
    rc = v->new_fault ? finding_add(run, &v->log, error) : DSDN_OK;
    /* One validator must not keep auditors from signing a valid log. */
    if (!rc && run->signature_out && (!status || status == DSDN_E_MISCONDUCT)) rc = cosign_write(run, error);
    if (rc) return run_decide(run, rc, error);
    if (!v->log.code && run->options->resume) resume_forget(run);
    if (status) *error = v->status;
    return status;
}

/* What became of the run, to whoever asked: a page, an object or lines. */
static int tell(struct run *run, int rc, const struct dsdn_error *failure, struct dsdn_error *error)
{
    const struct audit_options *o = run->options;
    int class = dsdn_error_exit(rc);
    if (run->picture) return class != 1 && class != 2 ? report_page(run, rc, failure, error) : DSDN_OK;
    if (o->json) return report_json(run, rc, failure, error);
    int printed = class == 0 || run->started ? report_text(run, run->whole, error) : DSDN_OK;
    bool said = run->started || o->verify || class > 2;
    return printed || class == 1 || !said ? printed : report_verdict(run, error);
}

static int replay_and_tell(const struct audit_options *options, struct picture *picture, FILE *signature_out,
                           const struct run_hooks *hooks, struct dsdn_error *error)
{
    struct run *run = calloc(1, sizeof *run);
    if (!run) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    struct dsdn_error late = DSDN_ERROR_INIT;
    run->picture = picture;
    if (hooks) run->hooks = *hooks;
    run->signature_out = signature_out;
    int rc = prepare(run, options, error);
    if (!rc && options->events_out) rc = events_file_open(options, &run->events_fd, error);
    if (!rc) rc = options->follow ? monitor_run(run, work, error) : work(run, error);
    rc = conclude(run, rc, error);
    if (rc != DSDN_E_INTERRUPTED && run->input.bookmarked) stored_forget(&run->input);
    progress_hide(&run->progress);
    int printed = run->hooks.decided ? run->hooks.decided(run->hooks.self, run, rc, error, &late) : DSDN_OK;
    if (run->hooks.answer)
        rc = run->hooks.answer(run->hooks.self, run, error);
    else if (!printed)
        printed = tell(run, rc, error, &late);
    if (run->resume[0]) fprintf(options->err, "resume with: %s\n", run->resume);
    if (run->events_fd >= 0 && close(run->events_fd) != 0 && !rc)
        rc = dsdn_fail(error, DSDN_E_IO, "cannot write findings");
    run_free(run);
    free(run);
    if (printed && !rc) {
        *error = late;
        rc = printed;
    }
    return rc;
}

int audit_replay(const struct audit_options *options, struct dsdn_error *error)
{
    return sample_asked(options) ? sample_audit(options, error) : replay_and_tell(options, NULL, NULL, NULL, error);
}

int replay_hooked(const struct audit_options *options, const struct run_hooks *hooks, struct dsdn_error *error)
{
    return replay_and_tell(options, NULL, NULL, hooks, error);
}

int audit_cosign(const struct audit_options *options, struct dsdn_error *error)
{
    struct audit_options verifying = *options;
    verifying.verify = true;
    if (options->output && output_is_standard(options->output)) verifying.out = options->err;
    return replay_and_tell(&verifying, NULL, options->out, NULL, error);
}

/* `report` verifies, and shows what it saw on a page; also, and above all, when something is wrong. */
int report_hooked(const struct audit_options *options, const struct run_hooks *hooks, struct dsdn_error *error)
{
    int rc = output_taken(options->output, options->force, error);
    if (rc) return rc;
    struct audit_options verifying = *options;
    struct picture *picture = picture_new();
    if (!picture) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    verifying.verify = true;
    rc = replay_and_tell(&verifying, picture, NULL, hooks, error);
    picture_free(picture);
    return rc;
}

int audit_report(const struct audit_options *options, struct dsdn_error *error)
{
    return report_hooked(options, NULL, error);
}
