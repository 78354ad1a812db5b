/* watch.c: a run that looks on while a follower applies the batches, instead of applying them again.
 *
 * It is only a short cut.  After a fault, or anything else that it cannot follow, it looks away, and the run
 * replays the log as if nobody had watched.  So every fault is found and reported by the replay.
 *
 * A run for a period cannot look on, because its batches are known only afterwards.  With --state, a plain audit
 * looks on in its place, only to keep the snapshots at which the period and later ones start. */
#include "products/audit/heights/watcher.h"
#include "products/audit/check/onlooker.h"
#include "products/audit/check/second_pass.h"

#include <stdlib.h>

struct watch {
    struct watcher base;
    struct run *run;
    struct plain_run *stand_in; /* which then has `run`; or NULL */
    const struct input *input;  /* of the real run */
    bool looking;
    struct onlooker *onlooker;
};

static void opening(struct watcher *watcher, const struct dsdn_genesis *genesis, struct dsdn_follow_options *follow)
{
    struct watch *w = (struct watch *)watcher;
    struct run *run = w->run;
    const struct audit_options *o = run->options;
    const struct dsdn_catalogue *catalogue = follow->catalogue;
    run_forget(run);
    if (!w->onlooker) w->onlooker = malloc(sizeof *w->onlooker);
    w->looking = w->onlooker && !catalogue->certified && (!o->receipts || catalogue_has(catalogue, CATALOGUE_MONEY)) &&
                 (!o->reexecute || catalogue_has(catalogue, CATALOGUE_COMPUTING));
    if (w->stand_in && (w->input->kind != INPUT_DA || w->input->temporary)) w->looking = false;
    if (!w->looking) return;
    run_choose_checks(run, catalogue, genesis);
    onlooker_begin(w->onlooker, run, genesis, catalogue, follow->dir);
    follow->changes = run->conditions.changes;
    follow->fingerprint = run->conditions.fingerprint;
    follow->event_ids = (run->plan.checks & DSDN_CHECK_EVENT_IDS) != 0;
}

static void opened(struct watcher *watcher, struct dsdn_engine *engine)
{
    struct watch *w = (struct watch *)watcher;
    struct run *run = w->run;
    const struct dsdn_state *state = dsdn_engine_state(engine);
    w->looking = w->looking && dsdn_head(state)->sequence == run->done.next;
    if (!w->looking) return;
    struct dsdn_error ignored = DSDN_ERROR_INIT;
    run->session.engine = engine; /* lent for this call */
    w->looking = !run_begin_checks(run, &ignored);
    if (w->looking && !run->in_span) run_enter_span(run);
    run->session.engine = NULL;
}

static void applied(struct watcher *watcher, struct dsdn_engine *engine, const struct dsdn_prepared *batch)
{
    struct watch *w = (struct watch *)watcher;
    struct dsdn_error ignored = DSDN_ERROR_INIT;
    w->looking = w->looking && !onlooker_count(w->onlooker, engine, batch, &ignored);
}

/* ---- a log that earlier runs have begun ---- */

struct catch_up {
    struct watch *watch;
    struct dsdn_engine *engine;
    uint64_t settled;
    struct progress progress;
};

static int caught_up(void *self, const struct dsdn_engine *engine, const struct dsdn_prepared *batch, const struct dsdn_record *record,
                     struct dsdn_error *error)
{
    struct catch_up *c = self;
    struct run *run = c->watch->run;
    (void)engine;
    run->replayed++;
    applied(&c->watch->base, c->engine, batch);
    if (c->watch->looking) series_offer(&c->watch->onlooker->snapshots, &run->done, c->engine, c->settled, false);
    progress_at(&c->progress, record->sequence + 1, run->done.events);
    return c->watch->looking ? DSDN_OK : dsdn_fail(error, DSDN_E_AGAIN, "the log must be replayed");
}

/* Audits the final batches that the follower will not show again.  It has checked their signatures. */
static bool catch_up(struct watch *w, struct dsdn_engine *engine, struct dsdn_source *source, uint64_t settled)
{
    struct run *run = w->run;
    struct catch_up c = {.watch = w, .engine = engine, .settled = settled};
    const struct dsdn_replay_options options = {.jobs = run->conditions.jobs, .skip = ~run->plan.checks | DSDN_CHECK_SIGNATURES,
                                                .has_end = true, .end = settled, .interrupted = run->options->stop, .applied = caught_up, .self = &c};
    struct dsdn_replay_result result;
    struct dsdn_error ignored = DSDN_ERROR_INIT;
    opened(&w->base, engine);
    if (!w->looking || run->done.next == settled) return w->looking;
    progress_start(&c.progress, run->options, "verifying", settled);
    bool good = !dsdn_source_seek(source, run->done.next, &ignored) && !dsdn_replay(engine, source, &options, &result, &ignored);
    progress_hide(&c.progress);
    return good && run->done.next == settled;
}

