#include "products/audit/parallel/parallel.h"

#include "products/audit/cache/directory.h"
#include "products/audit/decide/words.h"
#include "products/audit/heights/days.h"
#include "products/audit/heights/proof_source.h"
#include "products/audit/check/ledger.h"
#include "products/audit/parallel/schedule.h"
#include "net/clock.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { SAVE_MS = 30000 };

struct attempt {
    struct run *run;
    struct division division;
    struct schedule schedule;
    struct range whole;
    char saved[INPUT_DIR_MAX + 64]; /* the file for the progress; "": none */
    uint64_t saved_ms;
    bool made_state;
};

/* ---- saved progress ---- */

static int save_now_and_then(void *self, struct dsdn_error *error)
{
    struct attempt *a = self;
    (void)error;
    if (clock_ticks() - a->saved_ms < SAVE_MS) return DSDN_OK;
    a->saved_ms = clock_ticks();
    (void)schedule_save(&a->schedule, a->saved);
    return DSDN_OK;
}

static void choose_saved(struct attempt *a)
{
    const struct run *run = a->run;
    const char *state = run->options->state;
    char dir[INPUT_DIR_MAX];
    if (!run->plan.can_resume || run->plan.errand.needs_replay) return; /* it would be taken on trust */
    if (!state && !cache_home_make(dir, "ranges")) return;
    a->made_state = state && mkdir(state, 0777) == 0;
    (void)snprintf(a->saved, sizeof a->saved, "%.4095s/%.16s-%s.ranges", state ? state : dir,
                   HEX(a->division.input.genesis.hash), a->division.days ? "days" : "log");
    a->saved_ms = clock_ticks();
    a->schedule.after_news = save_now_and_then;
    a->schedule.self = a;
}

/* As for one pass, an audit of days continues by itself, and any other with --resume. */
static int load_earlier(struct attempt *a, struct dsdn_error *error)
{
    struct run *run = a->run;
    const struct audit_options *o = run->options;
    const struct range *range;
    for (size_t i = 0; run->hooks.ranges && (range = run->hooks.ranges(run->hooks.self, i)); i++)
        schedule_add_range(&a->schedule, range);
    choose_saved(a);
    run->resumed_ranges = (o->resume || a->division.days) && schedule_load(&a->schedule, a->saved);
    return o->resume && !run->resumed_ranges
               ? dsdn_fail(error, DSDN_E_NOT_FOUND, "--resume finds no ranges of this audit")
               : DSDN_OK;
}

/* A source that failed may work later.  A log that is false or damaged is not built upon. */
static bool save_or_forget(struct attempt *a, int rc)
{
    const struct audit_options *o = a->run->options;
    const int class = dsdn_error_exit(rc);
    if (rc == DSDN_E_INTERRUPTED || (a->division.days && (class == 2 || class == 6)))
        return *a->saved && schedule_save(&a->schedule, a->saved);
    if (*a->saved) (void)unlink(a->saved);
    if (o->state && (a->made_state || o->resume)) (void)rmdir(o->state); /* if nothing else is in it */
    return false;
}

/* ---- handing the result to the run ---- */

/* The last worker knows where the log ends.  The chain makes that true from the genesis and the trusted
 * header. */
static int take_facts(struct attempt *a, const struct da_facts *last, struct dsdn_error *error)
{
    const struct division *d = &a->division;
    struct input *in = &a->run->input;
    int rc = input_facts(in, &in->genesis, error);
    if (rc) return rc;
    struct da_facts *da = in->da;
    *da = *last;
    da->da_start = da->start = in->genesis.event.da_start;
    const struct anchor met = {header_make(d->pin.height, a->whole.anchor_time_ms, d->pin.hash),
                               in->options->trusted_header ? ANCHOR_USER : ANCHOR_BASE};
    trust_anchor(&da->trust, &met, clock_time());
    da->trust.exact_from = TRUST_ALL_HEIGHTS;
    memcpy(da->root, a->whole.last_root, 32);
    in->conduct = a->whole.evidence;
    a->whole.evidence = (struct conduct){0};
    if (d->days) {
        da->lag_ms = DAYS_LAG_MS;
        in->source->count = da->next;
        return DSDN_OK;
    }
    proofs_fall_short(d->first_height, d->last_height, da->next, da);
    /* Without proofs for all, a replay wants the certificate of a failover from the source itself. */
    if (da->next > in->source->count ||
        (da->next < in->source->count && in->plan.takes_signed && a->whole.has_failover))
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the log and its proofs end at different batches");
    return stored_choose_batches(in, 0, da->next, NULL, error);
}

