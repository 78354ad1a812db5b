/* merge_batches.c: continues the plain verifier from the results of tasks that checked batches. */
#include "products/audit/shard/merge.h"

#include "products/audit/check/scan.h"

#define OTHER_BYTES "it read other batches than the source has now"
#define NO_FAULT    "its result does not fit, but the merge found no problem in its range"

int merge_repeat(struct merge *m, uint32_t task, const char *why, struct dsdn_error *error)
{
    m->repeat[task] = true;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "repeat task %u with --force: %s", task, why);
}

/* Starts where a plain --verify does.  A log that has grown is verified as far as it was planned. */
static int begin_plain(struct merge *m, struct run *run, struct range *past, struct dsdn_error *error)
{
    const struct dsdn_source *source = run->input.source;
    uint64_t end = m->plan->tasks[m->plan->task_cnt - 1].end;
    if (source->first + source->count != end) run->end = end;
    int rc = run_begin_range(run, past, error);
    if (rc) return rc;
    if (run->session.begin != m->plan->tasks[0].first)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the log now starts at batch %llu; make a new plan",
                         (unsigned long long)run->session.begin);
    m->run = run;
    return DSDN_OK;
}

static bool past_doubted(const struct merge *m, uint64_t sequence)
{
    return m->doubted < m->plan->task_cnt && !m->only_gaps && !m->run->finding_cnt && sequence >= m->plan->tasks[m->doubted].end &&
           !audited_first_open(&m->run->done); /* the second pass may yet find the fault */
}

static int ended(void *self, struct run *run, int rc, struct dsdn_error *error)
{
    struct merge *m = self;
    if (rc) return rc;
    if (past_doubted(m, run->done.next)) return merge_repeat(m, m->doubted, NO_FAULT, error);
    if (run->done.next >= m->plan->tasks[m->plan->task_cnt - 1].end) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the source ends before batch %llu, which the plan includes",
                     (unsigned long long)run->done.next);
}

static int stop_past_doubted(void *self, const struct dsdn_record *record, struct dsdn_error *error)
{
    struct merge *m = self;
    return past_doubted(m, record->sequence) ? merge_repeat(m, m->doubted, NO_FAULT, error) : DSDN_OK;
}

/* ---- with checkpoints ---- */

/* Reading an archive in order also checks its container. */
static bool has_same_bytes(struct run *run, const struct range *range, struct dsdn_buffer *buffer)
{
    uint8_t digest[32] = {0};
    struct dsdn_record record;
    for (uint64_t sequence = range->done.first; sequence < range->done.next; sequence++) {
        if (options_stopped(run->options) || dsdn_source_next(run->input.source, buffer, &record, NULL) ||
            dsdn_record_check(&record, NULL))
            return false;
        range_digest(digest, &record);
        progress_at(&run->progress, sequence + 1 - run->session.begin, range->done.events);
    }
    return dsdn_equal32(digest, range->digest);
}

/* That needs no weighing, so a replay must confirm it. */
static bool accuses_sequencer(const struct audited *done, const struct claims *earlier)
{
    for (size_t i = 0; i < earlier->cnt; i++) {
        const uint8_t *truth = audited_root(done, earlier->list[i].sequence);
        if (truth && dsdn_zero32(earlier->list[i].signer) && !dsdn_equal32(truth, earlier->list[i].root)) return true;
    }
    return false;
}

/* A second pass would compute the root, but would take the claim itself on the worker's word. */
static bool has_unexpected_claim(const struct audited *done, const struct claims *earlier)
{
    for (size_t i = 0; i < earlier->cnt; i++)
        if (earlier->list[i].sequence >= done->begin && !audited_root(done, earlier->list[i].sequence)) return true;
    return false;
}

/* Joins the result of task m->doubted to `past`.  AGAIN: the plain verifier takes over there. */
static int join_task(struct merge *m, struct range *past, struct dsdn_buffer *buffer, struct dsdn_error *error)
{
    const struct result *r = &m->results[m->doubted];
    const struct range *range = &r->range;
    struct dsdn_error why = DSDN_ERROR_INIT;
    m->only_gaps = r->outdated;
    if (r->outdated || r->faulty || !range_meets(past, range) || !has_same_bytes(m->run, range, buffer)) return DSDN_E_AGAIN;
    const bool proofs_may_close_gaps = range->done.gaps.cnt && run_proved(m->run);
    const int rc = proofs_may_close_gaps || has_unexpected_claim(&past->done, &range->done.earlier) ? DSDN_E_AGAIN : range_join(past, range, &why);
    if (rc == DSDN_E_NO_MEMORY) return *error = why, rc;
    m->only_gaps = rc && !accuses_sequencer(&past->done, &range->done.earlier);
    return rc ? DSDN_E_AGAIN : DSDN_OK;
}

