#include "audit/range.h"

#include "log/hash.h"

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

static int begin(void *self, struct run *run, struct dsdn_error *error)
{
    struct ranging *r = self;
    const struct range_request *request = r->request;
    struct place from = {request->checkpoint ? PLACE_CHECKPOINT : PLACE_NONE, 0, request->checkpoint};
    struct dsdn_roots roots;
    int rc = session_begin(&run->session, &run->input, &run->conditions, &from, 0, error);
    if (rc) return rc;
    if (run->session.begin != request->first)
        return dsdn_fail_at(error, DSDN_E_UNVERIFIED, request->checkpoint, DSDN_NO_OFFSET,
                            "the state is the one before batch %llu, not before batch %llu",
                            (unsigned long long)run->session.begin, (unsigned long long)request->first);
    rc = dsdn_engine_root(run->session.engine, 1, &roots, error);
    if (rc) return rc;
    if (!r->range->started) {
        r->range->done = (struct audited){.begin = request->first, .defers = true, .first = request->first, .next = request->first,
                                          .sound_next = request->first};
        memcpy(r->range->first_root, roots.state, 32);
    } else if (!dsdn_equal32(roots.state, r->range->last_root)) {
        return dsdn_fail_at(error, DSDN_E_UNVERIFIED, request->checkpoint, DSDN_NO_OFFSET,
                            "the state is not the one that the batches before it led to");
    }
    r->range->started = true;
    run_enter_span(run);
    run->done = r->range->done; /* until verify hands it back */
    return DSDN_OK;
}

static int applied(void *self, const struct dsdn_record *record, struct dsdn_error *error)
{
    (void)error;
    range_digest(((struct ranging *)self)->range->digest, record);
    return DSDN_OK;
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
    int rc = run_span(run, error);
    progress_hide(&run->progress);
    if (!run->started) return rc;
    range->done = run->done;
    run->done = (struct audited){0};
    memcpy(range->last_root, run->roots.state, 32);
    int failed = rc == DSDN_E_INTERRUPTED ? save(run, request->save_interrupted, error) : DSDN_OK;
    if (!failed && rc != DSDN_E_INTERRUPTED && run->finding_cnt) return *error = run->findings[0], error->code;
    if (failed || rc) return failed ? failed : rc;
    if (range->done.next < request->end)
        return dsdn_fail_at(error, DSDN_E_INCOMPLETE, run->input.name, DSDN_NO_OFFSET, "the source ends before batch %llu",
                            (unsigned long long)range->done.next);
    return save(run, request->save, error);
}

int range_verify(struct input *input, const struct audit_options *o, const struct range_request *request,
                 struct range *range, struct dsdn_error *error)
{
    struct audit_options options = {AUDIT_DEFAULTS, .out = o->out, .err = o->err, .stop = o->stop, .progress = o->progress,
                                    .self = o->self, .quiet = o->quiet, .jobs = o->jobs, .verify = true};
    struct ranging ranging = {request, range};
    struct run *run = calloc(1, sizeof *run);
    if (!run) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    run->options = &options;
    run->conditions = conditions_make(&options);
    run->input = *input;
    run->input.da = NULL; /* signatures are checked here even if a DA layer proved the batches */
    run->input.conduct = (struct conduct){0};
    run->events_fd = -1;
    run->end = request->end;
    run->checks = DSDN_CHECK_BODY | DSDN_CHECK_EVENT_IDS | DSDN_CHECK_SIGNATURES;
    run_choose_checks(run, input->catalogue, &input->genesis);
    run->hooks = (struct run_hooks){.self = &ranging, .begin = begin, .applied = applied};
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
    *range = (struct range){0};
}
