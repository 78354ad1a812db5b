/* reader.h: reads a log for its dashboard, follows it, and answers requests from what it has read.
 *
 * The reader has a state of its own.  The work is a series of jobs (net/workers.h), one at a time: each takes the
 * waiting requests, reads for a short while, and returns the answers to the loop.  The loop never waits. */
#ifndef DSDN_VIEWS_DASHBOARD_READER_H
#define DSDN_VIEWS_DASHBOARD_READER_H

#include "views/dashboard/history.h"
#include "net/workers.h"
#include "views/event.h"
#include "views/explorer/explorer.h"

/* Where the log comes from.  Called by the jobs; `open` again after a rollback. */
struct dashboard_log {
    /* Gives an engine that stands before the first batch of a source.  They are the callee's, until `close`.
     */
    int (*open)(void *self, struct dsdn_engine **engine, struct dsdn_source **source,
                struct dsdn_error *error);
    void (*close)(void *self);
    /* How many batches cannot be rolled back; UINT64_MAX: it is not known.  NULL: likewise. */
    uint64_t (*settled)(void *self);
    void *self;
    const char *scratch; /* directory for the explorer's index */
    /* Judges a batch before the engine gets it; the log is then read without waiting for a request.  NULL: it is verified already. */
    int (*check)(void *self, const struct dsdn_record *record, struct dsdn_error *error);
};

enum question_kind {
    QUESTION_STATE,     /* the figures behind batch `at` */
    QUESTION_COURSE,    /* the whole log in some hundred spans */
    QUESTION_EVENTS,    /* events up to `at`, the newest first */
    QUESTION_MONEY,     /* who earned and who pays, behind batch `at` */
    QUESTION_RECEIPTS,  /* the newest receipts of `key` */
    QUESTION_PAYMENTS,  /* as EVENTS, those behind the receipts of `key` */
    QUESTION_COMPUTING, /* what was to be computed, and what came of it, behind batch `at` */
    QUESTION_WORKS,     /* as EVENTS, those behind the workloads of `key` */
    QUESTION_CATALOGUE, /* its name, its pages and the unit of its time */
    QUESTION_TABLES,    /* the tables, and one page of the rows of `table` */
    QUESTION_ROWS,      /* the rows that a catalogue's own page shows, behind batch `at` */
    QUESTION_EXPLORER   /* `explorer`, as of the newest batch */
};

#define QUESTION_WHERE_MAX 1024u
#define QUESTION_TABLE_MAX 96u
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
    /* For TABLES: only rows whose key text starts with `where`, and whose key is greater than `after`. */
    char table[QUESTION_TABLE_MAX], after[QUESTION_WHERE_MAX];
    bool has_after;
    struct explorer_query explorer;

    struct dsdn_error error; /* the answer: code 0 and one JSON object, or why there is none */
    struct dsdn_text text;
    uint64_t position; /* batches in the state that it describes */
};

struct reader {
    struct dashboard_log log;
    void (*wake)(void *self); /* a job has ended: call reader_poll.  Called on the job's thread */
    void *self;

    /* the loop's */
    struct workers *workers;           /* NULL before the first request */
    struct question *asked, *answered; /* asked: the oldest first */
    uint64_t next, settled;            /* batches read; final ones, or UINT64_MAX if that is not known */
    bool running;

    /* the job's, while one is running */
    struct work_item item;
    struct question *taken, *made; /* not answered yet; answered by this job */
    bool more;                     /* the job stopped before the end of the log */
    uint64_t found_settled;
    struct dsdn_engine *engine;
    struct dsdn_source *source;
    struct history *history;
    struct explorer *explorer;     /* NULL: the catalogue has none, or ... */
    struct dsdn_error no_explorer; /* ... its index could not be created */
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
void reader_init(struct reader *r, const struct dashboard_log *log, void (*wake)(void *self), void *self);
/* reader_close waits for the job.  Questions without an answer are in *left. */
void reader_close(struct reader *r, struct question **left);

/* reader_start begins to read the log, if nothing has done so yet.  reader_ask does that, and queues a request. */
int reader_start(struct reader *r, struct dsdn_error *error);
int reader_ask(struct reader *r, struct question *q, struct dsdn_error *error);
/* reader_poll collects the job that has ended, starts the next if there is work, and returns the answers. */
struct question *reader_poll(struct reader *r);
/* reader_follow looks for new batches.  Call it every READER_FOLLOW_MS. */
void reader_follow(struct reader *r);
enum { READER_FOLLOW_MS = 200 };

/* ---- between the files of this folder: in a job ---- */

/* reader_look reads a batch again, into r->looked, with its outcomes.  Errors of the source. */
int reader_look(struct reader *r, uint64_t sequence, struct dsdn_error *error);

/* overview.c */
int answer_state(struct reader *r, struct question *q, struct dsdn_error *error);
/* course.c */
int answer_course(struct reader *r, struct question *q, struct dsdn_error *error);
/* behind.c: events, and `refused`: the newest ones that were refused up to a point, as a member of an open
 * object. */
int answer_events(struct reader *r, struct question *q, struct dsdn_error *error);
void behind_refused(struct reader *r, const struct point *p, struct dsdn_text *t);
/* income.c, payments.c */
int answer_money(struct reader *r, struct question *q, struct dsdn_error *error);
int answer_receipts(struct reader *r, struct question *q, struct dsdn_error *error);
/* tables.c */
int answer_catalogue(struct reader *r, struct question *q, struct dsdn_error *error);
int answer_tables(struct reader *r, struct question *q, struct dsdn_error *error);
/* rows.c */
int answer_rows(struct reader *r, struct question *q, struct dsdn_error *error);
/* workloads.c */
int answer_computing(struct reader *r, struct question *q, struct dsdn_error *error);

#endif
