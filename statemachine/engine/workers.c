#include "statemachine/workers.h"

#include "log/machine.h"

#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <time.h>

enum { KEYS = 1 << 14 };
enum { DONE, QUEUED, RUNNING };

struct worker {
    struct dsdn_workers *all;
    struct dsdn_key_cache *cache;
    pthread_t thread;
};

/* One mutex guards the queue and the states of tasks; the work is outside it. */
struct dsdn_workers {
    pthread_mutex_t mutex;
    pthread_cond_t added, finished;
    struct dsdn_task queue; /* the head of a circular list */
    struct dsdn_key_pool *keys;
    unsigned jobs, started; /* started: threads, the owner's included */
    unsigned idle;          /* threads that wait for `added` */
    bool in_serial, stopping, no_more_threads;
    struct worker workers[]; /* the first is the owner */
};

/* ---- time ---- */

static _Thread_local uint64_t task_ns;

static uint64_t thread_ns(void)
{
#if defined(CLOCK_THREAD_CPUTIME_ID) && !defined(__wasm__)
    struct timespec t;
    if (!clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t)) return (uint64_t)t.tv_sec * 1000000000u + (uint64_t)t.tv_nsec;
#endif
    return 0;
}

uint64_t dsdn_workers_serial_ns(void)
{
    return thread_ns() - task_ns;
}

/* ---- with the mutex held ---- */

static void unlink_task(struct dsdn_task *task)
{
    task->before->after = task->after;
    task->after->before = task->before;
}

static void run(struct worker *self, struct dsdn_task *task)
{
    struct dsdn_workers *w = self->all;
    bool owner = self == w->workers;
    unlink_task(task);
    task->state = RUNNING;
    w->in_serial |= task->serial;
    pthread_mutex_unlock(&w->mutex);
    uint64_t begun = owner ? thread_ns() : 0;
    task->run(task, self->cache);
    if (owner) task_ns += thread_ns() - begun;
    pthread_mutex_lock(&w->mutex);
    task->state = DONE;
    if (task->serial) {
        w->in_serial = false;
        pthread_cond_signal(&w->added);
    }
    pthread_cond_signal(&w->finished);
}

/* The first task that may run now, or NULL. */
static struct dsdn_task *runnable(struct dsdn_workers *w)
{
    struct dsdn_task *task = w->queue.after;
    while (task != &w->queue && task->serial && w->in_serial) task = task->after;
    return task == &w->queue ? NULL : task;
}

static void *work(void *argument)
{
    struct worker *self = argument;
    struct dsdn_workers *w = self->all;
    pthread_mutex_lock(&w->mutex);
    while (!w->stopping) {
        struct dsdn_task *task = runnable(w);
        if (task) {
            run(self, task);
            continue;
        }
        w->idle++;
        pthread_cond_wait(&w->added, &w->mutex);
        w->idle--;
    }
    pthread_mutex_unlock(&w->mutex);
    return NULL;
}

static bool give_cache(struct dsdn_workers *w, struct worker *worker)
{
#ifdef __wasm__
    const uint32_t keys = KEYS / w->jobs; /* all threads share 4 GiB of addresses with the state */
#else
    const uint32_t keys = KEYS;
#endif
    *worker = (struct worker){.all = w, .cache = dsdn_key_cache_new(keys)};
    if (worker->cache) dsdn_key_cache_share(worker->cache, w->keys);
    return worker->cache != NULL;
}

/* The threads take no signals: those are for the owner, which may block them only later. */
static void start_threads(struct dsdn_workers *w)
{
    w->no_more_threads = true;
#ifndef __wasm__
    sigset_t all;
    pthread_attr_t without_signals;
    sigfillset(&all);
    if (pthread_attr_init(&without_signals)) return;
    (void)pthread_attr_setsigmask_np(&without_signals, &all);
#endif
    for (; w->started < w->jobs; w->started++) {
        struct worker *worker = &w->workers[w->started];
        if (!give_cache(w, worker) || pthread_create(&worker->thread, &without_signals, work, worker)) break;
    }
#ifndef __wasm__
    pthread_attr_destroy(&without_signals);
#endif
}

