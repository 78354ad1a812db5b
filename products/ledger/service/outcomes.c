#include "products/ledger/service/outcomes.h"

#include "net/clock.h"
#include "net/workers.h"
#include "products/ledger/service/outcome_file.h"
#include "products/ledger/service/outcome_replay.h"
#include "statemachine/final.h"

#include <assert.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

enum { GROUP_ROWS = 120000, GROUP_BYTES = 32 << 20 /* of changes */ };
enum { REPLAY_STEP_MS = 10, RETRY_MS = 10000, QUICK_OPEN_BYTES = 256 << 20 };

/* The state after a batch. */
struct mark {
    uint64_t time_ms;
    uint8_t hash[32];
};

enum job_kind { JOB_NONE, JOB_OPEN, JOB_SAVE_RECENT, JOB_SAVE_REPLAYED };

/* While it runs, only the worker uses its members. */
struct job {
    struct work_item item;
    struct outcomes *outcomes;
    struct outcome_file *file;
    struct outcome_row *rows;
    size_t row_cnt;
    struct outcome_changes changes;
    uint64_t next; /* the rows end before this batch */
    struct outcome_coverage coverage;
    bool deletes; /* before it opens */
    struct dsdn_error failure;
};

/* The batches of the log are in three ranges, with coverage.first <= follow_first <= recent_first <= next:
 *     coverage.first .. coverage.next   are in the file, by its own account
 *     follow_first   .. recent_first    are in the file, because this process has saved them
 *     recent_first   .. next            are in memory
 * So the index is complete once coverage.next has reached follow_first. */
struct outcomes {
    struct outcomes_options options;
    char dir[PATH_MAX - 16];
    uint8_t genesis[32];

    struct outcome_file *file; /* NULL: it is not open */
    struct outcome_coverage coverage;
    bool is_damaged; /* the file is to be replaced */
    uint64_t follow_first, recent_first;
    struct outcome_rows recent;
    struct outcome_changes recent_changes;
    struct dsdn_buffer found;   /* the changes that were last read from the file */
    struct dsdn_buffer marks;   /* of the states with recent_first to next batches */
    struct outcome_rows nonces; /* by author: before each transaction that is not final */

    struct outcome_replay replay;
    bool cannot_replay; /* until the next start */
    struct job job;
    enum job_kind running;
    uint64_t retry_ms;
    struct dsdn_trouble trouble;
};

/* ---- following the log ---- */

static uint64_t next_of(const struct outcomes *o)
{
    return o->recent_first + o->marks.len / sizeof(struct mark) - 1;
}

static const struct mark *mark_at(const struct outcomes *o, uint64_t next)
{
    assert(next >= o->recent_first && next <= next_of(o));
    return (const struct mark *)(const void *)o->marks.bytes + (next - o->recent_first);
}

static int add_mark(struct outcomes *o, const struct dsdn_sys_row_head *head, struct dsdn_error *error)
{
    struct mark mark = {.time_ms = head->time_ms};
    memcpy(mark.hash, head->batch_hash, 32);
    return dsdn_buffer_add(&o->marks, (const uint8_t *)&mark, sizeof mark, error);
}

static void roll_back(struct outcomes *o, uint64_t next)
{
    if (next >= next_of(o)) return;
    assert(next >= o->recent_first); /* only final rows leave the memory */
    outcome_rows_keep(&o->recent, 0, next);
    outcome_changes_keep(&o->recent_changes, 0, next);
    outcome_rows_keep(&o->nonces, 0, next);
    o->marks.len = (next - o->recent_first + 1) * sizeof(struct mark);
}

static void note_damage(struct outcomes *o, const char *why)
{
    if (!o->is_damaged)
        dsdn_line(o->options.lines, DSDN_WARN, "outcomes", "%.250s is rebuilt from the log: %s", o->dir, why);
    o->is_damaged = true;
}

/* A log can be replaced by another with the same genesis, as on a devnet that has started again. */
static void compare_with_log(struct outcomes *o, const uint8_t hash[32])
{
    if (!dsdn_equal32(hash, o->coverage.hash)) note_damage(o, "it has the outcomes of other batches");
}

