#include "products/audit/check/second_pass.h"

#include "products/audit/decide/words.h"
#include "products/audit/derive/votes.h"

#include <inttypes.h>
#include <stdlib.h>

/* ---- another replay ---- */

struct visit {
    struct session session;
    state_visitor *visitor;
    void *self;
    bool satisfied;
};

static int applied(void *self, const struct dsdn_engine *engine, const struct dsdn_prepared *batch,
                   const struct dsdn_record *record, struct dsdn_error *error)
{
    struct visit *v = self;
    (void)engine, (void)batch, (void)record;
    const int rc = v->visitor(v->self, v->session.engine, error);
    v->satisfied = rc == DSDN_E_AGAIN;
    return rc;
}

/* A range began at a checkpoint of its own, which may be too late. */
static int begin(struct run *run, struct input *input, uint64_t first, struct session *again,
                 struct dsdn_error *error)
{
    const struct session *own = &run->session;
    const struct place checkpoint = {PLACE_CHECKPOINT, 0, own->checkpoint};
    const bool fits = own->checkpoint[0] && own->begin <= first;
    struct range past = {0};
    const int rc =
        run_snapshot(run, input, first, &past)
            ? session_adopt(again, input, &past.state, error)
            : session_begin(again, input, &run->conditions, fits ? &checkpoint : &run->from, 0, error);
    range_free(&past);
    return rc;
}

/* The source may have changed since the run checked it.  The batches that led to `again` are those of the run
 * if the later headers link the two states. */
static int confirm_batches(const struct run *run, struct dsdn_source *log, const struct dsdn_engine *again,
                           struct dsdn_error *error)
{
    const struct dsdn_sys_row_head *from = dsdn_head(dsdn_engine_state(again)),
                                   *to = dsdn_head(dsdn_engine_state(run->session.engine));
    struct dsdn_buffer buffer = {0};
    struct dsdn_record record;
    struct dsdn_batch batch;
    uint8_t hash[32];
    uint64_t next = from->sequence;
    memcpy(hash, from->batch_hash, 32);
    int rc = next < to->sequence ? dsdn_source_seek(log, next, error) : DSDN_OK;
    for (; !rc && next < to->sequence; next++) {
        rc = options_stopped(run->options) ? dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted")
                                           : dsdn_source_next(log, &buffer, &record, error);
        if (!rc) rc = dsdn_batch_decode(record.batch, record.len, &batch, error);
        if (rc || !dsdn_equal32(batch.header.prev, hash)) break;
        memcpy(hash, batch.hash, 32);
    }
    dsdn_buffer_free(&buffer);
    if (rc && rc != DSDN_E_AGAIN && rc != DSDN_E_NOT_FOUND) return rc;
    if (next == to->sequence && dsdn_equal32(hash, to->batch_hash)) return DSDN_OK;
    return verified_changed(run->input.name, next ? next - 1 : 0, error);
}

int replay_again(struct run *run, struct input *input, uint64_t first, uint64_t end, state_visitor *visit,
                 void *self, struct dsdn_error *error)
{
    struct visit v = {.visitor = visit, .self = self};
    const struct dsdn_replay_options options = {.jobs = run->conditions.jobs,
                                                .skip = DSDN_CHECK_EVENT_IDS | DSDN_CHECK_SIGNATURES,
                                                .has_end = true,
                                                .end = end,
                                                .interrupted = run->options->stop,
                                                .applied = applied,
                                                .self = &v};
    struct dsdn_replay_result unused;
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_source *log = input->source;
    if (input == &run->input) run->session.exhausted = true; /* so that it seeks */
    int rc = begin(run, input, first, &v.session, error);
    if (rc) return session_end(&v.session), rc;
    const bool starts_in_time = v.session.begin <= first && !v.session.exhausted;
    if (starts_in_time) rc = dsdn_replay(v.session.engine, log, &options, &unused, &why);
    if (!rc && (!starts_in_time || session_next(&v.session) < end))
        rc = dsdn_fail(&why, DSDN_E_INCOMPLETE,
                       "cannot compare a signed root: the source no longer has batches %" PRIu64
                       " to %" PRIu64,
                       first, end - 1);
    if (v.satisfied) rc = DSDN_OK;
    const bool is_own_log = input->kind == INPUT_DA;
    if (!rc && !is_own_log) rc = confirm_batches(run, log, v.session.engine, &why);
    session_end(&v.session);
    return fail_as(rc, &why, error);
}

/* ---- open claims ---- */

/* A claim is met twice: at the batch that it is about, and, if it is wrong, at the batch that contains it. */
struct closing {
    struct claims claims; /* a copy, so that a failure leaves none half done */
    struct claim **open;  /* by sequence */
    size_t open_cnt, rooted, weighed;
    uint64_t last_wrong; /* the batch that contains it */
    uint64_t first;      /* the claims in earlier batches are closed */
    unsigned jobs;
};

