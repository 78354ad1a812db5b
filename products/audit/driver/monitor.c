#include "products/audit/driver/monitor.h"

#include "products/audit/tell/conclusion.h"
#include "products/audit/check/conduct_text.h"
#include "products/audit/check/ledger.h"
#include "products/audit/check/second_pass.h"
#include "products/audit/driver/standing.h"
#include "products/audit/derive/votes.h"
#include "log/text/plural.h"
#include "net/clock.h"

#include <assert.h>

enum { RETRY_MS = 1000, PAUSE_PER_CHECK = 19 /* so invariants take at most a twentieth of the time */ };

struct monitor {
    uint64_t check_at;              /* clock_ticks from which the invariants may be checked again */
    uint64_t checked_next;          /* they were last checked before this batch */
    uint64_t rooted_next;           /* run->roots is the state before this batch */
    uint64_t told_next, told_cases; /* in the last line of progress */
    uint64_t answered_ms, rollbacks;
    struct changes told; /* the changes of rules as they were last announced; their notes are gone */
};

/* ---- when the run has caught up ---- */

static void reload_lists(struct run *run)
{
    static const char warning[] = "dsdn-replay: warning: %s; the earlier list stays in use\n";
    const struct audit_options *o = run->options;
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint64_t stamp[sizeof run->known.stamp / sizeof *run->known.stamp];
    memcpy(stamp, run->known.stamp, sizeof stamp);
    if (known_refresh(&run->known, conduct_file(o->known), &why)) (void)fprintf(o->err, warning, why.message);
    if (memcmp(stamp, run->known.stamp, sizeof stamp) != 0) conduct_review(&run->conduct, &run->known);
    if (acknowledged_refresh(&run->acknowledged, &why)) (void)fprintf(o->err, warning, why.message);
}

static bool is_told(const struct changes *told, size_t i, const struct rule_change *now)
{
    const struct rule_change *then = i < told->cnt ? &told->list[i].is : NULL;
    return then && dsdn_equal32(then->hash, now->hash) && then->is_in_force == now->is_in_force &&
           then->is_acknowledged == now->is_acknowledged;
}

/* A module is announced when it is published, again with its migration, and when it is acknowledged. */
static void tell_changes(struct run *run)
{
    const struct audit_options *o = run->options;
    struct changes *told = &run->monitor->told;
    run_read_changes(run);
    for (size_t i = 0; i < run->changes.cnt; i++) {
        const struct change *change = &run->changes.list[i];
        const bool is_open = o->verify && !change->is.is_acknowledged;
        struct dsdn_error step = DSDN_ERROR_INIT;
        if (is_told(told, i, &change->is) || (o->quiet && !is_open)) continue;
        if (is_open) (void)rule_change_refuse(&change->is, 0, &step); /* only its message is wanted */
        progress_hide(&run->progress);
        (void)fprintf(o->err, "dsdn-replay: %s%s%s%s\n", is_open ? "RULES CHANGED: " : "",
                      change_words(change, (char[CHANGE_WORDS_CAP]){0}), o->verify ? "; " : "",
                      is_open     ? step.message
                      : o->verify ? "that is acknowledged"
                                  : "");
    }
    changes_free(told);
    *told = run->changes;
    run->changes = (struct changes){0};
}

static int check_when_due(struct run *run, struct dsdn_error *error)
{
    const uint64_t begun = clock_ticks();
    const uint64_t next = session_next(&run->session);
    const bool is_checked =
        run_is_of_ledger(run) ? run->monitor->checked_next == next : run->done.sound_next == next;
    if (!run->genesis || is_checked || begun < run->monitor->check_at)
        return run_ledger_report(run, false, error);
    run->monitor->checked_next = next;
    int rc = run_check_invariants(run, error);
    const uint64_t ended = clock_ticks();
    run->monitor->check_at = ended + PAUSE_PER_CHECK * (ended - begun);
    return rc;
}

/* The verdict compares it with the follower's. */
static int update_root(struct run *run, struct dsdn_error *error)
{
    if (!run_proved(run) || run->monitor->rooted_next == run->done.next) return DSDN_OK;
    run->monitor->rooted_next = run->done.next;
    return dsdn_engine_root(run->session.engine, run->conditions.jobs, &run->roots, error);
}