static int add_nonces(struct outcomes *o, const struct dsdn_engine *e, const struct dsdn_prepared *batch,
                      struct dsdn_error *error)
{
    uint32_t cnt;
    const struct dsdn_nonce_use *uses = dsdn_engine_nonce_uses(e, &cnt);
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < cnt; i++) {
        struct outcome_row row = {.sequence = batch->batch.header.sequence, .nonces = uses[i].before};
        memcpy(row.key, batch->bundles[uses[i].bundle].bundle.author, 32);
        const struct outcome_row *oldest = outcome_rows_find(&o->nonces, row.key);
        if (!oldest || oldest->sequence != row.sequence) rc = outcome_rows_add(&o->nonces, &row, error);
    }
    return rc;
}

int outcomes_add(struct outcomes *o, const struct dsdn_engine *e, const struct dsdn_prepared *batch,
                 struct dsdn_error *error)
{
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(e));
    roll_back(o, batch->batch.header.sequence);
    if (batch->batch.header.sequence != next_of(o))
        return dsdn_fail(error, DSDN_E_CHAIN, "the index of outcomes has missed batch %llu",
                         (unsigned long long)next_of(o));
    int rc = outcome_rows_add_batch(&o->recent, &o->recent_changes, e, batch, error);
    if (!rc) rc = add_nonces(o, e, batch, error);
    return rc ? rc : add_mark(o, head, error);
}

/* A rollback is not announced until a batch takes the place of the old ones. */
struct outcomes_view outcomes_view(struct outcomes *o)
{
    struct dsdn_follow *follow = o->options.follow;
    struct dsdn_follow_status log;
    dsdn_follow_status(follow, &log);
    roll_back(o, log.next);
    const uint64_t limit = log.durable < next_of(o) ? log.durable : next_of(o);
    struct outcomes_view v = {.outcomes = o, .state = dsdn_engine_state(dsdn_follow_engine(follow))};
    v.included = log.included < limit ? log.included : limit;
    v.final = dsdn_follow_final(follow) < limit ? dsdn_follow_final(follow) : limit;
    v.final_time_ms = mark_at(o, v.final)->time_ms;
    outcome_rows_keep(&o->nonces, v.final, UINT64_MAX);
    return v;
}

/* ---- coverage ---- */

static uint64_t log_first(const struct outcomes *o)
{
    struct dsdn_store_info log;
    dsdn_store_info(dsdn_follow_store(o->options.follow), &log);
    return log.first_sequence;
}

static bool has_gap(const struct outcomes *o)
{
    return !o->coverage.exists || o->coverage.next < o->follow_first;
}

static bool is_usable(const struct outcomes *o)
{
    return o->file && !o->is_damaged;
}

/* A file that is ahead of the log is believed only when the log has reached it with the same batch.  Rows
 * that this process has saved are newer than that. */
static bool is_confirmed(const struct outcomes *o)
{
    if (!o->coverage.exists || o->coverage.next < o->recent_first) return true;
    return o->coverage.next <= next_of(o) &&
           dsdn_equal32(mark_at(o, o->coverage.next)->hash, o->coverage.hash);
}

bool outcomes_are_complete(const struct outcomes *o)
{
    return !o->recent_first || (is_usable(o) && !has_gap(o) && is_confirmed(o));
}

/* A gap is replayed after the next start too, whatever the restart point is. */
uint64_t outcomes_saved(const struct outcomes *o)
{
    return is_usable(o) && !has_gap(o) ? o->recent_first : 0;
}

/* ---- jobs ---- */

static void open_file(struct job *job)
{
    const struct outcomes *o = job->outcomes;
    if (job->deletes && outcome_file_delete(o->dir, &job->failure)) return;
    (void)outcome_file_open(o->dir, o->genesis, &job->file, &job->coverage, &job->failure);
}

