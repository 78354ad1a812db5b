#include "audit/check/range.h"

#include "audit/check/ledger.h"
#include "log/hash.h"

#include <assert.h>
#include <stdlib.h>

struct ranging {
    const struct range_request *request;
    struct range *range;
};

void range_digest(uint8_t digest[32], const struct dsdn_record *record)
{
    struct dsdn_sha256 hash;
    uint8_t len[8];
    dsdn_store64_be(len, record->len);
    dsdn_tag_init(&hash, "dsdn/range/1");
    dsdn_sha256_update(&hash, digest, 32);
    dsdn_sha256_update(&hash, len, sizeof len);
    dsdn_sha256_update(&hash, record->batch, record->len);
    if (record->certificate.len) dsdn_sha256_update(&hash, record->certificate.bytes, record->certificate.len);
    dsdn_sha256_final(&hash, digest);
}

struct audited range_nothing_done(uint64_t first)
{
    return (struct audited){.begin = first, .defers = true, .first = first, .next = first, .sound_next = first};
}

static int begin(void *self, struct run *run, struct dsdn_error *error)
{
    struct ranging *r = self;
    const struct range_request *request = r->request;
    struct place from = {request->checkpoint ? PLACE_CHECKPOINT : PLACE_NONE, 0, request->checkpoint};
    struct dsdn_roots roots;
    if (run->started) return dsdn_source_seek(run->input.source, run->done.next, error); /* the guide has raised the end */
    int rc = session_begin(&run->session, &run->input, &run->conditions, &from, 0, error);
    if (rc) return rc;
    if (run->session.begin != request->first)
        return dsdn_fail_at(error, DSDN_E_UNVERIFIED, request->checkpoint, DSDN_NO_OFFSET,
                            "the state is the one before batch %llu, not before batch %llu",
                            (unsigned long long)run->session.begin, (unsigned long long)request->first);
    rc = dsdn_engine_root(run->session.engine, 1, &roots, error);
    if (rc) return rc;
    const bool is_new = !r->range->started;
    if (is_new) {
        r->range->done = range_nothing_done(request->first);
        memcpy(r->range->first_root, roots.state, 32);
    } else if (!dsdn_equal32(roots.state, r->range->last_root)) {
        return dsdn_fail_at(error, DSDN_E_UNVERIFIED, request->checkpoint, DSDN_NO_OFFSET,
                            "the state is not the one that the batches before it led to");
    }
    r->range->started = true;
    run_enter_span(run);
    run->done = r->range->done; /* until verify hands it back */
    return is_new ? run_ledger_begin(run, error) : DSDN_OK;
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
    run->done = (struct audited){0};
    int failed = rc == DSDN_E_INTERRUPTED ? save(run, request->save_interrupted, error) : DSDN_OK;
    if (!failed && rc != DSDN_E_INTERRUPTED && run->finding_cnt) return *error = run->findings[0], error->code;
    if (failed || rc) return failed ? failed : rc;
    if (range->done.next < run->end)
        return dsdn_fail_at(error, DSDN_E_INCOMPLETE, run->input.name, DSDN_NO_OFFSET, "the source ends before batch %llu",
                            (unsigned long long)range->done.next);
    return save(run, request->save, error);
}

void range_prepare_run(struct run *run, const struct input *input, const struct audit_options *options)
{
    run->options = options;
    run->conditions = conditions_make(options);
    run->input = *input;
    run->input.da = NULL; /* signatures are checked here even if a DA layer proved the batches */
    run->input.conduct = (struct conduct){0};
    run->input.votes = NULL;
    run->events_fd = -1;
    run->checks = DSDN_CHECK_BODY | DSDN_CHECK_EVENT_IDS | DSDN_CHECK_SIGNATURES;
    run_choose_checks(run, input->catalogue, &input->genesis);
}

int range_verify(struct input *input, const struct audit_options *o, const struct range_request *request,
                 struct range *range, struct dsdn_error *error)
{
    struct audit_options options = {AUDIT_DEFAULTS, .out = o->out, .err = o->err, .stop = o->stop, .progress = o->progress,
                                    .self = o->self, .quiet = o->quiet, .jobs = o->jobs, .verify = true};
    struct ranging ranging = {request, range};
    struct run *run = calloc(1, sizeof *run);
    if (!run) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    range_prepare_run(run, input, &options);
    run->end = request->end;
    run->hooks = (struct run_hooks){.self = &ranging, .begin = begin, .applied = request->guide ? NULL : applied, .batch = request->guide ? show : NULL,
                                    .ended = ended};
    progress_start(&run->progress, &options, "verifying", request->end - request->first);
    int rc = verify(run, request, range, error);
    run->input = (struct input){.fd = -1}; /* it stays the caller's */
    run_free(run);
    free(run);
    return rc;
}

void range_free(struct range *range)
{
    audited_free(&range->done);
    conduct_free(&range->evidence);
    dsdn_buffer_free(&range->headers.late);
    dsdn_buffer_free(&range->headers.signers);
    *range = (struct range){0};
}

/* ---- joining ---- */

bool range_meets(const struct range *range, const struct range *next)
{
    return range->done.next == next->done.first && dsdn_equal32(range->last_root, next->first_root) &&
           dsdn_equal32(range->last_joint, next->first_joint);
}

int range_join(struct range *range, const struct range *next, struct dsdn_error *error)
{
    bool joined;
    assert(!range->started || range_meets(range, next));
    if (!range->started) {
        *range = (struct range){.done = range_nothing_done(next->done.first), .started = true};
        memcpy(range->first_root, next->first_root, 32);
        memcpy(range->first_joint, next->first_joint, 32);
    }
    if (!ledger_checks_meet(&range->done.ledger, &next->done.ledger, next->done.first))
        return dsdn_fail(error, DSDN_E_INVARIANT, "an invariant was broken or mended near the start of a range");
    int rc = audited_join(&range->done, &next->done, &joined, error);
    if (!rc && !joined) return dsdn_fail(error, DSDN_E_ROOT, "a wrong root was signed for a batch of an earlier range");
    for (size_t i = 0; !rc && i < next->evidence.cnt; i++) rc = conduct_add(&range->evidence, &next->evidence.list[i], NULL, error);
    const struct range_headers *headers = &next->headers;
    if (!rc && headers->late.len) rc = dsdn_buffer_add(&range->headers.late, headers->late.bytes, headers->late.len, error);
    for (size_t at = 0; !rc && at < headers->signers.len; at += 32) rc = range_headers_add_signer(&range->headers, headers->signers.bytes + at, error);
    memcpy(range->last_root, next->last_root, 32);
    memcpy(range->last_joint, next->last_joint, 32);
    if (next->anchor_time_ms) range->anchor_time_ms = next->anchor_time_ms;
    range->has_failover |= next->has_failover;
    return rc;
}

int range_move_session(struct run *run, const char *checkpoint, const uint8_t root[32], struct dsdn_error *error)
{
    struct session there;
    int rc = session_begin(&there, &run->input, &run->conditions, &(struct place){PLACE_CHECKPOINT, 0, checkpoint}, 0, error);
    if (rc) return rc;
    if (there.begin != run->done.next || !dsdn_equal32(there.root, root)) {
        session_end(&there);
        return dsdn_fail(error, DSDN_E_ROOT, "it is not the state that the log leads to");
    }
    session_end(&run->session);
    run->session.engine = there.engine;
    run->session.exhausted = there.exhausted;
    return DSDN_OK;
}