static void publish(struct run *run, int rc, const struct dsdn_error *failure)
{
    const struct da_facts *da = run->input.da;
    const int status = run_decide(run, rc, failure);
    struct audit_standing s = {.valid = !run->verdict.log.code,
                               .exit_status = dsdn_error_exit(status),
                               .assurance = run->verdict.assurance,
                               .has_invariants = run->genesis != NULL,
                               .next = run->done.next,
                               .sound_next = run->done.sound_next,
                               .answered_ms = run->monitor->answered_ms,
                               .rollbacks = run->monitor->rollbacks};
    if (run->session.engine) s.batch_ms = dsdn_head(dsdn_engine_state(run->session.engine))->time_ms;
    if (da && da->complete != DSDN_HEIGHT_NONE) {
        s.height = da->complete;
        s.height_ms = da->time_ms;
    }
    for (size_t i = 0; i < run->conduct.cnt; i++) {
        const struct misconduct *m = &run->conduct.list[i];
        s.cases[m->kind][misconduct_is_known(m, &run->known)]++;
    }
    for (size_t i = 0; i < run->changes.cnt; i++) {
        const struct change *change = &run->changes.list[i];
        s.changes[change->is.kind][change->is.is_acknowledged]++;
        if (change_time(change) > s.changed_ms) s.changed_ms = change_time(change);
    }
    s.invariants_hold = rc != DSDN_E_INVARIANT && !*run->ledger.broken && !s.cases[MISCONDUCT_BREACH][false];
    while (conclusion_warning(run, s.warnings)) s.warnings++;
    run->options->observe(run->options->self, &s);
}

static void tell_progress(struct run *run)
{
    struct monitor *m = run->monitor;
    if (run->options->quiet || !run->done.next ||
        (run->done.next == m->told_next && run->conduct.cnt == m->told_cases))
        return;
    m->told_next = run->done.next;
    m->told_cases = run->conduct.cnt;
    progress_hide(&run->progress);
    const size_t open = m->told.is_judged ? changes_open_cnt(&m->told) : 0;
    (void)fprintf(run->options->err, "batch %llu: %s so far, %s%s%s\n",
                  (unsigned long long)run->done.next - 1, COUNTED(run->done.events, "event", "events"),
                  run->conduct.cnt ? COUNTED(run->conduct.cnt, "case of misconduct", "cases of misconduct")
                  : open           ? ""
                                   : "no problems",
                  run->conduct.cnt && open ? ", " : "",
                  open ? COUNTED(open, "unacknowledged change of rules", "unacknowledged changes of rules")
                       : "");
}

static int idle(void *self, struct dsdn_error *error)
{
    struct run *run = self;
    const struct da_facts *da = run->input.da;
    assert(run->monitor);
    if (da && da->alarm.code) return *error = da->alarm, error->code; /* the next look would replace it */
    if (!run->input.unanswered) run->monitor->answered_ms = clock_time();
    reload_lists(run);
    int rc = second_pass(run, &run->input, error);
    if (!rc && run->input.votes) rc = votes_conclude(run, error);
    if (!rc) rc = findings_gather(run, error);
    if (!rc) rc = check_when_due(run, error);
    if (!rc && run->options->observe) rc = update_root(run, error);
    if (rc) return rc;
    tell_changes(run);
    if (run->options->observe) {
        run_cover(run);
        publish(run, DSDN_OK, NULL);
    }
    tell_progress(run);
    return DSDN_OK;
}

/* ---- starting again ---- */

/* Waits if the source could not be opened.  *told is the last such error that was reported. */
static bool goes_on(struct run *run, int rc, const struct dsdn_error *why, int *told)
{
    const struct audit_options *o = run->options;
    progress_hide(&run->progress);
    if (run->input.rolled_back) {
        run->monitor->rollbacks++;
        *told = DSDN_OK;
        if (!o->quiet)
            (void)fprintf(o->err,
                          "dsdn-replay: the latest batches were rolled back; following the new ones\n");
        return true;
    }
    /* Before the first answer, the other errors are more likely a mistake in the command. */
    const bool is_away =
        o->state && (rc == DSDN_E_AGAIN || (rc == DSDN_E_IO && run->plan.source == SOURCE_TICKET));
    if (run->started || !(run->monitor->answered_ms ? input_may_recover(rc) : is_away)) return false;
    if (rc != *told && o->problem) o->problem(o->self, why);
    *told = rc;
    clock_sleep(RETRY_MS);
    return !options_stopped(o);
}

int monitor_run(struct run *run, int (*work)(struct run *run, struct dsdn_error *error),
                struct dsdn_error *error)
{
    const struct place from = run->from, to = run->to; /* a time may come to mean another batch */
    struct monitor monitor = {0};
    int rc, told = DSDN_OK;
    run->monitor = &monitor;
    run->idle = idle;
    while ((rc = work(run, error)) && goes_on(run, rc, error, &told)) {
        run_reset(run);
        input_close(&run->input);
        run->genesis = NULL;
        run->from = from;
        run->to = to;
        run->end = UINT64_MAX;
        monitor.checked_next = monitor.rooted_next = monitor.told_next = 0;
        *error = (struct dsdn_error)DSDN_ERROR_INIT;
    }
    if (run->options->observe) publish(run, rc, error);
    changes_free(&monitor.told);
    run->monitor = NULL;
    return rc;
}