static void run_job(struct work_item *item)
{
    struct job *job = (struct job *)item;
    if (!job->file)
        open_file(job);
    else if (!outcome_file_put_changes(job->file, &job->changes, &job->failure))
        (void)outcome_file_put(job->file, job->rows, job->row_cnt, &job->coverage, &job->failure);
}

/* If the log begins elsewhere than the file's rows, the floors are made again.  The old rows stay true. */
static void take_file(struct outcomes *o, const struct job *job)
{
    struct dsdn_position position;
    const uint64_t first = log_first(o);
    o->file = job->file;
    o->coverage = job->coverage;
    if (!o->coverage.exists) return;
    if (o->coverage.next > first &&
        !dsdn_store_position(dsdn_follow_store(o->options.follow), o->coverage.next - 1, &position, NULL))
        compare_with_log(o, position.hash);
    if (o->coverage.first > first || o->coverage.next < first) o->coverage.exists = false;
}

static void forget_saved(struct outcomes *o, uint64_t next)
{
    const size_t gone = (next - o->recent_first) * sizeof(struct mark);
    outcome_rows_keep(&o->recent, next, UINT64_MAX);
    outcome_changes_keep(&o->recent_changes, next, UINT64_MAX);
    o->marks.len -= gone;
    memmove(o->marks.bytes, o->marks.bytes + gone, o->marks.len);
    o->recent_first = next;
}

static void finish_replay_group(struct outcomes *o)
{
    outcome_rows_free(&o->replay.rows);
    outcome_changes_free(&o->replay.changes);
    if (has_gap(o)) return;
    outcome_replay_end(&o->replay);
    dsdn_line(o->options.lines, DSDN_INFO, "outcomes", "the index of outcomes covers the log");
}

static void note_failure(struct outcomes *o, const struct dsdn_error *why)
{
    if (why->code == DSDN_E_CHECKSUM && !o->job.deletes) {
        note_damage(o, why->message);
        return;
    }
    o->retry_ms = clock_ticks() + RETRY_MS;
    dsdn_trouble_on(o->options.lines, &o->trouble, "outcomes", why->message,
                    "check the disk; until then, new outcomes stay in memory and old ones may be unknown");
}

static void end_job(struct work_item *item)
{
    struct job *job = (struct job *)item;
    struct outcomes *o = job->outcomes;
    const enum job_kind kind = o->running;
    o->running = JOB_NONE;
    free(job->rows);
    job->rows = NULL;
    outcome_changes_free(&job->changes);
    if (job->failure.code) {
        note_failure(o, &job->failure);
        return;
    }
    dsdn_trouble_off(o->options.lines, &o->trouble, "outcomes");
    if (kind == JOB_OPEN) {
        o->is_damaged = job->deletes = false;
        take_file(o, job);
        return;
    }
    if (o->is_damaged) return; /* found meanwhile, so the rows will be needed again */
    if (job->coverage.exists) o->coverage = job->coverage;
    if (kind == JOB_SAVE_RECENT)
        forget_saved(o, job->next);
    else
        finish_replay_group(o);
}

static void start_job(struct outcomes *o, enum job_kind kind, struct job job, struct workers *workers)
{
    assert(!o->running);
    o->running = kind;
    o->job = job;
    o->job.item = (struct work_item){.run = run_job, .done = end_job};
    o->job.outcomes = o;
    o->job.file = o->file;
    if (workers) {
        workers_add(workers, WORK_HEAL, &o->job.item);
    } else {
        run_job(&o->job.item);
        end_job(&o->job.item);
    }
}

static void start_opening(struct outcomes *o, struct workers *workers)
{
    outcome_file_close(o->file);
    o->file = NULL;
    o->coverage = (struct outcome_coverage){.exists = false};
    o->follow_first = o->recent_first;
    outcome_replay_end(&o->replay);
    start_job(o, JOB_OPEN, (struct job){.deletes = o->is_damaged}, workers);
}

