/* start.c: the state from which a run starts.
 *
 * An audit rests on its base: the genesis, or a state that the verdict names as trusted.  That is the file of
 * --from checkpoint:FILE, or the state before a log that lacks its beginning.  It starts later only at a
 * state that it has computed from the base itself, together with all that it had found until then.  A period
 * moves the span that is counted and shown, and never the base. */
#include "audit/run.h"

#include <assert.h>

/* The first batch that --from asks for; 0: the span begins with the run. */
static uint64_t span_first(const struct run *run)
{
    return run->from.kind == PLACE_SEQUENCE ? run->from.number : 0;
}

int run_start_at_base(struct run *run, struct dsdn_error *error)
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
    return DSDN_OK;
}

int run_start(struct run *run, struct dsdn_error *error)
{
    if (run->adopted) return findings_release(run, error);
    if (run->hooks.begin) return run->hooks.begin(run->hooks.self, run, error);
    if (run->options->resume && !run->resumed_ranges && resume_due(run)) return resume_load(run, error);
    return run_start_at_base(run, error);
}
