/* reader.h: the thread that reads a log for its dashboard, follows it, and answers questions from what it has
 * read.
 *
 * It has a state of its own, so whoever asks never waits: questions go in, answers come out later.  While the
 * log is read for the first time they are answered between two batches, from its first second on. */
#ifndef DSDN_VIEWS_DASHBOARD_READER_H
#define DSDN_VIEWS_DASHBOARD_READER_H

#include "views/dashboard/history.h"
#include "views/event.h"

#include <pthread.h>

/* Where the log comes from.  Called on the reader's thread; `open` again after a rollback. */
struct dashboard_log {
    /* Gives an engine that stands before the first batch of a source.  They are the callee's, until `close`.
     */
    int (*open)(void *self, struct dsdn_engine **engine, struct dsdn_source **source,
                struct dsdn_error *error);
    void (*close)(void *self);
    /* How many batches cannot be rolled back; UINT64_MAX: it is not known.  NULL: likewise. */
    uint64_t (*settled)(void *self);
    void *self;
};

enum question_kind {
    QUESTION_STATE,     /* the figures behind batch `at` */
    QUESTION_COURSE,    /* the whole log in some hundred spans */
    QUESTION_EVENTS,    /* events up to `at`, the newest first */
    QUESTION_MONEY,     /* who earned and who pays, behind batch `at` */
    QUESTION_RECEIPTS,  /* the newest receipts of `key` */
    QUESTION_PAYMENTS,  /* as EVENTS, those behind the receipts of `key` */
    QUESTION_COMPUTING, /* what was to be computed, and what came of it, behind batch `at` */
    QUESTION_WORKS      /* as EVENTS, those behind the workloads of `key` */
};

#define QUESTION_WHERE_MAX 1024u
struct question {
    struct question *next;
    void *asker; /* the asking side's */
    enum question_kind kind;
    uint64_t at; /* UINT64_MAX: the newest batch */
    /* Of EVENTS: only those that name this id, which changed the row of the chunk that it may be of; and for
     * which the expression holds (log/filter.h).  Of MONEY and COMPUTING `where` is what to list: how its id
     * or label begins. */
    bool has_key;
    uint8_t key[32];
    char where[QUESTION_WHERE_MAX];

    struct dsdn_error error; /* the answer: code 0 and one JSON object, or why there is none */
    struct dsdn_text text;
};

struct reader {
    struct dashboard_log log;
    void (*told)(void *self); /* there are answers, or new batches; on the reader's thread */
    void *self;

    pthread_t thread;
    pthread_mutex_t mutex; /* of what follows */
    pthread_cond_t changed;
    struct question *asked, *answered; /* asked: the oldest first */
    uint64_t next, settled;            /* batches read; that cannot be rolled back */
    bool started, stopping;

    /* the thread's own */
    struct dsdn_engine *engine;
    struct dsdn_source *source;
    struct history *history;
    struct dsdn_prepared batch;  /* the newest one read */
    struct dsdn_prepared looked; /* the newest one looked up ... */
    struct dsdn_buffer buffer, looked_buffer;
    uint64_t looked_at, looked_first; /* ... its sequence, UINT64_MAX: none; and ordinal of its first event */
    bool moved;                       /* the source does not stand behind the newest batch */
    bool ended;                       /* nothing more will come, or `trouble` says why it cannot be read */
    struct dsdn_error trouble;
    uint64_t begun_ms; /* when reading began, by the monotonic clock */
};

/* reader_init makes a reader that does nothing until it is asked. */
void reader_init(struct reader *r, const struct dashboard_log *log, void (*told)(void *self), void *self);
/* reader_close waits for the thread.  Questions without an answer are in *left. */
void reader_close(struct reader *r, struct question **left);

/* reader_ask hands a question over, reader_answers takes all that have an answer.  The first question starts
 * the thread. False: there is none to be had. */
bool reader_ask(struct reader *r, struct question *q);
struct question *reader_answers(struct reader *r);
/* reader_next: how many batches were read; reader_settled: how many stay, UINT64_MAX when that is not known.
 */
uint64_t reader_next(struct reader *r);
uint64_t reader_settled(struct reader *r);

/* ---- between the files of this folder: on the reader's thread ---- */

/* reader_look reads a batch again, into r->looked, with its outcomes.  Errors of the source. */
int reader_look(struct reader *r, uint64_t sequence, struct dsdn_error *error);

/* overview.c */
int answer_state(struct reader *r, struct question *q, struct dsdn_error *error);
/* course.c */
int answer_course(struct reader *r, struct question *q, struct dsdn_error *error);
/* behind.c: events, and `refused`: the newest ones that were refused up to a point, as a member of an open
 * object. */
int answer_events(struct reader *r, struct question *q, struct dsdn_error *error);
int behind_refused(struct reader *r, const struct point *p, struct dsdn_text *t, struct dsdn_error *error);
/* income.c, payments.c */
int answer_money(struct reader *r, struct question *q, struct dsdn_error *error);
int answer_receipts(struct reader *r, struct question *q, struct dsdn_error *error);
/* workloads.c */
int answer_computing(struct reader *r, struct question *q, struct dsdn_error *error);

#endif