static int by_sequence(const void *a, const void *b)
{
    const uint64_t x = (*(struct claim *const *)a)->sequence, y = (*(struct claim *const *)b)->sequence;
    return (x > y) - (x < y);
}

static bool wants_root(const struct closing *c, uint64_t sequence)
{
    return c->rooted < c->open_cnt && c->open[c->rooted]->sequence == sequence;
}

static int close_claims(void *self, struct dsdn_engine *engine, struct dsdn_error *error)
{
    struct closing *c = self;
    struct dsdn_roots roots = {0};
    const uint64_t sequence = dsdn_head(dsdn_engine_state(engine))->sequence - 1;
    int rc = sequence == c->first ? dsdn_engine_track(engine, error) : DSDN_OK;
    if (!rc && wants_root(c, sequence)) rc = dsdn_engine_root(engine, c->jobs, &roots, error);
    if (rc) return rc;
    while (wants_root(c, sequence)) {
        struct claim *claim = c->open[c->rooted++];
        memcpy(claim->computed, roots.state, 32);
        if (!dsdn_equal32(claim->root, roots.state) && claim->batch > c->last_wrong)
            c->last_wrong = claim->batch;
    }
    for (; c->weighed < c->claims.cnt && c->claims.list[c->weighed].batch <= sequence; c->weighed++) {
        struct claim *claim = &c->claims.list[c->weighed];
        const struct claims before = {.list = c->claims.list, .cnt = c->weighed};
        if (claim->batch == sequence && !dsdn_equal32(claim->root, claim->computed))
            claim_weigh(claim, engine, claim->computed, &before);
    }
    return c->rooted == c->open_cnt && sequence >= c->last_wrong ? DSDN_E_AGAIN : DSDN_OK;
}

static int close_all(struct closing *c, struct run *run, struct input *input, struct dsdn_error *error)
{
    struct claims *all = &run->done.unexpected;
    memcpy(c->claims.list, all->list, all->cnt * sizeof *all->list);
    for (size_t i = 0; i < all->cnt; i++)
        if (dsdn_zero32(all->list[i].computed)) c->open[c->open_cnt++] = &c->claims.list[i];
    qsort((void *)c->open, c->open_cnt, sizeof(struct claim *), by_sequence);
    int rc = replay_again(run, input, c->first, all->list[all->cnt - 1].batch + 1, close_claims, c, error);
    if (!rc) memcpy(all->list, c->claims.list, all->cnt * sizeof *all->list);
    return rc;
}

int second_pass(struct run *run, struct input *input, struct dsdn_error *error)
{
    const struct claim *first = audited_first_open(&run->done);
    const size_t cnt = run->done.unexpected.cnt;
    if (!first || input->kind == INPUT_STREAM) return DSDN_OK; /* a verdict refuses what stays open */
    if (run->done.defers && first->sequence < run->session.begin)
        return DSDN_OK; /* for whoever joins the range */
    struct closing c = {.claims = {.list = calloc(cnt, sizeof *first), .cnt = cnt},
                        .open = (struct claim **)calloc(cnt, sizeof(struct claim *)),
                        .first = first->sequence,
                        .jobs = run->conditions.jobs};
    int rc = c.claims.list && c.open
                 ? close_all(&c, run, input, error)
                 : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %zu signed roots", cnt);
    free(c.claims.list);
    free((void *)c.open);
    return rc;
}

/* ---- root votes ---- */

static int compare_votes(void *self, struct dsdn_engine *engine, struct dsdn_error *error)
{
    const struct run *run = self;
    return votes_compare(run->input.votes, engine, run->conditions.jobs, error);
}

/* A run that started at a snapshot has not seen the states before it. */
static int compare_skipped(struct run *run, struct dsdn_error *error)
{
    const struct votes *votes = run->input.votes;
    uint64_t lowest = 0, highest = 0;
    for (size_t i = votes_place(votes, run->done.begin + 1), end = votes_place(votes, run->done.next);
         i < end; i++) {
        if (votes->list[i].result != VOTE_OPEN) continue;
        highest = votes->list[i].statement.sequence;
        if (!lowest) lowest = highest;
    }
    return lowest ? replay_again(run, &run->input, lowest - 1, highest, compare_votes, run, error) : DSDN_OK;
}

int votes_conclude(struct run *run, struct dsdn_error *error)
{
    struct votes *votes = run->input.votes;
    int rc = compare_votes(run, run->session.engine, error);
    /* With --follow, a peer that lags would cost a replay at every look. */
    if (!rc && !run->options->follow) rc = compare_skipped(run, error);
    for (size_t i = 0; !rc && i < votes->cnt; i++) {
        struct peer_vote *v = &votes->list[i];
        if (v->result != VOTE_WRONG || v->announced) continue;
        v->announced = true;
        input_warn(&run->input,
                   "validator %s signed a wrong state root for light clients, after batch %" PRIu64
                   "; the vote is outside the log",
                   HEX(v->vote.key), v->statement.sequence - 1);
    }
    return rc;
}
