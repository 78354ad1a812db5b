/* worker_heights.c: a range that checks Celestia's proofs, and runs fork choice on them.
 *
 * A checkpoint has neither the state of fork choice nor that of the light client.  So two ranges overlap:
 * both follow the heights from the checkpoint up to their joint, where the batch after the checkpoint is
 * final.  If their followers and light clients are equal there, the second goes on as the first would have.
 * Batches are divided at the checkpoint, and evidence at the joint. */
#include "products/audit/heights/closing.h"
#include "products/audit/heights/compare.h"
#include "products/audit/heights/day_copy.h"
#include "products/audit/heights/proof_source.h"
#include "products/audit/check/ledger.h"
#include "products/audit/check/onlooker.h"
#include "products/audit/parallel/derived.h"
#include "products/audit/decide/invariants.h"
#include "log/hash.h"
#include "log/trim.h"
#include "statemachine/follow_digest.h"

#include <stdlib.h>

enum { TRIES_PER_WINDOW = 16 };    /* heights at which a joint may lie */
enum { SEGMENT_BYTES = 16 << 20 }; /* the parent may link whole ones, and copies the rest */

struct passed {
    struct audited_mark mark;
    uint8_t root[32];
};

struct following {
    struct range_worker *worker;
    const struct division *division;
    struct range *range;
    struct plain_run plain;
    struct feed feed;
    struct height_source *proofs;
    bool assumes_trust;           /* the trusted header lies below its heights */
    bool has_begun;               /* it has passed its first joint */
    struct comparison comparison; /* DIVISION_STORED */
    struct dsdn_error fault;      /* of a batch that the follower has applied */
    struct batch_list batches;
    char dir[DSDN_CHECKPOINT_PATH]; /* of the follower */
    struct closing closing;         /* for a head start */
    struct onlooker onlooker;
    struct passed passed[]; /* by point */
};

static int left_to_one_pass(const char *why, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_USAGE, "%s", why);
}

/* ---- batches ---- */

static int note_state(struct following *f, struct dsdn_engine *engine, struct dsdn_error *error)
{
    const size_t point = division_find(f->division, f->plain.run.done.next);
    struct dsdn_roots roots;
    if (point == f->division->points.cnt) return DSDN_OK;
    int rc = dsdn_engine_root(engine, f->plain.run.conditions.jobs, &roots, error);
    f->passed[point].mark = audited_mark(&f->plain.run.done);
    if (!rc) memcpy(f->passed[point].root, roots.state, 32);
    return rc;
}

static void applied(void *self, const struct dsdn_engine *engine, const struct dsdn_prepared *batch)
{
    struct following *f = self;
    struct dsdn_engine *writable = dsdn_follow_engine(f->feed.follow);
    struct dsdn_error *fault = &f->fault;
    if (f->comparison.source) f->comparison.base.applied(&f->comparison.base, writable, batch);
    if (!fault->code) fault->code = onlooker_count(&f->onlooker, writable, batch, fault);
    if (!fault->code) fault->code = batch_list_put(&f->batches, batch, fault);
    if (!fault->code) fault->code = note_state(f, writable, fault);
    f->range->has_failover = f->onlooker.has_failover;
    worker_progress(f->worker, engine);
}

/* ---- heights ---- */

static int get_height(void *self, uint64_t height, struct dsdn_da_height *out, struct dsdn_error *error)
{
    struct following *f = self;
    if (f->fault.code) return *error = f->fault, error->code;
    int rc = f->proofs->ops->get(f->proofs, height, out, error);
    if (f->division->days && (rc == DSDN_E_IO || rc == DSDN_E_AGAIN)) f->worker->failure = NEWS_UNREACHABLE;
    if (!rc && height == f->division->pin.height) f->range->anchor_time_ms = out->time_ms;
    return rc;
}

