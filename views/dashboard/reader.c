#include "views/dashboard/reader.h"

#include "net/clock.h"

#include <stdlib.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { THREADS = 2, JOB_MS = 100, NICE = 10, FIRST_MS = 1000 };

/* ---- the log ---- */

static void shut(struct reader *r)
{
    history_free(r->history);
    explorer_free(r->explorer);
    if (r->engine || r->source) r->log.close(r->log.self);
    r->history = NULL;
    r->explorer = NULL;
    r->engine = NULL;
    r->source = NULL;
    r->looked_at = UINT64_MAX;
}

static int read_again(void *self, uint64_t sequence, const struct dsdn_prepared **batch, struct dsdn_error *error)
{
    struct reader *r = self;
    *batch = &r->looked;
    return reader_look(r, sequence, error);
}

static int begin(struct reader *r, struct dsdn_error *error)
{
    int rc = r->log.open(r->log.self, &r->engine, &r->source, error);
    if (!rc) rc = history_new(&r->history, r->engine, error);
    if (!rc && catalogue_has(dsdn_engine_catalogue(r->engine), CATALOGUE_EXPLORER)) /* the other pages work without it */
        (void)explorer_new(&(struct explorer_options){r->log.scratch, read_again, r}, r->engine, &r->explorer, &r->no_explorer);
    r->moved = false;
    r->begun_ms = clock_ticks();
    return rc;
}

static int read_record(struct reader *r, struct dsdn_record *record, struct dsdn_error *error)
{
    int rc = r->moved ? dsdn_source_seek(r->source, dsdn_head(dsdn_engine_state(r->engine))->sequence, error)
                      : DSDN_OK;
    if (rc == DSDN_E_NOT_FOUND) return DSDN_E_AGAIN; /* an archive has no place behind its end */
    if (rc) return rc;
    r->moved = false;
    return dsdn_source_next(r->source, &r->buffer, record, error);
}

/* ROLLED_BACK: the log must be opened again. */
static int read_batch(struct reader *r, struct dsdn_error *error)
{
    struct dsdn_record record;
    int rc = read_record(r, &record, error);
    if (rc == DSDN_E_CHAIN && r->history->point_cnt) return DSDN_E_ROLLED_BACK; /* it was pruned beyond its reader */
    if (!rc) rc = dsdn_record_check(&record, error);
    if (!rc && r->log.check) rc = r->log.check(r->log.self, &record, error);
    if (!rc)
        rc = dsdn_prepare(&r->batch, dsdn_engine_catalogue(r->engine), dsdn_engine_seed(r->engine), record.batch,
                          record.len, error);
    if (!rc) rc = dsdn_engine_judge(r->engine, &r->batch, &dsdn_certificate_verified, error);
    if (!rc) rc = r->explorer ? explorer_apply(r->explorer, &r->batch, error) : dsdn_engine_apply(r->engine, &r->batch, error);
    return rc ? rc : history_batch(r->history, r->engine, &r->batch, error);
}

/* One step of reading; false: there is nothing to read now. */
static bool read_on(struct reader *r)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    int rc = r->history ? read_batch(r, &error) : begin(r, &error);
    if (!rc) {
        r->trouble.code = 0;
        return true;
    }
    if (rc == DSDN_E_AGAIN) {
        if (!r->moved) r->trouble.code = 0; /* the log was read to its end */
        return false;
    }
    if (rc == DSDN_E_ROLLED_BACK) {
        shut(r);
        return false;
    }
    r->trouble = error;
    r->ended = dsdn_error_exit(rc) != 2 || rc == DSDN_E_NO_MEMORY; /* files may be there again, or be free */
    r->moved = r->history != NULL;
    return false;
}