static void insert(struct dsdn_workers *w, struct dsdn_task *task, bool first)
{
    pthread_mutex_lock(&w->mutex);
    task->before = first ? &w->queue : w->queue.before;
    task->after = task->before->after;
    task->before->after = task->after->before = task;
    task->state = QUEUED;
#ifdef __wasm__
    if (task->serial && w->jobs > 1) run(w->workers, task); /* these read the source, which only the owner can (products/audit/browser/threads.c) */
#endif
    if (!w->no_more_threads && w->queue.after != w->queue.before) start_threads(w);
    if (w->idle) pthread_cond_signal(&w->added);
    pthread_cond_signal(&w->finished); /* an owner that waits can help */
    pthread_mutex_unlock(&w->mutex);
}

/* ---- the interface ---- */

void dsdn_workers_add(struct dsdn_workers *w, struct dsdn_task *task)
{
    insert(w, task, false);
}

void dsdn_workers_add_first(struct dsdn_workers *w, struct dsdn_task *task)
{
    insert(w, task, true);
}

void dsdn_workers_wait(struct dsdn_workers *w, struct dsdn_task *task)
{
    pthread_mutex_lock(&w->mutex);
    while (task->state != DONE) {
        struct dsdn_task *next = task->state == QUEUED && !task->serial ? task : runnable(w);
        if (next)
            run(w->workers, next);
        else
            pthread_cond_wait(&w->finished, &w->mutex);
    }
    pthread_mutex_unlock(&w->mutex);
}

void dsdn_workers_cancel(struct dsdn_workers *w, struct dsdn_task *task)
{
    pthread_mutex_lock(&w->mutex);
    while (task->state == RUNNING) pthread_cond_wait(&w->finished, &w->mutex);
    if (task->state == QUEUED) unlink_task(task);
    task->state = DONE;
    pthread_mutex_unlock(&w->mutex);
}

bool dsdn_workers_done(struct dsdn_workers *w, const struct dsdn_task *task)
{
    pthread_mutex_lock(&w->mutex);
    bool done = task->state == DONE;
    pthread_mutex_unlock(&w->mutex);
    return done;
}

unsigned dsdn_workers_jobs(const struct dsdn_workers *w)
{
    return w->jobs;
}

struct dsdn_key_cache *dsdn_workers_cache(struct dsdn_workers *w)
{
    return w->workers[0].cache;
}

struct dsdn_key_pool *dsdn_workers_keys(struct dsdn_workers *w)
{
    return w->keys;
}

struct dsdn_workers *dsdn_workers_new(unsigned jobs)
{
    jobs = dsdn_machine_threads(jobs < 1 ? 1 : jobs > DSDN_WORKERS_MAX ? DSDN_WORKERS_MAX : jobs);
    struct dsdn_workers *w = calloc(1, sizeof *w + jobs * sizeof *w->workers);
    if (!w) return NULL;
    w->jobs = jobs;
    w->started = 1;
    w->queue.before = w->queue.after = &w->queue;
    pthread_mutex_init(&w->mutex, NULL);
    pthread_cond_init(&w->added, NULL);
    pthread_cond_init(&w->finished, NULL);
    w->keys = dsdn_key_pool_new(KEYS);
    if (w->keys && give_cache(w, w->workers)) return w;
    dsdn_workers_free(w);
    return NULL;
}

void dsdn_workers_free(struct dsdn_workers *w)
{
    if (!w) return;
    pthread_mutex_lock(&w->mutex);
    w->stopping = w->no_more_threads = true;
    pthread_cond_broadcast(&w->added);
    pthread_mutex_unlock(&w->mutex);
    for (unsigned i = 1; i < w->started; i++) pthread_join(w->workers[i].thread, NULL);
    for (unsigned i = 0; i < w->jobs; i++) dsdn_key_cache_free(w->workers[i].cache);
    dsdn_key_pool_free(w->keys);
    pthread_cond_destroy(&w->added);
    pthread_cond_destroy(&w->finished);
    pthread_mutex_destroy(&w->mutex);
    free(w);
}