static int follow_to(struct following *f, uint64_t height, struct dsdn_error *error)
{
    const struct da_facts *facts = f->feed.facts;
    f->feed.to = height;
    int rc = feed_run(&f->feed, error);
    if (rc) return rc;
    if (f->fault.code || facts->alarm.code)
        return *error = f->fault.code ? f->fault : facts->alarm, error->code;
    if (f->has_begun && f->feed.headers.reaches_back) return left_to_one_pass(WORKER_REACHES_BACK, error);
    if (facts->complete != height) return left_to_one_pass("the proofs end early", error);
    if (f->comparison.source && f->comparison.equal_end < facts->settled)
        return left_to_one_pass("the source lacks a final batch, or has another", error);
    return batch_list_flush(&f->batches, error);
}

/* Peers give only heights that follow from the header in the follower's first state, which the range before
 * confirms with that state's root.  So their light client adds nothing to a joint. */
static struct proofs_read light_client(const struct following *f)
{
    struct proofs_read read = {.step_height = UINT64_MAX, .step_trusted = true};
    if (!f->division->peers) proof_source_result(f->proofs, &read);
    return read;
}

/* ---- a head start ---- */

static int offer_snapshot(void *self, struct dsdn_error *error)
{
    struct following *f = self;
    const uint64_t want = dsdn_follow_want(f->feed.follow), end = f->division->last_height + 1;
    if (f->fault.code) return DSDN_OK;
    return onlooker_between(&f->onlooker, f->feed.follow, want < end ? end - want : 0, error);
}

static void keep_everything(struct following *f)
{
    const uint64_t first = f->plain.run.done.first;
    f->closing = (struct closing){
        .end = UINT64_MAX, .first = first, .settled = first, .saved = finality_open(f->dir, 0)};
    f->feed.closing = &f->closing;
    f->feed.fed = offer_snapshot;
    dsdn_store_skip_hashes(dsdn_follow_store(f->feed.follow));
}

/* A saved log that has passed the trusted header is taken to follow from it. */
static int note_stop(struct following *f, struct dsdn_error *error)
{
    const bool has_passed_pin = f->division->pin.height <= f->feed.to;
    if (has_passed_pin && !f->assumes_trust && !light_client(f).step_trusted)
        return left_to_one_pass("some heights are not linked to the trusted header", error);
    if (f->closing.saved) (void)fflush(f->closing.saved);
    /* The log has no index, so the parent finds a batch by reading from the start of its segment. */
    const int rc = dsdn_store_split(dsdn_follow_store(f->feed.follow), error);
    return rc ? rc : derived_stop(&f->worker->process, &f->feed, &f->worker->news.stop, error);
}

/* ---- joints ---- */

/* Both ranges must find the same height, so the rule uses nothing that lies before the checkpoint. */
static int follow_to_joint(struct following *f, const struct days_checkpoint *c, bool *found,
                           struct dsdn_error *error)
{
    const uint64_t window = f->division->fork_window, stride = window / TRIES_PER_WINDOW + 1;
    uint64_t height = (c->height + window + stride) / stride * stride;
    int rc = DSDN_OK;
    if (height < f->feed.to) height = f->feed.to;
    for (*found = false; !rc && !*found && height < f->division->last_height; height += stride) {
        rc = follow_to(f, height, error);
        *found = !rc && f->feed.facts->settled > c->next && light_client(f).step_height > c->height;
    }
    return rc;
}

/* The newest signed header determines the light client.  Whether that follows from the trusted one is passed
 * up from range to range. */
static void hash_joint(const struct following *f, uint8_t joint[32])
{
    const struct proofs_read read = light_client(f);
    uint8_t parts[97];
    memcpy(parts + 32, read.step_hash, 32);
    parts[64] = f->assumes_trust || read.step_trusted;
    signed_headers_digest(&f->feed.headers, parts + 65);
    memset(joint, 0, 32);
    if (dsdn_follow_digest(f->feed.follow, parts)) dsdn_tagged("dsdn/joint/1", parts, sizeof parts, joint);
}

