/* program.h: what dsdn-mirror joins: a log, an engine that goes through it, and the tables.
 *
 * Two threads.  The first one answers HTTP, the service manager and signals.  The other one, in work.c, does
 * everything else and may wait for a disk or a database as long as it takes; what the first one tells about
 * it is a copy under `sharing`. */
#ifndef DSDN_SERVICES_MIRROR_PROGRAM_H
#define DSDN_SERVICES_MIRROR_PROGRAM_H

#include "net/clock.h"
#include "services/host/follower.h"
#include "services/host/health.h"
#include "net/loop.h"
#include "services/mirror/feed.h"
#include "services/mirror/options.h"
#include "net/server.h"
#include "sinks/mirror/mirror.h"

#include <pthread.h>

/* What is told by HTTP. */
struct shown {
    struct health health;
    struct dsdn_mirror_counts tables;
    uint64_t next, settled, height; /* of the log: as far as it is known here */
    uint64_t loads;                 /* times that all rows were compared */
    uint64_t looked_ms;             /* when the worker wrote this */
};

struct program {
    const struct options *options;
    struct dsdn_lines lines;
    struct loop loop;
    struct dsdn_server *server;
    uint64_t watchdog_ms, watched_ms;

    pthread_t worker;
    volatile sig_atomic_t stopped; /* set by the first thread ... */
    volatile sig_atomic_t ended;   /* ... and by the worker, with how it ended: */
    int rc;
    struct dsdn_error error;
    pthread_mutex_t sharing;
    struct shown shown;
    uint8_t genesis[32];

    /* The worker's own. */
    struct follower follower;
    struct coordinators coordinators; /* cnt 0: started without --coordinator */ /* with --log: none */
    char dir[4096];           /* its log */
    struct feed feed;         /* open until the tables are where the follower is ... */
    bool live;                /* ... and from then on its own state is theirs: */
    uint64_t live_next;       /* the batch that comes next; another one means that the log was rolled back */
    struct dsdn_error late;   /* what went wrong while batches were applied */
    struct dsdn_mirror *mirror;
    struct dsdn_trouble reading, database;
    struct shown now;
    bool caught_up; /* the log was read up to the newest block once */
    bool begun;     /* feed and tables stand at the same batch */
    bool whole;     /* ... and all rows will be compared */
    uint32_t forks; /* times in a row that the log was another one */
    uint64_t pause_ms, retry_ms, checked_ms;
};

/* work.c: opening tells what is wrong with options and log; then work_run goes on until it is stopped or
 * done. */
int work_open(struct program *p, struct dsdn_error *error);
int work_run(struct program *p, struct dsdn_error *error);
void work_close(struct program *p);

/* answer.c: HTTP. */
int answer_open(struct program *p, struct dsdn_error *error);

#endif