/* From the point before on, to know the ordinals of its events. */
int reader_look(struct reader *r, uint64_t sequence, struct dsdn_error *error)
{
    struct dsdn_record record;
    uint32_t number;
    if (sequence == r->looked_at) return DSDN_OK;
    const struct point *before =
        sequence > r->history->first ? history_find(r->history, sequence - 1, &number) : NULL;
    if (before && before->sequence >= sequence) before = NULL;
    uint64_t at = before ? before->sequence + 1 : r->history->first;
    r->looked_first = before ? before->events : r->history->first_event;
    r->looked_at = UINT64_MAX;
    r->moved = true;
    int rc = dsdn_source_seek(r->source, at, error);
    for (; !rc; at++) {
        rc = dsdn_source_next(r->source, &r->looked_buffer, &record, error);
        if (!rc)
            rc = dsdn_prepare(&r->looked, dsdn_engine_catalogue(r->engine), dsdn_engine_seed(r->engine),
                              record.batch, record.len, error);
        if (rc || at == sequence) break;
        r->looked_first += r->looked.op_cnt;
    }
    if (!rc) rc = dsdn_prepare_hashes(&(struct dsdn_prepared *){&r->looked}, 1, DSDN_CHECK_BODY | DSDN_CHECK_EVENT_IDS, error);
    if (rc) return rc;
    for (uint32_t i = 0; i < r->looked.op_cnt; i++)
        r->looked.outcomes[i] = history_outcome(r->history, sequence, i);
    r->looked_at = sequence;
    return DSDN_OK;
}

/* ---- questions ---- */

static int answer_explorer(struct reader *r, struct question *q, struct dsdn_error *error)
{
    if (!r->explorer && !dsdn_engine_catalogue(r->engine)->loaded && explorer_cost(&q->explorer) == EXPLORER_STATE)
        return explorer_answer_state(dsdn_engine_state(r->engine), &q->explorer, &q->text, error);
    if (!r->explorer) return dsdn_fail(error, DSDN_E_IO, "%s", r->no_explorer.message);
    int rc = explorer_answer(r->explorer, &q->explorer, &q->text, error);
    if (rc != DSDN_E_NOT_FOUND || !r->more) return rc;
    return dsdn_fail(error, DSDN_E_AGAIN, "not found up to batch %llu; the rest of the log is still being read",
                     (unsigned long long)r->history->now.sequence);
}

static void answer(struct reader *r, struct question *q)
{
    static const struct {
        int (*answer)(struct reader *r, struct question *q, struct dsdn_error *error);
        enum catalogue_page page; /* 0: every catalogue answers it */
    } kinds[] = {[QUESTION_CATALOGUE] = {answer_catalogue, 0},
                 [QUESTION_COURSE] = {answer_course, 0},
                 [QUESTION_EVENTS] = {answer_events, 0},
                 [QUESTION_TABLES] = {answer_tables, 0},
                 [QUESTION_ROWS] = {answer_rows, 0},
                 [QUESTION_STATE] = {answer_state, CATALOGUE_STORAGE},
                 [QUESTION_MONEY] = {answer_money, CATALOGUE_MONEY},
                 [QUESTION_RECEIPTS] = {answer_receipts, CATALOGUE_MONEY},
                 [QUESTION_PAYMENTS] = {answer_events, CATALOGUE_MONEY},
                 [QUESTION_COMPUTING] = {answer_computing, CATALOGUE_COMPUTING},
                 [QUESTION_WORKS] = {answer_events, CATALOGUE_COMPUTING},
                 [QUESTION_EXPLORER] = {answer_explorer, CATALOGUE_EXPLORER}};
    int rc = DSDN_OK;
    if (!r->history || !r->history->point_cnt) {
        if (r->trouble.code)
            q->error = r->trouble;
        else
            dsdn_fail(&q->error, DSDN_E_AGAIN, "no batch of the log has been read yet");
        rc = q->error.code;
    }
    enum catalogue_page page = kinds[q->kind].page;
    if (!rc && page && !catalogue_has(dsdn_engine_catalogue(r->engine), page))
        rc = dsdn_fail(&q->error, DSDN_E_USAGE, "catalogue %s has no such page; see dashboard/catalogue",
                       dsdn_engine_catalogue(r->engine)->name);
    if (!rc) rc = kinds[q->kind].answer(r, q, &q->error);
    if (!rc) rc = dsdn_text_status(&q->text, &q->error);
    if (rc) dsdn_text_free(&q->text);
}

static uint64_t batches_read(const struct reader *r)
{
    return r->history && r->history->point_cnt ? r->history->now.sequence + 1 : 0;
}

