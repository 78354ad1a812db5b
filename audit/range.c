#include "audit/range.h"

#include "log/hash.h"

#include <stdlib.h>

struct ranging {
    const struct range_request *request;
    struct range *range;
    size_t earlier_cap, reported_cap;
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
        r->range->first = r->range->next = request->first;
        memcpy(r->range->first_root, roots.state, 32);
    } else if (!dsdn_equal32(roots.state, r->range->last_root)) {
        return dsdn_fail_at(error, DSDN_E_UNVERIFIED, request->checkpoint, DSDN_NO_OFFSET,
                            "the state is not the one that the batches before it led to");
    }
    r->range->started = true;
    run_enter_span(run);
    return DSDN_OK;
}

static int applied(void *self, const struct dsdn_record *record, struct dsdn_error *error)
{
    (void)error;
    range_digest(((struct ranging *)self)->range->digest, record);
    return DSDN_OK;
}

static int append(struct declared **list, size_t *cnt, size_t *cap, const struct declared *item,
                  struct dsdn_error *error)
{
    if (*cnt >= *cap) {
        size_t more = 2 * *cnt + 16;
        struct declared *grown = realloc(*list, more * sizeof *grown);
        if (!grown) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %zu declared roots", more);
        *list = grown;
        *cap = more;
    }
    (*list)[(*cnt)++] = *item;
    return DSDN_OK;
}

static int earlier(void *self, const struct declared *declared, struct dsdn_error *error)
{
    struct ranging *r = self;
    return append(&r->range->earlier, &r->range->earlier_cnt, &r->earlier_cap, declared, error);
}

static int reported(void *self, const struct declared *report, struct dsdn_error *error)
{
    struct ranging *r = self;
    if (report->sequence >= r->request->first) return DSDN_OK; /* a full run does not have that root either */
    return append(&r->range->reported, &r->range->reported_cnt, &r->reported_cap, report, error);
}

static int collect(struct range *range, const struct run *run, struct dsdn_error *error)
{
    struct rooted *grown = realloc(range->rooted, (range->rooted_cnt + run->rooted_cnt + 1) * sizeof *grown);
    if (!grown) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %zu roots", run->rooted_cnt);
    range->rooted = grown;
    for (size_t i = 0; i < run->rooted_cnt; i++) range->rooted[range->rooted_cnt++] = run->rooted[i];
    for (uint32_t i = 0; i < run->gap_cnt && range->gap_cnt < GAPS_MAX; i++) range->gaps[range->gap_cnt++] = run->gaps[i];
    for (int i = 0; i < 32; i++) range->event_id_sum[i] ^= run->event_id_sum[i];
    memcpy(range->last_root, run->roots.state, 32);
    range->next = run->next;
    range->events += run->events;
    range->bytes += run->bytes;
    range->signatures += run->signatures;
    range->attestations += run->attestations;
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
    int failed = collect(range, run, error);
    if (!failed && rc == DSDN_E_INTERRUPTED) failed = save(run, request->save_interrupted, error);
    if (failed || rc) return failed ? failed : rc;
    if (run->next < request->end)
        return dsdn_fail_at(error, DSDN_E_INCOMPLETE, run->input.name, DSDN_NO_OFFSET, "the source ends before batch %llu",
                            (unsigned long long)run->next);
    return save(run, request->save, error);
}

int range_verify(struct input *input, const struct audit_options *o, const struct range_request *request,
                 struct range *range, struct dsdn_error *error)
{
    struct audit_options options = {AUDIT_DEFAULTS, .out = o->out, .err = o->err, .stop = o->stop, .progress = o->progress,
                                    .self = o->self, .quiet = o->quiet, .jobs = o->jobs, .verify = true};
    struct ranging ranging = {request, range, range->earlier_cnt, range->reported_cnt};
    struct run *run = calloc(1, sizeof *run);
    if (!run) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    run->options = &options;
    run->conditions = conditions_make(&options);
    run->input = *input;
    run->input.da = NULL; /* signatures are checked here even if a DA layer proved the batches */
    run->events_fd = -1;
    run->end = request->end;
    run->checks = DSDN_CHECK_BODY | DSDN_CHECK_EVENT_IDS | DSDN_CHECK_SIGNATURES;
    run->attesting = dsdn_event_named(input->catalogue->events, "checkpoint_declared") >= 0;
    run->hooks = (struct run_hooks){
        .self = &ranging, .begin = begin, .applied = applied, .earlier = earlier, .reported = reported};
    progress_start(&run->progress, &options, "verifying", request->end - request->first);
    int rc = verify(run, request, range, error);
    run->input = (struct input){.fd = -1}; /* it stays the caller's */
    run_free(run);
    free(run);
    return rc;
}

void range_free(struct range *range)
{
    free(range->rooted);
    free(range->earlier);
    free(range->reported);
    *range = (struct range){0};
}