/* Otherwise later snapshots would inherit the open claims, and every audit would repeat their second pass.  The
 * run's input is not open yet. */
static void close_claims(struct run *run, const struct series *saved, struct dsdn_source *log)
{
    struct dsdn_error ignored = DSDN_ERROR_INIT; /* the run tries again */
    struct input input = {.options = run->options, .kind = INPUT_DA, .name = saved->dir, .source = log, .genesis = *saved->rules.genesis,
                          .catalogue = saved->rules.catalogue};
    (void)second_pass(run, &input, &ignored);
}

static struct dsdn_engine *restore(struct watcher *watcher, struct dsdn_store *log, uint64_t settled, const struct dsdn_engine_options *options)
{
    struct watch *w = (struct watch *)watcher;
    struct run *run = w->run;
    struct dsdn_source *source = NULL;
    struct range past = {0};
    if (!w->looking || !settled || run_may_skip(run) < settled || dsdn_store_source(log, &source, NULL)) return NULL;
    struct series *saved = &w->onlooker->snapshots;
    const struct rules *rules = &saved->rules;
    run_forget(run);
    w->onlooker->mark_cnt = 0;
    saved->rules.engine = *options;
    if (series_restore(saved, source, settled, &past))
        run_take(run, &past);
    else
        w->looking = !dsdn_engine_new(rules->catalogue, options, &past.state, NULL) &&
                     !dsdn_engine_genesis(past.state, rules->genesis->bytes, rules->genesis->len, NULL);
    run->events_seen = run->done.events;
    w->looking = w->looking && catch_up(w, past.state, source, settled);
    if (w->looking) close_claims(run, saved, source);
    dsdn_source_close(source);
    struct dsdn_engine *engine = w->looking ? past.state : NULL;
    if (engine) past.state = NULL;
    range_free(&past);
    return engine;
}

static void between(struct watcher *watcher, struct dsdn_follow *follow, uint64_t heights_left)
{
    struct watch *w = (struct watch *)watcher;
    w->looking = w->looking && !onlooker_between(w->onlooker, follow, heights_left, NULL);
}

/* ---- the run ---- */

struct watcher *watch_begin(struct run *run)
{
    const struct watcher base = {.opening = opening, .opened = opened, .applied = applied, .restore = restore, .between = between};
    struct plain_run *stand_in = run->plan.watch == WATCH_STAND_IN ? calloc(1, sizeof *stand_in) : NULL;
    run->watch = run->plan.watch == WATCH_ITSELF || stand_in ? malloc(sizeof *run->watch) : NULL;
    if (!run->watch) return free(stand_in), NULL;
    *run->watch = (struct watch){.base = base, .run = stand_in ? &stand_in->run : run, .stand_in = stand_in, .input = &run->input};
    if (stand_in) {
        run_prepare_plain(stand_in, run->options, NULL);
        stand_in->options.root_every = run->options->root_every;
        stand_in->run.plan.skip = SKIP_ALL;
        stand_in->run.watch = run->watch;
    }
    return &run->watch->base;
}

int watch_end(struct run *run, bool wanted, struct dsdn_error *error)
{
    struct watch *w = run->watch;
    struct input *in = &run->input;
    if (!w) return DSDN_OK;
    bool good = wanted && !w->stand_in && w->looking && in->followed && !onlooker_go_back(w->onlooker, in->followed, NULL);
    /* Where the proofs fall short, a replay wants the certificate of a failover from the source itself. */
    if (good && !run_proved(run)) good = run->options->verify && !w->onlooker->has_failover;
    in->watcher = NULL;
    run->watch = NULL;
    run->genesis = NULL; /* it was the follower's */
    if (w->stand_in) {
        run->replayed += w->run->replayed;
        run_free(w->run);
    }
    free(w->stand_in);
    free(w->onlooker);
    free(w);
    if (good) {
        run->adopted = true;
        return session_adopt(&run->session, in, &in->followed, error);
    }
    input_drop_followed(in);
    run_forget(run);
    return DSDN_OK;
}