static uint64_t position_of(const struct reader *r, const struct question *q)
{
    uint32_t number;
    bool is_newest = q->kind == QUESTION_EXPLORER || q->kind == QUESTION_COURSE || q->at >= batches_read(r);
    return is_newest ? batches_read(r) : history_find(r->history, q->at, &number)->sequence + 1;
}

static void append(struct question **list, struct question *more)
{
    while (*list) list = &(*list)->next;
    *list = more;
}

/* A request about a later batch waits until that batch is read or the log ends.  Other requests wait up to
 * FIRST_MS, so that a log that is read quickly is never shown in part. */
static bool can_answer(const struct reader *r, const struct question *q)
{
    uint64_t next = batches_read(r);
    if (!r->more) return true;
    return next && (q->at == UINT64_MAX || q->at < next) && clock_ticks() - r->begun_ms >= FIRST_MS;
}

/* ---- the job ---- */

static struct reader *reader_of(struct work_item *item)
{
    return (struct reader *)(void *)((char *)item - offsetof(struct reader, item));
}

static void run_job(struct work_item *item)
{
    struct reader *r = reader_of(item);
    uint64_t end = clock_ticks() + JOB_MS;
    setpriority(PRIO_PROCESS, (id_t)syscall(SYS_gettid), NICE); /* the pool is ours; the program comes first */
    do r->more = !r->ended && read_on(r);
    while (r->more && clock_ticks() < end);
    if (!r->more) r->found_settled = r->source && r->log.settled ? r->log.settled(r->log.self) : UINT64_MAX;
    for (struct question **at = &r->taken; *at;) {
        struct question *q = *at;
        if (!can_answer(r, q)) {
            at = &q->next;
            continue;
        }
        *at = q->next;
        q->position = position_of(r, q);
        answer(r, q);
        q->next = NULL;
        append(&r->made, q);
    }
}

/* ---- the loop ---- */

static void start_job(struct reader *r)
{
    if (r->running || !r->workers) return;
    append(&r->taken, r->asked);
    r->asked = NULL;
    r->running = true;
    workers_add(r->workers, WORK_USER, &r->item);
}

static void job_done(struct work_item *item)
{
    struct reader *r = reader_of(item);
    r->running = false;
    append(&r->answered, r->made);
    r->made = NULL;
    r->next = batches_read(r);
    r->settled = r->found_settled;
}

void reader_init(struct reader *r, const struct dashboard_log *log, void (*wake)(void *self), void *self)
{
    *r = (struct reader){.log = *log,
                         .wake = wake,
                         .self = self,
                         .settled = UINT64_MAX,
                         .item = {.run = run_job, .done = job_done},
                         .found_settled = UINT64_MAX,
                         .looked_at = UINT64_MAX};
}

void reader_close(struct reader *r, struct question **left)
{
    workers_free(r->workers);
    shut(r);
    *left = r->answered;
    append(left, r->taken);
    append(left, r->asked);
    dsdn_prepared_free(&r->batch);
    dsdn_prepared_free(&r->looked);
    dsdn_buffer_free(&r->buffer);
    dsdn_buffer_free(&r->looked_buffer);
}

static int make_workers(struct reader *r, struct dsdn_error *error)
{
    return r->workers ? DSDN_OK : workers_new(THREADS, r->wake, r->self, &r->workers, error);
}

int reader_start(struct reader *r, struct dsdn_error *error)
{
    int rc = make_workers(r, error);
    if (!rc) start_job(r);
    return rc;
}

int reader_ask(struct reader *r, struct question *q, struct dsdn_error *error)
{
    int rc = make_workers(r, error);
    if (rc) return rc;
    q->next = NULL;
    append(&r->asked, q);
    start_job(r);
    return DSDN_OK;
}

struct question *reader_poll(struct reader *r)
{
    if (r->workers) workers_done(r->workers);
    if (!r->running && (r->more || r->asked)) start_job(r);
    struct question *all = r->answered;
    r->answered = NULL;
    return all;
}

void reader_follow(struct reader *r)
{
    start_job(r);
}