/* The worker sorts a copy, while the table goes on answering. */
static void start_saving(struct outcomes *o, enum job_kind kind, const struct outcome_rows *t,
                         const struct outcome_changes *changes, struct job job, struct workers *workers)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    job.rows = malloc((job.row_cnt + 1) * sizeof *job.rows);
    if (!job.rows || outcome_changes_copy(changes, job.next, &job.changes, NULL)) {
        free(job.rows);
        outcome_changes_free(&job.changes);
        dsdn_fail(&why, DSDN_E_NO_MEMORY, "no memory to save %zu outcomes", job.row_cnt);
        note_failure(o, &why);
        return;
    }
    if (job.row_cnt) memcpy(job.rows, t->rows, job.row_cnt * sizeof *job.rows);
    start_job(o, kind, job, workers);
}

/* ---- saving new rows ---- */

static void save_recent(struct outcomes *o, uint64_t next, struct workers *workers)
{
    struct job job = {.row_cnt = outcome_rows_below(&o->recent, next), .next = next};
    if (!has_gap(o) && next > o->coverage.next) {
        job.coverage = (struct outcome_coverage){true, o->coverage.first, next, {0}};
        memcpy(job.coverage.hash, mark_at(o, next)->hash, 32);
    }
    start_saving(o, JOB_SAVE_RECENT, &o->recent, &o->recent_changes, job, workers);
}

/* A restart begins at the restart point or at the settled point, so the file should reach both first. */
static bool saving_is_due(const struct outcomes *o, uint64_t final)
{
    const uint64_t settled = dsdn_follow_settled(o->options.follow);
    if (final == o->recent_first || !is_confirmed(o)) return false;
    return outcome_rows_below(&o->recent, final) >= GROUP_ROWS ||
           outcome_changes_bytes(&o->recent_changes, final) >= GROUP_BYTES ||
           dsdn_follow_restart_point(o->options.follow, final) > o->recent_first ||
           (settled && settled + (final > settled ? final - settled : 0) / 2 > o->recent_first);
}

/* ---- rebuilding ---- */

static int begin_replay(struct outcomes *o, struct dsdn_error *error)
{
    const uint64_t from = o->coverage.exists ? o->coverage.next : log_first(o);
    dsdn_line(o->options.lines, DSDN_INFO, "outcomes", "indexing the outcomes from batch %llu on",
              (unsigned long long)from);
    return outcome_replay_begin(&o->replay, o->options.follow, o->options.catalogue, o->options.log_dir, from,
                                !o->coverage.exists && from, error);
}

static const struct dsdn_sys_row_head *replayed_head(const struct outcomes *o)
{
    return dsdn_head(dsdn_engine_state(o->replay.engine));
}

static bool has_replayed_group(const struct outcomes *o)
{
    return replayed_head(o)->sequence >= o->follow_first || o->replay.rows.cnt >= GROUP_ROWS ||
           o->replay.changes.bytes.len >= GROUP_BYTES;
}

static void save_replayed(struct outcomes *o, struct workers *workers)
{
    const struct dsdn_sys_row_head *head = replayed_head(o);
    struct job job = {
        .row_cnt = o->replay.rows.cnt,
        .next = head->sequence,
        .coverage = {true, o->coverage.exists ? o->coverage.first : o->replay.from, head->sequence, {0}}};
    memcpy(job.coverage.hash, head->batch_hash, 32);
    if (head->sequence == o->follow_first) { /* and so it joins what this process has saved */
        job.coverage.next = o->recent_first;
        memcpy(job.coverage.hash, mark_at(o, o->recent_first)->hash, 32);
    }
    start_saving(o, JOB_SAVE_REPLAYED, &o->replay.rows, &o->replay.changes, job, workers);
}

static void replay_until(struct outcomes *o, uint64_t end_ms, struct workers *workers)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = o->replay.engine ? DSDN_OK : begin_replay(o, &why);
    for (bool has_time = true; !rc && has_time && !has_replayed_group(o); has_time = clock_ticks() < end_ms)
        rc = outcome_replay_step(&o->replay, o->options.follow, o->options.catalogue, &why);
    if (!rc && has_replayed_group(o)) save_replayed(o, workers);
    if (!rc) return;
    o->cannot_replay = true;
    outcome_replay_end(&o->replay);
    dsdn_line(
        o->options.lines, DSDN_ERROR_LINE, "outcomes",
        "old outcomes stay unknown, because the log cannot be replayed: %s. To do: restore %.200s, and restart",
        o->options.is_private ? dsdn_error_text(rc) : why.message, o->options.log_dir);
}

