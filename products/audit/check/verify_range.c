#include "products/audit/check/verify_range.h"

#include "products/audit/check/ledger.h"

#include <stdlib.h>

struct ranging {
    const struct range_request *request;
    struct range *range;
};

static int begin_new(struct run *run, const struct range_request *request, struct range *range, struct dsdn_error *error)
{
    struct place from = {request->checkpoint ? PLACE_CHECKPOINT : PLACE_NONE, 0, request->checkpoint};
    int rc = session_begin(&run->session, &run->input, &run->conditions, &from, 0, error);
    if (rc) return rc;
    if (run->session.begin != request->first)
        return dsdn_fail_at(error, DSDN_E_UNVERIFIED, request->checkpoint, DSDN_NO_OFFSET,
                            "the state is the one before batch %llu, not before batch %llu",
                            (unsigned long long)run->session.begin, (unsigned long long)request->first);
    rc = dsdn_engine_root(run->session.engine, 1, &run->roots, error);
    if (rc) return rc;
    memcpy(range->first_root, run->roots.state, 32);
    range->started = true;
    range->done = run->done = range_nothing_done(request->first);
    run_enter_span(run);
    return run_ledger_begin(run, error);
}

/* The run has range->done until verify hands it back. */
static int begin(void *self, struct run *run, struct dsdn_error *error)
{
    const struct ranging *r = self;
    const struct rules rules = run_rules(run, &run->input.genesis, run->input.catalogue);
    if (run->started) return dsdn_source_seek(run->input.source, run->done.next, error); /* the guide has raised the end */
    if (!r->range->started) return begin_new(run, r->request, r->range, error);
    const int rc = range_restore(r->range, &rules, r->request->checkpoint, NULL, error);
    return rc ? rc : run_continue(run, r->range, error);
}

static int applied(void *self, const struct dsdn_record *record, struct dsdn_error *error)
{
    (void)error;
    range_digest(((struct ranging *)self)->range->digest, record);
    return DSDN_OK;
}

static int show(void *self, const struct dsdn_engine *engine, const struct dsdn_prepared *batch, struct dsdn_error *error)
{
    const struct range_guide *guide = ((struct ranging *)self)->request->guide;
    (void)batch, (void)error;
    guide->applied(guide->self, engine);
    return DSDN_OK;
}

static int replay(struct run *run, const struct range_guide *guide, struct range *range, struct dsdn_error *error)
{
    for (;;) {
        int rc = run_span(run, error);
        if (!run->started) return rc;
        range->done = run->done;
        memcpy(range->last_root, run->roots.state, 32);
        if (rc || !guide || run->finding_cnt || run->done.next < run->end) return rc;
        rc = guide->reached(guide->self, range, &run->end, error);
        if (rc || run->done.next == run->end) return rc;
    }
}

static int ended(void *self, struct run *run, int rc, struct dsdn_error *error)
{
    return !rc && ((struct ranging *)self)->request->is_last && run->genesis ? run_check_invariants(run, error) : rc;
}

static int save(struct run *run, const char *path, struct dsdn_error *error)
{
    struct dsdn_view genesis = {run->input.genesis.bytes, run->input.genesis.len};
    if (!path) return DSDN_OK;
    return dsdn_checkpoint_write(run->session.engine, genesis, run->conditions.jobs, &dsdn_io_system, path, NULL,
                                 error);
}

static int verify(struct run *run, const struct range_request *request, struct range *range, struct dsdn_error *error)
{
    int rc = replay(run, request->guide, range, error);
    progress_hide(&run->progress);
    if (!run->started) return rc;
    if (request->changes) changes_read(request->changes, run->session.engine, &run->input.genesis, &range->done.ledger, request->accepted);
    run->done = (struct audited){0};
    int failed = rc == DSDN_E_INTERRUPTED ? save(run, request->save_interrupted, error) : DSDN_OK;
    if (!failed && rc != DSDN_E_INTERRUPTED && run->finding_cnt) return *error = run->findings[0], error->code;
    if (failed || rc) return failed ? failed : rc;
    if (range->done.next < run->end)
        return dsdn_fail_at(error, DSDN_E_INCOMPLETE, input_shown(&run->input), DSDN_NO_OFFSET, "the source ends before batch %llu",
                            (unsigned long long)range->done.next);
    return save(run, request->save, error);
}

int range_verify(struct input *input, const struct audit_options *o, const struct range_request *request,
                 struct range *range, struct dsdn_error *error)
{
    struct ranging ranging = {request, range};
    struct plain_run *plain = calloc(1, sizeof *plain);
    if (!plain) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    struct run *run = &plain->run;
    run_prepare_plain(plain, o, input);
    run->end = request->end;
    run->hooks = (struct run_hooks){.self = &ranging, .begin = begin, .applied = request->guide ? NULL : applied, .batch = request->guide ? show : NULL,
                                    .ended = ended};
    progress_start(&run->progress, run->options, "verifying", request->end - request->first);
    int rc = verify(run, request, range, error);
    run->input = (struct input){.fd = -1}; /* it stays the caller's */
    run_free(run);
    free(plain);
    return rc;
}