static int arrive(struct following *f, size_t point, struct dsdn_error *error)
{
    struct range *range = f->range;
    if (point) hash_joint(f, range->last_joint);
    memcpy(range->last_root, f->passed[point].root, 32);
    if (point == f->worker->process.point) {
        memcpy(range->first_joint, range->last_joint, 32);
        memcpy(range->first_root, range->last_root, 32);
        conduct_free(&range->evidence);
        range->headers.late.len = 0;
        f->feed.headers.known_from = f->feed.headers.settled;
        f->feed.headers.reaches_back = false;
        f->has_begun = true;
    }
    const int rc = point && f->division->log_dir ? note_stop(f, error) : DSDN_OK;
    if (rc) return rc;
    struct range so_far = *range;
    so_far.done = f->plain.run.done;
    audited_rewind(&so_far.done, &f->passed[point].mark);
    return worker_arrive(f->worker, point, &so_far, error);
}

static int pass_points(struct following *f, struct dsdn_error *error)
{
    const struct points *points = &f->division->points;
    const size_t own = f->worker->process.point;
    bool found = true;
    int rc = DSDN_OK;
    for (size_t point = own; !rc && found && point < points->cnt; point++) {
        if (point) rc = follow_to_joint(f, &points->list[point].claimed, &found, error);
        if (found) rc = arrive(f, point, error);
        if (!rc && !found && point == own)
            rc = left_to_one_pass("the checkpoint does not become final", error);
    }
    return rc;
}

/* ---- beginning and end ---- */

static int open_follower(struct following *f, struct dsdn_error *error)
{
    struct range_worker *w = f->worker;
    const struct input *in = &w->input;
    const struct days_checkpoint *start = &f->division->points.list[w->process.point].claimed;
    const enum dsdn_follow_scratch scratch =
        f->division->log_dir ? DSDN_FOLLOW_SCRATCH_LOG : DSDN_FOLLOW_SCRATCH_STATE;
    run_prepare_plain(&f->plain, &f->division->options, in);
    const struct dsdn_follow_options options = {.catalogue = in->catalogue,
                                                .dir = derived_log(&w->process, f->dir),
                                                .genesis = {in->genesis.bytes, in->genesis.len},
                                                .jobs = f->plain.run.conditions.jobs,
                                                .hash_seed = f->plain.run.conditions.hash_seed,
                                                .trusted = w->checkpoint,
                                                .trusted_root = start->root,
                                                .applied = applied,
                                                .self = f,
                                                .scratch = scratch,
                                                .segment_bytes = f->division->log_dir ? SEGMENT_BYTES : 0,
                                                .event_ids = true};
    int rc = dsdn_follow_open(&options, &f->feed.follow, NULL, error);
    if (rc) return rc;
    w->failure = NEWS_FAILED;
    f->plain.run.session.engine = dsdn_follow_engine(f->feed.follow);
    f->plain.run.done = range_nothing_done(start->next);
    run_enter_span(&f->plain.run);
    onlooker_begin(&f->onlooker, &f->plain.run, &in->genesis, in->catalogue, f->dir);
    if (f->division->log_dir) keep_everything(f);
    const struct division *d = f->division;
    if (d->days && !d->log_dir && day_copy_is_possible(in->name, &d->options)) {
        rc = day_copy_new(in->name, &d->options, &in->genesis, &f->feed.day_copy, error);
        if (rc) return rc;
    }
    if (f->division->kind == DIVISION_STORED) {
        comparison_begin(&f->comparison, in->source, NULL);
        f->feed.headers.watcher = &f->comparison.base;
        f->comparison.base.opened(&f->comparison.base, f->plain.run.session.engine);
    }
    rc = run_begin_checks(&f->plain.run, error);
    if (!rc) rc = run_ledger_begin(&f->plain.run, error);
    return rc ? rc : note_state(f, f->plain.run.session.engine, error);
}

static int open_peers(struct following *f, struct dsdn_error *error)
{
    f->proofs = f->division->peers;
    return f->proofs->ops->begin(f->proofs, f->feed.follow, error);
}