static bool is_idle(const struct outcomes *o)
{
    return !o->running && clock_ticks() >= o->retry_ms;
}

static bool needs_replay(const struct outcomes *o)
{
    return is_usable(o) && has_gap(o) && !o->cannot_replay;
}

/* ---- turns ---- */

/* There is nothing to replay for a new ledger. */
static void begin_empty(struct outcomes *o)
{
    if (!is_usable(o) || o->coverage.exists || o->follow_first) return;
    o->coverage = (struct outcome_coverage){.exists = true};
    memcpy(o->coverage.hash, mark_at(o, 0)->hash, 32);
}

void outcomes_turn(struct outcomes *o, struct workers *workers)
{
    const uint64_t final = outcomes_view(o).final;
    if (is_usable(o) && o->coverage.exists && o->coverage.next >= o->recent_first &&
        o->coverage.next <= final)
        compare_with_log(o, mark_at(o, o->coverage.next)->hash);
    if (is_idle(o) && !is_usable(o)) start_opening(o, workers);
    begin_empty(o);
    if (is_idle(o) && is_usable(o) && saving_is_due(o, final)) save_recent(o, final, workers);
    if (is_idle(o) && needs_replay(o)) replay_until(o, clock_ticks() + REPLAY_STEP_MS, workers);
}

/* The first request after a restart should find the index complete.  A large file is left to a worker. */
static void catch_up(struct outcomes *o)
{
    const uint64_t end_ms = clock_ticks() + o->options.first_replay_ms;
    if (outcome_file_bytes(o->dir) > QUICK_OPEN_BYTES) return;
    start_opening(o, NULL);
    if (o->is_damaged) start_opening(o, NULL);
    begin_empty(o);
    while (is_idle(o) && needs_replay(o) && clock_ticks() < end_ms) replay_until(o, end_ms, NULL);
}

int outcomes_open(const struct outcomes_options *options, struct outcomes **out, struct dsdn_error *error)
{
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(dsdn_follow_engine(options->follow)));
    struct dsdn_store_info log;
    struct outcomes *o = calloc(1, sizeof *o);
    *out = NULL;
    if (!o) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the index of outcomes");
    o->options = *options;
    o->follow_first = o->recent_first = head->sequence;
    dsdn_store_info(dsdn_follow_store(options->follow), &log);
    memcpy(o->genesis, log.genesis, 32);
    const bool fits = snprintf(o->dir, sizeof o->dir, "%s/transactions", options->data) < (int)sizeof o->dir;
    const int rc = fits ? add_mark(o, head, error)
                        : dsdn_fail(error, DSDN_E_USAGE, "the path of the data directory is too long");
    if (rc) {
        free(o);
        return rc;
    }
    catch_up(o);
    *out = o;
    return DSDN_OK;
}

void outcomes_close(struct outcomes *o)
{
    if (!o) return;
    assert(!o->running);
    const uint64_t final = outcomes_view(o).final;
    if (is_usable(o) && is_confirmed(o) && final > o->recent_first) save_recent(o, final, NULL);
    outcome_file_close(o->file);
    if (o->is_damaged) (void)outcome_file_delete(o->dir, NULL);
    outcome_replay_end(&o->replay);
    outcome_rows_free(&o->recent);
    outcome_changes_free(&o->recent_changes);
    dsdn_buffer_free(&o->found);
    outcome_rows_free(&o->nonces);
    dsdn_buffer_free(&o->marks);
    free(o);
}

/* ---- questions ---- */

enum presence { CANNOT_TELL, ABSENT, PRESENT };