static int take_batches(struct attempt *a, const char *state, struct dsdn_error *error)
{
    struct run *run = a->run;
    const struct rules rules = run_rules(run, &run->input.genesis, run->input.catalogue);
    struct range past = {0};
    run_choose_checks(run, rules.catalogue, rules.genesis);
    int rc = run_begin_range(run, &past, error);
    if (!rc) rc = range_join(&past, &a->whole, error);
    if (!rc) rc = range_restore(&past, &rules, state, NULL, error);
    if (!rc) rc = run_continue(run, &past, error);
    range_free(&past);
    if (!rc && a->division.days && audited_first_open(&run->done))
        rc = dsdn_fail(error, DSDN_E_USAGE,
                       "a root was signed for an unexpected batch, and ranges keep no batches");
    if (!rc && a->division.days && run_ledger_needs_batches(run))
        rc = dsdn_fail(error, DSDN_E_USAGE, "an invariant was broken, and ranges keep no batches");
    return rc;
}

static int adopt(struct attempt *a, struct dsdn_error *error)
{
    struct run *run = a->run;
    const struct slot *last = &a->schedule.slots[a->schedule.front];
    char state[DSDN_CHECKPOINT_PATH];
    assert(last->outcome && last->outcome->kind == NEWS_FINISHED);
    run->input = a->division.input;
    run->input.options = run->options;
    run->input.plan = run->plan;
    run->input.applied = audited_batches(&a->whole.done);
    a->division.input = (struct input){0};
    int rc = a->division.kind == DIVISION_BATCHES ? DSDN_OK : take_facts(a, &last->outcome->facts, error);
    if (!rc && a->division.kind != DIVISION_BATCHES) rc = stored_confirm(&run->input, DSDN_OK, error);
    if (!rc) rc = take_batches(a, worker_file(&last->worker, "state", state), error);
    if (rc) {
        run_forget(run);
        input_close(&run->input);
        return rc;
    }
    run->adopted = true;
    run->container_checked = a->schedule.container_intact;
    return DSDN_OK;
}

/* ---- the attempt ---- */

static void say_how_to_continue(struct attempt *a)
{
    struct run *run = a->run;
    if (a->division.days)
        (void)fprintf(run->options->err,
                      "dsdn-replay: the progress is saved in %s; run the same command to continue\n",
                      a->saved);
    else
        options_resume(run->options, run->resume, sizeof run->resume);
}

static int verify(struct attempt *a, struct dsdn_error *error)
{
    const struct audit_options *o = a->run->options;
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = schedule_run(&a->schedule, &why);
    const struct news *outcome = a->schedule.slots[a->schedule.front].outcome;
    const bool ends_run = rc == DSDN_E_INTERRUPTED ||
                          (outcome && outcome->kind == NEWS_UNREACHABLE && dsdn_error_exit(rc) == 2);
    const bool saved = save_or_forget(a, rc);
    const int unjoined = schedule_join(&a->schedule, &a->whole, rc ? NULL : &why);
    if (!rc) rc = unjoined ? unjoined : adopt(a, &why);
    if (ends_run) division_tell(&a->division, o->err);
    if (ends_run && saved) say_how_to_continue(a);
    if (rc == DSDN_E_INTERRUPTED)
        dsdn_fail(&why, rc, "interrupted; %s", saved ? "progress is saved" : "run the command again");
    if (ends_run) return *error = why, rc;
    schedule_tell(&a->schedule, "verifying again", rc ? &why : NULL);
    return DSDN_OK;
}

int parallel_open(struct run *run, struct dsdn_error *error)
{
    const struct audit_options *o = run->options;
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct attempt *a = calloc(1, sizeof *a);
    if (!a) return DSDN_OK;
    a->run = run;
    int unfit = division_open(&a->division, o->arguments.items[0], o, &why);
    if (!unfit) unfit = schedule_begin(&a->schedule, &a->division, o, 0, a->division.points.cnt, &why);
    if (!unfit) unfit = load_earlier(a, &why);
    if (unfit && (o->checkpoints || run->hooks.ranges))
        (void)fprintf(o->err, "dsdn-replay: warning: no checkpoint is used: %s\n", why.message);
    int rc = unfit ? DSDN_OK : verify(a, error);
    range_free(&a->whole);
    schedule_end(&a->schedule);
    division_close(&a->division);
    free(a);
    return rc;
}