static int open_proofs(struct following *f, struct dsdn_error *error)
{
    const struct division *d = f->division;
    const bool midway = f->worker->checkpoint != NULL;
    struct proof_stream *stream = d->days;
    struct dsdn_origin start = {0};
    dsdn_follow_anchor(f->feed.follow, &start.height, start.hash);
    const uint64_t wanted = dsdn_follow_want(f->feed.follow),
                   lowest = wanted < start.height ? wanted : start.height;
    f->assumes_trust = midway && d->pin.height < lowest;
    struct proof_source_options options = {.options = &d->options,
                                           .genesis = &d->input.genesis,
                                           .pin.header = f->assumes_trust ? (struct dsdn_origin){0} : d->pin,
                                           .start = &start,
                                           .midway = midway,
                                           .stops_early = d->days != NULL};
    int rc = stream ? DSDN_OK
                    : stored_proofs_open(&f->worker->input, d->input.genesis.event.da_start, d->pin.height,
                                         &stream, error);
    if (!rc && stream && midway) rc = stream->ops->seek(stream, lowest, error);
    if (!rc && stream) rc = proof_source_open(&options, stream, &f->proofs, error);
    return rc || f->proofs ? rc : left_to_one_pass("there are no proofs", error);
}

static int check_end(struct following *f, struct dsdn_error *error)
{
    struct da_facts *facts = f->feed.facts;
    struct proofs_read read;
    uint64_t trusted_end = 0;
    int rc = f->proofs->ops->conclude(f->proofs, DSDN_OK, facts, &trusted_end, error);
    if (!rc && f->comparison.source) rc = comparison_end(&f->comparison, facts->next, error);
    if (rc) return rc;
    proof_source_result(f->proofs, &read);
    if (trusted_end <= facts->complete || read.hole || *facts->gap)
        return left_to_one_pass("some heights are not linked to the trusted header", error);
    if (f->comparison.source && f->comparison.equal_end != facts->next)
        return left_to_one_pass("the source ends before its proofs do", error);
    rc = onlooker_go_back(&f->onlooker, dsdn_follow_engine(f->feed.follow), error);
    if (rc || !f->plain.run.genesis || f->plain.run.input.catalogue->loaded)
        return rc; /* the joined run checks a ledger's end */
    return invariants_check(dsdn_follow_engine(f->feed.follow), f->plain.run.genesis,
                            f->plain.run.done.sound_next, error);
}

static int finish(struct following *f, const char *state, struct dsdn_error *error)
{
    const struct dsdn_genesis *genesis = &f->division->input.genesis;
    struct dsdn_checkpoint_info info;
    int rc = follow_to(f, f->division->last_height, error);
    if (!rc && f->division->log_dir) {
        f->range->done = f->plain.run.done;
        return note_stop(f, error); /* the pass checks the end */
    }
    if (!rc) rc = check_end(f, error);
    if (!rc)
        rc = dsdn_checkpoint_write(dsdn_follow_engine(f->feed.follow),
                                   (struct dsdn_view){genesis->bytes, genesis->len},
                                   f->plain.run.conditions.jobs, &dsdn_io_system, state, &info, error);
    if (rc) return rc;
    f->range->done = f->plain.run.done;
    memcpy(f->range->last_root, info.roots.state, 32);
    return DSDN_OK;
}

/* The process ends afterwards, so the follower and the proofs are not closed. */
int worker_follow(struct range_worker *w, struct range *range, const char *state, struct dsdn_error *error)
{
    struct following *f = calloc(1, sizeof *f + w->division->points.cnt * sizeof *f->passed);
    if (!f) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    f->worker = w;
    f->division = w->division;
    f->range = range;
    f->feed = (struct feed){.options = &w->division->options,
                            .genesis = &w->input.genesis,
                            .get = get_height,
                            .self = f,
                            .facts = &w->news.facts,
                            .conduct = &range->evidence,
                            .headers.range = &range->headers,
                            .without_root = true};
    int rc = batch_list_open(&f->batches, &w->process, w->division, "wbe", error);
    if (!rc) rc = open_follower(f, error);
    if (!rc) rc = w->division->peers ? open_peers(f, error) : open_proofs(f, error);
    if (f->comparison.source) f->feed.source = f->proofs; /* a local file, which is cheap to read again */
    if (!rc) rc = pass_points(f, error);
    if (!rc) rc = finish(f, state, error);
    signed_headers_free(&f->feed.headers);
    day_copy_free(f->feed.day_copy);
    comparison_free(&f->comparison);
    batch_list_close(&f->batches);
    invariants_free(&f->plain.run.invariants);
    free(f);
    return rc;
}
