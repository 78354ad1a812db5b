/* start.c: the state from which a run starts.
 *
 * An audit rests on its base: the genesis, or a state that the verdict names as trusted.  That is the state
 * before a log that lacks its beginning, or the file of --from checkpoint:FILE for a source without proofs.
 * It starts later only at a state that it has computed from the base itself, together with all that it had
 * found until then.  A period moves the span that is counted and shown, and never the base. */
#include "products/audit/check/ledger.h"
#include "products/audit/derive/opening.h"
#include "products/audit/saved/files/series.h"

#include <assert.h>

/* The first batch that --from asks for; 0: the span begins with the run. */
static uint64_t span_first(const struct run *run)
{
    return run->from.kind == PLACE_SEQUENCE ? run->from.number : 0;
}

struct base run_base(const struct run *run)
{
    const struct session *s = &run->session;
    struct base base = {.kind = BASE_UNKNOWN};
    struct dsdn_checkpoint_row row;
    if (!run->started) return base;
    if (s->unverified && s->begin && run->input.pins.results[PIN_CHECKPOINT] != PIN_AGREES) {
        base = (struct base){.kind = BASE_CHECKPOINT, .next = s->begin};
        memcpy(base.root, s->root, 32);
        return base;
    }
    base.next = run->input.source->first;
    base.kind = base.next ? BASE_TRUSTED_STATE : BASE_GENESIS;
    struct dsdn_index *index = base.next && run->input.store ? dsdn_store_index(run->input.store) : NULL;
    if (index && !dsdn_index_checkpoint_at_or_below(index, base.next - 1, &row, NULL) &&
        row.sequence == base.next - 1)
        memcpy(base.root, row.root, 32);
    return base;
}

/* ---- a checkpoint as a place ---- */

/* A plain replay of a file starts from the checkpoint, as a question does.  --follow has no end at which to
 * report a difference. */
static int check_before_replay(struct run *run, struct dsdn_error *error)
{
    const struct pins *pins = &run->input.pins;
    const int rc = opening_check(&run->input, error);
    if (pins->results[PIN_CHECKPOINT] != PIN_NOT_COMPARED) run->plan.pins |= PIN_SET(PIN_CHECKPOINT);
    return rc || !run->options->follow ? rc : pins_check_differences(pins, run->plan.pins, NULL, error);
}

/* The file is restored although only its root is needed, so that rows which do not fit that root are refused.
 */
int run_place_checkpoint(struct run *run, struct dsdn_error *error)
{
    struct input *in = &run->input;
    struct session restored;
    if (run->from.kind != PLACE_CHECKPOINT || !opening_is_pin(in)) return DSDN_OK;
    if (!run->options->verify && !in->da) return check_before_replay(run, error);
    const int rc = session_begin(&restored, in, &run->conditions, &run->from, 0, error);
    if (rc) return rc;
    session_end(&restored);
    run->opening.is_place = true;
    run->opening.next = restored.begin;
    memcpy(run->opening.root, restored.root, 32);
    run->from = (struct place){PLACE_SEQUENCE, restored.begin, NULL};
    run->plan.pins |= PIN_SET(PIN_CHECKPOINT);
    return DSDN_OK;
}

void run_compare_checkpoint(struct run *run)
{
    if (run->opening.is_place && session_next(&run->session) == run->opening.next)
        (void)opening_compare(&run->session, run->opening.root, NULL); /* a failure leaves it not compared */
}

/* ---- the first state ---- */

static int start_at_base(struct run *run, struct dsdn_error *error)
{
    struct session *s = &run->session;
    struct audited *done = &run->done;
    /* Without --verify the run is only a question, and may use a checkpoint of the directory. */
    const uint64_t latest = run->options->verify ? 0 : span_first(run);
    int rc = session_begin(s, &run->input, &run->conditions, &run->from, latest, error);
    if (rc) return rc;
    assert(!run->options->verify || s->unverified || s->begin == run->input.source->first);
    done->begin = done->first = done->next = done->sound_next = s->begin;
    if (s->checkpoint[0]) memcpy(done->begin_root, s->root, 32);
    if (s->begin >= span_first(run)) run_enter_span(run);
    return run_ledger_begin(run, error);
}

uint64_t run_may_skip(const struct run *run)
{
    if (!run->plan.skip) return 0;
    return run->plan.skip == SKIP_TO_PERIOD || span_first(run) ? span_first(run) : run->end - 1;
}

/* Only for a log that this program has derived.  In a file, the earlier batches may have changed since. */
bool run_snapshot(const struct run *run, const struct input *in, uint64_t latest, struct range *past)
{
    const char *dir = run->options->state ? run->options->state : in->aids.head_start ? in->dir : NULL;
    struct series saved = {.rules = run_rules(run, &in->genesis, in->catalogue), .dir = dir};
    if (in->kind != INPUT_DA || !dir || in->source->first || !run_may_skip(run)) return false;
    return series_restore(&saved, in->source, latest, past);
}

/* ---- earlier work ---- */

int run_begin_range(struct run *run, struct range *past, struct dsdn_error *error)
{
    struct dsdn_roots roots;
    int rc = start_at_base(run, error);
    if (!rc) rc = dsdn_engine_root(run->session.engine, run->conditions.jobs, &roots, error);
    if (rc) return rc;
    *past = (struct range){.done = run->done, .started = true, .unverified = run->session.unverified};
    memcpy(past->last_root, roots.state, 32);
    run->done = (struct audited){0};
    return DSDN_OK;
}

void run_take(struct run *run, struct range *past)
{
    struct session *s = &run->session;
    assert(!audited_batches(&run->done));
    run->done = past->done;
    past->done = (struct audited){0};
    if (past->before) memcpy(run->before.list, past->before, past->before_cnt * sizeof *past->before);
    if (past->before) run->before.cnt = (uint32_t)past->before_cnt;
    /* The session describes the whole run, and not only the rest. */
    s->begin = run->done.begin;
    s->unverified = past->unverified;
    memcpy(s->root, run->done.begin_root, 32);
    run->in_span = run->done.next > span_first(run);
    if (run->done.next == span_first(run)) run_enter_span(run);
}

int run_continue(struct run *run, struct range *past, struct dsdn_error *error)
{
    const int rc = session_adopt(&run->session, &run->input, &past->state, error);
    if (rc) return rc;
    assert(session_next(&run->session) == past->done.next);
    run_take(run, past);
    return DSDN_OK;
}

int run_start(struct run *run, struct dsdn_error *error)
{
    if (run->adopted) return findings_release(run, error);
    if (run->hooks.begin) return run->hooks.begin(run->hooks.self, run, error);
    const bool resumes = run->options->resume && !run->resumed_ranges &&
                         !run->opening.is_place; /* saved progress has passed that place */
    struct range past = {0};
    int rc = resumes ? resume_load(run, &past, error) : DSDN_OK;
    const bool has_snapshot = !rc && !past.state && run_snapshot(run, &run->input, run_may_skip(run), &past);
    if (!rc) rc = past.state ? run_continue(run, &past, error) : start_at_base(run, error);
    range_free(&past);
    return rc || !has_snapshot ? rc : findings_gather(run, error);
}
