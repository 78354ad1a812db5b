/* workers.h: threads that work ahead of the one that applies batches.
 *
 * The owner adds tasks and later waits for each.  A thread that waits does the task itself if nobody has begun it, and other tasks
 * otherwise.  So with one job no thread is started, and a task runs when its result is wanted.  Threads are started only once two tasks
 * are waiting, and one that cannot be started costs speed and nothing else. */
#ifndef DSDN_STATEMACHINE_WORKERS_H
#define DSDN_STATEMACHINE_WORKERS_H

#include "log/key_pool.h"

#define DSDN_WORKERS_MAX 64u

/* Embed it in what it works on.  It starts zeroed, and can be added again once it has been waited for. */
struct dsdn_task {
    void (*run)(struct dsdn_task *task, struct dsdn_key_cache *cache); /* cache: of the thread that runs it */
    bool serial; /* such tasks run one at a time, in the order in which they were added */
    /* Private. */
    uint8_t state;
    struct dsdn_task *before, *after;
};

struct dsdn_workers;

/* jobs counts the owner's thread; 0 means 1.  NULL: no memory. */
struct dsdn_workers *dsdn_workers_new(unsigned jobs);
/* Waits for the tasks that are running.  Others are never run. */
void dsdn_workers_free(struct dsdn_workers *w);
unsigned dsdn_workers_jobs(const struct dsdn_workers *w);

/* A task may add tasks.  dsdn_workers_add_first goes before all that wait; it is not for serial tasks. */
void dsdn_workers_add(struct dsdn_workers *w, struct dsdn_task *task);
void dsdn_workers_add_first(struct dsdn_workers *w, struct dsdn_task *task);

/* The rest is for the owner's thread.  A task that was never added counts as done.  dsdn_workers_cancel takes a task back if nobody has
 * begun it, and waits for it otherwise. */
void dsdn_workers_wait(struct dsdn_workers *w, struct dsdn_task *task);
void dsdn_workers_cancel(struct dsdn_workers *w, struct dsdn_task *task);
bool dsdn_workers_done(struct dsdn_workers *w, const struct dsdn_task *task);
struct dsdn_key_cache *dsdn_workers_cache(struct dsdn_workers *w);

/* The keys that the caches of all threads share. */
struct dsdn_key_pool *dsdn_workers_keys(struct dsdn_workers *w);

/* The CPU time in ns that the calling thread has used outside tasks, which more threads would not shorten.  0 without such a clock. */
uint64_t dsdn_workers_serial_ns(void);

#endif