static enum presence find_in_file(struct outcomes *o, const uint8_t key[32], struct outcome_row *row)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (!o->recent_first) return ABSENT; /* every batch is in memory */
    if (!is_usable(o) || !is_confirmed(o)) return CANNOT_TELL;
    const int rc = outcome_file_get(o->file, key, row, &why);
    if (rc && rc != DSDN_E_NOT_FOUND) note_failure(o, &why);
    return !rc ? PRESENT : rc == DSDN_E_NOT_FOUND && !has_gap(o) ? ABSENT : CANNOT_TELL;
}

static enum presence find_row(struct outcomes *o, const uint8_t key[32], struct outcome_row *row)
{
    const struct outcome_row *recent = outcome_rows_find(&o->recent, key);
    if (recent) *row = *recent;
    return recent ? PRESENT : find_in_file(o, key, row);
}

bool outcomes_find(const struct outcomes_view *v, const uint8_t id[32], struct outcome_row *row)
{
    uint8_t key[32];
    if (find_row(v->outcomes, id, row) == PRESENT) return row->sequence < v->included;
    outcome_attempt_key(id, key);
    return find_row(v->outcomes, key, row) == PRESENT && row->sequence < v->included;
}

struct dsdn_view outcomes_changes(struct outcomes *o, uint64_t sequence, uint32_t bundle)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (sequence >= o->recent_first) return outcome_changes_find(&o->recent_changes, sequence, bundle);
    if (!is_usable(o) || !is_confirmed(o)) return (struct dsdn_view){};
    const int rc = outcome_file_get_changes(o->file, sequence, bundle, &o->found, &why);
    if (rc && rc != DSDN_E_NOT_FOUND) note_failure(o, &why);
    return rc ? (struct dsdn_view){} : (struct dsdn_view){o->found.bytes, o->found.len};
}

static struct dsdn_nonces final_nonces(const struct outcomes_view *v, const uint8_t author[32])
{
    const struct outcome_row *oldest = outcome_rows_find(&v->outcomes->nonces, author);
    return oldest ? oldest->nonces : dsdn_nonces_of(v->state, author);
}

static enum fate without_coverage(const struct outcomes *o)
{
    return o->cannot_replay ? FATE_UNKNOWN : FATE_REBUILDING;
}

/* The nonce is spent for good, and no batch of the log has used it for this transaction.  But the log may
 * begin too late. */
static enum fate judge_by_floor(struct outcomes *o, const struct transaction_terms *t)
{
    struct outcome_row floor;
    uint8_t key[32];
    if (!o->recent_first || !o->coverage.first) return FATE_NEVER_NONCE_USED;
    outcome_floor_key(t->author, key);
    const enum presence presence = find_in_file(o, key, &floor);
    if (presence == CANNOT_TELL) return without_coverage(o);
    return presence == PRESENT && dsdn_nonce_is_spent(floor.nonces, t->nonce) ? FATE_UNKNOWN
                                                                              : FATE_NEVER_NONCE_USED;
}

enum fate outcomes_fate(const struct outcomes_view *v, const struct transaction_terms *t,
                        struct outcome_row *row)
{
    struct outcomes *o = v->outcomes;
    /* outcomes_add has failed.  "Unknown" would let a client sign again what the pool has just accepted. */
    if (next_of(o) != dsdn_head(v->state)->sequence) return FATE_ARRIVING;
    const bool is_spent = dsdn_nonce_is_spent(dsdn_nonces_of(v->state, t->author), t->nonce);
    const enum presence presence = is_spent ? find_row(o, t->id, row) : ABSENT;
    if (presence == PRESENT)
        return row->sequence < v->final      ? FATE_FINAL
               : row->sequence < v->included ? FATE_INCLUDED
                                             : FATE_ARRIVING;
    if (is_spent && dsdn_nonce_is_spent(final_nonces(v, t->author), t->nonce))
        return presence == ABSENT ? judge_by_floor(o, t) : without_coverage(o);
    if (t->valid_until && v->final_time_ms > t->valid_until) return FATE_NEVER_EXPIRED;
    return is_spent ? FATE_DISPLACED : FATE_OPEN;
}
