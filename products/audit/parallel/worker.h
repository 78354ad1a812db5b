/* worker.h: one range, in a child process.
 *
 * Reducers assume a state that reducers have made.  On a forged one they may crash, loop or use any amount of
 * memory, so they do not run in the process that gives the verdict.  A worker starts at one point and reports
 * at each later one.  It never decides to stop: it runs until the log ends or it is killed. */
#ifndef DSDN_AUDIT_PARALLEL_WORKER_H
#define DSDN_AUDIT_PARALLEL_WORKER_H

#include "products/audit/parallel/division.h"

#include <sys/types.h>

#define WORKER_CONTAINER SIZE_MAX /* in place of a point: the worker runs input_check */

#define WORKER_REACHES_BACK "a header was published for a batch of an earlier range"

enum { WORKER_HOME_MAX = 4000, WORKER_NAME_CAP = 40 };

/* For a head start: a worker's follower at a joint, or at the last height. */
struct stop {
    struct dsdn_origin header; /* height 0: it has read none */
    struct dsdn_fork_root settled;
    uint64_t header_cnt, known_from, least_lag; /* of its struct signed_headers */
};

enum news_kind {
    NEWS_PROGRESS,
    NEWS_JOINT, /* the range up to `point` can be read, and the worker waits; the first is at its own point */
    NEWS_NO_JOINT,   /* its follower is not at rest at `point` */
    NEWS_OTHER_ROOT, /* its state at `point` is not the claimed one */
    /* The last news: */
    NEWS_FINISHED,    /* the range and the last state can be read */
    NEWS_UNUSABLE,    /* the checkpoint cannot be loaded */
    NEWS_UNREACHABLE, /* no mirror delivers a day */
    NEWS_FAILED,
};

struct news {
    enum news_kind kind;
    size_t point;
    struct days_checkpoint at; /* its state, without bytes and root */
    struct dsdn_error error;
    struct stop stop;      /* NEWS_JOINT, NEWS_FINISHED */
    struct da_facts facts; /* NEWS_FINISHED */
};

struct worker_process {
    pid_t pid; /* 0: it does not run */
    int socket;
    const char *home; /* a temporary directory that all workers share */
    size_t point;
};

/* ---- in the parent ---- */

/* Set `home` and `point` first. */
int worker_start(struct worker_process *p, struct division *d, unsigned jobs, struct dsdn_error *error);
/* When the socket is readable.  A worker that has died gives NEWS_FAILED. */
void worker_hear(const struct worker_process *p, struct news *news);
void worker_continue(const struct worker_process *p);
void worker_kill(struct worker_process *p);
/* Only the files "range", "state", "batches" and "warnings" remain. */
void worker_remove_scratch(const struct worker_process *p);

const char *worker_file(const struct worker_process *p, const char *name, char path[DSDN_CHECKPOINT_PATH]);
/* Replaces *range, unless it fails. */
int worker_read_range(const struct worker_process *p, struct range *range, struct dsdn_error *error);

/* ---- in the child ---- */

struct range_worker {
    struct worker_process process;
    struct division *division;
    struct input input;
    const char *scratch, *checkpoint; /* a directory; a file, or NULL at the start of the log */
    struct news news;
    enum news_kind failure; /* what an error means at present */
    uint64_t told_ms;
};

void worker_progress(void *worker, const struct dsdn_engine *engine);
/* Reports a range that ends at a point. */
int worker_arrive(struct range_worker *w, size_t point, const struct range *range, struct dsdn_error *error);

/* worker_heights.c: derives the range from Celestia's proofs, and writes the last state. */
int worker_follow(struct range_worker *w, struct range *range, const char *state, struct dsdn_error *error);

#endif