/* The state before the doubted task, or after the last one. */
static int restore(struct merge *m, struct range *past, struct dsdn_error *error)
{
    const struct rules rules = run_rules(m->run, &m->run->input.genesis, m->run->input.catalogue);
    char state[SHARD_PATH];
    uint32_t last = m->plan->task_cnt - 1;
    struct dsdn_error why = DSDN_ERROR_INIT;
    const char *path = m->doubted > last ? task_path(m->plan, last, "state", state) : m->plan->tasks[m->doubted].checkpoint;
    int rc = range_restore(past, &rules, path, NULL, &why);
    if (!rc) return DSDN_OK;
    if (rc == DSDN_E_NO_MEMORY || rc == DSDN_E_NO_SPACE) return *error = why, rc;
    if (m->doubted > last) return merge_repeat(m, last, why.message, error);
    m->repeat[m->doubted] = true;
    return dsdn_fail_at(error, DSDN_E_UNVERIFIED, path, DSDN_NO_OFFSET,
                        "the checkpoint after batch %llu is wrong, not the log: %.200s; replace it and repeat task %u",
                        (unsigned long long)past->done.next - 1, why.message, m->doubted);
}

static int begin_checkpoints(void *self, struct run *run, struct dsdn_error *error)
{
    struct merge *m = self;
    struct dsdn_buffer buffer = {NULL, 0, 0};
    struct range past = {0};
    int rc = begin_plain(m, run, &past, error);
    for (m->doubted = 0; !rc && m->doubted < m->plan->task_cnt; m->doubted += !rc) rc = join_task(m, &past, &buffer, error);
    dsdn_buffer_free(&buffer);
    if (!rc || rc == DSDN_E_AGAIN) rc = options_check_stop(run->options, error);
    if (!rc && m->doubted) rc = restore(m, &past, error);
    if (!rc) rc = run_continue(run, &past, error);
    range_free(&past);
    return rc;
}

/* ---- without checkpoints ---- */

static int begin_signatures(void *self, struct run *run, struct dsdn_error *error)
{
    struct merge *m = self;
    run->checked_below = m->doubted ? m->plan->tasks[m->doubted - 1].end : 0;
    struct range past = {0};
    int rc = begin_plain(m, run, &past, error);
    if (!rc) rc = run_continue(run, &past, error);
    range_free(&past);
    return rc;
}

/* The batches that are applied must be those whose signatures the task checked. */
static int applied_signatures(void *self, const struct dsdn_record *record, struct dsdn_error *error)
{
    struct merge *m = self;
    if (m->current == m->doubted) return stop_past_doubted(m, record, error);
    const struct range *range = &m->results[m->current].range;
    range_digest(m->digest, record);
    if (record->sequence + 1 < range->done.next) return DSDN_OK;
    if (!dsdn_equal32(m->digest, range->digest)) return merge_repeat(m, m->current, OTHER_BYTES, error);
    audited_add_ids(&m->run->done, range->done.event_id_sum);
    memset(m->digest, 0, 32);
    m->current++;
    return DSDN_OK;
}

/* A failure in the middle of a task comes before its digest is compared, so the batch may be one that nobody
 * signed. */
static int confirm_failure(struct merge *m, struct run *run, int rc, struct dsdn_error *error)
{
    const struct range *range = &m->results[m->current].range;
    struct dsdn_buffer buffer = {NULL, 0, 0};
    bool same =
        !dsdn_source_seek(run->input.source, range->done.first, NULL) && has_same_bytes(run, range, &buffer);
    dsdn_buffer_free(&buffer);
    progress_hide(&run->progress);
    if (same) return rc;
    if (options_stopped(run->options)) return dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted");
    return merge_repeat(m, m->current, OTHER_BYTES, error);
}

/* If the state refused a batch in the middle of a task, the report needs the event ids of the batches before it. */
static int end_signatures(void *self, struct run *run, int rc, struct dsdn_error *error)
{
    struct merge *m = self;
    struct scan scan;
    struct dsdn_record record;
    if (m->current == m->doubted || rc == DSDN_E_INTERRUPTED) return ended(self, run, rc, error);
    if (!rc) return merge_repeat(m, m->current, OTHER_BYTES, error);
    uint64_t sequence = m->plan->tasks[m->current].first;
    int failed = scan_open(&scan, &run->input, DSDN_CHECK_EVENT_IDS, run->options, NULL);
    if (!failed) failed = dsdn_source_seek(run->input.source, sequence, NULL);
    for (; !failed && sequence < run->done.next && !scan_next(&scan, &record, NULL); sequence++)
        audited_add_ids(&run->done, scan.prepared.event_id_sum);
    scan_close(&scan);
    return dsdn_error_exit(rc) == 3 ? confirm_failure(m, run, rc, error) : rc;
}

/* Nobody is blamed for a root in a batch whose signatures may not have been checked. */
static int ended_signatures(void *self, struct run *run, int rc, struct dsdn_error *error)
{
    const struct merge *m = self;
    struct claims *wrong = &run->done.wrong;
    rc = end_signatures(self, run, rc, error);
    bool confirmed = m->current == m->doubted || dsdn_error_exit(rc) == 3;
    while (!confirmed && wrong->cnt && wrong->list[wrong->cnt - 1].batch >= m->plan->tasks[m->current].first) wrong->cnt--;
    return rc;
}

void merge_batches_hook(struct merge *m, struct run_hooks *hooks)
{
    bool checkpoints = m->plan->mode == SHARD_CHECKPOINTS;
    hooks->begin = checkpoints ? begin_checkpoints : begin_signatures;
    hooks->applied = checkpoints ? stop_past_doubted : applied_signatures;
    hooks->ended = checkpoints ? ended : ended_signatures;
}
