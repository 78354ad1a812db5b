#include "views/dashboard/reader.h"

#include "roles/dsdn.h"

#include <stdlib.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { LOOK_MS = 200, TELL_EVERY = 256, NICE = 10, FIRST_MS = 1000 };

static uint64_t now_ms(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

/* ---- the log ---- */

static void shut(struct reader *r)
{
    history_free(r->history);
    if (r->engine || r->source) r->log.close(r->log.self);
    r->history = NULL;
    r->engine = NULL;
    r->source = NULL;
    r->looked_at = UINT64_MAX;
}

static int begin(struct reader *r, struct dsdn_error *error)
{
    int rc = r->log.open(r->log.self, &r->engine, &r->source, error);
    if (!rc && dsdn_engine_catalogue(r->engine) != &dsdn_catalogue)
        rc = dsdn_fail(error, DSDN_E_USAGE, "this network has no files and nodes to show");
    if (!rc) rc = history_new(&r->history, r->engine, error);
    r->moved = false;
    r->begun_ms = now_ms();
    return rc;
}

static int read_batch(struct reader *r, struct dsdn_error *error)
{
    struct dsdn_record record;
    int rc = r->moved ? dsdn_source_seek(r->source, dsdn_head(dsdn_engine_state(r->engine))->sequence, error)
                      : DSDN_OK;
    if (rc == DSDN_E_NOT_FOUND) return DSDN_E_AGAIN; /* an archive has no place behind its end */
    if (rc) return rc;
    r->moved = false;
    rc = dsdn_source_next(r->source, &r->buffer, &record, error);
    if (!rc) rc = dsdn_record_check(&record, error);
    if (!rc)
        rc = dsdn_prepare(&r->batch, &dsdn_catalogue, dsdn_engine_seed(r->engine), record.batch, record.len,
                          error);
    if (!rc) rc = dsdn_engine_judge(r->engine, &r->batch, &dsdn_certificate_verified, error);
    if (!rc) rc = dsdn_engine_apply(r->engine, &r->batch, error);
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
    if (rc == DSDN_E_AGAIN) return false;
    if (rc == DSDN_E_CHAIN && r->history && r->history->point_cnt) { /* it was rolled back: another log now */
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
            rc = dsdn_prepare(&r->looked, &dsdn_catalogue, dsdn_engine_seed(r->engine), record.batch,
                              record.len, error);
        if (rc || at == sequence) break;
        r->looked_first += r->looked.op_cnt;
    }
    if (rc) return rc;
    for (uint32_t i = 0; i < r->looked.op_cnt; i++)
        r->looked.outcomes[i] = history_outcome(r->history, sequence, i);
    r->looked_at = sequence;
    return DSDN_OK;
}

/* ---- questions ---- */

static void answer(struct reader *r, struct question *q)
{
    static int (*const answers[])(struct reader *, struct question *, struct dsdn_error *) = {
        [QUESTION_STATE] = answer_state,   [QUESTION_COURSE] = answer_course,
        [QUESTION_EVENTS] = answer_events, [QUESTION_PAYMENTS] = answer_events,
        [QUESTION_WORKS] = answer_events,  [QUESTION_COMPUTING] = answer_computing,
        [QUESTION_MONEY] = answer_money,   [QUESTION_RECEIPTS] = answer_receipts};
    int rc = DSDN_OK;
    if (!r->history || !r->history->point_cnt) {
        if (r->trouble.code)
            q->error = r->trouble;
        else
            dsdn_fail(&q->error, DSDN_E_AGAIN, "no batch of the log has been read yet");
        rc = q->error.code;
    }
    if (!rc) rc = answers[q->kind](r, q, &q->error);
    if (!rc) rc = dsdn_text_status(&q->text, &q->error);
    if (rc) dsdn_text_free(&q->text);
}

/* The first question that the batches before `next` can answer, taken out of the line; NULL: none.  One about a later batch
 * waits until that is read, or the log's end is reached. */
static struct question *take_question(struct reader *r, uint64_t next)
{
    struct question **at = &r->asked, *q;
    while (*at && (!next || ((*at)->at != UINT64_MAX && (*at)->at >= next))) at = &(*at)->next;
    q = *at;
    if (q) *at = q->next;
    return q;
}

/* With the mutex; it is free while an answer is made.  next UINT64_MAX: there is no more to read now. */
static void answer_all(struct reader *r, uint64_t next)
{
    struct question *q;
    while (!r->stopping && (q = take_question(r, next)) != NULL) {
        pthread_mutex_unlock(&r->mutex);
        answer(r, q);
        pthread_mutex_lock(&r->mutex);
        q->next = r->answered;
        r->answered = q;
        r->told(r->self);
    }
}

static void rest(struct reader *r)
{
    struct timespec until;
    clock_gettime(CLOCK_REALTIME, &until);
    until.tv_nsec += LOOK_MS * 1000000L;
    until.tv_sec += until.tv_nsec / 1000000000L;
    until.tv_nsec %= 1000000000L;
    if (!r->asked && !r->stopping) pthread_cond_timedwait(&r->changed, &r->mutex, &until);
}

static void *run(void *self)
{
    struct reader *r = self;
    setpriority(PRIO_PROCESS, (id_t)syscall(SYS_gettid), NICE); /* the program's own work comes first */
    pthread_mutex_lock(&r->mutex);
    while (!r->stopping) {
        pthread_mutex_unlock(&r->mutex);
        bool more = !r->ended && read_on(r);
        uint64_t next = r->history && r->history->point_cnt ? r->history->now.sequence + 1 : 0;
        uint64_t settled = !more && r->source && r->log.settled ? r->log.settled(r->log.self) : UINT64_MAX;
        pthread_mutex_lock(&r->mutex);
        if (!more) r->settled = settled;
        bool tell = next != r->next && (!more || next % TELL_EVERY == 0);
        if (tell) {
            r->next = next;
            r->told(r->self);
        }
        /* A log that is read within a second is never shown in part. */
        if (!more || now_ms() - r->begun_ms >= FIRST_MS) answer_all(r, more ? next : UINT64_MAX);
        if (!more) rest(r);
    }
    pthread_mutex_unlock(&r->mutex);
    shut(r);
    return NULL;
}

/* ---- the asking side ---- */

void reader_init(struct reader *r, const struct dashboard_log *log, void (*told)(void *self), void *self)
{
    *r = (struct reader){
        .log = *log, .told = told, .self = self, .settled = UINT64_MAX, .looked_at = UINT64_MAX};
    pthread_mutex_init(&r->mutex, NULL);
    pthread_cond_init(&r->changed, NULL);
}

void reader_close(struct reader *r, struct question **left)
{
    pthread_mutex_lock(&r->mutex);
    r->stopping = true;
    pthread_cond_signal(&r->changed);
    pthread_mutex_unlock(&r->mutex);
    if (r->started) pthread_join(r->thread, NULL);
    struct question **end = &r->answered;
    while (*end) end = &(*end)->next;
    *end = r->asked;
    *left = r->answered;
    pthread_mutex_destroy(&r->mutex);
    pthread_cond_destroy(&r->changed);
    dsdn_prepared_free(&r->batch);
    dsdn_prepared_free(&r->looked);
    dsdn_buffer_free(&r->buffer);
    dsdn_buffer_free(&r->looked_buffer);
}

bool reader_ask(struct reader *r, struct question *q)
{
    if (!r->started) r->started = pthread_create(&r->thread, NULL, run, r) == 0;
    if (!r->started) return false;
    pthread_mutex_lock(&r->mutex);
    struct question **end = &r->asked;
    while (*end) end = &(*end)->next;
    q->next = NULL;
    *end = q;
    pthread_cond_signal(&r->changed);
    pthread_mutex_unlock(&r->mutex);
    return true;
}

struct question *reader_answers(struct reader *r)
{
    pthread_mutex_lock(&r->mutex);
    struct question *all = r->answered;
    r->answered = NULL;
    pthread_mutex_unlock(&r->mutex);
    return all;
}

static uint64_t peek(struct reader *r, const uint64_t *number)
{
    pthread_mutex_lock(&r->mutex);
    uint64_t seen = *number;
    pthread_mutex_unlock(&r->mutex);
    return seen;
}

uint64_t reader_next(struct reader *r)
{
    return peek(r, &r->next);
}

uint64_t reader_settled(struct reader *r)
{
    return peek(r, &r->settled);
}
